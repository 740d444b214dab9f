// The keys in a part of an index, in the order of its entries.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/key_prefix.h"
#include "base/key_space.h"
#include "base/try.h"
#include "document/json_order.h"
#include "query/row_source.h"

namespace ashlar {
namespace {

// A reverse scan holds this many entries with equal values, to return them by ascending key. It
// reads a larger group forwards.
constexpr std::size_t kMaximumHeldTies = 32;
constexpr uint64_t kEntriesPassedAtOnce = 64;

class IndexScanSource final : public RowSource, public Recycled<IndexScanSource> {
 public:
  IndexScanSource(PlanNode& node, const RunContext& context, const std::vector<IndexBounds>& bounds)
      : node_(node),
        order_(node.order),
        index_(*node.access->index),
        context_(context),
        spec_(context.spec),
        reader_(node.access->index, context.moment),
        is_whole_order_(order_.end_field == index_.field_count()) {
    for (const IndexBounds& each : bounds) ranges_.push_back({each, order_.reverse});
    if (order_.reverse) std::ranges::reverse(ranges_);
    if (spec_.after) failure_ = resume(*spec_.after);
    std::ranges::reverse(ranges_);
  }

  Result<bool> next(Row* row) override {
    if (held_ == 0) {
      ASHLAR_TRY_ASSIGN(const bool found, move());
      if (!found) return false;
      row->begin(user_key(cursor_->entry().key), cursor_->entry().values);
      if (!holds_ties()) {
        ASHLAR_TRY(node_.counts_values ? count_equal_values(row) : Status());
        return true;
      }
      ASHLAR_TRY_ASSIGN(const bool has_ties, move_within(row->order));
      if (!has_ties) return true;
      ASHLAR_TRY(hold_ties(row));
      if (held_ == 0) return next(row);
    }
    row->swap(ties_[--held_]);
    return true;
  }

  Result<uint64_t> skip(uint64_t rows, const RunContext& context) override {
    const bool needs_rows =
        (order_.reverse && order_.orders_ties) || context.expiring_reads != nullptr;
    Row row;
    for (uint64_t passed = 0; passed < rows; ++passed) {
      ASHLAR_TRY(context.count_row());
      ASHLAR_TRY_ASSIGN(const bool found, needs_rows ? next(&row) : move());
      if (!found) return passed;
      if (needs_rows) context.note_row(row);
      if (needs_rows || !wants_all()) continue;
      ASHLAR_TRY_ASSIGN(const uint64_t more, pass_entries(rows - passed - 1, {}));
      passed += more;
    }
    return rows;
  }

 private:
  struct Range {
    IndexBounds bounds;
    bool reverse = false;
  };

  // Among entries with equal values.
  bool do_keys_ascend() const { return order_.orders_ties || !order_.reverse; }

  bool holds_ties() const {
    return ranges_.back().reverse && order_.orders_ties && is_whole_order_;
  }

  // Appends the part of `bounds` that lies within [from, to).
  void add_range(IndexBounds bounds, const std::string& from, const std::string& to, bool reverse) {
    bounds.from = std::max(bounds.from, from);
    if (!to.empty() && (bounds.to.empty() || to < bounds.to)) bounds.to = to;
    ranges_.push_back({std::move(bounds), reverse});
  }

