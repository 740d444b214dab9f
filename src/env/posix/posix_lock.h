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
Result<std::unique_ptr<FileLock>> lock_posix_file(const std::string& path);

// Whether this process holds the lock of a file in that folder, by the same spelling.
bool holds_lock_in(std::string_view folder);

// kIoError if this process has locked a file beside `path` that is not there any more: somebody
// moved the folder, and may have put another database in its place, with files of the same names.
Status check_place(const std::string& path);
// File::check_name() of the file that was opened as `path`.
Status check_name_of(int descriptor, const std::string& path);
// This process is about to remove the file itself: if it has locked it, nothing is lost with it.
void note_removal(const std::string& path);

}  // namespace ashlar
