// Finds the conditions of a filter that cannot hold for documents like the stored ones.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/query.h"
#include "ashlar/warnings.h"
#include "filter/filter_node.h"

namespace ashlar {

// So many values from one end of a prefix are a sample, or so many bytes of them.
inline constexpr std::size_t kSampledValues = 100;
inline constexpr std::size_t kSampledBytes = std::size_t{1} << 20;

// A condition is a mistake if some document matches `suspect`, and none `excuse` or `condition`.
struct Suspicion {
  enum class Verdict : unsigned char { kHarmless, kHarmlessSoFar, kMistake };
  Verdict judge(const std::vector<JsonValue>& documents) const;

  std::string subject;  // the same for conditions that differ only in their values
  FilterNodePtr condition;
  FilterNodePtr suspect;
  FilterNodePtr excuse;
  Warning warning;
  // Of a sort: the field's times must also differ in form, in the documents that match `suspect`.
  std::optional<SingularPath> sorted_times{};
};

// Whether a filter can be mistaken although its query finds something. Cheaper than parsing it.
bool may_match_wrongly(std::string_view filter);
// The rest of a prefix often holds an id.
inline std::string_view family_of(std::string_view prefix) {
  return prefix.substr(0, prefix.find_first_of(":/"));
}
// Of sort and projection fields such as `_id` and "hash salt", which documents may well have.
std::vector<Suspicion> suspicions_of_names(std::string_view prefix, const QueryOptions& options);
// Of fields that order the documents which match the filter, and may hold times.
std::vector<Suspicion> suspicions_of_order(std::string_view prefix, std::string_view filter,
                                           const std::vector<std::string>& fields);
// None if the filter does not parse.
std::vector<Suspicion> suspicions_of(std::string_view prefix, std::string_view filter);

// The fields such as `key` and `id` by which a filter excludes documents. If no document has one, a
// change would spare none. kInvalidArgument if it excludes a $key that lacks the prefix.
Result<std::vector<std::string>> excluding_key_fields(std::string_view prefix,
                                                      std::string_view filter);

}  // namespace ashlar
