#include "query/grouping.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "base/coding.h"
#include "base/immediate.h"
#include "base/try.h"
#include "document/json_order.h"
#include "document/json_text.h"
#include "filter/path_values.h"
#include "query/query_spec.h"
#include "query/stored_spelling.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumFields = 100;

// The value at a path; of several, all of them as an array; null for none.
void find_value_at(const JsonValue& document, const SingularPath& path, JsonValue* found) {
  std::size_t count = 0;
  visit_path_values(document, path, [&](const JsonValue* value) {
    if (value == nullptr) return false;
    if (++count == 2) *found = JsonValue::array(JsonValue::Array(1, *found));
    (count == 1 ? *found : found->as_array().emplace_back()) = *value;
    return false;
  });
  if (count == 0) *found = JsonValue();
}

}  // namespace

Result<GroupingSpec> GroupingSpec::make(const Grouping& grouping) {
  GroupingSpec spec;
  if (grouping.by.size() + grouping.values.size() > kMaximumFields) {
    return Status::invalid_argument("a grouping of more than " + std::to_string(kMaximumFields) +
                                    " members");
  }
  std::set<std::string> names;
  for (const std::string& field : grouping.by) {
    if (field.ends_with(kEachElement) && std::exchange(spec.each, spec.by.size()))
      return Status::invalid_argument("only one field of a grouping can have [*]");
    ASHLAR_TRY_ASSIGN(SingularPath path, parse_field(without_each(field)));
    spec.by.push_back({std::move(path), field});
    names.insert(field);
  }
  for (const Aggregate& aggregate : grouping.values) {
    ASHLAR_TRY_ASSIGN(spec.values.emplace_back(), AggregateSpec::make(aggregate));
    names.insert(spec.values.back().name);
  }
  if (names.size() != spec.by.size() + spec.values.size()) {
    return Status::invalid_argument("two members of a group have the same name");
  }
  return spec;
}

Result<std::unique_ptr<QueryRun>> GroupingSpec::start(QueryMoment moment, std::string_view prefix,
                                                      std::string_view filter,
                                                      const QueryOptions& options,
                                                      bool distinct) const {
  const QueryOptions plain{.plan = options.plan, .progress = options.progress};
  ASHLAR_TRY_ASSIGN(QuerySpec spec, QuerySpec::make(prefix, filter, plain));
  spec.reads_paths_only = true;
  for (const Field& field : by) spec.read_paths.push_back(field.path);
  for (const AggregateSpec& value : values) {
    if (value.kind != Aggregate::Kind::kCount) spec.read_paths.push_back(value.path);
  }
  spec.distinct = distinct;
  spec.counts_values = !distinct && each && spec.read_paths.size() == 1;
  return QueryRun::start(std::move(spec), std::move(moment));
}

Status Grouper::collect(QueryRun& run) {
  if (run.plan().covered) covered_run_ = &run;
  times_ = run.spec().times;
  for (;;) {
    ASHLAR_TRY_ASSIGN(const bool found, run.next());
    if (!found) return finish();
    ASHLAR_TRY(add(run.row()));
  }
}

Status Grouper::add(const Row& row) {
  for (std::size_t field = 0; field < values_.size(); ++field) {
    if (field != spec_.each) find_value_at(row.document, spec_.by[field].path, &values_[field]);
  }
  if (!spec_.each) return add_to_group(row);
  const JsonValue null;
  std::vector<const JsonValue*> elements;
  visit_path_values(row.document, spec_.by[*spec_.each].path, [&](const JsonValue* value) {
    if (value == nullptr || !value->is_array()) {
      elements.push_back(value != nullptr ? value : &null);
    } else {
      for (const JsonValue& element : value->as_array()) elements.push_back(&element);
    }
    return false;
  });
  const auto is_before = [this](const JsonValue* a, const JsonValue* b) {
    return compare_json(*a, *b, times_) < 0;
  };
  std::ranges::stable_sort(elements, is_before);
  for (std::size_t at = 0; at < elements.size(); ++at) {
    if (at > 0 && !is_before(elements[at - 1], elements[at])) continue;
    ASHLAR_TRY(immediate::check_step(at));
    values_[*spec_.each] = *elements[at];
    ASHLAR_TRY(add_to_group(row));
  }
  return {};
}

Status Grouper::respell(std::string_view key, const SingularPath& path, JsonValue* value) {
  if (covered_run_ == nullptr || !may_be_spelled_otherwise(*value)) return {};
  ASHLAR_TRY_ASSIGN(const JsonValue stored, covered_run_->read_stored(key));
  take_spelling(stored, path, value);
  return {};
}

