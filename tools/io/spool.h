// Bytes that are written once and read back later, without holding them all in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/status.h"

namespace ashlar::tools {

// Holds 2 MiB in memory by default. More goes to an unlinked file in $TMPDIR, or else /tmp.
//
// Threads: one.
class Spool {
 public:
  Spool() = default;
  explicit Spool(std::size_t memory_bytes) : memory_bytes_(memory_bytes) {}
  ~Spool();
  Spool(const Spool&) = delete;
  Spool& operator=(const Spool&) = delete;

  uint64_t size() const { return file_bytes_ + tail_.size(); }

  // kNoSpace or kIoError if the temporary file cannot be written.
  Status append(std::string_view bytes);
  // The range must be within size().
  Status read(uint64_t offset, char* to, std::size_t bytes) const;

 private:
  Status write_tail();

  std::size_t memory_bytes_ = std::size_t{2} << 20;
  int descriptor_ = -1;
  uint64_t file_bytes_ = 0;
  std::string tail_;  // the bytes after those in the file
};

}  // namespace ashlar::tools
