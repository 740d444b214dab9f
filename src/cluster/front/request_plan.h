// How a cluster runs a command, as a pure function of its declaration and its port.
#pragma once

#include <optional>
#include <string>

#include "ashlar/result.h"
#include "commands/core/command.h"
#include "server/run/route.h"

namespace ashlar::cluster {

// What matters of the session.
struct RequestContext {
  redis::Port port = redis::Port::kClient;
  // Inside MULTI: the flags of what an EXEC would run, with kWatches after WATCH.
  std::optional<redis::CommandFlags> queued{};
  bool is_in_transaction = false;  // ASH.BEGIN
  bool has_chosen_shard = false;   // ASH.SHARD
};

struct RequestPlan {
  enum class Way : unsigned char {
    kOnNode,       // here, without a shard
    kOnShard,      // on this node's replica of one shard, or else MOVED
    kCoordinator,  // `handler` sends its parts to shards or nodes
    // The gateway runs the others.
    kWithoutKeys,  // on a thread that may wait
    kWatch,
    kInTransaction,  // at the cut of its ASH.BEGIN
    kAtCut,          // `handler` sends its parts to a snapshot of all shards
    kTransaction,    // under the locks of its slots
  };

  bool is_for_gateway() const { return way >= Way::kWithoutKeys; }

  Way way = Way::kOnNode;
  const redis::Handler* handler = nullptr;  // instead of the command's
  bool may_forward = false;  // a shard that has all of its keys runs it alone, as it is
};

// An error is the reply.
Result<RequestPlan> plan_request(const redis::Command& command, redis::Arguments arguments,
                                 const RequestContext& context);
// The refusals of plan_request(), for a command inside EXEC or a script.
Status check_port(const redis::Command& command, redis::Arguments arguments, redis::Port port);

// Whether, lacking keys, it concerns every shard.
bool covers_all_keys(const redis::Command& command);
// Whether it may use keys that its arguments do not name, outside any nested command.
bool has_hidden_keys(const redis::Command& command, redis::Arguments arguments);
// The prefix of a range or query, if it has a whole hash tag.
std::optional<std::string> prefix_of_one_slot(const redis::Command& command,
                                              redis::Arguments arguments);
// Whether its coordinator only reads shards.
bool is_fan_out_read(const redis::Command& command);

}  // namespace ashlar::cluster
