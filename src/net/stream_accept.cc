// The accepting side of a Stream's TLS, which only a server needs.
#include <poll.h>
#include <sys/socket.h>

#include "net/listener.h"
#include "net/stream.h"
#include "net/tls_session.h"

namespace ashlar::net {

Status Stream::accept_server(const TlsContext& tls, std::string_view refusal) {
  constexpr Timeout kPollTime{50};
  const std::string address = peer_address(descriptor_);
  session_ = TlsSession::accept(tls, refusal, true);
  Status accepted = shake_hands(kHandshakeTime, [] { return false; });
  if (accepted.ok()) return {};
  session_->report(tls, accepted.message(), address);
  ::shutdown(descriptor_, SHUT_WR);
  const auto deadline = std::chrono::steady_clock::now() + kRefusalTime;
  while (discard_input(descriptor_) && std::chrono::steady_clock::now() <= deadline) {
    static_cast<void>(wait(POLLIN, kPollTime).ok());
  }
  return accepted;
}

}  // namespace ashlar::net
