// How a node without a cluster founds one with others, or joins one.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "cluster/control/greeting.h"
#include "cluster/group/node_context.h"
#include "cluster/link/shard_client.h"
#include "server/state/settings.h"

namespace ashlar::cluster {

// Each founder greets all addresses of --cluster-init, its own among them. Once all have answered,
// each computes the same Founding from their instances. A node that finds the cluster founded by
// another instance at its address has lost its folder: it joins as a new node in that one's place.
// A node that the list does not name joins once the founders have formed.
//
// Founders that have all lost their folders look like new ones. They found nothing while a member
// of a cluster is calling them, or after ClusterSettings::founds_until_s.
//
// A new cluster gets the newest format version that all founders support.
//
// Threads: any; attempt() from one.
class Formation {
 public:
  // `identity` has at least the instance.
  Formation(const NodeContext* context, Dialer* dialer, Identity identity, std::vector<Seed> seeds);

  // kBusy or kIoError while it has to wait for others; kInvalidArgument if it can never succeed
  // with these settings.
  Result<Identity> attempt();
  // The address of a member under its present settings, which may differ from the stored one. The
  // cluster port must be served already, since the node may greet itself.
  net::Address current_address(const Identity& identity) const;
  // From now on it answers greetings with this.
  void set_identity(const Identity& identity);

  // A member of a cluster has called this node, which belongs to none yet.
  void note_member(const net::Address& address);
  // The answer for Purpose::kGreet.
  std::string greeting() const;

 private:
  Result<Identity> found();
  // Nullopt unless one has called in the last seconds.
  std::optional<net::Address> calling_member() const;
  Result<Identity> complete_founding(Identity identity) const;
  Result<Identity> adopt(const Greeting& formed, const net::Address& through,
                         const net::Address& own);
  Result<Identity> join(const net::Address& through, const net::Address& own);
  net::Address own_address() const;
  Identity identity() const;

  const NodeContext& context_;
  const redis::Settings& settings_;
  Dialer& dialer_;
  const std::vector<Seed> seeds_;
  const uint64_t begun_ns_ = redis::steady_ns();
  mutable Mutex mutex_;
  net::Address member_ ASHLAR_GUARDED_BY(mutex_);
  std::set<net::Address> strangers_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t member_ns_ ASHLAR_GUARDED_BY(mutex_) = 0;
  Identity identity_ ASHLAR_GUARDED_BY(mutex_);
};

inline NodeProfile profile_of(const redis::ClusterSettings& settings) {
  const bool announces = settings.gateway_port != 0 && settings.announced_gateway_port != 0;
  return {settings.zone, settings.announced, settings.replicas,
          announces ? settings.announced_gateway_port : settings.gateway_port};
}

// The answer for Purpose::kJoin, from a node of the cluster. `seen_as` is the caller's host.
Result<std::string> admit_node(ShardClient& client, uint64_t cluster, const Hello& hello,
                               const std::string& seen_as);

}  // namespace ashlar::cluster
