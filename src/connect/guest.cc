#include "connect/guest.h"

#include "api/back_off.h"
#include "base/coding.h"
#include "connect/guest_transaction.h"
#include "connect/held.h"

namespace ashlar::sharing {
namespace {

// A lease fails only if the view changes while its grant is on the way.
constexpr int kMaximumLeaseAttempts = 1000;

class RowsCursor final : public Cursor {
 public:
  explicit RowsCursor(Rows rows) : all_(std::move(rows)) { next(); }

  void next() override {
    valid_ = left_.left() > 0;
    if (!valid_) {
      status_ = all_.end;
      token_ = all_.end_token;
      return;
    }
    entry_ = {left_.prefixed(), left_.prefixed()};
    token_ = left_.prefixed();
    valid_ = left_.ok();
    if (!valid_) status_ = mismatched_call();
  }
  const Status& status() const override { return status_; }
  std::string resume_token() const override { return std::string(token_); }

 private:
  const Rows all_;
  ByteReader left_{all_.rows};
  std::string_view token_;
  Status status_;
};

}  // namespace

Result<Answer> Guest::run(const Call& call) {
  if (!is_write(call.method)) return link_->run(call);
  Call write = call;
  write.write.durability = call.write.durability.value_or(options_.durability);
  const auto send = [this](const Call& numbered) { return link_->run(numbered); };
  return slots_.send_once(write, slots_.take(), send);
}

Scan Guest::scan(const Call& call) {
  ASHLAR_TRY_ASSIGN(Answer answer, link_->run(call));
  Rows* const rows = std::get_if<Rows>(&answer);
  return {rows != nullptr ? std::make_unique<RowsCursor>(std::move(*rows)) : nullptr};
}

Result<Lease::Use> Guest::lease() {
  UniqueLock lock(mutex_);
  std::shared_ptr<Borrowings> borrowings = borrowings_.lock();
  if (borrowings == nullptr)
    borrowings_ = borrowings = std::make_shared<Borrowings>(link_->place().folder(), options_);
  lock.unlock();
  for (int attempts = 1;; ++attempts) {
    if (Lease::Use use = current_.enter()) return use;
    Result<Lease::Use> use = Lease::take(link_, options_, borrowings);
    if (!use.status().is(StatusCode::kConflict)) {
      current_.replace(use.ok() ? use->lease() : nullptr);
      return use;
    }
    if (attempts == kMaximumLeaseAttempts) return Status::busy(std::string(use.status().message()));
  }
}

Result<std::shared_ptr<TransactionBackend>> Guest::begin(const TransactionOptions& options,
                                                         const Attempt& attempt) {
  const auto time = turn_after(options.read_only ? 0 : attempt.conflicts);
  const uint64_t turn = time.count() > 0 ? random_id() : 0;
  if (turn != 0)
    ASHLAR_TRY(perform({.method = Method::kTakeTurn, .number = time.count(), .limit = turn}));
  ASHLAR_TRY_ASSIGN(Lease::Use use, lease());
  return begin_on_lease(std::move(use), slots_, options_.durability, options, attempt, turn);
}

Result<Snapshot> Guest::snapshot() {
  ASHLAR_TRY_ASSIGN(Lease::Use use, lease());
  return hold_snapshot(std::move(use));
}

}  // namespace ashlar::sharing
