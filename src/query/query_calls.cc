#include "query/query_calls.h"

#include <algorithm>
#include <utility>

#include "base/immediate.h"
#include "base/key_space.h"
#include "base/try.h"
#include "document/json_text.h"
#include "env/read_ahead.h"
#include "query/distinct_cursor.h"
#include "query/explain.h"
#include "query/group_cursor.h"
#include "query/index_lookup.h"
#include "query/listed_keys.h"
#include "query/query_cursor.h"
#include "query/query_range_filter.h"
#include "query/update_text.h"
#include "query/upsert.h"
#include "txn/change_limit.h"
#include "txn/read_probes.h"

namespace ashlar {
namespace {

// Where changes are too many for one commit.
constexpr std::string_view kLimitAdvice = "change fewer at a time, with a limit";

// Only keys, whatever the caller's projection is.
Result<QuerySpec> keys_spec(std::string_view prefix, const FilterSource& filter,
                            const QueryOptions& options) {
  QueryOptions keys = options;
  keys.fields.clear();
  keys.without.clear();
  keys.keys_only = true;
  return QuerySpec::make(prefix, filter, keys);
}

JsonRange run_grouping(QueryMoment moment, std::string_view prefix, std::string_view filter,
                       const QueryOptions& options, const Grouping& grouping,
                       GroupCursor::Result result) {
  auto spec = GroupingSpec::make(grouping);
  if (!spec.ok()) return JsonRange(spec.status());
  Engine& engine = moment.reads->engine();
  const bool distinct = result == GroupCursor::Result::kDistinctValues;
  if (distinct) spec->each = 0;
  auto run = spec->start(std::move(moment), prefix, filter, options, distinct);
  if (!run.ok()) return JsonRange(run.status());
  if ((*run)->plan().root->skips_values) {
    return JsonRange(std::make_unique<DistinctCursor>(std::move(run).value()));
  }
  return JsonRange(std::make_unique<GroupCursor>(std::move(run).value(), std::move(spec).value(),
                                                 engine, result));
}

Result<std::vector<std::string>> find_keys(TransactionState& transaction, std::string_view prefix,
                                           std::string_view filter, const QueryOptions& options,
                                           const ChangeLimit& limit) {
  ASHLAR_TRY_ASSIGN(QuerySpec spec, keys_spec(prefix, filter, options));
  const FilteredReads filtered(transaction, filter);
  ASHLAR_TRY_ASSIGN(auto run, QueryRun::start(std::move(spec), QueryMoment::of(transaction)));
  std::vector<std::string> keys;
  std::size_t bytes = 0;
  for (;;) {
    ASHLAR_TRY_ASSIGN(const bool found, run->next());
    if (!found) return keys;
    keys.push_back(run->row().key);
    bytes += bytes_in_commit(keys.back(), {}, 0);
    ASHLAR_TRY(limit.check("keys alone", keys.size(), bytes, kLimitAdvice));
  }
}

// Calls change(key) for each document found.
template <typename Change>
Result<uint64_t> change_documents(TransactionState& transaction, std::string_view prefix,
                                  std::string_view filter, const QueryOptions& options,
                                  Change&& change) {
  const ChangeLimit limit(transaction);
  const ExpiringReads::Indirect indirect(transaction.expiring_reads());
  ASHLAR_TRY_ASSIGN(const auto keys, find_keys(transaction, prefix, filter, options, limit));
  const Status changed = transaction.all_or_nothing([&]() -> Status {
    ReadAhead ahead(keys.size(), [&](std::size_t i) {
      probe_key(transaction.engine(), transaction.sequence(), StoredKey(keys[i]), true);
    });
    for (std::size_t i = 0; i < keys.size(); ++i) {
      ahead.next();
      ASHLAR_TRY(immediate::check_time());
      ASHLAR_TRY(change(keys[i]));
      ASHLAR_TRY(limit.check("changes", i + 1, transaction.commit_bytes(), kLimitAdvice));
    }
    return {};
  });
  ASHLAR_TRY(changed);
  return keys.size();
}

// *text gets the new document.
Status update_key(TransactionState& transaction, const std::string& key, const JsonUpdate& update,
                  std::string* text) {
  const StoredKey stored(key);
  uint64_t expires_at_ms = 0;
  ASHLAR_TRY(transaction.get(stored, text, &expires_at_ms));
  ASHLAR_TRY(immediate::check_parse(text->size()));
  Result<JsonValue> document = update.routes().parse(*text);
  const Status status = document.ok() ? update.apply(&*document) : document.status();
  if (!status.ok()) return status.with_message(key + ": " + std::string(status.message()));
  *text = to_json(*document, KeptSpelling::kAll);
  return transaction.set_until(stored, *text, expires_at_ms);
}

Result<uint64_t> change_listed(TransactionState& transaction, Result<ListedChange> change) {
  ASHLAR_TRY(change.status());
  const ExpiringReads::Indirect indirect(transaction.expiring_reads());
  std::string text;
  std::string changed;
  ASHLAR_TRY(transaction.all_or_nothing([&]() -> Status {
    for (const std::string_view key : change->keys()) {
      const StoredKey stored(key);
      uint64_t expires_at_ms = 0;
      const Status read = transaction.get(stored, &text, &expires_at_ms);
      if (read.is(StatusCode::kNotFound) || read.is(StatusCode::kWrongType)) continue;
      ASHLAR_TRY(read);
      ASHLAR_TRY_ASSIGN(const auto action, change->decide(key, text, &changed));
      if (action == ListedChange::Action::kDelete) ASHLAR_TRY(transaction.del(stored));
      if (action == ListedChange::Action::kSet)
        ASHLAR_TRY(transaction.set_until(stored, changed, expires_at_ms));
    }
    return {};
  }));
  return change->matches();
}

}  // namespace

DocumentRange find_documents(QueryMoment moment, std::string_view prefix,
                             const FilterSource& filter, const QueryOptions& options) {
  auto spec = QuerySpec::make(prefix, filter, options);
  if (!spec.ok()) return DocumentRange(spec.status());
  if (auto lookup = try_index_lookup(*spec, moment)) return DocumentRange(std::move(lookup));
  auto run = QueryRun::start(std::move(*spec), std::move(moment));
  if (!run.ok()) return DocumentRange(run.status());
  return DocumentRange(std::make_unique<QueryCursor>(std::move(run).value()));
}

Result<uint64_t> count_documents(QueryMoment moment, std::string_view prefix,
                                 const FilterSource& filter, const QueryOptions& options) {
  ASHLAR_TRY_ASSIGN(QuerySpec spec, keys_spec(prefix, filter, options));
  if (!spec.after) spec.sort.clear();
  ASHLAR_TRY_ASSIGN(auto run, QueryRun::start(std::move(spec), std::move(moment)));
  return run->count();
}

JsonRange distinct_values(QueryMoment moment, std::string_view prefix, std::string_view field,
                          std::string_view filter, const QueryOptions& options) {
  Grouping grouping;
  grouping.by.emplace_back(field);
  return run_grouping(std::move(moment), prefix, filter, options, grouping,
                      GroupCursor::Result::kDistinctValues);
}

JsonRange group_documents(QueryMoment moment, std::string_view prefix, const Grouping& grouping,
                          std::string_view filter, const QueryOptions& options) {
  return run_grouping(std::move(moment), prefix, filter, options, grouping,
                      GroupCursor::Result::kGroups);
}

Result<Explanation> explain_query(QueryMoment moment, std::string_view prefix,
                                  std::string_view filter, const QueryOptions& options) {
  ReadMoment& reads = *moment.reads;
  Env& env = reads.engine().env();
  const uint64_t start = env.monotonic_ns();
  ASHLAR_TRY_ASSIGN(QuerySpec spec, QuerySpec::make(prefix, filter, options));
  FieldCounts fields(spec);
  ASHLAR_TRY_ASSIGN(auto run, QueryRun::start(std::move(spec), std::move(moment), &fields));
  for (bool found = true; found;) {
    ASHLAR_TRY_ASSIGN(found, run->next());
  }
  const uint64_t time_ns = env.monotonic_ns() - start;
  // An index leads only to documents that have the field, with the operand's type.
  if (fields.documents() == 0 || (run->plan().root->actual.rows == 0 && run->plan().name != "scan"))
    ASHLAR_TRY(fields.sample(run->spec(), reads));
  return explain_run(*run, time_ns, fields);
}

Result<uint64_t> update_documents(TransactionState& transaction, std::string_view prefix,
                                  std::string_view filter, std::string_view update,
                                  const QueryOptions& options, Document* last) {
  if (lists_keys(options.after))
    return change_listed(transaction, ListedChange::make(prefix, filter, update, options.after));
  ASHLAR_TRY_ASSIGN(const JsonUpdate changes, parse_update(update));
  ASHLAR_TRY(check_upsert(prefix, filter, options));
  if (options.upserted_key != nullptr) options.upserted_key->clear();
  const auto change = [&](const std::string& key) {
    last->key = key;
    return update_key(transaction, key, changes, &last->value);
  };
  ASHLAR_TRY_ASSIGN(const uint64_t count,
                    change_documents(transaction, prefix, filter, options, change));
  if (count > 0 || !options.upsert) return count;
  ASHLAR_TRY_ASSIGN(UpsertedDocument document,
                    prepare_upsert(transaction, prefix, filter, changes, options));
  ASHLAR_TRY(transaction.set_until(StoredKey(document.key), document.json, 0));
  if (options.upserted_key != nullptr) *options.upserted_key = document.key;
  *last = {std::move(document.key), std::move(document.json)};
  return 1;
}

Result<uint64_t> delete_documents(TransactionState& transaction, std::string_view prefix,
                                  std::string_view filter, const QueryOptions& options) {
  if (lists_keys(options.after))
    return change_listed(transaction, ListedChange::make(prefix, filter, {}, options.after));
  return change_documents(transaction, prefix, filter, options,
                          [&](const std::string& key) { return transaction.del(StoredKey(key)); });
}

}  // namespace ashlar
