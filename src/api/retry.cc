#include "ashlar/retry.h"

#include "api/database_internals.h"
#include "api/retry_policy.h"
#include "base/immediate.h"
#include "env/posix/posix_env.h"
#include "txn/nesting.h"

namespace ashlar {

struct Retry::State {
  Database& database;
  const TransactionOptions options;
  RetryPolicy policy;
  std::optional<TransactionAlias> attempt{};
};

Retry::Retry(Database& database, const TransactionOptions& options, int retries) {
  static std::atomic<int> rivals{0};
  const bool is_connected = DatabaseInternals::delegate(database) != nullptr;
  state_.reset(new State{database, options, {*real_env(), retries, is_connected, &rivals}});
}
Retry::Retry(Retry&&) noexcept = default;
Retry& Retry::operator=(Retry&&) noexcept = default;
Retry::~Retry() = default;

Transaction Retry::begin() {
  const rpc::Attempt attempt = state_->policy.begin();
  if (attempt.conflicts > 0 && !immediate::check_wait().ok()) return Transaction(nullptr);
  Transaction transaction = DatabaseInternals::begin(state_->database, state_->options, attempt);
  state_->attempt.emplace(transaction);
  return transaction;
}

std::optional<std::chrono::microseconds> Retry::after(StatusCode outcome) {
  if (std::optional<TransactionAlias>& attempt = state_->attempt) {
    if (outcome != StatusCode::kConflict &&
        attempt->get().confirm_writes().is(StatusCode::kConflict))
      outcome = StatusCode::kConflict;
    attempt->get().rollback();
    attempt.reset();
  }
  return outcome == StatusCode::kConflict ? state_->policy.after_conflict() : std::nullopt;
}

}  // namespace ashlar
