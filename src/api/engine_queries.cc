// Queries, and changes by a filter, on the engine and in its transactions.
#include <utility>

#include "api/back_off.h"
#include "api/database_internals.h"
#include "api/engine_backend.h"
#include "api/engine_transaction.h"
#include "query/listed_keys.h"
#include "query/query_calls.h"
#include "txn/range_handle.h"

namespace ashlar::api {
namespace {

Scan query_at(QueryMoment moment, const QueryCall& call) {
  const auto release = range_internal::Access::release;
  const QueryOptions& options = *call.options;
  if (call.kind == QueryCall::Kind::kFind)
    return release(find_documents(std::move(moment), call.prefix, call.filter, options));
  return release(
      call.grouping != nullptr
          ? group_documents(std::move(moment), call.prefix, *call.grouping, call.filter, options)
          : distinct_values(std::move(moment), call.prefix, call.operand, call.filter, options));
}

}  // namespace

QueryMoment EngineBackend::moment() const {
  if (snapshot_ == nullptr) return QueryMoment::now(engine_, indexes_);
  // A copy, because the range may outlive the caller's snapshot.
  auto own = std::make_unique<const Snapshot>(DatabaseInternals::copy(*snapshot_));
  QueryMoment moment = QueryMoment::of(engine_, indexes_.shared_set(), *own);
  moment.snapshot = std::move(own);
  return moment;
}

Scan EngineBackend::query(const QueryCall& call) {
  return query_at(moment(), call);
}

Result<uint64_t> EngineBackend::count_where(const QueryCall& call) {
  return count_documents(moment(), call.prefix, call.filter, *call.options);
}

Result<Explanation> EngineBackend::explain(const QueryCall& call) {
  return explain_query(moment(), call.prefix, call.filter, *call.options);
}

Result<Changed> EngineBackend::change_where(const QueryCall& call) {
  const char* const owner = call.kind == QueryCall::Kind::kDelete ? "delete_where" : "update_where";
  ASHLAR_TRY(engine_.check_process());
  for (BackOff back_off(engine_);; back_off.pause()) {
    const uint64_t begun_ns = engine_.env().monotonic_ns();
    const auto transaction = new_transaction({.owner = owner});
    Result<Changed> changed = transaction->ignoring_expiry().change_where(call);
    Status status = changed.ok() ? transaction->commit(false) : changed.status();
    if (status.ok()) return changed;
    if (!status.is(StatusCode::kConflict)) return advise_batches(call.filter, status);
    ASHLAR_TRY(back_off.check_query_retry(begun_ns));
  }
}

Scan EngineTransaction::query(const QueryCall& call) {
  ASHLAR_TRY(state_->usable());
  QueryMoment moment = QueryMoment::of(*state_);
  moment.is_loop = call.kind == QueryCall::Kind::kFind;
  moment.may_change = moment.is_loop && !state_->is_read_only();
  if (moment.is_loop && call.options->limit > 1) has_loop_ = true;
  return query_at(std::move(moment), call);
}

Result<uint64_t> EngineTransaction::count_where(const QueryCall& call) {
  ASHLAR_TRY(state_->usable());
  return count_documents(QueryMoment::of(*state_), call.prefix, call.filter, *call.options);
}

Result<Explanation> EngineTransaction::explain(const QueryCall& call) {
  ASHLAR_TRY(state_->usable());
  return explain_query(QueryMoment::of(*state_), call.prefix, call.filter, *call.options);
}

Result<Changed> EngineTransaction::change_where(const QueryCall& call) {
  ASHLAR_TRY(check_growth());
  ASHLAR_TRY(state_->usable());
  Changed changed;
  if (call.kind == QueryCall::Kind::kDelete) {
    ASHLAR_TRY_ASSIGN(changed.documents,
                      delete_documents(*state_, call.prefix, call.filter, *call.options));
    return changed;
  }
  QueryOptions options = *call.options;
  options.upserted_key = &changed.written.key;
  Document last;
  ASHLAR_TRY_ASSIGN(changed.documents, update_documents(*state_, call.prefix, call.filter,
                                                        call.operand, options, &last));
  if (call.kind == QueryCall::Kind::kUpdateOne) changed.written = std::move(last);
  return changed;
}

}  // namespace ashlar::api
