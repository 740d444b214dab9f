// Lock files through flock(2).
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "env/env.h"

namespace ashlar {

// Env::lock() of the real world. The lock belongs to an open file description, so a second one in
// the same process is refused too. A child process made by fork() does not share it: the lock ends
// with the process that took it, whatever its children do.
//
// Anybody can remove a lock file. So a database's writer also locks the CURRENT that it has
// found or written, which keeps others out, and proves that none has written there since.
Result<std::unique_ptr<FileLock>> lock_posix_file(const std::string& path);

// Env::mark_followed() and Env::is_followed(): a shared lock on one byte of the folder itself.
std::unique_ptr<FileLock> mark_posix_folder(const std::string& folder);
bool is_posix_folder_marked(const std::string& folder);

// Whether this process holds the lock of a file in that folder, by the same spelling.
bool holds_lock_in(std::string_view folder);

// kIoError if this process has locked a file beside `path` that is not there any more: somebody
// moved the folder, and may have put another database in its place, with files of the same names.
// If only the lock file was removed or replaced, the lock is restored.
Status check_place(const std::string& path);
// File::check_name() of the file that was opened as `path`.
Status check_name_of(int descriptor, const std::string& path);
// This process is about to remove the file itself: if it has locked it, nothing is lost with it.
void note_removal(const std::string& path);
// This process has renamed a file to `path`.
void note_new_name(const std::string& path);

enum class LockState : unsigned char {
  kIntact,   // or this process has no lock there
  kMissing,  // the locked file is gone, but the database is still this process's
  kLost,
};
LockState state_of_lock_in(std::string_view folder);
// After kMissing, locks the file of that name again, and creates it if necessary.
void restore_lock_in(std::string_view folder);

}  // namespace ashlar
