#include "cluster/link/peer_listener.h"

#include <pthread.h>

#include <exception>
#include <utility>

#include "base/try.h"
#include "server/state/client_registry.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMostUnproved = 64;
constexpr uint64_t kRefusalLogIntervalNs = 1'000'000'000;

// In the form that a node without TLS can read, and then logs.
std::string refusal_of_plain_node() {
  std::string bytes;
  replication::ChannelWriter channel([&](std::string_view part) {
    bytes.append(part);
    return Status();
  });
  return channel.send_error(Status::io_error("this port requires TLS")).ok() ? bytes : "";
}

}  // namespace

PeerListener::PeerListener(std::string secret, const net::TlsContext* tls, redis::Log log,
                           Serve serve)
    : secret_(std::move(secret)), tls_(tls), log_(std::move(log)), serve_(std::move(serve)) {}

PeerListener::~PeerListener() {
  loop_.stop();
  if (thread_.joinable()) thread_.join();
  listeners_.clear();
  for (const Connection& connection : connections_) {
    if (const auto stream = connection.stream.lock()) stream->shut_down();
  }
  for (Connection& connection : connections_) connection.thread.join();
}

Status PeerListener::listen(const std::vector<std::string>& hosts, uint16_t port) {
  for (const std::string& host : hosts) {
    ASHLAR_TRY_ASSIGN(auto listener, net::Listener::on_tcp(loop_, host, port));
    listener->start([this](net::Accepted accepted) { accept(std::move(accepted)); });
    listeners_.push_back(std::move(listener));
  }
  thread_ = std::thread([this] { loop_.run(); });
  return {};
}

void PeerListener::accept(net::Accepted accepted) {
  auto peer = std::make_shared<Peer>(std::make_unique<net::Stream>(accepted.descriptor));
  std::erase_if(connections_, [](Connection& connection) {
    if (connection.has_ended) connection.thread.join();
    return !connection.thread.joinable();
  });
  std::size_t unproved = 0;
  for (auto newer = connections_.rbegin(); newer != connections_.rend(); ++newer) {
    if (newer->is_proved || ++unproved < kMostUnproved) continue;
    if (const auto stream = newer->stream.lock()) stream->shut_down();
  }
  Connection& connection = connections_.emplace_back();
  connection.stream = peer->stream;
  try {
    connection.thread = std::thread(
        [this, &connection, peer = std::move(peer), from = std::move(accepted)]() mutable {
          run(*peer, from, &connection);
          peer.reset();
          connection.has_ended = true;
        });
  } catch (const std::system_error&) {
    connections_.pop_back();  // the caller tries again
  }
}

void PeerListener::run(Peer& peer, const net::Accepted& from, Connection* connection) {
  pthread_setname_np(pthread_self(), "ashlar-peer-in");
  Status ended;
  try {
    // The context logs a failure.
    if (tls_ != nullptr && !peer.stream->accept_server(*tls_, refusal_of_plain_node()).ok()) return;
    const Result<Hello> hello = peer.greet(secret_);
    connection->is_proved = hello.ok();
    ended = hello.ok() ? serve_(peer, *hello, from) : hello.status();
  } catch (const std::exception& error) {
    ended = Status::out_of_memory(error.what());
  }
  if (ended.ok() || ended.is(StatusCode::kIoError)) return;
  // What is not a node gets no answer.
  if (connection->is_proved || ended.is(StatusCode::kInvalidArgument)) {
    static_cast<void>(peer.out.send_error(ended).ok());
  }
  const uint64_t now_ns = redis::steady_ns();
  if (ended.is(StatusCode::kBusy) || now_ns - last_logged_ns_ < kRefusalLogIntervalNs) return;
  last_logged_ns_ = now_ns;
  log_(LogLevel::kWarning, "cluster connection refused",
       {{"address", from.address}, {"reason", std::string(ended.message())}});
}

}  // namespace ashlar::cluster
