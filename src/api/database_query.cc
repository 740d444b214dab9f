// The queries of Database, and those of Transaction.
#include <algorithm>
#include <type_traits>

#include "api/back_off.h"
#include "api/database_internals.h"
#include "api/database_parts.h"
#include "api/match_probe.h"
#include "ashlar/database.h"
#include "base/coding.h"
#include "base/try.h"
#include "document/json_text.h"
#include "query/grouping.h"
#include "query/listed_keys.h"
#include "query/query_calls.h"
#include "query/result_window.h"
#include "txn/range_cursor.h"
#include "txn/range_handle.h"

namespace ashlar {
namespace {

using rpc::Method;

rpc::Call query_call(Method method, std::string_view prefix, std::string_view filter,
                     const QueryOptions& options, std::string_view operand = {},
                     const Grouping* grouping = nullptr) {
  return {.method = method,
          .key = prefix,
          .value = filter,
          .operand = operand,
          .grouping = grouping,
          .query = &options,
          .snapshot = options.snapshot};
}

// The types that the public queries return.
using Count = Result<uint64_t>;
using Changed = Result<rpc::Updated>;
template <typename Outcome>
constexpr bool kIsRange =
    std::is_same_v<Outcome, DocumentRange> || std::is_same_v<Outcome, JsonRange>;

// --- Where a query runs ---

template <typename Outcome>
Outcome run_at(QueryMoment moment, const rpc::Call& call) {
  const QueryOptions& options = *call.query;
  if constexpr (std::is_same_v<Outcome, DocumentRange>) {
    return find_documents(std::move(moment), call.key, call.value, options);
  } else if constexpr (std::is_same_v<Outcome, Count>) {
    return count_documents(std::move(moment), call.key, call.value, options);
  } else if constexpr (std::is_same_v<Outcome, JsonRange>) {
    return call.grouping != nullptr
               ? group_documents(std::move(moment), call.key, *call.grouping, call.value, options)
               : distinct_values(std::move(moment), call.key, call.operand, call.value, options);
  } else {
    return explain_query(std::move(moment), call.key, call.value, options);
  }
}

Changed change_in(TransactionState& state, const rpc::Call& call) {
  rpc::Updated updated;
  if (call.method == Method::kDeleteWhere) {
    ASHLAR_TRY_ASSIGN(updated.documents,
                      delete_documents(state, call.key, call.value, *call.query));
    return updated;
  }
  QueryOptions options = *call.query;
  options.upserted_key = &updated.upserted_key;
  Document last;
  ASHLAR_TRY_ASSIGN(updated.documents,
                    update_documents(state, call.key, call.value, call.operand, options, &last));
  return call.method == Method::kUpdateOne && updated.documents > 0 ? rpc::updated_one(last)
                                                                    : updated;
}

// The options in a form that a holder or server of release 0.6.0 takes rightly or refuses; nullopt
// if they have it. Neither protocol has an empty list of fields.
Result<std::optional<QueryOptions>> portable_options(const rpc::Call& call) {
  const bool has_no_fields = call.query->fields.empty() && !call.query->fields.is_all();
  if (!has_no_fields && !lacks_sort_guard(*call.query)) return std::optional<QueryOptions>();
  QueryOptions options = *call.query;
  if (has_no_fields && (call.method == Method::kFind || call.method == Method::kExplain)) {
    ASHLAR_TRY(QuerySpec::make(call.key, call.value, options).status());
    options.fields = FieldList::all();
    options.without = {"$"};
  }
  ASHLAR_TRY_ASSIGN(options.sort, read_signs(options.sort));
  if (lacks_sort_guard(options)) options.sort.emplace_back(std::string(kSortGuard));
  return std::optional(std::move(options));
}

template <typename Outcome>
Outcome run_through(rpc::Delegate& delegate, rpc::Call call) {
  const Result<std::optional<QueryOptions>> portable = portable_options(call);
  if (!portable.ok()) return Outcome(portable.status());
  if (const std::optional<QueryOptions>& options = *portable) call.query = &*options;
  if constexpr (kIsRange<Outcome>) {
    return delegate.open<Outcome>(call);
  } else if constexpr (std::is_same_v<Outcome, Changed>) {
    if (call.method != Method::kDeleteWhere) return delegate.ask<rpc::Updated>(call);
    ASHLAR_TRY_ASSIGN(const uint64_t deleted, delegate.ask<uint64_t>(call));
    return rpc::Updated{deleted};
  } else {
    return delegate.ask<std::remove_cvref_t<decltype(*std::declval<Outcome>())>>(call);
  }
}

template <typename Outcome>
Outcome run_on(const Transaction& transaction, const rpc::Call& call) {
  const std::shared_ptr<TransactionState>& state = DatabaseInternals::state(transaction);
  if (state == nullptr) return run_through<Outcome>(rpc::delegate_of(transaction), call);
  if (call.snapshot != nullptr)
    return Outcome(Status::invalid_argument("a query in a transaction takes no snapshot"));
  if (Status usable = state->usable(); !usable.ok()) return Outcome(std::move(usable));
  if constexpr (std::is_same_v<Outcome, Changed>) {
    return change_in(*state, call);
  } else {
    QueryMoment moment = QueryMoment::of(*state);
    moment.is_loop = call.method == Method::kFind;
    moment.may_change = moment.is_loop && !state->is_read_only();
    if (moment.is_loop && call.query->limit > 1) state->usage().has_loop = true;
    return run_at<Outcome>(std::move(moment), call);
  }
}

template <typename Outcome>
Outcome run_on(const Database& database, const rpc::Call& call) {
  if (auto* const delegate = DatabaseInternals::delegate(database))
    return run_through<Outcome>(*delegate, call);
  const Transaction* const bound =
      call.snapshot == nullptr ? DatabaseInternals::bound(database) : nullptr;
  if (bound != nullptr) return run_on<Outcome>(*bound, call);
  Engine& engine = DatabaseInternals::engine(database);
  if (engine.is_foreign(call.snapshot)) return Outcome(engine.refuse_snapshot());
  const IndexCatalogue& indexes = DatabaseInternals::indexes(database);
  if (call.snapshot == nullptr) return run_at<Outcome>(QueryMoment::now(engine, indexes), call);
  // A copy, because the range may outlive the caller's snapshot.
  auto own = std::make_unique<const Snapshot>(call.snapshot->sequence(),
                                              DatabaseInternals::pin(*call.snapshot));
  QueryMoment moment = QueryMoment::of(engine, indexes.shared_set(), *own);
  moment.snapshot = std::move(own);
  return run_at<Outcome>(std::move(moment), call);
}

template <typename Target>
JsonRange run_for_results(const Target& target, const rpc::Call& call) {
  return window_of_results(
      call.grouping, call.operand, *call.query,
      [&](const Grouping* grouping, const QueryOptions& options) {
        return run_on<JsonRange>(
            target, query_call(call.method, call.key, call.value, options, call.operand, grouping));
      });
}

Changed change_on(const Transaction& transaction, const rpc::Call& call) {
  ASHLAR_TRY(DatabaseInternals::admit_write(transaction));
  if (call.method != Method::kUpdateOne) rpc::usage_of(transaction).has_bulk_change = true;
  return run_on<Changed>(transaction, call);
}

Changed change_until_committed(Database& database, const rpc::Call& call) {
  const char* const owner = call.method == Method::kDeleteWhere ? "delete_where" : "update_where";
  Engine& engine = DatabaseInternals::engine(database);
  ASHLAR_TRY(engine.check_process());
  for (BackOff back_off(engine);; back_off.pause()) {
    const uint64_t begun_ns = engine.env().monotonic_ns();
    Transaction transaction = database.begin({.owner = owner});
    Changed changed = run_on<Changed>(DatabaseInternals::ignoring_expiry(transaction), call);
    const Status status = changed.ok() ? transaction.commit() : changed.status();
    if (!status.is(StatusCode::kConflict)) return status.ok() ? std::move(changed) : status;
    ASHLAR_TRY(back_off.check_query_retry(begun_ns));
  }
}

Changed change_on(Database& database, const rpc::Call& call) {
  if (call.snapshot != nullptr)
    return Status::invalid_argument("documents are changed as they are now, not as of a snapshot");
  auto* const delegate = DatabaseInternals::delegate(database);
  if (const Transaction* bound =
          delegate == nullptr ? DatabaseInternals::bound_for_write(database) : nullptr)
    return change_on(*bound, call);
  Changed changed = delegate != nullptr ? run_through<Changed>(*delegate, call)
                                        : change_until_committed(database, call);
  return changed.ok() ? std::move(changed) : advise_batches(call.value, changed.status());
}

// --- What a program's own calls get besides ---

// The tokens of its find() also continue a query whose filter has other values.
class ShapedCursor final : public RangeCursor<DocumentRange> {
 public:
  ShapedCursor(DocumentRange range, uint64_t shape)
      : RangeCursor(std::move(range)), shape_(shape) {}
  std::string resume_token() const override {
    return with_shape(RangeCursor::resume_token(), shape_);
  }

