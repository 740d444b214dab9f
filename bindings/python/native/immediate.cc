#include "immediate.h"

#include <thread>

#include "handle.h"

namespace ashlar::python {
namespace {

using SliceClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kSliceLength{1};
// Each task makes one call before it yields. Many tasks with long calls would add up to a long turn
// of the loop, so once such calls have taken kSliceLength, the rest go to worker threads.
constexpr std::chrono::microseconds kLongCall{60};
// A busy loop releases the GIL in each turn, too briefly for a waiting thread to wake and take it,
// and too often for that thread to demand it.
constexpr uint64_t kSlicesBetweenPauses = 4;
constexpr std::chrono::microseconds kPauseForOtherThreads{20};
// A longer list or dict of arguments takes too long to convert.
constexpr Py_ssize_t kMaximumImmediateItems = 256;

struct Slice {
  SliceClock::time_point end{};
  SliceClock::duration long_calls{};
  uint64_t number = 0;
};

thread_local constinit Slice slice;
PyObject* refusal_type = nullptr;

// Iterating over another type may run the application's code, or use the object up.
bool is_plain_argument(PyObject* argument) {
  if (PyUnicode_CheckExact(argument) || argument == Py_None) return true;
  if (PyDict_CheckExact(argument) || PyList_CheckExact(argument) || PyTuple_CheckExact(argument) ||
      PyAnySet_CheckExact(argument)) {
    return PyObject_Size(argument) <= kMaximumImmediateItems;
  }
  return PyUnicode_Check(argument) || PyBytes_Check(argument) ||
         PyType_GetSlot(Py_TYPE(argument), Py_tp_iter) == nullptr;
}

// The elements of a list may be iterated over too, as the pairs of update() are.
bool has_plain_elements(PyObject* argument) {
  const bool is_list = PyList_CheckExact(argument);
  if (!is_list && !PyTuple_CheckExact(argument)) return true;
  for (Py_ssize_t i = 0; i < Py_SIZE(argument); ++i) {
    if (!is_plain_argument((is_list ? PyList_GetItem : PyTuple_GetItem)(argument, i))) return false;
  }
  return true;
}

bool are_plain_arguments(PyObject* arguments, PyObject* options) {
  for (Py_ssize_t i = 1; i < Py_SIZE(arguments); ++i) {
    PyObject* const argument = PyTuple_GetItem(arguments, i);
    if (!is_plain_argument(argument) || !has_plain_elements(argument)) return false;
  }
  PyObject* option = nullptr;
  for (Py_ssize_t at = 0; options != nullptr && PyDict_Next(options, &at, nullptr, &option) != 0;) {
    if (!is_plain_argument(option) || !has_plain_elements(option)) return false;
  }
  return true;
}

// Takes a function, a tuple that starts with a Handle, and a dict or None. Returns the function's
// result, or NotImplemented after a refusal.
Ref immediately(PyObject* /*module*/, PyObject* const* given, Py_ssize_t count) {
  if (count != 3 || !PyTuple_CheckExact(given[1]) || Py_SIZE(given[1]) == 0)
    fail(PyExc_TypeError, "expected a function, its arguments and its options");
  PyObject* const options = PyDict_CheckExact(given[2]) ? given[2] : nullptr;
  const Handle& handle = checked_handle_of(PyTuple_GetItem(given[1], 0));
  Slice& current = slice;
  if (current.long_calls > kSliceLength || handle.codec.decode_hook.get() != nullptr ||
      Call::is_nested() || !are_plain_arguments(given[1], options)) {
    return Ref::to(Py_NotImplemented);
  }
  const SliceClock::time_point start = SliceClock::now();
  const Handle* const outer = std::exchange(immediate_handle, &handle);
  PyObject* const result = PyObject_Call(given[0], given[1], options);
  immediate_handle = outer;
  if (const auto time = SliceClock::now() - start; time > kLongCall) current.long_calls += time;
  if (result != nullptr || PyErr_ExceptionMatches(refusal_type) == 0) return Ref(result);
  PyErr_Clear();
  return Ref::to(Py_NotImplemented);
}

Ref is_slice_used_up(PyObject* /*module*/, PyObject* /*none*/) {
  return Ref::boolean(SliceClock::now() >= slice.end);
}

Ref slice_number(PyObject* /*module*/, PyObject* /*none*/) {
  return make_number(slice.number);
}

// Takes the number from before the caller suspended. Only the first task to resume starts a slice,
// so all tasks of a turn of the loop share it.
Ref start_slice(PyObject* /*module*/, PyObject* previous) {
  if (to_count(previous, "slice") != slice.number) return Ref::none();
  const SliceClock::time_point now = SliceClock::now();
  const bool is_busy = now >= slice.end && now < slice.end + kSliceLength;
  slice = {.end = now + kSliceLength, .number = slice.number + 1};
  if (is_busy && slice.number % kSlicesBetweenPauses == 0 && has_other_threads()) {
    const WithoutGil unlocked;
    std::this_thread::sleep_for(kPauseForOtherThreads);
  }
  return Ref::none();
}

}  // namespace

void refuse_immediate() {
  PyErr_SetNone(refusal_type);
  throw PythonError();
}

void require_worker_thread(const Codec& codec) {
  if (immediate_handle != nullptr && &immediate_handle->codec == &codec) refuse_immediate();
}

Methods immediate_functions() {
  // Not an Exception, so that the package's handlers let it pass.
  refusal_type =
      Ref(PyErr_NewException("ashlar._native.Refusal", PyExc_BaseException, nullptr)).release();
  return {method<immediately>("immediately", METH_FASTCALL),
          method<is_slice_used_up>("is_slice_used_up", METH_NOARGS),
          method<slice_number>("slice_number", METH_NOARGS),
          method<start_slice>("start_slice", METH_O)};
}

}  // namespace ashlar::python
