// SCRIPT LOAD and SCRIPT FLUSH act on every node that is up. Clients send them only to the nodes
// that they take for masters, and any node may lead a shard next.
#include <utility>

#include "cluster/front/command_families.h"

namespace ashlar::cluster::script_broadcast {
namespace {

Status run_everywhere(const ClusterView& view, redis::Call& call) {
  const Words command(call.args.begin(), call.args.end());
  const auto topology = view.context.directory.topology();
  if (view.self() == 0) return redis::command_error("CLUSTERDOWN The cluster is down");
  ASHLAR_TRY_ASSIGN(const redis::ReplyValue own, view.client.call_node(view.self(), command));
  for (const auto& [id, node] : topology->nodes) {
    // A node that misses it answers NOSCRIPT later, as it does after a restart.
    if (id != view.self() && node.is_alive)
      static_cast<void>(view.client.call_node(id, command).ok());
  }
  own.write_to(call.reply);
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::script_broadcast

namespace ashlar::cluster {

void add_script_broadcast(redis::CommandTable* table) {
  const redis::Handler handler = with_view(script_broadcast::run_everywhere);
  table->set_coordinator("script|load", handler);
  table->set_coordinator("script|flush", handler);
}

}  // namespace ashlar::cluster
