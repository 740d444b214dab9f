#include "iterator.h"

#include <algorithm>

#include "convert.h"

namespace ashlar::python {
namespace {

// A range scan reads ahead, twice as far each time, to release the GIL less often.
constexpr std::size_t kMaximumRowsAhead = 256;
// Decoding a page holds the GIL, and a slow range must not delay its first rows for long.
constexpr std::size_t kImmediatePageBytes = std::size_t{64} << 10;
constexpr std::size_t kPageBytes = std::size_t{128} << 10;
constexpr std::chrono::microseconds kImmediatePageTime{200};
constexpr std::chrono::microseconds kPageTime{25'000};

using CursorObject = Object<std::unique_ptr<Iteration>>;
PyTypeObject* cursor_type = nullptr;

Ref cursor_next(PyObject* self) {
  return CursorObject::of(self)->next();
}

int cursor_bool(PyObject* self) {
  return CursorObject::of(self)->has_rows() ? 1 : 0;
}

Ref cursor_resume_token(PyObject* self, PyObject*) {
  return CursorObject::of(self)->resume_token(0);
}

Ref cursor_earlier_token(PyObject* self, PyObject* unseen) {
  return CursorObject::of(self)->resume_token(to_count(unseen, "unseen"));
}

Ref cursor_read_page(PyObject* self, PyObject* count) {
  return CursorObject::of(self)->read_page(to_count(count, "count"), false);
}

Ref cursor_try_page(PyObject* self, PyObject* count) {
  return CursorObject::of(self)->read_page(to_count(count, "count"), true);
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
  if (!failure_.ok() || rows_.is_used_up()) {
    if (!refill({rows_to_read_}, nullptr)) return {};
    // The next result of a query may be far away, and a transaction may yet write to the next key.
    const bool reads_ahead = shape_ != Shape::kDocuments && shape_ != Shape::kValues &&
                             (!scope_.transaction || scope_.transaction->read_only);
    if (reads_ahead) rows_to_read_ = std::min(2 * rows_to_read_, kMaximumRowsAhead);
  }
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

bool Iteration::refill(const ReadLimits& limits, Rows* tokens) {
  check(failure_);
  // list(iterator) runs no bytecode, so nothing else would look for Control-C.
  check(PyErr_CheckSignals());
  if (tokens_.size() > 0) last_token_ = tokens_[tokens_.size() - 1];
  tokens_.clear();
  rows_.clear();
  is_finished_ = source_ == nullptr;
  if (is_finished_) return false;
  bool has_ended = false;
  try {
    failure_ = Call::run(scope_, [&] {
      source_->read(limits, &rows_, tokens);
      if (!source_->has_ended()) return Status();
      // An error is reported after the rows that precede it, but a refusal undoes the page.
      Status status = source_->status();
      has_ended = status.ok();
      if (rows_.is_used_up() && tokens == nullptr) last_token_ = source_->resume_token();
      const bool is_refused =
          scope_.is_immediate() && !limits.may_pause && status.is(StatusCode::kBusy);
      return rows_.is_used_up() || is_refused ? status : Status();
    });
  } catch (const PythonError&) {
    if (!limits.may_pause) failure_ = Status::aborted("the iterator was interrupted");
    throw;
  } catch (const std::bad_alloc&) {
    failure_ = Status::out_of_memory("out of memory");
  }
  check(failure_);
  is_finished_ = has_ended && rows_.is_used_up();
  has_yielded_ |= !rows_.is_used_up();
  if (has_ended) drop_source();
  return !rows_.is_used_up();
}

Ref Iteration::read_page(std::size_t count, bool may_pause) {
  const Turn turn(*this);
  if (!is_finished_) require_open();
  if (!is_finished_ && (!failure_.ok() || rows_.is_used_up())) {
    const bool is_immediate = scope_.is_immediate();
    refill({count, is_immediate ? kImmediatePageBytes : kPageBytes,
            std::chrono::steady_clock::now() + (is_immediate ? kImmediatePageTime : kPageTime),
            may_pause},
           shape_ == Shape::kDocuments ? &tokens_ : nullptr);
  }
  const std::size_t parts = shape_ == Shape::kKeys || shape_ == Shape::kValues ? 1 : 2;
  return make_record(make_number((rows_.size() - rows_.taken()) / parts),
                     Ref::boolean(source_ == nullptr),
                     Ref::boolean(codec_.decode_hook.get() != nullptr));
}

void Iteration::note_token() {
  // The engine's range is on its first document before the caller has seen that.
  if (is_finished_ || !has_yielded_ || tokens_.size() > 0) return;
  require_open();
  if (source_ == nullptr) return;
  last_token_ = Call::run(scope_, [&] { return source_->resume_token(); });
}

Ref Iteration::resume_token(std::size_t unseen) {
  const Turn turn(*this);
  if (shape_ != Shape::kDocuments)
    fail("InvalidArgumentError", "only a cursor from find() has a resume token");
  if (unseen > rows_.taken() / 2)
    fail("AbortedError", "the cursor has no resume token after a cancelled or failed read");
  const std::size_t seen = rows_.taken() / 2 - unseen;
  if (seen > 0 && tokens_.size() > 0) return make_str(tokens_[seen - 1]);
  note_token();
  if (has_rows_ && (!has_yielded_ || (tokens_.size() > 0 && last_token_.empty()))) {
    fail("InvalidArgumentError",
         "a resume token marks the last row read; read the rows before calling resume_token()");
  }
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
      method<cursor_earlier_token>("_earlier_token", METH_O),
      method<cursor_read_page>("_read_page", METH_O),
      method<cursor_try_page>("_try_page", METH_O),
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
