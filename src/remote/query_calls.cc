// Ranges and queries.
#include <algorithm>
#include <utility>

#include "base/key_prefix.h"
#include "base/try.h"
#include "query/listed_keys.h"
#include "query/query_spec.h"
#include "query/update_text.h"
#include "remote/link_backend.h"
#include "remote/paged_cursor.h"
#include "remote/server_errors.h"
#include "txn/range_check.h"

namespace ashlar::remote {
namespace {

using Rows = PagedQuery::Rows;

constexpr uint64_t kMaximumRowsAtOnce = 1000;
// A scan without such a limit tries this one first.
constexpr uint64_t kRowsOfShortScan = 100;

// ASH.PREFIX asks only one shard if the prefix has a hash tag.
PagedQuery range_query(const RangeCall& call) {
  PagedQuery query{.words = {"ASH.PREFIX", std::string(call.from)},
                   .rows = call.keys_only ? Rows::kKeys : Rows::kEntries,
                   .limit = call.limit};
  // A server would take a wildcard in a prefix for a mistake.
  if (call.from.empty() || has_wildcard(call.from) || call.to != end_of_prefix(call.from)) {
    query.words = {"ASH.RANGE", std::string(std::max(call.from, kLeastKey)), std::string(call.to)};
  }
  if (call.reverse) query.words.emplace_back("REV");
  if (call.keys_only) query.words.emplace_back("KEYSONLY");
  return query;
}

void add_clause(std::string_view keyword, std::string_view value, Words* words) {
  if (!value.empty()) words->insert(words->end(), {std::string(keyword), std::string(value)});
}

// With the order and the projection, where the command has them.
Result<Words> query_words(std::string_view command, const QueryCall& call) {
  using enum QueryCall::Kind;
  // This is the last moment at which a write can be called off.
  if (call.options->progress && !call.options->progress(0)) {
    return Status::aborted("the query was ended by its caller");
  }
  ASHLAR_TRY(QuerySpec::make(call.prefix, call.filter, *call.options).status());
  ASHLAR_TRY_ASSIGN(const QueryOptions options, portable_options(call));
  const bool shows_documents = call.kind == kFind || call.kind == kExplain;
  if (!options.after.empty() && !shows_documents) {
    return Status::unsupported("on a server, only find and explain take a resume token");
  }
  Words words = {std::string(command), std::string(call.prefix), std::string(call.filter.text())};
  if (call.kind == kDistinct || call.kind == kUpdate || call.kind == kUpdateOne)
    words.emplace_back(call.operand);
  add_clause("PLAN", options.plan, &words);
  if (!shows_documents && !call.writes()) return words;
  for (const SortField& field : options.sort) {
    words.insert(words.end(), {"SORTBY", field.path, field.descending ? "DESC" : "ASC"});
  }
  add_clause("COLLATION", options.collation, &words);
  if (!shows_documents) return words;
  for (const std::string& field : options.fields) words.insert(words.end(), {"FIELD", field});
  for (const std::string& field : options.without) words.insert(words.end(), {"WITHOUT", field});
  if (options.keys_only) words.emplace_back("KEYSONLY");
  return words;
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

Scan pages_of(PageFetcher fetcher, PagedQuery query) {
  auto cursor = std::make_unique<PagedCursor>(std::move(fetcher), std::move(query));
  ASHLAR_TRY(cursor->status());
  return {std::move(cursor)};
}

// For groups and distinct values. The caller sorts and cuts them; see query/result_window.h.
Scan scan_results(PageFetcher fetcher, QueryCall call) {
  const QueryOptions options{.plan = call.options->plan, .progress = call.options->progress};
  call.options = &options;
  const bool groups = call.kind == QueryCall::Kind::kGroup;
  ASHLAR_TRY_ASSIGN(Words words, query_words(groups ? "ASH.GROUP" : "ASH.DISTINCT", call));
  if (groups) add_grouping(*call.grouping, &words);
  return pages_of(std::move(fetcher),
                  {.words = std::move(words), .rows = Rows::kValues, .progress = options.progress});
}

// Each command costs a gateway a change of threads. JSON.MSET keeps TTLs too, but rewrites escapes.
// The sets that it has made are removed: none if it is refused, as for a user without permission.
void set_documents_at_once(Link& link, std::vector<Request>* sets) {
  const auto is_plain = [](const Request& set) {
    return set.words[2].find('\\') == std::string::npos;
  };
  Words words = {"JSON.MSET"};
  for (const Request& set : *sets) {
    if (is_plain(set)) words.insert(words.end(), {set.words[1], "$", set.words[2]});
  }
  if (words.size() > 1 && link.call(key_write(std::move(words))).ok())
    std::erase_if(*sets, is_plain);
}

// ASH.UPDATE would conflict with every write under the prefix, and on a gateway lock it.
Result<uint64_t> change_listed_keys(Link& link, Result<ListedChange> change) {
  ASHLAR_TRY(change.status());
  const std::vector<std::string_view>& keys = change->keys();
  if (keys.empty() || !link.in_transaction()) return Status::invalid_argument("no resume token");
  Words reading = {"MGET"};
  reading.insert(reading.end(), keys.begin(), keys.end());
  ASHLAR_TRY_ASSIGN(const Reply values, link.call(key_read(std::move(reading))));
  if (values.items.size() != keys.size()) return unexpected_reply();
  std::vector<Request> writes;
  Words deleting = {"DEL"};
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (values.items[i].kind == Reply::Kind::kNull) continue;
    std::string changed;
    ASHLAR_TRY_ASSIGN(const auto action, change->decide(keys[i], values.items[i].text, &changed));
    if (action == ListedChange::Action::kDelete) deleting.emplace_back(keys[i]);
    if (action == ListedChange::Action::kSet)
      writes.push_back(key_write({"SET", std::string(keys[i]), std::move(changed), "KEEPTTL"}));
  }
  if (link.is_gateway()) set_documents_at_once(link, &writes);
  if (deleting.size() > 1) writes.push_back(key_write(std::move(deleting)));
  ASHLAR_TRY(link.pipeline(std::move(writes)).status());
  return change->matches();
}

// The rows of one reply: a key, then a value unless there are only keys, then a token if asked for.
class WholePage final : public Cursor {
 public:
  WholePage(std::vector<Reply> elements, bool has_values, bool has_tokens)
      : elements_(std::move(elements)), has_values_(has_values), has_tokens_(has_tokens) {
    next();
  }

