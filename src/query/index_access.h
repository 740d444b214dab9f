// What one index can do for one filter.
#pragma once

#include <optional>

#include "ashlar/result.h"
#include "query/plan.h"

namespace ashlar {

// Most intervals of one access; conditions that would need more are left to the filter.
inline constexpr std::size_t kMaximumIntervals = 10'000;

// Whether each document with the prefix that matches the filter is in the index.
bool is_usable(const Index& index, const std::string& prefix, const FilterNode& filter);

// Whether a plan with a usable index could be better than a scan of the documents: the index bounds
// them, or leaves some out, or may have their order or all that is asked about.
bool may_help(const Index& index, const QuerySpec& spec);

// Whether conditions on one field, in which no document of the index has several values, exclude
// each other, so that no document with the prefix matches. Errors of reading.
Result<bool> rules_out(const std::shared_ptr<const Index>& index, const std::string& prefix,
                       const FilterNode& filter, ReadMoment& moment);

// The part of a usable index that holds all documents that match `filter`, which is the query's or
// a part of it. `resumed` holds the values of the entry after which a scan of the index continues,
// if any. Errors of reading.
Result<std::shared_ptr<IndexAccess>> make_index_access(std::shared_ptr<const Index> index,
                                                       const FilterNode& filter,
                                                       const QuerySpec& spec, ReadMoment& moment,
                                                       std::string_view resumed = {});
// Fills in IndexAccess::entries, and known_entries if they are few. Errors of reading.
Status estimate_access(IndexAccess* access, ReadMoment& moment);

// If the filter only fixes each field of the index, appends what the keys of the matches' entries
// start with. Otherwise it returns false, and *key is unspecified.
bool append_fixed_values(const Index& index, const FilterNode& filter, std::string* key);

// Entries of this part, if there are no more than `most`. Errors of reading.
Result<std::optional<uint64_t>> count_entries(const IndexAccess& access, ReadMoment& moment,
                                              uint64_t most);

// How entries of this part come in the order of the sort fields, or of the first few of them.
IndexOrder order_of(const IndexAccess& access, const QuerySpec& spec);

// Plan::index for a scan of this part, without ResumePoint::kOrderedTies.
uint64_t order_number(const IndexAccess& access, const QuerySpec& spec);

// Bounds in which counting the entries of each value answers QuerySpec::counts_values, if there are
// such. They leave out whole arrays. Errors of reading.
Result<std::optional<std::vector<IndexBounds>>> bounds_to_count(const IndexAccess& access,
                                                                const QuerySpec& spec,
                                                                ReadMoment& moment);

// Whether entries alone answer the query: each document has one entry, and the values that it reads
// are in it.
bool covers(const IndexAccess& access, const QuerySpec& spec);

// Whether the values of the first field, one after the other, are the results. The index covers the
// query.
bool may_skip_values(const IndexAccess& access, const QuerySpec& spec);

}  // namespace ashlar
