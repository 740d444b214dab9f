#include "net/stream.h"

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <system_error>

#include "base/try.h"
#include "net/tls_session.h"

namespace ashlar::net {
namespace {

constexpr std::size_t kLongestHost = 253;
constexpr int kConnectPollMs = 50;
constexpr Stream::Timeout kShortestHandshakeTimeout{5000};

Status stream_error(int number) {
  return Status::io_error(std::generic_category().message(number));
}

// `result` is that of recv() or send().
Result<std::size_t> transferred(ssize_t result) {
  if (result < 0 && errno != EAGAIN && errno != EINTR) return stream_error(errno);
  return static_cast<std::size_t>(std::max<ssize_t>(result, 0));
}

bool has_passed(std::chrono::steady_clock::time_point deadline) {
  return std::chrono::steady_clock::now() > deadline;
}

// Returns 0, or the number of the error.
int finish_connecting(int descriptor, Stream::Timeout timeout,
                      const std::function<bool()>& is_cancelled) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  pollfd watched{descriptor, POLLOUT, 0};
  while (::poll(&watched, 1, kConnectPollMs) <= 0) {
    if (is_cancelled()) return ECANCELED;
    if (has_passed(deadline)) return ETIMEDOUT;
  }
  int error = 0;
  socklen_t size = sizeof(error);
  return ::getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

// The probes keep a firewall from forgetting an idle connection, and end one that it has dropped.
void enable_keepalive(int descriptor) {
  constexpr int kIdleSeconds = 10;
  constexpr int kProbeIntervalSeconds = 5;
  constexpr int kProbes = 4;
  const auto set = [&](int level, int option, int value) {
    ::setsockopt(descriptor, level, option, &value, sizeof(value));
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, kIdleSeconds);
  set(IPPROTO_TCP, TCP_KEEPINTVL, kProbeIntervalSeconds);
  set(IPPROTO_TCP, TCP_KEEPCNT, kProbes);
}

// TCP lets a socket connect to itself when the kernel picks the target's port as the source.
bool is_connected_to_itself(int descriptor) {
  sockaddr_storage own{};
  sockaddr_storage peer{};
  socklen_t own_size = sizeof(own);
  socklen_t peer_size = sizeof(peer);
  ::getsockname(descriptor, reinterpret_cast<sockaddr*>(&own), &own_size);
  ::getpeername(descriptor, reinterpret_cast<sockaddr*>(&peer), &peer_size);
  return std::string_view(reinterpret_cast<const char*>(&own), own_size) ==
         std::string_view(reinterpret_cast<const char*>(&peer), peer_size);
}

}  // namespace

Status Address::check_host(std::string_view host) {
  const auto is_allowed = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view(".-_:%").find(c) != std::string_view::npos;
  };
  if (host.empty() || host.size() > kLongestHost || !std::ranges::all_of(host, is_allowed)) {
    return Status::invalid_argument("the host is neither a name nor an address");
  }
  return {};
}

Result<Address> Address::make(std::string_view host, std::string_view port) {
  ASHLAR_TRY(check_host(host));
  Address address{std::string(host)};
  const auto [end, error] = std::from_chars(port.begin(), port.end(), address.port);
  if (error != std::errc() || end != port.end() || address.port == 0) {
    return Status::invalid_argument("the port must be between 1 and 65535");
  }
  return address;
}

Result<Address> Address::parse(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return Status::invalid_argument("HOST:PORT is expected");
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return make(host, text.substr(colon + 1));
}

std::string Address::to_string() const {
  const bool is_v6 = host.find(':') != std::string::npos;
  return (is_v6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

Result<std::unique_ptr<Stream>> Stream::connect(const Address& address, Timeout timeout,
                                                const std::function<bool()>& is_cancelled,
                                                const TlsContext* tls, const char* resolved) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string failed = "cannot connect to " + address.to_string() + ": ";
  const int unresolved = ::getaddrinfo(resolved != nullptr ? resolved : address.host.c_str(),
                                       std::to_string(address.port).c_str(), &wanted, &found);
  if (unresolved != 0) return Status::io_error(failed + ::gai_strerror(unresolved));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  int error = 0;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    const int descriptor = ::socket(each->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0) {
      error = errno;
      continue;
    }
    auto stream = std::make_unique<Stream>(descriptor);
    const int on = 1;
    ::setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    // Otherwise its source port could keep a server on this machine from listening there.
    ::setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    enable_keepalive(descriptor);
    error = ::connect(descriptor, each->ai_addr, each->ai_addrlen) == 0 ? 0 : errno;
    if (error == EINPROGRESS) error = finish_connecting(descriptor, timeout, is_cancelled);
    if (error == 0 && is_connected_to_itself(descriptor)) error = ECONNREFUSED;
    if (error != 0) continue;
    if (!kHasTls || tls == nullptr) return stream;
    stream->session_ = TlsSession::dial(*tls, address.host);
    const Status shaken =
        stream->shake_hands(std::max(timeout, kShortestHandshakeTimeout), is_cancelled);
    if (shaken.ok()) return stream;
    return Status(StatusCode::kIoError, shaken.subcode(), failed + std::string(shaken.message()));
  }
  return Status::io_error(failed + std::generic_category().message(error));
}

