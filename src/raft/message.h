// A message between the members of a group, in the encoding of etcd's raftpb.Message. It is coded
// here, so that the data of entries never enters Go's heap.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/log_entry.h"
#include "raft/members.h"

namespace ashlar::raft {

enum class MessageType : unsigned char {
  kAppend = 3,
  kAppendResponse = 4,
  kVote = 5,
  kVoteResponse = 6,
  kSnapshot = 7,  // asks the host to send one, and never crosses the network
  kHeartbeat = 8,
  kHeartbeatResponse = 9,
  kTimeoutNow = 14,
  kPreVote = 17,
  kPreVoteResponse = 18,
};

struct Message {
  // The entries borrow their data from `bytes`. Nullopt unless a member may send such a message.
  static std::optional<Message> decode(std::string_view bytes);
  void append_to(std::string* out) const;
  bool is_from_leader() const {
    return type == MessageType::kAppend || type == MessageType::kHeartbeat;
  }

  MessageType type = MessageType::kAppend;
  ReplicaId to = 0;
  ReplicaId from = 0;
  uint64_t term = 0;
  uint64_t log_term = 0;
  uint64_t index = 0;
  uint64_t commit = 0;
  bool rejects = false;
  uint64_t reject_hint = 0;
  std::string context{};
  std::vector<LogEntry> entries{};  // consecutive, from index + 1
};

}  // namespace ashlar::raft
