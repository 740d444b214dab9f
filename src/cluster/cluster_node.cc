// Connects the parts of a node, and starts and stops them.
#include "cluster/cluster_node.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>
#include <utility>

#include "api/database_internals.h"
#include "cluster/control/balancer.h"
#include "cluster/control/set_up.h"
#include "cluster/front/command_families.h"
#include "cluster/front/index_keeper.h"
#include "cluster/front/slot_router.h"
#include "cluster/group/steward.h"
#include "cluster/link/peer_listener.h"
#include "cluster/peer_service.h"
#include "env/posix/posix_env.h"
#include "replication/protocol.h"

namespace ashlar::cluster {
namespace {

constexpr char kRaftLogFolderName[] = "raft-log";
constexpr std::chrono::milliseconds kFormationPause{100};
// How long a node that stops waits for others to take over its shards.
constexpr std::chrono::milliseconds kResignationTime{2000};

// The server's own shard is the Raft log's database, where no client may write.
class NoWrites final : public CommitRelay {
  Status commit(CommitGate* /*gate*/, Commit* /*commit*/) override {
    return redis::command_error("ERR this node leads no shard for that write");
  }
};

class ClusterNode final : public redis::Clustering {
 public:
  ~ClusterNode() override { static_cast<void>(stop().ok()); }

  Result<std::unique_ptr<Database>> open_database(redis::ServerState* server) override;
  void attach(const redis::ServerParts& parts) override;
  void add_commands() override;
  Status start() override;
  void resign() override;
  Status stop() override;

 private:
  void connect_controls();
  void form();
  Status run_as(Identity identity);
  void note_removal();

  Env* env_ = nullptr;
  raft::BridgeLibrary bridge_;
  NoWrites no_writes_;
  Identity identity_;  // constant once view_->host is set
  std::atomic<bool> is_stopping_{false};
  std::atomic<bool> is_removed_{false};
  Status failure_;  // of former_, until that is joined

