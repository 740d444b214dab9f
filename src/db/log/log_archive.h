// The folder to which the log goes when the database needs it no more, so that a backup can be
// brought forward to any moment.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "env/env.h"

namespace ashlar {

inline constexpr char kArchiveName[] = "ARCHIVE";

// Segments under the names that they had, and the value files that commits point to (values of a
// mebibyte and more are not in the log themselves).
//
// [ARCHIVE-1] No segment with commits, and no such value file, leaves the database's folder or is
//             written to again before the archive has it, durably.
//
// Threads: any.
class LogArchive {
 public:
  LogArchive(Env& env, std::string folder) : env_(env), folder_(std::move(folder)) {}

  // Whether the folder may become the archive of a new database, or of `database_id`, or is it.
  //   kInvalidArgument  it is a database, or the archive of another one.
  Status check(std::optional<uint64_t> database_id) const;
  // Makes the folder, and notes whose it is. Errors of check().
  Status open(uint64_t database_id);
  // Takes in the file at `path`, by a link if the file system can, else by a copy. Succeeds if it
  // is there already, and replaces another file by that name: one of a number that a crash took
  // back.
  Status add(const std::string& path);

 private:
  Env& env_;
  const std::string folder_;
};

// The database whose archive `folder` is. kNotFound if it is none.
Result<uint64_t> read_archive_owner(Env& env, const std::string& folder);

}  // namespace ashlar
