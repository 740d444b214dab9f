#include "server/run/writer.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <exception>
#include <iterator>
#include <utility>

#include "api/database_internals.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kKeysPrefetchedPerBatch = 512;
// How often keys that no client watches any more are forgotten.
constexpr uint64_t kPruneIntervalNs = 1'000'000'000;

}  // namespace

Writer::Writer(ServerState* server, Shard* shard, Executor* executor, PubSub* pubsub,
               Parking* parking)
    : server_(*server),
      executor_(*executor),
      pubsub_(*pubsub),
      parking_(*parking),
      shard_(*shard),
      state_(server),
      thread_([this] { work(); }) {}

void Writer::stop() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  has_work_.notify_one();
  if (thread_.joinable()) thread_.join();
}

// With the role. Serving a waiter may need the disk, and cannot be moved to another thread.
bool Writer::may_run_on_loop(bool may_sync) const {
  return (may_sync || server_.settings.durability == Durability::kProcess) &&
         state_.waiters.empty() && single_requests_ == 0 && state_.unsettled.ok() &&
         server_.tunables.sync_replicas == 0 && !shard_.confirm_lead && !shard_.is_closed() &&
         !shard_.engine().may_stall_writer(CommandBatch::kLoopBatchBytes);
}

void Writer::submit(std::vector<ClientPointer>* clients, bool may_sync) {
  Queue own(std::make_move_iterator(clients->begin()), std::make_move_iterator(clients->end()));
  clients->clear();
  UniqueLock lock(mutex_);
  if (is_stopping_) {
    lock.unlock();
    return send_back({own.begin(), own.end()});
  }
  if (!is_taken_ && role_seekers_ == 0 && queue_.empty() && may_run_on_loop(may_sync)) {
    is_taken_ = true;
    lock.unlock();
    run_batch(&own, Place::kLoopWriter);
    lock.lock();
    give_up_role();
  }
  queue_.insert(queue_.end(), own.begin(), own.end());
  const bool wakes = !is_taken_ && thread_has_work();
  lock.unlock();
  if (wakes) has_work_.notify_one();
}

void Writer::give_up_role() {
  is_taken_ = false;
  if (role_seekers_ > 0) role_is_free_.notify_all();
}

void Writer::run_exclusively(const std::function<void()>& task) {
  UniqueLock lock(mutex_);
  ++role_seekers_;
  role_is_free_.wait(lock.native(), [this]() ASHLAR_REQUIRES(mutex_) {
    return !is_taken_ && (!seeker_was_last_ || !thread_has_work() || is_stopping_);
  });
  --role_seekers_;
  is_taken_ = true;
  lock.unlock();
  std::exception_ptr thrown;
  try {
    task();
  } catch (...) {
    thrown = std::current_exception();
  }
  note_commits();
  lock.lock();
  seeker_was_last_ = true;
  is_overdue_ = is_overdue_ || !state_.ready_keys.empty();
  give_up_role();
  if (thread_has_work()) has_work_.notify_one();
  if (thrown) std::rethrow_exception(thrown);
}

void Writer::note_commits() {
  if (!shard_.is_closed()) shard_.last_commit = shard_.engine().last_visible();
  parking_.poke();
}

void Writer::end_waits(CommandFlags flags, const Status& error) {
  std::vector<ClientPointer> clients = state_.waiters.all();
  std::erase_if(clients,
                [&](const auto& client) { return !client->request().command->has(flags); });
  fail_waiters(clients, error);
}

void Writer::note_new_database() {
  state_.watches.violate_all();
  state_.unsettled = {};
  for (std::string& key : state_.waiters.keys()) state_.ready_keys.push_back(std::move(key));
}

void Writer::unblock(uint64_t client_id, bool with_error) {
  {
    const Locked lock(mutex_);
    unblockings_.push_back({client_id, with_error});
  }
  has_work_.notify_one();
}

