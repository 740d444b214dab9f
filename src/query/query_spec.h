// A query as the planner takes it: checked and compiled.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/query.h"
#include "document/json_parts.h"
#include "document/json_path.h"
#include "filter/collation.h"
#include "filter/filter.h"
#include "filter/filter_source.h"
#include "filter/path_text.h"
#include "query/resume_token.h"
#include "query/value_set.h"

namespace ashlar {

// As a sort field, the document's key.
inline constexpr std::string_view kKeyField = "$key";

// Release 0.6.0 takes "-age" and "$key" for names, and would give a wrong order. So a sort that it
// would misread goes to another process with this as its last field, which is no path to 0.6.0.
// QuerySpec::make() drops it.
inline constexpr std::string_view kSortGuard = "$[this sort needs Ashlar 0.7.0 on every node]";
// Whether the sort needs kSortGuard and lacks it.
bool lacks_sort_guard(const QueryOptions& options);

struct SortPath {
  SingularPath path;
  bool descending = false;
  bool is_key = false;  // then `path` only names it
};

// What of each document is wanted in the end.
struct Projection {
  enum class Kind : unsigned char { kWhole, kFields, kWithout, kNothing };
  Kind kind = Kind::kWhole;
  std::vector<SingularPath> paths{};
};

struct QuerySpec {
  std::string prefix{};  // of users' keys
  Filter filter{};
  std::optional<ValueSet> keys{};  // those that the filter allows, if it has $key
  std::vector<SortPath> sort{};
  // Of the strings in `sort`; empty and null: by bytes.
  std::string locale{};
  std::shared_ptr<const Collation> collation{};
  uint64_t limit = UINT64_MAX;
  uint64_t skip = 0;
  uint64_t page_rows = UINT64_MAX;  // the user's limit, which a shard's `limit` is not
  Projection projection{};
  // Paths that are read of each document besides, by grouping; with them nothing else is.
  std::vector<SingularPath> read_paths{};
  bool reads_paths_only = false;
  // Of documents with the same values at these paths one is enough.
  bool distinct = false;
  // Only the number of documents with each value or element at the one path is wanted.
  bool counts_values = false;
  bool may_change = false;    // QueryMoment::may_change
  bool is_loop = false;       // QueryMoment::is_loop
  bool is_explained = false;  // the plan must have its estimates
  std::optional<ResumePoint> after{};
  TimeOrder times = TimeOrder::kInstant;  // of the sort or the groups; not of the filter
  std::string forced_plan{};
  bool may_fall_back = true;  // see PlanNode::fallbacks
  std::function<bool(uint64_t looked_at)> progress{};

  // skip + limit, or UINT64_MAX.
  uint64_t wanted_rows() const { return skip + std::min(limit, UINT64_MAX - skip); }
  // Whether a scan of the keys, in the direction of the first sort field, gives the whole order.
  bool sorts_by_key() const { return !sort.empty() && sort.front().is_key && collation == nullptr; }
  // Whether the field asks for no more than the order that ties have anyway.
  bool is_order_of_ties(const SortPath& field) const {
    return field.is_key && !field.descending && &field == &sort.back() && collation == nullptr;
  }
  // The keys [first, second) that prefix and filter allow; an empty end means none.
  std::pair<std::string, std::string> key_range() const;
  // Of documents, while the query runs: for its filter, its order and grouping.
  WantedParts wanted_parts() const;
  // Of prefix, filter and sort: the part that a resume token belongs to.
  uint64_t fingerprint() const;

  //   kInvalidArgument  a filter, path, token or number in it is wrong.
  static Result<QuerySpec> make(std::string_view prefix, const FilterSource& filter,
                                const QueryOptions& options);
};

}  // namespace ashlar
