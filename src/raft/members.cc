#include "raft/members.h"

#include <algorithm>

namespace ashlar::raft {

ReplicaId Members::on_node(NodeId node) const {
  for (const std::vector<ReplicaId>* ids : {&voters, &learners}) {
    if (const auto found = std::ranges::find(*ids, node, node_of); found != ids->end())
      return *found;
  }
  return 0;
}

bool Members::has_voter(ReplicaId replica) const {
  return std::ranges::find(voters, replica) != voters.end();
}

std::vector<ReplicaId> Members::all() const {
  std::vector<ReplicaId> ids = voters;
  ids.insert(ids.end(), learners.begin(), learners.end());
  return ids;
}

void Members::append_to(std::string* out) const {
  append_ids(out, voters);
  append_ids(out, learners);
}

Members Members::read(ByteReader* in) {
  return {read_ids(in), read_ids(in)};
}

void append_ids(std::string* out, const std::vector<ReplicaId>& ids) {
  append_varint(out, ids.size());
  for (const ReplicaId id : ids) append_varint(out, id);
}

std::vector<ReplicaId> read_ids(ByteReader* in) {
  std::vector<ReplicaId> ids;
  for (uint64_t count = in->varint(); count > 0 && in->ok(); --count) ids.push_back(in->varint());
  return ids;
}

}  // namespace ashlar::raft
