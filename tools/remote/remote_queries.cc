// RemoteBackend: ranges and queries.
#include <algorithm>
#include <utility>

#include "base/try.h"
#include "db/write/commit.h"
#include "document/json_text.h"
#include "query/query_spec.h"
#include "query/update_text.h"
#include "tools/io/interrupt.h"
#include "tools/remote/local_results.h"
#include "tools/remote/paged_cursor.h"
#include "tools/remote/remote_backend.h"
#include "tools/remote/server_errors.h"

namespace ashlar::tools::remote {
namespace {

using Rows = PagedQuery::Rows;

// The least key of a folder. Only the server has an empty one.
constexpr std::string_view kLeastKey{"\0", 1};

PagedQuery range_query(std::string_view from, std::string_view to, const RangeOptions& options) {
  PagedQuery query{.words = {"ASH.RANGE", std::string(std::max(from, kLeastKey)), std::string(to)},
                   .limit = options.limit};
  if (options.reverse) query.words.emplace_back("REV");
  return query;
}

// ASH.PREFIX asks only one shard if the prefix has a hash tag.
PagedQuery keys_query(std::string_view prefix, const RangeOptions& options) {
  PagedQuery query = range_query({}, {}, options);
  if (!prefix.empty()) {
    query.words.erase(query.words.begin());
    query.words[0] = "ASH.PREFIX";
    query.words[1] = prefix;
  }
  query.words.emplace_back("KEYSONLY");
  query.rows = Rows::kKeys;
  return query;
}

void add_clause(std::string_view keyword, std::string_view value, Words* words) {
  if (!value.empty()) words->insert(words->end(), {std::string(keyword), std::string(value)});
}

Result<Words> query_words(std::string_view command, std::string_view prefix,
                          std::string_view filter, const QueryOptions& options,
                          std::optional<std::string_view> operand = {}) {
  ASHLAR_TRY(QuerySpec::make(prefix, filter, options).status());
  Words words = {std::string(command), std::string(prefix), std::string(filter)};
  if (operand) words.emplace_back(*operand);
  add_clause("PLAN", options.plan, &words);
  return words;
}

void add_order(const QueryOptions& options, Words* words) {
  for (const SortField& field : options.sort) {
    words->insert(words->end(), {"SORTBY", field.path, field.descending ? "DESC" : "ASC"});
  }
  add_clause("COLLATION", options.collation, words);
}

void add_projection(const QueryOptions& options, Words* words) {
  for (const std::string& field : options.fields) words->insert(words->end(), {"FIELD", field});
  for (const std::string& field : options.without) words->insert(words->end(), {"WITHOUT", field});
  if (options.keys_only) words->emplace_back("KEYSONLY");
}

// The server has no LIMIT 0, but skipping everything has the same effect.
void add_window(const QueryOptions& options, Words* words) {
  const uint64_t skip =
      options.limit == 0 ? INT64_MAX : std::min<uint64_t>(options.skip, INT64_MAX);
  if (skip != 0) add_clause("SKIP", std::to_string(skip), words);
  if (options.limit != 0 && options.limit <= INT64_MAX)
    add_clause("LIMIT", std::to_string(options.limit), words);
}

void add_grouping(const Grouping& grouping, Words* words) {
  constexpr std::string_view kAggregateWords[] = {"COUNT", "SUM", "AVG", "MIN", "MAX"};
  for (const std::string& field : grouping.by) words->insert(words->end(), {"BY", field});
  for (const Aggregate& value : grouping.values) {
    words->emplace_back(kAggregateWords[static_cast<std::size_t>(value.kind)]);
    if (value.kind != Aggregate::Kind::kCount) words->push_back(value.field);
    add_clause("AS", value.name, words);
  }
}

// In ASH.GROUP and ASH.DISTINCT, LIMIT counts results and not documents.
bool has_window(const QueryOptions& options) {
  return options.skip != 0 || options.limit != UINT64_MAX;
}

JsonRange json_pages(Link& link, Result<Words> words, const QueryOptions& options) {
  if (!words.ok()) return JsonRange(std::move(words).status());
  return JsonRange(std::make_unique<PagedCursor>(
      link,
      PagedQuery{.words = *std::move(words), .rows = Rows::kValues, .progress = options.progress}));
}

}  // namespace

EntryRange RemoteBackend::range(std::string_view from, std::string_view to,
                                const RangeOptions& options) {
  PagedQuery query = range_query(from, to, options);
  query.scope = scope_of(options.snapshot);
  return EntryRange(std::make_unique<PagedCursor>(*link_, std::move(query)));
}

KeyRange RemoteBackend::keys(std::string_view prefix, const RangeOptions& options) {
  PagedQuery query = keys_query(prefix, options);
  query.scope = scope_of(options.snapshot);
  return KeyRange(std::make_unique<PagedCursor>(*link_, std::move(query)));
}

Result<uint64_t> RemoteBackend::count(std::string_view prefix) {
  const KeyRange all = keys(prefix, {});
  uint64_t found = 0;
  for (auto at = all.begin(); at != all.end(); ++at, ++found) {
    if (interrupted()) return interrupted_error();
  }
  ASHLAR_TRY(all.status());
  return found;
}

Status RemoteBackend::del_range(std::string_view from, std::string_view to) {
  ASHLAR_TRY(check_range(from, to));
  return link_
      ->call(long_write({"ASH.DELRANGE", std::string(std::max(from, kLeastKey)), std::string(to)}))
      .status();
}

DocumentRange RemoteBackend::find(std::string_view prefix, std::string_view filter,
                                  const QueryOptions& options) {
  Result<Words> words = query_words("ASH.FIND", prefix, filter, options);
  if (!words.ok()) return DocumentRange(std::move(words).status());
  add_order(options, &*words);
  add_projection(options, &*words);
  return DocumentRange(std::make_unique<PagedCursor>(
      *link_,
      PagedQuery{*std::move(words), options.keys_only ? Rows::kKeys : Rows::kEntries, options.limit,
                 options.skip, options.after, scope_of(options.snapshot), options.progress}));
}

Result<uint64_t> RemoteBackend::count_where(std::string_view prefix, std::string_view filter,
                                            const QueryOptions& options) {
  ASHLAR_TRY_ASSIGN(Words words, query_words("ASH.COUNT", prefix, filter, options));
  add_window(options, &words);
  ASHLAR_TRY_ASSIGN(const Reply reply, link_->call(long_read(std::move(words))));
  return static_cast<uint64_t>(reply.number);
}

// The server cannot be told when to give up, so the first documents are matched here.
Result<bool> RemoteBackend::has_match(std::string_view prefix, std::string_view filter,
                                      uint64_t most_documents) {
  ASHLAR_TRY_ASSIGN(const Filter parsed, Filter::parse(filter));
  const Snapshot outside = snapshot();
  const DocumentRange documents = find(prefix, {}, {.limit = most_documents, .snapshot = &outside});
  uint64_t looked_at = 0;
  for (const Entry& entry : documents) {
    const Result<JsonValue> document = parse_json(entry.value);
    if (document.ok() && parsed.matches(*document)) return true;
    ++looked_at;
  }
  ASHLAR_TRY(documents.status());
  if (looked_at == most_documents) return Status::aborted("too many documents");
  return false;
}

JsonRange RemoteBackend::distinct(std::string_view prefix, std::string_view field,
                                  std::string_view filter, const QueryOptions& options) {
  if (!has_window(options)) {
    return json_pages(*link_, query_words("ASH.DISTINCT", prefix, filter, options, field), options);
  }
  return query_copy_of(find(prefix, filter, options),
                       [&](const Database& copy) { return copy.distinct({}, field); });
}

JsonRange RemoteBackend::group(std::string_view prefix, const Grouping& grouping,
                               std::string_view filter, const QueryOptions& options) {
  if (has_window(options)) {
    return query_copy_of(find(prefix, filter, options),
                         [&](const Database& copy) { return copy.group({}, grouping); });
  }
  Result<Words> words = query_words("ASH.GROUP", prefix, filter, options);
  if (words.ok()) add_grouping(grouping, &*words);
  return json_pages(*link_, std::move(words), options);
}

Result<uint64_t> RemoteBackend::update_where(std::string_view prefix, std::string_view filter,
                                             std::string_view update, const QueryOptions& options) {
  ASHLAR_TRY(parse_update(update).status());
  ASHLAR_TRY_ASSIGN(Words words, query_words("ASH.UPDATE", prefix, filter, options, update));
  add_order(options, &words);
  add_window(options, &words);
  if (options.upsert) words.emplace_back("UPSERT");
  add_clause("KEY", options.upsert_key, &words);
  ASHLAR_TRY_ASSIGN(const Reply reply, link_->call(long_write(std::move(words))));
  if (!options.upsert) return static_cast<uint64_t>(reply.number);
  if (reply.items.size() != 2) return unexpected_reply();
  if (options.upserted_key != nullptr) *options.upserted_key = reply.items[1].text;
  return static_cast<uint64_t>(reply.items[0].number);
}

Result<uint64_t> RemoteBackend::delete_where(std::string_view prefix, std::string_view filter,
                                             const QueryOptions& options) {
  ASHLAR_TRY_ASSIGN(Words words, query_words("ASH.DELETE", prefix, filter, options));
  add_order(options, &words);
  add_window(options, &words);
  ASHLAR_TRY_ASSIGN(const Reply reply, link_->call(long_write(std::move(words))));
  return static_cast<uint64_t>(reply.number);
}

Result<Explanation> RemoteBackend::explain(std::string_view prefix, std::string_view filter,
                                           const QueryOptions& options, bool as_json) {
  ASHLAR_TRY_ASSIGN(Words words, query_words("ASH.EXPLAIN", prefix, filter, options));
  add_order(options, &words);
  add_projection(options, &words);
  add_window(options, &words);
  add_clause("AFTER", options.after, &words);
  if (as_json) words.emplace_back("JSON");
  ASHLAR_TRY_ASSIGN(Reply reply, link_->call(long_read(std::move(words))));
  Explanation explanation;
  (as_json ? explanation.json : explanation.text) = std::move(reply.text);
  return explanation;
}

}  // namespace ashlar::tools::remote
