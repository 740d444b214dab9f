#include "server/replica/replication.h"

#include <unistd.h>

#include <algorithm>
#include <exception>
#include <utility>

#include "api/database_internals.h"
#include "base/checksum.h"
#include "base/mutants.h"
#include "base/release.h"
#include "server/run/request_hooks.h"
#include "server/run/sweeper.h"
#include "server/run/writer.h"
#include "server/state/folder_claim.h"
#include "txn/transaction_state.h"
#include "types/format_record.h"

namespace ashlar::redis {
namespace {

using Takeover = PrimaryLink::Takeover;

constexpr std::chrono::seconds kCatchUpAtStop{3};
constexpr std::chrono::milliseconds kWithoutTimeout = std::chrono::years(100);

std::string new_server_id(const Engine& engine) {
  char host[256] = {};
  ::gethostname(host, sizeof(host) - 1);
  return std::to_string(crc32c(host + engine.path())) + "-" +
         std::to_string(engine.env().random()) + "@" + std::string(release_name()) + "+" +
         std::to_string(kNewestFormat);
}

}  // namespace

Replication::Replication(ServerState* server, Parking* parking, PubSub* pubsub)
    : server_(*server),
      shard_(*server->shard),
      parking_(*parking),
      pubsub_(*pubsub),
      id_(new_server_id(shard_.engine())),
      replicas_(server, parking) {}

void Replication::stop() {
  std::thread failover;
  {
    const Locked lock(control_mutex_);
    if (std::exchange(is_stopped_, true)) return;
    failover = std::move(failover_);
  }
  is_failover_aborted_ = true;
  replicas_.wake();
  if (failover.joinable()) failover.join();
  if (const auto open = link()) open->stop();
  if (const Shard::Lease lease = shard_.try_lease()) {
    const SequenceNumber last = shard_.engine().last_visible();
    replicas_.wait_for(kCatchUpAtStop,
                       [&] { return replicas_.count(last, false) >= replicas_.count(0, false); });
  }
  replicas_.set_open(false);
}

std::shared_ptr<PrimaryLink> Replication::link() const {
  const Locked lock(link_mutex_);
  return link_;
}

std::optional<LinkStatus> Replication::link_status() const {
  const auto open = link();
  return open == nullptr ? std::nullopt : std::optional(open->status());
}

void Replication::ask_for_events() const {
  if (const auto open = link()) open->ask_for_events();
}

Status Replication::failure() const {
  const auto open = link();
  return open == nullptr ? Status() : open->failure();
}

Status Replication::check_changeable() const {
  if (is_stopped_) return command_error("ERR the server is stopping");
  if (failover_phase_ == FailoverPhase::kNone) return {};
  return command_error("ERR the role cannot change during a FAILOVER; see FAILOVER ABORT");
}

// Afterwards no commit of this server's own is under way, or can be made.
void Replication::stop_commits() {
  shard_.writer->run_exclusively([&] {
    IndexCatalogue& indexes = DatabaseInternals::indexes(shard_.database());
    const std::lock_guard turn(indexes.commit_turn());
    shard_.engine().set_relay(&refusal_);
    indexes.follow();
    // A commit whose sync has failed may not be visible yet.
    static_cast<void>(shard_.engine().sync().ok());
  });
}

Status Replication::resume_commits() {
  Status status;
  shard_.writer->run_exclusively([&] {
    const Result<uint64_t> first_id = first_free_collection_id(shard_.engine());
    status = first_id.ok() ? shard_.engine().begin_epoch() : first_id.status();
    if (!status.ok()) return;
    shard_.ids.restart_at(*first_id);
    shard_.engine().clock().lead();
    shard_.engine().set_relay(nullptr);
    shard_.engine().clock_keeper().resume();
    correct_expiry_clock(server_, shard_);
    shard_.promoted_ms = shard_.engine().now_ms();
    shard_.is_following = false;
  });
  ASHLAR_TRY(status);
  replicas_.set_open(true);
  if (ASHLAR_MUTANT("no-builds-at-promotion")) return {};
  if (const Status built = DatabaseInternals::indexes(shard_.database()).lead(); !built.ok()) {
    server_.log(LogLevel::kError, "index builds were not resumed", {{"error", built.to_string()}});
  }
  return {};
}

// A full disk must not keep a former primary from giving up its role.
Status Replication::become_replica(const net::Address& primary, Takeover takeover, bool is_chosen) {
  if (const auto old = link()) old->stop();
  replicas_.set_open(false);
  if (!shard_.is_following.exchange(true)) {
    stop_commits();
    shard_.engine().clock().follow();
    shard_.writer->run_exclusively([&] {
      shard_.writer->end_waits(kWrite, command_error("UNBLOCKED force unblock from blocking "
                                                     "operation, instance state changed (master -> "
                                                     "replica?)"));
    });
  }
  record_role(server_, true);
  Status stored = server_.controls.store_role(primary);
  if (!stored.ok())
    server_.log(LogLevel::kError, "the role was not stored", {{"error", stored.to_string()}});
  server_.log(LogLevel::kInfo, "following a primary", {{"primary", primary.to_string()}});
  auto next = std::make_shared<PrimaryLink>(PrimaryLink::Parts{server_, replicas_, pubsub_, id_},
                                            primary, takeover, is_chosen);
  const Locked lock(link_mutex_);
  link_.swap(next);
  return stored;
}

Status Replication::become_primary() {
  const auto old = link();
  if (old == nullptr) return {};
  old->stop();
  ASHLAR_TRY(old->failure());
  // Its replicas connect again, and so learn of the new epoch.
  replicas_.set_open(false);
  Status status = shard_.engine().sync();
  // Before the first write, which a restart as a replica would set aside.
  if (const Status stored = status.ok() ? server_.controls.store_role(std::nullopt) : Status();
      !stored.ok()) {
    status = command_error("ERR the role cannot be stored: " + std::string(stored.message()) +
                           "; repair that, or restart this server without --replicaof");
  }
  if (status.ok()) status = resume_commits();
  if (!status.ok()) {
    static_cast<void>(become_replica(old->status().primary, Takeover::kNone, false).ok());
    return status;
  }
  server_.gauges.lacks_copy = false;
  server_.hooks->update();
  raise_old_format();
  record_role(server_, false);
  server_.log(LogLevel::kInfo, "promoted to primary",
              {{"sequence", std::to_string(shard_.engine().last_visible())}});
  const Locked lock(link_mutex_);
  link_.reset();
  return {};
}

// The commit is outside the writer's batch, so that it is always synced, and so that the category
// @write does not permit it.
Status Replication::raise_format(uint64_t version) {
  IndexCatalogue& indexes = DatabaseInternals::indexes(shard_.database());
  const std::lock_guard turn(indexes.commit_turn());
  TransactionState transaction(shard_.engine(), {.durability = Durability::kDisk}, &indexes);
  ASHLAR_TRY(raise_format_version(transaction, version));
  return transaction.commit();
}

void Replication::raise_old_format() {
  if (shard_.engine().creator_format() >= kCommonFormat) return;
  if (const Status raised = raise_format(kCommonFormat); !raised.ok()) {
    server_.log(LogLevel::kWarning, "format version not raised", {{"error", raised.to_string()}});
  }
}

void Replication::start(bool was_replica) {
  const std::optional<net::Address>& primary = server_.settings.primary;
  if (!primary) return raise_old_format();
  const Locked lock(control_mutex_);
  static_cast<void>(become_replica(*primary, Takeover::kNone, !was_replica).ok());
}

Result<bool> Replication::follow(const net::Address& primary) {
  const Locked lock(control_mutex_);
  ASHLAR_TRY(check_changeable());
  const std::optional<LinkStatus> old = link_status();
  const bool is_same = old && old->primary == primary;
  const bool is_connected = is_same && old->phase != LinkStatus::Phase::kConnecting;
  // A script that repeats the command while the primary is down does not permit a copy.
  const bool is_chosen = !is_same || (!is_connected && old->has_refused_copy);
  const Status stored = is_connected ? server_.controls.store_role(primary)
                                     : become_replica(primary, Takeover::kNone, is_chosen);
  if (stored.ok()) return is_chosen;
  return command_error("UNCERTAIN this server is a replica now, but a restart may undo that: " +
                       std::string(stored.message()) + "; repeat the command");
}

Status Replication::promote() {
  const Locked lock(control_mutex_);
  ASHLAR_TRY(check_changeable());
  return become_primary();
}

Status Replication::take_over(const Position& position, bool is_forced) {
  const Locked lock(control_mutex_);
  ASHLAR_TRY(check_changeable());
  const SequenceNumber last = shard_.engine().last_visible();
  // A primary that has the position has taken over before, and the answer was lost.
  const bool is_there = shard_.engine().history().includes(position, last) &&
                        (position.sequence == last || !shard_.is_following);
  if (!is_there && !is_forced) return command_error("ERR this server lacks some of those commits");
  return become_primary();
}

Status Replication::start_failover(const FailoverRequest& request) {
  const Locked lock(control_mutex_);
  if (failover_phase_ != FailoverPhase::kNone) {
    return command_error("ERR FAILOVER already in progress.");
  }
  ASHLAR_TRY(check_changeable());
  if (shard_.is_following)
    return command_error("ERR FAILOVER is not valid when server is a replica.");
  const std::vector<ReplicaStatus> replicas = replicas_.list();
  if (replicas.empty()) return command_error("ERR FAILOVER requires connected replicas.");
  if (request.target) {
    const auto target = std::ranges::find(replicas, *request.target, &ReplicaStatus::address);
    if (target == replicas.end())
      return command_error("ERR FAILOVER target HOST and PORT is not a replica.");
    if (!target->is_streaming) return command_error("ERR FAILOVER target replica is not online.");
  }
  if (failover_.joinable()) failover_.join();
  is_failover_aborted_ = false;
  try {
    failover_ = std::thread([this, request] { run_failover(request); });
  } catch (const std::exception& error) {
    return command_error(std::string("ERR cannot start a thread: ") + error.what());
  }
  // The thread goes on once the lock is released.
  shard_.is_paused = true;
  failover_phase_ = FailoverPhase::kWaiting;
  return {};
}

Status Replication::abort_failover() {
  if (failover_phase_ == FailoverPhase::kNone) return command_error("ERR No failover in progress.");
  is_failover_aborted_ = true;
  replicas_.wake();
  replicas_.wait_for(kWithoutTimeout, [this] { return failover_phase_ == FailoverPhase::kNone; });
  return {};
}

std::optional<net::Address> Replication::await_target(const FailoverRequest& request) {
  const SequenceNumber last = shard_.engine().last_visible();
  std::optional<net::Address> target;
  replicas_.wait_for(std::min(request.timeout.value_or(kWithoutTimeout), kWithoutTimeout), [&] {
    for (const ReplicaStatus& replica : replicas_.list()) {
      const bool is_wanted =
          request.target ? *request.target == replica.address : replica.address.port != 0;
      if (is_wanted && replica.is_streaming && replica.ack.applied >= last) {
        target = replica.address;
      }
    }
    return target || is_failover_aborted_;
  });
  if (is_failover_aborted_) return std::nullopt;
  return target || !request.is_forced ? target : request.target;
}

// The other server takes writes only after this one has stopped, so there are never two primaries.
Status Replication::hand_over(const FailoverRequest& request) {
  {
    const Locked lock(control_mutex_);
    stop_commits();
  }
  const std::optional<net::Address> target = await_target(request);
  if (!target) {
    const Locked lock(control_mutex_);
    shard_.engine().set_relay(nullptr);
    ASHLAR_TRY(DatabaseInternals::indexes(shard_.database()).lead());
    return Status::aborted(is_failover_aborted_ ? "it was aborted"
                                                : "no replica caught up in time");
  }
  failover_phase_ = FailoverPhase::kHandingOver;
  {
    const Locked lock(control_mutex_);
    const Takeover takeover = request.is_forced ? Takeover::kForced : Takeover::kAsked;
    static_cast<void>(become_replica(*target, takeover, true).ok());
  }
  const auto asking = link();
  replicas_.wait_for(kWithoutTimeout, [&] {
    const Takeover takeover = asking->takeover();
    return takeover == Takeover::kDone || takeover == Takeover::kRefused || is_failover_aborted_;
  });
  const Locked lock(control_mutex_);
  if (asking->takeover() == Takeover::kDone || is_stopped_) return {};
  ASHLAR_TRY(become_primary());
  return Status::aborted(is_failover_aborted_ ? "it was aborted" : "the replica did not take over");
}

void Replication::run_failover(const FailoverRequest& request) {
  server_.log(LogLevel::kInfo, "failover started", {});
  if (const Status status = hand_over(request); status.ok()) {
    server_.log(LogLevel::kInfo, "failover finished", {});
  } else {
    server_.log(LogLevel::kWarning, "failover given up",
                {{"reason", std::string(status.message())}});
  }
  shard_.is_paused = false;
  failover_phase_ = FailoverPhase::kNone;
  parking_.poke();
  replicas_.wake();
}

}  // namespace ashlar::redis
