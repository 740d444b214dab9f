#include "ashlar/transaction.h"

#include <utility>

#include "base/decimal.h"
#include "base/head_mark.h"
#include "base/immediate.h"
#include "base/job_keys.h"
#include "base/key_prefix.h"
#include "base/key_space.h"
#include "base/try.h"
#include "txn/batch_replay.h"
#include "txn/delegate.h"
#include "txn/nesting.h"
#include "txn/range_check.h"
#include "txn/range_cursor.h"
#include "txn/range_handle.h"
#include "txn/transaction_state.h"

namespace ashlar {
namespace {

using rpc::Method;

// The receiver of replay_batch().
struct BatchReceiver {
  Status set_until(std::string_view key, std::string_view value, uint64_t expires_at_ms) {
    return state.set_until(StoredKey(key), value, expires_at_ms);
  }
  Status del(std::string_view key) {
    ASHLAR_TRY(check_key(key));
    return state.del(StoredKey(key));
  }
  Status del_range(std::string_view from, std::string_view to) {
    return transaction.del_range(from, to);
  }

  Transaction& transaction;
  TransactionState& state;
};

// [TXN-6] Records the rows of a range in users' keys.
class RecordingCursor final : public Cursor {
 public:
  RecordingCursor(std::shared_ptr<TransactionState> state, CursorBounds bounds)
      : state_(std::move(state)),
        scan_(state_->expiring_reads().new_scan(bounds.limit)),
        rows_(state_->new_cursor(std::move(bounds))) {
    show();
  }
  void next() override {
    valid_ = false;  // if memory runs out
    rows_->next();
    show();
  }
  const Status& status() const override { return rows_->status(); }

 private:
  void show() {
    ExpiringReads& reads = state_->expiring_reads();
    if (!rows_->valid()) return reads.set_whole(scan_, true);
    entry_ = whole_entry(rows_->entry());
    if (reads.wants_rows()) reads.note_row(scan_, StoredKey(entry_.key));
    valid_ = true;
  }

  const std::shared_ptr<TransactionState> state_;
  const uint64_t scan_;
  const std::unique_ptr<Cursor> rows_;
};

std::unique_ptr<Cursor> open_range(const std::shared_ptr<TransactionState>& state,
                                   CursorBounds bounds) {
  bounds.skips_jobs = true;
  if (!state->expiring_reads().is_enabled()) return state->new_cursor(std::move(bounds));
  return std::make_unique<RecordingCursor>(state, std::move(bounds));
}

// Runs a check of txn/range_check.h, unless the library has begun the transaction.
Status check_keys(Transaction& transaction, auto check, auto... arguments) {
  if (rpc::usage_of(transaction).sink == nullptr) return {};
  const auto open = [&](auto from, auto to) { return transaction.range(from, to, false, 1); };
  return check_outermost(open, check, arguments...);
}

Status check_prefix(Transaction& transaction, std::string_view prefix) {
  return has_wildcard(prefix) ? check_keys(transaction, check_pattern, prefix) : Status();
}

template <typename Range>
Range hand_out_of(const Transaction& transaction, Range range) {
  if (transaction.is_open()) rpc::usage_of(transaction).has_loop = true;
  return hand_out(std::move(range), rpc::usage_of(transaction).sink);
}

// The savepoints of a nested transaction are apart from those around it. The outermost handle
// stands for the innermost transaction, since calls on the database use it.
std::string savepoint_at(std::string_view name, uint32_t own_depth,
                         const Transaction& transaction) {
  const uint32_t depth = own_depth != 0 ? own_depth : rpc::usage_of(transaction).depth;
  return depth == 0 ? std::string(name) : std::string(name) + '\0' + std::to_string(depth);
}

[[gnu::cold]] Status refuse_growth(std::size_t limit) {
  return Status::too_large(
      "the transaction's writes take more than " + std::to_string(limit) +
      " bytes of memory, an eighth of memory_budget but at most 96 MiB. If a loop adds keys ahead "
      "of itself, read its range into a list first");
}

}  // namespace

Transaction::Transaction(std::shared_ptr<TransactionState> state) : state_(std::move(state)) {}
Transaction::Transaction(Transaction&&) noexcept = default;

Transaction& Transaction::operator=(Transaction&& other) noexcept {
  Transaction replaced(std::move(other));
  state_.swap(replaced.state_);
  delegate_.swap(replaced.delegate_);
  std::swap(depth_, replaced.depth_);
  return *this;
}

// Ranges may keep the state for longer.
Transaction::~Transaction() {
  if (state_ != nullptr || delegate_ != nullptr) rollback();
}

// A loop that feeds itself ends at the commit limit. Without a loop, a transaction may exceed that
// for a while.
Status Transaction::admit_write() const {
  const TransactionUsage& usage = state_ != nullptr ? state_->usage() : rpc::usage_of(*this);
  if (usage.depth > 0 && usage.is_read_only) [[unlikely]]
    return Status::invalid_argument("the transaction is read-only");
  if (!usage.has_loop || state_ == nullptr || !state_->is_open()) return {};
  const std::size_t limit = state_->commit_limit();
  const bool fits = state_->held_bytes() <= limit || state_->commit_bytes() <= limit;
  return fits ? Status() : refuse_growth(limit);
}

void Transaction::require_durability(std::optional<Durability> durability) {
  if (durability == Durability::kDisk && is_open()) rpc::usage_of(*this).needs_disk = true;
}

Status Transaction::set(Text key, Text value, std::chrono::milliseconds ttl) {
  ASHLAR_TRY(admit_write());
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).perform(
        {.method = Method::kSet, .key = key, .value = value, .write = {.ttl = ttl}});
  }
  ASHLAR_TRY(check_key(key));
  return state_->set(StoredKey(key), value, ttl);
}