void Writer::work() {
  pthread_setname_np(pthread_self(), "ashlar-writer");
  Queue queue;
  uint64_t deadline_ns = UINT64_MAX;
  uint64_t pruned_ns = 0;
  UniqueLock lock(mutex_);
  while (!is_stopping_ || !queue_.empty() || must_redirect_) {
    const uint64_t now_ns = steady_ns();
    const uint64_t due_ns = std::min(deadline_ns, pruned_ns + kPruneIntervalNs);
    is_overdue_ = is_overdue_ || now_ns > due_ns;
    if (is_taken_ || (role_seekers_ > 0 && !seeker_was_last_) || !thread_has_work()) {
      has_work_.wait_for(lock.native(), std::chrono::nanoseconds(
                                            is_overdue_ ? kPruneIntervalNs : due_ns + 1 - now_ns));
      continue;
    }
    is_overdue_ = seeker_was_last_ = false;
    is_taken_ = true;
    queue.swap(queue_);
    const std::vector<Unblocking> unblockings = std::exchange(unblockings_, {});
    lock.unlock();

    redirect_if_due();
    // Only a failure leaves the shard closed.
    if (shard_.is_closed()) {
      state_.ready_keys.clear();
      send_back({queue.begin(), queue.end()});
      queue.clear();
    }
    while (!queue.empty() || !state_.ready_keys.empty()) {
      if (state_.ready_keys.empty() && Executor::runs_alone(*queue.front())) {
        run_alone(queue.front());
        queue.pop_front();
      } else {
        run_batch(&queue, Place::kWriter);
      }
    }
    for (const Unblocking& unblocking : unblockings) {
      if (const ClientPointer client = state_.waiters.find(unblocking.client_id)) {
        end_wait(client, unblocking.with_error);
      }
    }
    deadline_ns = expire_waits();
    if (now_ns > pruned_ns + kPruneIntervalNs) {
      state_.watches.prune();
      pruned_ns = now_ns;
    }

    lock.lock();
    give_up_role();
  }
}

void Writer::redirect_clients() {
  {
    const Locked lock(mutex_);
    must_redirect_ = is_overdue_ = true;
  }
  has_work_.notify_one();
}

void Writer::redirect_if_due() {
  if (!must_redirect_.load(std::memory_order_acquire) || !must_redirect_.exchange(false)) return;
  state_.watches.violate_all();
  state_.ready_keys.clear();
  const std::vector<ClientPointer> clients = state_.waiters.all();
  for (const ClientPointer& client : clients) {
    state_.waiters.remove(*client);
    client->wait.ready_key.reset();
    client->record->is_blocked = false;
  }
  hand_back({});
  send_back(clients);
}

void Writer::send_back(const std::vector<ClientPointer>& clients) const {
  for (const ClientPointer& client : clients) {
    client->shard = server_.shard;
    client->destination = Place::kLoop;
    client->home->put({client->id, Notice::Kind::kReturned});
    client->home->ring();
  }
}

void Writer::run_alone(const ClientPointer& client) {
  std::unique_lock turn(DatabaseInternals::indexes(shard_.database()).commit_turn());
  state_.settle(shard_.engine());
  Venue venue(shard_, Place::kWriter, false);
  executor_.step(*client, venue);
  turn.unlock();
  pubsub_.deliver(&venue.effects);
  venue.transaction.rollback();
  client->written_sequence = shard_.engine().last_visible();
  note_commits();
  // The client must not hear of its commit while a waiter's element can still be seen.
  Queue none;
  if (!state_.ready_keys.empty()) run_batch(&none, Place::kWriter);
  hand_back({client});
}

void Writer::prefetch(const Queue& queue) {
  prefetched_keys_.clear();
  for (const ClientPointer& client : queue) {
    if (prefetched_keys_.size() == kKeysPrefetchedPerBatch) break;
    Executor::collect_keys(*client, kKeysPrefetchedPerBatch, &prefetched_keys_);
  }
  if (prefetched_keys_.size() > 1) shard_.engine().prefetch(prefetched_keys_);
}

