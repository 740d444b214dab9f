// A connection between servers, used by threads of its own that may block on it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "ashlar/result.h"

namespace ashlar::net {

class TlsContext;
class TlsSession;

struct Address {
  // "host:port" or "[IPv6]:port". kInvalidArgument says what is wrong.
  static Result<Address> parse(std::string_view text);
  static Result<Address> make(std::string_view host, std::string_view port);
  static Status check_host(std::string_view host);
  std::string to_string() const;

  friend auto operator<=>(const Address&, const Address&) = default;

  std::string host;  // a name or a numeric address
  uint16_t port = 0;
};

// Errors:  kIoError for a broken or closed connection, and for a timeout.
// Threads: one reads and one writes; any may call shut_down().
class Stream {
 public:
  using Timeout = std::chrono::milliseconds;
  static constexpr Timeout kNoTimeout{-1};

  // Gives up within 50 ms after `is_cancelled` becomes true, unless it is resolving a name.
  // With `tls`, the server's certificate must verify and name the address's host. The handshake has
  // the same timeout again, but at least 5 s. If the server refuses this side's certificate, the
  // first read may be the call that fails. A `resolved` IP address is used instead of the host's.
  static Result<std::unique_ptr<Stream>> connect(const Address& address, Timeout timeout,
                                                 const std::function<bool()>& is_cancelled,
                                                 const TlsContext* tls = nullptr,
                                                 const char* resolved = nullptr);
  // Takes over a nonblocking descriptor, and any TLS that is established on it.
  explicit Stream(int descriptor, std::shared_ptr<TlsSession> session = nullptr)
      : descriptor_(descriptor), session_(std::move(session)) {}
  ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // Accepts a handshake from another server, whose certificate must verify. A caller that does not
  // speak TLS is sent `refusal`. Call it before the first read or write.
  Status accept_server(const TlsContext& tls, std::string_view refusal);

  // Waits for at least one byte.
  Result<std::size_t> read(std::span<char> buffer, Timeout timeout);
  // The timeout is for each part that the peer takes.
  Status write(std::string_view bytes, Timeout timeout = kNoTimeout);
  // These return 0 instead of waiting, for a caller that polls descriptor(). With TLS, the next
  // write must begin with the rest, and input may be left that the descriptor does not show.
  Result<std::size_t> try_read(std::span<char> buffer);
  Result<std::size_t> try_write(std::string_view bytes) const;
  int descriptor() const { return descriptor_; }
  // What the socket takes at once; 0 also after an error. With TLS, the next write must begin with
  // the rest.
  std::size_t write_some(std::string_view bytes) const;
  // Whether a read would return or fail, after waiting at most so long.
  bool has_input(Timeout timeout) const;
  // Breaks the connection once sent bytes stay unacknowledged for so long, as in a partition.
  void fail_unless_acknowledged_within(Timeout timeout) const;
  // Another descriptor of the socket, which the caller closes.
  Result<int> duplicate() const;
  // Null without TLS. Whoever uses a duplicate needs it.
  const std::shared_ptr<TlsSession>& session() const { return session_; }
  // Makes present and later reads and writes fail.
  void shut_down();

 private:
  Status wait(short events, Timeout timeout) const;
  Status shake_hands(Timeout timeout, const std::function<bool()>& is_cancelled);

  const int descriptor_;
  std::shared_ptr<TlsSession> session_;
};

}  // namespace ashlar::net
