// The data of a Raft entry: a kind (1 byte), the proposal's random nonce (8), and a body. An entry
// without data only begins a term.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/coding.h"
#include "raft/log_entry.h"

namespace ashlar::cluster {

enum class Proposed : unsigned char {
  kNone = 0,
  kCommit = 1,  // operations as in the WAL, with huge values in place
  kSplit = 2,   // varints: the new group, and its first slot
  kPurged = 3,  // a varint: the Shape::slots_index whose foreign keys are gone
};

struct EntryData {
  static EntryData decode(std::string_view data) {
    ByteReader in(data);
    return {static_cast<Proposed>(in.fixed<unsigned char>()), in.fixed<uint64_t>(),
            in.bytes(in.left())};
  }
  // Gives the entry this data, and returns room for so many more bytes of the body.
  char* store_in(raft::LogEntry* entry, std::size_t more_bytes = 0) const {
    constexpr std::size_t kBodyOffset = sizeof(kind) + sizeof(nonce);
    char* const data = entry->allocate(kBodyOffset + body.size() + more_bytes);
    data[0] = static_cast<char>(kind);
    store(data + sizeof(kind), nonce);
    return data + kBodyOffset + body.copy(data + kBodyOffset, body.size());
  }

  Proposed kind = Proposed::kNone;
  uint64_t nonce = 0;
  std::string_view body;
};

}  // namespace ashlar::cluster
