#include "env/memory_env.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <map>
#include <shared_mutex>

#include "base/try.h"

namespace ashlar {
namespace {

// Counts the bytes of the files that share a size limit. Threads: any.
class MemoryQuota {
 public:
  explicit MemoryQuota(uint64_t limit_bytes) : limit_bytes_(limit_bytes) {}

  Status take(uint64_t bytes) {
    for (uint64_t used = used_bytes_; bytes <= free_beside(used);) {
      if (used_bytes_.compare_exchange_weak(used, used + bytes)) return {};
    }
    return Status::no_space(describe_full());
  }
  void give_back(uint64_t bytes) { used_bytes_ -= bytes; }
  // Returns the argument for repay().
  uint64_t overdraw(uint64_t more_bytes) {
    const uint64_t wanted = used_bytes_ + limit_bytes_ / 2 + more_bytes;
    const uint64_t bytes = wanted - std::min(wanted, limit_bytes_);
    overdrawn_bytes_ += bytes;
    return bytes;
  }
  void repay(uint64_t bytes) { overdrawn_bytes_ -= bytes; }
  uint64_t limit_bytes() const { return limit_bytes_; }
  uint64_t free_bytes() const { return free_beside(used_bytes_); }
  std::string describe_full() const {
    return "the database in memory has reached its size limit of " + std::to_string(limit_bytes_) +
           " bytes; delete data, or create it with a higher limit";
  }

 private:
  uint64_t free_beside(uint64_t used_bytes) const {
    const uint64_t allowed = limit_bytes_ + overdrawn_bytes_;
    return allowed - std::min(allowed, used_bytes);
  }

  const uint64_t limit_bytes_;
  std::atomic<uint64_t> used_bytes_{0};
  std::atomic<uint64_t> overdrawn_bytes_{0};
};

// The bytes of one file. Its whole length counts against the quota, but only the parts that were
// written take memory; the others read as zeros.
//
// Ownership: shared by its names and its open files.
// Threads:   any.
class MemoryContent {
 public:
  explicit MemoryContent(std::shared_ptr<MemoryQuota> quota) : quota_(std::move(quota)) {}
  ~MemoryContent() { quota_->give_back(size_); }
  MemoryContent(const MemoryContent&) = delete;
  MemoryContent& operator=(const MemoryContent&) = delete;

  // Returns false if the file ends earlier.
  bool read(uint64_t offset, char* to, std::size_t bytes) const {
    const std::shared_lock lock(mutex_);
    if (offset > size_ || bytes > size_ - offset) return false;
    while (bytes > 0) {
      const std::size_t start = offset % kChunkBytes;
      const std::size_t piece = std::min(bytes, kChunkBytes - start);
      std::size_t copied = 0;
      if (const auto chunk = chunks_.find(offset / kChunkBytes); chunk != chunks_.end()) {
        copied = std::string_view(chunk->second.data(), chunk->second.size())
                     .copy(to, piece, std::min(start, chunk->second.size()));
      }
      to = std::fill_n(to + copied, piece - copied, '\0');
      offset += piece;
      bytes -= piece;
    }
    return true;
  }

  Status write(uint64_t offset, std::string_view bytes) {
    const std::lock_guard lock(mutex_);
    ASHLAR_TRY(grow_to(offset + bytes.size()));
    while (!bytes.empty()) {
      const std::size_t start = offset % kChunkBytes;
      const std::size_t piece = std::min(bytes.size(), kChunkBytes - start);
      std::vector<char>& chunk = chunks_[offset / kChunkBytes];
      chunk.reserve(std::bit_ceil(start + piece));
      chunk.resize(std::max(chunk.size(), start + piece));
      bytes.copy(chunk.data() + start, piece);
      bytes.remove_prefix(piece);
      offset += piece;
    }
    return {};
  }

  Status allocate(uint64_t bytes) {
    const std::lock_guard lock(mutex_);
    return grow_to(bytes);
  }

