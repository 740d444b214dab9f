// The bytes that a connection still has to send.
#pragma once

#include <cstddef>
#include <list>
#include <string>

#include "net/socket.h"

namespace ashlar::redis {

// Threads: the connection's event loop.
class OutputQueue {
 public:
  std::size_t bytes() const { return bytes_; }
  // How many it has sent in all.
  std::size_t sent_bytes() const { return sent_bytes_; }

  // Takes the bytes, and leaves *frames empty.
  void add(std::string* frames);
  // Sends what the socket takes without waiting: first the queue, then `frames`, which may be null
  // and whose rest is added. False if the connection is broken.
  bool send(net::Socket& socket, std::string* frames);
  void clear();

 private:
  std::list<std::string> pieces_;
  std::size_t first_sent_ = 0;  // bytes of the first piece
  std::size_t bytes_ = 0;
  std::size_t sent_bytes_ = 0;
};

}  // namespace ashlar::redis
