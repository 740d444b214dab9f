#include "cluster/group/replica.h"

#include <algorithm>
#include <future>
#include <utility>

#include "api/database_internals.h"
#include "base/hash.h"
#include "base/status_subcode.h"
#include "cluster/commit/commit_checks.h"
#include "db/write/commit_size.h"
#include "resp/error.h"

namespace ashlar::cluster {
namespace {

// Of one entry, huge values included. It has to fit into one message.
constexpr std::size_t kLargestEntryBytes = std::size_t{64} << 20;

// Lets a gate look at the newest state, and writes nothing.
class ProbeGate final : public CommitGate {
 public:
  explicit ProbeGate(CommitGate* gate) : gate_(*gate) {}

  Status pass(const LatestState& latest, Commit* commit) override {
    ASHLAR_TRY(gate_.pass(latest, commit));
    has_passed = true;
    return Status::no_such_key();  // any error ends the commit, and this one costs no memory
  }

  bool has_passed = false;

 private:
  CommitGate& gate_;
};

// Whether the commit changes entries of an index that another ICU version has built. A new leader
// serves a moment before it begins the rebuild. If it were deposed then, its successor might keep
// the index with both kinds of sort keys.
bool changes_outdated_index(const IndexSet& indexes, const Commit& commit) {
  return std::ranges::any_of(indexes.indexes(), [&](const ListedIndex& listed) {
    const auto is_entry = [&](const Commit::Item& item) {
      return item.operation.kind != EntryKind::kDeleteRange &&
             item.operation.key.starts_with(listed.index->entries_begin());
    };
    return listed.is_outdated() && std::ranges::any_of(commit.items(), is_entry);
  });
}

// As Commit::seal(), but straight into the entry, which saves a copy of large values.
void store_commit(const Commit& commit, uint64_t nonce, uint64_t stamp_us, raft::LogEntry* entry) {
  const auto stamped = [stamp_us](const Commit::Item& item) {
    Operation operation = item.operation;
    operation.timestamp_us = stamp_us;
    return operation;
  };
  std::size_t bytes = 0;
  for (const Commit::Item& item : commit.items()) bytes += encoded_operation_bytes(stamped(item));
  char* to = EntryData{Proposed::kCommit, nonce, {}}.store_in(entry, bytes);
  for (const Commit::Item& item : commit.items()) {
    const Operation operation = stamped(item);
    store_operation(to, operation);
    to += encoded_operation_bytes(operation);
  }
}

Status await_proposal(const std::function<Status(Replica::Done)>& propose) {
  const auto outcome = std::make_shared<std::promise<Status>>();
  std::future<Status> answer = outcome->get_future();
  ASHLAR_TRY(propose([outcome](Status status) { outcome->set_value(std::move(status)); }));
  return answer.get();
}

}  // namespace

Replica::Replica(const GroupContext& context, GroupId group_id, ReplicaId replica_id, Hooks hooks)
    : group(group_id),
      id(replica_id),
      service(hooks.make_service(shard.get())),
      participant(
          context.env, shard.get(), &context.coordinator,
          {[this] { return slots(); }, [this] { service->wake_writer(); }, hooks.pass_mark}),
      leadership({[this](bool serves) { note_serving(serves); }, hooks.has_proposal, hooks.defer}),
      clock(context.clock),
      context_(context),
      hooks_(std::move(hooks)),
      last_nonce_(context.env.random() | 1) {
  shard->is_standby = true;
  shard->proposer = this;
  if (group != kMetaGroup) shard->partner = &participant;
  shard->note_error = [this](const Status& error) { note_error(error); };
}

Replica::~Replica() {
  static_cast<void>(close().ok());  // the engine logs a failure
}

Options Replica::options_for(const SlotRange& range) {
  Options options = context_.options_for(range);
  options.listener = [this](const Event& event) {
    if (event.kind == Event::Kind::kCorruptionFound || event.kind == Event::Kind::kBecameReadOnly) {
      mark_damaged(Status::corruption(std::string(event.message)));
    }
  };
  return options;
}

// Its memory budget depends on its slots, which are stored in it.
Result<std::unique_ptr<Database>> Replica::open_database() {
  const std::string folder = context_.folder_of(group);
  Options provisional = options_for({});
  // An opening removes the WAL beyond this limit, and the shard's share is not known yet.
  const uint64_t retention_without_slots =
      std::exchange(provisional.log_retention, context_.server.tunables.backlog_bytes.load());
  ASHLAR_TRY_ASSIGN(auto database,
                    DatabaseInternals::open_follower(folder, provisional, context_.hosting));
  ASHLAR_TRY_ASSIGN(const ShardState stored, ShardState::load(*database));
  ASHLAR_TRY(replication::remove_transfer_leftovers(context_.env, folder));
  if (stored.shape.slots.empty()) {
    DatabaseInternals::engine(*database).set_log_retention(retention_without_slots);
    return database;
  }
  ASHLAR_TRY(Database::close(std::move(database)));
  return DatabaseInternals::open_follower(folder, options_for(stored.shape.slots),
                                          context_.hosting);
}

Status Replica::open(const SlotRange* known_slots) {
  Result<std::unique_ptr<Database>> database =
      known_slots == nullptr
          ? open_database()
          : DatabaseInternals::open_follower(context_.folder_of(group), options_for(*known_slots),
                                             context_.hosting);
  if (database.status().is(StatusCode::kCorruption)) mark_damaged(database.status());
  ASHLAR_TRY(database.status());
  DatabaseInternals::engine(**database).set_relay(this);
  service->open(std::move(*database));
  return load_state();
}

Status Replica::load_state() {
  ASHLAR_TRY_ASSIGN(ShardState stored, ShardState::load(shard->database()));
  // All replicas of a group have the same commits, so a change feed's token is valid on each.
  const uint64_t epoch = hash_key(node_name(context_.identity.cluster, group)) | 1;
  const Status adopted = shard->engine().adopt_history({0, {{0, epoch}}});
  if (!adopted.is(StatusCode::kNoSpace)) ASHLAR_TRY(adopted);
  clock.open(shard->engine(), stored);
  clean_from_ = UINT64_MAX;
  set_state(std::move(stored));
  return {};
}

Status Replica::close() {
  if (shard->is_retired.exchange(true)) return {};
  leadership.suspend(Status::aborted("the node stopped serving the shard"));
  participant.close();
  service->close();
  return Database::close(shard->take_database());
}

ShardState Replica::state() const {
  const Locked lock(mutex_);
  return state_;
}

void Replica::set_state(ShardState state) {
  if (state.shape.has_foreign_keys) {
    clean_from_ = UINT64_MAX;
  } else if (clean_from_ == UINT64_MAX) {
    clean_from_ = shard->engine().last_visible();
  }
  slots_ = state.shape.slots;
  bool has_changed = group == kMetaGroup;
  {
    const Locked lock(mutex_);
    has_changed = has_changed || state_.shape != state.shape;
    state_ = std::move(state);
  }
  if (has_changed) hooks_.changed();
}

uint64_t Replica::stored_bytes() const {
  const redis::Shard::Lease lease = shard->try_lease();
  if (!lease) return 0;
  const Statistics statistics = shard->engine().statistics();
  uint64_t bytes = statistics.value_file_bytes + statistics.log_bytes;
  for (const TierStatistics& tier : statistics.tiers) bytes += tier.bytes;
  return bytes;
}

Status Replica::problem() const {
  const Locked lock(mutex_);
  return problem_;
}

void Replica::set_problem(const Status& problem) {
  {
    const Locked lock(mutex_);
    if (is_damaged_ || problem_.code() == problem.code()) return;
    problem_ = problem;
  }
  if (problem.ok()) {
    context_.log(LogLevel::kInfo, "replica works again", group, {"replica", std::to_string(id)});
  } else {
    context_.log(LogLevel::kError, "replica cannot lead", group, {"error", problem.to_string()});
  }
  hooks_.changed();
}

void Replica::mark_damaged(const Status& reason) {
  {
    const Locked lock(mutex_);
    if (is_damaged_.exchange(true)) return;
    problem_ = reason;
  }
  context_.log(LogLevel::kError, "replica is damaged, and will be rebuilt from the others", group,
               {"error", reason.to_string()});
  hooks_.changed();
}

void Replica::note_serving(bool serves) {
  if (serves && shard->is_standby) {
    if (const redis::Shard::Lease lease = shard->try_lease())
      shard->promoted_ms = shard->engine().now_ms();
  }
  shard->is_standby = !serves;
  if (group != kMetaGroup) participant.note_serving(serves);
  if (!serves) service->redirect_clients();
  hooks_.changed();
  service->wake_clients();
}

// Other corruption may lie in the data that all replicas share, or in a file of another folder, so
// the steward verifies the replica's files first.
void Replica::note_error(const Status& error) {
  if (error.subcode() == StatusSubcode::kDamagedFile) return mark_damaged(error);
  const redis::ErrorKind kind = redis::kind_of(error);
  if (kind == redis::ErrorKind::kCorruption || kind == redis::ErrorKind::kIoError)
    is_suspect = true;
}

void Replica::tick_clock() {
  participant.tick();
  if (const redis::Shard::Lease lease = shard->try_lease())
    clock.tick(shard->engine(), leadership.is_granted());
}

QueueMutex& Replica::commit_turn() const {
  return DatabaseInternals::indexes(shard->database()).commit_turn();
}

std::shared_ptr<void> Replica::take_turn() const {
  struct Turn {
    redis::Shard::Lease lease;
    std::unique_lock<QueueMutex> lock;
  };
  auto turn = std::make_shared<Turn>();
  turn->lease = shard->try_lease();
  if (turn->lease) turn->lock = std::unique_lock(commit_turn(), context_.turn_timeout);
  if (!turn->lock.owns_lock()) return nullptr;
  commit_turn().detach();
  return turn;
}

void Replica::confirm(Done done) {
  confirm_lead([defer = hooks_.defer, done = std::move(done)](bool is_confirmed) {
    defer(std::bind_front(done, is_confirmed ? Status() : not_leader()));
  });
}

Status Replica::propose(Proposed kind, std::string_view body, Done done) {
  if (kind == Proposed::kSplit && context_.space.is_full())
    return Status::no_space("the leader's disk has no space for a split");
  if (kind == Proposed::kSplit && participant.locks.has_committing())
    return redis::try_again("the shard has a prepared transaction");  // [2PC-3]
  raft::LogEntry entry{.term = leadership.serving_term()};
  EntryData{kind, last_nonce_ += 2, body}.store_in(&entry);
  return leadership.propose(std::move(entry), std::move(done));
}

Status Replica::propose(Proposed kind, std::string_view body) {
  return await_proposal([&](Done done) { return propose(kind, body, std::move(done)); });
}

Status Replica::validate(CommitGate* gate, Commit* commit) const {
  Engine& engine = shard->engine();
  ProbeGate probe(gate);
  Status probed = engine.write_directly(&probe, commit);
  if (!probe.has_passed) return probed;
  if (commit->rules() != engine.write_rules()) {
    return Status::conflict("an index was created or dropped meanwhile; run the transaction again");
  }
  if (changes_outdated_index(*DatabaseInternals::indexes(shard->database()).shared_set(),
                             *commit)) {
    return redis::try_again("an index is about to be rebuilt");
  }
  std::size_t memory_bytes = 0;
  for (const Commit::Item& item : commit->items()) {
    memory_bytes +=
        bytes_in_commit(item.operation.key, item.operation.value, item.operation.expires_at_ms);
  }
  const std::size_t limit = commit_limit(engine.memory_budget().total());
  // [2PC-3] The leader that prepared it may have had more memory.
  if (memory_bytes > limit && !ends_prepared_branch(*commit)) {
    return Status::too_large("the commit takes " + std::to_string(memory_bytes) +
                             " bytes of memory; this shard's limit is " + std::to_string(limit));
  }
  if (commit->user_bytes() <= kLargestEntryBytes) return {};
  return Status::too_large("in a cluster a commit has at most 64 MiB of keys and values");
}

// [RAFT-2] The gate's committed() is never called: the applier does what that would.
Status Replica::propose(CommitGate* gate, Commit* commit, Done done) {
  raft::LogEntry entry{.term = leadership.serving_term()};
  if (entry.term == 0) return not_leader();
  ASHLAR_TRY(validate(gate, commit));
  if (commit->empty()) {
    confirm(std::move(done));
    return {};
  }
  const Engine& engine = shard->engine();
  if (group != kMetaGroup) {
    Status admitted = context_.space.admit(engine, *commit, group, *context_.directory.topology());
    if (!admitted.ok() && !needs_no_space(engine, *commit)) return admitted;
  }
  store_commit(*commit, last_nonce_ += 2, ShardClock::stamp_us(engine), &entry);
  return leadership.propose(std::move(entry), std::move(done));
}

// Background work commits here, and gives way to the locks of transactions.
Status Replica::commit(CommitGate* gate, Commit* commit) {
  if (group != kMetaGroup && leadership.serves())
    ASHLAR_TRY(check_unlocked(shard->engine(), *commit, participant.locks));
  return await_proposal([&](Done done) { return propose(gate, commit, std::move(done)); });
}

}  // namespace ashlar::cluster
