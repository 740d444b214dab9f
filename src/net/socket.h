// A connected stream socket, with or without TLS.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "ashlar/result.h"
#include "net/event_loop.h"

namespace ashlar::net {

class Stream;
class TlsContext;
class TlsSession;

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
  // With `tls` it accepts a handshake first: until that is done, waits go on, and reads and writes
  // do nothing. A failed or slow handshake ends the waits in on_failure(). A client that does not
  // speak TLS is sent `refusal` before that.
  Socket(EventLoop& loop, int descriptor, const TlsContext* tls = nullptr,
         std::string_view refusal = "-ERR this port requires TLS\r\n");
  // Continues a Stream's connection; see Stream::session().
  Socket(EventLoop& loop, int descriptor, std::shared_ptr<TlsSession> session);
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  // At most one of each may be pending. They keep `events` alive.
  void wait_until_readable(std::shared_ptr<SocketEvents> events);
  void wait_until_writable(std::shared_ptr<SocketEvents> events);

  struct Received {
    std::size_t bytes = 0;
    bool has_ended = false;  // the peer sends no more
    bool was_tls = false;    // it has ended because it began a handshake on a plain socket
  };
  // Reads what is there without waiting, which may be nothing. Nullopt if the connection is broken.
  std::optional<Received> read(std::span<char> buffer);
  // Writes what fits without waiting, which may be nothing. Nullopt if the connection is broken.
  // `has_more`: another write follows at once, so a partial packet may wait for it.
  // With TLS, the next write must begin with the bytes that this one has left.
  std::optional<std::size_t> write(std::string_view bytes, bool has_more = false);
  // Tells the peer that nothing more is sent. Unlike close(), this cannot make the peer lose what
  // was sent before.
  void end_output();
  void close();

  // The same connection, for a thread of its own. Once that uses it, only release() may follow.
  Result<std::unique_ptr<Stream>> share() const;
  // Closes this descriptor without ending the connection's TLS.
  void release();

 private:
  struct State;

  const std::shared_ptr<State> state_;
};

}  // namespace ashlar::net
