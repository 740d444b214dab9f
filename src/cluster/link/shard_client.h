// Runs commands on any shard's leader, wherever it is.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/link/call_hub.h"
#include "cluster/link/command_call.h"
#include "cluster/link/signal.h"
#include "resp/reply_parser.h"

namespace ashlar::cluster {

struct CallOptions {
  // If not empty, the call fails with TRYAGAIN unless the shard has exactly these slots.
  SlotRange slots{};
  // How long it looks for a leader.
  std::chrono::milliseconds patience{3000};
  // It is also repeated after a broken connection or UNCERTAIN.
  bool is_repeatable = false;
  std::size_t most_reply_bytes = std::size_t{64} << 20;
  // Is asked a few times a second while the call waits; an error ends the call.
  std::function<Status()> keep_going{};
  int database = 0;
  // If set, the call reads at that snapshot of the shard, on that node instead of the leader.
  NodeId node = 0;
  uint64_t snapshot = 0;
  // For all waiting, whether for a leader or for locks; 0: kRequestTimeoutNs from now. A command
  // that is running may take longer, as long as its node is alive.
  uint64_t deadline_ns = 0;
  Overlay overlay{};  // of the snapshot
};

struct ShardCall {
  std::optional<GroupId>
      group;  // none: it runs on options.node, and does not wait for that to come up
  Words command;
  CallOptions options;
};

// Waits for command calls on the CallHub, and repeats them where that is safe. An error reply
// becomes an error_status() of the same kind. Without a leader that is CLUSTERDOWN, and if a shard
// may have run a command that is not repeatable, UNCERTAIN. A node that does not answer gives
// kIoError.
//
// Threads: any but an event loop or a writer.
class ShardClient {
 public:
  using Reply = Result<redis::ReplyValue>;

  ShardClient(std::function<CallHub&(NodeId)> hub_for, const Directory* directory)
      : hub_for_(std::move(hub_for)), directory_(*directory) {}

  // Sends all at once. They share the `keep_going` of the first. The caller has `held_bytes` in
  // use.
  std::vector<Reply> call_all(const std::vector<ShardCall>& calls, std::size_t held_bytes = 0);
  Reply call(GroupId group, const Words& command, const CallOptions& options = {});
  Reply call_node(NodeId node, const Words& command, CallOptions options = {});
  // For a repeatable command: on every node that is up, but not on `except`.
  std::map<NodeId, Reply> call_nodes(const Words& command, NodeId except = 0);

 private:
  struct Round;

  Result<NodeId> find_node(const ShardCall& call) const;
  void send(const std::shared_ptr<Round>& round, std::size_t place, const ShardCall& call,
            uint64_t timeout_ns);

  const std::function<CallHub&(NodeId)> hub_for_;
  const Directory& directory_;
  const std::shared_ptr<std::atomic<std::size_t>> waiting_bytes_ =
      std::make_shared<std::atomic<std::size_t>>(0);
};

}  // namespace ashlar::cluster
