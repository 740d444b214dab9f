// The queries of Database, and those of Transaction.
#include <utility>

#include "api/checked_calls.h"
#include "api/database_internals.h"
#include "document/json_text.h"
#include "query/grouping.h"
#include "query/listed_keys.h"

namespace ashlar {
namespace {

using api::Backend;
using api::ChosenReader;
using enum QueryCall::Kind;

// Returns the token as the engine takes it for this very query, or nothing if it is that already.
std::optional<QueryOptions> adapt_token(const QueryCall& call) {
  Result<ResumePoint> point = ResumePoint::parse(call.options->after);
  if (!point.ok() || !point->shape) return std::nullopt;
  QueryOptions options = *call.options;
  options.after.clear();
  const Result<QuerySpec> spec = QuerySpec::make(call.prefix, call.filter, options);
  if (spec.ok() && point->shape == shape_of_query(call.prefix, call.filter, options) &&
      point->fingerprint != spec->fingerprint()) {
    point->fingerprint = spec->fingerprint();
    if (!options.sort.empty() && !point->plan.empty()) point->index ^= ResumePoint::kOtherValues;
  }
  options.after = point->to_text();
  return options;
}

template <auto kRun>
auto run_checked(Backend& backend, QueryCall call)
    -> std::invoke_result_t<decltype(kRun), Backend&, const QueryCall&> {
  const std::string& after = call.options->after;
  const std::optional<QueryOptions> adapted = after.empty() ? std::nullopt : adapt_token(call);
  if (adapted) call.options = &*adapted;
  if (after.empty() || !lists_keys(after))
    ASHLAR_TRY(check_call(call, api::probe_of(backend, call.options)));
  return std::invoke(kRun, backend, call);
}

// Its tokens also continue a query whose filter has other values.
DocumentRange find_all(Backend& backend, const QueryCall& call, std::shared_ptr<void> lease) {
  api::Scan rows = run_checked<&Backend::query>(backend, call);
  const uint64_t shape = rows.ok() ? shape_of_query(call.prefix, call.filter, *call.options) : 0;
  return api::hand_out<DocumentRange>(std::move(rows), std::move(lease), shape);
}

JsonRange find_results(Backend& backend, const QueryCall& call, std::shared_ptr<void> lease) {
  return api::hand_out<JsonRange>(run_checked<api::results_of>(backend, call), std::move(lease));
}

Result<Document> find_first(Backend& backend, api::Bytes prefix, const FilterSource& filter,
                            QueryOptions options) {
  options.limit = 1;
  ASHLAR_TRY_ASSIGN(const auto found,
                    (run_checked<&Backend::query>(backend, {kFind, prefix, filter, &options})));
  ASHLAR_TRY(found->status());
  if (!found->valid()) return Status::not_found("no document matches");
  return Document{std::string(found->entry().key), std::string(found->entry().value)};
}

Result<std::vector<ValueCount>> count_each(Backend& backend, api::Bytes prefix, api::Bytes field,
                                           api::Bytes filter, const QueryOptions& options) {
  const Grouping grouping = counts_of_values(field);
  const JsonRange groups =
      find_results(backend, {kGroup, prefix, filter, &options, {}, &grouping}, nullptr);
  std::vector<ValueCount> counts;
  for (const std::string_view text : groups) {
    ASHLAR_TRY_ASSIGN(const JsonValue group, parse_json(text));
    const JsonValue* const value = group.find(grouping.by.front());
    const JsonValue* const number = group.find("count");
    if (value == nullptr || number == nullptr) return api::mismatched_call();
    counts.push_back({to_json(*value), static_cast<uint64_t>(number->as_int())});
  }
  ASHLAR_TRY(groups.status());
  return counts;
}

Result<api::Changed> change_matches(Backend& backend, const QueryCall& call) {
  if (call.options->snapshot != nullptr)
    return Status::invalid_argument("documents are changed as they are now, not as of a snapshot");
  return run_checked<&Backend::change_where>(backend, call);
}

Result<uint64_t> change_all(Backend& backend, const QueryCall& call) {
  ASHLAR_TRY_ASSIGN(api::Changed changed, change_matches(backend, call));
  if (call.options->upserted_key != nullptr)
    *call.options->upserted_key = std::move(changed.written.key);
  return changed.documents;
}

Result<Document> update_first(Backend& backend, api::Bytes prefix, api::Bytes filter,
                              api::Bytes update, QueryOptions options) {
  options.limit = 1;
  const QueryCall call{kUpdateOne, prefix, filter, &options, update};
  ASHLAR_TRY_ASSIGN(api::Changed changed, change_matches(backend, call));
  if (changed.documents == 0) return Status::not_found("no document matches");
  return std::move(changed.written);
}

Backend& query_source(const Transaction& transaction, const QueryOptions& options) {
  if (options.snapshot == nullptr) return DatabaseInternals::backend(transaction);
  static auto* const kRefusal = new api::FailedBackend(
      Status::invalid_argument("a query in a transaction takes no snapshot"));
  return *kRefusal;
}

Backend& query_target(const Transaction& transaction) {
  return api::writer_in(DatabaseInternals::backend(transaction));
}

std::shared_ptr<void> lease_of(const Transaction& transaction) {
  return DatabaseInternals::backend(transaction).usage.sink;
}

}  // namespace

std::string range_internal::Handle::token() const {
  if (cursor_ == nullptr) return {};
  const uint64_t shape = cursor_->sharing_.shape;
  return shape != 0 ? with_shape(cursor_->resume_token(), shape) : cursor_->resume_token();
}

// --- Database -----------------------------------------------------------------------------------

DocumentRange Database::find(Text prefix, FilterText filter, const QueryOptions& options) const {
  return find_all(*ChosenReader(*parts_, options.snapshot), {kFind, prefix, filter, &options},
                  DatabaseInternals::lease(*this));
}

Result<Document> Database::find_one(Text prefix, FilterText filter,
                                    const QueryOptions& options) const {
  return find_first(*ChosenReader(*parts_, options.snapshot), prefix, filter, options);
}

Result<uint64_t> Database::count_where(Text prefix, FilterText filter,
                                       const QueryOptions& options) const {
  return run_checked<&Backend::count_where>(*ChosenReader(*parts_, options.snapshot),
                                            {kCount, prefix, filter, &options});
}

Result<std::vector<ValueCount>> Database::count_by(Text prefix, Text field, Text filter,
                                                   const QueryOptions& options) const {
  return count_each(*ChosenReader(*parts_, options.snapshot), prefix, field, filter, options);
}

JsonRange Database::distinct(Text prefix, Text field, Text filter,
                             const QueryOptions& options) const {
  return find_results(*ChosenReader(*parts_, options.snapshot),
                      {kDistinct, prefix, filter, &options, field},
                      DatabaseInternals::lease(*this));
}

JsonRange Database::group(Text prefix, const Grouping& grouping, Text filter,
                          const QueryOptions& options) const {
  return find_results(*ChosenReader(*parts_, options.snapshot),
                      {kGroup, prefix, filter, &options, {}, &grouping},
                      DatabaseInternals::lease(*this));
}

Result<uint64_t> Database::update_where(Text prefix, Text filter, Text update,
                                        const QueryOptions& options) {
  return change_all(parts_->writer({}), {kUpdate, prefix, filter, &options, update});
}

Result<Document> Database::update_one(Text prefix, Text filter, Text update,
                                      const QueryOptions& options) {
  return update_first(parts_->writer({}), prefix, filter, update, options);
}

Result<uint64_t> Database::delete_where(Text prefix, Text filter, const QueryOptions& options) {
  return change_all(parts_->writer({}), {kDelete, prefix, filter, &options});
}

Result<Explanation> Database::explain(Text prefix, Text filter, const QueryOptions& options) const {
  return run_checked<&Backend::explain>(*ChosenReader(*parts_, options.snapshot),
                                        {kExplain, prefix, filter, &options});
}

// --- Transaction --------------------------------------------------------------------------------

DocumentRange Transaction::find(Text prefix, FilterText filter, const QueryOptions& options) {
  return find_all(query_source(*this, options), {kFind, prefix, filter, &options}, lease_of(*this));
}

Result<Document> Transaction::find_one(Text prefix, FilterText filter,
                                       const QueryOptions& options) {
  return find_first(query_source(*this, options), prefix, filter, options);
}

Result<uint64_t> Transaction::count_where(Text prefix, FilterText filter,
                                          const QueryOptions& options) {
  return run_checked<&Backend::count_where>(query_source(*this, options),
                                            {kCount, prefix, filter, &options});
}

Result<std::vector<ValueCount>> Transaction::count_by(Text prefix, Text field, Text filter,
                                                      const QueryOptions& options) {
  return count_each(query_source(*this, options), prefix, field, filter, options);
}

JsonRange Transaction::distinct(Text prefix, Text field, Text filter, const QueryOptions& options) {
  return find_results(query_source(*this, options), {kDistinct, prefix, filter, &options, field},
                      lease_of(*this));
}

JsonRange Transaction::group(Text prefix, const Grouping& grouping, Text filter,
                             const QueryOptions& options) {
  return find_results(query_source(*this, options),
                      {kGroup, prefix, filter, &options, {}, &grouping}, lease_of(*this));
}

Result<uint64_t> Transaction::update_where(Text prefix, Text filter, Text update,
                                           const QueryOptions& options) {
  return change_all(query_target(*this), {kUpdate, prefix, filter, &options, update});
}

Result<Document> Transaction::update_one(Text prefix, Text filter, Text update,
                                         const QueryOptions& options) {
  return update_first(query_target(*this), prefix, filter, update, options);
}

Result<uint64_t> Transaction::delete_where(Text prefix, Text filter, const QueryOptions& options) {
  return change_all(query_target(*this), {kDelete, prefix, filter, &options});
}

Result<Explanation> Transaction::explain(Text prefix, Text filter, const QueryOptions& options) {
  return run_checked<&Backend::explain>(query_source(*this, options),
                                        {kExplain, prefix, filter, &options});
}

}  // namespace ashlar
