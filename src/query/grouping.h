// Groups of documents with equal values, and what is computed for each.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "ashlar/result.h"
#include "query/aggregate.h"
#include "query/external_sorter.h"
#include "query/query_run.h"

namespace ashlar {

struct GroupingSpec {
  struct Field {
    SingularPath path;
    std::string name;
  };
  std::vector<Field> by;
  std::vector<AggregateSpec> values;

  //   kInvalidArgument  a field is wrong, or two members of the result have the same name.
  static Result<GroupingSpec> make(const Grouping& grouping);
  // All that is read of a document.
  std::vector<SingularPath> paths() const;
};

// Documents go in by add(); groups come out in the order of their values, as JSON objects.
//
// Memory: groups are kept in memory while they fit into what an ExternalSorter takes at least, then
// in temporary files. Threads: one at a time.
class Grouper {
 public:
  // Without `values`, groups come out as the values alone: the spec has one field then.
  Grouper(Engine& engine, const GroupingSpec& spec) : spec_(spec), sorter_(engine, {}) {}

  // For a run whose rows are made from index entries: values that results show are then read from
  // their documents. The run must stay until finish() has returned.
  void take_spellings_from(QueryRun* run) { covered_run_ = run; }

  Status add(const Row& row);
  // For distinct(): each value at the first field, elements of arrays each on their own.
  Status add_each_value(const Row& row);
  // Goes before the first group.
  Status finish();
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

  Status add_to(JsonValue::Array values, const Row& row);
  Status respell(std::string_view key, const SingularPath& path, JsonValue* value);
  Status respell_extremes(Group* group);
  Status spill();

  const GroupingSpec& spec_;
  QueryRun* covered_run_ = nullptr;
  ExternalSorter sorter_;
  std::map<std::string, Group> groups_;  // by order keys of their values
  std::size_t bytes_ = 0;
  bool is_empty_ = true;
};

}  // namespace ashlar
