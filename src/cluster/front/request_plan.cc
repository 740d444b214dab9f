#include "cluster/front/request_plan.h"

#include "base/try.h"
#include "cluster/model/slots.h"
#include "commands/core/errors.h"

namespace ashlar::cluster {
namespace {

using Way = RequestPlan::Way;

constexpr redis::CommandFlags kNeedsShards = redis::kRead | redis::kWrite | redis::kWholeShard;

const redis::Handler* unless_empty(const redis::Handler& handler) {
  return handler ? &handler : nullptr;
}

RequestPlan plan_for_client_port(const redis::Command& command, const RequestContext& context) {
  if (command.has(redis::kCoordinates | redis::kOnNode)) return {Way::kOnNode};
  const redis::Handler* const coordinator = unless_empty(command.in_cluster->coordinator);
  const bool is_passed_on = context.port == redis::Port::kPeer && command.has(redis::kBroadcasts);
  if (coordinator == nullptr || context.queued || context.is_in_transaction ||
      context.has_chosen_shard || is_passed_on)
    return {Way::kOnShard};
  return {Way::kCoordinator, coordinator};
}

RequestPlan plan_gateway_exec(redis::CommandFlags queued) {
  if ((queued & (kNeedsShards | redis::kWatches)) != 0) return {Way::kTransaction, nullptr, true};
  return {(queued & redis::kPublishes) != 0 ? Way::kWithoutKeys : Way::kOnNode};
}

RequestPlan plan_for_gateway(const redis::Command& command, const RequestContext& context) {
  if (context.queued)
    return command.has(redis::kRunsQueue) ? plan_gateway_exec(*context.queued) : RequestPlan();
  const redis::Handler* const coordinator = unless_empty(command.in_cluster->coordinator);
  const redis::Handler* const own = unless_empty(command.in_cluster->gateway);
  const bool is_open = context.is_in_transaction;
  if (coordinator != nullptr && !is_open &&
      (!command.has(redis::kRead | redis::kWrite) || command.has(redis::kBroadcasts)))
    return {Way::kCoordinator, coordinator};
  if (command.has(redis::kWatches)) return {Way::kWatch};
  if (command.has(kNeedsShards)) {
    if (is_open) return {Way::kInTransaction, own != nullptr ? own : coordinator};
    if (own != nullptr) return {Way::kWithoutKeys, own, true};
    if (is_fan_out_read(command)) return {Way::kAtCut, coordinator, true};
    return {Way::kTransaction, nullptr, true};
  }
  const bool waits = command.has(redis::kOwnCommit | redis::kBegins) ||
                     (is_open && command.has(redis::kWriterThread)) ||
                     (own != nullptr && !(is_open && command.has(redis::kPublishes)));
  return waits ? RequestPlan{Way::kWithoutKeys, own} : RequestPlan();
}

}  // namespace

Status check_port(const redis::Command& command, redis::Arguments arguments, redis::Port port) {
  const bool is_for_gateway = port == redis::Port::kGateway || port == redis::Port::kForwarded;
  if (is_for_gateway && command.has(redis::kNotOnGateway))
    return redis::command_error("ERR This instance has cluster support disabled");
  if (command.has(redis::kPeersOnly) && port != redis::Port::kPeer)
    return redis::command_error("ERR only the cluster's nodes may send that");
  if (!is_for_gateway && command.has(redis::kGatewayOnly))
    return redis::unknown_command(arguments[0], "; it is for the gateway port");
  if (!is_for_gateway && command.cluster.check != nullptr)
    ASHLAR_TRY(command.cluster.check(arguments));
  if (!command.has(redis::kStandaloneOnly)) return {};
  return redis::not_in_cluster("'" + std::string(command.name) + "'");
}

Result<RequestPlan> plan_request(const redis::Command& command, redis::Arguments arguments,
                                 const RequestContext& context) {
  ASHLAR_TRY(check_port(command, arguments, context.port));
  if (context.port == redis::Port::kForwarded) return RequestPlan{Way::kOnShard};
  return context.port == redis::Port::kGateway ? plan_for_gateway(command, context)
                                               : plan_for_client_port(command, context);
}

bool covers_all_keys(const redis::Command& command) {
  return command.has(kNeedsShards) && !command.has(redis::kScript);
}

bool has_hidden_keys(const redis::Command& command, redis::Arguments arguments) {
  return command.has(redis::kRead | redis::kWrite) && command.cluster.check != nullptr &&
         !command.cluster.check(arguments).ok();
}

std::optional<std::string> prefix_of_one_slot(const redis::Command& command,
                                              redis::Arguments arguments) {
  const auto find_prefix = command.keys[0].find_prefix;
  if (find_prefix == nullptr || !command.in_cluster->coordinator) return std::nullopt;
  const std::string prefix = find_prefix(arguments).value_or("");
  return slots_of_prefix(prefix).size() == 1 ? std::optional(prefix) : std::nullopt;
}

bool is_fan_out_read(const redis::Command& command) {
  return command.in_cluster->coordinator && command.has(redis::kRead) &&
         !command.has(redis::kWrite);
}

}  // namespace ashlar::cluster
