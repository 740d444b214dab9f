#include "index/index_reader.h"

#include <algorithm>
#include <utility>

#include "base/key_prefix.h"
#include "base/try.h"
#include "index/entry_changes.h"
#include "read/leaping_cursor.h"

namespace ashlar {
namespace {

// Values that are looked at, one behind the other, to learn how many entries share one.
constexpr int kSampledValues = 4;

}  // namespace

void IndexCursor::load() {
  valid_ = false;
  if (!entries_->valid()) return;
  const Entry entry = entries_->entry();
  auto split = split_entry(entry.key, entry.value);
  if (!split.ok()) {
    status_ = std::move(split).status();
    return;
  }
  entry_ = *split;
  valid_ = true;
}

uint64_t IndexCursor::pass(uint64_t most, std::string_view stored_prefix) {
  uint64_t passed = 0;
  for (; passed < most; ++passed) {
    entries_->next();
    if (!entries_->valid() || !entries_->entry().key.starts_with(stored_prefix)) break;
  }
  load();
  return passed;
}

uint64_t IndexCursor::leap(uint64_t most) {
  const uint64_t passed = ashlar::leap(*entries_, most);
  load();
  return passed;
}

CursorBounds IndexReader::stored(const IndexBounds& bounds, bool reverse) const {
  CursorBounds stored;
  stored.from = index_->entries_begin() + bounds.from;
  stored.to = bounds.to.empty() ? index_->entries_end() : index_->entries_begin() + bounds.to;
  stored.reverse = reverse;
  return stored;
}

std::unique_ptr<IndexCursor> IndexReader::entries(const IndexBounds& bounds, bool reverse,
                                                  uint64_t limit) {
  CursorBounds range = stored(bounds, reverse);
  range.limit = limit;
  return std::make_unique<IndexCursor>(moment_.new_cursor(std::move(range)));
}

Result<std::string> IndexReader::behind_first_value(std::string_view values) const {
  ASHLAR_TRY_ASSIGN(const std::string_view front, index_->front_of(values, 1));
  return end_of_prefix(front);
}

Result<bool> IndexReader::has_trait(IndexTrait trait, std::size_t field) {
  std::string value;
  const std::string key = trait_key(index_->id(), trait, field);
  const Status status = moment_.get(key, &value);
  // A transaction's own documents may show what it had no need to store, as somebody did so behind
  // its moment.
  if (status.is(StatusCode::kNotFound)) {
    return moment_.own_changes() > 0 ? is_trait_stored(*index_, key, moment_.engine()) : false;
  }
  ASHLAR_TRY(status);
  return true;
}

Result<uint64_t> IndexReader::estimate(const IndexBounds& bounds) const {
  const CursorBounds range = stored(bounds, false);
  return moment_.engine().estimate_entries(range.from, range.to);
}

// Steps from value to value: those of one value are passed over by a new cursor behind them.
Result<double> IndexReader::entries_per_value(std::size_t fields) const {
  ASHLAR_TRY_ASSIGN(const uint64_t all, estimate({}));
  std::string from = index_->entries_begin();
  uint64_t passed = 0;
  int values = 0;
  for (; values < kSampledValues; ++values) {
    const auto cursor = moment_.engine().new_cursor(
        {.from = from, .to = index_->entries_end(), .limit = 1}, nullptr);
    ASHLAR_TRY(cursor->status());
    if (!cursor->valid()) break;
    const Entry entry = cursor->entry();
    ASHLAR_TRY_ASSIGN(const IndexEntry split, split_entry(entry.key, entry.value));
    ASHLAR_TRY_ASSIGN(const std::string_view front, index_->front_of(split.values, fields));
    const std::string first = index_->entries_begin() + std::string(front);
    from = end_of_prefix(first);
    ASHLAR_TRY_ASSIGN(const uint64_t sharing, moment_.engine().estimate_entries(first, from));
    passed += std::max<uint64_t>(sharing, 1);
    if (from.empty()) break;
  }
  if (values == 0) return 1.0;
  const double sampled = static_cast<double>(passed) / values;
  return std::clamp(sampled, 1.0, std::max(1.0, static_cast<double>(all)));
}

}  // namespace ashlar
