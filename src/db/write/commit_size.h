// How large a commit will be, and may be, before it is made.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/limits.h"
#include "base/operation.h"
#include "base/value_pointer.h"

namespace ashlar {

// What a record takes in a memtable besides its bytes, generously.
inline constexpr std::size_t kMemtableBytesPerRecord = 64;

// A commit lies in one memtable as a whole.
inline std::size_t commit_limit(std::size_t memory_budget) {
  constexpr std::size_t kCommitShareOfBudget = 8;
  return std::min(kMaximumCommitBytes, memory_budget / kCommitShareOfBudget);
}

// What a set takes, or with an empty value a deletion.
inline std::size_t bytes_in_commit(std::string_view key, std::string_view value,
                                   uint64_t expires_at_ms) {
  Operation operation;
  operation.key = key;
  operation.expires_at_ms = expires_at_ms;
  // A huge value goes into a file of its own.
  const bool is_huge = value.size() >= kHugeValueBytes;
  operation.value = is_huge ? value.substr(0, ValuePointer::kEncodedBytes) : value;
  return encoded_operation_bytes(operation) + kMemtableBytesPerRecord;
}

}  // namespace ashlar
