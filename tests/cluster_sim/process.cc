#include "cluster_sim/process.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "base/check.h"
#include "cluster/control/set_up.h"
#include "cluster_sim/snapshot_transfer.h"
#include "cluster_sim/unique_claims.h"

namespace ashlar::cluster_sim {
namespace {

constexpr uint64_t kFirstWallClockUs = 1'700'000'000'000'000;
constexpr uint64_t kFirstMonotonicNs = kSecond;
constexpr uint64_t kUsualJobTime = kMillisecond;
constexpr uint64_t kDiskBytes = uint64_t{64} << 20;
// Makes memtables and WAL segments as small as they can be.
constexpr unsigned kVolumeShare = 16;

class SimService final : public cluster::ShardService {
 public:
  SimService(Process* process, redis::Shard* shard) : process_(*process), shard_(*shard) {}

  void open(std::unique_ptr<Database> database) override { shard_.open(std::move(database)); }
  Status swap(const redis::SwapRequest& request) override {
    close();
    return redis::swap_files(shard_, request).status();
  }
  void close() override {
    process_.run_posted();  // a reply may hold a lease
    const bool is_closed = shard_.close([](auto /*waited*/) { return false; });
    ASHLAR_CHECK(is_closed);
  }
  void redirect_clients() override {}
  void wake_clients() override {}
  void wake_writer() override {
    process_.post([&process = process_, shard = &shard_] {
      for (const auto& replica : process.host().all()) {
        if (replica->shard.get() == shard) process.wake_writer(replica->group);
      }
    });
  }

 private:
  Process& process_;
  redis::Shard& shard_;
};

class SimRelay final : public CommitRelay {
 public:
  SimRelay(Replica* replica, Replica::Done done) : replica_(*replica), done_(std::move(done)) {}

  Status commit(CommitGate* gate, Commit* commit) override {
    return replica_.propose(gate, commit, done_);
  }

