#include "server/run/writer.h"

#include <algorithm>
#include <chrono>
#include <exception>
#include <iterator>
#include <utility>

#include "api/database_internals.h"
#include "server/run/optimistic_run.h"
#include "server/run/sweeper.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kKeysPrefetchedPerBatch = 512;
// How often keys that no client watches any more are forgotten.
constexpr uint64_t kPruneIntervalNs = 1'000'000'000;

Notice waiting_notice(Client& client) {
  return {.client_id = client.id,
          .kind = Notice::Kind::kWaiting,
          .replies = std::exchange(client.output, {}),
          .timeout_ms = client.wait.timeout_ms,
          .memo = client.wait.memo};
}

QueueMutex& commit_turn_of(const Shard& shard) {
  return DatabaseInternals::indexes(shard.database()).commit_turn();
}

// Whether one inline batch probably has room for all their requests.
bool fit_inline_batch(const std::vector<ClientPointer>& clients) {
  constexpr std::size_t kBytesPerArgument = 32;
  std::size_t bytes = 0;
  for (const ClientPointer& client : clients) {
    if (client->destination == Place::kWriter) return false;
    bytes += client->queued_bytes;
    for (const std::string_view argument :
         Arguments(client->arguments).subspan(client->request().first_argument)) {
      bytes += kBytesPerArgument + argument.size();
      if (bytes > CommandBatch::kLoopBatchBytes) return false;
    }
  }
  return true;
}

}  // namespace

Writer::Writer(ServerState* server, Shard* shard, Executor* executor, PubSub* pubsub,
               Parking* parking)
    : server_(*server),
      executor_(*executor),
      pubsub_(*pubsub),
      parking_(*parking),
      shard_(*shard),
      state_(server, shard, pubsub),
      timer_(&server->threads.timers, [this] { wake(); }),
      delay_timer_(&server->threads.timers, [this] { end_delay(); }) {}

void Writer::stop() {
  timer_.stop();
  state_.keys.stop();
  UniqueLock lock(mutex_);
  is_stopping_ = true;
  while (is_taken_ || is_scheduled_ || (has_work() && !has_stopped_))
    role_is_free_.wait(lock.native());
  has_stopped_ = true;
}

void Writer::submit(std::vector<ClientPointer>* clients, bool may_sync) {
  mutex_.lock();
  if (is_stopping_) {
    mutex_.unlock();
    return send_back(std::exchange(*clients, {}));
  }
  std::ranges::move(*clients, std::back_inserter(arrivals_));
  clients->clear();
  dispatch_and_unlock(may_sync);
}

// Serving a waiter may need the disk, and cannot be moved to another thread. Requests that did not
// fit into a durable batch would wait for another sync or Raft round.
bool Writer::may_run_inline(bool may_sync) const {
  if (is_taken_ || is_scheduled_ || is_overdue_ || role_seekers_ > 0 || arrivals_.empty())
    return false;
  const bool is_quick =
      shard_.proposer != nullptr || (may_sync && server_.settings.durability == Durability::kDisk)
          ? fit_inline_batch(arrivals_)
          : server_.settings.durability == Durability::kProcess;
  return is_quick && state_.waiters.empty() && single_requests_ == 0 && state_.unsettled.ok() &&
         server_.tunables.sync_replicas == 0 && !shard_.is_closed() &&
         !shard_.engine().may_stall_writer(shard_.proposer != nullptr
                                               ? CommandBatch::kLoopBatchBytes
                                               : CommandBatch::kMaximumLoopBatchBytes);
}

bool Writer::delay_batch() {
  if (shard_.proposer == nullptr || is_taken_ || is_overdue_ ||
      !delay_.holds(arrivals_.size(), steady_ns())) {
    return false;
  }
  delay_timer_.set(Timer::Clock::time_point(std::chrono::nanoseconds(delay_.deadline_ns())));
  return true;
}

