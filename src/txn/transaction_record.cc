#include "txn/transaction_record.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include "base/mutants.h"
#include "base/try.h"
#include "txn/transaction_state.h"

namespace ashlar {
namespace {

bool is_consistent(const TransactionRecord& record) {
  const auto has_filter = [&](const auto& range) { return range.filter <= record.filters.size(); };
  const auto has_writes = [&](const auto& change) {
    // A rollback pins the changes whose writes it removes.
    return change.is_pinned || (change.begin <= change.end && change.end <= record.writes.size());
  };
  const auto is_storable = [](const WriteSet::Write& write) {
    return write.kind == EntryKind::kDeleteRange ||
           (write.kind >= EntryKind::kSet && check_stored_key(write.key).ok() &&
            check_value(write.value).ok());
  };
  return std::ranges::all_of(record.ranges, has_filter) &&
         std::ranges::all_of(record.changes, has_writes) &&
         std::ranges::all_of(record.writes, is_storable);
}

}  // namespace

void ReadSet::add_to(TransactionRecord* record) const {
  for (const Key& read : keys_) record->keys.push_back(read.key);
  std::map<const RangeFilter*, uint64_t> numbers{{nullptr, 0}};
  for (const auto& range : ranges_) {
    if (!range->touched || ASHLAR_MUTANT("guest-sends-no-ranges")) continue;
    const auto [known, is_new] = numbers.emplace(range->filter.get(), numbers.size());
    if (is_new) record->filters.push_back(range->filter->form());
    record->ranges.push_back({range->from, range->to, known->second});
  }
}

Result<TransactionRecord> TransactionState::to_record() {
  ASHLAR_TRY(usable());
  ASHLAR_TRY(settle_contested());
  TransactionRecord record{.sequence = sequence(),
                           .clock_ms = hold_.clock_ms,
                           .has_told_time = has_told_time_,
                           .rules = rules_.value_or(0),
                           .first_deadline_ms = first_expiry_.deadline_ms(),
                           .named_deadline_ms = expiring_reads_.named_deadline_ms(),
                           .named_key = expiring_reads_.named_key(),
                           .partial_rows = expiring_reads_.partial_rows(),
                           .writes = {std::from_range, writes_.journal()}};
  reads_.add_to(&record);
  for (const Rebasable& change : rebasable_)
    record.changes.push_back({change.key, change.begin, change.end, change.is_pinned});
  return record;
}

Status TransactionState::restore(const TransactionRecord& record, const LentView& lent,
                                 std::span<const std::shared_ptr<RangeFilter>> filters,
                                 std::span<const KeyChange> changes) {
  if (!is_consistent(record) || changes.size() != record.changes.size() ||
      record.sequence < lent.hold.sequence || record.sequence > sequence())
    return Status::invalid_argument("the transaction's record is malformed");
  companion();
  if (rules_ != record.rules && !ASHLAR_MUTANT("guest-rules-not-compared"))
    return Status::conflict("an index was created or dropped meanwhile; run the transaction again");
  read_like({.sequence = record.sequence, .clock_ms = record.clock_ms});
  if (!ASHLAR_MUTANT("commit-leaves-leased-view")) view_ = lent.view.get();
  has_told_time_ = record.has_told_time;
  for (const std::string_view key : record.keys) reads_.add_key(key);
  for (const auto& [from, to, filter] : record.ranges) {
    *reads_.add_range() = {std::string(from), std::string(to), true,
                           filter != 0 ? filters[filter - 1] : nullptr};
  }
  if (record.first_deadline_ms != UINT64_MAX) first_expiry_.note(record.first_deadline_ms);
  if (record.named_deadline_ms != UINT64_MAX)
    expiring_reads_.note_named(record.named_key, record.named_deadline_ms);
  for (const std::string_view key : record.partial_rows)
    expiring_reads_.note_row(ExpiringReads::kLimitedScan, key);
  for (const WriteSet::Write& write : record.writes) writes_.borrow(write);
  for (const auto& [change, again] : std::views::zip(record.changes, changes))
    rebasable_.push_back(
        {std::string(change.key), again, change.begin, change.end, change.is_pinned});
  return {};
}

}  // namespace ashlar