  std::optional<raft::LogStore> log_store_;
  std::optional<Directory> directory_;
  std::optional<NodeContext> context_;
  std::optional<Dialer> dialer_;
  std::optional<ShardClient> client_;
  std::optional<ClusterView> view_;
  std::optional<SlotRouter> router_;
  std::optional<Steward> steward_;
  std::optional<Formation> formation_;
  std::optional<PeerService> service_;
  std::optional<PeerListener> listener_;
  std::thread former_;
  // Once it belongs to a cluster.
  std::optional<Transport> transport_;
  std::optional<Host> host_;
  std::optional<IndexKeeper> index_keeper_;
  Mutex balancer_mutex_;
  std::unique_ptr<Balancer> balancer_ ASHLAR_GUARDED_BY(balancer_mutex_);
};

Result<std::unique_ptr<Database>> ClusterNode::open_database(redis::ServerState* server) {
  redis::Settings& settings = server->settings;
  env_ = settings.env != nullptr ? settings.env : real_env();
  ASHLAR_TRY_ASSIGN(bridge_, raft::BridgeLibrary::load());
  const std::size_t memory_bytes = choose_memory_budget(settings.memory, env_->process_memory());
  settings.memory = memory_bytes;
  ASHLAR_TRY(env_->create_folder(settings.dir));
  ASHLAR_TRY(env_->sync_folder(std::string(parent_folder(settings.dir))));
  Result<Identity> stored = Identity::load(*env_, settings.dir);
  if (!stored.status().is(StatusCode::kNotFound)) {
    ASHLAR_TRY_ASSIGN(identity_, std::move(stored));
  }
  Options options = redis::database_options(*server);
  options.memory_budget = MemoryShares(memory_bytes).log_bytes;
  options.durability = Durability::kDisk;
  // A node that has lost its votes must not take part under its old id.
  options.create_if_missing = identity_.cluster == 0;
  auto database =
      DatabaseInternals::open_follower(join_path(settings.dir, kRaftLogFolderName), options);
  if (database.status().is(StatusCode::kNotFound) ||
      database.status().is(StatusCode::kCorruption)) {
    return Status::corruption(
        std::string(database.status().message()) +
        "; to rebuild this node from the others, start it with an empty folder");
  }
  ASHLAR_TRY(database.status());
  DatabaseInternals::engine(**database).set_relay(&no_writes_);
  return database;
}

void ClusterNode::attach(const redis::ServerParts& parts) {
  redis::ServerState& server = parts.server;
  raft::LogStore& log_store = log_store_.emplace(server.shard->engine());
  Directory& directory = directory_.emplace([this, &parking = parts.parking] {
    parking.poke();
    if (steward_) steward_->wake();
    const Locked lock(balancer_mutex_);
    if (balancer_ != nullptr) balancer_->wake();
  });
  const NodeContext& context =
      context_.emplace(parts, server, *env_, identity_, directory, log_store,
                       MemoryShares(server.settings.memory.value_or(0)));
  steward_.emplace(context);
  Dialer& dialer = dialer_.emplace(server.settings.cluster.secret, &identity_, &directory,
                                   [this] { note_removal(); });
  ClusterView& view = view_.emplace(context, client_.emplace(&dialer, &directory));
  server.router = &router_.emplace(&view);
  server.shard->is_standby = true;
  connect_controls();
}

void ClusterNode::connect_controls() {
  redis::ServerControls& controls = context_->server.controls;
  controls.shards = [this] {
    std::vector<std::shared_ptr<redis::Shard>> shards;
    for (const auto& replica : view_->replicas()) {
      if (replica->group != kMetaGroup) shards.push_back(replica->shard);
    }
    return shards;
  };
  // Raft takes its place.
  controls.apply_tunables = [this] { context_->server.tunables.sync_replicas = 0; };
  controls.apply_tunables();
  controls.await_replicas = [](uint64_t /*sequence*/) { return true; };
  controls.describe_replication = [] {
    return redis::InfoFields{{"role", "master"}, {"connected_slaves", "0"}};
  };
  context_->parts.pubsub.set_forwarder([this](const redis::Message& message) {
    if (view_->self() == 0 || message.channel.size() + message.payload.size() > kMaximumCommitBytes)
      return;
    transport_->broadcast(
        replication::Type::kPublish,
        replication::Publication{message.channel, message.payload, message.is_sharded}.encode());
  });
}

void ClusterNode::add_commands() {
  redis::CommandTable* const table = context_->server.commands.get();
  add_discovery_commands(table, &*view_);
  add_script_broadcast(&router_->wide_commands(), &*view_);
  add_operator_commands(table, &*view_);
  add_peer_commands(table, &*view_);
  redis::CommandTable* const wide = &router_->wide_commands();
  add_wide_queries(wide, &*view_);
  add_wide_changes(wide, &*view_);
  add_wide_index_commands(table, wide, &*view_);
  add_wide_key_commands(table, wide, &*view_);
  add_wide_maintenance(table, wide, &*view_);
  add_part_commands(table, &*view_);
}

Status ClusterNode::start() {
  const redis::Settings& settings = context_->server.settings;
  std::vector<Seed> seeds;
  if (identity_.cluster == 0) {
    ASHLAR_TRY_ASSIGN(const std::vector<GroupId> recorded, log_store_->groups());
    if (!recorded.empty())
      return Status::corruption(settings.dir + " has a Raft log, but its file NODE is missing");
    ASHLAR_TRY_ASSIGN(seeds, find_seeds(*context_));
    if (identity_.instance == 0) identity_.instance = env_->random() | 1;
    ASHLAR_TRY(identity_.store(*env_, settings.dir));
  }
  formation_.emplace(&settings, &*dialer_, identity_, std::move(seeds));
  service_.emplace(&*view_, &*formation_);
  listener_.emplace(settings.cluster.secret, context_->server.log,
                    std::bind_front(&PeerService::serve, &*service_));
  ASHLAR_TRY(listener_->listen(settings.bind, settings.cluster.port));
  if (identity_.cluster != 0) return run_as(identity_);
  former_ = std::thread([this] { form(); });
  return {};
}

void ClusterNode::form() {
  const redis::ServerState& server = context_->server;
  for (std::string logged; !is_stopping_; std::this_thread::sleep_for(kFormationPause)) {
    Result<Identity> identity = formation_->attempt();
    if (identity.ok() || identity.status().is(StatusCode::kInvalidArgument)) {
      failure_ = identity.ok() ? run_as(std::move(*identity)) : identity.status();
      if (!failure_.ok()) server.controls.request_stop();
      return;
    }
    if (std::exchange(logged, identity.status().message()) != identity.status().message()) {
      server.log(LogLevel::kInfo, "waiting for the cluster", {{"reason", logged}});
    }
  }
}

Status ClusterNode::run_as(Identity identity) {
  const redis::ServerState& server = context_->server;
  const bool is_new = identity_.cluster == 0;
  identity_ = std::move(identity);
  if (is_new) ASHLAR_TRY(identity_.store(*env_, server.settings.dir));
  formation_->set_identity(identity_);
  std::vector<GroupId> eager;
  if (!identity_.is_set_up) {
    ASHLAR_TRY_ASSIGN(eager, set_up_founder(*context_));
    identity_.is_set_up = true;
    ASHLAR_TRY(identity_.store(*env_, server.settings.dir));
  }
  directory_->learn_address(identity_.node, identity_.address);
  transport_.emplace(&*dialer_, &*directory_, identity_.node, server.log);
  host_.emplace(*context_, bridge_, &*transport_, &*dialer_,
                Host::Hooks{[this](const Envelope& envelope) { steward_->want_replica(envelope); },
                            [this] { steward_->wake(); }});
  ASHLAR_TRY(host_->open_all(eager));
  view_->host = &*host_;
  steward_->start(&*host_);
  index_keeper_.emplace(&*view_);
  auto balancer = std::make_unique<Balancer>(&*directory_, &*client_, identity_.node, server.log);
  const Locked lock(balancer_mutex_);
  balancer_ = std::move(balancer);
  server.log(LogLevel::kInfo, "cluster node ready",
             {{"node", std::to_string(identity_.node)},
              {"name", view_->name_of(identity_.node)},
              {"address", identity_.address.to_string()}});
  return {};
}

void ClusterNode::note_removal() {
  if (is_removed_.exchange(true)) return;
  context_->server.log(
      LogLevel::kWarning,
      "this node was removed from the cluster, and stops; its folder can be deleted", {});
  context_->server.controls.request_stop();
}

void ClusterNode::resign() {
  is_stopping_ = true;
  if (former_.joinable()) former_.join();
  if (view_->self() == 0 || is_removed_) return;
  host_->loop().resign();
  const auto can_hand_over = [&] {
    const auto topology = directory_->topology();
    const auto has_successor = [&](const ShardView& shard) {
      return std::ranges::any_of(shard.shape.members.voters, [&](ReplicaId voter) {
        const NodeView* const node = topology->node(node_of(voter));
        return node_of(voter) != identity_.node && node != nullptr && node->is_alive &&
               node->report.problem.empty();
      });
    };
    // The successor needs this node's vote if a third one is down.
    return std::ranges::any_of(topology->shards, [&](const ShardView& shard) {
      return (shard.leader == identity_.node || shard.leader == 0) && has_successor(shard);
    });
  };
  const auto deadline = std::chrono::steady_clock::now() + kResignationTime;
  while (can_hand_over() && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
}

Status ClusterNode::stop() {
  is_stopping_ = true;
  if (!dialer_ || dialer_->is_stopped()) return {};
  dialer_->stop();
  if (former_.joinable()) former_.join();
  std::unique_ptr<Balancer> balancer;
  {
    const Locked lock(balancer_mutex_);
    balancer.swap(balancer_);
  }
  balancer.reset();
  index_keeper_.reset();
  // A proposal that the steward waits for ends with the loop.
  if (host_) host_->loop().stop();
  steward_->stop();
  Status closed = host_ ? host_->close_all() : Status();
  listener_.reset();
  transport_.reset();
  ASHLAR_TRY(failure_);
  return closed;
}

}  // namespace

std::unique_ptr<redis::Clustering> make_cluster_node() {
  return std::make_unique<ClusterNode>();
}

}  // namespace ashlar::cluster
