// What a shard's database says about its Raft group. It changes in the same commits as the data.
//
//   FF FF 07 'a'   the index and term of the last applied entry, and from format 5 on the log's
//   time FF FF 07 's'   the Shape
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/database.h"
#include "base/format_version.h"
#include "cluster/model/slots.h"
#include "raft/members.h"

namespace ashlar::cluster {

using raft::GroupId;
using raft::Members;
using raft::node_of;
using raft::NodeId;
using raft::ReplicaId;

// It holds the NodeTable and the definitions of indexes, and has no slots.
inline constexpr GroupId kMetaGroup = 0;

inline constexpr std::string_view kAppliedKey{
    "\xff\xff\x07"
    "a",
    4};
inline constexpr std::string_view kShapeKey{
    "\xff\xff\x07"
    "s",
    4};

// The part that changes rarely.
struct Shape {
  void append_to(std::string* out) const;
  static Shape read(ByteReader* in);

  friend bool operator==(const Shape&, const Shape&) = default;

  SlotRange slots;
  uint64_t slots_index = 0;  // of the entry that set them
  Members members;
  uint64_t members_index = 0;
  // After a split, until the keys of the other half are deleted.
  bool has_foreign_keys = false;
};

struct ShardState {
  // All zero in a database that has none.
  static Result<ShardState> load(const Database& database);
  // Durably, in a commit of its own. For a database that no replica has open. A version above
  // the baseline is written as the format record, and must not be below the database's.
  Status store(Database& database, uint64_t format_version = kBaselineFormat) const;
  std::string encode_applied(uint64_t format_version) const;

  uint64_t applied_index = 0;
  uint64_t applied_term = 0;
  Shape shape;
  uint64_t time_ms = 0;  // the stamp of the last applied commit; 0 if it is not known
};

// The folder of a group's database in a node's folder: "meta", or "shard-7".
std::string folder_name_of(GroupId group);

}  // namespace ashlar::cluster
