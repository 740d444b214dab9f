#include "cluster/group/steward.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <exception>
#include <utility>

#include "api/database_internals.h"
#include "txn/transaction_state.h"
#include "types/format_record.h"

namespace ashlar::cluster {
namespace {

constexpr std::chrono::milliseconds kChoreInterval{500};

// Any replica's members are committed. If they are newer than this replica and lack it, it was
// removed.
bool was_removed(const Replica& replica, const Topology& topology) {
  const ShardView* const view = topology.of_group(replica.group);
  return view != nullptr && view->shape.members_index != 0 &&
         view->shape.members_index >= raft::birth_of(replica.id) &&
         !view->shape.members.has(replica.id);
}

}  // namespace

void Steward::start(Host* host) {
  host_ = host;
  thread_ = std::thread([this] { work(); });
}

void Steward::stop() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  has_work_.notify_one();
  if (thread_.joinable()) thread_.join();
  if (verification_.valid()) verification_.wait();
}

void Steward::wake() {
  {
    const Locked lock(mutex_);
    is_woken_ = true;
  }
  has_work_.notify_one();
}

void Steward::want_replica(const Envelope& envelope) {
  {
    const Locked lock(mutex_);
    wanted_[envelope.group] = std::max(wanted_[envelope.group], envelope.to);
  }
  wake();
}

void Steward::note(const Status& status, std::string_view event, GroupId group) {
  if (status.ok() || redis::is_try_again(status) || status.message() == last_error_) return;
  last_error_ = status.message();
  context_.log(LogLevel::kWarning, event, group, {"error", redis::error_text(status)});
}

void Steward::work() {
  pthread_setname_np(pthread_self(), "ashlar-steward");
  UniqueLock lock(mutex_);
  while (!is_stopping_) {
    is_woken_ = false;
    const std::map<GroupId, ReplicaId> wanted = std::exchange(wanted_, {});
    lock.unlock();
    bool has_more = false;
    try {
      const auto topology = context_.directory.topology();
      for (const auto& replica : host_->all()) {
        if (was_removed(*replica, *topology)) {
          note(host_->remove(*replica), "replica not removed", replica->group);
        } else if (const redis::Shard::Lease lease = replica->shard->try_lease()) {
          has_more |= attend(*replica, *topology);
          check_suspect(replica);
        }
      }
      for (const auto& [group, id] : wanted) create(group, id, *topology);
    } catch (const std::exception& error) {
      note(Status::out_of_memory(error.what()), "chores failed", kMetaGroup);
    }
    lock.lock();
    if (!has_more)
      has_work_.wait_for(lock.native(), kChoreInterval,
                         [this]() ASHLAR_REQUIRES(mutex_) { return is_woken_ || is_stopping_; });
  }
}

// A replica here that still has the group's slots is about to split, which saves the snapshot.
void Steward::create(GroupId group, ReplicaId id, const Topology& topology) {
  const ShardView* const view = topology.of_group(group);
  if (view == nullptr || !view->shape.members.has(id)) return;
  const auto overlaps = [&](const auto& replica) {
    return replica->slots().overlaps(view->shape.slots);
  };
  if (std::ranges::none_of(host_->all(), overlaps))
    note(host_->create(group, id), "replica not created", group);
}

bool Steward::attend(Replica& replica, const Topology& topology) {
  if (replica.group == kMetaGroup) read_meta(replica);
  set_clock(replica, topology);
  Chores& chores = chores_[replica.group];
  const uint64_t term = replica.leadership.serving_term();
  const uint64_t opening = replica.shard->openings;
  if (chores.replica != replica.id || chores.led_term != term || chores.opening != opening) {
    chores = {replica.id, term, opening};
    IndexCatalogue& indexes = DatabaseInternals::indexes(replica.shard->database());
    indexes.follow();
    const Status led = term == 0 ? Status() : indexes.lead();
    if (!led.ok()) chores.led_term = 0;
    note(led, "index builds not resumed", replica.group);
  }
  if (term == 0 || !replica.state().shape.has_foreign_keys) return false;
  const Status purged = purge_some(replica, &chores.purge);
  note(purged, "foreign keys not deleted", replica.group);
  return purged.ok();
}

// One at a time, on a thread of its own, since it reads all files.
void Steward::check_suspect(const std::shared_ptr<Replica>& replica) {
  const bool is_busy = verification_.valid() &&
                       verification_.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
  if (is_busy || replica->is_damaged() || !replica->is_suspect.exchange(false)) return;
  verification_ = std::async(std::launch::async, [this, watched = std::weak_ptr(replica)] {
    const std::shared_ptr<Replica> suspect = watched.lock();
    const redis::Shard::Lease lease = suspect ? suspect->shard->try_lease() : redis::Shard::Lease();
    if (!lease) return;
    // Only the files: a rebuild cannot cure a fault in the data that all replicas share.
    const auto goes_on = [&](uint64_t /*done*/, uint64_t /*total*/) {
      return !is_stopping_ && !suspect->shard->is_closed();
    };
    VerifyFindings findings;
    if (suspect->shard->engine().verify(goes_on, &findings).ok() && !findings.problems.empty()) {
      suspect->mark_damaged(Status::corruption(findings.problems.front()));
    }
  });
}

// [TTL-3] A follower expires keys by its leader's clock.
void Steward::set_clock(Replica& replica, const Topology& topology) const {
  const ShardView* const view = topology.of_group(replica.group);
  const NodeId leader = view == nullptr ? 0 : view->leader;
  const std::optional<uint64_t> now_ms =
      leader == context_.identity.node ? std::nullopt : context_.directory.clock_of(leader);
  const Locked lock(replica.clock_mutex);
  ExpiryClock& clock = replica.shard->engine().clock();
  if (replica.leadership.is_granted()) return clock.lead();
  if (!clock.follows()) clock.follow();
  if (now_ms) clock.report(*now_ms);
}

void Steward::read_meta(const Replica& meta) {
  const uint64_t index = meta.state().applied_index;
  if (index <= table_index_) return;
  const Result<std::string> bytes = meta.shard->database().get(kNodeTableKey);
  const Result<NodeTable> table = bytes.ok() ? NodeTable::decode(*bytes) : bytes.status();
  if (!table.ok()) return note(table.status(), "nodes not read", kMetaGroup);
  TransactionState transaction(meta.shard->engine(), {.read_only = true}, nullptr);
  const Result<uint64_t> format = redis::read_format_version(transaction);
  if (!format.ok()) return note(format.status(), "format version not read", kMetaGroup);
  table_index_ = index;
  context_.directory.learn_format_version(*format);
  context_.directory.set_table(*table);
}

}  // namespace ashlar::cluster
