// Begins the transactions of a Database, binds them to threads, and retries them.
#include <utility>

#include "api/database_internals.h"
#include "api/nesting.h"
#include "api/retry_policy.h"
#include "ashlar/retry.h"
#include "base/immediate.h"
#include "env/posix/posix_env.h"

namespace ashlar {
namespace {

std::shared_ptr<api::TransactionBackend> begin_leased(Database& database,
                                                      const TransactionOptions& options,
                                                      const api::Attempt& attempt) {
  auto begun = DatabaseInternals::parts(database).try_begin(options, attempt);
  if (!begun.ok()) {
    begun = {std::make_shared<api::FailedBackend>(begun.status(), true)};
    (*begun)->usage.has_immediate_uniqueness = options.immediate_uniqueness;
  }
  (*begun)->usage.sink = std::static_pointer_cast<UsageSink>(DatabaseInternals::lease(database));
  return *std::move(begun);
}

// The functions mean the same as in Retry.
class Attempts {
 public:
  Attempts(Database& database, Env& env, int retries)
      : database_(database),
        policy_(env, retries, DatabaseInternals::is_connected(database),
                DatabaseInternals::parts(database).rivals().get()) {}

  Transaction begin(const TransactionOptions& options) {
    last_ = begin_leased(database_, options, policy_.begin());
    return Transaction(last_);
  }
  std::optional<std::chrono::microseconds> after(StatusCode outcome) {
    bool must_repeat = outcome == StatusCode::kConflict;
    if (last_ != nullptr) {
      last_->rollback();
      if (last_->is_open()) return std::nullopt;  // run_immediately() has refused that
      api::release_if_ended(*last_);
      must_repeat = std::exchange(last_, nullptr)->has_lost_write() || must_repeat;
    }
    return must_repeat ? policy_.after_conflict() : std::nullopt;
  }

 private:
  Database& database_;
  RetryPolicy policy_;
  std::shared_ptr<api::TransactionBackend> last_;
};

Status check_no_scope(api::DatabaseParts& parts) {
  ASHLAR_TRY(parts.check_process());
  if (parts.threads().scope() == nullptr) return {};
  return Status::invalid_argument(
      "the body of transact() or outside() cannot begin or end its thread's transaction; use "
      "transact(), or end the transaction that the body was given");
}

Result<api::TransactionBackend*> require_bound(api::DatabaseParts& parts) {
  ASHLAR_TRY(parts.check_process());
  api::TransactionBackend* const bound = parts.threads().mine();
  if (bound == nullptr) return Status::invalid_argument("this thread has no transaction open");
  return bound;
}

Result<Transaction> take_bound(api::DatabaseParts& parts) {
  ASHLAR_TRY(check_no_scope(parts));
  ASHLAR_TRY(require_bound(parts).status());
  ASHLAR_TRY(immediate::check_wait());
  return parts.threads().unbind();
}

}  // namespace

struct Retry::State {
  const std::shared_ptr<void> rivals;  // it may outlive the database
  Attempts attempts;
  const TransactionOptions options;
};

Retry::Retry(Database& database, const TransactionOptions& options, int retries)
    : state_(new State{
          DatabaseInternals::parts(database).rivals(), {database, *real_env(), retries}, options}) {
}
Retry::Retry(Retry&&) noexcept = default;
Retry& Retry::operator=(Retry&&) noexcept = default;
Retry::~Retry() = default;

Transaction Retry::begin() {
  return state_->attempts.begin(state_->options);
}

std::optional<std::chrono::microseconds> Retry::after(StatusCode outcome) {
  return state_->attempts.after(outcome);
}

Status Database::run_attempts(const TransactionOptions& options,
                              const std::function<Status(Transaction&)>& body) {
  ASHLAR_TRY(parts_->check_process());
  api::ThreadTransactions& threads = parts_->threads();
  if (api::TransactionBackend* const outer = threads.mine(!options.read_only)) {
    const api::ThreadTransactions::Scope scope(threads, outer);
    return api::run_nested(*outer, options, body);
  }
  Env& env = parts_->engine != nullptr ? parts_->engine->env() : *real_env();
  for (Attempts attempts(*this, env, Retry::kDefaultRetries);;) {
    Transaction transaction = attempts.begin(options);
    api::TransactionBackend& backend = DatabaseInternals::backend(transaction);
    backend.lend_turn();  // a body that writes outside() must not wait for its own turn
    Status done;
    std::exception_ptr thrown;
    try {
      const api::ThreadTransactions::Scope scope(threads, &backend);
      done = body(transaction);
    } catch (const std::exception&) {
      thrown = std::current_exception();
    }
    if (!thrown && done.ok() && transaction.is_open()) done = transaction.commit();
    const std::optional<std::chrono::microseconds> pause = attempts.after(done.code());
    if (!pause && thrown) std::rethrow_exception(thrown);
    if (!pause) return done;
    env.sleep(*pause);
  }
}

void Database::run_outside(const std::function<void()>& body) const {
  const api::ThreadTransactions::Scope scope(parts_->threads(), nullptr);
  body();
}

Transaction DatabaseInternals::begin(Database& database, const TransactionOptions& options,
                                     const api::Attempt& attempt) {
  return Transaction(begin_leased(database, options, attempt));
}

Transaction Database::begin(const TransactionOptions& options) {
  return DatabaseInternals::begin(*this, options, {});
}

Status Database::begin_transaction(const TransactionOptions& options) {
  ASHLAR_TRY(check_no_scope(*parts_));
  if (parts_->threads().mine() != nullptr)
    return Status::invalid_argument("this thread has a transaction open already");
  ASHLAR_TRY_ASSIGN(auto begun, parts_->try_begin(options, {}));
  begun->usage.sink = parts_->usage;  // no lease, since the database owns it
  parts_->threads().bind(Transaction(std::move(begun)));
  return {};
}

Status Database::commit() {
  ASHLAR_TRY_ASSIGN(Transaction transaction, take_bound(*parts_));
  return transaction.commit();
}

Status Database::rollback() {
  return take_bound(*parts_).status();
}

Status Database::savepoint(std::string_view name) {
  ASHLAR_TRY_ASSIGN(api::TransactionBackend* const bound, require_bound(*parts_));
  return bound->savepoint(api::savepoint_name(name, *bound));
}

Status Database::rollback_to(std::string_view name) {
  ASHLAR_TRY_ASSIGN(api::TransactionBackend* const bound, require_bound(*parts_));
  return bound->rollback_to(api::savepoint_name(name, *bound));
}

}  // namespace ashlar
