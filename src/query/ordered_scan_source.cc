// The keys in a part of an index, in the order of the query's sort fields and then by key.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/key_space.h"
#include "base/try.h"
#include "query/external_sorter.h"
#include "query/row_source.h"

namespace ashlar {
namespace {

// Reads several bounds side by side, in the order of the fields after those in which they differ.
class MergedScanSource : public RowSource {
 public:
  MergedScanSource(PlanNode& node, const RunContext& context)
      : index_(*node.access->index), order_(node.order), context_(context) {
    for (const IndexBounds& bounds : node.access->bounds)
      parts_.push_back({make_bounded_scan(node, context, {bounds})});
    if (order_.reverse) std::ranges::reverse(parts_);
  }

  Result<bool> next(Row* row) override {
    Part* first = nullptr;
    for (Part& part : parts_) {
      if (part.source != nullptr && !part.has_row) ASHLAR_TRY(advance(&part));
      if (part.has_row && (first == nullptr || comes_before(part, *first))) first = &part;
    }
    if (first == nullptr) return false;
    row->swap(first->row);
    first->has_row = false;
    return true;
  }

 private:
  struct Part {
    std::unique_ptr<RowSource> source;  // null after its last row
    Row row{};
    bool has_row = false;
    std::size_t front_bytes = 0;  // of the values that the order leaves out

    std::string_view ordered_values() const {
      return std::string_view(row.order).substr(front_bytes);
    }
  };

  Status advance(Part* part) const {
    ASHLAR_TRY(context_.count_row());
    ASHLAR_TRY_ASSIGN(part->has_row, part->source->next(&part->row));
    if (!part->has_row) part->source = nullptr;
    if (!part->has_row || part->front_bytes != 0) return {};
    ASHLAR_TRY_ASSIGN(const auto front, index_.front_of(part->row.order, order_.merged_fields));
    part->front_bytes = front.size();
    return {};
  }

  bool comes_before(const Part& a, const Part& b) const {
    const int order = a.ordered_values().compare(b.ordered_values());
    if (order == 0) return order_.orders_ties && a.row.key < b.row.key;
    return (order < 0) != order_.reverse;
  }

  const Index& index_;
  const IndexOrder order_;
  const RunContext& context_;
  std::vector<Part> parts_;
};

// For an index with more fields than the order: sorts the entries of each group of ties by key.
class SortedTiesSource : public RowSource {
 public:
  SortedTiesSource(PlanNode& node, const RunContext& context, std::unique_ptr<RowSource> entries)
      : node_(node), context_(context), entries_(std::move(entries)) {}

  Result<bool> next(Row* row) override {
    if (sorter_ != nullptr) ASHLAR_TRY(sorter_->next());
    if (!std::exchange(has_started_, true)) {
      ASHLAR_TRY_ASSIGN(has_row_, entries_->next(&row_));
    }
    while (sorter_ == nullptr || !sorter_->valid()) {
      sorter_ = nullptr;
      if (!has_row_) return false;
      ASHLAR_TRY(advance(row));
      ASHLAR_TRY_ASSIGN(const std::string_view ties, ordered_values(row->order));
      if (is_next_among(ties)) {
        ASHLAR_TRY(sort_ties(std::string(ties), row));
      } else if (is_due(*row, ties)) {
        return true;
      }
    }
    row->begin(sorter_->record().key, sorter_->record().payload);
    return true;
  }

 private:
  Result<std::string_view> ordered_values(std::string_view values) const {
    const Index& index = *node_.access->index;
    ASHLAR_TRY_ASSIGN(const auto front, index.front_of(values, node_.order.first_field));
    ASHLAR_TRY_ASSIGN(values, index.front_of(values, node_.order.end_field));
    return values.substr(front.size());
  }

  Status advance(Row* taken) {
    taken->swap(row_);
    ASHLAR_TRY(context_.count_row());
    ASHLAR_TRY_ASSIGN(has_row_, entries_->next(&row_));
    return {};
  }

  bool is_next_among(std::string_view ties) const {
    return has_row_ && ordered_values(row_.order).value_or("") == ties;
  }

  bool is_due(const Row& row, std::string_view ties) const {
    const auto& after = context_.spec.after;
    return !after || row.key > after->key || ordered_values(after->order).value_or("") != ties;
  }

  // `row` is the first of them.
  Status sort_ties(const std::string& ties, Row* row) {
    const QuerySpec& spec = context_.spec;
    const bool are_rows = node_.access->exact && !node_.access->may_repeat() && !spec.may_change;
    sorter_ = std::make_unique<ExternalSorter>(
        context_.moment.engine(),
        ExternalSorter::Options{.keep = are_rows ? spec.wanted_rows() : UINT64_MAX});
    for (;;) {
      if (is_due(*row, ties) && sorter_->may_be_kept({}, row->key))
        ASHLAR_TRY(sorter_->add({{}, row->key, row->order}));
      if (!is_next_among(ties)) return sorter_->finish();
      ASHLAR_TRY(advance(row));
    }
  }

  const PlanNode& node_;
  const RunContext& context_;
  const std::unique_ptr<RowSource> entries_;
  std::unique_ptr<ExternalSorter> sorter_;
  Row row_;  // the next entry
  bool has_started_ = false;
  bool has_row_ = false;
};

// Entries that were read when the query was planned.
class KnownEntriesSource : public RowSource {
 public:
  KnownEntriesSource(PlanNode& node, const RunContext& context,
                     const std::vector<IndexAccess::KnownEntry>& entries)
      : actual_(node.actual), spec_(context.spec) {
    for (const IndexAccess::KnownEntry& entry : entries) entries_.push_back(&entry);
    if (node.order.reverse)
      std::ranges::stable_sort(entries_, std::greater(), &IndexAccess::KnownEntry::values);
  }

  Result<bool> next(Row* row) override {
    while (read_ < entries_.size()) {
      const auto& entry = *entries_[read_++];
      ++actual_.entries;
      const std::string_view key = user_key(entry.key);
      if (!key.starts_with(spec_.prefix)) continue;
      row->begin(key, entry.values);
      return true;
    }
    return false;
  }

 private:
  std::vector<const IndexAccess::KnownEntry*> entries_;
  PlanNode::Actual& actual_;
  const QuerySpec& spec_;
  std::size_t read_ = 0;
};

}  // namespace

std::unique_ptr<RowSource> make_index_scan(PlanNode& node, const RunContext& context) {
  const IndexAccess& access = *node.access;
  std::unique_ptr<RowSource> entries;
  // What a token goes on behind is left to the scan.
  const bool goes_on = context.order == RowOrder::kByIndex && context.spec.after;
  if (node.order.merged_fields > 0) {
    entries = std::make_unique<MergedScanSource>(node, context);
  } else if (access.known_entries && !goes_on) {
    entries = std::make_unique<KnownEntriesSource>(node, context, *access.known_entries);
  } else {
    entries = make_bounded_scan(node, context, access.bounds);
  }
  if (!node.order.orders_ties || node.order.end_field == access.index->field_count())
    return entries;
  return std::make_unique<SortedTiesSource>(node, context, std::move(entries));
}

}  // namespace ashlar