 private:
  const uint64_t shape_;
};

// Returns the token as the engine takes it for this very query, or nothing if it is that already.
std::optional<QueryOptions> adapt_token(const rpc::Call& call) {
  Result<ResumePoint> point = ResumePoint::parse(call.query->after);
  if (!point.ok() || !point->shape) return std::nullopt;
  QueryOptions options = *call.query;
  options.after.clear();
  const Result<QuerySpec> spec = QuerySpec::make(call.key, call.value, options);
  if (spec.ok() && point->shape == shape_of_query(call.key, call.value, options) &&
      point->fingerprint != spec->fingerprint()) {
    point->fingerprint = spec->fingerprint();
    if (!options.sort.empty() && !point->plan.empty()) point->index ^= ResumePoint::kOtherValues;
  }
  options.after = point->to_text();
  return options;
}

template <typename Outcome, typename Target>
Outcome run_query(Target& target, rpc::Call call) {
  const auto run = [&] {
    if constexpr (std::is_same_v<Outcome, Changed>) {
      return change_on(target, call);
    } else if constexpr (std::is_same_v<Outcome, JsonRange>) {
      return run_for_results(target, call);
    } else {
      return run_on<Outcome>(target, call);
    }
  };
  const InnerCalls inner;
  std::shared_ptr<void> lease = inner.is_outermost() ? DatabaseInternals::lease(target) : nullptr;
  if (lease == nullptr || lists_keys(call.query->after)) return run();
  const std::optional<QueryOptions> adapted =
      call.query->after.empty() ? std::nullopt : adapt_token(call);
  if (adapted) call.query = &*adapted;
  Status refusal = check_call(call, probe_of(target, call.query));
  Outcome outcome = refusal.ok() ? run() : Outcome(std::move(refusal));
  if constexpr (std::is_same_v<Outcome, DocumentRange>) {
    if (outcome.status().ok()) {
      outcome = Outcome(std::make_unique<ShapedCursor>(
          std::move(outcome), shape_of_query(call.key, call.value, *call.query)));
    }
  }
  if constexpr (kIsRange<Outcome>) {
    return hand_out(std::move(outcome), std::move(lease));
  } else {
    return outcome;
  }
}

// --- The calls that are made of others ---

template <typename Target>
Count change_where(Target& target, const rpc::Call& call) {
  ASHLAR_TRY_ASSIGN(rpc::Updated updated, run_query<Changed>(target, call));
  if (call.query->upserted_key != nullptr)
    *call.query->upserted_key = std::move(updated.upserted_key);
  return updated.documents;
}

template <typename Target>
Result<Document> update_first(Target& target, std::string_view prefix, std::string_view filter,
                              std::string_view update, QueryOptions options) {
  options.limit = 1;
  ASHLAR_TRY_ASSIGN(
      const rpc::Updated updated,
      run_query<Changed>(target, query_call(Method::kUpdateOne, prefix, filter, options, update)));
  if (updated.documents == 0) return Status::not_found("no document matches");
  ByteReader in(updated.upserted_key);
  return Document{std::string(in.prefixed()), std::string(in.bytes(in.left()))};
}

template <typename Target>
Result<Document> find_first(Target& target, std::string_view prefix, std::string_view filter,
                            QueryOptions options) {
  options.limit = 1;
  const DocumentRange found = target.find(prefix, filter, options);
  ASHLAR_TRY(found.status());
  if (found.begin() == found.end()) return Status::not_found("no document matches");
  const auto [key, value] = *found.begin();
  return Document{std::string(key), std::string(value)};
}

template <typename Target>
Result<std::vector<ValueCount>> count_each(Target& target, std::string_view prefix,
                                           std::string_view field, std::string_view filter,
                                           const QueryOptions& options) {
  const Grouping grouping = counts_of_values(field);
  const JsonRange groups = target.group(prefix, grouping, filter, options);
  std::vector<ValueCount> counts;
  for (const std::string_view text : groups) {
    ASHLAR_TRY_ASSIGN(const JsonValue group, parse_json(text));
    const JsonValue* const value = group.find(grouping.by.front());
    const JsonValue* const number = group.find("count");
    if (value == nullptr || number == nullptr) return rpc::mismatched_call();
    counts.push_back({to_json(*value), static_cast<uint64_t>(number->as_int())});
  }
  ASHLAR_TRY(groups.status());
  return counts;
}

}  // namespace

// --- Database -----------------------------------------------------------------------------------

DocumentRange Database::find(Text prefix, Text filter, const QueryOptions& options) const {
  return run_query<DocumentRange>(*this, query_call(Method::kFind, prefix, filter, options));
}

Result<Document> Database::find_one(Text prefix, Text filter, const QueryOptions& options) const {
  return find_first(*this, prefix, filter, options);
}

Result<uint64_t> Database::count_where(Text prefix, Text filter,
                                       const QueryOptions& options) const {
  return run_query<Count>(*this, query_call(Method::kCountWhere, prefix, filter, options));
}

Result<std::vector<ValueCount>> Database::count_by(Text prefix, Text field, Text filter,
                                                   const QueryOptions& options) const {
  return count_each(*this, prefix, field, filter, options);
}

JsonRange Database::distinct(Text prefix, Text field, Text filter,
                             const QueryOptions& options) const {
  return run_query<JsonRange>(*this, query_call(Method::kDistinct, prefix, filter, options, field));
}

JsonRange Database::group(Text prefix, const Grouping& grouping, Text filter,
                          const QueryOptions& options) const {
  return run_query<JsonRange>(*this,
                              query_call(Method::kGroup, prefix, filter, options, {}, &grouping));
}

Result<uint64_t> Database::update_where(Text prefix, Text filter, Text update,
                                        const QueryOptions& options) {
  return change_where(*this, query_call(Method::kUpdateWhere, prefix, filter, options, update));
}

Result<Document> Database::update_one(Text prefix, Text filter, Text update,
                                      const QueryOptions& options) {
  return update_first(*this, prefix, filter, update, options);
}

Result<uint64_t> Database::delete_where(Text prefix, Text filter, const QueryOptions& options) {
  return change_where(*this, query_call(Method::kDeleteWhere, prefix, filter, options));
}

Result<Explanation> Database::explain(Text prefix, Text filter, const QueryOptions& options) const {
  return run_query<Result<Explanation>>(*this,
                                        query_call(Method::kExplain, prefix, filter, options));
}

// --- Transaction --------------------------------------------------------------------------------

DocumentRange Transaction::find(Text prefix, Text filter, const QueryOptions& options) {
  return run_query<DocumentRange>(*this, query_call(Method::kFind, prefix, filter, options));
}

Result<Document> Transaction::find_one(Text prefix, Text filter, const QueryOptions& options) {
  return find_first(*this, prefix, filter, options);
}

Result<uint64_t> Transaction::count_where(Text prefix, Text filter, const QueryOptions& options) {
  return run_query<Count>(*this, query_call(Method::kCountWhere, prefix, filter, options));
}

Result<std::vector<ValueCount>> Transaction::count_by(Text prefix, Text field, Text filter,
                                                      const QueryOptions& options) {
  return count_each(*this, prefix, field, filter, options);
}

JsonRange Transaction::distinct(Text prefix, Text field, Text filter, const QueryOptions& options) {
  return run_query<JsonRange>(*this, query_call(Method::kDistinct, prefix, filter, options, field));
}

JsonRange Transaction::group(Text prefix, const Grouping& grouping, Text filter,
                             const QueryOptions& options) {
  return run_query<JsonRange>(*this,
                              query_call(Method::kGroup, prefix, filter, options, {}, &grouping));
}

Result<uint64_t> Transaction::update_where(Text prefix, Text filter, Text update,
                                           const QueryOptions& options) {
  return change_where(*this, query_call(Method::kUpdateWhere, prefix, filter, options, update));
}

Result<Document> Transaction::update_one(Text prefix, Text filter, Text update,
                                         const QueryOptions& options) {
  return update_first(*this, prefix, filter, update, options);
}

Result<uint64_t> Transaction::delete_where(Text prefix, Text filter, const QueryOptions& options) {
  return change_where(*this, query_call(Method::kDeleteWhere, prefix, filter, options));
}

Result<Explanation> Transaction::explain(Text prefix, Text filter, const QueryOptions& options) {
  return run_query<Result<Explanation>>(*this,
                                        query_call(Method::kExplain, prefix, filter, options));
}

}  // namespace ashlar
