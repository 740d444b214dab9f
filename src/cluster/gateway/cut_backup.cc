#include "cluster/gateway/cut_backup.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <ranges>
#include <sstream>
#include <thread>
#include <utility>

#include "ashlar/backup.h"
#include "base/try.h"
#include "cluster/commit/records.h"
#include "cluster/front/command_families.h"
#include "server/admin/backups.h"
#include "server/run/client.h"

namespace ashlar::cluster {
namespace {

constexpr std::string_view kMarkPrefix = "cut-";
constexpr std::chrono::milliseconds kBackupPoll{50};

std::string mark_name(uint64_t cut) {
  return std::string(kMarkPrefix) + std::to_string(cut);
}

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
  return wait_for(
      [&](TakeResponses done) { call_shards(coordinator, std::move(calls), std::move(done)); });
}

// Returns the topology with the leaders that have begun.
Result<std::shared_ptr<const Topology>> begin_backups(Coordinator& coordinator,
                                                      const Patience& patience, uint64_t* cut,
                                                      Env& env) {
  ask_leaders(coordinator, *coordinator.topology(), {.verb = Verb::kBeginBackup});
  while (true) {
    ASHLAR_TRY_ASSIGN(std::unique_ptr<Span> span, raise_barrier(coordinator, patience));
    *cut = env.wall_clock_us();
    Cut pinned;
    Responses step = wait_for([&](TakeResponses done) { span->pin(0, &pinned, std::move(done)); });
    if (step.ok()) {
      step = wait_for([&](TakeResponses done) {
        span->call(to_every_shard(*span, Verb::kBeginBackup, *cut), std::move(done));
      });
    }
    if (step.ok())
      step = wait_for([&](TakeResponses done) { span->commit({}, 0, std::move(done)); });
    if (step.ok()) return span->topology();
    if (step.worst.outcome == Outcome::kFailed)
      return redis::error_status(redis::read_error(step.worst.error));
    span.reset();
    if (!patience.try_again(Outcome::kLost)) return Patience::failure(Outcome::kLost);
  }
}

Status back_up_at_cut(const ClusterView& view, redis::Call& call) {
  if (view.context.directory.format_version() < kTransactionFormat)
    return back_up_each_shard(view, call);
  Coordinator& coordinator = view.context.coordinator;
  const Patience patience([&] { return !call.allowance().spend(0).ok(); });
  uint64_t cut = 0;
  ASHLAR_TRY_ASSIGN(const auto topology,
                    begin_backups(coordinator, patience, &cut, view.context.env));
  Responses ended;
  for (bool is_running = true; is_running; std::this_thread::sleep_for(kBackupPoll)) {
    ASHLAR_TRY(call.allowance().spend(0));
    ended = ask_leaders(coordinator, *topology, {.verb = Verb::kFinishBackup, .limit = cut});
    if (ended.worst.outcome == Outcome::kFailed)
      return redis::error_status(redis::read_error(ended.worst.error));
    if (!ended.ok()) return redis::try_again("a node has failed during the backup");
    is_running =
        std::ranges::any_of(ended.of_shard, [](const auto& each) { return each.second.has_more; });
  }
  call.reply.array(topology->shards.size());
  for (const ShardView& shard : topology->shards) {
    const Response& backup = ended.of_shard.at(shard.shape.slots.first);
    reply_shard_backup(call.reply, shard.group, shard.shape.slots,
                       topology->node(shard.leader)->client_address(), backup.rows.at(0).key,
                       static_cast<int64_t>(backup.sequence));
  }
  return {};
}

struct MarkedBackup {
  std::string folder;
  std::string shard;  // the name of its folder
  SlotRange slots;
  uint64_t number = 0;
};
using MarkedBackups = std::map<int, MarkedBackup>;  // by first slot

Status read_marks(Env& env, const std::string& folder, std::map<uint64_t, MarkedBackups>* cuts) {
  ASHLAR_TRY_ASSIGN(const auto shards, env.list(folder));
  for (const DirectoryEntry& shard : shards) {
    if (!group_of_folder(shard.name)) continue;
    const std::string marks = join_path(folder, shard.name);
    ASHLAR_TRY_ASSIGN(const auto entries, env.list(marks));
    for (const DirectoryEntry& entry : entries) {
      if (!entry.name.starts_with(kMarkPrefix)) continue;
      uint64_t cut = 0;
      std::istringstream(entry.name.substr(kMarkPrefix.size())) >> cut;
      if (entry.name != mark_name(cut)) continue;
      ASHLAR_TRY_ASSIGN(const std::string text, read_file(env, join_path(marks, entry.name)));
      MarkedBackup backup{folder, shard.name, {}};
      if (!(std::istringstream(text) >> backup.slots.first >> backup.slots.last >> backup.number))
        return Status::corruption(join_path(marks, entry.name) + " is malformed");
      (*cuts)[cut][backup.slots.first] = std::move(backup);
    }
  }
  return {};
}

// kSlotCount if they have all.
int first_missing_slot(const MarkedBackups& backups) {
  int next = 0;
  for (const auto& [first, backup] : backups) {
    if (first == next) next = backup.slots.last + 1;
  }
  return next;
}

Status restore_shards(Env& env, const MarkedBackups& backups, const std::string& folder) {
  // Only a complete restore gets the name, so an interrupted one can be run again.
  const std::string unfinished = folder + ".restoring";
  ASHLAR_TRY(env.remove_tree(unfinished));
  ASHLAR_TRY(env.create_folder(unfinished));
  for (const auto& [first, backup] : backups) {
    ASHLAR_TRY(restore_backup(join_path(backup.folder, backup.shard),
                              join_path(unfinished, backup.shard),
                              {.number = backup.number, .env = &env})
                   .status());
  }
  ASHLAR_TRY(env.sync_folder(unfinished));
  if (env.is_name_taken(folder)) ASHLAR_TRY(env.remove_tree(folder));
  ASHLAR_TRY(env.rename(unfinished, folder));
  return env.sync_folder(std::string(parent_folder(folder)));
}

}  // namespace

