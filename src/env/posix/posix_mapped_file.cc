#include "env/posix/posix_mapped_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/prefetch.h"
#include "base/try.h"
#include "env/posix/disk_space.h"
#include "env/posix/posix_error.h"
#include "env/posix/posix_open.h"

namespace ashlar {
namespace {

// Owns the mapping; the descriptor is not needed once it stands.
class PosixMappedFile final : public MappedFile {
 public:
  // Once. False, with errno, if the system refuses.
  bool map(int descriptor, std::size_t bytes) {
    void* const mapped = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
    if (mapped == MAP_FAILED) return false;
    data_ = static_cast<char*>(mapped);
    size_ = bytes;
    return true;
  }
  ~PosixMappedFile() override {
    if (data_ != nullptr) munmap(data_, size_);
  }

  const char* data() const override { return data_; }
  std::size_t size() const override { return size_; }
  void write(std::size_t offset, std::string_view bytes) override {
    ASHLAR_CHECK(offset <= size_ && bytes.size() <= size_ - offset);
    if (!bytes.empty()) std::memcpy(data_ + offset, bytes.data(), bytes.size());
    prefetch_behind(data_ + offset, bytes.size());
  }

 private:
  char* data_ = nullptr;
  std::size_t size_ = 0;
};

Result<std::unique_ptr<MappedFile>> map_descriptor(int descriptor, const std::string& path,
                                                   std::size_t bytes) {
  struct stat state{};
  if (fstat(descriptor, &state) != 0) return posix_error("stat", path, errno);
  if (static_cast<uint64_t>(state.st_size) < bytes) {
    return Status::corruption(path + ": ends at " + std::to_string(state.st_size) + ", before " +
                              std::to_string(bytes));
  }
  if (!overwrites_in_place(descriptor)) {
    return Status::unsupported("map " + path + ": not safe on this file system");
  }
  // A copy of the file may be sparse, and a store into a hole raises SIGBUS on a full disk.
  ASHLAR_TRY(reserve_disk_space(descriptor, path, bytes));
  auto file = std::make_unique<PosixMappedFile>();
  if (file->map(descriptor, bytes)) return std::unique_ptr<MappedFile>(std::move(file));
  if (errno == ENOMEM) return posix_error("map", path, errno);
  return Status::unsupported(std::string(posix_error("map", path, errno).message()));
}

}  // namespace

Result<std::unique_ptr<MappedFile>> map_posix_file(const std::string& path, std::size_t bytes) {
  if (bytes == 0) return Status::invalid_argument("map " + path + ": no bytes");
  ASHLAR_TRY_ASSIGN(const Descriptor descriptor, open_file_descriptor(path, O_RDWR));
  return map_descriptor(descriptor.get(), path, bytes);
}

}  // namespace ashlar