Status Transaction::get(Text key, std::string* value) {
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).ask({.method = Method::kGet, .key = key}, value);
  }
  ASHLAR_TRY(check_key(key));
  return state_->get(StoredKey(key), value, nullptr);
}

Result<std::string> Transaction::get(Text key) {
  std::string value;
  ASHLAR_TRY(get(key, &value));
  return value;
}

Status Transaction::del(Text key) {
  if (ends_with_wildcard(key)) [[unlikely]]
    ASHLAR_TRY(check_keys(*this, check_deleted_pattern, std::string_view(key)));
  ASHLAR_TRY(admit_write());
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).perform({.method = Method::kDelete, .key = key});
  }
  ASHLAR_TRY(check_key(key));
  return state_->del(StoredKey(key));
}

Status Transaction::get_many(const Keys& given, std::vector<std::optional<std::string>>* values) {
  const std::vector<std::string_view>& keys = given.views();
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).ask({.method = Method::kGetMany, .keys = &keys}, values);
  }
  for (std::string_view key : keys) ASHLAR_TRY(check_key(key));
  values->resize(keys.size());
  return state_->get_many(StoredKeys(keys).views(), put_into(values));
}

Result<std::vector<std::optional<std::string>>> Transaction::get_many(const Keys& keys) {
  std::vector<std::optional<std::string>> values;
  ASHLAR_TRY(get_many(keys, &values));
  return values;
}

Result<bool> Transaction::exists(Text key) {
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).ask<bool>({.method = Method::kExists, .key = key});
  }
  ASHLAR_TRY(check_key(key));
  const Status status = state_->get(StoredKey(key), nullptr, nullptr);
  if (status.is(StatusCode::kNotFound)) return false;
  ASHLAR_TRY(status);
  return true;
}

Status Transaction::write(const Batch& batch, std::chrono::milliseconds ttl) {
  ASHLAR_TRY(admit_write());
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).perform(
        {.method = Method::kWrite, .batch = &batch, .write = {.ttl = ttl}});
  }
  if (!state_->is_open()) return state_->usable();
  BatchReceiver receiver{*this, *state_};
  return state_->all_or_nothing(
      [&] { return replay_batch(batch, ttl, state_->engine(), &receiver); });
}

Status Transaction::del_range(Text from, Text to) {
  if (state_ == nullptr) [[unlikely]] {
    Batch batch;
    batch.del_range(from, to);
    return write(batch);
  }
  ASHLAR_TRY(admit_write());
  ASHLAR_TRY(check_range(from, to));
  ASHLAR_TRY(state_->usable());  // the engine may be gone
  return state_->all_or_nothing([&]() -> Status {
    for (const StoredRange& part : state_->engine().deleted_parts(from, to)) {
      const StoredRanges ranges = stored_ranges(part.from, part.to);
      if (ranges.has_below) ASHLAR_TRY(state_->del_range(ranges.below.from, ranges.below.to));
      if (ranges.has_behind) ASHLAR_TRY(state_->del_range(ranges.behind.from, ranges.behind.to));
    }
    return {};
  });
}

