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
  // 0: the peer sends no more.
  virtual void on_read(std::size_t bytes) = 0;
  virtual void on_writable() = 0;
  virtual void on_failure() = 0;
};

// Threads: its event loop's.
class Socket {
 public:
  // Takes over a nonblocking descriptor. If the loop cannot watch it, the first operation fails.
  Socket(EventLoop& loop, int descriptor);
  ~Socket();

  // At most one of each may be pending. They keep `events` alive, and the buffer must live as long.
  void read(std::span<char> buffer, std::shared_ptr<SocketEvents> events);
  void wait_until_writable(std::shared_ptr<SocketEvents> events);

  // Writes what fits without waiting, which may be nothing. Nullopt if the connection is broken.
  std::optional<std::size_t> write(std::string_view bytes);
  // Tells the peer that nothing more is sent. Unlike close(), this cannot make the peer lose what
  // was sent before.
  void end_output();
  void close();

 private:
  struct Stream;

  const std::unique_ptr<Stream> stream_;
};

}  // namespace ashlar::net
