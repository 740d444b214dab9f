// The type _native.Handle: the base class of Database, Transaction and their raw views.
//
// Calls on one key are complete methods here, because a Python wrapper would double their cost. The
// other methods are private and positional; the Python classes give them names and defaults.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "connection.h"
#include "python.h"

namespace ashlar::python {

// Empty when made, and filled once by _open(), _begin() or _view().
struct Handle {
  Handle() = default;
  ~Handle() { unbind(); }

  Connection& open_connection() const {
    if (connection == nullptr) fail("ClosedError", "the database was never opened");
    connection->require_open();
    return *connection;
  }
  // Its own transaction, or else the one that the calling thread began, or else the database.
  Scope scope() const {
    Connection& open = open_connection();
    if (transaction != nullptr || open.bound.empty()) return {open, transaction};
    const auto found = open.bound.find(PyThreadState_GetID(PyThreadState_Get()));
    return {open, found == open.bound.end() ? nullptr : found->second.lock()};
  }
  void unbind() {
    if (bound_thread) connection->bound.erase(*bound_thread);
    bound_thread.reset();
  }

  std::shared_ptr<Connection> connection;
  std::shared_ptr<OpenTransaction> transaction;
  std::optional<uint64_t> bound_thread;  // whose calls on the database go to `transaction`
  bool raw = false;                      // keys and values are bytes, not str and JSON
};

inline Handle& handle_of(PyObject* self) {
  return Object<Handle>::of(self);
}

// From key_value.cc, queries.cc and maintenance.cc.
using Methods = std::vector<PyMethodDef>;
Methods key_value_methods();
std::vector<PyType_Slot> key_value_slots();
Methods query_methods();
Methods maintenance_methods();
Methods maintenance_functions();

// Returns the type; to be called once.
Ref make_handle_type();

}  // namespace ashlar::python
