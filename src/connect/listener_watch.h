// Tells the holder of a shared folder that a guest has connected.
#pragma once

#include <functional>
#include <memory>

#include "ashlar/result.h"

namespace ashlar::sharing {

// One thread waits for the listening sockets of all folders that the process holds.
//
// Ownership: the socket must outlive it.
// Threads:   any. The destructor waits for a running callback.
class ListenerWatch {
 public:
  // `on_connection` is called at least once after each new connection, and must not block. kBusy if
  // the process has no thread or descriptor left.
  static Result<std::unique_ptr<ListenerWatch>> start(int socket,
                                                      std::function<void()> on_connection);
  ~ListenerWatch();
  ListenerWatch(const ListenerWatch&) = delete;
  ListenerWatch& operator=(const ListenerWatch&) = delete;

 private:
  class Poller;

  ListenerWatch(std::shared_ptr<Poller> poller, int socket);

  const std::shared_ptr<Poller> poller_;
  const int socket_;
};

}  // namespace ashlar::sharing
