#include "cancellation.h"

namespace ashlar::python {
namespace {

struct Cancellation {
  std::atomic<bool> is_cancelled{false};
  CallScope::Time made_at = std::chrono::steady_clock::now();
};

using CancellationObject = Object<Cancellation>;
thread_local const Cancellation* current_cancellation = nullptr;

Ref new_cancellation(PyTypeObject* type, PyObject*, PyObject*) {
  return CancellationObject::make(type);
}

Ref cancel(PyObject* self, PyObject*) {
  CancellationObject::of(self).is_cancelled = true;
  return Ref::none();
}

Ref run_unless_cancelled(PyObject* self, PyObject* function) {
  if (CancellationObject::of(self).is_cancelled) fail_as_cancelled();
  const auto* const outer = std::exchange(current_cancellation, &CancellationObject::of(self));
  PyObject* const result = PyObject_CallNoArgs(function);
  current_cancellation = outer;
  return Ref(result);
}

}  // namespace

bool is_cancelled() {
  return current_cancellation != nullptr && current_cancellation->is_cancelled;
}

CallScope::Time time_of_queueing() {
  return current_cancellation != nullptr ? current_cancellation->made_at : CallScope::Time::max();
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
