// How an errand waits for a thread of its gateway: in the AdmissionQueue, or in the pool's queue.
#include <algorithm>
#include <utility>

#include "cluster/gateway/errand.h"

namespace ashlar::cluster {

void Gateway::Errand::begin_queueing() {
  queued_ns_ = redis::steady_ns();
  ++counters().queued;
}

bool Gateway::Errand::is_abandoned(uint64_t waiting_requests) const {
  return client_->has_hung_up && id_.attempt == 0 &&
         is_in_backlog(waited_ns_ + redis::steady_ns() - queued_ns_, waiting_requests);
}

bool Gateway::Errand::end_queueing() {
  if (is_abandoned(counters().queued)) {
    refuse(true);
    return false;
  }
  const uint64_t waited_ns = redis::steady_ns() - queued_ns_;
  waited_ns_ += waited_ns;
  counters().queue_wait_ns += waited_ns;
  --counters().queued;
  if (id_.attempt != 0 || !client_->route.is_gateway()) return true;
  const Status refusal = executor_.check_rules(*client_);  // [SRV-5]
  if (refusal.ok()) return true;
  hub_.post([self = shared_from_this(), refusal] {
    if (!self->hub_.is_stopped()) self->fail(refusal);
  });
  return false;
}

// The later requests of a dropped one must not run either [GATE-1].
void Gateway::Errand::refuse(bool is_dropped) {
  ++(is_dropped ? counters().dropped : counters().refused);
  hub_.post([self = shared_from_this(), is_dropped] {
    if (self->hub_.is_stopped()) return;
    --self->counters().queued;
    self->client_->is_closing = is_dropped;
    self->fail(is_dropped
                   ? redis::try_again("the connection ended while the request waited in a backlog")
                   : Patience::failure(Outcome::kBusy));
  });
}

// The shards decide the order of blocked clients, and of those that watch a key.
void Gateway::Errand::enqueue() {
  begin_queueing();
  if (route_.plan.way != RequestPlan::Way::kTransaction || (unit_.flags & redis::kBlocking) != 0 ||
      !client_->watches.empty() || !client_->route.is_gateway() || id_.attempt != 0) {
    return gateway_.pool_->submit([self = shared_from_this()] {
      const uint64_t begun_ns = redis::steady_ns();
      if (self->end_queueing()) self->conclude(self->run_here(nullptr), begun_ns);
    });
  }
  const std::optional<std::size_t> bytes = unit_.bytes_in_batch(*client_);
  std::vector<int> shards = unit_.shards(*topology());
  const Locked lock(gateway_.queue_mutex_);
  if (ticket_ == 0) ticket_ = ++gateway_.last_ticket_;
  gateway_.queue_.add(ticket_, {unit_.slots.ids, unit_.writes(), bytes ? batch_units_ : 1,
                                bytes.value_or(0), arrival_ns_, std::move(shards)});
  gateway_.queued_.emplace(ticket_, shared_from_this());
  gateway_.admit(loop_);
}

void Gateway::admit(std::size_t loop) {
  constexpr std::chrono::milliseconds kSweepInterval{100};
  for (const AdmissionQueue::Batch& batch : queue_.admit(redis::steady_ns())) {
    Errands errands;
    for (const AdmissionQueue::Ticket ticket : batch)
      errands.push_back(std::move(queued_.extract(ticket).mapped()));
    pool_->submit([this, loop, first = batch.front(), errands = std::move(errands)] {
      run_batch(loop, first, errands);
    });
  }
  if (!queued_.empty() && !std::exchange(has_sweep_timer_, true))
    view_.context.parts.loops[loop].events.post_after(kSweepInterval,
                                                      [this, loop] { sweep(loop); });
}

void Gateway::run_batch(std::size_t loop, AdmissionQueue::Ticket first, const Errands& errands) {
  const auto finish = [this, loop, first] {
    const Locked lock(queue_mutex_);
    queue_.finish(first);
    admit(loop);
  };
  Errand::run_batch(errands, [&, begun_ns = redis::steady_ns()] {
    const std::chrono::milliseconds delay(
        AdmissionQueue::finish_delay_ms(errands.size(), redis::steady_ns() - begun_ns));
    calls_.hub(loop).post([this, loop, delay, finish] {
      if (calls_.hub(loop).is_stopped()) return;
      delay.count() == 0 ? finish()
                         : view_.context.parts.loops[loop].events.post_after(delay, finish);
    });
  });
}

void Gateway::sweep(std::size_t loop) {
  if (calls_.hub(loop).is_stopped()) return;
  const uint64_t waiting_requests = view_.context.coordinator.counters.queued;
  const Locked lock(queue_mutex_);
  has_sweep_timer_ = false;
  for (auto next = queued_.begin(); next != queued_.end();) {
    const auto [ticket, errand] = *next++;
    const bool is_abandoned = errand->is_abandoned(waiting_requests);
    if (!is_abandoned && errand->time_left_ns() > 0) continue;
    queue_.remove(ticket);
    queued_.erase(ticket);
    errand->refuse(is_abandoned);
  }
  admit(loop);
}

void Gateway::Errand::run_batch(Errands errands, const std::function<void()>& release_slots) {
  const uint64_t begun_ns = redis::steady_ns();
  std::erase_if(errands, [](const auto& errand) { return !errand->end_queueing(); });
  if (errands.empty()) return release_slots();
  Errand& first = *errands.front();
  Deferral deferral{errands.size() == 1 ? first.old_branch_ms_
                                        : AdmissionQueue::kStallNs / 1'000'000};
  if (errands.size() == 1) {
    UnitRunner::Ending ending = first.run_here(&deferral);
    release_slots();
    if (!deferral.is_needed) return first.conclude(std::move(ending), begun_ns);
    return first.hub_.post([self = errands.front(), deferral] { self->defer(deferral); });
  }
  std::vector<UnitRunner::Member> members;
  for (const auto& errand : errands) members.push_back({*errand->client_, errand->unit_});
  auto endings = first.gateway_.runner_.run_group(
      [&](const LockSet* /*held*/) { return std::exchange(members, {}); }, &deferral);
  release_slots();
  first.counters().batched +=
      std::ranges::count(endings, true, &std::optional<UnitRunner::Ending>::has_value);
  // Halving finds the units that have to wait, and keeps the others together.
  conclude_all(errands, std::move(endings), begun_ns, deferral.is_needed ? errands.size() / 2 : 1);
}

void Gateway::Errand::defer(const Deferral& deferral) {
  for (const LockId id : deferral.locks.ids) {
    if (id < kSlotCount) unit_.slots.add(id);
  }
  unit_.slots.covers_shard = unit_.slots.covers_shard || deferral.locks.needs_all_slots();
  batch_units_ = AdmissionQueue::kMaximumBatchUnits;
  is_busy_ = deferral.blocker.has_value();
  deferral.blocker ? await_end(*deferral.blocker) : retry();
}

// [2PC-7]
void Gateway::Errand::await_end(const Span::Blocker& blocker) {
  if (hub_.is_stopped() || time_left_ns() == 0 || client_->is_cancelled) return retry();
  begin_queueing();
  const auto resume = [self = shared_from_this(), blocker](Outcome outcome) {
    if (self->hub_.is_stopped() || !self->end_queueing()) return;
    if (outcome == Outcome::kBusy) return self->await_end(blocker);
    if (outcome == Outcome::kOk) self->old_branch_ms_ *= 2;
    self->attempt();
  };
  gateway_.view_.context.coordinator.call(blocker.target, blocker.await_request(time_left_ns()),
                                          [&hub = hub_, resume](const Response& response) {
                                            hub.post(std::bind_front(resume, response.outcome));
                                          });
}

}  // namespace ashlar::cluster
