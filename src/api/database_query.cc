// The queries of Database, and those of Transaction.
#include "api/database_internals.h"
#include "api/database_parts.h"
#include "ashlar/database.h"
#include "base/try.h"
#include "query/listed_keys.h"
#include "query/query_calls.h"

namespace ashlar {
namespace {

using rpc::Method;

QueryMoment moment_of(Engine& engine, const IndexCatalogue& indexes, const QueryOptions& options) {
  if (options.snapshot == nullptr) return QueryMoment::now(engine, indexes);
  return QueryMoment::of(engine, indexes.shared_set(), *options.snapshot);
}

Status check_change(const QueryOptions& options) {
  if (options.snapshot == nullptr) return {};
  return Status::invalid_argument("documents are changed as they are now, not as of a snapshot");
}

// Whether a query in this transaction can begin.
Status check(const TransactionState& state, const QueryOptions& options) {
  if (options.snapshot != nullptr) {
    return Status::invalid_argument("a query in a transaction takes no snapshot");
  }
  return state.usable();
}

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

Result<uint64_t> update_through(rpc::Delegate& delegate, std::string_view prefix,
                                std::string_view filter, std::string_view update,
                                const QueryOptions& options) {
  const rpc::Call call = query_call(Method::kUpdateWhere, prefix, filter, options, update);
  ASHLAR_TRY_ASSIGN(rpc::Updated updated, delegate.ask<rpc::Updated>(call));
  if (options.upserted_key != nullptr) *options.upserted_key = std::move(updated.upserted_key);
  return updated.documents;
}

Result<uint64_t> advising_batches(std::string_view filter, Result<uint64_t> outcome) {
  if (outcome.ok()) return outcome;
  return advise_batches(filter, outcome.status());
}

}  // namespace

// --- Database ----------------------------------------------------------------------------------

DocumentRange Database::find(std::string_view prefix, std::string_view filter,
                             const QueryOptions& options) const {
  if (engine_ == nullptr) {
    return parts_->delegate->open<DocumentRange>(
        query_call(Method::kFind, prefix, filter, options));
  }
  if (auto* tx = reading_transaction(options.snapshot)) {
    return tx->find(prefix, filter, options);
  }
  if (engine_->is_foreign(options.snapshot)) return DocumentRange(engine_->refuse_snapshot());
  return find_documents(moment_of(*engine_, *parts_->indexes, options), prefix, filter, options);
}

Result<uint64_t> Database::count_where(std::string_view prefix, std::string_view filter,
                                       const QueryOptions& options) const {
  if (engine_ == nullptr) {
    return parts_->delegate->ask<uint64_t>(
        query_call(Method::kCountWhere, prefix, filter, options));
  }
  if (auto* tx = reading_transaction(options.snapshot)) {
    return tx->count_where(prefix, filter, options);
  }
  if (engine_->is_foreign(options.snapshot)) return engine_->refuse_snapshot();
  return count_documents(moment_of(*engine_, *parts_->indexes, options), prefix, filter, options);
}

JsonRange Database::distinct(std::string_view prefix, std::string_view field,
                             std::string_view filter, const QueryOptions& options) const {
  if (engine_ == nullptr) {
    return parts_->delegate->open<JsonRange>(
        query_call(Method::kDistinct, prefix, filter, options, field));
  }
  if (auto* tx = reading_transaction(options.snapshot)) {
    return tx->distinct(prefix, field, filter, options);
  }
  if (engine_->is_foreign(options.snapshot)) return JsonRange(engine_->refuse_snapshot());
  return distinct_values(moment_of(*engine_, *parts_->indexes, options), prefix, field, filter,
                         options);
}

JsonRange Database::group(std::string_view prefix, const Grouping& grouping,
                          std::string_view filter, const QueryOptions& options) const {
  if (engine_ == nullptr) {
    return parts_->delegate->open<JsonRange>(
        query_call(Method::kGroup, prefix, filter, options, {}, &grouping));
  }
  if (auto* tx = reading_transaction(options.snapshot)) {
    return tx->group(prefix, grouping, filter, options);
  }
  if (engine_->is_foreign(options.snapshot)) return JsonRange(engine_->refuse_snapshot());
  return group_documents(moment_of(*engine_, *parts_->indexes, options), prefix, grouping, filter,
                         options);
}

Result<uint64_t> Database::update_where(std::string_view prefix, std::string_view filter,
                                        std::string_view update, const QueryOptions& options) {
  ASHLAR_TRY(check_change(options));
  if (engine_ == nullptr) {
    return advising_batches(filter,
                            update_through(*parts_->delegate, prefix, filter, update, options));
  }
  if (auto* tx = bound_for_write()) return tx->update_where(prefix, filter, update, options);
  const auto body = [&](Transaction& tx) {
    return DatabaseInternals::ignoring_expiry(tx).update_where(prefix, filter, update, options);
  };
  return advising_batches(filter, transact(body, {.owner = "update_where"}));
}

Result<uint64_t> Database::delete_where(std::string_view prefix, std::string_view filter,
                                        const QueryOptions& options) {
  ASHLAR_TRY(check_change(options));
  if (engine_ == nullptr) {
    const rpc::Call call = query_call(Method::kDeleteWhere, prefix, filter, options);
    return advising_batches(filter, parts_->delegate->ask<uint64_t>(call));
  }
  if (auto* tx = bound_for_write()) return tx->delete_where(prefix, filter, options);
  const auto body = [&](Transaction& tx) {
    return DatabaseInternals::ignoring_expiry(tx).delete_where(prefix, filter, options);
  };
  return advising_batches(filter, transact(body, {.owner = "delete_where"}));
}

Result<Explanation> Database::explain(std::string_view prefix, std::string_view filter,
                                      const QueryOptions& options) const {
  if (engine_ == nullptr) {
    return parts_->delegate->ask<Explanation>(
        query_call(Method::kExplain, prefix, filter, options));
  }
  if (auto* tx = reading_transaction(options.snapshot)) {
    return tx->explain(prefix, filter, options);
  }
  if (engine_->is_foreign(options.snapshot)) return engine_->refuse_snapshot();
  return explain_query(moment_of(*engine_, *parts_->indexes, options), prefix, filter, options);
}

// --- Transaction -------------------------------------------------------------------------------

DocumentRange Transaction::find(std::string_view prefix, std::string_view filter,
                                const QueryOptions& options) {
  if (state_ == nullptr) {
    return rpc::delegate_of(state_)->open<DocumentRange>(
        query_call(Method::kFind, prefix, filter, options));
  }
  if (Status status = check(*state_, options); !status.ok()) return DocumentRange(status);
  QueryMoment moment = QueryMoment::of(*state_);
  moment.may_change = !state_->is_read_only();
  return find_documents(std::move(moment), prefix, filter, options);
}

Result<uint64_t> Transaction::count_where(std::string_view prefix, std::string_view filter,
                                          const QueryOptions& options) {
  if (state_ == nullptr) {
    return rpc::delegate_of(state_)->ask<uint64_t>(
        query_call(Method::kCountWhere, prefix, filter, options));
  }
  ASHLAR_TRY(check(*state_, options));
  return count_documents(QueryMoment::of(*state_), prefix, filter, options);
}

JsonRange Transaction::distinct(std::string_view prefix, std::string_view field,
                                std::string_view filter, const QueryOptions& options) {
  if (state_ == nullptr) {
    return rpc::delegate_of(state_)->open<JsonRange>(
        query_call(Method::kDistinct, prefix, filter, options, field));
  }
  if (Status status = check(*state_, options); !status.ok()) return JsonRange(status);
  return distinct_values(QueryMoment::of(*state_), prefix, field, filter, options);
}

JsonRange Transaction::group(std::string_view prefix, const Grouping& grouping,
                             std::string_view filter, const QueryOptions& options) {
  if (state_ == nullptr) {
    return rpc::delegate_of(state_)->open<JsonRange>(
        query_call(Method::kGroup, prefix, filter, options, {}, &grouping));
  }
  if (Status status = check(*state_, options); !status.ok()) return JsonRange(status);
  return group_documents(QueryMoment::of(*state_), prefix, grouping, filter, options);
}

Result<uint64_t> Transaction::update_where(std::string_view prefix, std::string_view filter,
                                           std::string_view update, const QueryOptions& options) {
  if (state_ == nullptr) {
    return update_through(*rpc::delegate_of(state_), prefix, filter, update, options);
  }
  ASHLAR_TRY(check(*state_, options));
  return update_documents(*state_, prefix, filter, update, options);
}

Result<uint64_t> Transaction::delete_where(std::string_view prefix, std::string_view filter,
                                           const QueryOptions& options) {
  if (state_ == nullptr) {
    return rpc::delegate_of(state_)->ask<uint64_t>(
        query_call(Method::kDeleteWhere, prefix, filter, options));
  }
  ASHLAR_TRY(check(*state_, options));
  return delete_documents(*state_, prefix, filter, options);
}

Result<Explanation> Transaction::explain(std::string_view prefix, std::string_view filter,
                                         const QueryOptions& options) {
  if (state_ == nullptr) {
    return rpc::delegate_of(state_)->ask<Explanation>(
        query_call(Method::kExplain, prefix, filter, options));
  }
  ASHLAR_TRY(check(*state_, options));
  return explain_query(QueryMoment::of(*state_), prefix, filter, options);
}

}  // namespace ashlar