  std::size_t width() const { return 1U + (has_values_ ? 1U : 0U) + (has_tokens_ ? 1U : 0U); }
  std::size_t rows() const { return elements_.size() / width(); }
  void next() override {
    valid_ = end_ + width() <= elements_.size();
    if (!valid_) return;
    entry_ = {elements_[end_].text, has_values_ ? elements_[end_ + 1].text : std::string_view()};
    end_ += width();
  }
  const Status& status() const override { return status_; }
  std::string resume_token() const override {
    return has_tokens_ && end_ > 0 ? elements_[end_ - 1].text : "";
  }

 private:
  const std::vector<Reply> elements_;
  const bool has_values_;
  const bool has_tokens_;
  std::size_t end_ = 0;
  const Status status_;
};

// Null if there are more rows than the server sends at once.
Scan whole_page(Link& link, Words words, uint64_t limit, bool has_values,
                const QueryOptions* query) {
  add_clause("LIMIT", std::to_string(limit <= kMaximumRowsAtOnce ? limit : kRowsOfShortScan),
             &words);
  Result<Reply> reply = link.query_at_snapshot(long_read(std::move(words)),
                                               query != nullptr ? query->progress : nullptr);
  if (reply.status().is(StatusCode::kAborted) || reply.status().is(StatusCode::kIoError))
    return reply.status();
  if (!reply.ok() || reply->items.size() != 2) return {nullptr};
  auto page =
      std::make_unique<WholePage>(std::move(reply->items[1].items), has_values, query != nullptr);
  const bool is_whole = reply->items[0].text.empty() || page->rows() == limit;
  return {is_whole ? std::move(page) : nullptr};
}

}  // namespace

Result<QueryOptions> portable_options(const QueryCall& call) {
  QueryOptions options = *call.options;
  if (options.fields.empty() && !options.fields.is_all() &&
      (call.kind == QueryCall::Kind::kFind || call.kind == QueryCall::Kind::kExplain)) {
    ASHLAR_TRY(QuerySpec::make(call.prefix, call.filter, options).status());
    options.fields = FieldList::all();
    options.without = {"$"};
  }
  if (!lacks_sort_guard(options)) return options;
  ASHLAR_TRY_ASSIGN(options.sort, read_signs(options.sort));
  if (lacks_sort_guard(options)) options.sort.emplace_back(std::string(kSortGuard));
  return options;
}

Scan scan_at_once(Link& link, const RangeCall& call) {
  if (call.limit == 0) return {nullptr};
  return whole_page(link, range_query(call).words, call.limit, !call.keys_only, nullptr);
}

Scan scan_at_once(Link& link, const QueryCall& call) {
  const QueryOptions& options = *call.options;
  // A sort that has more rows would be done twice. The server ignores SKIP after a token.
  if (options.limit == 0 || call.has_groups() ||
      (options.limit > kMaximumRowsAtOnce && !options.sort.empty()) ||
      (options.skip != 0 && !options.after.empty()))
    return {nullptr};
  ASHLAR_TRY_ASSIGN(Words words, query_words("ASH.FIND", call));
  add_window({.skip = options.skip}, &words);
  add_clause("AFTER", options.after, &words);
  words.emplace_back("TOKENS");
  return whole_page(link, std::move(words), options.limit, !options.keys_only, &options);
}

Scan scan_with(PageFetcher fetcher, const RangeCall& call, const Paging& paging) {
  PagedQuery query = range_query(call);
  query.paging = {.is_cautious = paging.is_cautious, .used = paging.used};
  query.is_reverse = call.reverse;
  query.first_rows = call.first_rows;
  return pages_of(std::move(fetcher), std::move(query));
}

Scan scan_with(PageFetcher fetcher, const QueryCall& call, Paging paging) {
  if (call.has_groups()) return scan_results(std::move(fetcher), call);
  paging.is_cautious = false;
  const QueryOptions& options = *call.options;
  ASHLAR_TRY_ASSIGN(Words words, query_words("ASH.FIND", call));
  return pages_of(std::move(fetcher),
                  {std::move(words), options.keys_only ? Rows::kKeys : Rows::kEntries,
                   options.limit, options.skip, options.after, options.progress, paging,
                   !options.sort.empty(), /*has_tokens=*/true});
}

Result<uint64_t> LinkBackend::count_range(Bytes from, Bytes to) {
  Words words = range_query({.from = from, .to = to, .keys_only = true}).words;
  words.emplace_back("COUNTONLY");
  ASHLAR_TRY_ASSIGN(const Reply reply, link_->call(long_read(std::move(words))));
  return static_cast<uint64_t>(reply.number);
}

Result<uint64_t> LinkBackend::count_where(const QueryCall& call) {
  ASHLAR_TRY_ASSIGN(Words words, query_words("ASH.COUNT", call));
  add_window(*call.options, &words);
  ASHLAR_TRY_ASSIGN(const Reply reply,
                    link_->query(long_read(std::move(words)), call.options->progress));
  return static_cast<uint64_t>(reply.number);
}

Result<Changed> LinkBackend::change_where(const QueryCall& call) {
  const QueryOptions& options = *call.options;
  const bool deletes = call.kind == QueryCall::Kind::kDelete;
  if (lists_keys(options.after)) {
    auto change =
        ListedChange::make(call.prefix, call.filter,
                           deletes ? std::nullopt : std::optional(call.operand), options.after);
    ASHLAR_TRY_ASSIGN(const uint64_t changed, change_listed_keys(*link_, std::move(change)));
    return Changed{changed};
  }
  if (!deletes) ASHLAR_TRY(parse_update(call.operand).status());
  ASHLAR_TRY_ASSIGN(Words words, query_words(deletes ? "ASH.DELETE" : "ASH.UPDATE", call));
  add_window(options, &words);
  if (options.upsert) words.emplace_back("UPSERT");
  add_clause("KEY", options.upsert_key, &words);
  if (call.kind == QueryCall::Kind::kUpdateOne) words.emplace_back("RETURNING");
  ASHLAR_TRY_ASSIGN(const Reply reply, link_->call(long_write(std::move(words))));
  if (call.kind == QueryCall::Kind::kUpdateOne) {
    if (reply.items.size() != 2) return Changed();
    return Changed{1, {reply.items[0].text, reply.items[1].text}};
  }
  if (!options.upsert) return Changed{static_cast<uint64_t>(reply.number)};
  if (reply.items.size() != 2) return unexpected_reply();
  return Changed{static_cast<uint64_t>(reply.items[0].number), {reply.items[1].text, {}}};
}

Result<std::string> LinkBackend::explain_as(const QueryCall& call, bool as_json) {
  const QueryOptions& options = *call.options;
  ASHLAR_TRY_ASSIGN(Words words, query_words("ASH.EXPLAIN", call));
  add_window(options, &words);
  add_clause("AFTER", options.after, &words);
  if (as_json) words.emplace_back("JSON");
  ASHLAR_TRY_ASSIGN(Reply reply, link_->query(long_read(std::move(words)), options.progress));
  return std::move(reply.text);
}

Result<Explanation> LinkBackend::explain(const QueryCall& call) {
  Explanation explanation;
  ASHLAR_TRY_ASSIGN(explanation.text, explain_as(call, false));
  ASHLAR_TRY_ASSIGN(explanation.json, explain_as(call, true));
  return explanation;
}

}  // namespace ashlar::remote
