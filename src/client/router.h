// Sends commands to a server, or to the nodes of a cluster that own their keys.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/dispatch.h"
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
  // If not empty, the ASH.SHARD command that chooses the shard for this request alone.
  Words shard_choice{};
};

// It reconnects as needed, so a pipeline must leave no state in a connection.
//
// In a cluster it follows MOVED and ASK, and for up to `patience` repeats what met TRYAGAIN,
// CLUSTERDOWN or an unreachable node. A request that is not repeatable is never sent again once it
// may have been executed: its reply is then the error UNCERTAIN. Failures are those of Connection.
//
// Threads: one at a time.
class Router {
 public:
  static constexpr std::chrono::seconds kPatience{20};

  // Other nodes get the URL's user and password. They are dialled with TLS if the URL says so, or
  // if it names a Unix socket and `options` has TLS.
  static Result<std::unique_ptr<Router>> open(const Url& url, const ConnectionOptions& options,
                                              Timeout patience = kPatience);

  bool is_cluster() const { return is_cluster_; }
  // Connection::avoid_address() for the URL's server.
  void avoid_server();
  // Chooses among the URL's addresses again, and returns whether one of them is a primary.
  bool find_primary();

  Result<Reply> call(const Request& request);
  // The replies are in the order of the requests. So is their execution, except in a cluster: a
  // pipeline there must not have two requests whose order matters.
  Result<std::vector<Reply>> pipeline(std::span<const Request> requests);

  // A connection for the caller alone, as for a transaction, to the node on which `probe` is
  // answered without a redirection.
  Result<std::unique_ptr<Connection>> connect_for(const Request& probe);
  // The same without a probe, to the last known owner of a slot, or with -1 to any node.
  Result<std::unique_ptr<Connection>> take_connection(int slot);
  // Keeps such a connection, which has no state left, for the next caller that needs its node.
  void give_back(std::unique_ptr<Connection> connection);

 private:
  struct Node {
    Url url;
    std::unique_ptr<Connection> connection;
    std::unique_ptr<Connection> spare{};
  };
  using NodeNumber = Exchange::NodeNumber;
  class Pipeline;

  static constexpr NodeNumber kSeed = 0;  // the URL's server

  Router(const Url& url, ConnectionOptions options);

  NodeNumber node_at(net::Address address, NodeNumber referrer);
  NodeNumber owner_of(int slot) const;
  Result<Connection*> connect(NodeNumber number);
  Status learn_slots_from(NodeNumber node);
  void learn_slots(std::size_t turn);

  const ConnectionOptions options_;
  Timeout patience_{0};
  std::deque<Node> nodes_;
  NodeNumber home_ = kSeed;                        // for requests without a known owner
  std::vector<std::optional<NodeNumber>> owners_;  // by slot
  bool is_cluster_ = false;
};

}  // namespace ashlar::client
