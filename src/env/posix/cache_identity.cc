#include "env/posix/cache_identity.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <cstring>

#include "base/hash.h"
#include "env/posix/posix_open.h"

namespace ashlar {
namespace {

uint64_t hash_of_boot() {
  const Result<Descriptor> file = open_descriptor("/proc/sys/kernel/random/boot_id", O_RDONLY);
  if (!file.ok()) return 0;
  std::array<char, 36> uuid{};
  if (read(file->get(), uuid.data(), uuid.size()) != std::ssize(uuid)) return 0;
  return hash_key({uuid.data(), uuid.size()});
}

uint64_t hash_of_folder(const std::string& folder) {
  constexpr unsigned kUniqueMountId = 0x4000;  // STATX_MNT_ID_UNIQUE, which older headers lack
  constexpr std::size_t kMountIdOffset = 0x90;
  struct statx about{};
  if (statx(AT_FDCWD, folder.c_str(), 0, STATX_INO | STATX_BTIME | kUniqueMountId, &about) != 0 ||
      (about.stx_mask & kUniqueMountId) == 0) {
    return 0;
  }
  uint64_t mount_id = 0;  // stx_mnt_id, which musl 1.2.5 leaves unnamed
  std::memcpy(&mount_id, reinterpret_cast<const char*>(&about) + kMountIdOffset, sizeof(mount_id));
  // The device differs between btrfs snapshots; the birth time, when an inode number is reused.
  const bool has_birth = (about.stx_mask & STATX_BTIME) != 0;
  const std::array<uint64_t, 6> parts = {
      mount_id,
      about.stx_dev_major,
      about.stx_dev_minor,
      about.stx_ino,
      has_birth ? static_cast<uint64_t>(about.stx_btime.tv_sec) : 0,
      has_birth ? about.stx_btime.tv_nsec : 0};
  return hash_key({reinterpret_cast<const char*>(parts.data()), sizeof(parts)});
}

}  // namespace

CacheIdentity posix_cache_identity(const std::string& folder) {
  return {.boot = hash_of_boot(), .folder = hash_of_folder(folder)};
}

}  // namespace ashlar
