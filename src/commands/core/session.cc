#include "commands/core/session.h"

#include <utility>

#include "commands/core/errors.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {

Status OpenTransaction::check_age() {
  if (span != nullptr ? !span->is_too_old() : state != nullptr && state->usable().ok()) return {};
  kept_rows.reset();
  state.reset();  // before its lease
  *this = {};
  return command_error(ErrorKind::kTransactionExpired,
                       "the transaction was open for too long and was rolled back; end it with "
                       "ASH.ROLLBACK");
}

std::size_t OpenTransaction::memory_bytes() const {
  return (state == nullptr ? 0 : state->held_bytes() + state->read_bytes()) + effects.bytes +
         (span == nullptr ? 0 : span->memory_bytes()) + savepoint_bytes;
}

std::string Session::error_text(const Status& status) const {
  Error error = error_of(status);
  // The engine's message names the key that has the values already.
  if (hides_keys && error.kind == ErrorKind::kDuplicate) {
    error.message = "unique index: another key has these values";
  }
  return write_error(std::move(error));
}

// SplitMix64 (Steele et al., 2014).
uint64_t Session::random() {
  uint64_t bits = random_state += 0x9e3779b97f4a7c15;
  bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
  return bits ^ (bits >> 31);
}

void Session::discard() {
  BatchState fresh;
  fresh.database = database;
  fresh.has_caching_choice = has_caching_choice;
  static_cast<BatchState&>(*this) = std::move(fresh);
}

void Session::roll_back() {
  transaction.reset();
}

}  // namespace ashlar::redis
