// Which entries of a memtable can go to the bottom of the tree without a merge: those among which
// no older key lies (docs/internals/decisions/0038-keys-that-move-on.md).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "memtable/memtable.h"
#include "version/version.h"

namespace ashlar {

// Each of its tables begins a partition, unless it says otherwise.
struct Settlement {
  // The first key that settles; empty if all do. Those before it become a run.
  std::string from;
  // An existing partition that takes the first table: one without tables, or whose bottom moves.
  std::optional<uint64_t> into_partition;
  // That bottom, which lies behind the memtable's keys and begins a partition of its own.
  std::shared_ptr<StoredTable> moved;
};

// All of the memtable, if no table reaches in between its first and last key. Holds only as long as
// no merge runs. `entries`: the memtable's; where it is left is not said.
std::optional<Settlement> settle_between(const Version& version, const Memtable& memtable,
                                         EntryIterator* entries);

// The keys behind everything in the tree and behind the memtable's range tombstones, if they have
// `least_bytes` with their values. Holds beside merges, too:
// [SETTLE-1] no merge makes a table or begins a partition behind the last key of its inputs.
std::optional<Settlement> settle_behind(const Version& version, const Memtable& memtable,
                                        EntryIterator* entries, uint64_t least_bytes);

}  // namespace ashlar
