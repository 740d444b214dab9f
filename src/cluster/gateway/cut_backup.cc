#include "cluster/gateway/cut_backup.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <ranges>
#include <set>
#include <utility>

#include "ashlar/backup.h"
#include "base/try.h"
#include "care/backup_index.h"
#include "care/cut_marks.h"
#include "cluster/commit/records.h"
#include "cluster/control/shared_record.h"
#include "cluster/front/command_families.h"
#include "cluster/gateway/backup_schedule.h"
#include "env/new_folder.h"
#include "server/admin/backups.h"
#include "server/run/client.h"

namespace ashlar::cluster {
namespace {

constexpr std::chrono::milliseconds kBackupPoll{50};
constexpr uint64_t kBackupPauseMs = 3000;
constexpr uint64_t kOpeningTimeoutNs = 2 * kRequestTimeoutNs;

ByShard<Request> to_every_shard(const Span& span, Verb verb, uint64_t cut) {
  ByShard<Request> requests = span.locks_of_all_shards();
  for (auto& [shard, request] : requests) request = {.verb = verb, .limit = cut};
  return requests;
}

Responses ask_leaders(const Coordinator& coordinator, const Topology& topology,
                      const Request& request) {
  std::vector<std::pair<Target, Request>> calls;
  calls.reserve(topology.shards.size());
  for (const ShardView& shard : topology.shards)
    calls.emplace_back(Target::leader_of(shard), request);
  return ask_shards(coordinator, std::move(calls));
}

// Returns the highest cut in the leaders' folders.
Result<uint64_t> open_backup_folders(Patience& patience) {
  const Coordinator& coordinator = patience.coordinator();
  while (true) {
    const auto topology = coordinator.topology();
    const Responses opened = ask_leaders(coordinator, *topology, {.verb = Verb::kBeginBackup});
    if (opened.worst.outcome == Outcome::kFailed)
      return redis::error_status(redis::read_error(opened.worst.error));
    uint64_t highest = 0;
    const ShardView* late = nullptr;
    for (const auto& [shard, response] : opened.of_shard) {
      highest = std::max(highest, response.sequence);
      if (response.has_more) late = topology->of_slot(shard);
    }
    if (opened.ok() && late == nullptr) return highest;
    const bool is_down =
        !opened.ok() && coordinator.now_ns() + kRequestTimeoutNs > patience.deadline_ns();
    if (!is_down && patience.try_again(Outcome::kLost)) continue;
    if (is_down || late == nullptr) return Patience::failure(Outcome::kLost);
    return redis::try_again("the backup folder of " +
                            topology->node(late->leader)->client_address() +
                            " does not respond, or an earlier backup is still running");
  }
}

// Returns the topology with the leaders that have begun. Cuts are named by the majority's time.
Result<std::shared_ptr<const Topology>> begin_backups(const ClusterClock& clock, Patience patience,
                                                      uint64_t* cut) {
  const Coordinator& coordinator = patience.coordinator();
  while (true) {
    ASHLAR_TRY_ASSIGN(const uint64_t highest, open_backup_folders(patience));
    ASHLAR_TRY_ASSIGN(std::unique_ptr<Span> span, raise_barrier(patience));
    *cut = std::max({clock.now_ms() * 1000, highest + 1, *cut + 1});
    Cut pinned;
    Responses step = wait_for(coordinator, [&](TakeResponses done) {
      span->pin(kBackupPauseMs, &pinned, std::move(done));
    });
    if (step.ok()) {
      step = wait_for(coordinator, [&](TakeResponses done) {
        span->call(to_every_shard(*span, Verb::kBeginBackup, *cut), std::move(done));
      });
    }
    if (step.ok())
      step =
          wait_for(coordinator, [&](TakeResponses done) { span->commit({}, 0, std::move(done)); });
    if (step.ok()) return span->topology();
    if (step.worst.outcome == Outcome::kFailed)
      return redis::error_status(redis::read_error(step.worst.error));
    span.reset();
    if (!patience.try_again(Outcome::kLost)) return Patience::failure(Outcome::kLost);
  }
}

void reply_shard_backup(redis::Reply& reply, const Topology& topology, const ShardView& shard,
                        const Response& backup) {
  reply.map(5);
  reply.bulk("shard");
  reply.integer(shard.group);
  reply.bulk("slots");
  reply.bulk(shard.shape.slots.to_string());
  reply.bulk("node");
  reply.bulk(topology.node(shard.leader)->client_address());
  reply.bulk("folder");
  reply.bulk(backup.rows.at(0).key);
  reply.bulk("number");
  reply.integer(static_cast<int64_t>(backup.sequence));
}

Status back_up_at_cut(const ClusterView& view, redis::Call& call, const BackupSchedule& schedule) {
  Coordinator& coordinator = view.context.coordinator;
  const auto is_cancelled = [&] { return !call.allowance().spend(0).ok(); };
  uint64_t cut = 0;
  ASHLAR_TRY_ASSIGN(
      const auto topology,
      begin_backups(view.context.clock,
                    Patience(&coordinator, is_cancelled, redis::steady_ns() + kOpeningTimeoutNs),
                    &cut));
  Responses ended;
  for (bool is_running = true; is_running; pause_request(kBackupPoll)) {
    ASHLAR_TRY(call.allowance().spend(0));
    ended = ask_leaders(coordinator, *topology, {.verb = Verb::kFinishBackup, .limit = cut});
    if (ended.worst.outcome == Outcome::kFailed)
      return redis::error_status(redis::read_error(ended.worst.error));
    if (!ended.ok()) return redis::try_again("a node has failed during the backup");
    is_running =
        std::ranges::any_of(ended.of_shard, [](const auto& each) { return each.second.has_more; });
  }
  call.reply.array(topology->shards.size());
  for (const ShardView& shard : topology->shards)
    reply_shard_backup(call.reply, *topology, shard, ended.of_shard.at(shard.shape.slots.first));
  if (schedule.is_set()) apply_backup_schedule(view, schedule, cut);
  return {};
}

// Every node that is up shows the outcome in INFO and its metrics.
Status back_up_and_record(const ClusterView& view, redis::Call& call) {
  ASHLAR_TRY_ASSIGN(const BackupSchedule schedule, BackupSchedule::parse(call));
  const uint64_t begun_ns = redis::steady_ns();
  Status status = back_up_at_cut(view, call, schedule);
  // A node reports a failed copy as a plain error, also on a full disk.
  using enum redis::ErrorKind;
  const redis::ErrorKind failure = redis::kind_of(status);
  if ((failure == kInvalidArgument || failure == kNoSpace) && make_room(view, schedule)) {
    status = back_up_at_cut(view, call, schedule);
  }
  view.client.call_nodes({"ASH.PART", "BACKEDUP", status.ok() ? "1" : "0",
                          std::to_string((redis::steady_ns() - begun_ns) / 1'000'000'000)});
  return status;
}

// 1 for a success, seconds
Status record_backup(const ClusterView& view, redis::Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t seconds, redis::count_argument(call.args[3]));
  view.context.server.backups->note(call.args[2] == "1", seconds);
  call.reply.ok();
  return {};
}

Status restore_shards(Env& env, uint64_t cut, const MarkedBackups& backups,
                      const std::string& folder) {
  const MarkedBackup& first = backups.at(0);
  // Bootstrap refuses the shards while the first is missing, and the restore can be run again.
  const auto made =
      NewFolder::create(env, folder,
                        {.may_be_empty = true,
                         .last_moved = first.shard,
                         .privacy = Privacy::of(env, backup_path(first.path(), first.number))});
  if (made.status().is(StatusCode::kInvalidArgument)) {
    return Status::invalid_argument(folder + " is not empty");
  }
  ASHLAR_TRY(made.status());
  const std::string& unfinished = (*made)->path();
  for (const auto& [first_slot, backup] : backups) {
    ASHLAR_TRY(restore_backup(backup.path(), join_path(unfinished, backup.shard),
                              {.number = backup.number, .env = &env})
                   .status());
  }
  ASHLAR_TRY(copy_shared_settings(env, settings_of_cut(first.path(), cut),
                                  join_path(unfinished, kSharedSettingsFileName)));
  return (*made)->publish();
}

// Names the newest backup of each other cluster.
std::string other_clusters_in(const MarkedCuts& cuts, uint64_t cluster_id) {
  std::set<uint64_t> seen{cluster_id, 0};
  std::string others;
  for (const auto& [cut, backups] : std::views::reverse(cuts)) {
    if (!seen.insert(backups.begin()->second.cluster_id).second) continue;
    others += (others.empty() ? "" : ", ") + std::to_string(cut);
  }
  return others;
}

// The newest cut before `chosen` that has all shards, and all of their bytes if `reads`. 0 if none.
uint64_t older_complete_cut(Env& env, const MarkedCuts& cuts, uint64_t chosen, bool reads) {
  const auto is_sound = [&](const MarkedBackup& backup) {
    return !reads || check_backup(env, backup.path(), backup.number, UINT64_MAX).ok();
  };
  for (const auto& [cut, backups] : std::views::reverse(cuts)) {
    if (cut >= chosen || first_missing_slot(backups)) continue;
    if (std::ranges::all_of(std::views::values(backups), is_sound)) return cut;
  }
  return 0;
}

}  // namespace

struct ShardBackups::Running {
  ThreadSignal opened;
  ThreadSignal paused;
  ThreadSignal begun;
  uint64_t highest_cut = 0;  // once it is opened
  std::atomic<uint64_t> cut{0};
  SlotRange slots;
  std::atomic<bool> is_over{false};
  // Once it is over.
  Result<BackupInfo> result = BackupInfo();
  std::string folder;
};

ShardBackups::ShardBackups(const ClusterView* view)
    : view_(*view),
      pool_(&view->context.server.threads.timers,
            {.thread_name = "ashlar-backup", .concurrency = kMostShards}) {}

ShardBackups::~ShardBackups() {
  is_stopping_ = true;
}

void ShardBackups::serve(const std::shared_ptr<Replica>& replica, const Request& request,
                         const Respond& respond) {
  pool_.submit([this, replica, request, respond] {
    respond(request.verb == Verb::kFinishBackup ? finish(*replica, request)
                                                : begin(replica, request));
  });
}

std::shared_ptr<ShardBackups::Running> ShardBackups::open(const std::shared_ptr<Replica>& replica) {
  const Locked lock(mutex_);
  std::shared_ptr<Running>& backup = newest_[replica->group];
  if (backup != nullptr && !backup->is_over) return backup->cut == 0 ? backup : nullptr;
  backup = std::make_shared<Running>();
  pool_.submit([this, replica, backup] { run(*replica, backup.get()); });
  return backup;
}

Response ShardBackups::begin(const std::shared_ptr<Replica>& replica, const Request& request) {
  const std::shared_ptr<Running> backup = open(replica);
  const bool has_cut = request.limit != 0;
  if (backup == nullptr) return has_cut ? Response{Outcome::kBusy} : Response{.has_more = true};
  const uint64_t deadline_ns = redis::steady_ns() + Messenger::kTimeoutNs / 2;
  if (uint64_t none = 0; has_cut && !backup->cut.compare_exchange_strong(none, request.limit))
    return {Outcome::kBusy};
  if (has_cut) {
    backup->slots = request.slots;
    backup->paused.set();
  }
  if (!(has_cut ? backup->begun : backup->opened).wait_until(deadline_ns, WaitKind::kLong))
    return has_cut ? Response{Outcome::kBusy} : Response{.has_more = true};
  if (backup->is_over && !backup->result.ok()) return Response::failure(backup->result.status());
  return {.sequence = backup->highest_cut};
}

void ShardBackups::run(const Replica& replica, Running* backup) {
  const redis::ServerState& server = view_.context.server;
  bool is_given_up = false;
  const auto await_pause = [&] {
    MarkedCuts cuts;
    static_cast<void>(read_marks(view_.context.env, server.settings.backup_dir, &cuts)
                          .ok());  // a restore reports damage
    if (!cuts.empty()) backup->highest_cut = cuts.rbegin()->first;
    backup->opened.set();
    const uint64_t end_ns = redis::steady_ns() + kOpeningTimeoutNs;
    while (!is_given_up &&
           !backup->paused.wait_until(redis::steady_ns() + kTickNs, WaitKind::kLong))
      is_given_up = is_stopping_ || !replica.leadership.serves() || redis::steady_ns() > end_ns;
    return is_given_up ? Status::aborted("the other shards were not ready") : Status();
  };
  const redis::Shard::Lease lease = replica.shard->try_lease();
  if (lease) {
    static_cast<void>(
        replica.shard->engine().flush().ok());  // leaves little of the WAL to be copied
    backup->folder = redis::backup_folder_of(server, *replica.shard);
    backup->result =
        redis::back_up_shard(server, *replica.shard, {await_pause, [&] { backup->begun.set(); }});
  }
  if (!lease || is_given_up) backup->result = redis::try_again("the shard has moved");
  backup->is_over = true;
  backup->opened.set();
  backup->begun.set();
}

Response ShardBackups::finish(const Replica& replica, const Request& request) {
  UniqueLock lock(mutex_);
  const std::shared_ptr<Running> backup = newest_[replica.group];
  lock.unlock();
  if (backup == nullptr || backup->cut != request.limit) return {Outcome::kLost};
  if (!backup->is_over) return {.has_more = true};
  if (!backup->result.ok()) return Response::failure(backup->result.status());
  Env& env = view_.context.env;
  const std::string mark = mark_of_cut(backup->folder, backup->cut);
  const auto write_mark = [&]() -> Status {
    if (backup->slots.first == 0) {
      ASHLAR_TRY(copy_shared_settings(
          env, join_path(view_.context.server.settings.dir, kSharedSettingsFileName),
          settings_of_cut(backup->folder, backup->cut)));
    }
    const MarkedBackup marked{.first_slot = backup->slots.first,
                              .last_slot = backup->slots.last,
                              .number = backup->result->number,
                              .cluster_id = view_.context.identity.cluster};
    return replace_file(env, mark, marked.encode());
  };
  if (const Status written = env.is_name_taken(mark) ? Status() : write_mark(); !written.ok())
    return Response::failure(written);
  return {.sequence = backup->result->number, .rows = {{backup->folder}}};
}

void add_cut_backup(redis::CommandTable* table) {
  table->add(
      "cluster",
      {{"ash.cluster|backup", -2, kCoordinatorFlags | redis::kAdmin, "@ashlar", redis::kNoKeys,
        with_view(back_up_and_record),
        "Has each shard's leader add a backup, and tells where they are."},
       {"ash.part|backedup", 4, redis::kPeersOnly | redis::kAdmin | redis::kNoScript, "@ashlar",
        redis::kNoKeys, with_view(record_backup), "Internal: records the outcome of a backup."}});
  add_backup_schedule_commands(table);
}

Result<std::string> restore_cut(Env& env, const std::vector<std::string>& backup_folders,
                                const std::string& folder, uint64_t cut, std::string* warning) {
  MarkedCuts cuts;
  for (const std::string& each : backup_folders) ASHLAR_TRY(read_marks(env, each, &cuts));
  if (cut != 0) std::erase_if(cuts, [cut](const auto& each) { return each.first != cut; });
  if (cuts.empty()) return Status::not_found("these folders have no such backup of a cluster");
  const auto& [chosen, backups] = *cuts.rbegin();
  // An older backup is not taken in silence: a node's folder may just be missing from the list.
  if (const std::optional<int> slot = first_missing_slot(backups)) {
    std::string text = "backup " + std::to_string(chosen) + " lacks the shard of slot " +
                       std::to_string(*slot) + "; name every node's backup folder with --from";
    if (const uint64_t older = older_complete_cut(env, cuts, chosen, false); older != 0) {
      text += ", or take the newest complete one with --backup " + std::to_string(older);
    }
    return Status::not_found(text);
  }
  const Status restored = restore_shards(env, chosen, backups, folder);
  if (restored.is(StatusCode::kCorruption)) {
    const uint64_t older = older_complete_cut(env, cuts, chosen, true);
    std::string text(restored.message());
    if (older != 0) text += "; an older backup is intact: --backup " + std::to_string(older);
    return Status::corruption(text);
  }
  ASHLAR_TRY(restored);
  const std::string others = other_clusters_in(cuts, backups.at(0).cluster_id);
  if (!others.empty()) {
    *warning = "these folders also have backups of other clusters; --backup chooses one: " + others;
  }
  return "restored backup " + std::to_string(chosen) + " with " + std::to_string(backups.size()) +
         " shards into " + folder + "\n";
}

}  // namespace ashlar::cluster
