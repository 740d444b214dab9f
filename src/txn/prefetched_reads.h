// The reads that a cursor makes ahead of a reader in another process.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <utility>
#include <vector>

#include "txn/read_set.h"

namespace ashlar {

// [TXN-10] A read counts once its reader has reached the row, or the end, that it was made for.
//          Until then it is withheld from the transaction's records. The first row always counts.
//
// Ownership: it must outlive its cursor, and the transaction must outlive it.
// Threads:   that of the transaction.
class PrefetchedReads {
 public:
  bool withholds() const { return steps_ > 0; }
  void withhold(std::function<void()> record) { withheld_.emplace_back(steps_, std::move(record)); }
  // A range for the cursor to widen in place of `recorded`.
  ReadRange* stand_in_for(ReadRange* recorded);
  // The cursor has found a row, or its end.
  void end_step();
  // The reader has taken so many steps. The transaction must not record through this meanwhile.
  void record(uint64_t steps);

 private:
  struct Range {
    ReadRange* recorded;
    ReadRange widened;
    ReadRange last;  // at the end of the last step
  };

  uint64_t steps_ = 0;
  std::list<Range> ranges_;
  std::vector<std::pair<uint64_t, std::function<void()>>> withheld_;  // with the steps before
};

}  // namespace ashlar
