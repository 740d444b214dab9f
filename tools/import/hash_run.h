// A sorted set of 64-bit hashes in a temporary file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "ashlar/result.h"
#include "env/posix/spool.h"

namespace ashlar::tools {

// Only the first hash of each block stays in memory. No hash is 0. Errors are those of Spool.
//
// Threads: one.
class HashRun {
 public:
  // Returns the union of two runs.
  static Result<std::unique_ptr<HashRun>> merge(const HashRun& first, const HashRun& second);

  uint64_t size() const { return spool_.size() / sizeof(uint64_t); }
  // `hash` is larger than all earlier ones.
  Status append(uint64_t hash);
  // Reads at most one block.
  Result<bool> contains(uint64_t hash) const;

 private:
  class Reader;
  static constexpr std::size_t kBlockHashes = 256;
  static constexpr std::size_t kMemoryBytes = std::size_t{64} << 10;

  // Reads the block that starts with hash number `first`; at the end the block is empty.
  Status read_block(uint64_t first, std::vector<uint64_t>* block) const;

  Spool spool_{kMemoryBytes};
  std::vector<uint64_t> fences_;
};

}  // namespace ashlar::tools
