// The compaction loop: what is asked for, what is picked next, and what follows a failure.
#include <algorithm>
#include <utility>

#include "db/background/scheduler.h"

namespace ashlar {

void Scheduler::schedule_merge() {
  if (context_.options.read_only || health_.is_deferred()) return;
  {
    const Locked lock(mutex_);
    if (!ask_for_merge()) return;
  }
  merge_.submit();
}

// Whether run_merges() has to be submitted: it is not yet.
bool Scheduler::ask_for_merge() {
  ++demand_.requests;
  return merge_.claim();
}

void Scheduler::schedule_settling(bool beside_writers) {
  {
    const Locked lock(mutex_);
    (beside_writers ? demand_.settle_eagerly : demand_.settle_while_idle) = true;
    demand_.order_values = true;
    ++demand_.requests;  // merging that is about to end must not forget it
  }
  schedule_merge();
}

void Scheduler::tidy(Tidying::Reason reason) {
  tidying_.begin(reason);
  schedule_merge();
}

void Scheduler::tidy_for_ranges() {
  const bool flush_first = views_.immutable_count() > 0;
  tidy_flushed_ = flush_first;
  if (flush_first) {
    schedule_flush();
  } else {
    tidy(Tidying::Reason::kRanges);
  }
}

void Scheduler::ask_for_distribution() {
  const Locked lock(mutex_);
  demand_.runs_are_scanned = true;
}

Status Scheduler::merge_everything(const std::atomic<bool>* abandoned) {
  uint64_t wanted = 0;
  insufficient_room_ = 0;
  const uint64_t failures = failures_of(Job::kMerge);
  {
    const Locked lock(mutex_);
    wanted = ++demand_.full_wanted;
    ++demand_.requests;  // merging that is about to end must not forget it
  }
  schedule_merge();
  const Locked lock(mutex_);
  const auto done = [&]() ASHLAR_REQUIRES(mutex_) {
    return demand_.full_ended >= wanted || health_.has_failed();
  };
  return wait_for_jobs(Job::kMerge, failures, done, abandoned);
}

void Scheduler::run_merges() {
  Status status;
  do {
    bool gives_way = false;
    status = merge_until_done(&gives_way);
    if (gives_way) {
      wake();
      return merge_.submit();
    }
  } while (status.ok() && !context_.stopping.load() && more_merges_asked_for());
  changed_.notify_all();
  if (context_.stopping.load()) return;
  if (status.ok()) {
    merges_ended_();
    // What the inputs took in memory is free for tables that had to stay on disk.
    memory_.schedule_loading();
  } else {
    merge_retry_.schedule(kJobRetryDelay);
  }
}

// On a full disk it sets *gives_way after each merge, so that purges get their turn on this thread.
Status Scheduler::merge_until_done(bool* gives_way) {
  Status error;
  const auto pick = [this] { return pick_next_merge(); };
  const auto run = [&](MergePlan& plan) { return merge_part(&plan, &error); };
  while (error.ok() && !*gives_way && !context_.stopping.load()) {
    jobs_.mark_what_came_late();
    if (!jobs_.with_next_merge(pick, run)) break;
    *gives_way = error.ok() && is_short_of_space() && !jobs_.has_merge_parts_left();
  }
  return error;
}

bool Scheduler::is_short_of_space() const {
  const Locked lock(mutex_);
  return demand_.lack_room || health_.is_out_of_space();
}

// Returns whether it succeeded. *error is set only if compactions have to pause until a retry.
bool Scheduler::merge_part(MergePlan* plan, Status* error) {
  bool met_damage = false;
  const auto run = [&] {
    Status ran = jobs_.run_one_merge(*plan, &met_damage);
    if (ran.ok() && is_short_of_space()) {
      // The files that it made room of, before anybody is told that there is room.
      plan->base.reset();
      plan->runs.clear();
      memory_.collect_retired();
    }
    return ran;
  };
  Status status = plan->optional ? run() : run_if_room(*plan, run);
  if (met_damage && !context_.stopping.load()) {
    leave_out_damage(*plan, status);
    return false;
  }
  if (plan->optional && !status.ok() && !context_.stopping.load()) {
    // Nothing else has to wait, and for want of room nobody has to know.
    if (!status.is(StatusCode::kNoSpace)) health_.tell_of_given_up(plan->reason, status);
    const Locked lock(mutex_);
    demand_.order_values = false;
    tidying_.give_up();
    return false;
  }
  note_result(Job::kMerge, "merge", status);
  throttle_.update_debt();
  if (status.ok()) return true;
  const Locked lock(mutex_);
  merge_.finish();
  demand_.lack_room = demand_.lack_room || status.is(StatusCode::kNoSpace);
  demand_.full_begun = demand_.full_wanted;  // who wants one is told, and others are due, too
  *error = std::move(status);
  return false;
}

// A merge that fails for want of space first takes all of it from writers and purges. So the next
// attempt waits until its chances are better.
Status Scheduler::run_if_room(const MergePlan& plan, const std::function<Status()>& run) {
  constexpr double kImprovementBeforeRetry = 1.25;
  const auto input_bytes = static_cast<double>(input_bytes_of(plan) + 1);
  const auto room = [&] { return static_cast<double>(log_.writer()->room_bytes()) / input_bytes; };
  const double needed = std::min(kImprovementBeforeRetry * insufficient_room_.load(), 2.0);
  if (needed > 0 && room() < needed) {
    return Status::no_space(context_.path + ": a compaction waits for disk space");
  }
  // Moved values free nothing at first, so the ballast might not come back.
  Status status = plan.relocated_value_files.empty() ? run_with_ballast(run) : run();
  counters_.merges_lack_room = status.is(StatusCode::kNoSpace);
  insufficient_room_ = status.is(StatusCode::kNoSpace) ? room() : 0;
  return status;
}

std::optional<MergePlan> Scheduler::pick_next_merge() {
  PickerState state = jobs_.picker_state();
  bool full = false;
  const bool tidying = tidying_.has_begun();  // before the version, which has what it is about
  {
    const Locked lock(mutex_);
    demand_.requests_seen = demand_.requests;
    // Of what writers leave there is no end.
    if (!counters_.nobody_writes()) demand_.settle_while_idle = false;
    const bool has_time = demand_.settle_eagerly || demand_.settle_while_idle;
    state.idle = has_time || health_.is_out_of_space();  // merges make room
    state.may_order_values = has_time && demand_.order_values && !health_.is_out_of_space();
    state.saved_bytes = std::max<int64_t>(flushed_beyond_merged() - demand_.saved_when_idle, 0);
    state.ranges_pay = has_time && tidying_.is_for_ranges();
    state.lacks_room = demand_.lack_room || health_.is_out_of_space();
    // Unless writers leave more and more, what waits to be flushed belongs to those runs.
    const bool awaits_flush = !scans_meet_writers_.load() && views_.immutable_count() > 0;
    state.scanned = !awaits_flush && std::exchange(demand_.runs_are_scanned, false);
    // The one before, if there was one, is done with all its parts.
    demand_.full_ended = demand_.full_begun;
    full = std::exchange(demand_.full_begun, demand_.full_wanted) != demand_.full_wanted;
  }
  changed_.notify_all();
  if (state.lacks_room) state.room_bytes = log_.writer()->room_bytes();
  auto version = versions_.current();
  if (full) return plan_full_merge(std::move(version), state);
  if (tidying && !state.idle) return tidying_.pick(version, state);
  auto plan = pick_merge(std::move(version), state);
  if (tidying && !plan) tidying_.give_up();
  return plan;
}

// Ends the merging, unless somebody asked for more after the last look at what is due.
bool Scheduler::more_merges_asked_for() {
  const Locked lock(mutex_);
  if (demand_.requests != demand_.requests_seen) return true;
  forget_out_of_memory();  // also if there was nothing to merge
  merge_.finish();
  demand_.lack_room = false;
  counters_.merges_lack_room = false;
  insufficient_room_ = 0;
  demand_.settle_eagerly = demand_.settle_while_idle = false;
  if (std::exchange(demand_.order_values, false)) demand_.saved_when_idle = flushed_beyond_merged();
  demand_.full_ended = demand_.full_begun;
  merge_results_.error = {};  // what failed is not due any more
  return false;
}

// The next merge does without the damaged file, whoever asked for this one.
void Scheduler::leave_out_damage(const MergePlan& plan, const Status& status) {
  health_.tell_of_given_up(plan.reason, status);
  {
    const Locked lock(mutex_);
    demand_.full_begun = demand_.full_ended;
  }
  throttle_.update_debt();
  damage_.watch_damage();
}

int64_t Scheduler::flushed_beyond_merged() const {
  return static_cast<int64_t>(counters_.flush_bytes.load() - counters_.merge_bytes_written.load());
}

}  // namespace ashlar
