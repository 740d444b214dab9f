// The bytes that a connection still has to send.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <string_view>

#include "net/socket.h"
#include "server/run/mailbox.h"

namespace ashlar::redis {

// Threads: the connection's event loop.
class OutputQueue {
 public:
  std::size_t bytes() const { return bytes_; }
  // Of a frame that several queues share, each counts its part.
  std::size_t memory_bytes() const { return memory_bytes_; }
  // How many it has sent in all.
  std::size_t sent_bytes() const { return sent_bytes_; }

  // Takes the bytes, and leaves *frames empty.
  void add(std::string* frames);
  void add(Protocol protocol, std::shared_ptr<const Delivery> delivery);
  // Sends what the socket takes without waiting: first the queue, then `frames`, which may be null
  // and whose rest is added. False if the connection is broken.
  bool send(net::Socket& socket, std::string* frames);
  void clear();

 private:
  struct Piece {
    std::string_view view() const { return shared == nullptr ? own : shared->frame; }
    std::size_t memory_bytes() const {
      return shared == nullptr ? own.size() : view().size() / shared->receivers;
    }

    std::string own;
    std::shared_ptr<const Delivery> shared;
  };

  void append(std::string_view bytes);
  void push(Piece piece);

  std::list<Piece> pieces_;
  std::size_t first_sent_ = 0;  // bytes of the first piece
  std::size_t bytes_ = 0;
  std::size_t memory_bytes_ = 0;
  std::size_t sent_bytes_ = 0;
};

}  // namespace ashlar::redis
