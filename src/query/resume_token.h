// The place at which a query goes on: between the documents already seen and the rest.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/query.h"
#include "ashlar/result.h"
#include "filter/filter_source.h"

namespace ashlar {

// As text: hexadecimal digits of
//
//   02 | fingerprint (8) | index (8) | plan, order, key (each with its length as a varint) |
//   crc32c (4)
//
// The library's calls append eight bytes of shape_of_query(), and take them off again. That is
// done in the caller's process, so servers and holders see none.
//
// Threads: as a plain value.
struct ResumePoint {
  // These are XORed into `index`. The first marks
  // IndexOrder::orders_ties, and the second a token that was made for other values in the filter.
  static constexpr uint64_t kOrderedTies = 0x9e3779b97f4a7c15;
  static constexpr uint64_t kOtherValues = 0xc2b2ae3d27d4eb4f;
  // So are these: the order is TimeOrder::kInstant, and IndexAccess::is_widened decides at which of
  // its entries a document is shown. The pages after a token without the first keep the order of
  // text, in which earlier releases have begun them.
  static constexpr uint64_t kInstants = 1;
  static constexpr uint64_t kWidened = 2;

  uint64_t fingerprint = 0;  // QuerySpec::fingerprint()
  // The plan in whose index's order the rest follows, as QueryOptions::plan names it. Empty: by
  // sort key and key, or by key alone, wherever the documents come from.
  std::string plan;
  uint64_t index = 0;  // Index::order_number(), as there may be another by its name now
  std::string order;   // of the last document: an index's values, or a sort key; see Row::order
  std::string key;     // its key
  std::optional<uint64_t> shape{};

  // Whether it is a place in the result of a sort step, which reads all documents first.
  bool follows_sort() const { return plan.empty() && !order.empty(); }
  std::string to_text() const;
  //   kInvalidArgument  it is none.
  static Result<ResumePoint> parse(std::string_view text);
};

// A hash of the prefix, the order and the filter's text without its values. A token continues any
// query that has the same.
uint64_t shape_of_query(std::string_view prefix, const FilterSource& filter,
                        const QueryOptions& options);
std::string with_shape(std::string token, uint64_t shape);

}  // namespace ashlar
