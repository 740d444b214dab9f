#include "cluster/link/dialer.h"

#include <utility>

#include "base/try.h"

namespace ashlar::cluster {

Dialer::Dialer(std::string secret, const net::TlsContext* tls, const Identity* identity,
               const Directory* directory, Hooks hooks)
    : secret_(std::move(secret)),
      tls_(tls),
      identity_(*identity),
      directory_(*directory),
      hooks_(std::move(hooks)) {}

Result<std::unique_ptr<net::Stream>> Dialer::connect(const net::Address& address) {
  constexpr std::chrono::milliseconds kConnectTimeout{1000};
  const auto is_cancelled = [this] { return is_stopped(); };
  const Result<std::vector<std::string>> resolved = names_.resolve(address.host, is_cancelled);
  Result<std::unique_ptr<net::Stream>> stream = Status::io_error(
      "cannot connect to " + address.to_string() + ": " + std::string(resolved.status().message()));
  for (const std::string& each : resolved.ok() ? *resolved : std::vector<std::string>()) {
    stream = net::Stream::connect(address, kConnectTimeout, is_cancelled, tls_, each.c_str());
    if (stream.ok()) break;
  }
  return stream;
}

Result<Dialer::Connection> Dialer::dial(const net::Address& address, Hello hello) {
  ASHLAR_TRY_ASSIGN(auto stream, connect(address));
  Connection connection{std::make_unique<Peer>(std::move(stream)), {}};
  {
    const Locked lock(mutex_);
    if (is_stopped_) return Status::io_error("the node is stopping");
    std::erase_if(streams_, [](const auto& each) { return each.expired(); });
    streams_.push_back(connection.peer->stream);
  }
  hooks_.complete_hello(&hello);
  ASHLAR_TRY_ASSIGN(connection.answer, connection.peer->call(std::move(hello), secret_));
  return connection;
}

Result<Dialer::Connection> Dialer::dial(NodeId node, Purpose purpose, std::string argument) {
  const auto topology = directory_.topology();
  const NodeView* const view = topology->node(node);
  if (view == nullptr || view->entry.state == NodeState::kRemoved) {
    return Status::not_found("node " + std::to_string(node) + " is unknown");
  }
  Result<Connection> connection = dial(
      view->entry.address,
      {purpose, identity_.cluster, identity_.node, node, identity_.address, std::move(argument)});
  if (connection.status().is(StatusCode::kAborted)) hooks_.on_removed();
  return connection;
}

void Dialer::stop() {
  const Locked lock(mutex_);
  is_stopped_ = true;
  for (const auto& each : streams_) {
    if (const auto stream = each.lock()) stream->shut_down();
  }
}

}  // namespace ashlar::cluster
