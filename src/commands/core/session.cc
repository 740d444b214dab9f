#include "commands/core/session.h"

namespace ashlar::redis {

void Session::discard() {
  BatchState fresh;
  fresh.database = database;
  static_cast<BatchState&>(*this) = std::move(fresh);
}

void Session::roll_back() {
  transaction.reset();
}

}  // namespace ashlar::redis
