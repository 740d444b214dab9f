// Sends commands to a server, or to the nodes of a cluster that own their keys.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/connection.h"
#include "resp/hash_slot.h"

namespace ashlar::client {

struct Request {
  Words words;
  // redis::hash_slot() of its keys, which saves a redirection; -1 if it has none or it is unknown.
  int slot = -1;
  // Whether it may be sent again if the connection breaks before its reply, as a read may.
  bool is_repeatable = false;
  // Whether its reply may take any time.
  bool is_slow = false;
  // If there are any, they run with `words` between MULTI and EXEC. The reply is that of EXEC, or
  // the first error before it.
  std::vector<Words> followers{};
};

// A MOVED or ASK reply.
struct Redirection {
  // Null for any other reply. The host is empty if it is that of the node that replied.
  static std::optional<Redirection> of(const Reply& reply);

  int slot = 0;
  net::Address address;
  bool is_ask = false;
};

// Whether the reply is a redirection, TRYAGAIN or CLUSTERDOWN, none of which executes anything.
bool is_worth_retrying(const Reply& reply);

// It reconnects as needed, so a pipeline must leave no state in a connection.
//
// In a cluster it follows MOVED and ASK, and for up to kPatience repeats what met TRYAGAIN,
// CLUSTERDOWN or an unreachable node. A request that is not repeatable is never sent again once it
// may have been executed: its reply is then the error UNCERTAIN. Failures are those of Connection.
//
// Threads: one at a time.
class Router {
 public:
  static constexpr std::chrono::seconds kPatience{20};

  // Other nodes get the URL's user and password. They are dialled with TLS if the URL says so, or
  // if it names a Unix socket and `options` has TLS.
  static Result<std::unique_ptr<Router>> open(const Url& url, const ConnectionOptions& options);

  bool is_cluster() const { return is_cluster_; }
  // The nodes that own slots, as last learned; only the URL's server if it is no cluster.
  std::vector<Url> masters() const;

  Result<Reply> call(const Request& request);
  // The replies are in the order of the requests. So is their execution, except in a cluster: a
  // pipeline there must not have two requests whose order matters.
  Result<std::vector<Reply>> pipeline(std::span<const Request> requests);

  // A new connection for the caller alone, as for a transaction, to the node on which `probe` is
  // answered without a redirection.
  Result<std::unique_ptr<Connection>> connect_for(const Request& probe);

 private:
  struct Node {
    Url url;
    std::unique_ptr<Connection> connection;
  };
  // A request without its final reply.
  struct Pending {
    std::size_t number = 0;
    Node* node = nullptr;  // where a redirection has sent it
    bool asks = false;
  };
  struct Round;

  Router(const Url& url, ConnectionOptions options);

  Node* node_at(net::Address address, const Node& referrer);
  Node* node_for(int slot) const;
  Status connect(Node* node);
  Status learn_slots_from(Node* node);
  void learn_slots(std::size_t turn);
  Status run_round(Round* round);
  Status collect(Node* node, std::span<const Pending> sent, Round* round);
  void take_reply(Node* node, Pending pending, Reply reply, Round* round);

  const ConnectionOptions options_;
  Node seed_;
  std::map<net::Address, Node> nodes_;
  Node* home_ = &seed_;        // for requests without a known owner
  std::vector<Node*> owners_;  // by slot; null if unknown
  bool is_cluster_ = false;
};

}  // namespace ashlar::client
