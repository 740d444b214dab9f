#include "query/scan_remainder.h"

#include <algorithm>

#include "base/key_space.h"
#include "base/try.h"
#include "document/json_order.h"
#include "index/stored_document.h"

namespace ashlar {
namespace {

// A remainder's form has these numbers. Its places are `after` and `consumed`, and then the bounds.
enum FormNumber : unsigned char {
  kHasConsumed,
  kIndexId,  // 0 for a scan of the documents
  kReverse,
  kOrdersTies,
  kMergedFields,
  kFirstField,
  kEndField,
  kFormNumbers,
};

}  // namespace

Result<std::string> position_in_scan(const PlanNode& scan, std::string_view values,
                                     std::string_view key) {
  if (scan.access == nullptr) return std::string(key);
  ASHLAR_TRY_ASSIGN(std::string bytes, position_of_row(values, key, &scan));
  if (!scan.order.reverse || scan.order.orders_ties) return bytes;
  std::string inverted;
  append_text_order_key(bytes, true, &inverted);
  return inverted;
}

Status ScanRemainder::visit_entries(std::string_view key, std::string_view text,
                                    const VisitEntry& visit) const {
  JsonValue document;
  if (!parse_indexed_document(text, indexed_parts_, &document)) return {};
  DocumentEntries all;
  ASHLAR_TRY(scan_.access->index->append_entries(StoredKey(key), document, &all));
  for (const DocumentEntries::Entry& stored : all.entries) {
    ASHLAR_TRY_ASSIGN(const IndexEntry entry, split_entry(stored.key, stored.value));
    ASHLAR_TRY_ASSIGN(std::string place, position_in_scan(scan_, entry.values, key));
    if (place > after_ && is_within(scan_.access->bounds, entry.values))
      ASHLAR_TRY(visit(std::move(place), entry.values));
  }
  return {};
}

bool ScanRemainder::may_be_used(std::string_view key, std::string_view value) {
  if (scan_.access == nullptr) return key > after_ && (!consumed_ || key <= *consumed_);
  bool is_used = false;
  const Status status = visit_entries(key, value, [&](const std::string& place, std::string_view) {
    is_used = is_used || !consumed_ || place <= *consumed_;
    return Status();
  });
  return is_used || !status.ok();
}

RangeFilter::Form ScanRemainder::form() const {
  Form form = QueryRangeFilter::form();
  const IndexOrder& order = scan_.order;
  form.numbers = {consumed_.has_value(), scan_.access != nullptr ? scan_.access->index->id() : 0,
                  order.reverse,         order.orders_ties,
                  order.merged_fields,   order.first_field,
                  order.end_field};
  form.places = {after_, consumed_.value_or("")};
  if (scan_.access == nullptr) return form;
  for (const auto& [from, to] : scan_.access->bounds)
    form.places.append_range(std::array{from, to});
  return form;
}

std::shared_ptr<RangeFilter> filter_of_form(const RangeFilter::Form& form,
                                            const IndexSet& indexes) {
  const auto& [text, numbers, places] = form;
  const auto all_matches = [&form] { return std::make_shared<QueryRangeFilter>(form.text); };
  if (numbers.size() != kFormNumbers || places.size() < 2) return all_matches();
  PlanNode scan;
  if (numbers[kIndexId] != 0) {
    const auto listed = std::ranges::find(indexes.indexes(), numbers[kIndexId],
                                          [](const ListedIndex& each) { return each.index->id(); });
    if (listed == indexes.indexes().end() || numbers[kFirstField] > numbers[kEndField] ||
        std::max(numbers[kMergedFields], numbers[kEndField]) > listed->index->field_count())
      return all_matches();
    const auto access = std::make_shared<IndexAccess>();
    access->index = listed->index;
    for (std::size_t at = 2; at + 1 < places.size(); at += 2)
      access->bounds.push_back({places[at], places[at + 1]});
    scan.access = access;
    scan.order = {.reverse = numbers[kReverse] != 0,
                  .merged_fields = numbers[kMergedFields],
                  .first_field = numbers[kFirstField],
                  .end_field = numbers[kEndField],
                  .orders_ties = numbers[kOrdersTies] != 0};
  }
  const auto remainder = std::make_shared<ScanRemainder>(scan, std::string_view(text), places[0]);
  if (numbers[kHasConsumed] != 0) remainder->set_consumed(places[1]);
  return remainder;
}

}  // namespace ashlar
