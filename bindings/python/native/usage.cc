#include "usage.h"

#include "convert.h"

namespace ashlar::python {
namespace {

PyObject* show_function = nullptr;

}  // namespace

void import_warnings() {
  const Ref warnings(PyImport_ImportModule("ashlar._warnings"));
  show_function = Ref(PyObject_GetAttrString(warnings.get(), "show")).release();
}

void show(const Warning& warning) {
  call_function(show_function, make_number(static_cast<uint64_t>(warning.kind)).get(),
                make_str(warning.problem).get(), make_str(warning.advice).get());
}

}  // namespace ashlar::python
