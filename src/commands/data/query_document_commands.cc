// ASH.FIND and its relatives: queries over the JSON documents of database 0.
#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "commands/core/probes.h"
#include "commands/core/session.h"
#include "commands/data/query_commands.h"
#include "commands/data/query_kept_rows.h"
#include "commands/data/query_page.h"
#include "commands/data/query_steps.h"
#include "commands/data/store_moment.h"
#include "document/json_order.h"
#include "document/json_text.h"
#include "query/grouping.h"
#include "query/listed_keys.h"
#include "query/query_calls.h"
#include "query/query_range_filter.h"
#include "query/update_text.h"
#include "query/upsert.h"

namespace ashlar::redis::query_commands {
namespace {

// Reading and filtering a document takes about a microsecond.
constexpr uint64_t kStepsPerRow = 8;

constexpr uint32_t kChoiceClauses = kSortBy | kSkip | kLimit | kPlan;
constexpr uint32_t kFindClauses = kChoiceClauses | kSelect | kKeysOnly | kAfter;

// The command's arguments are a prefix, a filter, `operands` more, and then clauses.
struct QuerySyntax : Syntax {
  std::size_t operands = 0;
  bool needs_filter = false;
};
constexpr QuerySyntax kFindSyntax{
    {kFindClauses | kLastToken | kRowTokens | kStopped,
     "ASH.FIND prefix [filter [SORTBY field [ASC|DESC]]... [COLLATION locale] [FIELD field]... "
     "[WITHOUT field]... "
     "[KEYSONLY] [SKIP count] [LIMIT count] [AFTER token] [LASTTOKEN] [TOKENS] [STOPPED] [PLAN "
     "plan]]"}};
constexpr QuerySyntax kExplainSyntax{
    {kFindClauses | kAsJson, "ASH.EXPLAIN prefix [filter [JSON] [option of ASH.FIND]...]"}};
constexpr QuerySyntax kCountSyntax{
    {kSkip | kLimit | kPlan, "ASH.COUNT prefix [filter [SKIP count] [LIMIT count] [PLAN plan]]"}};
constexpr QuerySyntax kGroupSyntax{
    {kGroupBy | kAggregate | kLimit | kAfter | kPlan,
     "ASH.GROUP prefix [filter [BY field]... [COUNT [AS name]] [SUM|AVG|MIN|MAX field [AS "
     "name]]... [LIMIT count] [AFTER token] [PLAN plan]]"}};
constexpr QuerySyntax kDistinctSyntax{
    {kLimit | kAfter | kPlan,
     "ASH.DISTINCT prefix filter field [LIMIT count] [AFTER token] [PLAN plan]"},
    1,
    true};
constexpr QuerySyntax kCountBySyntax{
    {kLimit | kAfter | kPlan,
     "ASH.COUNTBY prefix filter field [LIMIT count] [AFTER token] [PLAN plan]"},
    1,
    true};
constexpr QuerySyntax kUpdateSyntax{
    {kChoiceClauses | kUpsert | kReturning,
     "ASH.UPDATE prefix filter update [UPSERT [KEY key]] [SORTBY field [ASC|DESC]]... [COLLATION "
     "locale] [SKIP count] [LIMIT count] "
     "[RETURNING] [PLAN plan]"},
    1,
    true};
constexpr QuerySyntax kDeleteSyntax{
    {kChoiceClauses,
     "ASH.DELETE prefix filter [SORTBY field [ASC|DESC]]... [COLLATION locale] [SKIP "
     "count] [LIMIT count] [PLAN plan]"},
    0,
    true};

using QueryHandler = Status (*)(const Call& call, Query& query);

QueryMoment moment_of(const Call& call) {
  return query_moment_of(call.store);
}

Status reply_count(const Call& call, const Result<uint64_t>& count) {
  if (count.ok()) call.reply.integer(static_cast<int64_t>(*count));
  return count.status();
}

// Stays on a row until the next one is asked for, so that a transaction has read no further.
template <typename Range>
Result<bool> step_through(const Range& range, bool* has_begun) {
  if (std::exchange(*has_begun, true)) ++range.begin();
  ASHLAR_TRY(range.status());
  return range.begin() != range.end();
}

Status find_page(const Call& call, Query& query) {
  QueryOptions options = query.query;
  options.limit = rows_for_page(call, query);
  // The first page has skipped them, so that a client can repeat its command with AFTER.
  if (!options.after.empty()) options.skip = 0;
  const DocumentRange found = find_documents(moment_of(call), query.prefix, query.filter, options);
  bool has_begun = false;
  const auto next = [&](Entry* row) {
    Result<bool> has_row = step_through(found, &has_begun);
    if (has_row.value_or(false)) *row = *found.begin();
    return has_row;
  };
  return reply_page(call, query, {next, [&] { return found.resume_token(); }});
}

Result<std::vector<std::string>> find_matching_keys(const Call& call, Query& query) {
  if (!call.store.is_local()) {
    ASHLAR_TRY_ASSIGN(auto chosen, call.session.guard->find_matches(call));
    // If a shard's clock lags, its choice may have expired here, and the scan below has to choose.
    bool is_usable = true;
    if (query.wants_document && !chosen.empty()) {
      Object first;
      ASHLAR_TRY(call.store.load({0, chosen.front()}, &first));
      is_usable = first.exists();
    }
    if (is_usable) return chosen;
  }
  query.query.keys_only = true;
  const FilteredReads filtered(call.store.transaction(), query.filter);
  const DocumentRange found =
      find_documents(moment_of(call), query.prefix, query.filter, query.query);
  std::vector<std::string> keys;
  for (const Entry& entry : found) {
    ASHLAR_TRY(call.allowance().charge(2 * sizeof(std::string) + entry.key.size()));
    keys.emplace_back(entry.key);
  }
  ASHLAR_TRY(found.status());
  return keys;
}

// All of them before the first write, which could otherwise move a document ahead of the search.
Result<std::vector<std::string>> matching_keys(const Call& call, Query& query) {
  ASHLAR_TRY_ASSIGN(std::vector<std::string> keys, find_matching_keys(call, query));
  if (!query.has_limit()) return keys;
  for (const std::string& key : keys) note_row(call, ExpiringReads::kLimitedScan, key);
  return keys;
}

Status count_matches(const Call& call, Query& query) {
  if (query.has_limit() && call.store.expiring_reads().is_enabled()) {
    ASHLAR_TRY_ASSIGN(const std::vector<std::string> keys, matching_keys(call, query));
    return reply_count(call, keys.size());
  }
  return reply_count(call,
                     count_documents(moment_of(call), query.prefix, query.filter, query.query));
}

// An explanation counts index entries, which would tell the values of keys outside the prefix.
Status check_explained_indexes(const Call& call, const Query& query, const QueryMoment& moment) {
  const KeyFilter filter = call.visible_keys();
  for (const auto& index : moment.indexes) {
    const std::string& prefix = index->options().prefix;
    if (query.prefix.starts_with(prefix) && !filter.shows_prefix(prefix)) {
      return command_error(
          "NOPERM this user has no permissions to access all keys of an index over this prefix");
    }
  }
  return {};
}

Status explain(const Call& call, Query& query) {
  QueryMoment moment = moment_of(call);
  ASHLAR_TRY(check_explained_indexes(call, query, moment));
  ASHLAR_TRY_ASSIGN(const Explanation explanation,
                    explain_query(std::move(moment), query.prefix, query.filter, query.query));
  query.as_json ? call.reply.bulk(explanation.json) : call.reply.verbatim(explanation.text);
  return {};
}

// --- Groups and distinct values ---

// The query engine has no tokens for these, so a page that was not kept runs the query and passes
// the results up to the token's. `start` is given options without a limit, which would count
// documents.
template <typename Start>
Status reply_results(const Call& call, const Query& query, std::optional<std::size_t> members,
                     const Start& start) {
  const ResultTokens tokens(members.has_value(), query.query.after, TimeOrder::kInstant);
  std::string last;
  bool is_passing = !query.query.after.empty();
  if (is_passing) {
    ASHLAR_TRY_ASSIGN(last, decode_token(tokens.kind, query.query.after));
  }
  QueryMoment moment = moment_of(call);
  moment.times = tokens.times;
  const JsonRange results =
      start(std::move(moment), {.plan = query.query.plan, .progress = query.query.progress});
  bool has_begun = false;
  const auto next = [&](Entry* row) -> Result<bool> {
    while (true) {
      ASHLAR_TRY_ASSIGN(const bool has_row, step_through(results, &has_begun));
      if (!has_row) return false;
      row->value = *results.begin();
      if (is_passing) {
        ASHLAR_TRY(call.allowance().spend(kStepsPerRow));
        ASHLAR_TRY_ASSIGN(const std::string position,
                          position_of(row->value, members, tokens.times));
        is_passing = position <= last;
      }
      if (!is_passing) return true;
    }
  };
  const auto token = [&]() -> Result<std::string> {
    ASHLAR_TRY_ASSIGN(const std::string position,
                      position_of(*results.begin(), members, tokens.times));
    return encode_token(tokens.kind, position);
  };
  return reply_page(call, query, {next, token});
}

Status group_page(const Call& call, Query& query) {
  return reply_results(call, query, query.grouping.by.size(),
                       [&](QueryMoment moment, const QueryOptions& options) {
                         return group_documents(std::move(moment), query.prefix, query.grouping,
                                                query.filter, options);
                       });
}

Status distinct_page(const Call& call, Query& query) {
  return reply_results(call, query, std::nullopt,
                       [&](QueryMoment moment, const QueryOptions& options) {
                         return distinct_values(std::move(moment), query.prefix, query.operand,
                                                query.filter, options);
                       });
}

// --- Changes ---

// Replies with the number of documents written, and the inserted key or null.
Status finish_upsert(const Call& call, const Query& query, const JsonUpdate& update,
                     std::size_t matches) {
  UpsertedDocument document;
  if (matches == 0) {
    ASHLAR_TRY_ASSIGN(document, compose_upsert(call.store.transaction().engine().env(),
                                               query.prefix, query.filter, update, query.query));
    ASHLAR_TRY_ASSIGN(const bool is_taken, call.store.exists({0, document.key}));
    if (is_taken) return upsert_key_exists(document.key);
    ASHLAR_TRY(call.store.put_string({0, document.key}, document.json));
    if (query.wants_document) return reply_document(call, document.key, document.json);
  }
  call.reply.array(2);
  call.reply.integer(matches == 0 ? 1 : static_cast<int64_t>(matches));
  matches == 0 ? call.reply.bulk(document.key) : call.reply.null();
  return {};
}

// update_documents() limits only the size of the commit, in which a value of 1 MiB or more takes no
// space. Writing through the store also limits the memory, and can be cancelled.
Status update_matches(const Call& call, Query& query) {
  ASHLAR_TRY_ASSIGN(const JsonUpdate update, parse_query_update(call, query));
  ASHLAR_TRY_ASSIGN(const std::vector<std::string> keys, matching_keys(call, query));
  ReadAhead ahead(keys.size(), [&](std::size_t i) { call.store.probe({0, keys[i]}, true); });
  for (const std::string& key : keys) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const std::string json, update_document(call.store, {0, key}, update));
    if (query.wants_document && !json.empty()) return reply_document(call, key, json);
  }
  if (query.wants_document) {
    if (query.query.upsert) return finish_upsert(call, query, update, 0);
    call.reply.null();
    return {};
  }
  return query.query.upsert ? finish_upsert(call, query, update, keys.size())
                            : reply_count(call, keys.size());
}

