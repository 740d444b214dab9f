// Syncs, compactions, verification and backups.
#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "c/arguments.h"
#include "c/boundary.h"

namespace ashlar::c {
namespace {

Status status_of_problems(const std::vector<std::string>& problems) {
  if (problems.empty()) return {};
  std::string message = "problems found: " + std::to_string(problems.size());
  for (const std::string& problem : problems) message.append("\n").append(problem);
  return Status::corruption(std::move(message));
}

ashlar_backup_info backup_info(const BackupInfo& info) {
  return {info.number, info.taken_us, info.last_sequence, info.database_id,
          info.files,  info.bytes,    info.new_bytes};
}

Result<RestoreOptions> restore_options(const ashlar_restore_options& given) {
  RestoreOptions options;
  options.number = given.number;
  if (given.to_us != 0) options.to_us = given.to_us;
  options.log_archive = optional_text(given.log_archive);
  if (given.memory_budget != 0) options.memory_budget = given.memory_budget;
  return options;
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

ashlar_status ashlar_sync(ashlar_db* db) {
  return guarded([&] { return call(&Database::sync, use(db)); });
}

ashlar_status ashlar_flush(ashlar_db* db) {
  return guarded([&] { return call(&Database::flush, use(db)); });
}

ashlar_status ashlar_compact(ashlar_db* db) {
  return guarded([&] { return call(&Database::compact, use(db)); });
}

ashlar_status ashlar_verify(ashlar_db* db) {
  return guarded([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const Database* database, use(db));
    ASHLAR_TRY_ASSIGN(const VerifyReport report, database->verify());
    return status_of_problems(report.problems);
  });
}

ashlar_status ashlar_checkpoint(ashlar_db* db, const char* destination) {
  return guarded(
      [&] { return call(&Database::checkpoint, use(db), text(destination, "destination")); });
}

ashlar_status ashlar_backup(ashlar_db* db, const char* folder, ashlar_backup_info* info) {
  return produce_optional(info, [&]() -> Result<ashlar_backup_info> {
    ASHLAR_TRY_ASSIGN(const auto taken, call(&Database::backup, use(db), text(folder, "folder")));
    return backup_info(taken);
  });
}

ashlar_status ashlar_list_backups(const char* folder, ashlar_backup_info** backups, size_t* count) {
  if (count != nullptr) *count = 0;
  return produce(backups, [&]() -> Result<ashlar_backup_info*> {
    if (count == nullptr) return null_argument("count");
    ASHLAR_TRY_ASSIGN(const std::string_view path, text(folder, "folder"));
    ASHLAR_TRY_ASSIGN(const auto found, list_backups(path));
    if (found.empty()) return nullptr;
    auto* const list =
        static_cast<ashlar_backup_info*>(std::calloc(found.size(), sizeof(ashlar_backup_info)));
    if (list == nullptr) return Status::out_of_memory("no memory for the list of backups");
    std::ranges::transform(found, list, backup_info);
    *count = found.size();
    return list;
  });
}

ashlar_status ashlar_verify_backups(const char* folder) {
  return guarded([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const std::string_view path, text(folder, "folder"));
    ASHLAR_TRY_ASSIGN(const auto problems, verify_backups(path));
    return status_of_problems(problems);
  });
}

ashlar_status ashlar_restore_backup(const char* folder, const char* destination,
                                    const ashlar_restore_options* options,
                                    ashlar_backup_info* info) {
  return produce_optional(info, [&]() -> Result<ashlar_backup_info> {
    ASHLAR_TRY_ASSIGN(const RestoreReport report,
                      call(restore_backup, text(folder, "folder"), text(destination, "destination"),
                           restore_options(or_defaults(options))));
    return backup_info(report.backup);
  });
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace ashlar::c
