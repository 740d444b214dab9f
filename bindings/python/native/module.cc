// The extension module ashlar._native.
#include "cancellation.h"
#include "feed.h"
#include "handle.h"
#include "iterator.h"
#include "json.h"

namespace ashlar::python {
namespace {

Ref make_module() {
  static Methods functions = maintenance_functions();
  for (const Methods& more : {query_functions(), key_functions(), immediate_functions()})
    functions.append_range(more);
  functions.push_back({});
  // The size of -1 declares process-wide state.
  static PyModuleDef definition{
      PyModuleDef_HEAD_INIT, "ashlar._native", nullptr, -1, functions.data(), {}, {}, {}, {}};
  import_errors();
  import_codec();
  watch_threads();
  Finalization::watch();
  Connection::watch_process();
  Ref native(PyModule_Create(&definition));
  check(PyModule_AddObjectRef(native.get(), "Handle", make_handle_type().get()));
  check(PyModule_AddObjectRef(native.get(), "Cursor", make_cursor_type().get()));
  check(PyModule_AddObjectRef(native.get(), "Feed", make_feed_type().get()));
  check(PyModule_AddObjectRef(native.get(), "Cancellation", make_cancellation_type().get()));
  check(PyModule_AddStringConstant(native.get(), "VERSION", ASHLAR_VERSION));
  return native;
}

}  // namespace
}  // namespace ashlar::python

// NOLINTNEXTLINE(bugprone-reserved-identifier): CPython prescribes the name.
PyMODINIT_FUNC PyInit__native() {
  return ashlar::python::Boundary<ashlar::python::make_module>::call();
}
