#include "env/posix/one_of_many_file.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/uio.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <climits>
#include <optional>
#include <thread>
#include <utility>

#include "base/no_wait.h"
#include "base/try.h"
#include "env/posix/cache_bypass.h"
#include "env/posix/descriptor_place.h"
#include "env/posix/posix_error.h"
#include "env/posix/posix_file.h"
#include "env/posix/posix_lock.h"
#include "env/read_buffer.h"

namespace ashlar {
namespace {

// The right to open a file for one read. Parallel reads would otherwise take the last descriptors,
// and fail each other and the flushes.
class SpareDescriptor {
 public:
  SpareDescriptor() {
    [[maybe_unused]] static const int registered =
        pthread_atfork(nullptr, nullptr, [] { in_use_ = 0; });
    rlimit allowed{};
    getrlimit(RLIMIT_NOFILE, &allowed);
    const rlim_t limit = std::max<rlim_t>(2, allowed.rlim_cur / 32);
    for (rlim_t count = in_use_; count >= limit || !in_use_.compare_exchange_weak(count, count + 1);
         count = in_use_) {
      if (count >= limit) std::this_thread::sleep_for(std::chrono::microseconds(500));
    }
  }
  ~SpareDescriptor() { --in_use_; }
  SpareDescriptor(const SpareDescriptor&) = delete;
  SpareDescriptor& operator=(const SpareDescriptor&) = delete;

 private:
  static inline std::atomic<rlim_t> in_use_{0};
};

class OneOfManyFile final : public File, private DescriptorPlace {
 public:
  OneOfManyFile(std::string path, std::unique_ptr<File> file, int descriptor)
      : path_(std::move(path)),
        is_ours_(holds_lock_in(parent_folder(path_))),
        descriptor_(descriptor),
        file_(std::move(file)),
        bypass_(descriptor) {
    if (!take(descriptor)) close();
  }
  ~OneOfManyFile() override {
    source_->close();
    leave();
  }

  Status read(uint64_t offset, char* to, std::size_t bytes) const override {
    if (ReadBuffer* const buffer = ReadBuffer::current())
      return read_with(buffer, offset, to, bytes);
    return NoWaitScope::is_active() ? read_if_cached(offset, to, bytes)
                                    : read_and_wait(offset, to, bytes);
  }
  Status read_to_keep(uint64_t offset, char* to, std::size_t bytes) const override {
    if (NoWaitScope::is_active()) return read_if_cached(offset, to, bytes);
    const Use use(*this);
    if (use.file() != nullptr && bypass_->read_to_keep(offset, to, bytes)) return {};
    return read(offset, to, bytes);
  }
  Status write(uint64_t, std::string_view) override { return only_read(); }
  Status write_synced(uint64_t, std::string_view) override { return only_read(); }
  Status sync() override { return only_read(); }
  Status allocate(uint64_t) override { return only_read(); }
  Status truncate(uint64_t) override { return only_read(); }
  Result<uint64_t> size() const override {
    const Use use(*this);
    if (use.file() != nullptr) return use.file()->size();
    ASHLAR_TRY_ASSIGN(const auto file, open());
    return file->size();
  }
  void advise(uint64_t offset, uint64_t bytes, Advice advice) const override {
    if (NoWaitScope::is_active()) return;
    const Use use(*this);
    if (use.file() != nullptr) return use.file()->advise(offset, bytes, advice);
    const SpareDescriptor spare;
    if (const auto file = open(); file.ok()) (*file)->advise(offset, bytes, advice);
  }
  bool is_uncached(uint64_t offset, std::size_t bytes) const override {
    if (NoWaitScope::is_active()) return false;  // the first such question reads from the file
    const Use use(*this);
    return use.file() != nullptr && bypass_->is_uncached(offset, bytes);
  }
  void release_descriptor() const override {
    // Closing changes no result of a read.
    auto& self = const_cast<OneOfManyFile&>(*this);
    if (self.close()) self.leave();
  }
  const std::string& path() const override { return path_; }

 private:
  // Of users_ when the file has been closed; those who look meanwhile don't make it positive.
  static constexpr int kClosed = INT_MIN / 2;