// Takes clients from the front of the queue, and puts back those that have to be tried again.
void Writer::run_batch(Queue* queue, Place place) {
  std::unique_lock turn(DatabaseInternals::indexes(shard_.database()).commit_turn(),
                        std::defer_lock);
  if (place == Place::kWriter) {
    turn.lock();
  } else if (!turn.try_lock()) {
    return;
  }
  redirect_if_due();
  state_.settle(shard_.engine());
  const bool is_single = single_requests_ > 0;
  if (single_requests_ > 0) --single_requests_;
  prefetch(*queue);

  // From before its transaction begins until its commit is visible.
  shard_.batch_begun_ms = shard_.engine().now_ms();
  CommandBatch batch(&executor_, &shard_, &state_, place, is_single ? 1 : SIZE_MAX);
  // Waiters that an earlier batch had no room for get a batch of their own, before any request.
  const bool only_serves = !state_.ready_keys.empty();
  batch.serve_waiters();
  while (!only_serves && !queue->empty()) {
    const Client& next = *queue->front();
    if (place == Place::kWriter ? Executor::runs_alone(next) : next.destination == Place::kWriter)
      break;
    batch.run(queue->front());
    queue->pop_front();
    if (is_single || batch.is_full()) break;
  }
  const bool has_writes = batch.write_count() > 0;
  const uint64_t commit_begun_ns = steady_ns();
  const Status committed = batch.commit();
  if (has_writes) {
    const uint64_t duration_ns = steady_ns() - commit_begun_ns;
    server_.counters.commit_ns.fetch_add(duration_ns, std::memory_order_relaxed);
    server_.counters.commit_latencies.add(duration_ns);
  }
  shard_.batch_begun_ms = UINT64_MAX;
  turn.unlock();
  note_commits();

  std::vector<ClientPointer> clients = batch.clients();
  if (committed.ok()) {
    server_.counters.batches.fetch_add(1, std::memory_order_relaxed);
    server_.counters.writes.fetch_add(batch.write_count(), std::memory_order_relaxed);
    pubsub_.deliver(&batch.effects());  // [SRV-2]
  } else if (is_try_again(committed)) {
    redirect_clients();
    std::erase_if(clients, [](const ClientPointer& client) { return client->is_waiting; });
    return send_back(clients);
  } else if (!is_uncertain(committed)) {
    if (only_serves) return fail_waiters(clients, committed);
    recover(batch, committed, &clients, queue);
  }
  hand_back(clients);
}

// After a batch that was undone. Leaves in `clients` those that are to be handed back.
void Writer::recover(const CommandBatch& batch, const Status& failure,
                     std::vector<ClientPointer>* clients, Queue* queue) {
  std::erase_if(*clients, [](const ClientPointer& client) { return client->is_waiting; });
  if (batch.request_count() == 1 && clients->size() == 1) {
    return executor_.answer(*clients->front(), failure);
  }
  // One by one, only the commands fail that cannot be committed.
  single_requests_ = std::max(batch.request_count(), clients->size());
  queue->insert(queue->begin(), clients->begin(), clients->end());
  clients->clear();
}

// Their elements are there, so no later write would wake them.
void Writer::fail_waiters(const std::vector<ClientPointer>& clients, const Status& failure) {
  for (const ClientPointer& client : clients) {
    state_.waiters.remove(*client);
    executor_.answer(*client, failure);
  }
  hand_back(clients);
}

void Writer::end_wait(const ClientPointer& client, bool with_error) {
  state_.waiters.remove(*client);
  if (client->has_hung_up) {
    client->is_closing = true;
  } else {
    executor_.answer(*client, with_error
                                  ? command_error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
                                  : Status());
  }
  hand_back({client});
}

uint64_t Writer::expire_waits() {
  while (const ClientPointer client = state_.waiters.first_due()) {
    if (client->wait_deadline_ns > steady_ns()) return client->wait_deadline_ns;
    end_wait(client, false);
  }
  return UINT64_MAX;
}

void Writer::hand_back(const std::vector<ClientPointer>& clients) {
  for (const ClientPointer& client : clients) {
    client->record->is_blocked.store(client->is_waiting, std::memory_order_relaxed);
    if (client->is_waiting) client->record->last_command = client->request().command;
  }
  if (const std::size_t waiters = state_.waiters.size(); waiters != counted_waiters_) {
    server_.gauges.blocked_clients += waiters - std::exchange(counted_waiters_, waiters);
  }
  for (const ClientPointer& client : clients) {
    client->home->put(client->is_waiting ? Notice{client->id, Notice::Kind::kWaiting,
                                                  std::exchange(client->output, {})}
                                         : Notice{client->id, Notice::Kind::kReturned});
  }
  const Mailbox* rung = nullptr;
  for (const ClientPointer& client : clients) {
    if (client->home != std::exchange(rung, client->home)) client->home->ring();
  }
}

}  // namespace ashlar::redis
