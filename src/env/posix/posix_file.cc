#include "env/posix/posix_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <exception>
#include <utility>

#include "base/limits.h"
#include "base/try.h"
#include "env/posix/disk_space.h"
#include "env/posix/one_of_many_file.h"
#include "env/posix/posix_error.h"
#include "env/posix/posix_lock.h"
#include "env/posix/posix_open.h"
#include "env/posix/writer_thread.h"

namespace ashlar {
namespace {

// Calls until it is not interrupted by a signal.
template <typename Call>
auto uninterrupted(const Call& call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

// Owns the descriptor.
class PosixFile final : public File {
 public:
  PosixFile(std::string path, int descriptor, bool aligned)
      : path_(std::move(path)), descriptor_(descriptor), aligned_(aligned) {}
  ~PosixFile() override {
    writer_.reset();
    close(descriptor_);
  }

  Status read(uint64_t offset, char* to, std::size_t bytes) const override;
  Status write(uint64_t offset, std::string_view bytes) override {
    return write_flagged(offset, bytes, 0);
  }
  Status write_synced(uint64_t offset, std::string_view bytes) override;
  void begin_write(uint64_t offset, std::string_view bytes) override {
    if (!begin([this, offset, bytes] { return write(offset, bytes); })) {
      File::begin_write(offset, bytes);
    }
  }
  void begin_sync() override {
    if (!begin([this] { return sync(); })) File::begin_sync();
  }
  Status end_begun() override;
  Status sync() override;
  Status allocate(uint64_t bytes) override { return reserve_disk_space(descriptor_, path_, bytes); }
  Status truncate(uint64_t bytes) override;
  Result<uint64_t> size() const override;
  uint64_t end_of_data() const override;
  void advise(uint64_t offset, uint64_t bytes, Advice advice) const override;
  const std::string& path() const override { return path_; }
  Status check_name() const override { return check_name_of(descriptor_, path_); }

 private:
  Status error(std::string_view operation) const { return posix_error(operation, path_, errno); }
  Status check_alignment(uint64_t offset, const char* address, std::size_t bytes) const;
  Status write_flagged(uint64_t offset, std::string_view bytes, int flags);
  // Calls a read or write. Some file systems accept O_DIRECT and then refuse transfers, for example
  // those smaller than their block; the file is buffered from then on.
  template <typename Call>
  ssize_t transfer(const Call& call) const {
    const ssize_t moved = uninterrupted(call);
    if (moved >= 0 || !aligned_ || (errno != EINVAL && errno != EOPNOTSUPP)) return moved;
    (void)fcntl(descriptor_, F_SETFL, fcntl(descriptor_, F_GETFL) & ~O_DIRECT);
    return uninterrupted(call);
  }
  // Has writer_ do it; false if there is no thread or no memory.
  template <typename Task>
  bool begin(const Task& task) {
    try {
      if (!writer_) writer_ = std::make_unique<WriterThread>();
      writer_->begin(task);
    } catch (const std::exception&) {
      return false;
    }
    return true;
  }

  const std::string path_;
  const int descriptor_;
  const bool aligned_;                    // opened `direct`, whether the file system can or not
  std::unique_ptr<WriterThread> writer_;  // once something was begun
};

Status PosixFile::check_alignment(uint64_t offset, const char* address, std::size_t bytes) const {
  if (!aligned_) return {};
  if ((offset | reinterpret_cast<uintptr_t>(address) | bytes) % kPageBytes == 0) return {};
  return Status::invalid_argument(path_ + ": direct transfer of " + std::to_string(bytes) +
                                  " bytes at " + std::to_string(offset) + " is not aligned");
}

Status PosixFile::read(uint64_t offset, char* to, std::size_t bytes) const {
  ASHLAR_TRY(check_alignment(offset, to, bytes));
  std::size_t done = 0;
  while (done < bytes) {
    const ssize_t got = transfer([&] {
      return pread(descriptor_, to + done, bytes - done, static_cast<off_t>(offset + done));
    });
    if (got < 0) return error("read");
    done += static_cast<std::size_t>(got);
    // Direct reads stop at a page's middle only where the file ends, and can't go on from there.
    const bool at_end = got == 0 || (aligned_ && done % kPageBytes != 0);
    if (at_end && done < bytes) {
      return Status::corruption(path_ + ": ends at " + std::to_string(offset + done) + ", before " +
                                std::to_string(offset + bytes));
    }
  }
  return {};
}

Status PosixFile::write_flagged(uint64_t offset, std::string_view bytes, int flags) {
  ASHLAR_TRY(check_alignment(offset, bytes.data(), bytes.size()));
  while (!bytes.empty()) {
    const ssize_t written = transfer([&] {
      const iovec piece{const_cast<char*>(bytes.data()), bytes.size()};  // only read
      return pwritev2(descriptor_, &piece, 1, static_cast<off_t>(offset), flags);
    });
    if (written < 0) return error("write");
    auto moved = static_cast<std::size_t>(written);
    if (aligned_ && moved < bytes.size()) moved -= moved % kPageBytes;
    if (moved == 0) return posix_error("write", path_, EIO);
    offset += moved;
    bytes.remove_prefix(moved);
  }
  return {};
}

Status PosixFile::write_synced(uint64_t offset, std::string_view bytes) {
  errno = 0;
  Status written = write_flagged(offset, bytes, RWF_DSYNC);
  if (written.ok() || errno != EOPNOTSUPP) return written;
  ASHLAR_TRY(write(offset, bytes));  // a kernel before 4.7
  return sync();
}

Status PosixFile::end_begun() {
  Status by_writer = writer_ ? writer_->end() : Status();
  ASHLAR_TRY(File::end_begun());
  return by_writer;
}

Status PosixFile::sync() {
  if (uninterrupted([&] { return fdatasync(descriptor_); }) != 0) return error("sync");
  return {};
}

Status PosixFile::truncate(uint64_t bytes) {
  const int result =
      uninterrupted([&] { return ftruncate(descriptor_, static_cast<off_t>(bytes)); });
  return result == 0 ? Status() : error("truncate");
}

Result<uint64_t> PosixFile::size() const {
  struct stat state{};
  if (fstat(descriptor_, &state) != 0) return error("stat");
  return static_cast<uint64_t>(state.st_size);
}

uint64_t PosixFile::end_of_data() const {
  for (off_t hole = 0;;) {
    const off_t data = lseek(descriptor_, hole, SEEK_DATA);
    if (data < 0) return errno == ENXIO ? static_cast<uint64_t>(hole) : UINT64_MAX;
    const off_t next_hole = lseek(descriptor_, data, SEEK_HOLE);
    if (next_hole <= hole) return UINT64_MAX;
    hole = next_hole;
  }
}

void PosixFile::advise(uint64_t offset, uint64_t bytes, Advice advice) const {
  if (advice == Advice::kNeededSoon) {
    // One call fetches no more than the device is read ahead by, 128 KiB as a rule.
    constexpr uint64_t kAtOnce = 128 << 10;
    for (uint64_t done = 0; done < bytes; done += kAtOnce) {
      (void)posix_fadvise(descriptor_, static_cast<off_t>(offset + done),
                          static_cast<off_t>(std::min(kAtOnce, bytes - done)), POSIX_FADV_WILLNEED);
    }
    return;
  }
  int kind = POSIX_FADV_SEQUENTIAL;
  if (advice == Advice::kRandom) kind = POSIX_FADV_RANDOM;
  if (advice == Advice::kNotNeeded) kind = POSIX_FADV_DONTNEED;
  // Without effect at worst.
  (void)posix_fadvise(descriptor_, static_cast<off_t>(offset), static_cast<off_t>(bytes), kind);
}

int flags_of(const FileOptions& options) {
  int flags = options.mode == OpenMode::kRead ? O_RDONLY : O_RDWR;
  if (options.mode == OpenMode::kCreate) flags |= O_CREAT | O_EXCL;
  return flags;
}

}  // namespace

Result<std::unique_ptr<File>> open_posix_file(const std::string& path, const FileOptions& options) {
  const int flags = flags_of(options);
  ASHLAR_TRY_ASSIGN(Descriptor opened, open_file_descriptor(path, flags));
  const int descriptor = opened.get();
  std::unique_ptr<File> file = std::make_unique<PosixFile>(path, descriptor, options.direct);
  opened.release();
  if (options.one_of_many) return make_one_of_many(path, std::move(file), descriptor);
  // Set afterwards, because open() with O_CREAT and O_DIRECT leaves a file behind when it fails
  // with EINVAL, where the file system can't.
  if (options.direct) (void)fcntl(descriptor, F_SETFL, flags | O_DIRECT);
  return file;
}

std::unique_ptr<File> adopt_posix_file(std::string name, Descriptor opened) {
  auto file = std::make_unique<PosixFile>(std::move(name), opened.get(), false);
  opened.release();
  return file;
}

}  // namespace ashlar
