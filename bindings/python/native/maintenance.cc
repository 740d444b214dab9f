// Indexes, backups, verification and statistics. None of these is part of a transaction.
#include "ashlar/batch_job.h"
#include "convert.h"
#include "handle.h"
#include "json.h"

namespace ashlar::python {
namespace {

// Returns work(Database&).
template <typename Work>
auto run_on_database(PyObject* self, Work&& work) {
  Connection& connection = handle_of(self).open_connection();
  return Call::run({connection}, [&] { return work(*connection.database); });
}

// For work on folders. The connection has no database; it lets the exit wait for the call. It is
// not on the stack, because a forked child reuses the stacks of the parent's other threads.
template <typename Work>
auto run_on_folder(Work&& work) {
  const auto connection = std::make_unique<Connection>();
  return Call::run({*connection}, work);
}

bool report_progress(uint64_t, uint64_t) {
  return keep_going();
}

template <Status (Database::*Function)()>
Ref without_arguments(PyObject* self, PyObject*) {
  check(run_on_database(self, [](Database& database) { return (database.*Function)(); }));
  return Ref::none();
}

template <auto Function>
Ref with_name(PyObject* self, PyObject* name_object) {
  const std::string name = to_string(name_object);
  check(run_on_database(self,
                        [&](Database& database) { return std::invoke(Function, database, name); }));
  return Ref::none();
}

Ref create_index(PyObject* self, PyObject* arguments) {
  PyObject *name_object, *prefix, *fields, *where, *collation;
  int unique, sparse, wait, exist_ok;
  parse(arguments, "OOOppOOpp", &name_object, &prefix, &fields, &unique, &sparse, &where,
        &collation, &wait, &exist_ok);
  const std::string name = to_string(name_object);
  const IndexOptions options{.prefix = to_string(prefix),
                             .fields = to_fields(fields),
                             .unique = unique != 0,
                             .sparse = sparse != 0,
                             .where = to_json_text(where, handle_of(self).codec, Purpose::kFilter),
                             .collation = to_string(collation),
                             .wait = wait != 0,
                             .exist_ok = exist_ok != 0};
  check(run_on_database(self,
                        [&](Database& database) { return database.create_index(name, options); }));
  return Ref::none();
}

// In the order of _records.IndexInfo.
Ref make_index_info(const IndexInfo& index) {
  const IndexOptions& options = index.options;
  const Ref fields = make_list(options.fields, [](const IndexField& field) {
    return make_str((field.descending ? "-" : "") + field.path);
  });
  return make_record(make_str(index.name), make_str(options.prefix), fields,
                     Ref::boolean(options.unique), Ref::boolean(options.sparse),
                     make_str(options.where), make_str(options.collation),
                     make_str(ashlar::to_string(index.state)), make_number(index.entries),
                     make_number(index.documents_done), make_number(index.documents_total),
                     make_str(index.message));
}

// In the order of _records.BackupInfo.
Ref make_backup_info(const BackupInfo& backup) {
  return make_record(make_number(backup.number), make_number(backup.taken_us),
                     make_number(backup.last_sequence), make_number(backup.files),
                     make_number(backup.bytes), make_number(backup.new_bytes));
}

// In the order of _records.BatchJobInfo.
Ref list_batch_jobs(PyObject* self, PyObject*) {
  return make_list(check(run_on_database(self, batch_jobs)), [](const BatchJobInfo& job) {
    return make_record(make_str(job.name), make_str(job.description), make_number(job.changed),
                       Ref::boolean(job.finished));
  });
}

Ref indexes(PyObject* self, PyObject*) {
  return make_list(check(run_on_database(self, [](Database& in) { return in.indexes(); })),
                   make_index_info);
}

Ref backup(PyObject* self, PyObject* folder_object) {
  const std::string folder = to_string(folder_object);
  return make_backup_info(
      check(run_on_database(self, [&](Database& database) { return database.backup(folder); })));
}

Ref verify(PyObject* self, PyObject*) {
  const VerifyReport report = check(
      run_on_database(self, [](Database& database) { return database.verify(report_progress); }));
  return make_list(report.problems, make_str);
}

Ref statistics(PyObject* self, PyObject*) {
  return decode_json(run_on_database(self, [](Database& of) { return of.statistics().to_json(); }));
}

Ref is_outdated(PyObject* self, PyObject*) {
  return Ref::boolean(run_on_database(self, [](Database& of) { return of.is_outdated(); }));
}

Ref list_folder(PyObject*, PyObject* folder_object) {
  const std::string folder = to_string(folder_object);
  return make_list(check(run_on_folder([&] { return list_backups(folder); })), make_backup_info);
}

Ref verify_folder(PyObject*, PyObject* folder_object) {
  const std::string folder = to_string(folder_object);
  return make_list(
      check(run_on_folder([&] { return verify_backups(folder, nullptr, report_progress); })),
      make_str);
}

Ref restore(PyObject*, PyObject* arguments) {
  const char *folder, *destination, *log_archive;
  PyObject *number, *until_us;
  parse(arguments, "yyOOy", &folder, &destination, &number, &until_us, &log_archive);
  RestoreOptions options{.log_archive = log_archive};
  if (number != Py_None) options.number = to_count(number, "number");
  if (until_us != Py_None) options.to_us = to_count(until_us, "until");
  return make_backup_info(
      check(run_on_folder([&] { return restore_backup(folder, destination, options); })).backup);
}

}  // namespace

Methods maintenance_methods() {
  return {
      method<create_index>("_create_index"),
      method<with_name<&Database::drop_index>>("_drop_index", METH_O),
      method<with_name<&Database::rebuild_index>>("_rebuild_index", METH_O),
      method<list_batch_jobs>("_batch_jobs", METH_NOARGS),
      method<with_name<remove_batch_job>>("_remove_batch_job", METH_O),
      method<indexes>("_indexes", METH_NOARGS),
      method<without_arguments<&Database::flush>>("_flush", METH_NOARGS),
      method<without_arguments<&Database::sync>>("_sync", METH_NOARGS),
      method<without_arguments<&Database::compact>>("_compact", METH_NOARGS),
      method<with_name<&Database::checkpoint>>("_checkpoint", METH_O),
      method<backup>("_backup", METH_O),
      method<verify>("_verify", METH_NOARGS),
      method<statistics>("_statistics", METH_NOARGS),
      method<is_outdated>("_is_outdated", METH_NOARGS),
  };
}

Methods maintenance_functions() {
  return {
      method<list_folder>("list_backups", METH_O),
      method<verify_folder>("verify_backups", METH_O),
      method<restore>("restore_backup"),
  };
}

}  // namespace ashlar::python