  Status truncate(uint64_t bytes) {
    const std::lock_guard lock(mutex_);
    if (bytes >= size_) return grow_to(bytes);
    chunks_.erase(chunks_.upper_bound(bytes / kChunkBytes), chunks_.end());
    if (const auto last = chunks_.find(bytes / kChunkBytes); last != chunks_.end()) {
      last->second.resize(std::min<std::size_t>(last->second.size(), bytes % kChunkBytes));
    }
    quota_->give_back(std::exchange(size_, bytes) - bytes);
    return {};
  }

  uint64_t size() const {
    const std::shared_lock lock(mutex_);
    return size_;
  }

 private:
  static constexpr std::size_t kChunkBytes = std::size_t{64} << 10;

  // The caller holds mutex_.
  Status grow_to(uint64_t bytes) {
    if (bytes <= size_) return {};
    ASHLAR_TRY(quota_->take(bytes - size_));
    size_ = bytes;
    return {};
  }

  const std::shared_ptr<MemoryQuota> quota_;
  mutable std::shared_mutex mutex_;               // guards the following members
  std::map<uint64_t, std::vector<char>> chunks_;  // by offset / kChunkBytes
  uint64_t size_ = 0;
};

class MemoryFile final : public File {
 public:
  MemoryFile(std::string path, std::shared_ptr<MemoryContent> content)
      : path_(std::move(path)), content_(std::move(content)) {}

  Status read(uint64_t offset, char* to, std::size_t bytes) const override {
    if (content_->read(offset, to, bytes)) return {};
    return Status::corruption(path_ + ": offset " + std::to_string(offset) +
                              ": the file ends early");
  }
  Status write(uint64_t offset, std::string_view bytes) override {
    return content_->write(offset, bytes);
  }
  Status write_synced(uint64_t offset, std::string_view bytes) override {
    return write(offset, bytes);
  }
  Status sync() override { return {}; }
  Status allocate(uint64_t bytes) override { return content_->allocate(bytes); }
  Status truncate(uint64_t bytes) override { return content_->truncate(bytes); }
  Result<uint64_t> size() const override { return content_->size(); }
  void advise(uint64_t, uint64_t, Advice) const override {}
  const std::string& path() const override { return path_; }

 private:
  const std::string path_;
  const std::shared_ptr<MemoryContent> content_;
};

class MemoryEnv final : public Env {
 public:
  MemoryEnv(Env& host, uint64_t size_limit)
      : host_(host), quota_(std::make_shared<MemoryQuota>(size_limit)) {}

