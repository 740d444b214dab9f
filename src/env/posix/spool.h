// Bytes that are written once and read back later, without holding them all in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "env/env.h"

namespace ashlar {

// Holds 2 MiB in memory by default. More goes to Env::open_temporary_file() of the real Env.
//
// Threads: one at a time.
class Spool {
 public:
  enum class Errors : uint8_t {
    kOfProgram,  // kNoSpace for a full disk, and otherwise kIoError, as the CLI's exit codes need
    kOfEnv,      // those of the temporary file
  };

  Spool() = default;
  explicit Spool(Errors errors) : errors_(errors) {}
  explicit Spool(std::size_t memory_bytes) : memory_bytes_(memory_bytes) {}

  uint64_t size() const { return file_bytes_ + tail_.size(); }

  Status append(std::string_view bytes);
  // The range must be within size().
  Status read(uint64_t offset, char* to, std::size_t bytes) const;

 private:
  Status write_tail();
  Status reported(Status status) const;

  Errors errors_ = Errors::kOfProgram;
  std::size_t memory_bytes_ = std::size_t{2} << 20;
  std::unique_ptr<File> file_;
  uint64_t file_bytes_ = 0;
  std::string tail_;  // the bytes after those in the file
};

// A queue of records in a Spool, whose errors it has.
class SpooledQueue {
 public:
  SpooledQueue() = default;
  explicit SpooledQueue(Spool::Errors errors) : spool_(errors) {}

  bool empty() const { return next_ == spool_.size(); }
  Status push(std::string_view record);
  // Not if it is empty.
  Result<std::string> pop();

 private:
  Spool spool_;
  uint64_t next_ = 0;
};

}  // namespace ashlar
