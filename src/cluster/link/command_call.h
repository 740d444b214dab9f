// A command that one node has another run. The answer is its reply in RESP3.
#pragma once

#include <string>
#include <vector>

#include "cluster/link/fields.h"
#include "cluster/model/shard_state.h"

namespace ashlar::cluster {

using Words = std::vector<std::string>;

// Writes that a read sees on top of a shard's snapshot.
struct Overlay {
  bool empty() const { return branches.empty() && operations.empty(); }

  std::vector<uint64_t> branches{};  // prepared ones that have committed
  std::string operations{};          // of the reader's own transaction
};

struct CommandCall {
  // Where it runs.
  bool has_group = false;
  GroupId group = 0;
  SlotRange slots{};
  int database = 0;
  uint64_t snapshot = 0;

  uint64_t lock_timeout_ms = 0;
  uint64_t reply_bytes = 0;  // a longer reply becomes an empty answer
  Words words{};
  Overlay overlay{};
};

template <>
struct Fields<CommandCall> {
  static void visit(auto& it, auto& each) {
    each(it.has_group, it.group, it.slots.first, it.slots.last, it.database, it.snapshot,
         it.lock_timeout_ms, it.reply_bytes, it.words, it.overlay.branches, it.overlay.operations);
  }
};

}  // namespace ashlar::cluster
