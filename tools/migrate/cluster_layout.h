// Which nodes of a Redis Cluster may hold keys, and which slots are being migrated.
#pragma once

#include <bitset>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/connection.h"
#include "resp/hash_slot.h"

namespace ashlar::tools::migrate {

using SlotSet = std::bitset<redis::kHashSlots>;
// The slots that are being migrated, by their target node.
using Migrations = std::map<net::Address, SlotSet>;

// What a node says in CLUSTER NODES. A host is empty where the node does not know it.
struct NodeList {
  std::string own_claims;                   // its configuration epoch and its slots
  Migrations migrations;                    // from this node
  std::set<net::Address> slotless_masters;  // that are connected
};

// kIoError if the text is malformed.
Result<NodeList> parse_node_list(const std::string& text);

struct ClusterLayout {
  std::vector<client::Url> masters;  // that own slots
  std::set<net::Address> slotless_masters{};
  Migrations migrations{};
  // Changes when a slot gets another owner, or its migration begins or ends.
  std::string fingerprint{};
};

// The seed's URL with another node's address.
client::Url url_at(client::Url seed, const net::Address& address);

// Only the masters and their slots, as the seed knows them. kIoError if a slot has no master.
Result<ClusterLayout> read_slot_owners(client::Connection& connection, const client::Url& seed);

// Also asks every master, since only the two nodes of a migration know of it.
Result<ClusterLayout> read_cluster_layout(const client::Url& seed,
                                          const client::ConnectionOptions& options);

}  // namespace ashlar::tools::migrate
