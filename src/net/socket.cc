#include "net/socket.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <asio/generic/stream_protocol.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <cerrno>
#include <chrono>
#include <deque>
#include <functional>
#include <tuple>
#include <utility>

#include "net/listener.h"
#include "net/stream.h"
#include "net/tls_session.h"

namespace ashlar::net {
namespace {

constexpr auto kReadable = asio::socket_base::wait_read;
constexpr auto kWritable = asio::socket_base::wait_write;

// A step of a handshake can take milliseconds of CPU time. In each turn of its loop, the waiting
// steps get as much time as the other callbacks have just had, and at least one of them runs. So a
// burst of handshakes does not stall established clients, and busy clients do not starve it.
class HandshakeQueue final : public asio::execution_context::service {
 public:
  static inline asio::execution_context::id id;  // for asio::use_service()

  explicit HandshakeQueue(asio::io_context& context) : service(context), context_(context) {}

  void add(std::function<void()> step) {
    steps_.push_back(std::move(step));
    if (steps_.size() == 1) post_turn();
  }

 private:
  using Clock = std::chrono::steady_clock;

  void shutdown() override { steps_.clear(); }

  void post_turn() {
    asio::post(context_, [this, posted = Clock::now()] { run_for(Clock::now() - posted); });
  }

  void run_for(Clock::duration share) {
    const Clock::time_point end = Clock::now() + share;
    do {
      steps_.front()();
      steps_.pop_front();
    } while (!steps_.empty() && Clock::now() < end);
    if (!steps_.empty()) post_turn();
  }

  asio::io_context& context_;
  std::deque<std::function<void()>> steps_;  // a turn is posted or running unless it is empty
};

}  // namespace

// Shared with the callbacks of the handshake, which may outlive the Socket.
struct Socket::State : std::enable_shared_from_this<State> {
  struct Handshake {
    const TlsContext& context;
    std::string address;
    // The user's waits queue on it, and begin when it is cancelled.
    asio::steady_timer deadline;
    bool has_failed = false;
  };

  State(EventLoop& owner, int descriptor) : loop(owner), socket(owner.context().get_executor()) {
    std::error_code error;
    std::ignore = socket.assign(asio::generic::stream_protocol(AF_UNSPEC, 0), descriptor, error);
    if (error) ::close(descriptor);
  }

  int descriptor() { return socket.native_handle(); }
  void wait(asio::socket_base::wait_type type, std::shared_ptr<SocketEvents> events);
  void begin_handshake(const TlsContext& context);
  void continue_handshake_when(asio::socket_base::wait_type type);
  void continue_handshake();
  void fail_handshake(std::string_view reason);
  void close();

