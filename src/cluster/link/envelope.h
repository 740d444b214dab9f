// What goes with a Raft message or a snapshot: for which replica it is, and from which.
#pragma once

#include <string>

#include "cluster/model/shard_state.h"

namespace ashlar::cluster {

struct Envelope {
  std::string encode() const {
    std::string bytes;
    for (const uint64_t number : {uint64_t{group}, from, to, term}) append_varint(&bytes, number);
    return bytes;
  }
  static Envelope read(ByteReader* in) {
    return {static_cast<GroupId>(in->varint()), in->varint(), in->varint(), in->varint()};
  }

  GroupId group = 0;
  ReplicaId from = 0;
  ReplicaId to = 0;
  // Of a sender that leads; otherwise 0.
  uint64_t term = 0;
};

}  // namespace ashlar::cluster
