// SCRIPT LOAD and SCRIPT FLUSH act on every node that is up. Clients send them only to the nodes
// that they take for masters, and any node may lead a shard next.
#include <utility>

#include "cluster/front/command_families.h"

namespace ashlar::cluster::script_broadcast {
namespace {

Status run_everywhere(const ClusterView& view, redis::Call& call) {
  const Words command(call.args.begin(), call.args.end());
  if (view.self() == 0) return redis::command_error("CLUSTERDOWN The cluster is down");
  ASHLAR_TRY_ASSIGN(const redis::ReplyValue own, view.client.call_node(view.self(), command));
  // A node that misses it answers NOSCRIPT later, as it does after a restart.
  view.client.call_nodes(command, view.self());
  own.write_to(call.reply);
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::script_broadcast

namespace ashlar::cluster {

void add_script_broadcast(redis::CommandTable* table) {
  const redis::Handler handler = with_view(script_broadcast::run_everywhere);
  table->handlers_of(ClusterRole::kChangeScripts).coordinator = handler;
}

}  // namespace ashlar::cluster
