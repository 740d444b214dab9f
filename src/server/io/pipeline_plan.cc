#include "server/io/pipeline_plan.h"

#include <optional>
#include <utility>

namespace ashlar::redis {
namespace {

constexpr CommandFlags kBarrierFlags = kBlocking | kWatches | kNotQueued | kNoMulti | kAfterBatch |
                                       kCommitsAside | kOnNode | kCoordinates;

// Finds the shard of one unit after another. A unit is a command, or the commands of a MULTI.
class UnitLocator {
 public:
  explicit UnitLocator(const Router::ShardLocator* locate) : locate_(*locate) {}

  // Returns false if the command makes the unit a barrier.
  bool add(const Command& command, Arguments arguments) {
    if (!command.has(kRead | kWrite) || command.has(kBarrierFlags)) return false;
    if (command.has(kScript)) {
      // EVALSHA may depend on an earlier EVAL, which caches its script for all shards.
      if (script_command_ != nullptr && script_command_ != &command) return false;
      script_command_ = &command;
    }
    const std::optional<uint32_t> before = std::exchange(shard_, locate_(command, arguments));
    return shard_ && (!before || before == shard_);
  }

  bool add_queued(const Client& client) {
    std::vector<std::string_view> arguments;
    for (const QueuedCommand& queued : *client.queue) {
      arguments.assign(queued.arguments.begin(), queued.arguments.end());
      if (!add(*queued.command, arguments)) return false;
    }
    return true;
  }

  // Returns no shard for an empty unit.
  std::optional<uint32_t> finish() { return std::exchange(shard_, std::nullopt); }

 private:
  const Router::ShardLocator& locate_;
  std::optional<uint32_t> shard_;
  const Command* script_command_ = nullptr;
};

// Whether each request gets exactly one reply, and is routed by its own keys alone.
bool has_plain_session(const Client& client) {
  return client.transaction == nullptr && client.reply_mode == ReplyMode::kOn &&
         client.subscription_count == 0 && client.tracker == nullptr &&
         client.route.session->may_split() && !client.suspension.has_begun &&
         (client.is_in_multi() || client.watches.empty());
}

}  // namespace

std::vector<uint32_t> plan_pipeline(const Client& client, const CommandTable& commands,
                                    const Router::ShardLocator& locate) {
  std::vector<uint32_t> shards;
  UnitLocator unit(&locate);
  bool is_in_multi = client.is_in_multi();
  if (!has_plain_session(client) || (is_in_multi && !unit.add_queued(client))) return shards;
  const Command* const multi = commands.find("multi");
  for (std::size_t i = client.next_request; i < client.requests.size(); ++i) {
    const Request& request = client.requests[i];
    const Command* const command = request.command;
    if (command == nullptr || !command->accepts_count(request.argument_count)) break;
    if (is_in_multi ? command->has(kRunsQueue) : command == multi) {
      is_in_multi = !is_in_multi;
    } else if (!unit.add(*command, client.arguments_of(request))) {
      break;
    }
    if (is_in_multi) continue;
    const std::optional<uint32_t> shard = unit.finish();
    if (!shard) break;
    shards.resize(i + 1 - client.next_request, *shard);
  }
  return shards;
}

}  // namespace ashlar::redis
