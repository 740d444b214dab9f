#include "cluster/model/node_table.h"

#include <algorithm>

namespace ashlar::cluster {

void append_address(std::string* out, const net::Address& address) {
  append_prefixed(out, address.to_string());
}

net::Address read_address(ByteReader* in) {
  return net::Address::parse(in->prefixed()).value_or(net::Address());
}

std::string NodeTable::encode() const {
  std::string bytes;
  append_varint(&bytes, next_node);
  append_varint(&bytes, next_group);
  append_varint(&bytes, static_cast<uint64_t>(least_shards));
  for (const auto& [id, node] : nodes) {
    append_varint(&bytes, id);
    append_address(&bytes, node.address);
    for (const uint64_t number :
         {node.instance, static_cast<uint64_t>(node.state), node.drained_boot}) {
      append_varint(&bytes, number);
    }
  }
  const auto has_zone = [](const auto& node) { return !node.second.zone.empty(); };
  if (replicas == kReplicasPerShard && std::ranges::none_of(nodes, has_zone)) return bytes;
  append_varint(&bytes, 0);  // no node has this id
  append_varint(&bytes, replicas);
  for (const auto& [id, node] : nodes) append_prefixed(&bytes, node.zone);
  return bytes;
}

Result<NodeTable> NodeTable::decode(std::string_view bytes) {
  ByteReader in(bytes);
  NodeTable table;
  table.next_node = static_cast<NodeId>(in.varint());
  table.next_group = static_cast<GroupId>(in.varint());
  table.least_shards = static_cast<int>(std::min<uint64_t>(in.varint(), kMostShards));
  bool is_valid = true;
  while (in.ok() && in.left() > 0) {
    const auto id = static_cast<NodeId>(in.varint());
    if (id == 0) {
      table.replicas = in.varint();
      for (auto& listed : table.nodes) listed.second.zone = in.prefixed();
      break;
    }
    NodeEntry& node = table.nodes[id];
    node.address = read_address(&in);
    node.instance = in.varint();
    const uint64_t state = in.varint();
    is_valid = is_valid && state <= static_cast<uint64_t>(NodeState::kRemoved);
    if (is_valid) node.state = static_cast<NodeState>(state);
    node.drained_boot = in.varint();
  }
  if (!in.ok() || !is_valid || !is_replica_count(table.replicas))
    return Status::corruption("the table of nodes is malformed");
  return table;
}

}  // namespace ashlar::cluster
