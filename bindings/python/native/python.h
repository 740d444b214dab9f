// Owned references, errors and the GIL, on top of CPython's limited API (abi3).
//
// Inside the module, a function that fails sets the Python exception and throws PythonError.
// Boundary turns that into CPython's return values, so no C++ exception reaches the interpreter.
#pragma once

#include <Python.h>
#include <cxxabi.h>

#include <atomic>
#include <exception>
#include <new>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include "ashlar/result.h"

namespace ashlar::python {

// The thread's Python exception is set.
struct PythonError {};

// During finalization, CPython ends a daemon thread that wants the GIL by unwinding its stack,
// which would run destructors without the GIL. That can happen wherever Python code runs, such as a
// finalizer during an allocation. Such a thread sleeps forever instead.
class Finalization {
 public:
  // Must be called once.
  static void watch();
  // For destructors that need the GIL.
  static void stop_if_ending_this_thread() {
    if (is_near_.load(std::memory_order_relaxed)) stop_unless_finalizing_thread();
  }
  // Runs a CPython call in a place that must not be unwound.
  template <typename Function>
  static void stop_if_ended_in(Function&& function) {
    try {
      function();
    } catch (const abi::__forced_unwind&) {
      stop();
    }
  }

 private:
  [[noreturn]] static void stop();
  static void stop_unless_finalizing_thread();

  static inline std::atomic<bool> is_near_{false};  // the atexit handlers have begun
};

// One strong reference, or none.
class Ref {
 public:
  Ref() = default;
  // Takes over the result of a CPython call, and throws if the call failed.
  explicit Ref(PyObject* result) : object_(result) {
    if (result == nullptr) throw PythonError();
  }
  Ref(Ref&& other) noexcept : object_(other.release()) {}
  Ref& operator=(Ref&& other) noexcept {
    std::swap(object_, other.object_);
    return *this;
  }
  [[gnu::always_inline]] ~Ref() {  // most are empty by now
    if (object_ != nullptr) drop(object_);
  }

  static Ref to(PyObject* borrowed) { return Ref(Py_NewRef(borrowed)); }
  // Null and None give no reference.
  static Ref to_optional(PyObject* borrowed) {
    return borrowed == nullptr || borrowed == Py_None ? Ref() : to(borrowed);
  }
  static Ref none() { return to(Py_None); }
  static Ref boolean(bool value) { return to(value ? Py_True : Py_False); }

  PyObject* get() const { return object_; }
  PyObject* release() { return std::exchange(object_, nullptr); }

 private:
  static void drop(PyObject* object) noexcept {
    Finalization::stop_if_ending_this_thread();
    Finalization::stop_if_ended_in([&] { Py_DECREF(object); });
  }

