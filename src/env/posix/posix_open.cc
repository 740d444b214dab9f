#include "env/posix/posix_open.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "env/posix/descriptor_place.h"
#include "env/posix/folder_owner.h"
#include "env/posix/posix_error.h"

namespace ashlar {
namespace {

int open_uninterrupted(const std::string& path, int flags) {
  int descriptor = -1;
  do {
    descriptor = open(path.c_str(), flags | O_CLOEXEC, 0660);
  } while (descriptor < 0 && errno == EINTR);
  return descriptor;
}

}  // namespace

Descriptor::~Descriptor() {
  if (number_ >= 0) close(number_);
}

Result<Descriptor> open_descriptor(const std::string& path, int flags) {
  int opened = open_uninterrupted(path, flags);
  // Tries once more when nothing is left to close: another thread may just have closed the rest.
  for (bool freed = true; freed && opened < 0 && (errno == EMFILE || errno == ENFILE);) {
    freed = DescriptorPlace::free_some();
    opened = open_uninterrupted(path, flags);
  }
  if (opened < 0 && errno == ELOOP && (flags & O_NOFOLLOW) != 0) {
    return Status::io_error("open " + path + ": a symbolic link, which is not written through");
  }
  if (opened < 0) return posix_error("open", path, errno);
  if (opened > STDERR_FILENO) return Descriptor(opened);
  const int moved = fcntl(opened, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  const int error = errno;
  close(opened);
  if (moved < 0) return posix_error("open", path, error);
  return Descriptor(moved);
}

// O_NONBLOCK would do without a look before, but fails for files that others have a lease on.
Result<Descriptor> open_file_descriptor(const std::string& path, int flags) {
  struct stat state{};
  if (stat(path.c_str(), &state) == 0 && S_ISFIFO(state.st_mode)) {
    return Status::io_error("open " + path + ": a pipe, not a file");
  }
  if ((flags & O_ACCMODE) != O_RDONLY) flags |= O_NOFOLLOW;
  if ((flags & O_CREAT) == 0) return open_descriptor(path, flags);
  // Only a file that this call creates changes its owner, and only O_EXCL tells which it is.
  const bool may_exist = (flags & O_EXCL) == 0;
  while (true) {
    if (may_exist) {
      Result<Descriptor> existing = open_descriptor(path, flags & ~O_CREAT);
      if (!existing.status().is(StatusCode::kNotFound)) return existing;
    }
    Result<Descriptor> created = open_descriptor(path, flags | O_EXCL);
    if (created.ok()) inherit_folder_owner(created->get(), path);
    if (!may_exist || !created.status().is(StatusCode::kInvalidArgument)) return created;
  }
}

}  // namespace ashlar
