#include "cluster/gateway/backup_schedule.h"

#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "care/backup_status.h"
#include "care/cut_marks.h"
#include "cluster/front/command_families.h"

namespace ashlar::cluster {
namespace {

// A node whose backup folder hangs must not stop the schedule.
constexpr uint64_t kPruneTimeoutNs = uint64_t{60} * 1'000'000'000;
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

// 0 if nothing is to be removed.
uint64_t oldest_cut_to_keep(const ClusterView& view, const BackupRetention& retention,
                            uint64_t newest) {
  if (retention.keeps_all()) return 0;
  MarkedCuts cuts;
  for (const redis::ReplyValue& reply : ask_each_node(view, {"ASH.PART", "CUTS"})) {
    for (std::size_t i = 0; i + 2 < reply.items.size(); i += 3) {
      const auto cut = static_cast<uint64_t>(reply.items[i].number);
      const auto first_slot = static_cast<int>(reply.items[i + 1].number);
      cuts[cut][first_slot].last_slot = static_cast<int>(reply.items[i + 2].number);
    }
  }
  std::vector<uint64_t> complete;
  for (const auto& [cut, backups] : cuts) {
    if (cut < newest && !first_missing_slot(backups)) complete.push_back(cut);
  }
  complete.push_back(newest);
  const std::size_t expired = retention.count_expired(complete, newest);
  return expired == 0 ? 0 : complete[expired];
}

// Replies with the cut, first slot and last slot of each of this cluster's marks.
Status list_own_cuts(const ClusterView& view, redis::Call& call) {
  const std::string& folder = view.context.server.settings.backup_dir;
  MarkedCuts cuts;
  if (view.context.env.is_name_taken(folder)) {
    ASHLAR_TRY(read_marks(view.context.env, folder, &cuts));
  }
  std::vector<int64_t> numbers;
  for (const auto& [cut, backups] : cuts) {
    for (const auto& [first_slot, backup] : backups) {
      if (backup.cluster_id != view.context.identity.cluster) continue;
      numbers.insert(numbers.end(), {static_cast<int64_t>(cut), first_slot, backup.last_slot});
    }
  }
  call.reply.array(numbers.size());
  for (const int64_t number : numbers) call.reply.integer(number);
  return {};
}

// the newest cut, the oldest cut to keep, the interval in seconds
Status prune_own_cuts(const ClusterView& view, redis::Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t newest, redis::count_argument(call.args[2]));
  ASHLAR_TRY_ASSIGN(const int64_t oldest_kept, redis::count_argument(call.args[3]));
  ASHLAR_TRY_ASSIGN(const int64_t interval_s, redis::count_argument(call.args[4]));
  Env& env = view.context.env;
  const auto& settings = view.context.server.settings;
  if (oldest_kept != 0 && env.is_name_taken(settings.backup_dir)) {
    ASHLAR_TRY(prune_cuts(env, settings.backup_dir, view.context.identity.cluster,
                          static_cast<uint64_t>(oldest_kept)));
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
    if (redis::is_word(call.args[i], "every")) {
      schedule.interval_s = number;
    } else if (redis::is_word(call.args[i], "keep") && schedule.retention.keeps_all()) {
      schedule.retention.count = number;
    } else if (redis::is_word(call.args[i], "keepfor") && schedule.retention.keeps_all()) {
      schedule.retention.period_us = number * kMicrosecondsPerSecond;
    } else {
      return redis::syntax_error();
    }
  }
  return schedule;
}

void apply_backup_schedule(const ClusterView& view, const BackupSchedule& schedule, uint64_t cut) {
  const uint64_t oldest_kept = oldest_cut_to_keep(view, schedule.retention, cut);
  ask_each_node(view, {"ASH.PART", "PRUNE", std::to_string(cut), std::to_string(oldest_kept),
                       std::to_string(schedule.interval_s)});
}

void add_backup_schedule_commands(redis::CommandTable* table) {
  constexpr redis::CommandFlags kFlags =
      redis::kPeersOnly | redis::kAdmin | redis::kNoMulti | redis::kSlow | redis::kOnNode;
  table->add("cluster",
             {{"ash.part|cuts", 2, kFlags, "@ashlar", redis::kNoKeys, with_view(list_own_cuts),
               "Internal: lists the backups in this node's folder."},
              {"ash.part|prune", 5, kFlags, "@ashlar", redis::kNoKeys, with_view(prune_own_cuts),
               "Internal: removes old backups from this node's folder."}});
}

}  // namespace ashlar::cluster
