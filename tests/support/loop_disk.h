// A real file system on a file of its own. The power of an ext4 or XFS can be cut.
#pragma once

#include <cstdint>
#include <string>

#include "support/temporary_folder.h"

namespace ashlar {

// How to make and mount a file system. Both are shell commands, run in a folder that holds the
// file `image` and the mount point `mounted`; $BYTES is the size. A stacked file system mounts
// its lower one on `below`.
struct FileSystem {
  std::string name = "ext4";
  std::string make = "mkfs.ext4 -q -F image";
  std::string mount = "mount -t ext4 -o loop image mounted";
};

// Mounted in a mount namespace that only this process and its children see, so that nothing is
// left of it however they end.
//
// Threads: one, but for cut_power().
class LoopDisk {
 public:
  // Makes and mounts a file system of `bytes`, if nothing is lacking; see mounted().
  explicit LoopDisk(uint64_t bytes, FileSystem file_system = {});
  ~LoopDisk();
  LoopDisk(const LoopDisk&) = delete;
  LoopDisk& operator=(const LoopDisk&) = delete;

  // What this machine has to have and has not, "" if it has all: root's rights, a loop device,
  // and the tools and the driver of the file system.
  const std::string& lacking() const { return lacking_; }
  // Whether folder() is on a file system of its own.
  bool mounted() const;
  // The root of the file system.
  std::string folder() const { return place_ / "mounted"; }

  // From now on nothing reaches the disk, not even what the file system's journal holds in memory
  // (EXT4_IOC_SHUTDOWN without a flush); every later call on its files fails. Only if mounted():
  // the machine's own file system must not be met.
  void cut_power() const;
  // Mounts again, as after a restart: what memory held is gone. No file may be open.
  void restart();

 private:
  bool run(const std::string& command) const;
  void unmount();

  TemporaryFolder place_;
  const uint64_t bytes_;
  const FileSystem file_system_;
  std::string lacking_;
};

}  // namespace ashlar
