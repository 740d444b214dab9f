// Runs commands on any shard's leader, wherever it is.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/connection.h"
#include "cluster/link/dialer.h"

namespace ashlar::cluster {

using Words = std::vector<std::string>;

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
};

// It speaks RESP3 over cluster connections, which it keeps for later calls. An error reply becomes
// an error_status() of the same kind. Without a leader that is CLUSTERDOWN, and if a command that
// is not repeatable may have run, UNCERTAIN.
//
// A firewall may drop a connection without telling either end. A call replaces a kept connection
// that does not answer, and a connection that falls silent during the call counts as broken.
//
// Threads: any but an event loop or a writer.
class ShardClient {
 public:
  ShardClient(Dialer* dialer, const Directory* directory);

  Result<redis::ReplyValue> call(GroupId group, const Words& command,
                                 const CallOptions& options = {});
  // For a command that needs no shard. It does not wait for the node to come up.
  Result<redis::ReplyValue> call_node(NodeId node, const Words& command,
                                      const CallOptions& options = {});

 private:
  class Call;

  // Null if none is kept.
  std::unique_ptr<client::Connection> take_idle_connection(NodeId node);
  void close_idle_connections(NodeId node);
  Result<std::unique_ptr<client::Connection>> open_connection(NodeId node);
  void return_connection(NodeId node, std::unique_ptr<client::Connection> connection);

  Dialer& dialer_;
  const Directory& directory_;
  Mutex mutex_;
  std::multimap<NodeId, std::unique_ptr<client::Connection>> idle_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