  // Cuts off what earlier pages have shown, while ranges_ is still in the order of reading. A
  // token's fields before the order are replaced by those of the bounds, since merged bounds differ
  // in them, and the filter's values may have changed.
  Status resume(const ResumePoint& after) {
    const bool is_sorted_later = context_.order != RowOrder::kByIndex;
    if (ranges_.empty() || (is_sorted_later && !may_seek_sort_key())) return {};
    const std::string front(
        index_.front_of(ranges_.front().bounds.from, order_.first_field).value_or(""));
    ASHLAR_TRY_ASSIGN(const std::string values, is_sorted_later ? values_of_sort_key(after.order)
                                                                : values_of_entry(after.order));
    const std::string ties = front + values;
    const std::string key(StoredKey(after.key).view());
    std::string place = ties + key;
    const bool are_ties_sorted_later = is_sorted_later || (order_.orders_ties && !is_whole_order_);
    if (are_ties_sorted_later) {
      place = order_.reverse ? end_of_prefix(ties) : ties;
    } else if (order_.merged_fields > 0 && !order_.orders_ties && !after.order.starts_with(front)) {
      // Of the ties, the bounds before the token's have shown all, and those after it none.
      place = front < after.order ? end_of_prefix(ties) : ties;
    } else {
      shown_ = {ties, after.key};
    }
    for (const Range& range : std::exchange(ranges_, {})) {
      // The key of a unique index's entry ends with its values, whichever document has them now.
      if (index_.options().unique && !shown_.first.empty() && do_keys_ascend())
        add_range(range.bounds, ties, ties + '\0', false);
      if (order_.orders_ties && !are_ties_sorted_later) {
        add_range(range.bounds, place, order_.reverse ? end_of_prefix(ties) : "", false);
        if (order_.reverse) add_range(range.bounds, "", ties, true);
      } else {
        add_range(range.bounds, order_.reverse ? "" : place, order_.reverse ? place : "",
                  range.reverse);
      }
    }
    return {};
  }

  // Whether a sort key begins with the values of the index's fields that make the order. A field
  // that the filter fixes may run against the scan, and the token may have another value there.
  bool may_seek_sort_key() const {
    if (order_.end_field - order_.first_field != order_.sort_fields) return false;
    for (std::size_t field = 0; field < order_.sort_fields; ++field) {
      const bool descends = index_.descending(order_.first_field + field) != order_.reverse;
      if (descends != spec_.sort[field].descending) return false;
    }
    return order_.sort_fields > 0;
  }

  Result<std::string> values_of_sort_key(std::string_view sort_key) const {
    std::string values;
    for (std::size_t field = 0; field < order_.sort_fields; ++field) {
      ASHLAR_TRY_ASSIGN(const JsonValue value,
                        take_order_key(&sort_key, spec_.sort[field].descending));
      append_order_key(value, index_.descending(order_.first_field + field), &values,
                       TimeOrder::kText);
    }
    return values;
  }

  Result<std::string> values_of_entry(std::string_view values) const {
    if (order_.orders_ties) {
      ASHLAR_TRY_ASSIGN(values, index_.front_of(values, order_.end_field));
    }
    ASHLAR_TRY_ASSIGN(const std::string_view front, index_.front_of(values, order_.first_field));
    return std::string(values.substr(front.size()));
  }

  // Goes to the next entry of a document with the prefix; false at the end.
  Result<bool> move() {
    for (;;) {
      ASHLAR_TRY(pass_entry());
      while (cursor_ == nullptr || !cursor_->valid()) {
        if (cursor_ != nullptr) {
          ASHLAR_TRY(std::exchange(cursor_, nullptr)->status());
          ranges_.pop_back();
        }
        if (!failure_.ok()) return Status::invalid_argument("no resume token");
        if (ranges_.empty()) return false;
        const auto& [bounds, reverse] = ranges_.back();
        // Without an end, from and to are both empty for a whole index alone.
        if (!bounds.to.empty() && bounds.to <= bounds.from) {
          ranges_.pop_back();
        } else {
          cursor_ = reader_.entries(bounds, reverse, node_.skips_values ? 1 : UINT64_MAX);
        }
      }
      ++node_.actual.entries;
      if (is_wanted(cursor_->entry())) return true;
      ASHLAR_TRY(context_.count_row());
    }
  }

  bool is_wanted(const IndexEntry& entry) const {
    const std::string_view key = user_key(entry.key);
    if (!has_only_prefix_ && !key.starts_with(spec_.prefix)) return false;
    if (shown_.first.empty() || entry.values != shown_.first) return true;
    return do_keys_ascend() ? key > shown_.second : key < shown_.second;
  }

  bool wants_all() const {
    return has_only_prefix_ && shown_.first.empty() && !node_.skips_values &&
           context_.expiring_reads == nullptr;
  }