Status delete_matches(const Call& call, Query& query) {
  if (call.store.is_whole()) {
    return reply_count(
        call, delete_documents(call.store.transaction(), query.prefix, query.filter, query.query));
  }
  ASHLAR_TRY_ASSIGN(const std::vector<std::string> keys, matching_keys(call, query));
  for (const std::string& key : keys) ASHLAR_TRY(call.store.erase({0, key}));
  return reply_count(call, keys.size());
}

// Whether this store has all the documents of the prefix. Otherwise the coordinator checks a query.
bool has_whole_prefix(const Call& call, std::string_view prefix) {
  const std::size_t open = prefix.find('{');
  const std::size_t close = prefix.find('}', open);
  return !call.command.in_cluster->coordinator ||
         (call.store.is_local() && close != prefix.npos && close > open + 1);
}

Status check_here(const Call& call, const Query& query) {
  if (!has_whole_prefix(call, query.prefix)) return {};
  return check_query(query, [&](std::string_view prefix, std::string_view filter, uint64_t limit) {
    const auto progress = [&](uint64_t /*rows*/) { return call.allowance().spend(0).ok(); };
    return count_documents(moment_of(call), prefix, filter, {.limit = limit, .progress = progress});
  });
}

// What differs between the declarations of ASH.FIND and its relatives.
struct QueryCommand {
  std::string_view name;
  QueryKind kind;
  ClusterRole role;
  const QuerySyntax* syntax;
  KeyFlags key_flags;
  std::string_view acl_categories;
  QueryHandler handler;
  std::string_view summary;
};

