// An entry of a Raft log.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/coding.h"

namespace ashlar::raft {

// Copies of an entry share its data, so a node has a large value in memory once while it writes,
// sends and applies it.
struct LogEntry {
  // The term (8 bytes) and the type (1), which precede the data in the log store.
  static constexpr std::size_t kHeaderBytes = 9;

  // Gives the entry an owner with room for `size` bytes of data, which the caller fills. The term
  // and the type must not change afterwards.
  char* allocate(std::size_t size) {
    const auto bytes = std::make_shared_for_overwrite<char[]>(kHeaderBytes + size);
    store(bytes.get(), term);
    bytes[sizeof(term)] = changes_members ? '\1' : '\0';
    data = {bytes.get() + kHeaderBytes, size};
    owner = bytes;
    return bytes.get() + kHeaderBytes;
  }
  // The same entry with an owner.
  LogEntry owned() const {
    LogEntry copy = *this;
    if (owner == nullptr) std::ranges::copy(data, copy.allocate(data.size()));
    return copy;
  }
  // The header and the data of an entry that has an owner.
  std::string_view stored() const { return {data.begin() - kHeaderBytes, data.end()}; }

  uint64_t index = 0;
  uint64_t term = 0;
  bool changes_members = false;
  std::string_view data{};
  std::shared_ptr<const void> owner{};  // null if the data is borrowed
};

}  // namespace ashlar::raft
