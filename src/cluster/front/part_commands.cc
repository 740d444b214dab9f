// ASH.PART: one shard's share of a command that spans shards. Only nodes send it.
#include "cluster/front/part_commands.h"

#include <memory>
#include <utility>

#include "api/database_internals.h"
#include "base/hash.h"
#include "cluster/commit/query_trace.h"
#include "cluster/front/command_families.h"
#include "commands/data/query_steps.h"
#include "commands/data/store_moment.h"
#include "document/json_order.h"
#include "document/json_text.h"
#include "index/stored_document.h"
#include "query/grouping.h"
#include "query/limited_matcher.h"
#include "query/query_calls.h"
#include "query/query_cursor.h"
#include "resp/reply_parser.h"
#include "server/run/client.h"

namespace ashlar::cluster::part_commands {
namespace {

using redis::Call;
namespace steps = redis::query_commands;

// Writes the batch that `src/cluster/front/query_rows.h` describes.
class BatchWriter {
 public:
  BatchWriter(const Call& call, uint64_t most_rows, std::size_t most_bytes)
      : call_(call), most_rows_(most_rows), most_bytes_(most_bytes) {
    call.reply.array(5);
    start_ = call.reply.position();
  }

  uint64_t most_rows() const { return most_rows_; }
  // Its size is what the coordinator needs to hold it.
  bool is_full() const {
    const std::size_t bytes =
        call_.reply.position() - start_ + rows_ * 4 * sizeof(redis::ReplyValue);
    return rows_ > 0 && (rows_ >= most_rows_ || bytes >= most_bytes_);
  }
  Status add(std::string_view position, std::string_view token, std::string_view first,
             std::string_view second) {
    for (const std::string_view item : {position, token, first, second}) call_.reply.bulk(item);
    ++rows_;
    return call_.keep_going();
  }
  void finish() const {
    const bool has_more = is_full();
    call_.reply.insert_array(start_, 4 * rows_);
    call_.reply.integer(has_more ? 1 : 0);
    call_.reply.bulk(plan);
    call_.reply.bulk(order);
    call_.reply.integer(is_descending ? 1 : 0);
  }

  std::string plan;
  std::string order;
  bool is_descending = false;

  // For rows that follow no index.
  void set_order(TimeOrder times) { order = times == TimeOrder::kInstant ? "instants" : ""; }

