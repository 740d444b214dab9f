// The type Handle, and the methods that open and end databases and transactions.
#include "handle.h"

#include "convert.h"

namespace ashlar::python {
namespace {

// Ending a transaction frees what it has noted of each call, which takes long after very many.
constexpr uint64_t kMaximumUsesForImmediateEnd = 4096;

PyTypeObject* handle_type = nullptr;
// From _blocks.py.
PyObject* get_blocks = nullptr;
PyObject* surrounding_function = nullptr;
PyObject* note_write_function = nullptr;

Ref new_handle(PyTypeObject* type, PyObject*, PyObject*) {
  return Object<Handle>::make(type);
}

// A hook may be a method of the object that owns the database.
int traverse_handle(PyObject* self, visitproc visit, void* arg) {
  Py_VISIT(Py_TYPE(self));
  Py_VISIT(handle_of(self).codec.encode_hook.get());
  Py_VISIT(handle_of(self).codec.decode_hook.get());
  return 0;
}

// Running calls rely on a handle keeping its connection.
Handle& attach(PyObject* self, std::shared_ptr<Connection> connection) {
  Handle& handle = handle_of(self);
  if (handle.connection != nullptr) fail(PyExc_TypeError, "the object is already initialized");
  handle.connection = std::move(connection);
  return handle;
}

Compression to_compression(std::string_view name) {
  if (name == "none") return Compression::kNone;
  if (name == "lz4") return Compression::kLz4;
  if (name == "snappy") return Compression::kSnappy;
  if (name == "zstd") return Compression::kZstd;
  fail("InvalidArgumentError", "compression must be 'none', 'lz4', 'snappy' or 'zstd'");
}

Isolation to_isolation(std::string_view name) {
  if (name == "serializable") return Isolation::kSerializable;
  if (name == "snapshot") return Isolation::kSnapshot;
  fail("InvalidArgumentError", "isolation must be 'serializable' or 'snapshot'");
}

Options to_options(PyObject* settings) {
  const char *compression, *log_archive;
  PyObject *durability, *memory_budget;
  int create, read_only;
  parse(settings, "OOsppy:open", &durability, &memory_budget, &compression, &create, &read_only,
        &log_archive);
  Options options;
  options.durability = to_durability(durability).value_or(options.durability);
  if (memory_budget != Py_None) options.memory_budget = to_count(memory_budget, "memory_budget");
  options.compression = to_compression(compression);
  options.create_if_missing = create != 0;
  options.read_only = read_only != 0;
  options.log_archive = log_archive;
  // The package issues Python warnings in place of those that the library would print.
  options.logger = [](LogLevel, std::string_view) {};
  return options;
}

template <typename Open>
Ref attach_database(PyObject* self, PyObject* block_key, bool survives_fork, const Open& open) {
  auto connection = std::make_shared<Connection>(survives_fork);
  check(Call::run({*connection}, [&] {
    auto opened = open();
    if (!opened.ok()) return opened.status();
    connection->database = *std::move(opened);
    return Status();
  }));
  attach(self, std::move(connection)).block_key = Ref::to(block_key);
  return Ref::none();
}

Ref open_database(PyObject* self, PyObject* arguments) {
  const char* path;
  PyObject *settings, *block_key;
  parse(arguments, "yO!O:open", &path, &PyTuple_Type, &settings, &block_key);
  const Options options = to_options(settings);
  return attach_database(self, block_key, false, [&] { return Database::open(path, options); });
}

Ref open_memory(PyObject* self, PyObject* arguments) {
  PyObject *size_limit, *memory_budget, *block_key;
  parse(arguments, "OOO:memory", &size_limit, &memory_budget, &block_key);
  Database::MemoryOptions options{.logger = [](LogLevel, std::string_view) {}};
  if (size_limit != Py_None) options.size_limit = to_count(size_limit, "size_limit");
  if (memory_budget != Py_None) options.memory_budget = to_count(memory_budget, "memory_budget");
  return attach_database(self, block_key, false, [&] { return Database::memory(options); });
}

// Returns the folder or the URL without its password.
Ref connect_database(PyObject* self, PyObject* arguments) {
  const char *target, *user, *password, *ca_file, *certificate_file, *key_file;
  PyObject *settings, *lock_wait, *timeout, *block_key;
  parse(arguments, "yO!OOszyyyO:connect", &target, &PyTuple_Type, &settings, &lock_wait, &timeout,
        &user, &password, &ca_file, &certificate_file, &key_file, &block_key);
  ConnectOptions options{to_options(settings),
                         to_duration(timeout, "timeout"),
                         user,
                         {},
                         ca_file,
                         certificate_file,
                         key_file};
  options.database.lock_wait = to_duration(lock_wait, "lock_wait");
  if (password != nullptr) options.password = password;
  attach_database(self, block_key, true, [&] { return Database::connect(target, options); });
  return make_str(handle_of(self).open_connection().database->path());
}

Ref set_hooks(PyObject* self, PyObject* arguments) {
  PyObject *encode, *decode, *decimal_type;
  parse(arguments, "OOO", &encode, &decode, &decimal_type);
  attach(self, nullptr).codec = {false, Ref::to_optional(encode), Ref::to_optional(decode),
                                 Ref::to_optional(decimal_type)};
  return Ref::none();
}

Ref close_handle(PyObject* self, PyObject*) {
  if (const auto& connection = handle_of(self).connection) check(connection->close());
  return Ref::none();
}

Ref is_closed(PyObject* self, PyObject*) {
  const auto& connection = handle_of(self).connection;
  return Ref::boolean(connection == nullptr || !connection->is_open());
}

Ref require_open(PyObject* self, PyObject*) {
  handle_of(self).open_connection();
  return Ref::none();
}

Ref set_failure(PyObject* self, PyObject* message) {
  handle_of(self).failure = ": " + to_string(message);
  return Ref::none();
}

// A view is raw, or else it never joins a transaction.
Ref become_view(PyObject* self, PyObject* arguments) {
  PyObject* parent_object;
  int is_raw;
  parse(arguments, "O!p", handle_type, &parent_object, &is_raw);
  const Handle& parent = handle_of(parent_object);
  Handle& view = attach(self, parent.connection);
  view.transaction = parent.transaction;
  view.is_read_only = parent.is_read_only;
  view.failure = parent.failure;
  view.codec = is_raw != 0 ? Codec{.raw = true} : parent.codec.copy();
  if (is_raw != 0) view.block_key = Ref::to_optional(parent.block_key.get());
  return Ref::none();
}

// The handle's calls go to the transaction of `outer`, until _end() ends its own.
Ref share_transaction(PyObject* self, PyObject* arguments) {
  PyObject* outer_object;
  parse(arguments, "O!", handle_type, &outer_object);
  Handle& handle = handle_of(self);
  const Handle& outer = handle_of(outer_object);
  if (!handle.transaction || !outer.transaction || handle.own_transaction)
    fail(PyExc_TypeError, "the transaction cannot be nested");
  handle.own_transaction = std::exchange(handle.transaction, outer.transaction);
  handle.transaction->has_nested = true;
  handle.is_read_only |= outer.is_read_only;
  return Ref::none();
}

OpenTransaction& transaction_of(const Handle& handle) {
  if (handle.transaction == nullptr) fail(PyExc_TypeError, "the object is not a transaction");
  return *handle.transaction;
}

// `attempt` is None, the retries of a new transact(), or the previous attempt of one.
Ref begin_transaction(PyObject* self, PyObject* arguments) {
  PyObject *parent_object, *durability, *timeout, *attempt;
  const char* isolation;
  int read_only, is_joinable;
  parse(arguments, "O!spOOpO:transaction", handle_type, &parent_object, &isolation, &read_only,
        &durability, &timeout, &is_joinable, &attempt);
  const TransactionOptions options{.isolation = to_isolation(isolation),
                                   .read_only = read_only != 0,
                                   .durability = to_durability(durability),
                                   .age_limit = to_duration(timeout, "timeout"),
                                   .owner = "python"};
  const bool is_first = PyLong_Check(attempt), is_retry = !is_first && attempt != Py_None;
  const auto retries = is_first ? std::min<uint64_t>(to_count(attempt, "retries"), INT_MAX) : 0;
  const Handle& parent = handle_of(parent_object);
  const Scope scope{parent.open_connection(), nullptr, &parent};
  auto begun = std::make_shared<OpenTransaction>(parent.connection);
  begun->read_only = options.read_only;
  begun->ends_without_wait = scope.is_immediate();
  begun->set_needs_routing(is_joinable != 0);
  if (is_retry) {
    if (scope.is_immediate()) refuse_immediate();
    OpenTransaction& previous = transaction_of(checked_handle_of(attempt));
    previous.require_open();
    begun->retry = std::move(previous.retry);
  }
  const auto begin = [&] {
    Database& database = *scope.connection.database;
    if (is_first) begun->retry = std::make_unique<Retry>(database, options, retries);
    begun->transaction = std::make_unique<Transaction>(begun->retry ? begun->retry->begin()
                                                                    : database.begin(options));
    return true;
  };
  // After open(), a first attempt takes a snapshot and never waits, so it keeps the GIL.
  const bool may_wait = scope.connection.survives_fork() || is_retry;
  may_wait || scope.is_immediate() ? Call::run(scope, begin, !has_other_threads()) : begin();
  Handle& handle = attach(self, parent.connection);
  handle.transaction = std::move(begun);
  handle.is_read_only = options.read_only;
  handle.codec = parent.codec.copy();
  return Ref::none();
}

// Takes the exception that has ended this attempt of transact(), or None. Returns the seconds until
// the next attempt, or None if there is none.
Ref pause_before_retry(PyObject* self, PyObject* error) {
  const Handle& handle = handle_of(self);
  OpenTransaction& attempt = transaction_of(handle);
  if (attempt.is_inherited()) return Ref::none();
  // The next attempt reports that the database has closed.
  if (!attempt.connection().is_open())
    return error != Py_None && is_error(error, "ConflictError") ? Ref(PyFloat_FromDouble(0))
                                                                : Ref::none();
  if (!attempt.retry) return Ref::none();
  const Scope scope{attempt.connection(), handle.transaction, &handle};
  if (scope.is_immediate() && !attempt.ends_without_wait) refuse_immediate();
  const StatusCode outcome = error == Py_None                   ? StatusCode::kOk
                             : is_error(error, "ConflictError") ? StatusCode::kConflict
                                                                : StatusCode::kAborted;
  std::optional<std::chrono::microseconds> pause;
  const auto conclude = [&] {
    pause = attempt.retry->after(outcome);
    if (!pause) attempt.retry.reset();
    return Status();
  };
  check(Call::run(scope, conclude, !has_other_threads()));
  if (!pause) return Ref::none();
  return Ref(PyFloat_FromDouble(std::chrono::duration<double>(*pause).count()));
}

// Returns work(Transaction&).
template <typename Work>
Status run_on_transaction(const Handle& handle, Work&& work) {
  const Scope scope = handle.scope();
  if (!scope.transaction) fail("InvalidArgumentError", "this thread has no transaction open");
  return Call::run(scope, [&] { return work(*scope.transaction->transaction); });
}

Ref require_disk(PyObject* self, PyObject* /*arguments*/) {
  check(run_on_transaction(handle_of(self), [](Transaction& transaction) {
    transaction.require_durability(Durability::kDisk);
    return Status();
  }));
  return Ref::none();
}

Ref end_transaction(PyObject* self, PyObject* arguments) {
  int commits;
  parse(arguments, "p", &commits);
  Handle& handle = handle_of(self);
  if (handle.own_transaction) handle.transaction = std::move(handle.own_transaction);
  OpenTransaction& ending = transaction_of(handle);
  const bool is_immediate = &handle == immediate_handle;
  if (is_immediate && (!ending.ends_without_wait || ending.uses > kMaximumUsesForImmediateEnd))
    refuse_immediate();
  Status status;
  bool has_run = false;
  const auto note_end = [&] {
    ending.has_ended = true;
    ending.ends_without_wait |= has_run && commits != 0 && status.ok();
    ending.set_needs_routing(false);
  };
  // Closing the database has rolled it back already.
  if (commits != 0 || (handle.connection->is_open() && !ending.is_inherited())) {
    ending.has_writes = false;  // the caller learns what becomes of them
    try {
      (void)run_on_transaction(handle, [&](Transaction& transaction) {
        if (commits != 0) status = transaction.commit();
        if (!is_immediate || !status.is(StatusCode::kBusy)) transaction.rollback();
        has_run = !is_immediate || !transaction.is_open();
        return has_run ? Status() : Status::busy("");
      });
    } catch (const PythonError&) {  // a refusal, or from a signal handler during a wait
      if (has_run) note_end();
      throw;
    }
  }
  if (has_run || status.ok()) note_end();
  check(status);
  return Ref::none();
}

Ref has_ended(PyObject* self, PyObject*) {
  const Handle& handle = handle_of(self);
  const auto& transaction = handle.own_transaction ? handle.own_transaction : handle.transaction;
  if (transaction == nullptr || transaction->has_ended) return Ref::boolean(true);
  // A child's calls on the database must not join a transaction of its parent.
  return Ref::boolean(transaction->is_inherited() && transaction->connection().survives_fork());
}

template <auto Flag>
Ref transaction_flag(PyObject* self, PyObject*) {
  const auto& transaction = handle_of(self).transaction;
  return Ref::boolean(transaction != nullptr && (*transaction).*Flag);
}

Ref report_lost_writes(PyObject* self, PyObject*) {
  if (const auto& transaction = handle_of(self).transaction) transaction->report_lost_writes();
  return Ref::none();
}

template <Status (Transaction::*Function)(std::string_view)>
Ref with_savepoint(PyObject* self, PyObject* name) {
  const std::string text = to_string(name);
  check(run_on_transaction(
      handle_of(self), [&](Transaction& transaction) { return (transaction.*Function)(text); }));
  return Ref::none();
}

}  // namespace

Handle& checked_handle_of(PyObject* object) {
  if (PyObject_TypeCheck(object, handle_type) == 0) fail(PyExc_TypeError, "expected a Handle");
  return handle_of(object);
}

std::shared_ptr<OpenTransaction> Handle::transaction_for(Access access) const {
  std::shared_ptr<OpenTransaction> chosen = transaction;
  chosen->require_open();
  if (access == Access::kWrite) {
    if (is_read_only) {
      fail("InvalidArgumentError",
           "the transaction or snapshot is read-only; to write beside it, use db.outside()");
    }
    if (chosen->has_nested) call_function(note_write_function);
  }
  chosen->note_call(access);
  return chosen;
}

std::shared_ptr<OpenTransaction> Handle::surrounding_for(Access access) const {
  if (block_key.get() == nullptr || PyTuple_Size(Ref(PyObject_CallNoArgs(get_blocks)).get()) == 0)
    return nullptr;
  const Ref chosen = call_function(surrounding_function, block_key.get());
  if (PyObject_TypeCheck(chosen.get(), handle_type) == 0) return nullptr;
  return handle_of(chosen.get()).transaction_for(access);
}

Ref make_handle_type() {
  const Ref module(PyImport_ImportModule("ashlar._blocks"));
  const Ref blocks(PyObject_GetAttrString(module.get(), "BLOCKS"));
  get_blocks = Ref(PyObject_GetAttrString(blocks.get(), "get")).release();
  surrounding_function = Ref(PyObject_GetAttrString(module.get(), "surrounding")).release();
  note_write_function = Ref(PyObject_GetAttrString(module.get(), "note_write")).release();

  static Methods methods = {
      {"__class_getitem__", Py_GenericAlias, METH_O | METH_CLASS, nullptr},
      method<set_hooks>("_set_hooks"),
      method<open_database>("_open"),
      method<open_memory>("_memory"),
      method<connect_database>("_connect"),
      method<close_handle>("_close", METH_NOARGS),
      method<is_closed>("_is_closed", METH_NOARGS),
      method<require_open>("_require_open", METH_NOARGS),
      method<set_failure>("_set_failure", METH_O),
      method<become_view>("_view"),
      method<share_transaction>("_share"),
      method<begin_transaction>("_begin"),
      method<pause_before_retry>("_pause_before_retry", METH_O),
      method<end_transaction>("_end"),
      method<transaction_flag<&OpenTransaction::uses>>("_was_used", METH_NOARGS),
      method<transaction_flag<&OpenTransaction::has_writes>>("_has_writes", METH_NOARGS),
      method<report_lost_writes>("_report_lost_writes", METH_NOARGS),
      method<has_ended>("_has_ended", METH_NOARGS),
      method<require_disk>("_require_disk", METH_NOARGS),
      method<with_savepoint<&Transaction::savepoint>>("_savepoint", METH_O),
      method<with_savepoint<&Transaction::rollback_to>>("_rollback_to", METH_O),
  };
  for (const Methods& more :
       {key_value_methods(), query_methods(), feed_methods(), maintenance_methods()}) {
    methods.insert(methods.end(), more.begin(), more.end());
  }
  methods.push_back({});

  std::vector<PyType_Slot> slots = key_value_slots();
  slots.push_back(slot<new_handle>(Py_tp_new));
  slots.push_back({Py_tp_dealloc, reinterpret_cast<void*>(&Object<Handle>::destroy)});
  slots.push_back(slot<traverse_handle>(Py_tp_traverse));
  slots.push_back({Py_tp_methods, methods.data()});
  slots.push_back({});
  PyType_Spec spec{"ashlar._native.Handle", sizeof(Object<Handle>), 0,
                   Py_TPFLAGS_DEFAULT | Py_TPFLAGS_BASETYPE | Py_TPFLAGS_HAVE_GC, slots.data()};
  handle_type = reinterpret_cast<PyTypeObject*>(Ref(PyType_FromSpec(&spec)).release());
  return Ref::to(reinterpret_cast<PyObject*>(handle_type));
}

}  // namespace ashlar::python