  // Keeps the file from being closed.
  class Use {
   public:
    explicit Use(const OneOfManyFile& of)
        : of_(of),
          is_open_(of.users_.load(std::memory_order_relaxed) >= 0 &&
                   of.users_.fetch_add(1, std::memory_order_acquire) >= 0) {}
    ~Use() {
      if (is_open_) of_.users_.fetch_sub(1, std::memory_order_release);
    }
    Use(const Use&) = delete;
    Use& operator=(const Use&) = delete;

    const File* file() const { return is_open_ ? of_.file_.get() : nullptr; }

   private:
    const OneOfManyFile& of_;
    const bool is_open_;
  };

  Status read_with(ReadBuffer* buffer, uint64_t offset, char* to, std::size_t bytes) const;
  Status read_and_wait(uint64_t offset, char* to, std::size_t bytes) const;
  Status read_if_cached(uint64_t offset, char* to, std::size_t bytes) const;
  bool close_if_unused() override;
  bool close();
  Status only_read() const { return posix_error("write", path_, EBADF); }
  Result<std::unique_ptr<File>> open() const;

  const std::string path_;
  const bool is_ours_;    // nobody else removes it
  const int descriptor_;  // of file_
  mutable std::atomic<int> users_{0};
  std::unique_ptr<File> file_;
  mutable std::optional<CacheBypass> bypass_;  // while there is a file_
  const std::shared_ptr<ReadSource> source_ = std::make_shared<ReadSource>(this);
};

Status OneOfManyFile::read_with(ReadBuffer* buffer, uint64_t offset, char* to,
                                std::size_t bytes) const {
  if (std::optional<Status> known = buffer->find(source_, offset, to, bytes))
    return std::move(*known);
  if (NoWaitScope::is_active()) {
    Status status = read_if_cached(offset, to, bytes);
    if (!status.ok()) buffer->note_refusal(source_, offset, bytes);
    return status;
  }
  const auto begun = std::chrono::steady_clock::now();
  ASHLAR_TRY(read_and_wait(offset, to, bytes));
  buffer->note_read(source_, offset, {to, bytes}, std::chrono::steady_clock::now() - begun);
  return {};
}

Status OneOfManyFile::read_and_wait(uint64_t offset, char* to, std::size_t bytes) const {
  const Use use(*this);
  if (use.file() != nullptr) {
    if (bypass_->read(offset, to, bytes, &process_cache_admission())) return {};
    return use.file()->read(offset, to, bytes);
  }
  const SpareDescriptor spare;
  ASHLAR_TRY_ASSIGN(const auto file, open());
  return file->read(offset, to, bytes);
}

// Every failure is a refusal: the read that may wait reports real errors. A file system without
// RWF_NOWAIT refuses all reads.
Status OneOfManyFile::read_if_cached(uint64_t offset, char* to, std::size_t bytes) const {
  const Use use(*this);
  const iovec piece{to, bytes};
  const bool is_read = use.file() != nullptr &&
                       preadv2(descriptor_, &piece, 1, static_cast<off_t>(offset), RWF_NOWAIT) ==
                           static_cast<ssize_t>(bytes);
  return is_read ? Status() : NoWaitScope::refuse();
}

bool OneOfManyFile::close_if_unused() {
  return is_ours_ && close();
}

bool OneOfManyFile::close() {
  int nobody = 0;
  if (!users_.compare_exchange_strong(nobody, kClosed, std::memory_order_acquire)) return false;
  bypass_.reset();
  file_.reset();
  return true;
}

Result<std::unique_ptr<File>> OneOfManyFile::open() const {
  Result<std::unique_ptr<File>> opened = open_posix_file(path_, {});
  // A file of the same name in what has taken the folder's place may pass for this one.
  if (is_ours_) ASHLAR_TRY(check_place(path_));
  // It was there: this must not look like a key that isn't.
  if (!opened.status().is(StatusCode::kNotFound)) return opened;
  if (is_ours_) return Status::io_error(path_ + ": was removed while it was in use");
  return Status::busy(path_ +
                      ": was removed by the process that writes there, and this one had too few "
                      "file descriptors to keep it open (see ulimit -n): open the database anew");
}

}  // namespace

std::unique_ptr<File> make_one_of_many(std::string path, std::unique_ptr<File> file,
                                       int descriptor) {
  // Saves each read a twentieth of its time; only the file's owner may.
  (void)fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NOATIME);
  return std::make_unique<OneOfManyFile>(std::move(path), std::move(file), descriptor);
}

}  // namespace ashlar
