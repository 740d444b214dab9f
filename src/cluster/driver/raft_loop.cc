#include "cluster/driver/raft_loop.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace ashlar::cluster {
namespace {

constexpr std::chrono::milliseconds kStandbyInterval{40};

}  // namespace

RaftLoop::RaftLoop(const NodeContext& context, const raft::BridgeLibrary& bridge, Dialer* dialer)
    : context_(context),
      bridge_(bridge),
      transport_(dialer, &context.directory, context.server.log,
                 [this](std::function<void()> work, std::function<void()> done) {
                   submit({Job::Kind::kChore, false, std::move(work), std::move(done)});
                 }),
      snapshots_(context, dialer, this,
                 [this](const Envelope& envelope, bool has_arrived) {
                   host_->snapshot_sent(envelope, has_arrived);
                 }),
      publications_(context, [this](const std::string& payload) {
        post([this, shared = raft::LogEntry{.data = payload}.owned()] {
          host_->machine().publish(shared);
        });
      }) {}

Status RaftLoop::start(Host* host) {
  ASHLAR_TRY(transport_.open());
  host_ = host;
  first_ = std::thread([this] { bridge_.run_on_go_thread([this] { lead(); }); });
  standby_ = std::thread([this] { bridge_.run_on_go_thread([this] { stand_by(); }); });
  return {};
}

void RaftLoop::stop() {
  if (!first_.joinable()) return;
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_all();
  transport_.wake();
  standby_.join();
  first_.join();
  UniqueLock lock(mutex_);
  changed_.wait(lock.native(), [this]() ASHLAR_REQUIRES(mutex_) { return pooled_jobs_ == 0; });
}

void RaftLoop::adopt(NodeId from, const std::shared_ptr<Peer>& peer,
                     const Transport::Receive& receive) {
  post([this, from, peer, receive] { transport_.adopt(from, peer, receive); });
}

uint64_t RaftLoop::now_ns() {
  return redis::steady_ns();
}

bool RaftLoop::send(NodeId to, replication::Type type,
                    std::initializer_list<std::string_view> parts) {
  return transport_.send(to, type, parts);
}

void RaftLoop::run(Job job) {
  job.is_short ? short_jobs_.push_back(std::move(job)) : submit(std::move(job));
}

bool RaftLoop::post(std::function<void()> event) {
  UniqueLock lock(mutex_);
  if (is_closed_) return false;
  events_.push_back(std::move(event));
  const bool wakes = std::exchange(is_asleep_, false);
  lock.unlock();
  if (wakes) transport_.wake();
  return true;
}

void RaftLoop::send_snapshot(std::shared_ptr<Replica> replica, const Envelope& envelope) {
  snapshots_.add(std::move(replica), envelope);
}

void RaftLoop::submit(Job job) {
  {
    const Locked lock(mutex_);
    ++pooled_jobs_;
  }
  SharedThreads& threads = context_.server.threads;
  WorkerPool& pool = job.kind == Job::Kind::kLogWrite ? threads.storage : threads.foreground;
  pool.submit([this, job = std::move(job)]() mutable {
    std::exchange(job.work, nullptr)();
    post(std::exchange(job.done, nullptr));
    const Locked lock(mutex_);
    if (--pooled_jobs_ == 0 && is_stopping_) changed_.notify_all();
  });
}

void RaftLoop::submit_short_jobs() {
  for (; !short_jobs_.empty(); short_jobs_.pop_front()) submit(std::move(short_jobs_.front()));
}

// An applied entry lets its writer propose the next, which should share the round's packets and
// sync.
void RaftLoop::lead() {
  pthread_setname_np(pthread_self(), "ashlar-raft");
  RaftMachine& machine = host_->machine();
  const Locked turn(turn_mutex_);
  while (!is_stopping_) {
    take_turn(short_jobs_.empty());
    if (!short_jobs_.empty()) run_short_jobs();
    transport_.flush();
    machine.write_log();
    if (!short_jobs_.empty()) run_short_jobs();
    transport_.flush();
  }
  finish();
}

void RaftLoop::take_turn(bool may_wait) {
  RaftMachine& machine = host_->machine();
  {
    const Locked lock(mutex_);
    is_asleep_ = may_wait =
        may_wait && events_.empty() && !machine.can_write_log() && !is_stopping_;
  }
  const uint64_t due_ns = may_wait ? std::min(tick_ns_, deadline_ns_) : 0;
  transport_.wait(std::chrono::nanoseconds(due_ns - std::min(due_ns, now_ns())));
  run_events();
  transport_.serve();
  if (const uint64_t time_ns = now_ns(); time_ns >= tick_ns_) {
    tick_ns_ = time_ns + kTickNs;
    transport_.tick();
    snapshots_.tick();
    publications_.renew_requests(time_ns);
    machine.tick();
  }
  deadline_ns_ = machine.advance();
}

void RaftLoop::run_events() {
  {
    const Locked lock(mutex_);
    is_asleep_ = false;
    taken_events_.swap(events_);
  }
  for (const auto& event : taken_events_) event();
  taken_events_.clear();
}

void RaftLoop::run_short_jobs() {
  while (!short_jobs_.empty()) {
    Job job = std::move(short_jobs_.front());
    short_jobs_.pop_front();
    ++job_phase_;
    turn_mutex_.unlock();
    std::exchange(job.work, nullptr)();
    ++job_phase_;
    if (is_standing_in_) transport_.wake();
    turn_mutex_.lock();
    job.done();
  }
  run_events();
  deadline_ns_ = host_->machine().advance();
}

// [LOOP-1]
void RaftLoop::stand_by() {
  pthread_setname_np(pthread_self(), "ashlar-standby");
  UniqueLock lock(mutex_);
  for (uint64_t seen = 0; !is_stopping_; seen = job_phase_) {
    changed_.wait_for(lock.native(), kStandbyInterval);
    if (seen % 2 == 0 || seen != job_phase_) continue;
    lock.unlock();
    stand_in();
    lock.lock();
  }
}

// If the job has just ended, this takes over during the next one, which does no harm.
void RaftLoop::stand_in() {
  const Locked turn(turn_mutex_);
  is_standing_in_ = true;
  for (bool may_wait = false; job_phase_ % 2 == 1 && !is_stopping_; may_wait = true) {
    take_turn(may_wait);
    transport_.flush();
    host_->machine().write_log();
    submit_short_jobs();
  }
  is_standing_in_ = false;
}

// Every event that was accepted runs, since a thread may be waiting for its answer.
void RaftLoop::finish() {
  host_->machine().stop();
  for (bool is_drained = false; !is_drained;) {
    run_events();
    submit_short_jobs();
    const Locked lock(mutex_);
    is_closed_ = is_drained = events_.empty();
  }
  snapshots_.clear();
  transport_.close();
}

}  // namespace ashlar::cluster
