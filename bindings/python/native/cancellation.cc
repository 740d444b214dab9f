#include "cancellation.h"

namespace ashlar::python {
namespace {

using CancellationObject = Object<std::atomic<bool>>;
thread_local const std::atomic<bool>* current_cancellation = nullptr;

Ref new_cancellation(PyTypeObject* type, PyObject*, PyObject*) {
  return CancellationObject::make(type);
}

Ref cancel(PyObject* self, PyObject*) {
  CancellationObject::of(self) = true;
  return Ref::none();
}

Ref run_unless_cancelled(PyObject* self, PyObject* function) {
  if (CancellationObject::of(self)) fail_as_cancelled();
  const auto* const outer = std::exchange(current_cancellation, &CancellationObject::of(self));
  PyObject* const result = PyObject_CallNoArgs(function);
  current_cancellation = outer;
  return Ref(result);
}

}  // namespace

bool is_cancelled() {
  return current_cancellation != nullptr && *current_cancellation;
}

void fail_as_cancelled() {
  fail("AbortedError", "the call was cancelled");
}

Ref make_cancellation_type() {
  static PyMethodDef methods[] = {
      method<cancel>("cancel", METH_NOARGS), method<run_unless_cancelled>("run", METH_O), {}};
  PyType_Slot slots[] = {
      slot<new_cancellation>(Py_tp_new),
      {Py_tp_dealloc, reinterpret_cast<void*>(&CancellationObject::destroy)},
      {Py_tp_methods, methods},
      {},
  };
  PyType_Spec spec{"ashlar._native.Cancellation", sizeof(CancellationObject), 0, Py_TPFLAGS_DEFAULT,
                   slots};
  return Ref(PyType_FromSpec(&spec));
}

}  // namespace ashlar::python