  EventLoop& loop;
  // Naming the executor saves an indirect call and an allocation in each operation.
  asio::basic_stream_socket<asio::generic::stream_protocol, asio::io_context::executor_type> socket;
  std::shared_ptr<TlsSession> session;   // null without TLS
  std::unique_ptr<Handshake> handshake;  // until it is done, or the socket is closed
  bool has_received = false;             // without TLS
};

void Socket::State::wait(asio::socket_base::wait_type type, std::shared_ptr<SocketEvents> events) {
  if (handshake != nullptr) {
    return handshake->deadline.async_wait(
        [self = shared_from_this(), type, events = std::move(events)](const std::error_code&) {
          self->wait(type, events);
        });
  }
  if (session != nullptr && type == kReadable && session->has_pending()) {
    return asio::post(socket.get_executor(),
                      [self = shared_from_this(), events = std::move(events)] {
                        self->socket.is_open() ? events->on_readable() : events->on_failure();
                      });
  }
  socket.async_wait(type, [type, events = std::move(events)](const std::error_code& error) {
    if (error) return events->on_failure();
    type == kReadable ? events->on_readable() : events->on_writable();
  });
}

void Socket::State::begin_handshake(const TlsContext& context) {
  handshake = std::make_unique<Handshake>(Handshake{
      context, peer_address(descriptor()), asio::steady_timer(loop.context(), kHandshakeTime)});
  handshake->deadline.async_wait([self = shared_from_this()](const std::error_code&) {
    if (self->handshake == nullptr) return;
    if (!self->handshake->has_failed) self->fail_handshake(kHandshakeTooSlow);
    self->close();
  });
  continue_handshake_when(kReadable);
}

void Socket::State::continue_handshake_when(asio::socket_base::wait_type type) {
  socket.async_wait(type, [self = shared_from_this()](const std::error_code& error) {
    if (error) return self->close();
    asio::use_service<HandshakeQueue>(self->loop.context()).add([self] {
      self->continue_handshake();
    });
  });
}

void Socket::State::continue_handshake() {
  using Progress = TlsSession::Progress;
  if (handshake == nullptr) return;
  if (handshake->has_failed) {
    return discard_input(descriptor()) ? continue_handshake_when(kReadable) : close();
  }
  const Result<Progress> progress = session->shake_hands(descriptor());
  if (!progress.ok()) {
    fail_handshake(progress.status().message());
    return continue_handshake_when(kReadable);
  }
  if (*progress == Progress::kDone) return handshake.reset();
  continue_handshake_when(*progress == Progress::kWantsOutput ? kWritable : kReadable);
}

void Socket::State::fail_handshake(std::string_view reason) {
  handshake->has_failed = true;
  session->report(handshake->context, reason, handshake->address);
  ::shutdown(descriptor(), SHUT_WR);
  loop.post_after(kRefusalTime, [self = shared_from_this()] { self->close(); });
}

void Socket::State::close() {
  std::error_code ignored;
  std::ignore = socket.close(ignored);
  handshake.reset();
  session.reset();
}

Socket::Socket(EventLoop& loop, int descriptor, const TlsContext* tls, std::string_view refusal)
    : state_(std::make_shared<State>(loop, descriptor)) {
  if (tls == nullptr) return;
  state_->session = TlsSession::accept(*tls, refusal, false);
  state_->begin_handshake(*tls);
}

Socket::Socket(EventLoop& loop, int descriptor, std::shared_ptr<TlsSession> session)
    : state_(std::make_shared<State>(loop, descriptor)) {
  state_->session = std::move(session);
}

Socket::~Socket() {
  close();
}

void Socket::wait_until_readable(std::shared_ptr<SocketEvents> events) {
  state_->wait(kReadable, std::move(events));
}

void Socket::wait_until_writable(std::shared_ptr<SocketEvents> events) {
  state_->wait(kWritable, std::move(events));
}

std::optional<Socket::Received> Socket::read(std::span<char> buffer) {
  State& state = *state_;
  if (state.session != nullptr) {
    if (state.handshake != nullptr) return Received{};
    const Result<Received> received = state.session->read(state.descriptor(), buffer);
    return received.ok() ? std::optional(*received) : std::nullopt;
  }
  const ssize_t bytes = ::recv(state.descriptor(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (bytes < 0)
    return errno == EAGAIN || errno == EINTR ? std::optional(Received{}) : std::nullopt;
  const auto size = static_cast<std::size_t>(bytes);
  if (!std::exchange(state.has_received, true) && begins_handshake({buffer.data(), size})) {
    write("-ERR this port does not use TLS\r\n");
    return Received{.has_ended = true, .was_tls = true};
  }
  return Received{size, size == 0};
}

std::optional<std::size_t> Socket::write(std::string_view bytes, bool has_more) {
  State& state = *state_;
  if (state.session != nullptr) {
    if (state.handshake != nullptr) return 0;
    const Result<std::size_t> written = state.session->write(state.descriptor(), bytes, has_more);
    return written.ok() ? std::optional(*written) : std::nullopt;
  }
  const int flags = MSG_DONTWAIT | MSG_NOSIGNAL | (has_more ? MSG_MORE : 0);
  const ssize_t sent = ::send(state.descriptor(), bytes.data(), bytes.size(), flags);
  if (sent >= 0) return static_cast<std::size_t>(sent);
  if (errno == EAGAIN || errno == EINTR) return 0;
  return std::nullopt;
}

void Socket::end_output() {
  if (state_->session != nullptr) state_->session->end_output(state_->descriptor());
  ::shutdown(state_->descriptor(), SHUT_WR);
}

void Socket::close() {
  if (state_->session != nullptr) state_->session->end_output(state_->descriptor());
  state_->close();
}

Result<std::unique_ptr<Stream>> Socket::share() const {
  const int descriptor = ::fcntl(state_->descriptor(), F_DUPFD_CLOEXEC, 0);
  if (descriptor < 0) return Status::io_error("the server has no file descriptor left");
  return std::make_unique<Stream>(descriptor, state_->session);
}

void Socket::release() {
  state_->close();
}

}  // namespace ashlar::net