void Writer::end_delay() {
  mutex_.lock();
  if (delay_batch()) return mutex_.unlock();  // the timer was set for an earlier batch
  schedule_and_unlock();
}

void Writer::take_role() {
  delay_.note_batch(arrivals_.size());
  is_taken_ = true;
  is_overdue_ = seeker_was_last_ = false;
  std::ranges::move(arrivals_, std::back_inserter(queue_));
  arrivals_.clear();
}

void Writer::give_up_role() {
  set_timer();
  is_overdue_ = is_overdue_ || !queue_.empty() || !state_.ready_keys.empty() || has_partner_work();
  is_taken_ = false;
  role_is_free_.notify_all();
}

void Writer::dispatch_and_unlock(bool may_sync) {
  if (delay_batch()) return mutex_.unlock();
  if (may_run_inline(may_sync)) {
    take_role();
    mutex_.unlock();
    if (run_batch(Place::kLoopWriter) == Role::kPassedOn) return;
    mutex_.lock();
    give_up_role();
  }
  schedule_and_unlock();
}

// Unless work is scheduled, stop() may return and the writer be destroyed right after the unlock.
void Writer::schedule_and_unlock() {
  const bool schedules = is_pools_turn() && !std::exchange(is_scheduled_, true);
  mutex_.unlock();
  if (schedules) server_.threads.foreground.submit([this] { work(); });
}

void Writer::wake() {
  mutex_.lock();
  is_overdue_ = true;
  schedule_and_unlock();
}

void Writer::resume() {
  mutex_.lock();
  give_up_role();
  dispatch_and_unlock(false);
}

void Writer::run_exclusively(const std::function<void()>& task) {
  {
    UniqueLock lock(mutex_);
    ++role_seekers_;
    while (is_taken_ || is_pools_turn()) role_is_free_.wait(lock.native());
    --role_seekers_;
    is_taken_ = true;
  }
  std::exception_ptr thrown;
  try {
    task();
  } catch (...) {
    thrown = std::current_exception();
  }
  note_commits();
  mutex_.lock();
  seeker_was_last_ = true;
  give_up_role();
  schedule_and_unlock();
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

void Writer::drop_optimistic_runs() {
  for (const ClientPointer& client : queue_) client->optimistic_run.reset();
  const Locked lock(mutex_);
  for (const ClientPointer& client : arrivals_) client->optimistic_run.reset();
}

void Writer::note_new_database() {
  state_.watches.violate_all();
  state_.keys.open();
  state_.keys.invalidate_all();
  state_.unsettled = {};
  for (std::string& key : state_.waiters.keys()) state_.ready_keys.push_back(std::move(key));
}

void Writer::unblock(uint64_t client_id, bool with_error) {
  {
    const Locked lock(mutex_);
    unblockings_.push_back({client_id, with_error});
  }
  wake();
}

void Writer::work() {
  UniqueLock lock(mutex_);
  is_scheduled_ = false;
  while (is_pools_turn()) {
    take_role();
    lock.unlock();
    if (run_turn() == Role::kPassedOn) return;
    lock.lock();
    give_up_role();
  }
  role_is_free_.notify_all();
}

Writer::Role Writer::run_turn() {
  redirect_if_due();
  // Only a failure leaves the shard closed.
  if (shard_.is_closed()) {
    state_.ready_keys.clear();
    send_back({queue_.begin(), queue_.end()});
    queue_.clear();
  }
  if (state_.ready_keys.empty()) {
    run_timed_work();
    for (; !queue_.empty() && Executor::runs_alone(*queue_.front()); queue_.pop_front()) {
      run_alone(queue_.front());
    }
    if (queue_.empty() && !has_partner_work()) return Role::kKept;
  }
  return run_batch(Place::kWriter);
}

void Writer::run_timed_work() {
  UniqueLock lock(mutex_);
  const std::vector<Unblocking> unblockings = std::exchange(unblockings_, {});
  lock.unlock();
  for (const Unblocking& unblocking : unblockings) {
    if (const ClientPointer client = state_.waiters.find(unblocking.client_id)) {
      end_wait(client, unblocking.with_error);
    }
  }
  const uint64_t now_ns = steady_ns();
  while (const ClientPointer client = state_.waiters.first_due()) {
    if (client->wait_deadline_ns > now_ns) break;
    end_wait(client, false);
  }
  if (now_ns >= pruned_ns_ + kPruneIntervalNs) {
    state_.watches.prune();
    pruned_ns_ = now_ns;
  }
}

void Writer::set_timer() {
  const ClientPointer first = state_.waiters.first_due();
  if (first == nullptr && state_.watches.empty()) return;
  const uint64_t due_ns = std::min(pruned_ns_ + kPruneIntervalNs,
                                   first != nullptr ? first->wait_deadline_ns : UINT64_MAX);
  timer_.set(Timer::Clock::time_point(std::chrono::nanoseconds(due_ns)));
}

void Writer::redirect_clients() {
  must_redirect_ = true;
  wake();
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
    client->optimistic_run.reset();
    return_to_loop(*client);
  }
}

