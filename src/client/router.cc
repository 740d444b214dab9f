#include "client/router.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/try.h"
#include "base/wait_limit.h"

namespace ashlar::client {
namespace {

// So that an unreachable node leaves time for the others.
constexpr Timeout kNodeConnectTimeout{3000};

bool is_slot(int64_t number) {
  return number >= 0 && number < redis::kHashSlots;
}

bool is_reusable(const Connection* connection) {
  return connection != nullptr && connection->is_usable() && !connection->is_outdated();
}

void send_request(const Request& request, bool asks, Connection* connection) {
  const bool is_multi = !request.followers.empty();
  if (!request.shard_choice.empty()) connection->send(request.shard_choice);
  if (asks) connection->send(Words{"ASKING"});
  if (is_multi) connection->send(Words{"MULTI"});
  connection->send(request.words);
  for (const Words& words : request.followers) connection->send(words);
  if (is_multi) connection->send(Words{"EXEC"});
  if (!request.shard_choice.empty()) connection->send(Words{"ASH.SHARD", "NONE"});
}

// The first error, or else the last reply.
Result<Reply> receive_reply(const Request& request, bool asks, Connection* connection) {
  Reply asking;
  if (asks) {
    ASHLAR_TRY_ASSIGN(asking, connection->receive());
  }
  ASHLAR_TRY_ASSIGN(Reply reply, connection->receive(request.is_slow));
  for (std::size_t i = 0; !request.followers.empty() && i < request.followers.size() + 2; ++i) {
    ASHLAR_TRY_ASSIGN(Reply next, connection->receive(request.is_slow));
    if (!is_error(reply)) reply = std::move(next);
  }
  // Without ASKING, two nodes would redirect the request to each other until the timeout.
  if (is_error(asking) && Redirection::of(reply)) return asking;
  return reply;
}

Result<Reply> receive_from_shard(const Request& request, bool asks, Connection* connection) {
  if (request.shard_choice.empty()) return receive_reply(request, asks, connection);
  ASHLAR_TRY_ASSIGN(Reply chosen, connection->receive());
  ASHLAR_TRY_ASSIGN(Reply reply, receive_reply(request, asks, connection));
  ASHLAR_TRY(connection->receive().status());
  return std::move(is_error(chosen) ? chosen : reply);
}

}  // namespace

// The requests of one pipeline(), numbered in the order in which they are sent.
class Router::Pipeline final : public Exchange {
 public:
  Pipeline(Router& router, std::span<const Request> requests)
      : router_(router), requests_(requests), positions_(requests.size()) {
    std::iota(positions_.begin(), positions_.end(), 0);
    if (!router.is_cluster_) return;
    // A node commits consecutive writes to one shard together.
    std::ranges::stable_sort(positions_, {}, [&](std::size_t at) { return requests[at].slot; });
  }

  std::size_t position_of(std::size_t request) const { return positions_[request]; }

  NodeNumber node_for(std::size_t request) override {
    return router_.owner_of(request_at(request).slot);
  }

  std::optional<NodeNumber> follow(const Redirection& to, NodeNumber from) override {
    if (!router_.is_cluster_) return std::nullopt;
    const NodeNumber node = router_.node_at(to.address, from);
    if (!to.is_ask) router_.owners_[static_cast<std::size_t>(to.slot)] = node;
    return node;
  }

  Status send(NodeNumber node, std::span<const Attempt> attempts) override {
    ASHLAR_TRY_ASSIGN(Connection* const connection, router_.connect(node));
    for (const Attempt& each : attempts)
      send_request(request_at(each.request), each.asks, connection);
    (void)connection->flush();  // receive() meets the failure
    return {};
  }

  Result<Reply> receive(NodeNumber node, const Attempt& attempt) override {
    return receive_from_shard(request_at(attempt.request), attempt.asks,
                              router_.nodes_[node].connection.get());
  }

  bool is_repeatable(std::size_t request) const override {
    return request_at(request).is_repeatable;
  }

  Status refresh(int retries, Timeout waited) override {
    if (router_.options_.is_cancelled(waited) || CallScope::is_interrupted())
      return Status::aborted("cancelled");
    router_.learn_slots(static_cast<std::size_t>(retries));
    return {};
  }

 private:
  const Request& request_at(std::size_t number) const { return requests_[positions_[number]]; }

