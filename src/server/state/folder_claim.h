// The server's side of Database::connect() on its folder.
#pragma once

#include <memory>

#include "net/listener.h"
#include "server/state/server_state.h"

namespace ashlar::sharing {
class Rendezvous;
}

namespace ashlar::redis {

// The local address of clients on the folder's socket. The socket's permissions are their login.
inline constexpr char kFolderAddress[] = "folder:0";

// Tells the processes that are connected to the folder to leave its lock to this server. It does
// nothing for a cluster's node, or on a simulated disk.
//
// Threads: one.
class FolderClaim {
 public:
  // Call it before opening the database. It waits for an application to close the folder.
  void announce(const Settings& settings);
  // Call it with the database open. Null if there is no socket; a failure is logged.
  std::unique_ptr<net::Listener> listen(const ServerState& server, net::EventLoop& loop);

 private:
  void set_mark(const Settings& settings);

  std::shared_ptr<sharing::Rendezvous> place_;
};

// Decides whether connect() may write to the folder once the server has ended. A failure is logged.
void record_role(const ServerState& server, bool is_replica);

}  // namespace ashlar::redis
