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
    if (connection == nullptr) fail("ClosedError", "the database was never opened" + failure);
    connection->require_open();
    return *connection;
  }
  // Its own transaction, or else the one whose block the caller is in, or else the database. May
  // run Python code.
  Scope scope(Access access = Access::kRead) const {
    Scope chosen{open_connection(), nullptr, this};
    if (transaction) {
      chosen.transaction = transaction_for(access);
    } else if (access == Access::kWrite && chosen.is_immediate()) {
      refuse_immediate();
    } else if (connection->needs_routing()) {
      chosen.transaction = surrounding_for(access);
    }
    return chosen;
  }
  // Like run_briefly(), for a write.
  template <typename Work>
  auto write_briefly(Work&& work) const {
    return run_briefly(scope(Access::kWrite), work);
  }
  std::shared_ptr<OpenTransaction> transaction_for(Access access) const;
  std::shared_ptr<OpenTransaction> surrounding_for(Access access) const;

  std::shared_ptr<Connection> connection;
  std::shared_ptr<OpenTransaction> transaction;
  // While `transaction` is that of a surrounding block, the one that this handle began.
  std::shared_ptr<OpenTransaction> own_transaction;
  bool is_read_only = false;
  Ref block_key;        // the key of its blocks in _blocks.py, if its calls may join one
  std::string failure;  // why there is no connection
  Codec codec;
};

inline Handle& handle_of(PyObject* self) {
  return Object<Handle>::of(self);
}

// Raises TypeError for an object of another type.
Handle& checked_handle_of(PyObject* object);

// A Database takes WriteOptions where a Transaction takes only the TTL.
inline WriteOptions options_for(const Database& /*target*/, const WriteOptions& options) {
  return options;
}
inline std::chrono::milliseconds options_for(Transaction& target, const WriteOptions& options) {
  target.require_durability(options.durability);
  return options.ttl;
}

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
