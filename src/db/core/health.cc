#include "db/core/health.h"

#include <string>
#include <utility>

#include "base/try.h"

namespace ashlar {

Health::Health(const EngineContext& context, std::function<void()> wake)
    : context_(context),
      wake_(std::move(wake)),
      is_read_only_(context.options.read_only),
      spare_failure_(Status::read_only("memory ran out during a commit, so that " + context.path +
                                       " takes no more writes until it is opened anew")) {}

Status Health::check_process() const {
  if (!is_inherited()) [[likely]]
    return {};
  return Status::read_only(context_.path +
                           " was opened by a process that this one was forked from");
}

void Health::defer_writing(std::function<Status()> start) {
  start_ = std::move(start);
  is_restricted_ = true;
}

Status Health::start_writing() const {
  if (!is_deferred()) return {};
  return is_inherited() || has_failed() ? refuse_write() : start_();
}

Status Health::start_or_refuse() const {
  ASHLAR_TRY(start_writing());
  return refuse_write();
}

Status Health::refuse_write() const {
  ASHLAR_TRY(check_process());
  if (is_read_only_) return Status::read_only(context_.path + " was opened read-only");
  const Locked lock(mutex_);
  return failure_;
}

void Health::note_write_failure(const Status& status) {
  if (status.is(StatusCode::kNoSpace)) return note_space_exhausted(status);
  if (status.is(StatusCode::kBusy) || status.is(StatusCode::kTooLarge)) return;
  {
    const Locked lock(mutex_);
    if (failed_.load()) return;
    failure_ = Status::read_only(
        "the log could not be written, so that " + context_.path +
        " takes no more writes until it is opened anew: " + std::string(status.message()));
    failed_.store(true, std::memory_order_release);
  }
  wake_();
  context_.log(LogLevel::kError, status.to_string());
  context_.tell({.kind = Event::Kind::kBecameReadOnly, .message = status.message()});
}

void Health::fail_for_memory() noexcept {
  {
    const Locked lock(mutex_);
    if (failed_.load()) return;
    failure_ = std::move(spare_failure_);
    failed_.store(true, std::memory_order_release);
  }
  wake_();
}

void Health::note_space_exhausted(const Status& status) {
  if (out_of_space_.exchange(true)) return;
  context_.tell({.kind = Event::Kind::kSpaceExhausted, .message = status.message()});
}

void Health::note_space_returned() {
  if (out_of_space_.exchange(false)) {
    context_.tell({.kind = Event::Kind::kSpaceReturned, .message = "writes succeed again"});
  }
}

void Health::note_job_failure(std::string_view job, const Status& status) {
  context_.log(LogLevel::kError, std::string(job) + " failed: " + status.to_string());
  if (status.is(StatusCode::kNoSpace)) note_space_exhausted(status);
  tell_if_corruption(status);
}

void Health::tell_of_given_up(std::string_view work, const Status& status) const {
  context_.log(LogLevel::kError, std::string(work) + " was given up: " + status.to_string());
  tell_if_corruption(status);
}

void Health::tell_if_corruption(const Status& status) const {
  if (!status.is(StatusCode::kCorruption)) return;
  context_.tell({.kind = Event::Kind::kCorruptionFound, .message = status.message()});
}

}  // namespace ashlar
