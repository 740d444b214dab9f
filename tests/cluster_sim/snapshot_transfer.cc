#include "cluster_sim/snapshot_transfer.h"

#include <utility>

#include "db/folder_swap.h"

namespace ashlar::cluster_sim {
namespace {

constexpr uint64_t kTransferTimeout = kSecond;

struct Transfer {
  cluster::Envelope envelope;
  cluster::ShardState state;
  std::map<std::string, std::string> files;
  std::weak_ptr<Process> sender;  // until it has learned the outcome
};

void end_transfer(Transfer& transfer, bool has_arrived) {
  if (const auto sender = std::exchange(transfer.sender, {}).lock())
    sender->host().snapshot_sent(transfer.envelope, has_arrived);
}

Status read_checkpoint(SimEnv& env, const Replica& replica, Transfer* transfer) {
  const std::string folder = "/outgoing";
  ASHLAR_TRY(env.remove_tree(folder));
  ASHLAR_TRY(replica.shard->engine().checkpoint(folder));
  for (const std::string& path : env.files_below(folder)) {
    ASHLAR_TRY_ASSIGN(transfer->files[path.substr(folder.size() + 1)], env.contents(path));
  }
  return env.remove_tree(folder);
}

Status write_checkpoint(Env& env, const std::string& folder, const Transfer& transfer) {
  ASHLAR_TRY(env.remove_tree(folder));
  ASHLAR_TRY(env.create_folder(folder));
  for (const auto& [name, bytes] : transfer.files) {
    ASHLAR_TRY_ASSIGN(const auto file,
                      env.open_file(join_path(folder, name), {.mode = OpenMode::kCreate}));
    ASHLAR_TRY(file->write(0, bytes));
    ASHLAR_TRY(file->sync());
  }
  ASHLAR_TRY(env.sync_folder(folder));
  return env.sync_folder(std::string(parent_folder(folder)));
}

void receive_transfer(Cluster& cluster, Process& receiver,
                      const std::shared_ptr<Transfer>& transfer) {
  const cluster::Envelope& envelope = transfer->envelope;
  const std::shared_ptr<Replica> replica = receiver.host().find(envelope.group);
  if (replica == nullptr || replica->id != envelope.to || replica->shard->is_retired ||
      replica->is_damaged() || replica->is_receiving.exchange(true)) {
    return;
  }
  Env& env = receiver.context().env;
  const std::string folder =
      join_path(receiver.context().folder_of(envelope.group), kIncomingFolderName);
  uint64_t bytes = 0;
  for (const auto& file : transfer->files) bytes += file.second.size();
  const bool is_written =
      receiver.context().space.admit_snapshot(bytes, replica->stored_bytes()).ok() &&
      write_checkpoint(env, folder, *transfer).ok();
  const auto done = [=, &cluster, &env](bool is_in_use) {
    replica->is_receiving = false;
    if (is_in_use) return;
    cluster.world.expect(env.remove_tree(folder), "removing a snapshot");
    if (!is_written) return;
    cluster.send(raft::node_of(envelope.to), raft::node_of(envelope.from),
                 [transfer](Process& /*sender*/) { end_transfer(*transfer, true); });
  };
  is_written ? receiver.host().offer_snapshot(envelope, transfer->state, done) : done(false);
}

}  // namespace

void transfer_snapshot(Cluster& cluster, Process& sender, Replica& replica,
                       const cluster::Envelope& envelope) {
  const auto transfer =
      std::make_shared<Transfer>(Transfer{envelope, replica.state(), {}, sender.weak_from_this()});
  sender.after(kTransferTimeout, [transfer] { end_transfer(*transfer, false); });
  if (replica.shard->is_closed() || !transfer->state.shape.members.has(envelope.to)) return;
  const Status read = read_checkpoint(*sender.machine().env, replica, transfer.get());
  if (read.is(StatusCode::kNoSpace) || !cluster.world.expect(read, "making a snapshot")) return;
  cluster.send(sender.id(), raft::node_of(envelope.to), [&cluster, transfer](Process& receiver) {
    receive_transfer(cluster, receiver, transfer);
  });
}

}  // namespace ashlar::cluster_sim