EntryRange Transaction::range(Text from, Text to, Flag reverse, uint64_t limit) {
  const rpc::Call call{
      .method = Method::kRange, .key = from, .value = to, .reverse = reverse, .limit = limit};
  if (call.reverse && is_high_to_low(from, to)) [[unlikely]] {
    if (Status refusal = check_keys(*this, check_reverse_bounds, call.key, call.value);
        !refusal.ok())
      return hand_out_of(*this, EntryRange(std::move(refusal)));
  }
  return hand_out_of(*this, state_ == nullptr
                                ? rpc::delegate_of(*this).open<EntryRange>(call)
                                : EntryRange(open_range(state_, {std::string(from), std::string(to),
                                                                 reverse, limit, true})));
}

EntryRange Transaction::prefix(Text prefix, Flag reverse, uint64_t limit) {
  if (Status refusal = check_prefix(*this, prefix); !refusal.ok())
    return hand_out_of(*this, EntryRange(std::move(refusal)));
  return range(prefix, end_of_prefix(prefix), reverse, limit);
}

KeyRange Transaction::keys(Text prefix, Flag reverse, uint64_t limit) {
  if (Status refusal = check_prefix(*this, prefix); !refusal.ok())
    return hand_out_of(*this, KeyRange(std::move(refusal)));
  const rpc::Call call{.method = Method::kKeys, .key = prefix, .reverse = reverse, .limit = limit};
  return hand_out_of(
      *this, state_ == nullptr
                 ? rpc::delegate_of(*this).open<KeyRange>(call)
                 : KeyRange(open_range(state_, {std::string(prefix), end_of_prefix(prefix), reverse,
                                                limit, true, true})));
}

Result<uint64_t> Transaction::count(Text prefix) {
  ASHLAR_TRY(check_prefix(*this, prefix));
  return count_range(prefix, end_of_prefix(prefix));
}

Result<uint64_t> Transaction::count_range(Text from, Text to) {
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).ask<uint64_t>(
        {.method = Method::kCountRange, .key = from, .value = to});
  }
  const auto cursor = state_->new_cursor({.from = std::string(from),
                                          .to = std::string(to),
                                          .user_keys = true,
                                          .keys_only = true,
                                          .skips_jobs = true});
  return count_rows(*cursor);
}

Result<int64_t> Transaction::increment(Text key, Integer delta, std::chrono::milliseconds ttl) {
  ASHLAR_TRY(admit_write());
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).ask<int64_t>(
        {.method = Method::kIncrement, .key = key, .number = delta, .write = {.ttl = ttl}});
  }
  ASHLAR_TRY(check_key(key));
  ASHLAR_TRY(state_->usable());
  ASHLAR_TRY_ASSIGN(const uint64_t new_expires_at_ms, state_->expiry_of(ttl));
  const StoredKey stored(key);
  std::string value;
  uint64_t expires_at_ms = 0;
  const Status status = state_->get(stored, &value, &expires_at_ms);
  if (!status.ok() && !status.is(StatusCode::kNotFound)) return status;
  ASHLAR_TRY_ASSIGN(
      const int64_t sum,
      add_to_decimal(status.ok() ? std::string_view(value) : std::string_view("0"), delta));
  ASHLAR_TRY(state_->set_until(stored, std::to_string(sum),
                               status.ok() ? expires_at_ms : new_expires_at_ms));
  return sum;
}

Result<bool> Transaction::compare_and_set(Text key, OptionalText expected, OptionalText desired,
                                          std::chrono::milliseconds ttl) {
  if (state_ == nullptr) {
    ASHLAR_TRY(admit_write());
    return rpc::delegate_of(*this).ask<bool>({.method = Method::kCompareAndSet,
                                              .key = key,
                                              .expected = expected,
                                              .desired = desired,
                                              .write = {.ttl = ttl}});
  }
  std::string value;
  const Status status = get(key, &value);
  if (!status.ok() && !status.is(StatusCode::kNotFound)) return status;
  if (status.ok() ? !expected || value != *expected : expected.has_value()) return false;
  ASHLAR_TRY(desired ? set(key, *desired, ttl) : del(key));
  return true;
}

