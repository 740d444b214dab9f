#include "api/engine_transaction.h"

#include <utility>

#include "api/engine_backend.h"
#include "base/decimal.h"
#include "base/head_mark.h"
#include "base/immediate.h"
#include "base/key_space.h"
#include "base/recycled.h"
#include "txn/batch_replay.h"

namespace ashlar::api {
namespace {

// The receiver of replay_batch().
struct BatchReceiver {
  Status set_until(Bytes key, Bytes value, uint64_t expires_at_ms) {
    return state.set_until(StoredKey(key), value, expires_at_ms);
  }
  Status del(Bytes key) {
    ASHLAR_TRY(check_key(key));
    return state.del(StoredKey(key));
  }
  Status del_range(Bytes from, Bytes to) {
    ASHLAR_TRY(check_range(from, to));
    ASHLAR_TRY(state.usable());
    for (const StoredRange& part : state.engine().deleted_parts(from, to)) {
      const StoredRanges ranges = stored_ranges(part.from, part.to);
      if (ranges.has_below) ASHLAR_TRY(state.del_range(ranges.below.from, ranges.below.to));
      if (ranges.has_behind) ASHLAR_TRY(state.del_range(ranges.behind.from, ranges.behind.to));
    }
    return {};
  }

  TransactionState& state;
};

// A range in users' keys. [TXN-6] It records its rows.
class TransactionRange final : public Cursor, public Recycled<TransactionRange> {
 public:
  TransactionRange(std::shared_ptr<TransactionState> state, CursorBounds bounds)
      : state_(std::move(state)),
        scan_(state_->expiring_reads().new_scan(bounds.limit)),
        rest_(std::move(bounds)) {
    next();
  }
  void next() override {
    step();
    show();
  }
  // A refusal ends rows_, so the next step opens the rest of the range.
  bool try_next() override {
    if (!state_->usable().ok()) return false;
    if (rows_ != nullptr) {
      rest_.reverse ? rest_.to.assign(entry_.key) : rest_.from.assign(entry_.key) += '\0';
    }
    step();
    if (!immediate::is_refusal(rows_->status())) {
      show();
      return true;
    }
    rows_.reset();
    valid_ = true;
    return false;
  }
  const Status& status() const override { return rows_ != nullptr ? rows_->status() : paused_; }

 private:
  void step() {
    valid_ = false;  // if memory runs out
    if (rows_ != nullptr) return rows_->next();
    rows_ = state_->new_cursor(rest_);
  }
  void show() {
    ExpiringReads& reads = state_->expiring_reads();
    if (!rows_->valid()) return reads.set_whole(scan_, true);
    entry_ = whole_entry(rows_->entry());
    if (reads.wants_rows()) reads.note_row(scan_, StoredKey(entry_.key));
    --rest_.limit;
    valid_ = true;
  }

