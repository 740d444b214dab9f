// The type _native.Handle: the base class of Database, Transaction and their raw views.
//
// Calls on one key are complete methods here, because a Python wrapper would double their cost. The
// other methods are private and positional; the Python classes give them names and defaults.
#pragma once

#include <memory>
#include <vector>

#include "connection.h"
#include "convert.h"
#include "python.h"

namespace ashlar::python {

// Empty when made, and filled once by _open(), _begin() or _view().
struct Handle {
  Connection& open_connection() const {
    if (connection == nullptr) fail("ClosedError", "the database was never opened");
    connection->require_open();
    return *connection;
  }
  // Its own transaction, or else the one that the calling thread or task began, or else the
  // database. May run Python code. A write gives its key, if it has only one.
  Scope scope(Access access = Access::kRead, std::string_view key = {}) const {
    Scope chosen{open_connection(), transaction};
    if (transaction) transaction->require_open();
    if (!transaction && connection->needs_routing()) chosen.transaction = ask_router(access);
    if (chosen.transaction) chosen.transaction->note_call(access);
    if (access == Access::kWrite && OpenTransaction::watched_count > (chosen.transaction ? 1 : 0))
      note_write(chosen.transaction.get(), key);
    return chosen;
  }
  // Like run_briefly(), for a write to the key.
  template <typename Work>
  auto write_briefly(std::string_view key, Work&& work) const {
    const Scope chosen = scope(Access::kWrite, key);
    return showing_warnings([&] { return run_briefly(chosen, work); });
  }
  // Tells the caller's other transactions.
  static void note_write(const OpenTransaction* writer, std::string_view key);
  std::shared_ptr<OpenTransaction> ask_router(Access access) const;

  std::shared_ptr<Connection> connection;
  std::shared_ptr<OpenTransaction> transaction;
  Ref router;  // Router.route() of _router.py; set if `transaction` is not
  Codec codec;
};

inline Handle& handle_of(PyObject* self) {
  return Object<Handle>::of(self);
}

// A Database takes WriteOptions where a Transaction takes only the TTL. Needs a WarningScope.
inline WriteOptions options_for(const Database& /*target*/, const WriteOptions& options) {
  return options;
}
std::chrono::milliseconds options_for(const Transaction& target, const WriteOptions& options);

// From key_value.cc, queries.cc, feed.cc and maintenance.cc.
using Methods = std::vector<PyMethodDef>;
Methods key_value_methods();
std::vector<PyType_Slot> key_value_slots();
Methods query_methods();
Methods query_functions();
Methods key_functions();
Methods feed_methods();
Methods maintenance_methods();
Methods maintenance_functions();

// Returns the type; to be called once.
Ref make_handle_type();

}  // namespace ashlar::python
