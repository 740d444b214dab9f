// The steps of Database::transact(), for a body that cannot be a blocking function.
//
//   for (ashlar::Retry retry(db);;) {
//     ashlar::Transaction tx = retry.begin();
//     ashlar::Status status = co_await body(tx);
//     if (status.ok()) status = tx.commit();
//     const auto pause = retry.after(status.code());
//     if (!pause) co_return status;
//     co_await sleep(*pause);
//   }
#pragma once

#include <chrono>
#include <memory>
#include <optional>

#include "ashlar/compiler.h"
#include "ashlar/database.h"

#pragma GCC visibility push(default)
namespace ashlar {

// Its attempts differ from a transaction of Database::begin():
// - An update() of a document that is not read is made again at the commit, instead of conflicting.
// - After connect(), a write that needs no answer travels with the next request, except in the last
//   attempt. If it fails, the attempt conflicts, and the next one gets the error from that write.
// - On a gateway, reads of the first two attempts may fail with kConflict, unless it is the last.
// - From the fifth conflict on, other writes may wait until the attempt ends, for up to 512 ms. It
//   then also commits although keys that it has read have expired, unless another commit came in
//   between or it renews them.
//
// Ownership: the database must outlive the calls of begin().
// Threads:   one at a time, together with its attempt.
class Retry {
 public:
  static constexpr int kDefaultRetries = 100;

  explicit Retry(Database& database, const TransactionOptions& options = {},
                 int retries = kDefaultRetries);
  Retry(Retry&&) noexcept;
  Retry& operator=(Retry&&) noexcept;
  ~Retry();

  // Begins the next attempt. If that fails, each of its calls returns the failure.
  Transaction begin();
  // Takes the outcome of the body or the commit, and rolls the attempt back if it is still open.
  // Returns the pause before the next attempt, or nothing if that outcome is final. Even a body
  // that has failed or rolled back may have to run again, because it took a queued write for done.
  std::optional<std::chrono::microseconds> after(StatusCode outcome);

 private:
  struct ASHLAR_HIDDEN State;

  std::unique_ptr<State> state_;
};

}  // namespace ashlar
#pragma GCC visibility pop
