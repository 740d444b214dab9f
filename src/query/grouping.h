// Groups of documents with equal values, and what is computed for each.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ashlar/result.h"
#include "query/aggregate.h"
#include "query/external_sorter.h"
#include "query/query_run.h"

namespace ashlar {

inline constexpr std::string_view kEachElement = "[*]";
inline std::string_view without_each(std::string_view field) {
  return field.substr(0, field.size() - (field.ends_with(kEachElement) ? kEachElement.size() : 0));
}

// What count_by asks for.
inline Grouping counts_of_values(std::string_view field) {
  return {{std::string(without_each(field)).append(kEachElement)}, {count()}};
}

struct GroupingSpec {
  struct Field {
    SingularPath path;
    std::string name;
  };
  std::vector<Field> by;
  std::vector<AggregateSpec> values;
  // The field that is written tags[*]. A document is in the group of each different element.
  std::optional<std::size_t> each;

  //   kInvalidArgument  a field is wrong, or two members of the result have the same name.
  static Result<GroupingSpec> make(const Grouping& grouping);
  // Starts the query for its documents. Of the options it takes plan and progress.
  Result<std::unique_ptr<QueryRun>> start(QueryMoment moment, std::string_view prefix,
                                          std::string_view filter, const QueryOptions& options,
                                          bool distinct = false) const;
};

// Documents go in by collect(); groups come out in the order of their values, as JSON objects.
//
// Memory: groups are kept in memory while they fit into what an ExternalSorter takes at least, then
// in temporary files. Threads: one at a time.
class Grouper {
 public:
  // Without `values`, groups come out as the values alone: the spec has one field then.
  Grouper(Engine& engine, const GroupingSpec& spec) : spec_(spec), sorter_(engine, {}) {}

  // Takes all rows of the run, and goes before the first group.
  Status collect(QueryRun& run);
  // The next group: its values, in their order, and its states. False at the end.
  Result<bool> next(JsonValue::Array* values, std::vector<AggregateState>* states);
  // As an object.
  JsonValue to_object(JsonValue::Array values, const std::vector<AggregateState>& states) const;

 private:
  struct Group {
    std::string values;  // JSON text of an array
    std::vector<AggregateState> states;
    // With covered_run_: for each state, the key of the document with its minimum or maximum.
    std::vector<std::string> extreme_keys{};
  };

  Status add(const Row& row);
  Status finish();
  // To the group of values_.
  Status add_to_group(const Row& row);
  Status respell(std::string_view key, const SingularPath& path, JsonValue* value);
  Status respell_extremes(Group* group);
  Status spill();

  const GroupingSpec& spec_;
  // If its rows are made from index entries: values that results show are read from documents.
  QueryRun* covered_run_ = nullptr;
  TimeOrder times_ = TimeOrder::kInstant;
  ExternalSorter sorter_;
  std::map<std::string, Group> groups_;          // by order keys of their values
  std::map<std::string, Group>::iterator last_;  // that got a row, unless there are none
  JsonValue::Array values_ = JsonValue::Array(spec_.by.size());  // of the row that is added
  std::string order_;                                            // their order key
  std::size_t bytes_ = 0;
  bool is_empty_ = true;
};

}  // namespace ashlar
