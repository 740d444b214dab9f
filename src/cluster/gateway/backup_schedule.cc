#include "cluster/gateway/backup_schedule.h"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "care/backup.h"
#include "care/backup_status.h"
#include "care/cut_marks.h"
#include "cluster/front/command_families.h"
#include "cluster/link/request_pool.h"

namespace ashlar::cluster {
namespace {

// A node whose backup folder hangs must not stop the schedule.
constexpr uint64_t kPruneTimeoutNs = uint64_t{60} * 1'000'000'000;
constexpr uint64_t kLockedFolderTimeoutNs = kPruneTimeoutNs / 4 * 3;
constexpr std::chrono::milliseconds kLockedFolderPoll{100};
constexpr int64_t kMaximumScheduleArgument = int64_t{1} << 40;
constexpr uint64_t kMicrosecondsPerSecond = 1'000'000;

// One node after another, because they may share a folder.
std::vector<redis::ReplyValue> ask_each_node(const ClusterView& view, const Words& command) {
  std::vector<redis::ReplyValue> replies;
  const auto topology = view.context.directory.topology();
  for (const auto& [id, node] : topology->nodes) {
    if (!node.is_up()) continue;
    const auto keep_going = [deadline_ns = redis::steady_ns() + kPruneTimeoutNs] {
      return redis::steady_ns() < deadline_ns ? Status() : Status::io_error("no answer in time");
    };
    ShardClient::Reply reply =
        view.client.call_node(id, command, {.is_repeatable = true, .keep_going = keep_going});
    if (reply.ok()) {
      replies.push_back(*std::move(reply));
    } else {
      view.context.server.log(
          LogLevel::kWarning, "backups were not pruned",
          {{"node", node.client_address()}, {"error", reply.status().to_string()}});
    }
  }
  return replies;
}

// The complete cuts, oldest first.
std::vector<uint64_t> complete_cuts(const ClusterView& view, bool must_be_sound) {
  Words command{"ASH.PART", "CUTS"};
  if (must_be_sound) command.emplace_back("SOUND");
  MarkedCuts cuts;
  for (const redis::ReplyValue& reply : ask_each_node(view, command)) {
    for (std::size_t i = 0; i + 2 < reply.items.size(); i += 3) {
      const auto cut = static_cast<uint64_t>(reply.items[i].number);
      const auto first_slot = static_cast<int>(reply.items[i + 1].number);
      cuts[cut][first_slot].last_slot = static_cast<int>(reply.items[i + 2].number);
    }
  }
  std::vector<uint64_t> complete;
  for (const auto& [cut, backups] : cuts) {
    if (!first_missing_slot(backups)) complete.push_back(cut);
  }
  return complete;
}

// 0 if nothing is to be removed.
uint64_t oldest_cut_to_keep(std::vector<uint64_t> complete, const BackupRetention& retention,
                            uint64_t newest) {
  std::erase_if(complete, [&](uint64_t cut) { return cut >= newest; });
  complete.push_back(newest);
  const std::size_t expired = retention.count_expired(complete, newest);
  return expired == 0 ? 0 : complete[expired];
}

void prune_on_each_node(const ClusterView& view, const BackupSchedule& schedule, uint64_t newest,
                        uint64_t oldest_kept) {
  ask_each_node(view, {"ASH.PART", "PRUNE", std::to_string(newest), std::to_string(oldest_kept),
                       std::to_string(schedule.interval_s)});
}

// Replies with the cut, first slot and last slot of each of this cluster's marks. With SOUND it
// leaves out the backups that have missing or damaged files; only the newest two cuts are read.
Status list_own_cuts(const ClusterView& view, redis::Call& call) {
  const std::string& folder = view.context.server.settings.backup_dir;
  MarkedCuts cuts;
  if (view.context.env.is_name_taken(folder)) {
    ASHLAR_TRY(read_marks(view.context.env, folder, &cuts));
  }
  std::vector<int64_t> numbers;
  std::size_t newer = cuts.size();
  for (const auto& [cut, backups] : cuts) {
    const uint64_t read_bytes = --newer < 2 ? kQuickCheckBytes : 0;
    for (const auto& [first_slot, backup] : backups) {
      if (backup.cluster_id != view.context.identity.cluster) continue;
      if (call.args.size() > 2 &&
          !check_backup(view.context.env, backup.path(), backup.number, read_bytes).ok()) {
        continue;
      }
      numbers.insert(numbers.end(), {static_cast<int64_t>(cut), first_slot, backup.last_slot});
    }
  }
  call.reply.array(numbers.size());
  for (const int64_t number : numbers) call.reply.integer(number);
  return {};
}

// A cluster's backup fails with its first shard. The others lock their folders until they end too.
Status prune_when_unlocked(const ClusterView& view, redis::Call& call, uint64_t oldest_kept) {
  const uint64_t deadline_ns = redis::steady_ns() + kLockedFolderTimeoutNs;
  for (;; pause_request(kLockedFolderPoll)) {
    Status pruned = prune_cuts(view.context.env, view.context.server.settings.backup_dir,
                               view.context.identity.cluster, oldest_kept);
    if (!pruned.is(StatusCode::kBusy) || redis::steady_ns() > deadline_ns) return pruned;
    ASHLAR_TRY(call.allowance().spend(0));
  }
}

// the newest cut, the oldest cut to keep, the interval in seconds
Status prune_own_cuts(const ClusterView& view, redis::Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t newest, redis::count_argument(call.args[2]));
  ASHLAR_TRY_ASSIGN(const int64_t oldest_kept, redis::count_argument(call.args[3]));
  ASHLAR_TRY_ASSIGN(const int64_t interval_s, redis::count_argument(call.args[4]));
  Env& env = view.context.env;
  const auto& settings = view.context.server.settings;
  if (oldest_kept != 0 && env.is_name_taken(settings.backup_dir)) {
    ASHLAR_TRY(prune_when_unlocked(view, call, static_cast<uint64_t>(oldest_kept)));
  }
  const BackupStatus status{static_cast<uint64_t>(newest) / kMicrosecondsPerSecond,
                            static_cast<uint64_t>(interval_s)};
  ASHLAR_TRY(replace_file(env, join_path(settings.dir, kBackupStatusFileName), status.encode()));
  call.reply.ok();
  return {};
}

}  // namespace

