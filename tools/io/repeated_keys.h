// Counts the keys of an import that occur more than once, in bounded memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "tools/io/spool.h"

namespace ashlar::tools {

// Keys are compared by their 64-bit hashes. Recent hashes are in a hash table. A full table is
// sorted and spooled as a run, and the runs are merged at the end.
//
// Threads: one.
class RepeatedKeys {
 public:
  // Returns true if the key is in the table already. `database` is the server's database number.
  bool add(std::string_view key, int database = 0);
  // The repeats that add() did not report, because the earlier key had been spooled. Call it once,
  // after the last add(). Errors are those of Spool.
  Result<uint64_t> count_distant_repeats();

 private:
  bool insert(uint64_t hash);
  void grow();
  void spool_table();

  std::vector<uint64_t> slots_;  // 0 marks a free slot
  std::size_t used_ = 0;
  Spool runs_;
  std::vector<uint64_t> run_ends_;  // byte offsets in runs_
  Status failure_;
};

}  // namespace ashlar::tools
