#include "harness/files.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "harness/die.h"

namespace kvb {

OpenFile::OpenFile(std::string path, int flags)
    : path_(std::move(path)), descriptor_(open(path_.c_str(), flags | O_CLOEXEC, 0644)) {
  check(descriptor_ >= 0, "open");
}

OpenFile::~OpenFile() {
  close(descriptor_);
}

void OpenFile::check(bool succeeded, const char* what) const {
  if (!succeeded) die(fmt::format("can't {} {}: {}", what, path_, std::strerror(errno)));
}

void OpenFile::write(std::string_view bytes) const {
  check(::write(descriptor_, bytes.data(), bytes.size()) == std::ssize(bytes), "write");
}

void OpenFile::read_at(uint64_t offset, std::size_t bytes, char* to) const {
  check(pread(descriptor_, to, bytes, offset) == static_cast<ssize_t>(bytes), "read");
}

void OpenFile::allocate(std::size_t bytes) const {
  errno = posix_fallocate(descriptor_, 0, bytes);
  check(errno == 0, "allocate");
}

void OpenFile::uncache() const {
  check(fdatasync(descriptor_) == 0, "sync");
  posix_fadvise(descriptor_, 0, 0, POSIX_FADV_DONTNEED);
}

Mapping::Mapping(std::size_t bytes, const OpenFile* file)
    : data_(static_cast<char*>(mmap(nullptr, bytes, PROT_READ | PROT_WRITE,
                                    file ? MAP_SHARED : MAP_PRIVATE | MAP_ANONYMOUS,
                                    file ? file->descriptor() : -1, 0))),
      size_(bytes) {
  if (data_ == MAP_FAILED) die(fmt::format("can't map {} bytes: {}", bytes, std::strerror(errno)));
}

Mapping::~Mapping() {
  munmap(data_, size_);
}

void make_empty_folder(const std::string& folder) {
  std::filesystem::remove_all(folder);
  std::filesystem::create_directories(folder);
}

uint64_t bytes_on_disk(const std::string& folder) {
  uint64_t bytes = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder)) {
    if (struct stat status; lstat(entry.path().c_str(), &status) == 0 && S_ISREG(status.st_mode)) {
      bytes += status.st_blocks * S_BLKSIZE;
    }
  }
  return bytes;
}

void sync_file_system(const std::string& folder) {
  syncfs(OpenFile(folder, O_RDONLY).descriptor());
}

void uncache_folder(const std::string& folder) {
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder)) {
    if (entry.is_regular_file()) OpenFile(entry.path(), O_RDONLY).uncache();
  }
}

}  // namespace kvb
