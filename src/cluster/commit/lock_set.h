// The keys that a transaction across shards, or a command, needs for itself.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/slots.h"

namespace ashlar::cluster {

// A hash slot, or above those a value of a unique index.
using LockId = uint32_t;
LockId lock_of_unique_value(std::string_view values);

enum class LockMode : unsigned char {
  kShared,
  kExclusive,
  kBarrier,  // shared, but it does not hold up the shard's own commands
};

// Names and prefixes stand for the keys of all databases.
struct LockedNames {
  std::vector<std::string> prefixes;  // their keys are locked in every slot
  bool is_listed = false;             // of its slots it uses only these keys
  std::vector<std::string> keys;      // ascending
};

// [LOCK-3] Two sets overlap if they have an id in common, or if one may use a key under a prefix of
//          the other.
struct LockSet {
  // For any key of the slot.
  void add(LockId id);
  // For no key of the slot.
  void add_anchor(LockId slot);
  void add_key(std::string_view name);
  void add_prefix(std::string_view prefix);
  // Keeps its own mode. With many names or prefixes, the result stands for more than both.
  void merge(const LockSet& other);
  // Adds whatever a merge into `held` would lock beyond the two.
  void widen_for(const LockSet& held);
  // The ids of unique values belong to every shard.
  LockSet part_for(const SlotRange& slots) const;
  // For a record or a node that knows only ids.
  void forget_names();

  bool empty() const { return ids.empty() && !needs_all_slots(); }
  bool has_slots() const { return !ids.empty() && ids.front() < kSlotCount; }
  bool needs_all_slots() const { return covers_shard || !names.prefixes.empty(); }
  bool has_key(std::string_view name) const;
  bool includes(const LockSet& other) const;
  bool shares_id(const LockSet& other) const;
  bool overlaps(const LockSet& other) const;

  LockMode mode = LockMode::kShared;
  bool covers_shard = false;
  std::vector<LockId> ids{};  // ascending
  LockedNames names{};
};

}  // namespace ashlar::cluster
