#include "cluster/group/contacts.h"

#include <algorithm>
#include <utility>

#include "base/mutants.h"

namespace ashlar::cluster {
namespace {

// The nodes notice another's death or return at different times.
constexpr int kBrokenLinkTicks = 15;

}  // namespace

void Contacts::take(NodeId from, std::string_view payload) {
  if (auto list = decode_fields<ContactList>(payload)) lists_[from] = std::move(*list);
}

bool Contacts::has_link(const Topology& topology, NodeId self, NodeId other) const {
  const NodeView* const node = topology.node(other);
  const auto list = lists_.find(other);
  return node != nullptr && node->is_up() &&
         (list == lists_.end() || std::ranges::count(list->second.heard, self) > 0);
}

std::string Contacts::encode_own(const Topology& topology, NodeId self) const {
  const auto active = std::ranges::count_if(
      topology.nodes, [](const auto& each) { return each.second.is_active(); });
  ContactList own;
  for (const auto& [id, node] : topology.nodes) {
    if (node.is_up()) own.heard.push_back(id);
    const auto list = lists_.find(id);
    if (list != lists_.end() && has_link(topology, self, id) &&
        2 * std::ssize(list->second.heard) > active)
      own.connected.push_back(id);
  }
  return encode_fields(own);
}

NodeId Contacts::find_unreached(const Topology& topology, NodeId self) const {
  for (const auto& [witness, list] : lists_) {
    if (!has_link(topology, self, witness)) continue;
    for (const NodeId id : list.connected) {
      const NodeView* const node = topology.node(id);
      if (id != self && node != nullptr && node->is_active() && !has_link(topology, self, id))
        return id;
    }
  }
  return 0;
}

bool Contacts::tick(const Topology& topology, NodeId self) {
  std::erase_if(lists_, [&](const auto& each) {
    const NodeView* const node = topology.node(each.first);
    return node == nullptr || !node->is_alive;
  });
  const NodeId unreached = ASHLAR_MUTANT("cut-link-unnoticed") ? 0 : find_unreached(topology, self);
  broken_ticks_ = unreached == 0 ? 0 : std::min(broken_ticks_ + 1, kBrokenLinkTicks);
  std::string found;
  if (broken_ticks_ == kBrokenLinkTicks)
    found.append(kBrokenLink).append(std::to_string(unreached));
  return std::exchange(problem_, found) != found;
}

}  // namespace ashlar::cluster
