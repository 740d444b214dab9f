#include "env/posix/disk_space.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/limits.h"
#include "base/try.h"
#include "env/posix/posix_error.h"

namespace ashlar {
namespace {

// One of the *_MAGIC numbers; 0 if unknown.
uint32_t file_system_of(int descriptor) {
  struct statfs about{};
  return fstatfs(descriptor, &about) == 0 ? static_cast<uint32_t>(about.f_type) : 0;
}

// As lsattr(1) shows them; 0 if unknown.
int attributes_of(int descriptor) {
  int attributes = 0;
  return ioctl(descriptor, FS_IOC_GETFLAGS, &attributes) == 0 ? attributes : 0;
}

// Without this, btrfs reserves space for the first write of each block only. It has an effect on
// empty files only, and file systems without the attribute refuse it.
void disable_copy_on_write(int descriptor) {
  const uint32_t type = file_system_of(descriptor);
  if (type != BTRFS_SUPER_MAGIC && type != OVERLAYFS_SUPER_MAGIC) return;
  int attributes = attributes_of(descriptor) | FS_NOCOW_FL;
  (void)ioctl(descriptor, FS_IOC_SETFLAGS, &attributes);
}

// Cloning a range onto itself is invalid, and changes nothing; the error tells whether cloning is
// supported at all.
bool supports_reflinks(int descriptor) {
  file_clone_range range{};
  range.src_fd = descriptor;
  range.src_length = kPageBytes;
  return ioctl(descriptor, FICLONERANGE, &range) == 0 || errno != EOPNOTSUPP;
}

// Writes back what the file holds, and zeros after its end, so that every block is allocated.
Status write_every_block(int descriptor, const std::string& path, uint64_t bytes) {
  constexpr uint64_t kAtOnce = 256 << 10;
  std::string piece;
  for (uint64_t offset = 0; offset < bytes;) {
    piece.assign(std::min(kAtOnce, bytes - offset), '\0');
    const ssize_t got = pread(descriptor, piece.data(), piece.size(), static_cast<off_t>(offset));
    if (got > 0) piece.resize(static_cast<std::size_t>(got));
    const ssize_t written =
        got < 0 ? got : pwrite(descriptor, piece.data(), piece.size(), static_cast<off_t>(offset));
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return posix_error("allocate", path, written < 0 ? errno : EIO);
    offset += static_cast<uint64_t>(written);
  }
  return {};
}

// Buffered, because direct writes would need alignment and wait for the device each time.
Status fill_holes(int descriptor, const std::string& path, uint64_t bytes) {
  const int flags = fcntl(descriptor, F_GETFL);
  const bool is_direct = flags >= 0 && (flags & O_DIRECT) != 0;
  if (is_direct) (void)fcntl(descriptor, F_SETFL, flags & ~O_DIRECT);
  ASHLAR_TRY(write_every_block(descriptor, path, bytes));
  if (is_direct) (void)fcntl(descriptor, F_SETFL, flags);
  return {};
}

}  // namespace

Status reserve_disk_space(int descriptor, const std::string& path, uint64_t bytes) {
  if (bytes == 0) return {};
  struct stat state{};
  if (fstat(descriptor, &state) == 0 && state.st_size == 0) disable_copy_on_write(descriptor);
  while (fallocate(descriptor, 0, 0, static_cast<off_t>(bytes)) != 0) {
    if (errno == EOPNOTSUPP || errno == ENOSYS) return fill_holes(descriptor, path, bytes);
    if (errno != EINTR) return posix_error("allocate", path, errno);
  }
  return {};
}

bool overwrites_in_place(int descriptor) {
  switch (file_system_of(descriptor)) {
    case EXT4_SUPER_MAGIC:  // also ext2 and ext3
    case TMPFS_MAGIC:
      return true;
    case XFS_SUPER_MAGIC:
      return !supports_reflinks(descriptor);
    case OVERLAYFS_SUPER_MAGIC:  // passes on the attributes of its upper layer; this one is ext4's
      return (attributes_of(descriptor) & FS_EXTENT_FL) != 0;
    default:
      return false;
  }
}

uint64_t internally_reserved_blocks(const std::string& folder) {
  struct statfs volume{};
  if (statfs(folder.c_str(), &volume) != 0 || volume.f_type != EXT4_SUPER_MAGIC) return 0;
  const int descriptor = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return 0;
  const bool has_extents = (attributes_of(descriptor) & FS_EXTENT_FL) != 0;
  ::close(descriptor);
  return has_extents ? std::min<uint64_t>(volume.f_blocks / 50, 4096) : 0;
}

}  // namespace ashlar
