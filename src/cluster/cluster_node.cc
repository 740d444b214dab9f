// Connects the parts of a node, and starts and stops them.
#include "cluster/cluster_node.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "api/database_internals.h"
#include "base/release.h"
#include "cluster/control/balancer.h"
#include "cluster/control/node_finder.h"
#include "cluster/control/set_up.h"
#include "cluster/driver/server_shard.h"
#include "cluster/front/command_families.h"
#include "cluster/front/index_keeper.h"
#include "cluster/front/shared_settings.h"
#include "cluster/gateway/gateway_commands.h"
#include "cluster/gateway/gateway_router.h"
#include "cluster/group/steward.h"
#include "cluster/link/peer_listener.h"
#include "cluster/peer_service.h"
#include "env/posix/posix_env.h"
#include "replication/protocol.h"

namespace ashlar::cluster {
namespace {

constexpr std::chrono::milliseconds kFormationPause{100};
// How long a node that stops waits for others to take over its shards.
constexpr std::chrono::milliseconds kResignationTime{2000};
// The databases of a node share one disk.
constexpr unsigned kVolumeShareOfDatabase = 8;

// The server's own shard is the Raft log's database, where no client may write.
class NoWrites final : public CommitRelay {
  Status commit(CommitGate* /*gate*/, Commit* /*commit*/) override {
    return redis::command_error("ERR this node leads no shard for that write");
  }
};

NodeLog node_log_of(const redis::ServerState& server) {
  return [&server](LogLevel level, std::string_view event, std::string detail) {
    server.log(level, event, {{"detail", std::move(detail)}});
  };
}

class ClusterNode final : public redis::Clustering {
 public:
  ~ClusterNode() override { static_cast<void>(stop().ok()); }

  Result<std::unique_ptr<Database>> open_database(redis::ServerState* server) override;
  void attach(const redis::ServerParts& parts) override;
  Status start() override;
  void resign() override;
  void stop_calls() override;
  Status stop() override;

 private:
  void connect_controls();
  void form();
  Status run_as(Identity identity);
  void complete_hello(Hello* hello) const;
  void note_removal();

  Env* env_ = nullptr;
  raft::BridgeLibrary bridge_;
  NoWrites no_writes_;
  Identity identity_;  // constant once view_->host is set
  std::atomic<bool> is_stopping_{false};
  std::atomic<bool> is_removed_{false};
  Status failure_;  // of former_, until that is joined

