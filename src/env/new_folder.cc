#include "env/new_folder.h"

#include <new>
#include <set>
#include <sstream>
#include <utility>

#include "base/try.h"
#include "env/incidental_entries.h"

namespace ashlar {
namespace {

constexpr char kPartialSuffix[] = ".ashlar-partial";
constexpr char kLockSuffix[] = ".lock";
// For filling an existing folder. The database's own lock file keeps others from opening it, and
// the folder is no database until the last file is there.
constexpr char kDatabaseLockName[] = "LOCK";
// In the partial folder: the names that are being moved out of it, one on each line.
constexpr char kMoveListName[] = "MOVING";
constexpr uint64_t kLongestLockFileBytes = 21;  // a process id and a newline

std::string without_slashes(std::string path) {
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

// The files that an unfinished publish() may have moved out of `partial`.
Result<std::set<std::string>> read_move_list(Env& env, const std::string& partial,
                                             const std::string& last_moved) {
  std::set<std::string> names;
  for (const char* needed : {last_moved.c_str(), kMoveListName}) {
    ASHLAR_TRY_ASSIGN(const bool there, env.exists(join_path(partial, needed)));
    if (!there) return names;
  }
  ASHLAR_TRY_ASSIGN(const std::string list, read_file(env, join_path(partial, kMoveListName)));
  std::istringstream lines(list);
  for (std::string name; std::getline(lines, name);) names.insert(name);
  return names;
}

// Whether the folder has incidental entries, and otherwise only what an earlier attempt left.
Result<bool> may_be_filled(Env& env, const std::string& folder, const NewFolderOptions& options) {
  const auto entries = env.list(folder);
  if (!entries.ok()) return false;  // a file, for example
  ASHLAR_TRY_ASSIGN(const auto moved,
                    read_move_list(env, join_path(folder, kPartialSuffix), options.last_moved));
  bool has_incidental = false;
  for (const DirectoryEntry& entry : *entries) {
    if (is_incidental_entry(entry.name)) {
      has_incidental = true;
    } else if (entry.name == kDatabaseLockName) {
      if (!read_file(env, join_path(folder, entry.name), kLongestLockFileBytes).ok()) return false;
    } else if (!moved.contains(entry.name)) {
      return false;
    }
  }
  return has_incidental || options.may_be_empty;
}

}  // namespace

Result<std::unique_ptr<NewFolder>> NewFolder::create(Env& env, const std::string& path,
                                                     const NewFolderOptions& options) {
  const std::string name = without_slashes(path);
  if (name.empty()) return Status::invalid_argument("the new folder has no name");
  const Status occupied = Status::invalid_argument(name + " is there already");
  ASHLAR_TRY_ASSIGN(const bool in_place, env.exists(name));
  const auto check_destination = [&]() -> Status {
    if (in_place) {
      ASHLAR_TRY_ASSIGN(const bool is_free, may_be_filled(env, name, options));
      return is_free ? Status() : occupied;
    }
    ASHLAR_TRY_ASSIGN(const bool there, env.exists(name));
    return there ? occupied : Status();
  };
  if (in_place) ASHLAR_TRY(check_destination());  // before a lock file is put there

  std::unique_ptr<NewFolder> folder(new NewFolder(env, name, in_place, options));
  if (!options.is_alone) {
    ASHLAR_TRY_ASSIGN(folder->lock_, env.lock(folder->lock_path_));
  }
  ASHLAR_TRY(check_destination());
  folder->owns_partial_ = true;
  ASHLAR_TRY(folder->discard());
  ASHLAR_TRY(options.privacy.create_folder(env, folder->partial_));
  return folder;
}

NewFolder::NewFolder(Env& env, const std::string& path, bool in_place, NewFolderOptions options)
    : env_(env),
      path_(path),
      partial_(in_place ? join_path(path, kPartialSuffix) : path + kPartialSuffix),
      lock_path_(in_place ? join_path(path, kDatabaseLockName) : partial_ + kLockSuffix),
      options_(std::move(options)),
      in_place_(in_place) {}

NewFolder::~NewFolder() {
  // What can't be removed now is removed by the next attempt.
  try {
    if (owns_partial_) (void)discard().ok();
    if (lock_) (void)env_.remove(lock_path_).ok();
  } catch (const std::bad_alloc&) {
  }
}

Status NewFolder::discard() {
  if (in_place_) {
    ASHLAR_TRY_ASSIGN(const auto moved, read_move_list(env_, partial_, options_.last_moved));
    ASHLAR_TRY_ASSIGN(const auto entries, env_.list(path_));
    for (const DirectoryEntry& entry : entries) {
      if (!moved.contains(entry.name)) continue;
      const std::string path = join_path(path_, entry.name);
      ASHLAR_TRY(entry.is_directory ? env_.remove_tree(path) : env_.remove(path));
    }
    ASHLAR_TRY(env_.sync_folder(path_));  // before the list of them is removed
  }
  return env_.remove_tree(partial_);
}

Status NewFolder::publish() {
  options_.privacy.apply_to_entries(partial_);
  if (in_place_) options_.privacy.apply_to_existing(path_);
  if (in_place_) return move_files_up();
  ASHLAR_TRY(env_.sync_folder(partial_));
  ASHLAR_TRY(env_.rename(partial_, path_));
  owns_partial_ = false;
  return env_.sync_folder(std::string(parent_folder(path_)));
}

Status NewFolder::move_files_up() {
  ASHLAR_TRY_ASSIGN(auto entries, env_.list(partial_));
  std::erase_if(entries, [this](const DirectoryEntry& entry) {
    return entry.name == kDatabaseLockName || entry.name == options_.last_moved;
  });
  std::string list;
  for (const DirectoryEntry& entry : entries) list.append(entry.name).push_back('\n');
  ASHLAR_TRY(replace_file(env_, join_path(partial_, kMoveListName), list));
  ASHLAR_TRY(env_.sync_folder(path_));
  const auto move = [this](std::string_view name) {
    return env_.rename(join_path(partial_, name), join_path(path_, name));
  };
  for (const DirectoryEntry& entry : entries) ASHLAR_TRY(move(entry.name));
  ASHLAR_TRY(env_.sync_folder(partial_));
  ASHLAR_TRY(env_.sync_folder(path_));
  ASHLAR_TRY(move(options_.last_moved));
  ASHLAR_TRY(env_.sync_folder(partial_));
  return env_.sync_folder(path_);
}

}  // namespace ashlar
