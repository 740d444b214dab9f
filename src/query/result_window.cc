#include "query/result_window.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "document/json_text.h"
#include "query/grouping.h"
#include "query/query_spec.h"
#include "query/sort_key.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumSortedBytes = std::size_t{256} << 20;
constexpr std::size_t kBytesPerSortedResult = 128;
// ASH.GROUP adds a count to a grouping without aggregates. So such a grouping asks for one, under a
// name that no field has, and it is cut off again.
constexpr std::string_view kUnwantedCount = ".";

// The path in a result of what a sort calls `name`.
Result<std::string> path_in_result(const std::string& name, const Grouping* grouping,
                                   std::string_view field) {
  if (grouping == nullptr) {
    if (name == field || name == "$") return std::string("$");
    return Status::invalid_argument("distinct values cannot be sorted by \"" + name +
                                    "\"; sort them by \"" + std::string(field) + '"');
  }
  ASHLAR_TRY_ASSIGN(const GroupingSpec spec, GroupingSpec::make(*grouping));
  std::vector<std::string> members = grouping->by;
  for (const AggregateSpec& value : spec.values) members.push_back(value.name);
  auto member = std::ranges::find(members, name);
  if (member == members.end())
    member = std::ranges::find(members, name + std::string(kEachElement));
  if (member != members.end()) return "$[" + json_quoted(*member) + "]";
  std::string choices;
  for (const std::string& each : members) choices += (choices.empty() ? "" : ", ") + each;
  return Status::invalid_argument("groups cannot be sorted by \"" + name +
                                  "\"; sort them by one of their members: " + choices);
}

Result<QuerySpec> make_window(const Grouping* grouping, std::string_view field,
                              const QueryOptions& options) {
  QueryOptions window{.limit = options.limit, .skip = options.skip, .collation = options.collation};
  ASHLAR_TRY_ASSIGN(window.sort, read_signs(options.sort));
  for (SortField& each : window.sort) {
    ASHLAR_TRY_ASSIGN(each.path, path_in_result(each.path, grouping, field));
  }
  return QuerySpec::make({}, {}, window);
}

// Stays on its last result, so that a transaction has read no further.
class WindowCursor final : public Cursor {
 public:
  WindowCursor(JsonRange results, const QuerySpec& window, bool drops_count)
      : results_(std::move(results)),
        is_sorted_(!window.sort.empty()),
        drops_count_(drops_count),
        left_(window.wanted_rows()) {
    if (is_sorted_) failure_ = sort(window);
    next();
    for (uint64_t skipped = 0; valid_ && skipped < window.skip; ++skipped) next();
  }

  void next() override {
    valid_ = left_ > 0 && failure_.ok() && (is_sorted_ ? take_sorted() : take_streamed());
    if (!valid_) return;
    --left_;
    if (drops_count_) {
      const std::size_t comma = text_.rfind(',');
      text_.replace(comma == std::string::npos ? 1 : comma, std::string::npos, "}");
    }
    entry_.value = text_;
  }
  const Status& status() const override { return failure_.ok() ? results_.status() : failure_; }

 private:
  // Ties keep the order in which they come.
  Status sort(const QuerySpec& window) {
    const auto bytes_of = [](const auto& result) {
      return kBytesPerSortedResult + result.first.size() + result.second.size();
    };
    std::size_t bytes = 0;
    for (const std::string_view text : results_) {
      ASHLAR_TRY_ASSIGN(const JsonValue result, parse_json(text));
      std::string order;
      append_sort_key(window, {}, result, &order);
      bytes += bytes_of(*sorted_.emplace(std::move(order), text));
      if (sorted_.size() > left_) {
        bytes -= bytes_of(*sorted_.rbegin());
        sorted_.erase(std::prev(sorted_.end()));
      }
      if (bytes > kMaximumSortedBytes)
        return Status::too_large("the sorted results exceed 256 MiB; give a limit, or no sort");
    }
    return results_.status();
  }

  bool take_sorted() {
    if (sorted_.empty()) return false;
    text_ = std::move(sorted_.extract(sorted_.begin()).mapped());
    return true;
  }

  bool take_streamed() {
    if (std::exchange(valid_, false)) ++results_.begin();
    if (results_.begin() == results_.end()) return false;
    text_ = *results_.begin();
    return true;
  }

  const JsonRange results_;
  const bool is_sorted_;
  const bool drops_count_;
  uint64_t left_;  // with those that are skipped
  std::multimap<std::string, std::string> sorted_;
  std::string text_;
  Status failure_;
};

}  // namespace

JsonRange window_of_results(const Grouping* grouping, std::string_view field,
                            const QueryOptions& options, const AllResults& all) {
  const bool drops_count = grouping != nullptr && grouping->values.empty();
  if (options.sort.empty() && options.limit == UINT64_MAX && options.skip == 0 && !drops_count)
    return all(grouping, options);
  const Result<QuerySpec> window = make_window(grouping, field, options);
  if (!window.ok()) return JsonRange(window.status());
  const Grouping counted =
      drops_count ? Grouping{grouping->by, {count(std::string(kUnwantedCount))}} : Grouping();
  JsonRange results =
      all(drops_count ? &counted : grouping,
          {.plan = options.plan, .snapshot = options.snapshot, .progress = options.progress});
  if (!results.status().ok()) return results;
  return JsonRange(std::make_unique<WindowCursor>(std::move(results), *window, drops_count));
}

}  // namespace ashlar