 private:
  const Call& call_;
  const uint64_t most_rows_;
  const std::size_t most_bytes_;
  std::size_t start_ = 0;
  uint64_t rows_ = 0;
};

// The rows of all shards must be in one order, and release 0.6.0 knows only that of text.
TimeOrder times_of(const Call& call) {
  const bool is_mixed = view_of(call).context.directory.topology()->has_older_node();
  return is_mixed ? TimeOrder::kText : TimeOrder::kInstant;
}

QueryMoment moment_of(const Call& call) {
  QueryMoment moment = redis::query_moment_of(call.store);
  if (QueryTrace* const trace = route_of(call).running.trace)
    moment.reads = trace->wrap(std::move(moment.reads));
  moment.times = times_of(call);
  return moment;
}

Status range_rows(const Call& call, const steps::RangeQuery& range, BatchWriter& batch) {
  batch.is_descending = range.reverse;
  return steps::scan_range(call, range,
                           [&](std::string_view key, std::string_view value) -> Result<bool> {
                             ASHLAR_TRY(batch.add(key, steps::range_token(range, key), key,
                                                  range.query.keys_only ? "" : value));
                             return !batch.is_full();
                           });
}

// The step that reads the index whose order the plan follows; null if it follows none.
const PlanNode* ordering_step(const Plan& plan) {
  if (plan.order != RowOrder::kByIndex) return nullptr;
  const PlanNode* node = plan.root.get();
  while (node->kind != PlanNode::Kind::kIndexScan) node = node->children.front().get();
  return node;
}

// The bounds belong to the order: they decide at which of its entries a document is found.
std::string describe_order(const Plan& plan, const PlanNode& step) {
  std::string bounds;
  for (const IndexBounds& each : step.access->bounds) {
    append_prefixed(&bounds, each.from);
    append_prefixed(&bounds, each.to);
  }
  std::string order = plan.name;
  for (const uint64_t number : {plan.index, uint64_t{hash_key(bounds)},
                                uint64_t{step.order.merged_fields}, uint64_t{step.order.reverse}}) {
    append_fixed<uint64_t>(&order, number);
  }
  return order;
}

Status document_rows(const Call& call, steps::Query& query, BatchWriter& batch) {
  ASHLAR_TRY_ASSIGN(QuerySpec spec, QuerySpec::make(query.prefix, query.filter, query.query));
  // A coordinator of release 0.6.0 would merge these rows with those of shards that misread the
  // sort.
  if (lacks_sort_guard(query.query))
    return redis::command_error("ERR this sort needs Ashlar 0.7.0 on every node");
  // The coordinator's plan fixes only the order, so unlike the user's it may fall back.
  if (!call.args[5].empty()) spec.forced_plan = call.args[5];
  spec.skip = 0;
  spec.limit = batch.most_rows();
  if (!query.has_limit()) spec.page_rows = 0;  // as for one server's page
  ASHLAR_TRY_ASSIGN(auto started, QueryRun::start(std::move(spec), moment_of(call)));
  const QueryRun& run = *started;
  const PlanNode* const step = ordering_step(run.plan());
  if (step != nullptr) {
    batch.plan = run.plan().name;
    batch.order = describe_order(run.plan(), *step);
    batch.is_descending = step->order.reverse && !step->order.orders_ties;
  } else if (run.plan().order == RowOrder::kSorted) {
    batch.set_order(run.spec().times);
  }
  QueryCursor cursor(std::move(started));
  for (; cursor.valid(); cursor.next()) {
    ASHLAR_TRY_ASSIGN(const std::string position,
                      position_of_row(run.row().order, run.row().key, step));
    ASHLAR_TRY(batch.add(position, cursor.resume_token(), run.row().key, cursor.entry().value));
    if (batch.is_full()) break;
  }
  return cursor.status();
}

// Of groups and distinct values, which the shard computes from the start for every batch.
Result<std::optional<std::string>> passed_position(const steps::Query& query, char kind) {
  if (query.query.after.empty()) return std::optional<std::string>();
  ASHLAR_TRY_ASSIGN(std::string position, steps::decode_token(kind, query.query.after));
  return std::optional(std::move(position));
}

Status distinct_rows(const Call& call, steps::Query& query, BatchWriter& batch) {
  QueryMoment moment = moment_of(call);
  const steps::ResultTokens tokens(false, query.query.after, moment.times);
  moment.times = tokens.times;
  batch.set_order(tokens.times);
  ASHLAR_TRY_ASSIGN(const auto passed, passed_position(query, tokens.kind));
  const JsonRange values =
      distinct_values(std::move(moment), query.prefix, query.operand, query.filter,
                      {.plan = query.query.plan, .progress = query.query.progress});
  for (const std::string_view json : values) {
    ASHLAR_TRY(call.allowance().spend());
    ASHLAR_TRY_ASSIGN(const std::string position,
                      steps::position_of(json, std::nullopt, tokens.times));
    if (passed && position <= *passed) continue;
    ASHLAR_TRY(batch.add(position, steps::encode_token(tokens.kind, position), json, {}));
    if (batch.is_full()) break;
  }
  return values.status();
}

// With the states of the aggregates, since their results cannot be combined.
Status group_rows(const Call& call, steps::Query& query, BatchWriter& batch) {
  QueryMoment moment = moment_of(call);
  const steps::ResultTokens tokens(true, query.query.after, moment.times);
  moment.times = tokens.times;
  batch.set_order(tokens.times);
  ASHLAR_TRY_ASSIGN(const auto passed, passed_position(query, tokens.kind));
  ASHLAR_TRY_ASSIGN(const GroupingSpec grouping, GroupingSpec::make(query.grouping));
  Grouper grouper(call.store.transaction().engine(), grouping);
  ASHLAR_TRY_ASSIGN(const auto run,
                    grouping.start(std::move(moment), query.prefix, query.filter,
                                   {.plan = query.query.plan, .progress = query.query.progress}));
  ASHLAR_TRY(grouper.collect(*run));
  while (!batch.is_full()) {
    ASHLAR_TRY(call.allowance().spend());
    JsonValue::Array values;
    std::vector<AggregateState> states;
    ASHLAR_TRY_ASSIGN(const bool found, grouper.next(&values, &states));
    if (!found) break;
    std::string position;
    for (const JsonValue& value : values) append_order_key(value, false, &position, tokens.times);
    if (passed && position <= *passed) continue;
    std::string encoded;
    for (const AggregateState& state : states) state.encode(&encoded);
    ASHLAR_TRY(batch.add(position, steps::encode_token(tokens.kind, position),
                         to_json(JsonValue::array(std::move(values))), encoded));
  }
  return {};
}

// count, bytes, after, plan, a command
Status rows(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t most_rows, redis::integer_argument(call.args[2], 1, INT64_MAX));
  ASHLAR_TRY_ASSIGN(const int64_t most_bytes, redis::count_argument(call.args[3]));
  const redis::Arguments command = unwrap_part(call.command, call.args);
  BatchWriter batch(call, static_cast<uint64_t>(most_rows),
                    std::min(static_cast<std::size_t>(most_bytes), call.reply.remaining() / 2));
  if (!steps::is_query(command)) {
    ASHLAR_TRY_ASSIGN(steps::RangeQuery range, steps::parse_range(command));
    range.query.after = call.args[4];
    ASHLAR_TRY(range_rows(call, range, batch));
  } else {
    ASHLAR_TRY_ASSIGN(steps::Query query, steps::parse_query(command));
    query.query.after = call.args[4];
    using enum steps::QueryKind;
    // The rows of a change are the keys of its matches.
    if (query.kind == kUpdate || query.kind == kDelete) query.query.keys_only = true;
    const auto write = query.kind == kGroup      ? group_rows
                       : query.kind == kDistinct ? distinct_rows
                                                 : document_rows;
    ASHLAR_TRY(steps::run_query(call, query, [&] { return write(call, query, batch); }));
  }
  batch.finish();
  return {};
}

Result<bool> still_matches(const Call& call, std::string_view key, const WantedParts& wanted,
                           LimitedMatcher& matcher) {
  redis::Object object;
  ASHLAR_TRY(call.store.load({0, key}, &object));
  if (object.type != redis::KeyType::kString) return false;
  JsonValue document;
  ASHLAR_TRY_ASSIGN(const bool is_document, parse_document(object.value, wanted, &document));
  if (!is_document) return false;
  return matcher.matches(key, document, object.value.size());
}

// Keys, each with its length; ASH.UPDATE or ASH.DELETE. Changes those that match its filter.
Status change(Call& call) {
  ASHLAR_TRY_ASSIGN(const steps::Query query,
                    steps::parse_query(unwrap_part(call.command, call.args)));
  ASHLAR_TRY_ASSIGN(const QuerySpec spec, QuerySpec::make(query.prefix, query.filter, {}));
  std::optional<JsonUpdate> update;
  if (query.kind == steps::QueryKind::kUpdate) {
    ASHLAR_TRY_ASSIGN(update, steps::parse_query_update(call, query));
  }
  const WantedParts wanted = spec.wanted_parts();
  LimitedMatcher matcher(spec.filter);
  int64_t changed = 0;
  for (ByteReader keys(call.args[2]); keys.left() > 0;) {
    const std::string_view key = keys.prefixed();
    if (!keys.ok()) return redis::syntax_error();
    ASHLAR_TRY_ASSIGN(const bool is_match, still_matches(call, key, wanted, matcher));
    if (!is_match) continue;
    if (update) {
      ASHLAR_TRY_ASSIGN(const std::string json,
                        steps::update_document(call.store, {0, key}, *update));
      if (query.wants_document) return steps::reply_document(call, key, json);
    } else {
      ASHLAR_TRY(call.store.erase({0, key}));
    }
    ++changed;
  }
  call.reply.integer(changed);
  return {};
}

// slot, and for a list of keys instead of their number, the most to list
Status slot_keys(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t slot, redis::integer_argument(call.args[2]));
  const bool lists = call.args.size() > 3;
  ASHLAR_TRY_ASSIGN(const int64_t most, lists ? redis::count_argument(call.args[3]) : INT64_MAX);
  const std::size_t start = call.reply.position();
  int64_t count = 0;
  ASHLAR_TRY(call.store.for_each_key(0, {}, {}, [&](std::string_view name) -> Result<bool> {
    if (count == most) return false;
    if (slot_of(name) != slot) return true;
    ++count;
    if (lists) call.reply.bulk(name);
    ASHLAR_TRY(call.keep_going());
    return true;
  }));
  lists ? call.reply.insert_array(start, static_cast<std::size_t>(count))
        : call.reply.integer(count);
  return {};
}

