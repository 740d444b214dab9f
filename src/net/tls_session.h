// One TLS connection, on a nonblocking socket.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "base/mutex.h"
#include "net/socket.h"
#include "net/tls.h"

struct ssl_st;

namespace ashlar::net {

// For a client to complete its handshake.
inline constexpr std::chrono::seconds kHandshakeTime{10};
inline constexpr std::string_view kHandshakeTooSlow = "the TLS handshake took too long";
// For a refused client to read why. Closing a socket with unread input would reset it.
inline constexpr std::chrono::milliseconds kRefusalTime{500};

// Whether the first bytes on a connection are those of a TLS handshake.
bool begins_handshake(std::string_view bytes);
// Drops what a refused client has sent. False once it has closed.
bool discard_input(int descriptor);

// No call waits. The caller passes the descriptor each time, because a connection that moves
// between an event loop and a thread gets another one.
//
// Errors:  kIoError, after which the connection is of no use.
// Threads: any; an SSL object is not safe for a reader and a writer at once, so calls take turns.
class TlsSession {
 public:
  enum class Progress : unsigned char { kDone, kWantsInput, kWantsOutput };

  // A client that does not speak TLS is sent `refusal`. If `is_from_server`, the client must
  // present a server's certificate, whatever the settings say about client certificates.
  static std::shared_ptr<TlsSession> accept(const TlsContext& context, std::string_view refusal,
                                            bool is_from_server);
  // The server's certificate must name `host`, which is a name or a numeric address.
  static std::shared_ptr<TlsSession> dial(const TlsContext& context, const std::string& host);

  // Call it until it is done, before any of the following.
  Result<Progress> shake_hands(int descriptor);
  // Tells the context, unless the client has closed without a word, as a health check does.
  void report(const TlsContext& context, std::string_view reason, const std::string& address);

  // As Socket's.
  Result<Socket::Received> read(int descriptor, std::span<char> buffer);
  Result<std::size_t> write(int descriptor, std::string_view bytes, bool has_more);
  // Whether read() may have something although the socket is not readable.
  bool has_pending() const;
  // Whether read() would return bytes, the end or an error. Input may also be TLS's own.
  bool has_input(int descriptor);
  // Sends close_notify, if it fits.
  void end_output(int descriptor);

  explicit TlsSession(const TlsCredentials& credentials);
  ~TlsSession();

 private:
  struct Wire;  // OpenSSL's view of the socket

  void prepare(int descriptor) ASHLAR_REQUIRES(mutex_);
  Status check_first_byte() ASHLAR_REQUIRES(mutex_);
  Status explain_stop(int result) ASHLAR_REQUIRES(mutex_);

  mutable Mutex mutex_;
  const std::unique_ptr<Wire> wire_;
  ssl_st* const ssl_;    // null if it could not be allocated
  std::string host_;     // that was dialled
  std::string refusal_;  // until the client's first byte
  bool awaits_first_byte_ = false;
  bool has_pending_ = false;
  // Bytes that are encrypted, but that write() has not reported as written.
  std::size_t unreported_bytes_ = 0;
  Status failure_;
};

}  // namespace ashlar::net