void Writer::run_alone(const ClientPointer& client) {
  Venue venue(shard_, Place::kWriter, false);
  executor_.step(*client, venue);
  pubsub_.deliver(&venue.effects);
  hand_back({client});
}

void Writer::prefetch() {
  prefetched_keys_.clear();
  for (const ClientPointer& client : queue_) {
    if (prefetched_keys_.size() == kKeysPrefetchedPerBatch) break;
    Executor::collect_keys(*client, kKeysPrefetchedPerBatch, &prefetched_keys_);
  }
  if (prefetched_keys_.size() > 1) shard_.engine().prefetch(prefetched_keys_);
}

// Takes clients from the front of the queue, and puts back those that have to be tried again.
Writer::Role Writer::run_batch(Place place) {
  QueueMutex& turn = commit_turn_of(shard_);
  if (place == Place::kWriter) {
    correct_expiry_clock(server_, shard_);
    turn.lock();
  } else if (!turn.try_lock()) {
    return Role::kKept;
  }
  redirect_if_due();
  state_.settle(shard_.engine());
  prefetch();
  fill_batch(place);
  if (shard_.proposer == nullptr) return commit_batch();
  turn.detach();
  if (place == Place::kWriter || !batch_->is_slow_to_propose()) return commit_batch();
  server_.threads.foreground.submit([this] {
    if (commit_batch() == Role::kKept) resume();
  });
  return Role::kPassedOn;
}

bool Writer::next_needs_empty_batch() const {
  const OptimisticRun* const run = queue_.empty() ? nullptr : queue_.front()->optimistic_run.get();
  return run != nullptr && run->is_large();
}

void Writer::fill_batch(Place place) {
  const bool is_single = single_requests_ > 0;
  if (is_single) --single_requests_;
  // From before its transaction begins until its commit is visible and its events are sent.
  shard_.batch_begun_ms = shard_.engine().now_ms();
  batch_ =
      std::make_unique<CommandBatch>(&executor_, &shard_, &state_, place, is_single ? 1 : SIZE_MAX);
  // Waiters that an earlier batch had no room for get a batch of their own, before any request.
  batch_only_serves_ = !state_.ready_keys.empty();
  if (place == Place::kWriter && !is_single && !batch_only_serves_ && has_partner_work() &&
      !next_needs_empty_batch() && !batch_->run_partner()) {
    return;
  }
  batch_->serve_waiters();
  while (!batch_only_serves_ && !queue_.empty()) {
    const Client& next = *queue_.front();
    if (place == Place::kWriter ? Executor::runs_alone(next) : next.destination == Place::kWriter)
      break;
    if (batch_->write_count() > 0 && next_needs_empty_batch()) break;
    batch_->run(queue_.front());
    queue_.pop_front();
    if (is_single || batch_->is_full()) break;
  }
}

