// ASH.RANGE, ASH.FIND and the other queries, over all shards. Each shard is read linearizably, but
// at a snapshot of its own.
#include <algorithm>
#include <utility>

#include "cluster/front/command_families.h"
#include "cluster/front/query_rows.h"
#include "commands/data/query_kept_rows.h"
#include "commands/data/query_steps.h"
#include "document/json_text.h"
#include "query/grouping.h"

namespace ashlar::cluster::fan_out_queries {
namespace {

using redis::Call;
namespace steps = redis::query_commands;

// A shard need not sort more rows than a batch can hold.
uint64_t rows_to_take(const Call& call, const steps::Query& query) {
  constexpr uint64_t kMaximumKeptRows = 50'000;
  const uint64_t rows = steps::rows_for_page(call, query);
  return rows == UINT64_MAX ? kMaximumKeptRows : rows;
}

// A page of keys and values.
Status reply_entries(const ClusterView& view, const Call& call, const steps::Query& query,
                     const SlotRange& slots) {
  if (steps::has_kept_page(call, query)) return steps::reply_kept_page(call, query);
  const QueryOptions& options = query.query;
  uint64_t skip = options.after.empty() ? options.skip : 0;
  QueryRows rows(&view, &call,
                 {command_for_shards(call, options), slots, options.after,
                  rows_to_read(skip, rows_to_take(call, query)), !options.sort.empty(),
                  !options.collation.empty()});
  ASHLAR_TRY(rows.start());
  std::string token;
  const auto next = [&](Entry* entry) -> Result<bool> {
    for (;; --skip) {
      ASHLAR_TRY_ASSIGN(const auto row, rows.peek());
      if (!row) return false;
      rows.pop();
      if (skip == 0) {
        *entry = {row->first, row->second};
        token = row->token;
        return true;
      }
      ASHLAR_TRY(call.allowance().spend());
    }
  };
  return steps::reply_page(call, query, {next, [&] { return token; }, rows.is_complete()});
}

Status range(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const steps::RangeQuery query, steps::parse_range(call.args));
  const SlotRange slots = slots_of_prefix(call.command.keys[0].find_prefix(call.args).value_or(""));
  const auto has_key = [&](std::string_view from, std::string_view to) -> Result<bool> {
    const Words count{"ASH.RANGE", std::string(from), std::string(to), "COUNTONLY", "LIMIT", "1"};
    ASHLAR_TRY_ASSIGN(const auto answers, FanOut(&view, &call).read({slots}, count));
    return sum_of_numbers(answers) > 0;
  };
  ASHLAR_TRY(steps::check_range_query(call.args, query, has_key));
  if (!query.counts_only) return reply_entries(view, call, steps::Query{query}, slots);
  ASHLAR_TRY_ASSIGN(const auto answers,
                    FanOut(&view, &call).read({slots}, with_arguments({}, call.args)));
  const auto keys = static_cast<uint64_t>(sum_of_numbers(answers));
  call.reply.integer(static_cast<int64_t>(std::min(keys, query.query.limit)));
  return {};
}

Status find(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const steps::Query query, checked_query(view, call));
  return reply_entries(view, call, query, slots_of_prefix(query.prefix));
}

// Passes the rows that have the position of `row`, which is the next one, and returns the group
// that they form. Without a grouping it returns the row's distinct value.
Result<std::string> take_result(QueryRows& rows, QueryRows::Row row, const GroupingSpec* grouping) {
  const std::string position(row.position);
  std::string json(row.first);
  std::vector<AggregateState> states(grouping == nullptr ? 0 : grouping->values.size());
  while (true) {
    for (std::size_t at = 0; at < states.size(); ++at) {
      ASHLAR_TRY_ASSIGN(const AggregateState part, AggregateState::decode(&row.second));
      states[at].merge(grouping->values[at], part);
    }
    rows.pop();
    ASHLAR_TRY_ASSIGN(const auto next, rows.peek());
    if (!next || next->position != position) break;
    row = *next;
  }
  if (grouping == nullptr) return json;
  ASHLAR_TRY_ASSIGN(JsonValue values, parse_json(json));
  if (!values.is_array() || values.as_array().size() != grouping->by.size())
    return unexpected_reply();
  JsonValue::Object members;
  for (std::size_t at = 0; at < grouping->by.size(); ++at) {
    members.push_back({grouping->by[at].name, std::move(values.as_array()[at])});
  }
  for (std::size_t at = 0; at < states.size(); ++at) {
    members.push_back({grouping->values[at].name, states[at].result(grouping->values[at])});
  }
  return to_json(JsonValue::object(std::move(members)));
}

Status reply_results(const ClusterView& view, const Call& call, const steps::Query& query,
                     const GroupingSpec* grouping) {
  if (steps::has_kept_page(call, query)) return steps::reply_kept_page(call, query);
  // take_result() looks one row ahead.
  QueryRows rows(&view, &call,
                 {with_arguments({}, call.args), slots_of_prefix(query.prefix), query.query.after,
                  rows_to_read(1, rows_to_take(call, query)), true});
  ASHLAR_TRY(rows.start());
  std::string token;
  std::string json;
  const auto next = [&](Entry* entry) -> Result<bool> {
    ASHLAR_TRY_ASSIGN(const auto row, rows.peek());
    if (!row) return false;
    token = row->token;
    ASHLAR_TRY_ASSIGN(json, take_result(rows, *row, grouping));
    entry->value = json;
    return true;
  };
  return steps::reply_page(call, query, {next, [&] { return token; }, rows.is_complete()});
}

