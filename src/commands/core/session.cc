#include "commands/core/session.h"

#include <utility>

#include "commands/core/errors.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {

Status OpenTransaction::check_age() {
  if (state != nullptr && state->usable().ok()) return {};
  state.reset();  // before its lease
  *this = {};
  return command_error(
      "TXABORTED the transaction was open for too long and was rolled back; end it with "
      "ASH.ROLLBACK");
}

std::size_t OpenTransaction::memory_bytes() const {
  return (state == nullptr ? 0 : state->held_bytes() + state->read_bytes()) + effects.bytes +
         savepoint_bytes;
}

// A unique index names the key that has the values already. EXEC passes only the text on.
std::string Session::error_text(const Status& status) const {
  std::string text = redis::error_text(status);
  const std::size_t details =
      hides_keys ? text.find("': the values ", text.find("unique index '")) : std::string::npos;
  return details == std::string::npos ? text
                                      : text.substr(0, details) + "': another key has these values";
}

void Session::discard() {
  BatchState fresh;
  fresh.database = database;
  static_cast<BatchState&>(*this) = std::move(fresh);
}

void Session::roll_back() {
  transaction.reset();
}

}  // namespace ashlar::redis