  const std::shared_ptr<TransactionState> state_;
  const uint64_t scan_;
  CursorBounds rest_;  // its keys follow the rows only in try_next()
  std::unique_ptr<Cursor> rows_;
  const Status paused_;
};

CursorBounds owned_bounds_of(const RangeCall& call) {
  return {.from = std::string(call.from),
          .to = std::string(call.to),
          .reverse = call.reverse,
          .limit = call.limit,
          .user_keys = true,
          .keys_only = call.keys_only,
          .skips_jobs = true};
}

}  // namespace

// A loop that feeds itself ends at the commit limit. Without a loop, a transaction may exceed that
// for a while.
Status EngineTransaction::check_growth() const {
  if (!has_loop_ || !state_->is_open()) return {};
  const std::size_t limit = state_->commit_limit();
  if (state_->held_bytes() <= limit || state_->commit_bytes() <= limit) return {};
  return Status::too_large(
      "the transaction's writes take more than " + std::to_string(limit) +
      " bytes of memory, an eighth of memory_budget but at most 96 MiB. If a loop adds keys ahead "
      "of itself, read its range into a list first");
}

Status EngineTransaction::change_key(Bytes key,
                                     const std::function<Status(EngineTransaction&)>& change) {
  const auto run = [&change](TransactionState& on) {
    EngineTransaction borrowed({std::shared_ptr<void>(), &on});
    return change(borrowed);
  };
  state_->allow_rebase();
  return state_->change_key(StoredKey(key), [&] { return run(*state_); }, run);
}

Status EngineTransaction::get(Bytes key, std::string* value) {
  return state_->get(StoredKey(key), value, nullptr);
}

Status EngineTransaction::get_many(const std::vector<Bytes>& keys, bool /*is_loose*/,
                                   Values* values) {
  values->resize(keys.size());
  return state_->get_many(StoredKeys(keys).views(), put_into(values));
}

Result<bool> EngineTransaction::exists(Bytes key) {
  const Status status = get(key, nullptr);
  if (status.is(StatusCode::kNotFound)) return false;
  ASHLAR_TRY(status);
  return true;
}

Result<TimeLeft> EngineTransaction::ttl(Bytes key) {
  ASHLAR_TRY_ASSIGN(const Deadline deadline, expires_at_ms(key));
  return deadline ? TimeLeft(*deadline - state_->now_ms()) : TimeLeft();
}

Result<Deadline> EngineTransaction::expires_at_ms(Bytes key) {
  uint64_t expiry = 0;
  ASHLAR_TRY(state_->get(StoredKey(key), nullptr, &expiry));
  const uint64_t deadline = deadline_of(expiry);
  return deadline == 0 ? Deadline() : deadline;
}

Scan EngineTransaction::range(const RangeCall& call) {
  has_loop_ = true;
  return {std::make_unique<TransactionRange>(state_, owned_bounds_of(call))};
}

Result<uint64_t> EngineTransaction::count_range(Bytes from, Bytes to) {
  return count_rows(
      *state_->new_cursor(owned_bounds_of({.from = from, .to = to, .keys_only = true})));
}

Status EngineTransaction::set(Bytes key, Bytes value, const WriteOptions& options) {
  ASHLAR_TRY(check_growth());
  return state_->set(StoredKey(key), value, options.ttl);
}

Status EngineTransaction::del(Bytes key, const WriteOptions& /*options*/) {
  ASHLAR_TRY(check_growth());
  return state_->del(StoredKey(key));
}

Status EngineTransaction::write(const Batch& batch, const WriteOptions& options) {
  ASHLAR_TRY(check_growth());
  if (!state_->is_open()) return state_->usable();  // the engine may be gone
  BatchReceiver receiver{*state_};
  return state_->all_or_nothing(
      [&] { return replay_batch(batch, options.ttl, state_->engine(), &receiver); });
}

Result<int64_t> EngineTransaction::increment(Bytes key, int64_t delta,
                                             const WriteOptions& options) {
  ASHLAR_TRY(check_growth());
  ASHLAR_TRY(state_->usable());
  ASHLAR_TRY_ASSIGN(const uint64_t new_expires_at_ms, state_->expiry_of(options.ttl));
  const StoredKey stored(key);
  std::string value;
  uint64_t expires_at_ms = 0;
  const Status status = state_->get(stored, &value, &expires_at_ms);
  if (!status.ok() && !status.is(StatusCode::kNotFound)) return status;
  ASHLAR_TRY_ASSIGN(const int64_t sum, add_to_decimal(status.ok() ? Bytes(value) : "0", delta));
  ASHLAR_TRY(state_->set_until(stored, std::to_string(sum),
                               status.ok() ? expires_at_ms : new_expires_at_ms));
  return sum;
}

Result<bool> EngineTransaction::compare_and_set(Bytes key, std::optional<Bytes> expected,
                                                std::optional<Bytes> desired,
                                                const WriteOptions& options) {
  std::string value;
  const Status status = get(key, &value);
  if (!status.ok() && !status.is(StatusCode::kNotFound)) return status;
  if (status.ok() ? !expected || value != *expected : expected.has_value()) return false;
  ASHLAR_TRY(desired ? set(key, *desired, options) : del(key, options));
  return true;
}

Status EngineTransaction::persist(Bytes key, const WriteOptions& /*options*/) {
  ASHLAR_TRY(check_growth());
  const StoredKey stored(key);
  std::string value;
  uint64_t expiry = 0;
  ASHLAR_TRY(state_->get_entry(stored, true, &value, &expiry));
  return state_->set_until(stored, value, with_deadline(expiry, 0));
}

Status EngineTransaction::expire(Bytes key, int64_t at_ms, const WriteOptions& options) {
  ASHLAR_TRY(check_growth());
  const StoredKey stored(key);
  std::string value;
  uint64_t expiry = 0;
  ASHLAR_TRY(state_->get_entry(stored, true, &value, &expiry));
  ASHLAR_TRY(correct_clock(state_->engine()));  // after which the commit conflicts
  if (at_ms <= 0 || static_cast<uint64_t>(at_ms) <= state_->now_ms()) return del(key, options);
  return state_->set_until(stored, value, with_deadline(expiry, static_cast<uint64_t>(at_ms)));
}

Status EngineTransaction::commit(bool needs_disk) {
  if (state_->is_open() && !state_->writes().empty()) ASHLAR_TRY(immediate::check_wait());
  if (needs_disk) state_->require_disk();
  return state_->commit();
}

}  // namespace ashlar::api
