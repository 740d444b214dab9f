#include "server/run/key_observer.h"

#include <algorithm>
#include <optional>

#include "base/head_mark.h"
#include "server/run/writer.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {
namespace {

constexpr EventClasses kDeadlineEvents = kExpiredEvent | kHashEvent;

}  // namespace

KeyObserver::KeyObserver(ServerState* server, Shard* shard, PubSub* pubsub)
    : server_(*server),
      shard_(*shard),
      pubsub_(*pubsub),
      tracking_(*server->tracking),
      watch_(server, shard,
             {[this] {
                return tracking_.has_clients() ||
                       (server_.tunables.reported_events() & kDeadlineEvents) != 0;
              },
              [this](ExpiryWatch::Expired expired) { report(expired); },
              std::bind_front(&KeyObserver::report_fields, this)}) {}

void KeyObserver::invalidate_all() {
  tracking_.note_flush(0, true, &stamps_);
}

void KeyObserver::note_writer(const Client& client, std::size_t first, std::size_t end) {
  if (first < end && (client.record->tracking & kSkipsOwnWrites) != 0) {
    own_writes_.push_back({first, end, client.id});
  }
}

void KeyObserver::begin_commit(const TransactionState& batch) {
  batch_time_ms_.store(batch.now_ms(), std::memory_order_release);
  if (own_writes_.empty()) return;
  const ExpiryWatch::Writes writes = batch.writes().journal();
  std::vector<uint64_t> ids(writes.size());
  const Locked lock(mutex_);
  for (const OwnWrites& own : own_writes_) {
    for (std::size_t i = own.first; i < own.end; ++i) {
      ids[i] = own.client_id;
      if (key_of_stored(writes[i].key)) writer_ids_.emplace(writes[i].key, own.client_id);
    }
  }
  for (std::size_t i = 0; i < writes.size(); ++i) {
    const auto known = writer_ids_.find(writes[i].key);
    if (known != writer_ids_.end() && known->second != ids[i]) known->second = 0;
  }
}

void KeyObserver::end_commit(const TransactionState& batch, const Effects& effects,
                             bool may_be_visible) {
  const ExpiryWatch::Writes writes = batch.writes().journal();
  if (may_be_visible && shard_.proposer == nullptr && !writes.empty()) {
    const auto expires = [](const auto& write) { return deadline_of(write.expires_at_ms) != 0; };
    if (!watch_.is_idle() || std::ranges::any_of(writes, expires)) {
      watch_.note_writes(writes, batch.now_ms());
    }
    if (!effects.has_flush && is_tracked()) invalidate(writes);
  }
  if (may_be_visible && effects.has_flush) {
    tracking_.note_flush(shard_.engine().last_visible(), false, &stamps_);
  }
  batch_time_ms_.store(0, std::memory_order_release);
  if (own_writes_.empty()) return;
  own_writes_.clear();
  const Locked lock(mutex_);
  writer_ids_.clear();
}

void KeyObserver::note_copy(const Commit& commit, uint64_t time_ms) {
  const auto expires = [](const Commit::Item& item) {
    return deadline_of(item.operation.expires_at_ms) != 0;
  };
  const bool is_watched = !watch_.is_idle() || std::ranges::any_of(commit.items(), expires);
  const bool has_trackers = is_tracked();
  if (!is_watched && !has_trackers) return;
  std::vector<WriteSet::Write> writes;
  writes.reserve(commit.count());
  for (const Commit::Item& item : commit.items()) {
    const Operation& operation = item.operation;
    writes.push_back({operation.kind, operation.key, operation.value, operation.expires_at_ms});
  }
  // A leader's batch has read at an earlier time than that of its Raft entry.
  const uint64_t batch_ms = batch_time_ms_.load(std::memory_order_acquire);
  if (is_watched) watch_.note_writes(writes, batch_ms != 0 ? batch_ms : time_ms);
  if (has_trackers) invalidate(writes);
}

void KeyObserver::note_expired_fields(Key key) {
  if ((server_.tunables.reported_events() & kHashEvent) == 0) return;
  Effects effects;
  effects.add_event(kHashEvent, "hexpired", key);
  pubsub_.deliver(&effects);
}

// [TRACK-1] A client that begins to track meanwhile is seen here, or sees the stamp.
bool KeyObserver::is_tracked() {
  if (tracking_.has_clients()) return true;
  stamps_.sequence = shard_.engine().last_visible();
  return tracking_.has_clients();
}

void KeyObserver::invalidate(ExpiryWatch::Writes writes) {
  const uint64_t sequence = shard_.engine().last_visible();
  std::vector<Tracking::Change> changes;
  const Locked lock(mutex_);
  for (const WriteSet::Write& write : writes) {
    if (write.kind == EntryKind::kDeleteRange) {
      if (!covers_client_keys(write.key, write.value)) continue;
      return tracking_.note_flush(sequence, false, &stamps_);
    }
    const std::optional<Key> key = key_of_stored(write.key);
    if (!key) continue;
    const auto writer = writer_ids_.find(write.key);
    changes.push_back({key->name, writer == writer_ids_.end() ? 0 : writer->second});
  }
  if (!changes.empty()) tracking_.note_changes(changes, {.sequence = sequence}, &stamps_);
}

// A replica gets the events of its primary, and a cluster's follower has none. Deadlines before
// a promotion were the previous leader's to report, even if the watch only reaches them now.
void KeyObserver::report(ExpiryWatch::Expired expired) {
  const bool leads = !shard_.is_following && !shard_.is_standby;
  const EventClasses events = server_.tunables.reported_events();
  uint64_t promoted_ms = shard_.promoted_ms;
  if (promoted_ms > shard_.engine().now_ms()) promoted_ms = 0;  // a wrong clock was set back
  std::vector<Tracking::Change> changes;
  Effects effects;
  uint64_t count = 0;
  for (const DeadlineIndex::Entry& entry : expired) {
    const std::optional<Key> key = key_of_stored(entry.key);
    if (!key) continue;
    changes.push_back({key->name});
    if (!leads || entry.deadline_ms <= promoted_ms || (owns_ && !owns_(key->name))) continue;
    count += uint64_t{1} << entry.sample_shift;
    server_.counters.expired_fields += uint64_t{entry.fields} << entry.sample_shift;
    if (entry.fields > 0 && (events & kHashEvent) != 0) {
      effects.add_event(kHashEvent, "hexpired", *key);
      effects.add_event(kGenericEvent, "del", *key);
    }
    if ((events & kExpiredEvent) != 0) effects.add_event(kExpiredEvent, "expired", *key);
  }
  server_.counters.expired_keys.fetch_add(count, std::memory_order_relaxed);
  tracking_.note_changes(changes, {.deadline_ms = expired.back().deadline_ms}, &stamps_);
  pubsub_.deliver(&effects);
}

void KeyObserver::report_fields(std::string_view stored, uint64_t time_ms) {
  const std::optional<Key> key = key_of_stored(stored);
  if (!key) return;
  const Tracking::Change change{key->name};
  tracking_.note_changes({&change, 1}, {.deadline_ms = time_ms}, &stamps_);
}

void update_key_observers(const ServerState& server, uint64_t age_ms) {
  server.tracking->enforce_limits();
  for (const auto& shard : server.controls.shards()) {
    if (const Shard::Lease lease = shard->try_lease()) {
      shard->writer->state().keys.watch().update_mode(age_ms);
    }
  }
}

}  // namespace ashlar::redis
