#include "client/router.h"

#include <algorithm>
#include <set>
#include <thread>
#include <utility>

#include "base/try.h"
#include "resp/numbers.h"

namespace ashlar::client {
namespace {

constexpr Timeout kRetryPause{50};
// A redirection or two are normal. More mean that the nodes disagree, as during an election.
constexpr int kRoundsWithoutPause = 2;
// So that an unreachable node leaves time for the others.
constexpr Timeout kNodeConnectTimeout{3000};

bool is_slot(int64_t number) {
  return number >= 0 && number < redis::kHashSlots;
}

std::optional<net::Address> announced_address(std::string_view host, std::string_view port) {
  Result<net::Address> address = net::Address::make(host.empty() ? "-" : host, port);
  if (!address.ok()) return std::nullopt;
  if (host.empty()) address->host.clear();
  return *std::move(address);
}

Reply uncertain_reply(const Status& cause) {
  Reply reply;
  reply.kind = Reply::Kind::kError;
  reply.text = "UNCERTAIN the write may or may not have taken effect: ";
  reply.text += cause.message();
  return reply;
}

void send_request(const Request& request, bool asks, Connection* connection) {
  const bool is_multi = !request.followers.empty();
  if (asks) connection->send(Words{"ASKING"});
  if (is_multi) connection->send(Words{"MULTI"});
  connection->send(request.words);
  for (const Words& words : request.followers) connection->send(words);
  if (is_multi) connection->send(Words{"EXEC"});
}

Result<Reply> receive_reply(const Request& request, bool asks, Connection* connection) {
  if (asks) ASHLAR_TRY(connection->receive().status());
  ASHLAR_TRY_ASSIGN(Reply reply, connection->receive(request.is_slow));
  for (std::size_t i = 0; !request.followers.empty() && i < request.followers.size() + 2; ++i) {
    ASHLAR_TRY_ASSIGN(Reply next, connection->receive(request.is_slow));
    if (!is_error(reply)) reply = std::move(next);
  }
  return reply;
}

}  // namespace

std::optional<Redirection> Redirection::of(const Reply& reply) {
  const std::string_view code = error_code(reply);
  if (code != "MOVED" && code != "ASK") return std::nullopt;
  const std::string_view text = reply.text;
  const std::size_t blank = text.rfind(' ');
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || blank > colon || blank <= code.size()) return std::nullopt;
  const auto slot = redis::parse_integer(text.substr(code.size() + 1, blank - code.size() - 1));
  std::string_view host = text.substr(blank + 1, colon - blank - 1);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const auto address = announced_address(host, text.substr(colon + 1));
  if (!slot || !is_slot(*slot) || !address) return std::nullopt;
  return Redirection{static_cast<int>(*slot), *address, code == "ASK"};
}

bool is_worth_retrying(const Reply& reply) {
  const std::string_view code = error_code(reply);
  return code == "TRYAGAIN" || code == "CLUSTERDOWN" || Redirection::of(reply);
}

// The state of one pipeline().
struct Router::Round {
  std::span<const Request> requests;
  std::vector<Reply> replies;
  std::vector<Pending> pending;
  Status failure;  // of a node that has left requests pending
};

Router::Router(const Url& url, ConnectionOptions options)
    : options_(std::move(options)), seed_{url, nullptr} {}

Result<std::unique_ptr<Router>> Router::open(const Url& url, const ConnectionOptions& options) {
  std::unique_ptr<Router> router(new Router(url, options));
  ASHLAR_TRY(router->connect(router->home_));
  router->is_cluster_ = router->seed_.connection->is_cluster();
  if (router->is_cluster_) ASHLAR_TRY(router->learn_slots_from(router->home_));
  return router;
}

std::vector<Url> Router::masters() const {
  std::vector<Url> urls;
  std::set<const Node*> seen;
  for (const Node* const node : owners_) {
    if (node != nullptr && seen.insert(node).second) urls.push_back(node->url);
  }
  if (urls.empty()) urls.push_back(seed_.url);
  return urls;
}

Router::Node* Router::node_at(net::Address address, const Node& referrer) {
  if (address.host.empty()) address.host = referrer.url.address.host;
  if (address == seed_.url.address) return &seed_;
  const auto [found, is_new] = nodes_.try_emplace(address);
  if (is_new) {
    Url& url = found->second.url = seed_.url;
    url.uses_tls = url.uses_tls || (!url.socket_path.empty() && options_.tls != nullptr);
    url.socket_path.clear();
    url.address = std::move(address);
  }
  return &found->second;
}

Router::Node* Router::node_for(int slot) const {
  Node* const owner = is_cluster_ && slot >= 0 ? owners_[static_cast<std::size_t>(slot)] : nullptr;
  return owner != nullptr ? owner : home_;
}

Status Router::connect(Node* node) {
  if (node->connection != nullptr && node->connection->is_usable()) return {};
  node->connection.reset();
  ConnectionOptions options = options_;
  if (is_cluster_) options.connect_timeout = std::min(options.connect_timeout, kNodeConnectTimeout);
  ASHLAR_TRY_ASSIGN(node->connection, Connection::open(node->url, options));
  return {};
}

