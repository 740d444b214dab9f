#include "net/socket.h"

#include <sys/socket.h>
#include <unistd.h>

#include <asio/generic/stream_protocol.hpp>
#include <asio/io_context.hpp>
#include <cerrno>
#include <tuple>
#include <utility>

namespace ashlar::net {

// Naming the executor saves an indirect call and an allocation in each operation.
struct Socket::Stream
    : asio::basic_stream_socket<asio::generic::stream_protocol, asio::io_context::executor_type> {
  using basic_stream_socket::basic_stream_socket;
};

Socket::Socket(EventLoop& loop, int descriptor)
    : stream_(std::make_unique<Stream>(loop.context().get_executor())) {
  std::error_code error;
  std::ignore = stream_->assign(asio::generic::stream_protocol(AF_UNSPEC, 0), descriptor, error);
  if (error) ::close(descriptor);
}

Socket::~Socket() = default;

void Socket::wait_until_readable(std::shared_ptr<SocketEvents> events) {
  stream_->async_wait(asio::socket_base::wait_read,
                      [events = std::move(events)](const std::error_code& error) {
                        error ? events->on_failure() : events->on_readable();
                      });
}

std::optional<Socket::Received> Socket::read(std::span<char> buffer) {
  const ssize_t bytes =
      ::recv(stream_->native_handle(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (bytes >= 0) return Received{static_cast<std::size_t>(bytes), bytes == 0};
  if (errno == EAGAIN || errno == EINTR) return Received{};
  return std::nullopt;
}

void Socket::wait_until_writable(std::shared_ptr<SocketEvents> events) {
  stream_->async_wait(asio::socket_base::wait_write,
                      [events = std::move(events)](const std::error_code& error) {
                        error ? events->on_failure() : events->on_writable();
                      });
}

std::optional<std::size_t> Socket::write(std::string_view bytes, bool has_more) {
  const int flags = MSG_DONTWAIT | MSG_NOSIGNAL | (has_more ? MSG_MORE : 0);
  const ssize_t sent = ::send(stream_->native_handle(), bytes.data(), bytes.size(), flags);
  if (sent >= 0) return static_cast<std::size_t>(sent);
  if (errno == EAGAIN || errno == EINTR) return 0;
  return std::nullopt;
}

void Socket::end_output() {
  ::shutdown(stream_->native_handle(), SHUT_WR);
}

void Socket::close() {
  std::error_code ignored;
  std::ignore = stream_->close(ignored);
}

}  // namespace ashlar::net
