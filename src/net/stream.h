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

#include "ashlar/result.h"

namespace ashlar::net {

struct Address {
  // "host:port" or "[IPv6]:port". kInvalidArgument says what is wrong.
  static Result<Address> parse(std::string_view text);
  static Result<Address> make(std::string_view host, std::string_view port);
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
  static Result<std::unique_ptr<Stream>> connect(const Address& address, Timeout timeout,
                                                 const std::function<bool()>& is_cancelled);
  // Takes over a nonblocking descriptor.
  explicit Stream(int descriptor) : descriptor_(descriptor) {}
  ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // Waits for at least one byte.
  Result<std::size_t> read(std::span<char> buffer, Timeout timeout);
  // The timeout is for each part that the peer takes.
  Status write(std::string_view bytes, Timeout timeout = kNoTimeout);
  // What the socket takes at once; 0 also after an error.
  std::size_t write_some(std::string_view bytes) const;
  // Whether a read would return or fail, after waiting at most so long.
  bool has_input(Timeout timeout) const;
  // Breaks the connection once sent bytes stay unacknowledged for so long, as in a partition.
  void fail_unless_acknowledged_within(Timeout timeout) const;
  // Another descriptor of the socket, which the caller closes.
  Result<int> duplicate() const;
  // Makes present and later reads and writes fail.
  void shut_down();

 private:
  Status wait(short events, Timeout timeout) const;

  const int descriptor_;
};

}  // namespace ashlar::net
