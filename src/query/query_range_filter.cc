#include "query/query_range_filter.h"

#include "index/stored_document.h"

namespace ashlar {

bool QueryRangeFilter::may_pass(std::string_view key, std::string_view value) {
  // Other writers wait meanwhile. This allows about 100,000 small documents.
  constexpr std::size_t kMaximumExaminedBytes = std::size_t{32} << 20;
  constexpr std::size_t kBytesPerLookup = 256;
  examined_bytes_ += kBytesPerLookup + value.size();
  if (examined_bytes_ > kMaximumExaminedBytes) return true;
  if (!matcher_) {
    const Result<Filter> filter = parse_limited_filter(text_);
    if (filter.ok()) use(*filter);
  }
  if (!matcher_) return true;
  JsonValue document;
  const Result<bool> is_document = parse_document(value, wanted_, &document);
  if (!is_document.ok()) return true;
  return *is_document && matcher_->matches(key, document, value.size()).value_or(true) &&
         may_be_used(key, value);
}

void QueryRangeFilter::use(const Filter& filter) {
  add_wanted_parts(filter.root(), &wanted_);
  matcher_.emplace(filter);
}

}  // namespace ashlar