Status Grouper::respell_extremes(Group* group) {
  for (std::size_t number = 0; number < group->extreme_keys.size(); ++number) {
    if (group->extreme_keys[number].empty()) continue;
    const AggregateSpec& spec = spec_.values[number];
    JsonValue extreme = group->states[number].result(spec);
    ASHLAR_TRY(respell(group->extreme_keys[number], spec.path, &extreme));
    group->states[number].respell_extreme(extreme);
  }
  return {};
}

Status Grouper::add_to_group(const Row& row) {
  is_empty_ = false;
  order_.clear();
  for (const JsonValue& value : values_) append_order_key(value, false, &order_, times_);
  // From an index, the rows of a group come one after the other.
  bool is_new = false;
  if (groups_.empty() || last_->first != order_)
    std::tie(last_, is_new) = groups_.try_emplace(order_);
  Group& group = last_->second;
  if (is_new) {
    JsonValue::Array values = values_;
    for (std::size_t number = 0; number < values.size(); ++number) {
      ASHLAR_TRY(respell(row.key, spec_.by[number].path, &values[number]));
    }
    group.values = to_json(JsonValue::array(std::move(values)));
    group.states.resize(spec_.values.size());
    bytes_ += 128 + order_.size() + group.values.size();
  }
  for (std::size_t number = 0; number < spec_.values.size(); ++number) {
    AggregateState& state = group.states[number];
    bytes_ -= is_new ? 0 : state.bytes();
    if (state.add(spec_.values[number], row.document, row.count, times_) &&
        covered_run_ != nullptr) {
      group.extreme_keys.resize(spec_.values.size());
      bytes_ = bytes_ + row.key.size() - group.extreme_keys[number].size();
      group.extreme_keys[number] = row.key;
    }
    bytes_ += state.bytes();
  }
  return bytes_ < ExternalSorter::kLeastBytes ? Status() : spill();
}

// What is known so far goes to the sorter, where parts of one group meet.
Status Grouper::spill() {
  for (auto& [order, group] : groups_) {
    ASHLAR_TRY(respell_extremes(&group));
    SortRecord record;
    record.order = order;
    append_prefixed(&record.payload, group.values);
    for (const AggregateState& state : group.states) state.encode(&record.payload);
    ASHLAR_TRY(sorter_.add(std::move(record)));
  }
  groups_.clear();
  bytes_ = 0;
  return {};
}

Status Grouper::finish() {
  // One group of no documents, if there is nothing to group by.
  if (is_empty_ && spec_.by.empty()) {
    groups_[""] = {"[]", std::vector<AggregateState>(spec_.values.size())};
  }
  ASHLAR_TRY(spill());
  return sorter_.finish();
}

Result<bool> Grouper::next(JsonValue::Array* values, std::vector<AggregateState>* states) {
  if (!sorter_.valid()) return false;
  const std::string order = sorter_.record().order;
  states->assign(spec_.values.size(), {});
  bool is_first = true;
  while (sorter_.valid() && sorter_.record().order == order) {
    ByteReader reader(sorter_.record().payload);
    const std::string_view text = reader.prefixed();
    std::string_view rest(reader.at(), reader.left());
    if (is_first) {
      ASHLAR_TRY_ASSIGN(JsonValue parsed, parse_json(text));
      if (!parsed.is_array()) return Status::corruption("a temporary file holds no group");
      *values = std::move(parsed.as_array());
      is_first = false;
    }
    for (std::size_t number = 0; number < spec_.values.size(); ++number) {
      ASHLAR_TRY_ASSIGN(const AggregateState state, AggregateState::decode(&rest));
      (*states)[number].merge(spec_.values[number], state);
    }
    ASHLAR_TRY(sorter_.next());
  }
  return true;
}

JsonValue Grouper::to_object(JsonValue::Array values,
                             const std::vector<AggregateState>& states) const {
  JsonValue::Object members;
  for (std::size_t number = 0; number < spec_.by.size(); ++number) {
    members.push_back({spec_.by[number].name, std::move(values[number])});
  }
  for (std::size_t number = 0; number < spec_.values.size(); ++number) {
    members.push_back({spec_.values[number].name, states[number].result(spec_.values[number])});
  }
  return JsonValue::object(std::move(members));
}

}  // namespace ashlar