constexpr QueryCommand kQueryCommands[] = {
    {"ash.find", QueryKind::kFind, ClusterRole::kFind, &kFindSyntax, use::kRead, "@ashlar",
     find_page, "Returns a page of the documents that match a filter."},
    {"ash.count", QueryKind::kCount, ClusterRole::kCount, &kCountSyntax, use::kRead, "@ashlar",
     count_matches, "Counts the documents that match a filter."},
    {"ash.explain", QueryKind::kExplain, ClusterRole::kExplain, &kExplainSyntax, use::kRead,
     "@ashlar", explain, "Runs a query, and returns its plan and costs."},
    {"ash.group", QueryKind::kGroup, ClusterRole::kGroup, &kGroupSyntax, use::kRead, "@ashlar",
     group_page, "Groups the matching documents, and returns a page of aggregates."},
    {"ash.countby", QueryKind::kGroup, ClusterRole::kGroup, &kCountBySyntax, use::kRead, "@ashlar",
     group_page, "Returns a page of the counts of each value or element of a field."},
    {"ash.distinct", QueryKind::kDistinct, ClusterRole::kDistinct, &kDistinctSyntax, use::kRead,
     "@ashlar", distinct_page, "Returns a page of the distinct values of a field."},
    {"ash.update", QueryKind::kUpdate, ClusterRole::kUpdate, &kUpdateSyntax, use::kReadUpdate,
     "@ashlar", update_matches, "Changes the documents that match a filter, all or none."},
    // It deletes whole keys, so it has the categories of DEL.
    {"ash.delete", QueryKind::kDelete, ClusterRole::kDelete, &kDeleteSyntax, use::kReadDelete,
     "@keyspace @ashlar", delete_matches,
     "Deletes the documents that match a filter, all or none."},
};