  // Counts up to `most` further entries of the cursor that have the prefix, without reading them.
  Result<uint64_t> pass_entries(uint64_t most, std::string_view stored_prefix) {
    uint64_t all = 0;
    while (all < most && !is_ahead_) {
      // A leap takes the cursor's entry too, which is counted already.
      const uint64_t leapt = all > 0 && stored_prefix.empty() ? cursor_->leap(most - all) : 0;
      const uint64_t step = std::min(most - all, kEntriesPassedAtOnce);
      const uint64_t passed = leapt > 0 ? leapt - 1 : cursor_->pass(step, stored_prefix);
      is_ahead_ = leapt > 0 || passed < step;
      all += passed;
      ASHLAR_TRY(context_.count_row(passed));
    }
    node_.actual.entries += all;
    ASHLAR_TRY(cursor_->status());
    return all;
  }

  Status pass_entry() {
    if (cursor_ == nullptr || std::exchange(is_ahead_, false)) return {};
    if (!node_.skips_values) {
      cursor_->next();
      return {};
    }
    // The rest of the same bounds comes next.
    ASHLAR_TRY_ASSIGN(ranges_.back().bounds.from,
                      reader_.behind_first_value(cursor_->entry().values));
    cursor_ = nullptr;
    return {};
  }

  // Goes to the next wanted entry that begins with these values. If there is none, the cursor stays
  // on the entry after them.
  Result<bool> move_within(std::string_view values) {
    for (cursor_->next(); cursor_->valid() && cursor_->entry().values.starts_with(values);
         cursor_->next()) {
      ++node_.actual.entries;
      ASHLAR_TRY(context_.count_row());
      if (is_wanted(cursor_->entry())) return true;
    }
    is_ahead_ = true;
    ASHLAR_TRY(cursor_->status());
    return false;
  }

  Status count_equal_values(Row* row) {
    ASHLAR_TRY_ASSIGN(const std::string_view values,
                      index_.front_of(row->order, node_.access->fixed_fields + 1));
    if (wants_all()) {
      ASHLAR_TRY_ASSIGN(row->count,
                        pass_entries(UINT64_MAX, index_.entries_begin() + std::string(values)));
      ++row->count;
      return {};
    }
    for (row->count = 1;; ++row->count) {
      ASHLAR_TRY_ASSIGN(const bool found, move_within(values));
      if (!found) return {};
      if (context_.expiring_reads != nullptr)
        context_.expiring_reads->note_row(context_.scan, cursor_->entry().key);
    }
  }

  // Takes `first` and the entries from the cursor's on that have its values. If they are too many
  // it takes none, and puts their range first.
  Status hold_ties(Row* first) {
    if (ties_.empty()) ties_.emplace_back();
    ties_[held_++].swap(*first);
    for (bool found = true; found;) {
      if (held_ == kMaximumHeldTies) {
        const std::string& values = ties_.front().order;
        ranges_.back().bounds.to = values;
        ranges_.push_back({{values, end_of_prefix(values)}, false});
        cursor_ = nullptr;
        held_ = 0;
        return {};
      }
      if (held_ == ties_.size()) ties_.emplace_back();
      ties_[held_++].begin(user_key(cursor_->entry().key), cursor_->entry().values);
      ASHLAR_TRY_ASSIGN(found, move_within(ties_.front().order));
    }
    return {};
  }

  PlanNode& node_;
  const IndexOrder order_;
  const Index& index_;
  const RunContext& context_;
  const QuerySpec& spec_;
  IndexReader reader_;
  const bool is_whole_order_;  // the index has no field after those of the order
  const bool has_only_prefix_ = spec_.prefix == index_.options().prefix;
  std::vector<Range> ranges_;  // what is left to read, from the back; the cursor is in the last
  std::unique_ptr<IndexCursor> cursor_;
  bool is_ahead_ = false;                      // the cursor's entry is the next one
  std::pair<std::string, std::string> shown_;  // the values and key of the last page's last row
  std::vector<Row> ties_;                      // the first `held_` are still due, the last first
  std::size_t held_ = 0;
  Status failure_;
};

}  // namespace

std::unique_ptr<RowSource> make_bounded_scan(PlanNode& node, const RunContext& context,
                                             const std::vector<IndexBounds>& bounds) {
  return std::make_unique<IndexScanSource>(node, context, bounds);
}

}  // namespace ashlar
