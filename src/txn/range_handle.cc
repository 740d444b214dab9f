#include "txn/range_handle.h"

#include "base/best_effort.h"
#include "txn/failed_cursor.h"
#include "txn/usage.h"

namespace ashlar::range_internal {
namespace {

UsageSink& sink_in(const std::shared_ptr<void>& sink) {
  return *static_cast<UsageSink*>(sink.get());
}

void report_unread(UsageSink& sink, const Status& failure) {
  best_effort([&] {
    const std::string message = "a range ended in an error that was not read (" +
                                failure.to_string() + "); check status() after the loop";
    const std::size_t hash = std::hash<std::string>()(message);
    if (sink.last_error.exchange(hash) != hash) log_loss(sink.logger, message.c_str());
  });
}

}  // namespace

// What the ranges that a cursor was moved from know of it. They hold neither the cursor nor the
// database, and report its error if none of them reads it.
struct Outcome {
  Outcome() = default;
  Outcome(const Outcome&) = delete;
  Outcome& operator=(const Outcome&) = delete;
  ~Outcome() {
    if (unread != nullptr) report_unread(*unread, failure);
  }

  Cursor* cursor = nullptr;  // null once it is gone
  Status failure;
  std::shared_ptr<UsageSink> unread;
};

const Status& Handle::status() const {
  Cursor* const source = moved_to_ != nullptr ? moved_to_->cursor : cursor_;
  if (source != nullptr) {
    const Status& status = source->status();
    if (!status.ok()) source->sharing_.is_error_read = true;
    return status;
  }
  if (moved_to_ == nullptr) return failure_;
  moved_to_->unread = nullptr;
  return moved_to_->failure;
}

void Handle::follow(const Handle& heir) noexcept {
  best_effort([&] {
    failure_ = heir.failure_;
    if (heir.cursor_ == nullptr) return;
    std::shared_ptr<Outcome>& outcome = heir.cursor_->sharing_.outcome;
    if (outcome == nullptr) outcome = std::make_shared<Outcome>();
    outcome->cursor = heir.cursor_;
    moved_to_ = outcome;
  });
}

void Handle::release() noexcept {
  Sharing& sharing = cursor_->sharing_;
  if (sharing.copies.load(std::memory_order_acquire) != 0 && sharing.copies.fetch_sub(1) != 0)
    return;
  const std::unique_ptr<Cursor> cursor(cursor_);
  if (sharing.outcome != nullptr) sharing.outcome->cursor = nullptr;
  if (sharing.database == nullptr || cursor->valid() || cursor->status().ok()) return;
  UsageSink& sink = sink_in(sharing.database);
  if (sharing.outcome != nullptr) {
    best_effort([&] { sharing.outcome->failure = cursor->status(); });
    if (!sharing.is_error_read) sharing.outcome->unread = sink.weak_from_this().lock();
  } else if (!sharing.is_error_read) {
    report_unread(sink, cursor->status());
  }
}

void Access::attach(Handle* range, std::shared_ptr<void> sink, uint64_t shape) {
  if (sink == nullptr) return;
  if (range->cursor_ == nullptr) {  // it needs no database
    range->cursor_ = new FailedCursor(std::move(range->failure_));
    sink = sink_in(sink).shared_from_this();
  }
  range->cursor_->sharing_.database = std::move(sink);
  range->cursor_->sharing_.shape = shape;
  range->cursor_->sharing_.is_error_read = false;  // the library may have looked
}

Result<std::unique_ptr<Cursor>> Access::release(Handle&& range) {
  if (range.cursor_ == nullptr) return std::move(range.failure_);
  return std::unique_ptr<Cursor>(std::exchange(range.cursor_, nullptr));
}

}  // namespace ashlar::range_internal
