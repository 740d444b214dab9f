// Queries, in a database and in a transaction.
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "c/arguments.h"
#include "c/boundary.h"
#include "c/cursors.h"
#include "document/json_text.h"
#include "filter/collation.h"

namespace ashlar::c {
namespace {

static_assert(ASHLAR_AGGREGATE_MAXIMUM == static_cast<int>(Aggregate::Kind::kMaximum));

Result<std::vector<std::string>> paths(const char* const* data, size_t count, const char* name) {
  ASHLAR_TRY_ASSIGN(const auto given, array(data, count, name));
  std::vector<std::string> converted;
  for (const char* path : given) {
    if (path == nullptr) return null_argument("the path of a field");
    converted.emplace_back(path);
  }
  return converted;
}

Result<QueryOptions> query_options(const ashlar_query_options* options,
                                   const ashlar_snapshot* snapshot = nullptr) {
  const ashlar_query_options given = or_defaults(options);
  QueryOptions converted;
  ASHLAR_TRY_ASSIGN(converted.sort, index_fields(given.sort, given.sort_count, "sort"));
  converted.limit = limit_or_all(given.limit);
  converted.skip = given.skip;
  ASHLAR_TRY_ASSIGN(converted.fields, paths(given.fields, given.field_count, "fields"));
  if (given.fields == nullptr) converted.fields = FieldList::all();
  ASHLAR_TRY_ASSIGN(converted.without, paths(given.without, given.without_count, "without"));
  converted.keys_only = given.keys_only;
  converted.after = optional_text(given.after);
  converted.plan = optional_text(given.plan);
  converted.collation = optional_text(given.collation);
  converted.upsert = given.upsert;
  ASHLAR_TRY_ASSIGN(converted.upsert_key,
                    bytes(given.upsert_key, given.upsert_key_size, "upsert_key"));
  converted.snapshot = snapshot_of(snapshot);
  if (given.progress != nullptr)
    converted.progress = std::bind_front(given.progress, given.progress_context);
  return converted;
}

Result<Grouping> grouping_of(const ashlar_grouping* given) {
  if (given == nullptr) return null_argument("grouping");
  Grouping grouping;
  ASHLAR_TRY_ASSIGN(grouping.by, paths(given->by, given->by_count, "by"));
  ASHLAR_TRY_ASSIGN(const auto aggregates,
                    array(given->aggregates, given->aggregate_count, "aggregates"));
  for (const auto& [kind, field, name] : aggregates) {
    ASHLAR_TRY(check_constant(kind, ASHLAR_AGGREGATE_MAXIMUM, "kind of aggregate"));
    if (field == nullptr && kind != ASHLAR_AGGREGATE_COUNT)
      return null_argument("an aggregate's field");
    grouping.values.push_back({static_cast<Aggregate::Kind>(kind),
                               std::string(optional_text(field)),
                               std::string(optional_text(name))});
  }
  return grouping;
}

// Writes do not use this: a NULL by mistake would change every document.
Result<std::string_view> read_filter(const char* filter) {
  return optional_text(filter);
}

Result<std::string> plan_json(const Result<Explanation>& explanation) {
  if (!explanation.ok()) return explanation.status();
  return explanation->json;
}

template <typename Body>
ashlar_status produce_document(char** key, size_t* key_size, char** json, const Body& body) {
  if (json != nullptr) *json = nullptr;
  Document document;
  ashlar_status status = produce_bytes(key, key_size, [&]() -> Result<std::string> {
    if (json == nullptr) return null_argument("json");
    ASHLAR_TRY_ASSIGN(document, body());
    return document.key;
  });
  if (status != ASHLAR_OK) return status;
  status = produce_bytes(json, nullptr, [&] { return plain(std::string_view(document.value)); });
  if (status != ASHLAR_OK) ashlar_free(std::exchange(*key, nullptr));
  return status;
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

ashlar_status ashlar_find(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                          size_t prefix_size, const char* filter,
                          const ashlar_query_options* options, ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return new_cursor(db, snapshot,
                      call(&Database::find, use(db), bytes(prefix, prefix_size, "prefix"),
                           read_filter(filter), query_options(options, snapshot)));
  });
}

ashlar_status ashlar_txn_find(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                              const char* filter, const ashlar_query_options* options,
                              ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return new_cursor(txn, call(&Transaction::find, use(txn), bytes(prefix, prefix_size, "prefix"),
                                read_filter(filter), query_options(options)));
  });
}

ashlar_status ashlar_count_where(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                                 size_t prefix_size, const char* filter,
                                 const ashlar_query_options* options, uint64_t* count) {
  return produce(count, [&] {
    return call(&Database::count_where, use(db), bytes(prefix, prefix_size, "prefix"),
                read_filter(filter), query_options(options, snapshot));
  });
}

ashlar_status ashlar_txn_count_where(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                     const char* filter, const ashlar_query_options* options,
                                     uint64_t* count) {
  return produce(count, [&] {
    return call(&Transaction::count_where, use(txn), bytes(prefix, prefix_size, "prefix"),
                read_filter(filter), query_options(options));
  });
}

