#include "net/listener.h"

#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <asio/basic_socket_acceptor.hpp>
#include <asio/generic/stream_protocol.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/ip/v6_only.hpp>
#include <asio/local/stream_protocol.hpp>
#include <cerrno>
#include <tuple>
#include <utility>

#include "base/try.h"

namespace ashlar::net {
namespace {

using AnyProtocol = asio::generic::stream_protocol;
using AnyAcceptor = asio::basic_socket_acceptor<AnyProtocol>;

constexpr std::chrono::milliseconds kAcceptRetry{50};
// Accepted in one turn, so that established connections are served in between.
constexpr int kAcceptsPerTurn = 64;
// Of silence, before the kernel probes whether the peer is still there.
constexpr int kKeepAliveSeconds = 300;
constexpr mode_t kSocketFileMode = 0660;

Status listen_on(AnyAcceptor& acceptor, const AnyProtocol::endpoint& endpoint,
                 const std::string& name) {
  try {
    acceptor.open(endpoint.protocol());
    acceptor.set_option(asio::socket_base::reuse_address(true));
    if (endpoint.protocol().family() == AF_INET6) acceptor.set_option(asio::ip::v6_only(true));
    acceptor.bind(endpoint);
    if (endpoint.protocol().family() == AF_UNIX) ::chmod(name.c_str(), kSocketFileMode);
    acceptor.listen();
    acceptor.non_blocking(true);
    return {};
  } catch (const std::system_error& error) {
    return {error.code() == asio::error::address_in_use ? StatusCode::kBusy : StatusCode::kIoError,
            "cannot listen on " + name + ": " + error.code().message()};
  }
}

// `query` is getsockname or getpeername.
template <typename Query>
asio::ip::tcp::endpoint endpoint_of(int descriptor, Query query) {
  asio::ip::tcp::endpoint endpoint;
  auto size = static_cast<socklen_t>(endpoint.capacity());
  return query(descriptor, endpoint.data(), &size) == 0 ? endpoint : asio::ip::tcp::endpoint();
}

std::string address_text(const asio::ip::tcp::endpoint& endpoint) {
  const std::string host = endpoint.address().to_string();
  return (endpoint.address().is_v6() ? "[" + host + "]" : host) + ":" +
         std::to_string(endpoint.port());
}

// These options only tune the connection, so failures are ignored.
void tune_tcp(int descriptor) {
  const auto set = [&](int level, int option, int value) {
    ::setsockopt(descriptor, level, option, &value, sizeof(value));
  };
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, kKeepAliveSeconds);
}

bool is_stale_socket(EventLoop& loop, const std::string& path) {
  struct stat file{};
  if (::lstat(path.c_str(), &file) != 0 || !S_ISSOCK(file.st_mode)) return false;
  asio::local::stream_protocol::socket probe(loop.context());
  std::error_code error;
  std::ignore = probe.connect(path, error);
  return error == asio::error::connection_refused;
}

}  // namespace

std::string peer_address(int descriptor) {
  return address_text(endpoint_of(descriptor, ::getpeername));
}

void refuse(const Accepted& connection, std::string_view bytes) {
  ::send(connection.descriptor, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  ::close(connection.descriptor);
}

struct Listener::Acceptor : AnyAcceptor {
  using AnyAcceptor::AnyAcceptor;
};

Listener::Listener(EventLoop& loop)
    : loop_(loop), acceptor_(std::make_unique<Acceptor>(loop.context())) {}

Listener::~Listener() {
  close();
}

Result<std::unique_ptr<Listener>> Listener::on_tcp(EventLoop& loop, const std::string& host,
                                                   uint16_t port) {
  std::error_code error;
  const auto address = asio::ip::make_address(host == "localhost" ? "127.0.0.1" : host, error);
  if (error) return Status::invalid_argument("'" + host + "' is not an IP address");
  const asio::ip::tcp::endpoint endpoint(address, port);
  std::unique_ptr<Listener> listener(new Listener(loop));
  ASHLAR_TRY(listen_on(*listener->acceptor_, endpoint, address_text(endpoint)));
  return listener;
}

Result<std::unique_ptr<Listener>> Listener::on_unix_socket(EventLoop& loop,
                                                           const std::string& path) {
  if (path.size() >= sizeof(sockaddr_un::sun_path)) {
    return Status::invalid_argument("the path of the Unix socket is too long: " + path);
  }
  if (is_stale_socket(loop, path)) ::unlink(path.c_str());
  std::unique_ptr<Listener> listener(new Listener(loop));
  ASHLAR_TRY(listen_on(*listener->acceptor_, asio::local::stream_protocol::endpoint(path), path));
  listener->path_ = path;
  return listener;
}

Result<std::unique_ptr<Listener>> Listener::on_copy_of(EventLoop& loop, int descriptor,
                                                       std::string path) {
  std::unique_ptr<Listener> listener(new Listener(loop));
  listener->path_ = std::move(path);
  const int copy = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  if (copy < 0) return Status::io_error("the server has no file descriptor left");
  std::error_code error;
  std::ignore = listener->acceptor_->assign(AnyProtocol(AF_UNIX, 0), copy, error);
  if (!error) return listener;
  ::close(copy);
  return Status::io_error("cannot listen on " + listener->path_ + ": " + error.message());
}

uint16_t Listener::port() const {
  return endpoint_of(acceptor_->native_handle(), ::getsockname).port();
}

void Listener::start(Receiver receiver) {
  receiver_ = std::move(receiver);
  wait();
}

void Listener::close() {
  std::error_code ignored;
  std::ignore = acceptor_->close(ignored);
  if (!path_.empty()) ::unlink(std::exchange(path_, {}).c_str());
}

void Listener::wait() {
  acceptor_->async_wait(asio::socket_base::wait_read, [this](const std::error_code& error) {
    if (!error) accept_all();
  });
}

void Listener::accept_all() {
  for (int accepted = 0; accepted < kAcceptsPerTurn && acceptor_->is_open(); ++accepted) {
    const int descriptor =
        ::accept4(acceptor_->native_handle(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (descriptor < 0 && errno == EAGAIN) break;
    if (descriptor < 0) return loop_.post_after(kAcceptRetry, [this] { wait(); });
    if (!path_.empty()) {
      receiver_({descriptor, path_ + ":0", path_ + ":0", true});
      continue;
    }
    tune_tcp(descriptor);
    receiver_({descriptor, peer_address(descriptor),
               address_text(endpoint_of(descriptor, ::getsockname)), false});
  }
  wait();
}

}  // namespace ashlar::net
