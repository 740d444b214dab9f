// Finds out that the link to another node is cut, although both nodes are running.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/link/fields.h"
#include "cluster/model/topology.h"

namespace ashlar::cluster {

// Part of the NodeReport::problem of such a node.
inline constexpr std::string_view kBrokenLink = "it has no link to node ";

// What a node tells the others with each report.
struct ContactList {
  std::vector<NodeId> heard;      // the nodes that are up in its view
  std::vector<NodeId> connected;  // those of them that hear a majority
};

template <>
struct Fields<ContactList> {
  static void visit(auto& it, auto& each) { each(it.heard, it.connected); }
};

// Both ends of a cut link keep their quorums, but their gateways and shards cannot call each other.
// So both hand their shards to nodes that reach everybody. Nobody does that for a node that is dead
// or hears only a minority.
//
// Threads: the state machine's.
class Contacts {
 public:
  // A malformed list is ignored.
  void take(NodeId from, std::string_view payload);
  std::string encode_own(const Topology& topology, NodeId self) const;
  // Returns whether problem() has changed.
  bool tick(const Topology& topology, NodeId self);
  // Why this node should not lead; empty if its links work.
  const std::string& problem() const { return problem_; }

 private:
  // In both directions.
  bool has_link(const Topology& topology, NodeId self, NodeId other) const;
  NodeId find_unreached(const Topology& topology, NodeId self) const;

  std::map<NodeId, ContactList> lists_;
  int broken_ticks_ = 0;
  std::string problem_;
};

}  // namespace ashlar::cluster