  PyObject* object_ = nullptr;
};

// Raises an exception of `type`, with a message in the format of PyErr_Format.
template <typename... Values>
[[noreturn]] void fail(PyObject* type, const char* format, Values... values) {
  PyErr_Format(type, format, values...);
  throw PythonError();
}
// Raises the exception of this name in the module ashlar._errors.
[[noreturn]] void fail(const char* class_name, std::string_view message,
                       std::string_view index = {});
[[noreturn]] void fail(const Status& status);
// Whether the object is an instance of the exception of this name.
bool is_error(PyObject* object, const char* class_name);
// Must be called once before the three above.
void import_errors();

inline void check(const Status& status) {
  if (!status.ok()) fail(status);
}
template <typename T>
T check(Result<T> result) {
  check(result.status());
  return *std::move(result);
}
// For CPython calls that return a negative number on failure.
inline void check(int result) {
  if (result < 0) throw PythonError();
}

template <typename... Objects>
Ref call_function(PyObject* function, Objects*... arguments) {
  PyObject* result = nullptr;
  Finalization::stop_if_ended_in(
      [&] { result = PyObject_CallFunctionObjArgs(function, arguments..., nullptr); });
  return Ref(result);
}

inline Ref type_name(PyObject* object) {
  return Ref(PyType_GetName(Py_TYPE(object)));
}

// The view lives as long as `bytes`.
inline std::string_view view_of_bytes(PyObject* bytes) {
  char* data = nullptr;
  Py_ssize_t size = 0;
  check(PyBytes_AsStringAndSize(bytes, &data, &size));
  return {data, static_cast<std::size_t>(size)};
}

// The view lives as long as `string`. Returns nullopt if the str has a surrogate.
inline std::optional<std::string_view> utf8_of(PyObject* string) {
  Py_ssize_t size = 0;
  if (const char* const data = PyUnicode_AsUTF8AndSize(string, &size)) {
    return std::string_view(data, static_cast<std::size_t>(size));
  }
  if (PyErr_ExceptionMatches(PyExc_UnicodeEncodeError) == 0) throw PythonError();
  PyErr_Clear();
  return std::nullopt;
}

// PyArg_ParseTuple. Formats with '#' fail on Python 3.11 and 3.12 if built with newer headers.
template <typename... Targets>
void parse(PyObject* arguments, const char* format, Targets*... targets) {
  if (PyArg_ParseTuple(arguments, format, targets...) == 0) throw PythonError();
}

// Whether another thread may want the GIL. A thread that Python did not start, such as one of
// uWSGI, counts from its first call of this function.
bool has_other_threads();
// Must be called once before has_other_threads().
void watch_threads();

// Takes the GIL back.
inline void restore_thread(PyThreadState* thread) {
  Finalization::stop_if_ended_in([&] { PyEval_RestoreThread(thread); });
}

// Releases the GIL while it lives.
class WithoutGil {
 public:
  WithoutGil() : thread_(PyEval_SaveThread()) {}
  ~WithoutGil() { restore_thread(thread_); }
  WithoutGil(const WithoutGil&) = delete;
  WithoutGil& operator=(const WithoutGil&) = delete;

 private:
  PyThreadState* const thread_;
};

// Boundary<f>::call is f as CPython calls it. f returns a Ref or an int.
template <auto Function>
struct Boundary;
template <typename Returned, typename... Parameters, Returned (*Function)(Parameters...)>
struct Boundary<Function> {
  static constexpr bool kReturnsObject = std::is_same_v<Returned, Ref>;

  static std::conditional_t<kReturnsObject, PyObject*, int> call(Parameters... parameters) {
    try {
      if constexpr (kReturnsObject) {
        return Function(parameters...).release();
      } else {
        return Function(parameters...);
      }
    } catch (const PythonError&) {  // NOLINT(bugprone-empty-catch): the exception is set
    } catch (const std::bad_alloc&) {
      PyErr_NoMemory();
    } catch (const std::exception& error) {
      PyErr_SetString(PyExc_SystemError, error.what());
    }
    if constexpr (kReturnsObject) {
      return nullptr;
    } else {
      return -1;
    }
  }
};

template <auto Function>
PyType_Slot slot(int id) {
  return {id, reinterpret_cast<void*>(&Boundary<Function>::call)};
}

template <auto Function>
PyMethodDef method(const char* name, int flags = METH_VARARGS, const char* doc = nullptr) {
  // CPython casts it back according to `flags`.
  const auto untyped = reinterpret_cast<void (*)()>(&Boundary<Function>::call);
  return {name, reinterpret_cast<PyCFunction>(untyped), flags, doc};
}

// A Python object that holds a C++ object.
template <typename State>
struct Object {
  PyObject base;
  State state;

  static Ref make(PyTypeObject* type) {
    static_assert(std::is_nothrow_default_constructible_v<State>);
    Ref object(PyType_GenericAlloc(type, 0));
    new (&of(object.get())) State();
    return object;
  }
  static void destroy(PyObject* object) {
    PyTypeObject* const type = Py_TYPE(object);
    if (PyType_IS_GC(type)) PyObject_GC_UnTrack(object);
    of(object).~State();
    reinterpret_cast<freefunc>(PyType_GetSlot(type, Py_tp_free))(object);
    Py_DECREF(reinterpret_cast<PyObject*>(type));
  }
  static State& of(PyObject* object) { return reinterpret_cast<Object*>(object)->state; }
};

}  // namespace ashlar::python
