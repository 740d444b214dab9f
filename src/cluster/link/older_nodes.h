// Takes command calls to the nodes that lack kCommandCallProtocol, during a rolling upgrade.
#pragma once

#include <map>
#include <memory>

#include "client/connection.h"
#include "cluster/link/call_hub.h"
#include "cluster/link/command_call.h"

namespace ashlar::cluster {

// Those take commands only on a connection for Purpose::kClient, which a call has to itself.
//
// Threads: any.
class OlderNodes {
 public:
  OlderNodes(Dialer* dialer, const Directory* directory, TimerThread* timers);

  // As CallHub::call(), but both functions are called on another thread.
  void call(NodeId node, CommandCall command, std::function<bool()> may_go_on,
            CallHub::Listener listener);

 private:
  using Connection = std::unique_ptr<client::Connection>;

  // Null on failure. The reply to ASH.SHARD shows that the connection works.
  Connection choose_shard(NodeId node, const CommandCall& command);
  CallHub::Event run(NodeId node, const CommandCall& command,
                     const std::function<bool()>& may_go_on, std::string* reply);

  Dialer& dialer_;
  const Directory& directory_;
  Mutex mutex_;
  std::multimap<NodeId, Connection> idle_ ASHLAR_GUARDED_BY(mutex_);
  WorkerPool pool_;
};

}  // namespace ashlar::cluster
