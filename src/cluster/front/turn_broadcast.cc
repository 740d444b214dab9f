// ASH.TURN acts on every node that is up, because each holds back only its own clients' writes.
#include "cluster/front/command_families.h"

namespace ashlar::cluster::turn_broadcast {
namespace {

// All coordinators ask the nodes in the same order, so one of several rivals gets every node.
Status take_everywhere(const ClusterView& view, redis::Call& call) {
  if (view.self() == 0) return redis::command_error("CLUSTERDOWN The cluster is down");
  const Words command(call.args.begin(), call.args.end());
  const bool ends = command[2] == "0";
  const auto topology = view.context.directory.topology();
  std::vector<NodeId> granting;
  Result<redis::ReplyValue> reply = redis::try_again("no node is up");
  for (const auto& [id, node] : topology->nodes) {
    if (!node.is_up()) continue;
    reply = view.client.call_node(id, command);
    if (reply.ok() && reply->number == 1) {
      granting.push_back(id);
    } else if (!ends) {
      for (const NodeId each : granting)
        static_cast<void>(view.client.call_node(each, {command[0], command[1], "0"}).ok());
      break;
    }
  }
  if (reply.ok()) reply->write_to(call.reply);
  return reply.status();
}

}  // namespace
}  // namespace ashlar::cluster::turn_broadcast

namespace ashlar::cluster {

void add_turn_broadcast(redis::CommandTable* table) {
  table->handlers_of(ClusterRole::kWriteTurn).coordinator =
      with_view(turn_broadcast::take_everywhere);
}

}  // namespace ashlar::cluster