  std::unique_ptr<raft::LogStore> log_store_;
  std::unique_ptr<Directory> directory_;
  std::unique_ptr<ClusterClock> clock_;
  std::unique_ptr<DiskSpace> space_;
  CallService calls_;
  std::unique_ptr<Coordinator> coordinator_;
  std::unique_ptr<NodeContext> context_;
  std::unique_ptr<Dialer> dialer_;
  std::unique_ptr<ShardClient> client_;
  std::unique_ptr<ClusterView> view_;
  std::unique_ptr<GatewayRouter> router_;
  std::unique_ptr<Steward> steward_;
  std::unique_ptr<RaftLoop> loop_;
  std::unique_ptr<SharedSettings> shared_;  // null unless the settings ask for it
  std::unique_ptr<Formation> formation_;
  std::unique_ptr<PeerService> service_;
  std::unique_ptr<PeerListener> listener_;
  std::thread former_;
  // Once it belongs to a cluster.
  std::unique_ptr<Host> host_;
  std::unique_ptr<IndexKeeper> index_keeper_;
  std::unique_ptr<NodeFinder> finder_;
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
  const auto open = [&] {
    return DatabaseInternals::open_follower(
        join_path(settings.dir, kRaftLogFolderName), options,
        {.threads = &server->threads, .volume_share = kVolumeShareOfDatabase});
  };
  space_ = std::make_unique<DiskSpace>(*env_, settings.dir, node_log_of(*server));
  auto database = open();
  while (database.status().is(StatusCode::kNoSpace) && space_->release()) database = open();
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
  log_store_ = std::make_unique<raft::LogStore>(server.shard->engine());
  directory_ = std::make_unique<Directory>([this, &parking = parts.parking] {
    parking.poke();
    if (steward_) steward_->wake();
    const Locked lock(balancer_mutex_);
    if (balancer_ != nullptr) balancer_->wake();
  });
  clock_ = std::make_unique<ClusterClock>(*env_, node_log_of(server));
  const MemoryShares memory(server.settings.memory.value_or(0));
  const EngineHosting hosting{
      .threads = &server.threads, .has_external_log = true, .volume_share = kVolumeShareOfDatabase};
  coordinator_ = std::make_unique<Coordinator>(&calls_, directory_.get());
  context_.reset(new NodeContext{{server, *env_, identity_, *directory_, *log_store_, memory,
                                  *clock_, *space_, *coordinator_, hosting},
                                 parts});
  steward_ = std::make_unique<Steward>(*context_);
  dialer_ = std::make_unique<Dialer>(
      server.settings.cluster.secret, server.tls.get(), &identity_, directory_.get(),
      Dialer::Hooks{[this](Hello* hello) { complete_hello(hello); }, [this] { note_removal(); }});
  loop_ = std::make_unique<RaftLoop>(*context_, bridge_, dialer_.get());
  client_ = std::make_unique<ShardClient>(std::bind_front(&CallService::hub_for, &calls_),
                                          directory_.get());
  view_ = std::make_unique<ClusterView>(*context_, *client_, loop_->publications());
  calls_.open(view_.get(), dialer_.get());
  router_ = std::make_unique<GatewayRouter>(view_.get(), &calls_);
  server.router = router_.get();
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
  controls.apply_tunables = [this] {
    context_->server.tunables.sync_replicas = 0;  // Raft takes its place
    loop_->note_new_settings();
    for (const auto& replica : view_->replicas()) {
      const redis::Shard::Lease lease = replica->shard->try_lease();
      if (!lease) continue;
      replica->shard->engine().set_log_retention(
          context_->options_for(replica->slots()).log_retention);
    }
  };
  controls.apply_tunables();
  controls.await_replicas = [](uint64_t /*sequence*/) { return true; };
  controls.check_collated_index = [this] { return check_collated_index(upgrade_members(*view_)); };
  controls.format_version = [this] { return directory_->format_version(); };
  controls.describe_replication = [this] { return describe_role(*view_); };
  context_->parts.pubsub.set_forwarder([this](const redis::Message& message) {
    if (view_->self() != 0) view_->publications.forward(message);
  });
}

Status ClusterNode::start() {
  const redis::Settings& settings = context_->server.settings;
  add_shared_clients(context_->server.commands.get(), settings.cluster.shares_settings);
  if (settings.cluster.shares_settings) {
    shared_ = std::make_unique<SharedSettings>(view_.get());
    ASHLAR_TRY(shared_->load());
  }
  std::vector<Seed> seeds;
  if (identity_.cluster == 0) {
    ASHLAR_TRY_ASSIGN(const std::vector<GroupId> recorded, log_store_->groups());
    if (!recorded.empty())
      return Status::corruption(settings.dir + " has a Raft log, but its file NODE is missing");
    ASHLAR_TRY_ASSIGN(seeds, find_seeds(*context_));
    if (identity_.instance == 0) identity_.instance = env_->random() | 1;
    ASHLAR_TRY(identity_.store(*env_, settings.dir));
  }
  formation_ =
      std::make_unique<Formation>(context_.get(), dialer_.get(), identity_, std::move(seeds));
  service_ = std::make_unique<PeerService>(view_.get(), formation_.get(), loop_.get(), &calls_);
  listener_ = std::make_unique<PeerListener>(settings.cluster.secret, context_->server.tls.get(),
                                             context_->server.log,
                                             std::bind_front(&PeerService::serve, service_.get()));
  ASHLAR_TRY(listener_->listen(settings.bind, settings.cluster.port));
  if (identity_.cluster != 0) return run_as(identity_);
  former_ = std::thread([this] { form(); });
  return {};
}

void ClusterNode::form() {
  const redis::ServerState& server = context_->server;
  for (std::string logged; !is_stopping_; std::this_thread::sleep_for(kFormationPause)) {
    const Result<Identity> identity = formation_->attempt();
    if (identity.ok() || identity.status().is(StatusCode::kInvalidArgument)) {
      if (identity.ok() && identity->founding.founders.empty())
        directory_->note_own_join(identity->node);
      failure_ = identity.ok() ? run_as(*identity) : identity.status();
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
  identity.address = formation_->current_address(identity);
  const bool has_changed = identity_.cluster == 0 || identity.address != identity_.address;
  identity_ = std::move(identity);
  if (has_changed) ASHLAR_TRY(identity_.store(*env_, server.settings.dir));
  formation_->set_identity(identity_);
  std::vector<GroupId> eager;
  if (!identity_.is_set_up) {
    ASHLAR_TRY_ASSIGN(eager, set_up_founder(*context_));
    identity_.is_set_up = true;
    ASHLAR_TRY(identity_.store(*env_, server.settings.dir));
  }
  ASHLAR_TRY(directory_->learn_node(identity_.node, identity_.address, replication::Versions::own(),
                                    profile_of(server.settings.cluster)));
  host_ = std::make_unique<Host>(
      *context_, bridge_, loop_.get(),
      Host::Hooks{[this](const Envelope& envelope) { steward_->want_replica(envelope); },
                  [this] { steward_->wake(); },
                  [this] {
                    steward_->tick();
                    coordinator_->tick();
                    router_->sentinel().tick();
                  },
                  std::bind_front(serve_shard, context_->parts)});
  ASHLAR_TRY(loop_->start(host_.get()));
  ASHLAR_TRY(host_->open_all(eager));
  view_->host = host_.get();
  steward_->start(host_.get());
  index_keeper_ = std::make_unique<IndexKeeper>(view_.get());
  if (shared_ != nullptr) {
    context_->server.clients.skip_ids(identity_.node * kClientIdsPerNode);
    shared_->start();
  }
  finder_ = std::make_unique<NodeFinder>(context_.get(), dialer_.get());
  auto balancer = std::make_unique<Balancer>(context_.get(), client_.get(), &view_->readiness);
  const Locked lock(balancer_mutex_);
  balancer_ = std::move(balancer);
  server.log(LogLevel::kInfo, "cluster node ready",
             {{"node", std::to_string(identity_.node)},
              {"name", view_->name_of(identity_.node)},
              {"address", identity_.address.to_string()}});
  return {};
}

void ClusterNode::complete_hello(Hello* hello) const {
  hello->set_versions(replication::Versions::own(context_->required_format()));
  hello->profile = profile_of(context_->server.settings.cluster);
  hello->release = release_name();
  if (const auto meta = view_->find(kMetaGroup)) hello->meta_index = meta->state().applied_index;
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
  loop_->post([this] { host_->machine().resign(); });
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

void ClusterNode::stop_calls() {
  if (router_ == nullptr) return;
  calls_.stop();
  router_->stop();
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
  finder_.reset();
  shared_.reset();
  index_keeper_.reset();
  steward_->stop();
  loop_->stop();
  Status closed = host_ ? host_->close_all() : Status();
  listener_.reset();
  ASHLAR_TRY(failure_);
  return closed;
}

}  // namespace

std::unique_ptr<redis::Clustering> make_cluster_node() {
  return std::make_unique<ClusterNode>();
}

void add_cluster_commands(redis::CommandTable* table) {
  add_discovery_commands(table);
  add_script_broadcast(table);
  add_turn_broadcast(table);
  add_operator_commands(table);
  add_peer_commands(table);
  add_fan_out_queries(table);
  add_fan_out_changes(table);
  add_fan_out_indexes(table);
  add_fan_out_keys(table);
  add_fan_out_functions(table);
  add_fan_out_maintenance(table);
  add_part_commands(table);
  add_upgrade_commands(table);
  add_cut_backup(table);
  add_gateway_commands(table);
  add_sentinel_commands(table);
  add_shared_settings_commands(table);
}

}  // namespace ashlar::cluster