ashlar_status ashlar_distinct(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                              size_t prefix_size, const char* field, const char* filter,
                              const ashlar_query_options* options, ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return new_cursor(
        db, snapshot,
        call(&Database::distinct, use(db), bytes(prefix, prefix_size, "prefix"),
             text(field, "field"), read_filter(filter), query_options(options, snapshot)));
  });
}

ashlar_status ashlar_txn_distinct(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                  const char* field, const char* filter,
                                  const ashlar_query_options* options, ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return new_cursor(txn,
                      call(&Transaction::distinct, use(txn), bytes(prefix, prefix_size, "prefix"),
                           text(field, "field"), read_filter(filter), query_options(options)));
  });
}

ashlar_status ashlar_group(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                           size_t prefix_size, const ashlar_grouping* grouping, const char* filter,
                           const ashlar_query_options* options, ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return new_cursor(
        db, snapshot,
        call(&Database::group, use(db), bytes(prefix, prefix_size, "prefix"), grouping_of(grouping),
             read_filter(filter), query_options(options, snapshot)));
  });
}

ashlar_status ashlar_txn_group(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                               const ashlar_grouping* grouping, const char* filter,
                               const ashlar_query_options* options, ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return new_cursor(txn,
                      call(&Transaction::group, use(txn), bytes(prefix, prefix_size, "prefix"),
                           grouping_of(grouping), read_filter(filter), query_options(options)));
  });
}

ashlar_status ashlar_explain(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                             size_t prefix_size, const char* filter,
                             const ashlar_query_options* options, char** json) {
  return produce_bytes(json, nullptr, [&] {
    return plan_json(call(&Database::explain, use(db), bytes(prefix, prefix_size, "prefix"),
                          read_filter(filter), query_options(options, snapshot)));
  });
}

ashlar_status ashlar_txn_explain(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                 const char* filter, const ashlar_query_options* options,
                                 char** json) {
  return produce_bytes(json, nullptr, [&] {
    return plan_json(call(&Transaction::explain, use(txn), bytes(prefix, prefix_size, "prefix"),
                          read_filter(filter), query_options(options)));
  });
}

ashlar_status ashlar_update_where(ashlar_db* db, const void* prefix, size_t prefix_size,
                                  const char* filter, const char* update,
                                  const ashlar_query_options* options, uint64_t* count) {
  return produce_optional(count, [&] {
    return call(&Database::update_where, use(db), bytes(prefix, prefix_size, "prefix"),
                text(filter, "filter"), text(update, "update"), query_options(options));
  });
}

ashlar_status ashlar_txn_update_where(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                      const char* filter, const char* update,
                                      const ashlar_query_options* options, uint64_t* count) {
  return produce_optional(count, [&] {
    return call(&Transaction::update_where, use(txn), bytes(prefix, prefix_size, "prefix"),
                text(filter, "filter"), text(update, "update"), query_options(options));
  });
}

ashlar_status ashlar_update_one(ashlar_db* db, const void* prefix, size_t prefix_size,
                                const char* filter, const char* update,
                                const ashlar_query_options* options, char** key, size_t* key_size,
                                char** json) {
  return produce_document(key, key_size, json, [&] {
    return call(&Database::update_one, use(db), bytes(prefix, prefix_size, "prefix"),
                text(filter, "filter"), text(update, "update"), query_options(options));
  });
}

ashlar_status ashlar_txn_update_one(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                    const char* filter, const char* update,
                                    const ashlar_query_options* options, char** key,
                                    size_t* key_size, char** json) {
  return produce_document(key, key_size, json, [&] {
    return call(&Transaction::update_one, use(txn), bytes(prefix, prefix_size, "prefix"),
                text(filter, "filter"), text(update, "update"), query_options(options));
  });
}

ashlar_status ashlar_words(const char* text, char** json) {
  return produce_bytes(json, nullptr, [&]() -> Result<std::string> {
    if (text == nullptr) return null_argument("text");
#ifdef ASHLAR_WITHOUT_ICU
    return require_icu("ashlar_words");
#else
    JsonValue::Array all;
    for (std::string& word : words(text)) all.push_back(JsonValue::string(std::move(word)));
    return to_json(JsonValue::array(std::move(all)));
#endif
  });
}

ashlar_status ashlar_delete_where(ashlar_db* db, const void* prefix, size_t prefix_size,
                                  const char* filter, const ashlar_query_options* options,
                                  uint64_t* count) {
  return produce_optional(count, [&] {
    return call(&Database::delete_where, use(db), bytes(prefix, prefix_size, "prefix"),
                text(filter, "filter"), query_options(options));
  });
}

ashlar_status ashlar_txn_delete_where(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                      const char* filter, const ashlar_query_options* options,
                                      uint64_t* count) {
  return produce_optional(count, [&] {
    return call(&Transaction::delete_where, use(txn), bytes(prefix, prefix_size, "prefix"),
                text(filter, "filter"), query_options(options));
  });
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace ashlar::c
