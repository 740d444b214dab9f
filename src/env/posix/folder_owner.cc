#include "env/posix/folder_owner.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <string_view>

#include "env/env.h"

namespace ashlar {
namespace {

void inherit_owner(int descriptor, const std::string& path) {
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

}  // namespace

void copy_permissions(int from, int to) {
  struct stat model{};
  struct stat created{};
  if (fstat(from, &model) != 0 || fstat(to, &created) != 0) return;
  if (model.st_gid != created.st_gid) {
    mode_t others = model.st_mode & (S_IROTH | S_IWOTH);
    if (S_ISDIR(created.st_mode)) others |= (others & S_IROTH) >> 2U;
    if (others != 0) fchmod(to, (created.st_mode & 07777) | others);
    return;
  }
  // With an ACL, the group's bits of a mode are only a mask, so the mode alone could grant too
  // much.
  constexpr char kAttribute[] = "system.posix_acl_access";
  std::array<char, 4096> list{};
  const ssize_t bytes = fgetxattr(from, kAttribute, list.data(), list.size());
  if (bytes > 0 && !S_ISDIR(created.st_mode))
    fsetxattr(to, kAttribute, list.data(), static_cast<std::size_t>(bytes), 0);
  if (bytes > 0 || errno == ERANGE) return;
  mode_t mode = (model.st_mode & 0666) | S_IRUSR | S_IWUSR;
  if (S_ISDIR(created.st_mode)) mode |= (mode & 0444) >> 2U | (created.st_mode & S_ISGID);
  if (mode != (created.st_mode & 07777)) fchmod(to, mode);
}

void inherit_folder_owner(int descriptor, const std::string& path) {
  inherit_owner(descriptor, path);
  constexpr std::string_view kModel = "/CURRENT";
  std::array<char, PATH_MAX + kModel.size() + 1> name{};
  std::string_view folder = parent_folder(path);
  // A replica's next files replace those of the folder above.
  if (folder.ends_with("/.incoming")) folder = parent_folder(folder);
  kModel.copy(&name[folder.copy(name.data(), PATH_MAX)], kModel.size());
  const int model = open(name.data(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (model < 0) return;
  copy_permissions(model, descriptor);
  close(model);
}

}  // namespace ashlar
