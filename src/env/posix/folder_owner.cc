#include "env/posix/folder_owner.h"

#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <climits>
#include <string_view>

#include "env/env.h"

namespace ashlar {

void inherit_folder_owner(int descriptor, const std::string& path) {
  // On the stack: std::bad_alloc would leave the new file with the wrong owner.
  std::array<char, PATH_MAX> parent{};
  const std::size_t length = parent_folder(path).copy(parent.data(), parent.size() - 1);
  struct stat folder{};
  struct stat created{};
  if (stat(parent.data(), &folder) != 0 || fstat(descriptor, &created) != 0) return;
  // A folder of root's that others may write to: the database belongs to whoever made its lock
  // file.
  constexpr std::string_view kLock = "/LOCK";
  if (folder.st_uid == 0 && length + kLock.size() < parent.size()) {
    kLock.copy(&parent[length], kLock.size());
    if (struct stat lock{}; lstat(parent.data(), &lock) == 0) folder = lock;
  }
  if (created.st_uid != folder.st_uid && fchown(descriptor, folder.st_uid, folder.st_gid) == 0) {
    return;
  }
  if (created.st_gid == folder.st_gid) return;
  // Fails unless the process is a member of the group. The file is usable either way.
  [[maybe_unused]] const int result = fchown(descriptor, static_cast<uid_t>(-1), folder.st_gid);
}

}  // namespace ashlar
