// A transaction that one process has run, for another to validate and commit.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "txn/read_set.h"
#include "txn/write_set.h"

namespace ashlar {

// Keys are stored keys.
//
// Ownership: it refers to the bytes of its transaction, or of a message.
struct TransactionRecord {
  struct Range {
    std::string_view from{};
    std::string_view to{};
    uint64_t filter = 0;  // from 1, in `filters`; 0: none
  };
  // [TXN-9] Its writes are [begin, end).
  struct Change {
    std::string_view key{};
    uint64_t begin = 0;
    uint64_t end = 0;
    bool is_pinned = false;
  };

  SequenceNumber sequence = 0;
  uint64_t clock_ms = 0;
  bool has_told_time = false;
  uint64_t rules = 0;
  std::vector<std::string_view> keys{};
  std::vector<Range> ranges{};
  std::vector<RangeFilter::Form> filters{};
  // [TXN-5] [TXN-6] UINT64_MAX stands for no deadline.
  uint64_t first_deadline_ms = UINT64_MAX;
  uint64_t named_deadline_ms = UINT64_MAX;
  std::string_view named_key{};
  std::vector<std::string_view> partial_rows{};
  std::vector<WriteSet::Write> writes{};
  std::vector<Change> changes{};
};

}  // namespace ashlar