  Router& router_;
  const std::span<const Request> requests_;
  std::vector<std::size_t> positions_;
};

Router::Router(const Url& url, ConnectionOptions options) : options_(std::move(options)) {
  nodes_.push_back({url, nullptr});
}

Result<std::unique_ptr<Router>> Router::open(const Url& url, const ConnectionOptions& options,
                                             Timeout patience) {
  std::unique_ptr<Router> router(new Router(url, options));
  ASHLAR_TRY_ASSIGN(const Connection* const seed, router->connect(kSeed));
  router->is_cluster_ = seed->is_cluster();
  if (!router->is_cluster_) return router;
  router->patience_ = patience;
  // In a cluster, a node's number must always stand for the same address.
  Url& first = router->nodes_[kSeed].url;
  first.address = seed->address();
  first.fallbacks.clear();
  ASHLAR_TRY(router->learn_slots_from(kSeed));
  return router;
}

Router::NodeNumber Router::node_at(net::Address address, NodeNumber referrer) {
  if (address.host.empty()) address.host = nodes_[referrer].url.address.host;
  for (NodeNumber node = 0; node < nodes_.size(); ++node) {
    if (nodes_[node].url.address == address) return node;
  }
  Url url = nodes_[kSeed].url;
  url.uses_tls = url.uses_tls || (!url.socket_path.empty() && options_.tls != nullptr);
  url.socket_path.clear();
  url.address = std::move(address);
  nodes_.push_back({std::move(url), nullptr});
  return nodes_.size() - 1;
}

Router::NodeNumber Router::owner_of(int slot) const {
  return is_cluster_ && slot >= 0 ? owners_[static_cast<std::size_t>(slot)].value_or(home_) : home_;
}

Result<Connection*> Router::connect(NodeNumber number) {
  Node& node = nodes_[number];
  if (is_reusable(node.connection.get())) return node.connection.get();
  node.connection.reset();
  node.spare.reset();
  ConnectionOptions options = options_;
  if (is_cluster_) {
    const Timeout share = std::clamp(WaitLimit::left() / 2, Timeout(1), kNodeConnectTimeout);
    options.connect_timeout = std::min(options.connect_timeout, share);
  }
  ASHLAR_TRY_ASSIGN(node.connection, Connection::open(node.url, options));
  return node.connection.get();
}

// If the node refuses, the slots are learned from redirections.
Status Router::learn_slots_from(NodeNumber node) {
  // A new login has a short timeout, which a node that has stopped answering does not meet.
  if (!owners_.empty()) nodes_[node].connection.reset();
  ASHLAR_TRY_ASSIGN(Connection* const connection, connect(node));
  ASHLAR_TRY_ASSIGN(const Reply reply, connection->call({"CLUSTER", "SLOTS"}));
  owners_.assign(redis::kHashSlots, std::nullopt);
  for (const Reply& range : reply.items) {
    const std::vector<Reply>& row = range.items;
    if (row.size() < 3 || !is_slot(row[0].number) || !is_slot(row[1].number)) continue;
    // The master comes first. Its replicas are noted as further nodes to ask.
    for (std::size_t at = 2; at < row.size() && row[at].items.size() >= 2; ++at) {
      const std::vector<Reply>& place = row[at].items;
      const auto address = announced_address(place[0].text, std::to_string(place[1].number));
      if (!address) continue;
      const NodeNumber listed = node_at(*address, node);
      for (int64_t slot = row[0].number; at == 2 && slot <= row[1].number; ++slot) {
        owners_[static_cast<std::size_t>(slot)] = listed;
      }
    }
  }
  home_ = node;
  return {};
}

// Each `turn` asks another node first, since one may be cut off from the rest.
void Router::learn_slots(std::size_t turn) {
  for (std::size_t asked = 0; asked < nodes_.size(); ++asked) {
    if (!learn_slots_from((turn + asked) % nodes_.size()).is(StatusCode::kIoError)) return;
  }
}

Result<std::vector<Reply>> Router::pipeline(std::span<const Request> requests) {
  Pipeline exchange(*this, requests);
  const RetryPolicy policy{.timeout = patience_};
  ASHLAR_TRY_ASSIGN(auto outcomes, dispatch(exchange, requests.size(), policy));
  std::vector<Reply> replies(requests.size());
  for (std::size_t request = 0; request < requests.size(); ++request) {
    ASHLAR_TRY_ASSIGN(replies[exchange.position_of(request)], std::move(outcomes[request]));
  }
  return replies;
}

Result<Reply> Router::call(const Request& request) {
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, pipeline({&request, 1}));
  return std::move(replies.front());
}

Result<std::unique_ptr<Connection>> Router::connect_for(const Request& probe) {
  if (is_cluster_) ASHLAR_TRY(call(probe).status());
  return take_connection(probe.slot);
}

Result<std::unique_ptr<Connection>> Router::take_connection(int slot) {
  Node& node = nodes_[owner_of(slot)];
  if (is_reusable(node.spare.get())) return std::move(node.spare);
  return Connection::open(node.url, options_);
}

void Router::give_back(std::unique_ptr<Connection> connection) {
  const auto node = std::ranges::find_if(
      nodes_, [&](const Node& each) { return each.url.address == connection->address(); });
  if (node != nodes_.end()) node->spare = std::move(connection);
}

void Router::avoid_server() {
  if (const Connection* const seed = nodes_[kSeed].connection.get()) seed->avoid_address();
}

bool Router::find_primary() {
  if (is_cluster_) return false;
  nodes_[kSeed].connection.reset();
  const Result<Connection*> chosen = connect(kSeed);
  return chosen.ok() && !(*chosen)->is_replica();
}

}  // namespace ashlar::client
