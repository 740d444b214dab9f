// A folder that appears under its name only when everything in it is complete.
#pragma once

#include <memory>
#include <string>

#include "env/env.h"
#include "env/privacy.h"

namespace ashlar {

struct NewFolderOptions {
  bool is_alone = false;      // the caller sees to it that nobody else makes the folder
  bool may_be_empty = false;  // an existing folder without any entry is filled too [FOLDER-2]
  // The entry without which the others are of no use.
  std::string last_moved = "CURRENT";
  Privacy privacy{};  // for the folder and its entries
};

// Filled under another name beside its own; removed with the object unless it was published.
//
// [FOLDER-1] After a crash at any moment the folder is there as a whole, or not at all; what is
//            left of it under the other name is removed by the next attempt. Two attempts at once
//            are not taken for each other's leftovers: a file beside the folder is locked.
//
// [FOLDER-2] An existing folder that holds only incidental entries (env/incidental_entries.h), such
//            as the root of a fresh volume, can't be replaced. A database is built in a hidden
//            subfolder of it and then moved up, CURRENT last. After a crash it opens whole or not
//            at all, and the next attempt removes the files that were moved.
//
// Threads: one at a time.
class NewFolder {
 public:
  // kInvalidArgument if there is something called `path` already, except by [FOLDER-2], or the name
  // is empty; kBusy if somebody else is making it.
  static Result<std::unique_ptr<NewFolder>> create(Env& env, const std::string& path,
                                                   const NewFolderOptions& options = {});
  ~NewFolder();
  NewFolder(const NewFolder&) = delete;
  NewFolder& operator=(const NewFolder&) = delete;

  // Where to put the files. Each must be on stable storage itself before publish().
  const std::string& path() const { return partial_; }
  // Makes the names in the folder durable, gives it its own name, and makes that durable.
  Status publish();

 private:
  NewFolder(Env& env, const std::string& path, bool in_place, NewFolderOptions options);
  // Removes the partial folder, and the files that an unfinished publish() moved out of it.
  Status discard();
  Status move_files_up();

  Env& env_;
  const std::string path_;
  const std::string partial_;
  const std::string lock_path_;
  const NewFolderOptions options_;
  const bool in_place_;             // [FOLDER-2]
  std::unique_ptr<FileLock> lock_;  // null if alone
  bool owns_partial_ = false;
};

}  // namespace ashlar