Status group(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const steps::Query query, checked_query(view, call));
  ASHLAR_TRY_ASSIGN(const GroupingSpec grouping, GroupingSpec::make(query.grouping));
  return reply_results(view, call, query, &grouping);
}

Status distinct(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const steps::Query query, checked_query(view, call));
  return reply_results(view, call, query, nullptr);
}

// Runs the command on every shard without SKIP, and with a LIMIT that includes the skipped rows.
// Of two equal clauses the later one counts.
Result<std::vector<FanOut::Answer>> read_unskipped(const ClusterView& view, const Call& call,
                                                   const steps::Query& query) {
  Words words = command_for_shards(call, query.query);
  if (query.query.skip != 0) {
    words.insert(words.end(), {"SKIP", "0", "LIMIT",
                               std::to_string(rows_to_read(query.query.skip, query.query.limit))});
  }
  if (query.kind == steps::QueryKind::kExplain) words = with_visible_keys(call, std::move(words));
  return FanOut(&view, &call).read({slots_of_prefix(query.prefix)}, words);
}

uint64_t after_skip_and_limit(uint64_t rows, const QueryOptions& options) {
  return std::min(rows - std::min(rows, options.skip), options.limit);
}

Status count(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const steps::Query query, checked_query(view, call));
  ASHLAR_TRY_ASSIGN(const auto answers, read_unskipped(view, call, query));
  const auto matches = static_cast<uint64_t>(sum_of_numbers(answers));
  call.reply.integer(static_cast<int64_t>(after_skip_and_limit(matches, query.query)));
  return {};
}

// Adds the numbers of `part` to those of `sum`, in objects too. Members that `sum` lacks are
// copied. Recursion is bounded by kMaximumJsonDepth.
void add_counts(const JsonValue& part, JsonValue* sum) {  // NOLINT(misc-no-recursion)
  if (part.kind() == JsonValue::Kind::kInt && sum->kind() == JsonValue::Kind::kInt)
    *sum = JsonValue::unsigned_integer(static_cast<uint64_t>(sum->as_int()) +
                                       static_cast<uint64_t>(part.as_int()));
  if (!part.is_object() || !sum->is_object()) return;
  for (const auto& [name, value] : part.as_object()) {
    if (JsonValue* const known = sum->find(name)) {
      add_counts(value, known);
    } else {
      sum->as_object().push_back({name, value});
    }
  }
}

// The first shard's explanation with the totals of all, and each shard's own under "shards".
Result<std::string> join_explanations(const std::vector<FanOut::Answer>& answers,
                                      const QueryOptions& options) {
  JsonValue::Array shards;
  JsonValue whole = JsonValue::object();
  for (const FanOut::Answer& answer : answers) {
    ASHLAR_TRY_ASSIGN(JsonValue shard, parse_json(answer.reply.text));
    if (!shard.is_object()) return unexpected_reply();
    add_counts(shard, &whole);
    shard.as_object().push_back({"shard", JsonValue::unsigned_integer(answer.group)});
    shards.push_back(std::move(shard));
  }
  JsonValue* const rows = whole.find("rows");
  if (rows == nullptr || rows->kind() != JsonValue::Kind::kInt) return unexpected_reply();
  *rows = JsonValue::unsigned_integer(
      after_skip_and_limit(static_cast<uint64_t>(rows->as_int()), options));
  // The shards' plans may differ, so their steps have no sum.
  if (const JsonValue* const root = shards.front().find("root")) *whole.find("root") = *root;
  whole.as_object().push_back({"shards", JsonValue::array(std::move(shards))});
  return to_json(whole);
}

Status explain(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const steps::Query query, checked_query(view, call));
  ASHLAR_TRY_ASSIGN(const auto answers, read_unskipped(view, call, query));
  if (query.as_json) {
    ASHLAR_TRY_ASSIGN(const std::string json, join_explanations(answers, query.query));
    call.reply.bulk(json);
    return {};
  }
  std::string text;
  for (const FanOut::Answer& answer : answers) {
    text += "shard " + std::to_string(answer.group) + ", slots " + answer.slots.to_string() + "\n" +
            answer.reply.text;
  }
  call.reply.verbatim(text);
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::fan_out_queries

namespace ashlar::cluster {

Result<redis::query_commands::Query> checked_query(const ClusterView& view,
                                                   const redis::Call& call) {
  ASHLAR_TRY_ASSIGN(auto query, redis::query_commands::parse_query(call.args));
  ASHLAR_TRY(redis::query_commands::check_query(query, FanOut(&view, &call).probe()));
  return query;
}

void add_fan_out_queries(redis::CommandTable* table) {
  namespace run = fan_out_queries;
  table->handlers_of(ClusterRole::kRange).coordinator = with_view(run::range);
  table->handlers_of(ClusterRole::kFind).coordinator = with_view(run::find);
  table->handlers_of(ClusterRole::kCount).coordinator = with_view(run::count);
  table->handlers_of(ClusterRole::kGroup).coordinator = with_view(run::group);
  table->handlers_of(ClusterRole::kDistinct).coordinator = with_view(run::distinct);
  table->handlers_of(ClusterRole::kExplain).coordinator = with_view(run::explain);
}

}  // namespace ashlar::cluster
