#include "iterator.h"

#include <algorithm>

#include "convert.h"

namespace ashlar::python {
namespace {

// A range scan reads ahead, twice as far each time, to release the GIL less often.
constexpr std::size_t kMaximumRowsAhead = 256;

using CursorObject = Object<std::unique_ptr<Iteration>>;
PyTypeObject* cursor_type = nullptr;

Ref cursor_next(PyObject* self) {
  return CursorObject::of(self)->next();
}

int cursor_bool(PyObject* self) {
  return CursorObject::of(self)->has_rows() ? 1 : 0;
}

Ref cursor_resume_token(PyObject* self, PyObject*) {
  return CursorObject::of(self)->resume_token();
}

Ref cursor_close(PyObject* self, PyObject*) {
  CursorObject::of(self)->close();
  return Ref::none();
}

Ref cursor_enter(PyObject* self, PyObject*) {
  return Ref::to(self);
}

}  // namespace

void Rows::clear() {
  if (bytes_.size() > 4 * kEnoughBytes) std::string().swap(bytes_);
  ends_.clear();
  taken_ = 0;
}

// Covers conversions too: they can run finalizers, and so let other threads in.
class Iteration::Turn {
 public:
  explicit Turn(Iteration& iteration) : is_running_(iteration.is_running_) {
    if (is_running_) fail("BusyError", "the iterator is already running");
    is_running_ = true;
  }
  ~Turn() { is_running_ = false; }

 private:
  bool& is_running_;
};

Iteration::Iteration(const Handle& handle, Shape shape)
    : Dependent(handle.connection),
      scope_(handle.scope()),
      shape_(shape),
      codec_(handle.codec.copy()) {}

Iteration::~Iteration() {
  drop_source();
}

void Iteration::drop_source() {
  if (is_inherited()) {
    [[maybe_unused]] const Source* const leaked = source_.release();  // [PY-3]
  } else if (scope_.transaction && source_) {
    scope_.transaction->discard(std::move(source_));
  } else {
    Call::destroy(connection(), std::move(source_));
  }
}

Ref Iteration::next() {
  if (is_finished_) return {};
  require_open();
  const Turn turn(*this);
  if ((!failure_.ok() || rows_.is_used_up()) && !refill()) return {};
  const std::string_view first = rows_.take();
  if (shape_ == Shape::kKeys) return make_key(first);
  if (shape_ == Shape::kValues) return make_value(first, {}, codec_);
  Ref value = make_value(rows_.take(), first, codec_);
  if (shape_ == Shape::kEntryValues) return value;
  return make_pair(make_key(first), std::move(value));
}

// A loop that unpacks each pair has dropped the last one, so it is filled again, as in zip(). Only
// for bytes: the garbage collector would have to know of a pair that holds a container.
Ref Iteration::make_pair(Ref key, Ref value) {
  const bool reuses = last_pair_.get() != nullptr && Py_REFCNT(last_pair_.get()) == 1;
  Ref pair = reuses ? Ref() : Ref(PyTuple_New(2));
  PyObject* const tuple = reuses ? last_pair_.get() : pair.get();
  check(PyTuple_SetItem(tuple, 0, key.release()));
  check(PyTuple_SetItem(tuple, 1, value.release()));
  if (reuses) return Ref::to(tuple);
  // From Python 3.14 on, a tuple caches its hash.
  if (codec_.raw && Py_Version < 0x030e0000) last_pair_ = Ref::to(tuple);
  return pair;
}

Ref Iteration::make_key(std::string_view key) const {
  return codec_.raw ? make_bytes(key) : make_str(key);
}

bool Iteration::refill() {
  check(failure_);
  // list(iterator) runs no bytecode, so nothing else would look for Control-C.
  check(PyErr_CheckSignals());
  rows_.clear();
  try {
    failure_ = Call::run(scope_, [&] {
      Status status = source_->read(rows_to_read_, &rows_);
      if (rows_.is_used_up()) last_token_ = source_->resume_token();
      return status;
    });
  } catch (const PythonError&) {
    failure_ = Status::aborted("the iterator was interrupted");
    throw;
  } catch (const std::bad_alloc&) {
    failure_ = Status::out_of_memory("out of memory");
  }
  check(failure_);
  // The next result of a query may be far away, and a transaction may yet write to the next key.
  const bool reads_ahead = shape_ != Shape::kDocuments && shape_ != Shape::kValues &&
                           (!scope_.transaction || scope_.transaction->read_only);
  if (reads_ahead) rows_to_read_ = std::min(2 * rows_to_read_, kMaximumRowsAhead);
  is_finished_ = rows_.is_used_up();
  has_yielded_ |= !is_finished_;
  if (is_finished_) drop_source();
  return !is_finished_;
}

void Iteration::note_token() {
  // The engine's range is on its first document before the caller has seen that.
  if (is_finished_ || !has_yielded_) return;
  require_open();
  last_token_ = Call::run(scope_, [&] { return source_->resume_token(); });
}

Ref Iteration::resume_token() {
  const Turn turn(*this);
  if (shape_ != Shape::kDocuments)
    fail("InvalidArgumentError", "only a cursor from find() has a resume token");
  if (has_rows_ && !has_yielded_) {
    fail("InvalidArgumentError",
         "a resume token marks the last row read; read the rows before calling resume_token()");
  }
  note_token();
  return last_token_.empty() ? Ref::none() : make_str(last_token_);
}

void Iteration::close() {
  const Turn turn(*this);
  if (shape_ == Shape::kDocuments && failure_.ok() && connection().is_open() && !is_inherited())
    note_token();
  is_finished_ = true;
  drop_source();
}

Ref wrap_iteration(std::unique_ptr<Iteration> iteration) {
  Ref cursor = CursorObject::make(cursor_type);
  CursorObject::of(cursor.get()) = std::move(iteration);
  return cursor;
}

Ref make_cursor_type() {
  static PyMethodDef methods[] = {
      method<cursor_resume_token>("resume_token", METH_NOARGS,
                                  "resume_token($self)\n--\n\n"
                                  "Return the `after` argument that continues find() after the "
                                  "last document yielded, or None if the page is empty."),
      method<cursor_close>("close", METH_NOARGS,
                           "close($self)\n--\n\nEnd the iteration and release its snapshot."),
      method<cursor_enter>("__enter__", METH_NOARGS),
      method<cursor_close>("__exit__"),
      {"__class_getitem__", Py_GenericAlias, METH_O | METH_CLASS, nullptr},
      {},
  };
  PyType_Slot slots[] = {
      slot<cursor_next>(Py_tp_iternext),
      slot<cursor_bool>(Py_nb_bool),
      {Py_tp_iter, reinterpret_cast<void*>(&PyObject_SelfIter)},
      {Py_tp_dealloc, reinterpret_cast<void*>(&CursorObject::destroy)},
      {Py_tp_methods, methods},
      {},
  };
  PyType_Spec spec{"ashlar.Cursor", sizeof(CursorObject), 0,
                   Py_TPFLAGS_DEFAULT | Py_TPFLAGS_DISALLOW_INSTANTIATION, slots};
  cursor_type = reinterpret_cast<PyTypeObject*>(Ref(PyType_FromSpec(&spec)).release());
  return Ref::to(reinterpret_cast<PyObject*>(cursor_type));
}

}  // namespace ashlar::python
