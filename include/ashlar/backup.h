// Backups: copies of a database, kept in a folder of their own, which share what they have in
// common.
//
//   db->backup("/backups/pets");                                  // ashlar/database.h
//   ashlar::restore_backup("/backups/pets", "pets.restored");
//
// A backup folder holds one folder for each backup, named by its number, and one that they share:
// tables and value files, each once, however many backups name it; so a backup costs what has
// changed since the last one. To be rid of a backup remove its folder: the next backup removes what
// nothing names any more. docs/internals/FORMAT.md describes the files.
//
// A backup reads again what it shares with earlier ones, and replaces what is damaged: about a
// gibibyte of it, but at least one file of 32, each in its turn. verify_backups() reads everything;
// what that found damaged is replaced by the next backup, if the database still has it.
//
// A restore replays the commits that `backup --follow` has put in the folder (BACKUP.md).
// Otherwise Options::log_archive brings a backup forward to any moment before the database was last
// closed or recovered; while it is open, that archive lacks the unflushed WAL and its last segment.
// A restored database is another one, and needs an archive of its own, in another folder.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/arguments.h"
#include "ashlar/options.h"
#include "ashlar/result.h"

#pragma GCC visibility push(default)
namespace ashlar {

struct BackupInfo {
  uint64_t number = 0;         // 1, 2, …
  uint64_t taken_us = 0;       // since the epoch; no commit in it is younger
  uint64_t last_sequence = 0;  // of its commits
  uint64_t database_id = 0;    // whose it is; a restored database has another
  uint64_t files = 0;
  uint64_t bytes = 0;
  uint64_t new_bytes = 0;  // that no earlier backup had; set by Database::backup() alone
};

// In the order taken.
//   kNotFound     there is no such folder.
//   kCorruption   names the index that is damaged or missing, as after a removal that was cut
//                 short; the others are listed by `readable`, if given. New backups can be made,
//                 but remove nothing from what backups share until that one's folder is gone.
Result<std::vector<BackupInfo>> list_backups(argument_internal::Text folder, Env* env = nullptr,
                                             std::vector<BackupInfo>* readable = nullptr);

// Reads every byte of every backup and commit file. Problems are returned, one line for each file
// that is missing or damaged; an error means that the check itself could not be done. Damaged files
// are noted in the folder, if it can be written to, for the next backup to mend them. `progress`:
// see ashlar/database.h.
Result<std::vector<std::string>> verify_backups(
    argument_internal::Text folder, Env* env = nullptr,
    const std::function<bool(uint64_t done, uint64_t total)>& progress = {});

struct RestoreOptions {
  // Which backup; 0: the latest, or, with `to_us`, the latest that is not younger. 0 is refused
  // if that is in doubt: of several databases, beside an incomplete backup, or before a gap.
  uint64_t number = 0;
  // Bring it forward, by the archived log, to the last commit that is not younger than this: in
  // microseconds since the epoch, by the clock of the machine that wrote it. If that was ahead or
  // behind for less than ten million commits, the place in the log counts that the fewest commits'
  // times contradict. What was written without an archive can't be passed. UINT64_MAX: all of it.
  std::optional<uint64_t> to_us{};
  // The folder that was Options::log_archive; empty: `log` in the backup folder. If it is given
  // without `to_us`, all of it is replayed.
  std::string log_archive{};
  // As Options::memory_budget.
  std::optional<std::size_t> memory_budget{};
  Env* env = nullptr;
};

struct RestoreReport {
  BackupInfo backup;
  uint64_t commits_replayed = 0;
  uint64_t reached_us = 0;  // the time of the last of them; of the backup if there are none
};

// Makes a database of a backup in the folder `destination`, which must not exist and appears when
// it is complete and has been verified. An existing folder is accepted if it is empty, or holds
// only lost+found and hidden files. The database is as private as its original.
//
//   kNotFound         no such backup, or none that is old enough.
//   kInvalidArgument  `destination` exists; the archive is that of another database than the
//                     backup, as after a restore: name an earlier backup, or the new archive.
//                     The backup is in doubt, or the log ends before `to_us`, so commits may be
//                     missing: the message has the number and time to give instead.
//   kCorruption       a file of the backup or the archive is damaged or missing.
//   kTooLarge         a commit in the archive does not fit into `memory_budget`.
Result<RestoreReport> restore_backup(argument_internal::Text folder,
                                     argument_internal::Text destination,
                                     const RestoreOptions& options = {});
// As restore_backup(), which has no warnings for the `logger`.
Result<RestoreReport> restore_backup_with_logger(argument_internal::Text folder,
                                                 argument_internal::Text destination,
                                                 const RestoreOptions& options,
                                                 const Logger& logger);

}  // namespace ashlar
#pragma GCC visibility pop