Result<std::optional<std::chrono::milliseconds>> Transaction::ttl(Text key) {
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).ask<rpc::TimeLeft>({.method = Method::kTtl, .key = key});
  }
  ASHLAR_TRY_ASSIGN(const std::optional<uint64_t> deadline, expires_at_ms(key));
  if (!deadline) return std::optional<std::chrono::milliseconds>();
  return std::optional(std::chrono::milliseconds(*deadline - state_->now_ms()));
}

Result<std::optional<uint64_t>> Transaction::expires_at_ms(Text key) {
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).ask<rpc::Deadline>({.method = Method::kExpiresAt, .key = key});
  }
  uint64_t expiry = 0;
  ASHLAR_TRY(check_key(key));
  ASHLAR_TRY(state_->get(StoredKey(key), nullptr, &expiry));
  const uint64_t deadline = deadline_of(expiry);
  return deadline == 0 ? std::optional<uint64_t>() : deadline;
}

Status Transaction::persist(Text key) {
  ASHLAR_TRY(admit_write());
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).perform({.method = Method::kPersist, .key = key});
  }
  ASHLAR_TRY(check_key(key));
  const StoredKey stored(key);
  std::string value;
  uint64_t expiry = 0;
  ASHLAR_TRY(state_->get_entry(stored, true, &value, &expiry));
  return state_->set_until(stored, value, with_deadline(expiry, 0));
}

Status Transaction::expire(Text key, std::chrono::system_clock::time_point at) {
  ASHLAR_TRY(admit_write());
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).perform(
        {.method = Method::kExpire, .key = key, .number = rpc::milliseconds_of(at)});
  }
  ASHLAR_TRY(check_key(key));
  const StoredKey stored(key);
  std::string value;
  uint64_t expiry = 0;
  ASHLAR_TRY(state_->get_entry(stored, true, &value, &expiry));
  state_->engine().clock_keeper().rewind_if_ahead();  // after which the commit conflicts
  const auto at_ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(at.time_since_epoch()).count();
  if (at_ms <= 0 || static_cast<uint64_t>(at_ms) <= state_->now_ms()) return del(key);
  return state_->set_until(stored, value, with_deadline(expiry, static_cast<uint64_t>(at_ms)));
}

Status Transaction::savepoint(std::string_view name) {
  const std::string own = savepoint_at(name, depth_, *this);
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).perform({.method = Method::kSavepoint, .key = own});
  }
  return state_->savepoint(own);
}
Status Transaction::rollback_to(std::string_view name) {
  const std::string own = savepoint_at(name, depth_, *this);
  if (state_ == nullptr) {
    return rpc::delegate_of(*this).perform({.method = Method::kRollbackTo, .key = own});
  }
  return state_->rollback_to(own);
}
Status Transaction::confirm_writes() {
  if (state_ != nullptr) return {};
  return rpc::delegate_of(*this).perform({.method = Method::kConfirm});
}
Status Transaction::commit() {
  if (depth_ > 0 && is_open()) {
    end_nested(*this, true);
    return {};
  }
  const TransactionUsage& usage = rpc::usage_of(*this);
  if (!usage.failure.ok()) [[unlikely]] {
    rollback();
    return usage.failure;
  }
  if (state_ != nullptr && !state_->writes().empty()) ASHLAR_TRY(immediate::check_wait());
  const WriteOptions raised{usage.needs_disk ? std::optional(Durability::kDisk) : std::nullopt};
  Status done = state_ != nullptr
                    ? state_->commit()
                    : rpc::delegate_of(*this).perform({.method = Method::kCommit, .write = raised});
  if (!is_open()) rpc::usage_of(*this).release_database();
  // A gateway has no filtered ranges [TXN-8], so repeating may never help.
  if (done.is(StatusCode::kConflict) && state_ == nullptr && usage.has_bulk_change) {
    return {done.code(), done.subcode(),
            std::string(done.message()) +
                ". If its update_where or delete_where keeps conflicting, add an index, or use "
                "in_batches outside a transaction"};
  }
  return done;
}
void Transaction::rollback() {
  if (depth_ > 0 && is_open()) return end_nested(*this, false);
  if (state_ != nullptr) {
    state_->rollback();
  } else {
    (void)rpc::delegate_of(*this).perform({.method = Method::kRollback});
  }
  rpc::usage_of(*this).release_database();
}
bool Transaction::is_open() const {
  if (state_ != nullptr) return state_->is_open();
  return rpc::delegate_of(*this).is_open();
}

}  // namespace ashlar