struct ShardBackups::Running {
  uint64_t cut = 0;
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

// Without a cut, kBeginBackup only flushes, which leaves little of the WAL to be copied.
void ShardBackups::serve(const std::shared_ptr<Replica>& replica, const Request& request,
                         const Respond& respond) {
  if (request.verb == Verb::kFinishBackup)
    return pool_.submit([this, replica, request, respond] { respond(finish(*replica, request)); });
  if (request.limit == 0) {
    return pool_.submit([replica, respond] {
      if (const redis::Shard::Lease lease = replica->shard->try_lease())
        static_cast<void>(replica->shard->engine().flush().ok());
      respond({});
    });
  }
  const Locked lock(mutex_);
  std::shared_ptr<Running>& backup = newest_[replica->group];
  if (backup != nullptr && !backup->is_over) return respond({Outcome::kBusy});
  backup = std::make_shared<Running>();
  backup->cut = request.limit;
  backup->slots = request.slots;
  pool_.submit([this, replica, backup, respond] { run(*replica, backup.get(), respond); });
}

void ShardBackups::run(const Replica& replica, Running* backup, const Respond& respond) {
  const redis::ServerState& server = view_.context.server;
  bool has_begun = false;
  backup->result = redis::try_again("the shard has moved");
  if (const redis::Shard::Lease lease = replica.shard->try_lease()) {
    backup->folder = redis::backup_folder_of(server, *replica.shard);
    backup->result = redis::back_up_shard(server, *replica.shard, [&] {
      has_begun = true;
      respond({});
    });
  }
  if (!has_begun) respond(Response::failure(backup->result.status()));
  backup->is_over = true;
}

Response ShardBackups::finish(const Replica& replica, const Request& request) {
  UniqueLock lock(mutex_);
  const std::shared_ptr<Running> backup = newest_[replica.group];
  lock.unlock();
  if (backup == nullptr || backup->cut != request.limit) return {Outcome::kLost};
  if (!backup->is_over) return {.has_more = true};
  if (!backup->result.ok()) return Response::failure(backup->result.status());
  Env& env = view_.context.env;
  const std::string mark = join_path(backup->folder, mark_name(backup->cut));
  const auto write_mark = [&] {
    return replace_file(env, mark,
                        std::to_string(backup->slots.first) + " " +
                            std::to_string(backup->slots.last) + " " +
                            std::to_string(backup->result->number) + "\n");
  };
  if (const Status written = env.is_name_taken(mark) ? Status() : write_mark(); !written.ok())
    return Response::failure(written);
  return {.sequence = backup->result->number, .rows = {{backup->folder}}};
}

void add_cut_backup(redis::CommandTable* table) {
  table->add("cluster", {{"ash.cluster|backup", 2, kCoordinatorFlags | redis::kAdmin, "@ashlar",
                          redis::kNoKeys, with_view(back_up_at_cut),
                          "Has each shard's leader add a backup, and tells where they are."}});
}

Result<std::string> restore_cut(Env& env, const std::vector<std::string>& backup_folders,
                                const std::string& folder, uint64_t cut) {
  if (env.is_name_taken(folder)) {
    ASHLAR_TRY_ASSIGN(const auto entries, env.list(folder));
    if (!entries.empty()) return Status::invalid_argument(folder + " is not empty");
  }
  std::map<uint64_t, MarkedBackups> cuts;
  for (const std::string& each : backup_folders) ASHLAR_TRY(read_marks(env, each, &cuts));
  if (cut != 0) std::erase_if(cuts, [cut](const auto& each) { return each.first != cut; });
  if (cuts.empty()) return Status::not_found("these folders have no such backup of a cluster");
  const auto& [chosen, backups] = *cuts.rbegin();
  // An older backup is not taken in silence: a node's folder may just be missing from the list.
  if (const int slot = first_missing_slot(backups); slot != kSlotCount) {
    std::string text = "backup " + std::to_string(chosen) + " lacks the shard of slot " +
                       std::to_string(slot) + "; name every node's backup folder with --from";
    for (const auto& [older, its_backups] : std::views::reverse(cuts)) {
      if (first_missing_slot(its_backups) != kSlotCount) continue;
      text += ", or take the newest complete one with --backup " + std::to_string(older);
      break;
    }
    return Status::not_found(text);
  }
  ASHLAR_TRY(restore_shards(env, backups, folder));
  return "restored backup " + std::to_string(chosen) + " with " + std::to_string(backups.size()) +
         " shards into " + folder + "\n";
}

}  // namespace ashlar::cluster