Stream::~Stream() {
  ::close(descriptor_);
}

Status Stream::wait(short events, Timeout timeout) const {
  pollfd watched{descriptor_, events, 0};
  const auto begin = std::chrono::steady_clock::now();
  int ready = 0;
  for (Timeout left = timeout;;) {
    ready = ::poll(&watched, 1, static_cast<int>(std::min<int64_t>(left.count(), INT32_MAX)));
    if (ready >= 0 || errno != EINTR) break;
    // A signal is neither input nor a reason to wait longer.
    const auto waited = std::chrono::floor<Timeout>(std::chrono::steady_clock::now() - begin);
    if (timeout.count() > 0) left = std::max(Timeout(0), timeout - waited);
  }
  if (ready > 0) return {};
  if (ready < 0) return stream_error(errno);
  return Status::io_error("the peer was silent for " + std::to_string(timeout.count()) + " ms");
}

Status Stream::shake_hands(Timeout timeout, const std::function<bool()>& is_cancelled) {
  if (!kHasTls) return stream_error(EPROTONOSUPPORT);
  using Progress = TlsSession::Progress;
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (true) {
    ASHLAR_TRY_ASSIGN(const Progress progress, session_->shake_hands(descriptor_));
    if (progress == Progress::kDone) return {};
    if (is_cancelled()) return stream_error(ECANCELED);
    if (has_passed(deadline)) return Status::io_error(std::string(kHandshakeTooSlow));
    const short events = progress == Progress::kWantsInput ? POLLIN : POLLOUT;
    static_cast<void>(wait(events, Timeout(kConnectPollMs)).ok());
  }
}

Result<std::size_t> Stream::try_read(std::span<char> buffer) {
  if (kHasTls && session_ != nullptr) {
    ASHLAR_TRY_ASSIGN(const Socket::Received received, session_->read(descriptor_, buffer));
    if (!received.has_ended) return received.bytes;
  } else if (const ssize_t bytes = ::recv(descriptor_, buffer.data(), buffer.size(), MSG_DONTWAIT);
             bytes != 0) {
    return transferred(bytes);
  }
  return Status::io_error("the connection was closed");
}

Result<std::size_t> Stream::try_write(std::string_view bytes) const {
  if (kHasTls && session_ != nullptr) return session_->write(descriptor_, bytes, false);
  return transferred(::send(descriptor_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL));
}

Result<std::size_t> Stream::read(std::span<char> buffer, Timeout timeout) {
  while (true) {
    ASHLAR_TRY_ASSIGN(const std::size_t bytes, try_read(buffer));
    if (bytes > 0) return bytes;
    ASHLAR_TRY(wait(POLLIN, timeout));
  }
}

Status Stream::write(std::string_view bytes, Timeout timeout) {
  while (!bytes.empty()) {
    ASHLAR_TRY_ASSIGN(const std::size_t sent, try_write(bytes));
    bytes.remove_prefix(sent);
    if (sent == 0) ASHLAR_TRY(wait(POLLOUT, timeout));
  }
  return {};
}

std::size_t Stream::write_some(std::string_view bytes) const {
  return try_write(bytes).value_or(0);
}

bool Stream::has_input(Timeout timeout) const {
  if (!kHasTls || session_ == nullptr) return wait(POLLIN, timeout).ok();
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  // A readable socket may hold only a part of a record, or a message of TLS itself.
  for (Timeout left = timeout; session_->has_pending() || wait(POLLIN, left).ok();) {
    if (session_->has_input(descriptor_)) return true;
    if (timeout == kNoTimeout) continue;
    left = std::chrono::ceil<Timeout>(deadline - std::chrono::steady_clock::now());
    if (left.count() <= 0) break;
  }
  return false;
}

void Stream::fail_unless_acknowledged_within(Timeout timeout) const {
  const auto milliseconds = static_cast<unsigned>(timeout.count());
  ::setsockopt(descriptor_, IPPROTO_TCP, TCP_USER_TIMEOUT, &milliseconds, sizeof(milliseconds));
}

Result<int> Stream::duplicate() const {
  const int descriptor = ::fcntl(descriptor_, F_DUPFD_CLOEXEC, 0);
  if (descriptor < 0) return stream_error(errno);
  return descriptor;
}

// NOLINTNEXTLINE(readability-make-member-function-const): it changes the connection
void Stream::shut_down() {
  ::shutdown(descriptor_, SHUT_RDWR);
}

}  // namespace ashlar::net
