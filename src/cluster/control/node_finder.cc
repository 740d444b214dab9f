#include "cluster/control/node_finder.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "cluster/control/greeting.h"

namespace ashlar::cluster {
namespace {

constexpr std::chrono::milliseconds kSearchPause{1000};

bool has_met_all_nodes(const Topology& topology) {
  return std::ranges::all_of(topology.nodes, [](const auto& listed) {
    const NodeView& node = listed.second;
    return node.is_listed && (node.versions || node.entry.state == NodeState::kRemoved);
  });
}

}  // namespace

NodeFinder::NodeFinder(const NodeContext* context, Dialer* dialer)
    : context_(*context), dialer_(*dialer), queue_(&context->server.threads.foreground) {
  queue_.submit_after(kSearchPause, [this] { search(); });
}

std::set<net::Address> NodeFinder::addresses_to_ask(const Topology& topology) const {
  const redis::ClusterSettings& settings = context_.server.settings.cluster;
  std::set<net::Address> addresses(settings.founders.begin(), settings.founders.end());
  if (settings.join) addresses.insert(*settings.join);
  addresses.insert(context_.identity.last_members.begin(), context_.identity.last_members.end());
  std::vector<net::Address> live;
  for (const auto& [id, node] : topology.nodes) {
    if (!node.is_up()) continue;
    addresses.erase(node.entry.address);
    if (id != context_.identity.node) live.push_back(node.entry.address);
  }
  if (!live.empty()) addresses.insert(live[context_.env.random() % live.size()]);
  return addresses;
}

void NodeFinder::search() {
  const auto topology = context_.directory.topology();
  if (has_met_all_nodes(*topology)) return;
  for (const net::Address& asked : addresses_to_ask(*topology)) {
    const Result<Greeting> greeting = Greeting::fetch(dialer_, asked);
    if (!greeting.ok() || greeting->cluster != context_.identity.cluster) continue;
    for (const auto& [id, address] : greeting->live_nodes)
      context_.directory.learn_address(id, address);
  }
  queue_.submit_after(kSearchPause, [this] { search(); });
}

}  // namespace ashlar::cluster