  Result<std::unique_ptr<File>> open_file(const std::string& path,
                                          const FileOptions& options) override {
    const std::lock_guard lock(mutex_);
    if (options.mode == OpenMode::kCreate)
      ASHLAR_TRY(add_name(path, std::make_shared<MemoryContent>(quota_)));
    ASHLAR_TRY_ASSIGN(auto content, find(path));
    return std::unique_ptr<File>(std::make_unique<MemoryFile>(path, std::move(content)));
  }
  Result<std::unique_ptr<File>> open_temporary_file() override {
    auto content = std::make_shared<MemoryContent>(std::make_shared<MemoryQuota>(UINT64_MAX));
    return std::unique_ptr<File>(std::make_unique<MemoryFile>("temporary", std::move(content)));
  }
  Result<std::unique_ptr<MappedFile>> map_file(const std::string& path, std::size_t) override {
    return Status::unsupported(path + ": a file in memory cannot be mapped");
  }
  Result<bool> exists(const std::string& path) override {
    const std::lock_guard lock(mutex_);
    return path == kMemoryFolder || files_.contains(path);
  }
  Result<std::vector<DirectoryEntry>> list(const std::string& folder) override {
    if (folder != kMemoryFolder) return Status::not_found(folder + ": no such folder");
    const std::lock_guard lock(mutex_);
    std::vector<DirectoryEntry> entries;
    entries.reserve(files_.size());
    for (const auto& [path, content] : files_) entries.push_back({path.substr(folder.size() + 1)});
    return entries;
  }
  Status create_folder(const std::string& path) override { return refuse_folder(path); }
  Status remove_folder(const std::string& path) override { return refuse_folder(path); }
  Status rename(const std::string& from, const std::string& to) override {
    const std::lock_guard lock(mutex_);
    ASHLAR_TRY_ASSIGN(auto content, find(from));
    files_[to] = std::move(content);
    if (from != to) files_.erase(from);
    return {};
  }
  Status remove(const std::string& path) override {
    std::shared_ptr<MemoryContent> content;  // freed without the lock
    const std::lock_guard lock(mutex_);
    ASHLAR_TRY_ASSIGN(content, find(path));
    files_.erase(path);
    return {};
  }
  Status link(const std::string& existing, const std::string& created) override {
    const std::lock_guard lock(mutex_);
    ASHLAR_TRY_ASSIGN(auto content, find(existing));
    return add_name(created, std::move(content));
  }
  Status sync_folder(const std::string&) override { return {}; }
  // Nobody but the one database can reach the folder.
  Result<std::unique_ptr<FileLock>> lock(const std::string&) override {
    return std::make_unique<FileLock>();
  }
  uint64_t volume_bytes(const std::string&) override { return quota_->limit_bytes(); }
  uint64_t free_bytes(const std::string&) override { return quota_->free_bytes(); }
  std::string describe_full_volume(const std::string&) override { return quota_->describe_full(); }

  MemoryQuota& quota() { return *quota_; }

  Env& env_for_copies() override { return host_; }
  uint64_t process_memory() override { return host_.process_memory(); }
  unsigned processors() override { return host_.processors(); }
  uint64_t wall_clock_us() override { return host_.wall_clock_us(); }
  uint64_t last_tick_us() override { return host_.last_tick_us(); }
  uint64_t monotonic_ns() override { return host_.monotonic_ns(); }
  uint64_t last_monotonic_tick_ns() override { return host_.last_monotonic_tick_ns(); }
  void sleep(std::chrono::microseconds duration) override { host_.sleep(duration); }
  uint64_t random() override { return host_.random(); }
  std::unique_ptr<Executor> new_executor() override { return host_.new_executor(); }

 private:
  static Status refuse_folder(const std::string& path) {
    return Status::unsupported(path + ": a database in memory has only one folder");
  }
  // The caller of these two holds mutex_.
  Result<std::shared_ptr<MemoryContent>> find(const std::string& path) const {
    const auto found = files_.find(path);
    if (found == files_.end()) return Status::not_found(path + ": no such file");
    return found->second;
  }
  Status add_name(const std::string& path, std::shared_ptr<MemoryContent> content) {
    if (parent_folder(path) != kMemoryFolder) return refuse_folder(path);
    if (files_.emplace(path, std::move(content)).second) return {};
    return Status::invalid_argument(path + ": the file exists");
  }

  Env& host_;
  const std::shared_ptr<MemoryQuota> quota_;
  std::mutex mutex_;  // guards files_
  std::map<std::string, std::shared_ptr<MemoryContent>> files_;
};

}  // namespace

Overdraft::Overdraft(Env* memory_env, uint64_t more_bytes) : env_(memory_env) {
  if (env_ != nullptr) bytes_ = static_cast<MemoryEnv*>(env_)->quota().overdraw(more_bytes);
}

Overdraft::~Overdraft() {
  if (env_ != nullptr) static_cast<MemoryEnv*>(env_)->quota().repay(bytes_);
}

std::unique_ptr<Env> new_memory_env(Env& host, uint64_t size_limit) {
  return std::make_unique<MemoryEnv>(host, size_limit);
}

}  // namespace ashlar
