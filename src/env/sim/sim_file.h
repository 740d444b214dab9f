// Files, mappings and locks of a simulated volume.
#pragma once

#include <string>
#include <utility>

#include "base/no_wait.h"
#include "env/env.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_volume.h"

namespace ashlar {

class SimFile final : public File {
 public:
  SimFile(SimVolume* volume, SimHandle handle, const SimReadTime& read_time, bool one_of_many)
      : volume_(volume),
        handle_(std::move(handle)),
        read_time_(read_time),
        one_of_many_(one_of_many) {}
  ~SimFile() override { volume_->close(handle_); }

  Status read(uint64_t offset, char* to, std::size_t bytes) const override {
    if (one_of_many_ && NoWaitScope::is_active()) return NoWaitScope::refuse();
    read_time_.pass();
    return volume_->read(handle_, offset, to, bytes);
  }
  Status write(uint64_t offset, std::string_view bytes) override {
    return volume_->write(handle_, offset, bytes, /*synced=*/false);
  }
  Status write_synced(uint64_t offset, std::string_view bytes) override {
    return volume_->write(handle_, offset, bytes, /*synced=*/true);
  }
  Status sync() override { return volume_->sync(handle_); }
  // As late as it may be: what relies on it too early loses data in a crash.
  void begin_sync() override { sync_begun_ = true; }
  Status end_begun() override {
    return std::exchange(sync_begun_, false) ? sync() : File::end_begun();
  }
  Status allocate(uint64_t bytes) override { return volume_->allocate(handle_, bytes); }
  Status truncate(uint64_t bytes) override { return volume_->truncate(handle_, bytes); }
  Result<uint64_t> size() const override { return volume_->size(handle_); }
  uint64_t end_of_data() const override { return volume_->end_of_data(handle_); }
  void advise(uint64_t, uint64_t, Advice advice) const override {
    if (advice == Advice::kNotNeeded) volume_->note_uncached(handle_);
    if (advice == Advice::kNeededSoon) volume_->note_read_ahead();
  }
  bool is_uncached(uint64_t, std::size_t) const override { return volume_->is_uncached(handle_); }
  const std::string& path() const override { return *handle_.path; }

 private:
  SimVolume* const volume_;
  const SimHandle handle_;
  const SimReadTime& read_time_;
  const bool one_of_many_;
  bool sync_begun_ = false;
};

class SimMappedFile final : public MappedFile {
 public:
  SimMappedFile(SimVolume* volume, SimHandle handle, char* data, std::size_t size)
      : volume_(volume), handle_(std::move(handle)), data_(data), size_(size) {}
  ~SimMappedFile() override { volume_->unmap(handle_, data_); }

  const char* data() const override { return data_; }
  std::size_t size() const override { return size_; }
  void write(std::size_t offset, std::string_view bytes) override {
    volume_->write_mapped(handle_, data_, offset, bytes);
  }

 private:
  SimVolume* const volume_;
  const SimHandle handle_;
  char* const data_;
  const std::size_t size_;
};

class SimFileLock final : public FileLock {
 public:
  SimFileLock(SimVolume* volume, SimHandle handle) : volume_(volume), handle_(std::move(handle)) {}
  ~SimFileLock() override { volume_->unlock(handle_); }

 private:
  SimVolume* const volume_;
  const SimHandle handle_;
};

}  // namespace ashlar