// If the node refuses, the slots are learned from redirections.
Status Router::learn_slots_from(Node* node) {
  // A new login has a short timeout, which a node that has stopped answering does not meet.
  if (!owners_.empty()) node->connection.reset();
  ASHLAR_TRY(connect(node));
  ASHLAR_TRY_ASSIGN(const Reply reply, node->connection->call({"CLUSTER", "SLOTS"}));
  owners_.assign(redis::kHashSlots, nullptr);
  for (const Reply& range : reply.items) {
    const std::vector<Reply>& row = range.items;
    if (row.size() < 3 || !is_slot(row[0].number) || !is_slot(row[1].number)) continue;
    // The master comes first, and so is assigned last.
    for (std::size_t at = row.size() - 1; at >= 2 && row[at].items.size() >= 2; --at) {
      const std::vector<Reply>& place = row[at].items;
      const auto address = announced_address(place[0].text, std::to_string(place[1].number));
      Node* const listed = address ? node_at(*address, *node) : nullptr;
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
  std::vector<Node*> candidates = {&seed_};
  for (auto& [address, node] : nodes_) candidates.push_back(&node);
  const auto first = static_cast<std::ptrdiff_t>(turn % candidates.size());
  std::ranges::rotate(candidates, candidates.begin() + first);
  for (Node* const node : candidates) {
    if (!learn_slots_from(node).is(StatusCode::kIoError)) return;
  }
}

void Router::take_reply(Node* node, Pending pending, Reply reply, Round* round) {
  if (is_cluster_ && is_worth_retrying(reply)) {
    const std::optional<Redirection> to = Redirection::of(reply);
    pending.node = to ? node_at(to->address, *node) : nullptr;
    pending.asks = to && to->is_ask;
    if (to && !to->is_ask) owners_[static_cast<std::size_t>(to->slot)] = pending.node;
    round->pending.push_back(pending);
  }
  round->replies[pending.number] = std::move(reply);
}

Status Router::collect(Node* node, std::span<const Pending> sent, Round* round) {
  for (const Pending& pending : sent) {
    const Request& request = round->requests[pending.number];
    Result<Reply> reply = receive_reply(request, pending.asks, node->connection.get());
    if (reply.ok()) {
      take_reply(node, pending, *std::move(reply), round);
    } else if (!reply.status().is(StatusCode::kIoError)) {
      return reply.status();
    } else if (request.is_repeatable) {
      round->failure = reply.status();
      round->pending.push_back({.number = pending.number});
    } else {
      round->replies[pending.number] = uncertain_reply(reply.status());
    }
  }
  return {};
}

// Sends to all nodes before it waits for any.
Status Router::run_round(Round* round) {
  std::map<Node*, std::vector<Pending>> shares;
  for (const Pending& pending : std::exchange(round->pending, {})) {
    const int slot = round->requests[pending.number].slot;
    shares[pending.node != nullptr ? pending.node : node_for(slot)].push_back(pending);
  }
  Status fatal;
  for (auto& [node, share] : shares) {
    if (Status connected = connect(node); !connected.ok()) {
      for (const Pending& unsent : std::exchange(share, {})) {
        round->pending.push_back({.number = unsent.number});
      }
      (connected.is(StatusCode::kIoError) ? round->failure : fatal) = std::move(connected);
      continue;
    }
    for (const Pending& pending : share) {
      send_request(round->requests[pending.number], pending.asks, node->connection.get());
    }
    (void)node->connection->flush();  // collect() meets the failure
  }
  for (const auto& [node, share] : shares) {
    if (Status collected = collect(node, share, round); !collected.ok())
      fatal = std::move(collected);
  }
  return fatal;
}

Result<std::vector<Reply>> Router::pipeline(std::span<const Request> requests) {
  Round round{requests, std::vector<Reply>(requests.size()), {}, {}};
  for (std::size_t i = 0; i < requests.size(); ++i) round.pending.push_back({.number = i});
  if (is_cluster_) {
    // A node commits consecutive writes to one shard together.
    std::ranges::stable_sort(round.pending, {},
                             [&](const Pending& each) { return requests[each.number].slot; });
  }
  ASHLAR_TRY(run_round(&round));
  const auto begin = std::chrono::steady_clock::now();
  for (int retries = 0; !round.pending.empty(); ++retries) {
    const auto waited = std::chrono::steady_clock::now() - begin;
    if (!is_cluster_ || waited > kPatience) break;
    if (!round.failure.ok() || retries >= kRoundsWithoutPause) {
      if (options_.is_cancelled(std::chrono::duration_cast<Timeout>(waited))) {
        return Status::aborted("cancelled");
      }
      std::this_thread::sleep_for(kRetryPause);
      learn_slots(static_cast<std::size_t>(retries));
    }
    round.failure = {};
    ASHLAR_TRY(run_round(&round));
  }
  ASHLAR_TRY(round.failure);
  return std::move(round.replies);
}

Result<Reply> Router::call(const Request& request) {
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, pipeline({&request, 1}));
  return std::move(replies.front());
}

Result<std::unique_ptr<Connection>> Router::connect_for(const Request& probe) {
  if (is_cluster_) ASHLAR_TRY(call(probe).status());
  return Connection::open(node_for(probe.slot)->url, options_);
}

}  // namespace ashlar::client