 private:
  Replica& replica_;
  const Replica::Done done_;
};

}  // namespace

Process::Process(Cluster* cluster, Machine* machine)
    : cluster_(*cluster),
      world_(cluster->world),
      machine_(*machine),
      directory_([this] { steward_->wake(); }, [machine] { return machine->env->monotonic_ns(); }) {
  server_.settings.dir = "/node";
  server_.settings.env = machine_.env.get();
  server_.tunables.raft_log_bytes = cluster_.raft_log_bytes;
  server_.log = [this](LogLevel /*level*/, std::string_view event, auto fields) {
    std::string detail;
    for (const redis::LogField& field : fields)
      detail.append(field.name).append("=").append(field.value).append(" ");
    if (!has_stopped_) world_.note(id(), event, detail);
  };
}

Process::~Process() {
  has_stopped_ = true;
  tasks_.crash();
  if (host_ != nullptr) host_->machine().stop();
  posted_.clear();
  events_.clear();
  calls_.clear();
  if (host_ != nullptr) static_cast<void>(host_->close_all().ok());
}

uint64_t Process::pick_wake_delay() {
  Random& random = world_.random;
  if (cluster_.delays_many_calls)
    return random.below(random.one_in(4) ? 300 * kMillisecond : kMillisecond);
  return random.below(cluster_.delays_calls && random.one_in(30) ? 2 * kSecond : 2 * kMillisecond);
}

Status Process::open_log() {
  ASHLAR_TRY(machine_.env->create_folder(server_.settings.dir));
  ASHLAR_TRY(machine_.env->sync_folder("/"));
  Options options = redis::database_options(server_);
  options.memory_budget = Options::kMinimumMemoryBudget;
  options.durability = Durability::kDisk;
  const std::string folder = join_path(server_.settings.dir, cluster::kRaftLogFolderName);
  ASHLAR_TRY_ASSIGN(log_database_, DatabaseInternals::open_follower(
                                       folder, options, {.volume_share = kVolumeShare}));
  log_store_ = std::make_unique<raft::LogStore>(DatabaseInternals::engine(*log_database_));
  return log_store_->engine().require_format(kNewestFormat);
}

// As ClusterNode does it.
Status Process::start() {
  SimEnv& env = *machine_.env;
  env.set_capacity(kDiskBytes);
  set_clocks();
  const auto log = [this](LogLevel /*level*/, std::string_view event, const std::string& detail) {
    world_.note(id(), event, detail);
  };
  clock_ = std::make_unique<cluster::ClusterClock>(env, log);
  space_ = std::make_unique<cluster::DiskSpace>(env, server_.settings.dir, log);
  Status opened = open_log();
  while (opened.is(StatusCode::kNoSpace) && space_->release()) opened = open_log();
  ASHLAR_TRY(opened);
  const EngineHosting hosting{.has_external_log = true, .volume_share = kVolumeShare};
  context_.reset(new cluster::GroupContext{server_, env, machine_.identity, directory_, *log_store_,
                                           cluster::MemoryShares(0), *clock_, *space_, coordinator_,
                                           hosting, std::chrono::milliseconds(0)});
  steward_ = std::make_unique<cluster::Steward>(*context_);
  std::vector<GroupId> eager;
  if (!std::exchange(machine_.identity.is_set_up, true)) {
    ASHLAR_TRY_ASSIGN(eager, cluster::set_up_founder(*context_));
    if (cluster_.has_unique_index) ASHLAR_TRY(create_unique_index(*context_));
  }
  greet(id());
  host_ = std::make_unique<cluster::Host>(
      *context_, cluster_.bridge, this,
      cluster::Host::Hooks{
          [this](const cluster::Envelope& envelope) { steward_->want_replica(envelope); },
          [this] { steward_->wake(); }, [this] { steward_->tick(); },
          [this](redis::Shard* shard) { return std::make_unique<SimService>(this, shard); }});
  ASHLAR_TRY(host_->open_all(eager));
  steward_->start(host_.get());
  advance();
  after(world_.random.below(cluster::kTickNs), [this] { tick(); });
  return {};
}

std::shared_ptr<Replica> Process::led_replica(GroupId group) const {
  std::shared_ptr<Replica> replica = host_->find(group);
  return replica != nullptr && replica->leadership.serves() ? replica : nullptr;
}

void Process::greet(NodeId peer) {
  if (!greeted_.insert(peer).second) return;
  world_.expect(directory_.learn_node(peer, address_of(peer), replication::Versions::own(), {}),
                "a handshake");
}

// An engine that has slept is ahead of the world for a moment.
void Process::set_clocks() {
  SimEnv& env = *machine_.env;
  const uint64_t monotonic_ns = std::max(env.monotonic_ns(), kFirstMonotonicNs + world_.now());
  env.advance(std::chrono::nanoseconds(monotonic_ns - env.monotonic_ns()));
  env.set_wall_clock_us(kFirstWallClockUs + monotonic_ns / kMicrosecond +
                        static_cast<uint64_t>(machine_.clock_error_us));
}

// The process owns its events, since they may hold its replicas.
void Process::after(uint64_t delay, World::Event event) {
  if (has_stopped_) return;
  events_.emplace_hint(events_.end(), ++last_event_, std::move(event));
  schedule(delay, last_event_);
}

void Process::schedule(uint64_t delay, uint64_t number) {
  world_.after(delay, [this, watched = weak_from_this(), number] {
    if (!watched.expired() && !has_stopped_) run_event(number);
  });
}

void Process::run_event(uint64_t number) {
  if (world_.now() < machine_.paused_until)
    return schedule(machine_.paused_until - world_.now(), number);
  set_clocks();
  events_.extract(number).mapped()();
  advance();
}

void Process::run_posted() {
  while (!posted_.empty() && !has_stopped_) {
    const World::Event event = std::move(posted_.front());
    posted_.pop_front();
    event();
  }
}

void Process::advance() {
  if (has_stopped_) return;
  uint64_t deadline_ns = 0;
  do {
    run_posted();
    deadline_ns = host_->machine().advance();
  } while (!posted_.empty());
  host_->machine().write_log();
  if (deadline_ns >= deadline_ns_) return;
  deadline_ns_ = deadline_ns;
  after(deadline_ns - std::min(deadline_ns, now_ns()), [this] { deadline_ns_ = UINT64_MAX; });
}

void Process::tick() {
  host_->machine().tick();
  coordinator_.tick();
  for (const auto& replica : host_->all()) {
    if (replica->participant.has_work()) wake_writer(replica->group);
  }
  if (world_.now() >= machine_.disk_hangs_until) machine_.env->run_background();
  after(cluster::kTickNs + world_.random.below(kMillisecond), [this] { tick(); });
}

bool Process::post(std::function<void()> event) {
  if (!has_stopped_) posted_.push_back(std::move(event));
  return !has_stopped_;
}

void Process::run(cluster::Job job) {
  if (job.kind == cluster::Job::Kind::kReply) {
    post(std::move(job.work));
    post(std::move(job.done));
    return;
  }
  const uint64_t hang = std::max(machine_.disk_hangs_until, world_.now()) - world_.now();
  after(hang + world_.random.below(kUsualJobTime + machine_.disk_latency),
        [this, job = std::move(job)]() mutable { work_on(&job); });
}

// Nothing leaves the node during a job, so the power may have failed at any of its operations.
void Process::work_on(cluster::Job* job) {
  const std::size_t first_operation = machine_.env->operation_count();
  std::exchange(job->work, nullptr)();
  const std::size_t operations = machine_.env->operation_count() - first_operation;
  // Long jobs, such as splits and installations, are the more likely to be hit.
  if (machine_.loses_power_in_job && world_.random.below(40) < operations) {
    has_stopped_ = true;
    world_.after(0, [&cluster = cluster_, &machine = machine_, first_operation] {
      cluster.cut_power(machine, first_operation);
    });
    return;
  }
  if (job->kind == cluster::Job::Kind::kApply) cluster_.on_applied(*this);
  after(world_.random.below(kUsualJobTime / 4), std::move(job->done));
}

bool Process::send(NodeId to, replication::Type type,
                   std::initializer_list<std::string_view> parts) {
  if (has_stopped_) return false;
  std::string payload;
  for (const std::string_view part : parts) payload.append(part);
  world_.hash(payload);
  return cluster_.send(id(), to, [from = id(), type, payload = std::move(payload)](Process& peer) {
    peer.receive(from, {type, payload});
  });
}

void Process::receive(NodeId from, const replication::Packet& packet) {
  if (packet.type != replication::Type::kReport) {
    if (!host_->machine().receive(from, packet)) world_.fail("a packet of an unknown type");
    return;
  }
  Result<cluster::NodeReport> report = cluster::NodeReport::decode(packet.payload);
  if (world_.expect(report.status(), "a report"))
    host_->machine().take_report(from, std::move(*report));
}

void Process::send_snapshot(std::shared_ptr<Replica> replica, const cluster::Envelope& envelope) {
  const auto work = [this, replica = std::move(replica), envelope] {
    transfer_snapshot(cluster_, *this, *replica, envelope);
  };
  after(world_.random.below(50 * kMillisecond), work);
}

void Process::transact(GroupId group,
                       const std::function<Status(Replica&, TransactionState&)>& body,
                       const Replica::Done& done) {
  const std::shared_ptr<Replica> replica = led_replica(group);
  const std::shared_ptr<void> turn = replica == nullptr ? nullptr : replica->take_turn();
  if (turn == nullptr) return done(cluster::not_leader());
  run_batch(replica, turn, body, done);
}

void Process::run_batch(const std::shared_ptr<Replica>& replica, const std::shared_ptr<void>& turn,
                        const std::function<Status(Replica&, TransactionState&)>& body,
                        const Replica::Done& done) {
  TransactionState transaction(replica->shard->engine(), {.isolation = Isolation::kSnapshot},
                               &DatabaseInternals::indexes(replica->shard->database()));
  redis::BatchPartner* const partner = replica->shard->partner;
  redis::BatchPartner::Share share;
  if (partner != nullptr && partner->has_work())
    share = partner->begin_batch(transaction, watches_);
  const Status own = share.excludes_commands
                         ? cluster::not_leader()
                         : transaction.all_or_nothing([&] { return body(*replica, transaction); });
  for (const WriteSet::Write& write : transaction.writes().journal())
    watches_.note_write(write.key);
  const bool has_writes = !transaction.writes().empty();
  const auto end = [this, turn, done, own, partner, has_writes](const Status& outcome) {
    if (has_stopped_) return;
    if (partner != nullptr) partner->end_batch(outcome, has_writes);
    done(own.ok() ? outcome : own);
  };
  if (!has_writes) return share.needs_confirmation ? replica->confirm(end) : end({});
  SimRelay relay(replica.get(), end);
  if (const Status proposed = transaction.commit_to(&relay); !proposed.ok()) end(proposed);
}

void Process::wake_writer(GroupId group) {
  if (!woken_writers_.insert(group).second) return;
  after(200 * kMicrosecond, [this, group] {
    woken_writers_.erase(group);
    const std::shared_ptr<Replica> replica = host_->find(group);
    if (replica == nullptr || group == cluster::kMetaGroup || !replica->participant.has_work() ||
        replica->shard->is_closed()) {
      return;
    }
    const std::shared_ptr<void> turn = replica->take_turn();
    if (turn == nullptr) return after(2 * kMillisecond, [this, group] { wake_writer(group); });
    run_batch(
        replica, turn, [](Replica&, TransactionState&) { return Status(); }, [](const Status&) {});
  });
}

void Process::call(NodeId node, const cluster::Request& request, cluster::Respond respond) {
  if (has_stopped_) return;
  const uint64_t number = ++cluster_.last_call;
  calls_[number] = std::move(respond);
  const std::string payload = request.encode();
  world_.hash(payload);
  const bool is_sent = cluster_.send(id(), node, [from = id(), number, payload](Process& peer) {
    peer.serve_call(from, number, payload);
  });
  after(is_sent ? cluster_.call_timeout : kMillisecond, [this, number, is_sent] {
    end_call(number, {is_sent ? cluster::Outcome::kUnknown : cluster::Outcome::kLost});
  });
}

void Process::serve_call(NodeId from, uint64_t number, const std::string& payload) {
  const std::optional<cluster::Request> request = cluster::Request::decode(payload);
  if (!request) return world_.fail("a malformed request");
  if (!served_calls_.insert(number).second) return;
  const auto respond = [this, from, number](const cluster::Response& response) {
    if (has_stopped_) return;
    cluster_.send(id(), from, [number, bytes = response.encode()](Process& caller) {
      caller.end_call(number, cluster::Response::decode(bytes).value_or(
                                  cluster::Response{cluster::Outcome::kFailed}));
    });
  };
  const std::shared_ptr<Replica> replica = host_->find(request->group);
  if (replica == nullptr) return respond({cluster::Outcome::kLost});
  if (cluster::is_read(request->verb)) return respond(replica->participant.read(*request));
  // The network is too even for a step of the protocol to be overtaken by a whole recovery.
  const bool is_often = cluster_.delays_many_calls;
  const uint64_t delay =
      cluster_.delays_calls && world_.random.one_in(is_often ? 3 : 12)
          ? world_.random.below(!is_often && world_.random.one_in(4) ? 2 * kSecond
                                                                     : 100 * kMillisecond)
          : 0;
  after(delay, [this, request = *request, respond] {
    const std::shared_ptr<Replica> current = host_->find(request.group);
    current == nullptr ? respond({cluster::Outcome::kLost})
                       : current->participant.receive(request, respond);
  });
}

void Process::end_call(uint64_t number, const cluster::Response& response) {
  if (const auto ended = calls_.extract(number)) ended.mapped()(response);
}

void Process::confirm(GroupId group, const Replica::Done& done) {
  const std::shared_ptr<Replica> replica = led_replica(group);
  if (replica == nullptr) return done(cluster::not_leader());
  replica->confirm(
      [this, done](const Status& outcome) { after(0, [done, outcome] { done(outcome); }); });
}

}  // namespace ashlar::cluster_sim
