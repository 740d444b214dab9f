// Counts the keys of an import that occur more than once, in bounded memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "tools/import/hash_run.h"

namespace ashlar::tools {

// Keys are compared by their 64-bit hashes. Recent hashes are in a hash table. A full table is
// sorted and spooled as a run, and runs of similar sizes are merged.
//
// Threads: one.
class RepeatedKeys {
 public:
  // Returns true if the key is in the table already. `database` is the server's database number.
  bool add(std::string_view key, int database = 0);
  // As add(), but it also searches the runs. Errors are those of Spool.
  Result<bool> add_exactly(std::string_view key);
  // Whether a key of database 0 is in a run. Errors are those of Spool.
  Result<bool> is_spooled(std::string_view key) const;
  // The repeats that add() did not report, because the earlier key had been spooled. Call it once,
  // after the last add(). Errors are those of Spool.
  Result<uint64_t> count_distant_repeats();

 private:
  bool insert(uint64_t hash);
  void grow();
  void spool_table();
  Status write_run();
  Status merge_last_runs();

  std::vector<uint64_t> slots_;  // 0 marks a free slot
  std::size_t used_ = 0;
  std::vector<std::unique_ptr<HashRun>> runs_;  // largest first
  uint64_t spooled_ = 0;                        // hashes, including those that merges have dropped
  std::string highest_;                         // of add_exactly(): by length, then by bytes
  Status failure_;
};

}  // namespace ashlar::tools