Writer::Role Writer::commit_batch() {
  commit_begun_ns_ = steady_ns();
  is_half_committed_.store(false, std::memory_order_relaxed);
  batch_->begin_commit([this](Status outcome) {
    commit_outcome_ = std::move(outcome);
    if (!is_half_committed_.exchange(true)) return;
    complete_batch();
    resume();
  });
  if (!is_half_committed_.exchange(true)) return Role::kPassedOn;
  complete_batch();
  return Role::kKept;
}

void Writer::complete_batch() {
  const std::unique_ptr<CommandBatch> batch = std::move(batch_);
  const Status& outcome = commit_outcome_;
  if (batch->write_count() > 0) {
    const uint64_t duration_ns = steady_ns() - commit_begun_ns_;
    server_.counters.commit_ns.fetch_add(duration_ns, std::memory_order_relaxed);
    server_.counters.commit_latencies.add(duration_ns);
    server_.latency_log.add("commit", duration_ns, server_.tunables.latency_threshold_ms);
  }
  batch->complete_commit(outcome);
  if (shard_.partner != nullptr) shard_.partner->end_batch(outcome, batch->write_count() > 0);
  note_commits();
  // [SRV-2] While the batch is open, no `expired` or `hexpired` of its keys can overtake these.
  if (outcome.ok()) pubsub_.deliver(&batch->effects());
  shard_.batch_begun_ms = UINT64_MAX;
  commit_turn_of(shard_).unlock();

  std::vector<ClientPointer> clients = batch->clients();
  if (shard_.proposer != nullptr && outcome.ok() && batch->write_count() > 0) {
    // Before the replies, because a client that has come back would count twice.
    const Locked lock(mutex_);
    delay_.note_round(commit_begun_ns_, steady_ns(), clients.size() + arrivals_.size());
  }
  if (outcome.ok()) {
    server_.counters.batches.fetch_add(1, std::memory_order_relaxed);
    server_.counters.writes.fetch_add(batch->write_count(), std::memory_order_relaxed);
  } else if (is_try_again(outcome)) {
    redirect_clients();
    std::erase_if(clients, [](const ClientPointer& client) { return client->is_waiting; });
    return send_back(clients);
  } else if (!is_uncertain(outcome)) {
    if (batch_only_serves_) return fail_waiters(clients, outcome);
    recover(*batch, outcome, &clients);
  }
  hand_back(clients);
}

// After a batch that was undone. Leaves in `clients` those that are to be handed back.
void Writer::recover(const CommandBatch& batch, const Status& failure,
                     std::vector<ClientPointer>* clients) {
  std::erase_if(*clients, [](const ClientPointer& client) { return client->is_waiting; });
  if (batch.request_count() == 1 && clients->size() == 1) {
    return executor_.answer(*clients->front(), failure);
  }
  // One by one, only the commands fail that cannot be committed.
  single_requests_ = std::max(batch.request_count(), clients->size());
  queue_.insert(queue_.begin(), clients->begin(), clients->end());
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

void Writer::hand_back(const std::vector<ClientPointer>& clients) {
  for (const ClientPointer& client : clients) {
    client->record->is_blocked.store(client->is_waiting, std::memory_order_relaxed);
    if (client->is_waiting) client->record->last_command = client->request().command;
  }
  counted_waiters_.set(state_.waiters.own_count());
  awaited_keys_.set(state_.waiters.key_count());
  required_keys_.set(state_.waiters.required_keys().size());
  for (const ClientPointer& client : clients) {
    client->home->put(client->is_waiting ? waiting_notice(*client) : return_notice(*client));
  }
  const Mailbox* rung = nullptr;
  for (const ClientPointer& client : clients) {
    if (client->home != std::exchange(rung, client->home)) client->home->ring();
  }
}

}  // namespace ashlar::redis