const QueryCommand* find_query_command(Arguments arguments) {
  for (const QueryCommand& command : kQueryCommands) {
    if (is_word(arguments[0], command.name)) return &command;
  }
  return nullptr;
}

CommandSpec query_spec(const QueryCommand& command) {
  const auto run = [handler = command.handler](Call& call) -> Status {
    ASHLAR_TRY_ASSIGN(Query query, parse_query(call.args));
    if (call.database != 0) return command_error("ERR queries and indexes cover only database 0");
    if (has_kept_page(call, query)) return reply_kept_page(call, query);
    const ExpiringReads::Indirect indirect(call.store.expiring_reads());
    ASHLAR_TRY(check_here(call, query));
    const Status status = run_query(call, query, [&] { return handler(call, query); });
    return call.command.has(kWrite) ? advise_batches(query.filter, status) : status;
  };
  const CommandFlags flags = (command.key_flags == use::kRead ? kRead : kWrite) | kSlow | kQuery;
  const KeySpecs keys = keys_with_prefix(first_argument, command.key_flags);
  // parse_query() checks the arity, with an error that states the usage.
  return {command.name, -1,  flags,           command.acl_categories,
          keys,         run, command.summary, cluster_role(command.role)};
}

}  // namespace

bool is_query(Arguments arguments) {
  return find_query_command(arguments) != nullptr;
}

