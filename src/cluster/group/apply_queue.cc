#include "cluster/group/apply_queue.h"

#include <utility>

#include "cluster/group/disk_health.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kBytesPerApplyJob = uint64_t{256} << 10;
constexpr uint64_t kShortApplyBytes = uint64_t{64} << 10;
constexpr uint64_t kApplyRetryTicks = 5;
constexpr uint64_t kApplyStallTicks = 40;

}  // namespace

ApplyQueue::ApplyQueue(Parts parts)
    : parts_(std::move(parts)),
      applied_(parts_.replica.state().applied_index),
      durable_(applied_),
      applier_(parts_.context, &parts_.replica, parts_.create_child) {}

void ApplyQueue::install(const SlotRange& slots, std::function<void(const Status&)> done) {
  if (is_stopped_) return done(Status::aborted("the replica has stopped"));
  installation_ = {slots, std::move(done)};
}

void ApplyQueue::when_applied(uint64_t index, Replica::ReadCallback callback) {
  if (applied_ >= index || is_failing_) return callback(applied_ >= index);
  readers_.emplace(index, std::move(callback));
}

void ApplyQueue::release_readers(bool is_confirmed) {
  while (!readers_.empty() && (!is_confirmed || readers_.begin()->first <= applied_))
    readers_.extract(readers_.begin()).mapped()(is_confirmed);
}

void ApplyQueue::tick() {
  ticks_ = applier_.has_long_work() ? 0 : ticks_ + 1;
}

void ApplyQueue::stop() {
  is_stopped_ = true;
  applier_.cancel();
  fail_readers();
}

// On a full disk a commit may wait for compactions, and other nodes are likely to do the same.
bool ApplyQueue::is_stalled() const {
  return is_busy_ && ticks_ > kApplyStallTicks + task_bytes_ / kWrittenBytesPerTick &&
         !parts_.context.space.is_full();
}

void ApplyQueue::advance(uint64_t commit) {
  if (is_busy_ || is_stopped_ || (is_failing_ && ticks_ < kApplyRetryTicks)) return;
  const bool has_chore = installation_ || must_wait_ || parts_.replica.leadership.is_suspended();
  if (!has_chore && applied_ >= commit) return;
  task_.last_index = applied_;
  task_bytes_ = 0;
  if (installation_) {
    task_.snapshot_slots = installation_->slots;
  } else {
    choose_entries(commit);
  }
  task_.may_wait = has_chore || task_.entries.empty() || task_bytes_ > kShortApplyBytes;
  is_busy_ = true;
  ticks_ = 0;
  parts_.driver.run({Job::Kind::kApply, !task_.may_wait, [this] { outcome_ = applier_.run(task_); },
                     [this] { finish(); }});
}

void ApplyQueue::choose_entries(uint64_t commit) {
  const raft::GroupLog& log = parts_.log;
  const bool is_cached = applied_ + 1 >= log.first_cached();
  if (!is_cached) commit = std::min(commit, log.first_cached() - 1);
  while (task_.last_index < commit && task_bytes_ < kBytesPerApplyJob) {
    task_bytes_ += log.weight_of(++task_.last_index);
    if (is_cached) task_.entries.push_back(log.cached(task_.last_index));
  }
  task_.members = members_;
}

void ApplyQueue::finish() {
  const bool has_installed = std::exchange(task_.snapshot_slots, std::nullopt).has_value();
  task_.entries.clear();
  is_busy_ = false;
  ticks_ = 0;
  applied_ = outcome_.applied_index;
  durable_ = outcome_.durable_index;
  must_wait_ = outcome_.has_more;
  is_failing_ = !outcome_.status.ok();
  is_stopped_ = is_stopped_ || outcome_.is_stuck;
  members_.erase(members_.begin(), members_.upper_bound(applied_));
  release_readers(!is_failing_);
  if (installation_ && (has_installed || outcome_.is_stuck)) {
    const auto done = std::move(installation_->done);
    installation_.reset();
    done(outcome_.status);
  }
  parts_.job_ended();
}

}  // namespace ashlar::cluster