// An encoded KeyFilter, and a command that only reads.
Status visible(const ClusterView& view, Call& call) {
  const redis::KeyFilter filter = redis::KeyFilter::decode(call.args[2]);
  const redis::Arguments arguments = unwrap_part(call.command, call.args);
  const redis::Command* const command = view.context.server.commands->resolve(arguments);
  if (command == nullptr || !command->accepts_count(arguments.size()) ||
      !command->has(redis::kRead) || command->has(redis::kWrite | redis::kNoScript)) {
    return redis::syntax_error();
  }
  Call inner{*command,     arguments,    call.reply, call.store, call.database,
             call.session, call.effects, nullptr,    &filter};
  return command->handler(inner);
}

Status traced_count(const Call& call) {
  ASHLAR_TRY_ASSIGN(steps::Query query, steps::parse_query(call.args));
  return steps::run_query(call, query, [&]() -> Status {
    ASHLAR_TRY_ASSIGN(const uint64_t count,
                      count_documents(moment_of(call), query.prefix, query.filter, query.query));
    call.reply.integer(static_cast<int64_t>(count));
    return {};
  });
}

// A command that only reads. Replies with its reply and its trace, which is empty unless the
// command has read through moment_of().
Status trace(const ClusterView& view, Call& call) {
  const redis::Arguments arguments = call.args.subspan(2);
  const redis::Command* const command = view.context.server.commands->resolve(arguments);
  if (command == nullptr || command == &call.command || !command->accepts_count(arguments.size()) ||
      !command->has(redis::kRead) || command->has(redis::kWrite))
    return redis::syntax_error();
  Call inner{*command,      arguments,    call.reply,   call.store,
             call.database, call.session, call.effects, nullptr};
  QueryTrace reads;
  call.reply.array(2);
  route_of(call).running.trace = &reads;
  const Status status =
      command->name == "ash.count" ? traced_count(inner) : command->handler(inner);
  route_of(call).running.trace = nullptr;
  ASHLAR_TRY(status);
  call.reply.bulk(reads.encode());
  return {};
}