Result<Query> parse_query(Arguments arguments) {
  const QueryCommand* const command = find_query_command(arguments);
  if (command == nullptr) return syntax_error();
  const QuerySyntax* const syntax = command->syntax;
  const std::size_t clauses_at = 3 + syntax->operands;
  if (arguments.size() < (syntax->needs_filter ? clauses_at : 2)) {
    return usage_error(*syntax, "an argument is missing");
  }
  const Arguments optional = arguments.subspan(std::min(clauses_at, arguments.size()));
  ASHLAR_TRY_ASSIGN(Clauses clauses, parse_clauses(optional, *syntax));
  if (syntax == &kCountBySyntax)
    clauses.grouping.by = {std::string(arguments[3]).append(kEachElement)};
  if (command->kind == QueryKind::kGroup && clauses.grouping.values.empty()) {
    clauses.grouping.values.push_back(ashlar::count());
  }
  return Query{std::move(clauses), command->kind, arguments[1],
               arguments.size() > 2 ? arguments[2] : "", syntax->operands > 0 ? arguments[3] : ""};
}

Status check_query(const Query& query, const MatchProbe& probe) {
  if (!query.query.after.empty()) return {};  // the first page has passed
  using enum QueryCall::Kind;
  const QueryCall::Kind kind = query.kind == QueryKind::kUpdate     ? kUpdate
                               : query.kind == QueryKind::kDelete   ? kDelete
                               : query.kind == QueryKind::kDistinct ? kDistinct
                                                                    : kFind;
  return check_call(
      {kind, query.prefix, query.filter, &query.query, query.operand, &query.grouping}, probe);
}

Status run_query(const Call& call, Query& query, const std::function<Status()>& run) {
  Status refusal;
  uint64_t paid_rows = 0;
  query.query.progress = [&](uint64_t rows) {
    refusal = call.allowance().spend(kStepsPerRow * (rows - std::exchange(paid_rows, rows)));
    return refusal.ok();
  };
  const Status status = run();
  query.query.progress = nullptr;
  return refusal.ok() ? status : refusal;
}

Result<std::string> position_of(std::string_view json, std::optional<std::size_t> members,
                                TimeOrder times) {
  ASHLAR_TRY_ASSIGN(const JsonValue result, parse_json(json));
  std::string position;
  if (!members) append_order_key(result, false, &position, times);
  for (std::size_t at = 0; at < members.value_or(0); ++at) {
    append_order_key(result.as_object()[at].value, false, &position, times);
  }
  return position;
}

Result<JsonUpdate> parse_query_update(const Call& call, const Query& query) {
  // A value takes about 50 bytes when it is parsed, and can be written in two.
  constexpr std::size_t kMemoryPerUpdateByte = 32;
  ASHLAR_TRY(call.allowance().charge(kMemoryPerUpdateByte * query.operand.size()));
  ASHLAR_TRY_ASSIGN(JsonUpdate update, parse_update(query.operand));
  ASHLAR_TRY(check_upsert(query.prefix, query.filter, query.query));
  return update;
}

Status reply_document(const Call& call, std::string_view key, std::string_view json) {
  call.reply.array(2);
  call.reply.bulk(key);
  call.reply.bulk(json);
  return {};
}

Result<std::string> update_document(Store& store, Key key, const JsonUpdate& update) {
  Object object;
  ASHLAR_TRY(store.load(key, &object));
  if (!object.exists()) return std::string();  // on a gateway, it may have expired since the query
  Result<JsonValue> document = update.routes().parse(object.value);
  const Status status = document.ok() ? update.apply(&*document) : document.status();
  if (!status.ok())
    return Status(status.code(), excerpt(key.name) + ": " + std::string(status.message()));
  std::string json = to_json(*document, KeptSpelling::kAll);
  if (json != object.value) ASHLAR_TRY(store.put_string(key, json, object.expires_at_ms));
  return json;
}

std::vector<CommandSpec> document_specs() {
  std::vector<CommandSpec> specs;
  std::ranges::transform(kQueryCommands, std::back_inserter(specs), query_spec);
  return specs;
}

}  // namespace ashlar::redis::query_commands
