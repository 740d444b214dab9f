// The files that the harness touches itself. All calls block; failures end in die() or in
// std::filesystem_error.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvb {

// Closed when it ends.
class OpenFile {
 public:
  // `flags` as for open(2).
  OpenFile(std::string path, int flags);
  ~OpenFile();
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;

  int descriptor() const { return descriptor_; }
  // In one call, behind what was written before.
  void write(std::string_view bytes) const;
  void read_at(uint64_t offset, std::size_t bytes, char* to) const;
  // Gives it so many bytes on the disk.
  void allocate(std::size_t bytes) const;
  // Makes it durable, and takes it out of the system's cache.
  void uncache() const;

 private:
  void check(bool succeeded, const char* what) const;

  const std::string path_;
  const int descriptor_;
};

// Unmapped when it ends.
class Mapping {
 public:
  // The first bytes of a file, shared with other processes; without one, fresh memory.
  explicit Mapping(std::size_t bytes, const OpenFile* file = nullptr);
  ~Mapping();
  Mapping(const Mapping&) = delete;
  Mapping& operator=(const Mapping&) = delete;

  char* data() const { return data_; }
  std::size_t size() const { return size_; }

 private:
  char* const data_;
  const std::size_t size_;
};

// Removes what is there.
void make_empty_folder(const std::string& folder);
// The blocks of all files below it, of which an engine may remove some meanwhile.
uint64_t bytes_on_disk(const std::string& folder);
void sync_file_system(const std::string& folder);
// OpenFile::uncache() for all files below it.
void uncache_folder(const std::string& folder);

}  // namespace kvb