// The name of an index. ASH.INDEX LIST has the message of a failed build, but not its kind.
Status index_failure(Call& call) {
  const Database& database = redis::client_of(call).shard->database();
  const auto indexes = DatabaseInternals::indexes(database).shared_set();
  const ListedIndex* const index = indexes->find(call.args[2]);
  if (index != nullptr && index->state == IndexState::kFailed) {
    return {index->failure, index->message};
  }
  call.reply.ok();
  return {};
}

Status ready(Call& call) {
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::part_commands

namespace ashlar::cluster {

redis::Arguments unwrap_part(const redis::Command& command, redis::Arguments arguments) {
  if (command.name == "ash.part|ready") return {};
  if (command.name == "ash.part|rows") return arguments.subspan(6);
  if (command.name == "ash.part|change" || command.name == "ash.part|visible")
    return arguments.subspan(3);
  return arguments;
}

void add_part_commands(redis::CommandTable* table) {
  namespace run = part_commands;
  using redis::kNoKeys;
  constexpr redis::CommandFlags kPart =
      redis::kPeersOnly | redis::kAdmin | redis::kNoMulti | redis::kNoScript;
  constexpr redis::CommandFlags kScan = kPart | redis::kRead | redis::kSlow;
  table->add(
      "cluster",
      {{"ash.part|rows", -7, kScan | redis::kQuery, "@ashlar", kNoKeys, run::rows,
        "Internal: returns a batch of a query's rows."},
       {"ash.part|change", -6, kPart | redis::kWrite | redis::kSlow | redis::kQuery, "@ashlar",
        kNoKeys, run::change, "Internal: updates or deletes chosen documents."},
       {"ash.part|slot", -3, kScan, "@ashlar", kNoKeys, run::slot_keys,
        "Internal: counts or lists the keys of a slot."},
       {"ash.part|visible", -4, kScan, "@ashlar", kNoKeys, with_view(run::visible),
        "Internal: runs a read on the keys that a user may see."},
       {"ash.part|trace", -3, kScan | redis::kQuery, "@ashlar", kNoKeys, with_view(run::trace),
        "Internal: runs a query, and also returns the ranges that it has read."},
       {"ash.part|failure", 3, kScan, "@ashlar", kNoKeys, run::index_failure,
        "Internal: repeats the error of a failed index build."},
       {"ash.part|ready", 2, kPart | redis::kRead, "@ashlar", kNoKeys, run::ready,
        "Internal: checks that the shard is served."}});
}

}  // namespace ashlar::cluster
