// A connected stream socket.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "net/event_loop.h"

namespace ashlar::net {

// After close(), an operation that was pending ends in on_failure(), or not at all.
class SocketEvents {
 public:
  virtual ~SocketEvents() = default;
  virtual void on_readable() = 0;
  virtual void on_writable() = 0;
  virtual void on_failure() = 0;
};

// Threads: its event loop's.
class Socket {
 public:
  // Takes over a nonblocking descriptor. If the loop cannot watch it, the first operation fails.
  Socket(EventLoop& loop, int descriptor);
  ~Socket();

  // At most one of each may be pending. They keep `events` alive.
  void wait_until_readable(std::shared_ptr<SocketEvents> events);
  void wait_until_writable(std::shared_ptr<SocketEvents> events);

  struct Received {
    std::size_t bytes = 0;
    bool has_ended = false;  // the peer sends no more
  };
  // Reads what is there without waiting, which may be nothing. Nullopt if the connection is broken.
  std::optional<Received> read(std::span<char> buffer);
  // Writes what fits without waiting, which may be nothing. Nullopt if the connection is broken.
  // `has_more`: another write follows at once, so a partial packet may wait for it.
  std::optional<std::size_t> write(std::string_view bytes, bool has_more = false);
  // Tells the peer that nothing more is sent. Unlike close(), this cannot make the peer lose what
  // was sent before.
  void end_output();
  void close();

 private:
  struct Stream;

  const std::unique_ptr<Stream> stream_;
};

}  // namespace ashlar::net
