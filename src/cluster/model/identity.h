// Who a node is, and how the cluster began. The file NODE in its folder holds both.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/node_table.h"
#include "env/env.h"

namespace ashlar::cluster {

inline constexpr char kIdentityFileName[] = "NODE";
inline constexpr char kRaftLogFolderName[] = "raft-log";
// While either of these exists, a recovery is exchanging the content of the node's folder.
inline constexpr char kRecoveryReadyFolderName[] = "recovery.ready";
inline constexpr char kRecoveryMovingFolderName[] = "recovery.moving";

// A shard whose data a founder brings along: a standalone database, or a restored backup.
struct Seed {
  GroupId group = 0;
  SlotRange slots;
};

struct Founder {
  void append_to(std::string* out) const;
  static Founder read(ByteReader* in);

  net::Address address;
  uint64_t instance = 0;
  std::vector<Seed> seeds;
  std::string zone{};  // encoded by Founding
};

// The same on every founder. The first has the node id 1.
struct Founding {
  std::string encode() const;
  static Result<Founding> decode(std::string_view bytes);
  uint64_t cluster_id() const;

  int shards = 0;
  std::vector<Founder> founders;  // none on a node that has joined
  std::size_t replicas = kReplicasPerShard;
};

struct Identity {
  // kNotFound if the folder has no such file; kBusy if its recovery was interrupted.
  static Result<Identity> load(Env& env, const std::string& folder);
  Status store(Env& env, const std::string& folder) const;
  bool was_recovered_from(uint64_t other_cluster) const;

  uint64_t instance = 0;
  uint64_t cluster = 0;  // 0: it belongs to none yet
  NodeId node = 0;
  net::Address address;    // of its cluster port, as the others reach it
  bool is_set_up = false;  // its first replicas are created
  Founding founding;
  // The clusters whose data this node has recovered. Their nodes are told to stop.
  std::vector<uint64_t> former_clusters{};
  // The nodes that it knew when it lost its copy of the node table.
  std::vector<net::Address> last_members{};
};

bool has_interrupted_recovery(Env& env, const std::string& folder);

// The 40 hexadecimal digits by which CLUSTER NODES names a node. They end with its id.
std::string node_name(uint64_t cluster, NodeId node);

}  // namespace ashlar::cluster