Result<BackupSchedule> BackupSchedule::parse(const redis::Call& call) {
  BackupSchedule schedule;
  if (call.args.size() % 2 != 0) return redis::syntax_error();
  for (std::size_t i = 2; i < call.args.size(); i += 2) {
    ASHLAR_TRY_ASSIGN(const int64_t given, redis::count_argument(call.args[i + 1]));
    if (given == 0 || given > kMaximumScheduleArgument) {
      return redis::command_error("ERR value is out of range");
    }
    const auto number = static_cast<uint64_t>(given);
    if (is_word(call.args[i], "every")) {
      schedule.interval_s = number;
    } else if (is_word(call.args[i], "keep") && schedule.retention.keeps_all()) {
      schedule.retention.count = number;
    } else if (is_word(call.args[i], "keepfor") && schedule.retention.keeps_all()) {
      schedule.retention.period_us = number * kMicrosecondsPerSecond;
    } else {
      return redis::syntax_error();
    }
  }
  return schedule;
}

void apply_backup_schedule(const ClusterView& view, const BackupSchedule& schedule, uint64_t cut) {
  const BackupRetention& retention = schedule.retention;
  prune_on_each_node(
      view, schedule, cut,
      retention.keeps_all() ? 0 : oldest_cut_to_keep(complete_cuts(view, false), retention, cut));
}

bool make_room(const ClusterView& view, const BackupSchedule& schedule) {
  if (schedule.retention.keeps_all()) return false;
  const std::vector<uint64_t> sound = complete_cuts(view, true);
  if (sound.empty()) return false;
  const uint64_t oldest_kept = oldest_cut_to_keep(sound, schedule.retention, sound.back());
  if (oldest_kept != 0) prune_on_each_node(view, schedule, sound.back(), oldest_kept);
  return oldest_kept != 0;
}

void add_backup_schedule_commands(redis::CommandTable* table) {
  constexpr redis::CommandFlags kFlags =
      redis::kPeersOnly | redis::kAdmin | redis::kNoMulti | redis::kSlow | redis::kOnNode;
  table->add("cluster",
             {{"ash.part|cuts", -2, kFlags, "@ashlar", redis::kNoKeys, with_view(list_own_cuts),
               "Internal: lists the backups in this node's folder."},
              {"ash.part|prune", 5, kFlags, "@ashlar", redis::kNoKeys, with_view(prune_own_cuts),
               "Internal: removes old backups from this node's folder."}});
}

}  // namespace ashlar::cluster
