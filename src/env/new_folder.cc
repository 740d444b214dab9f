#include "env/new_folder.h"

#include <new>

#include "base/try.h"

namespace ashlar {
namespace {

constexpr char kPartialSuffix[] = ".ashlar-partial";
constexpr char kLockSuffix[] = ".lock";

std::string without_slashes(std::string path) {
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

}  // namespace

Result<std::unique_ptr<NewFolder>> NewFolder::create(Env& env, const std::string& path,
                                                     bool is_alone) {
  const std::string name = without_slashes(path);
  if (name.empty()) return Status::invalid_argument("the new folder has no name");
  const std::string partial = name + kPartialSuffix;
  std::unique_ptr<FileLock> lock;
  if (!is_alone) {
    ASHLAR_TRY_ASSIGN(lock, env.lock(partial + kLockSuffix));
  }
  std::unique_ptr<NewFolder> folder(new NewFolder(env, name, partial, std::move(lock)));
  ASHLAR_TRY_ASSIGN(const bool there, env.exists(name));
  if (there) return Status::invalid_argument(name + " is there already");
  ASHLAR_TRY(env.remove_tree(partial));
  ASHLAR_TRY(env.create_folder(partial));
  return folder;
}

NewFolder::~NewFolder() {
  // What can't be removed now is removed by the next attempt.
  try {
    if (!published_) (void)env_.remove_tree(partial_).ok();
    if (lock_) (void)env_.remove(partial_ + kLockSuffix).ok();
  } catch (const std::bad_alloc&) {
  }
}

Status NewFolder::publish() {
  ASHLAR_TRY(env_.sync_folder(partial_));
  ASHLAR_TRY(env_.rename(partial_, path_));
  published_ = true;
  return env_.sync_folder(std::string(parent_folder(path_)));
}

}  // namespace ashlar
