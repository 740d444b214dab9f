#include "python.h"

#include <unistd.h>

#include "ashlar/index.h"

namespace ashlar::python {
namespace {

PyObject* errors_module = nullptr;
std::atomic<pid_t> finalizing_thread{0};

// The limited API cannot list threads, so the module calls _thread._count(). The function is null
// if this Python lacks it, or once a thread has appeared that it does not count.
PyCFunction count_threads = nullptr;
PyObject* thread_module = nullptr;
const PyThreadState* main_thread = nullptr;

const char* class_name_of(StatusCode code) {
  switch (code) {
    case StatusCode::kNotFound:
      return "NotFoundError";
    case StatusCode::kInvalidArgument:
      return "InvalidArgumentError";
    case StatusCode::kTooLarge:
      return "TooLargeError";
    case StatusCode::kConflict:
      return "ConflictError";
    case StatusCode::kBusy:
      return "BusyError";
    case StatusCode::kNoSpace:
      return "NoSpaceError";
    case StatusCode::kReadOnly:
      return "ReadOnlyError";
    case StatusCode::kIoError:
      return "StorageError";
    case StatusCode::kCorruption:
      return "CorruptionError";
    case StatusCode::kUnsupported:
      return "UnsupportedError";
    case StatusCode::kOutOfMemory:
      return "OutOfMemoryError";
    case StatusCode::kAborted:
      return "AbortedError";
    case StatusCode::kDuplicate:
      return "DuplicateError";
    case StatusCode::kWrongType:
      return "WrongTypeError";
    case StatusCode::kUncertain:
      return "UncertainError";
    default:
      return "Error";
  }
}

}  // namespace

void import_errors() {
  errors_module = Ref(PyImport_ImportModule("ashlar._errors")).release();
}

void fail(const char* class_name, std::string_view message, std::string_view index) {
  const auto make_text = [](std::string_view text, const char* errors) {
    return Ref(PyUnicode_DecodeUTF8(text.data(), static_cast<Py_ssize_t>(text.size()), errors));
  };
  const Ref type(PyObject_GetAttrString(errors_module, class_name));
  const Ref error = call_function(type.get(), make_text(message, "backslashreplace").get());
  if (!index.empty())
    check(PyObject_SetAttrString(error.get(), "index", make_text(index, "surrogateescape").get()));
  PyErr_SetObject(type.get(), error.get());
  throw PythonError();
}

void fail(const Status& status) {
  fail(class_name_of(status.code()), status.message(), duplicate_index(status));
}

bool is_error(PyObject* object, const char* class_name) {
  const Ref type(PyObject_GetAttrString(errors_module, class_name));
  return PyErr_GivenExceptionMatches(object, type.get()) != 0;
}

void watch_threads() {
  thread_module = Ref(PyImport_ImportModule("_thread")).release();
  PyObject* const count = PyDict_GetItemString(PyModule_GetDict(thread_module), "_count");
  if (count != nullptr && PyCFunction_Check(count) && PyCFunction_GetFlags(count) == METH_NOARGS &&
      PyCFunction_GetSelf(count) == thread_module) {
    count_threads = PyCFunction_GetFunction(count);
  }
}

bool has_other_threads() {
  if (count_threads == nullptr) return true;
  static PyObject* const zero = PyLong_FromLong(0);  // CPython shares its small integers
  PyObject* const count = count_threads(thread_module, nullptr);
  if (count == nullptr) throw PythonError();
  const bool has_started_threads = count != zero;
  Py_DECREF(count);
  if (has_started_threads) return true;
  const PyThreadState* const thread = PyThreadState_Get();
  if (main_thread == nullptr && gettid() == getpid()) main_thread = thread;
  if (thread == main_thread) return false;
  count_threads = nullptr;
  return true;
}

void Finalization::watch() {
  const auto note = [](PyObject*, PyObject*) {
    finalizing_thread = gettid();
    is_near_ = true;
    return Py_NewRef(Py_None);
  };
  static PyMethodDef definition{"note_finalization", note, METH_NOARGS, nullptr};
  const Ref handler(PyCFunction_New(&definition, nullptr));
  const Ref atexit(PyImport_ImportModule("atexit"));
  const Ref registered(PyObject_CallMethod(atexit.get(), "register", "O", handler.get()));
}

void Finalization::stop() {
  for (;;) pause();
}

// The main thread of a child that an atexit handler forked finalizes under another id.
void Finalization::stop_unless_finalizing_thread() {
  if (Py_IsInitialized() == 0 && gettid() != finalizing_thread && gettid() != getpid()) stop();
}

}  // namespace ashlar::python
