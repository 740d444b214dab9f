// The loop that follows a cluster's redirections and repeats what was not executed.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "client/connection.h"

namespace ashlar::client {

// A MOVED or ASK reply.
struct Redirection {
  // Null for any other reply. The host is empty if it is that of the node that replied.
  static std::optional<Redirection> of(const Reply& reply);

  int slot = 0;
  net::Address address;
  bool is_ask = false;
};

// Null if the address is malformed. An empty host stays empty.
std::optional<net::Address> announced_address(std::string_view host, std::string_view port);

// Whether the reply is a redirection, TRYAGAIN or CLUSTERDOWN, none of which executes anything.
bool is_worth_retrying(const Reply& reply);

// Numbered requests, and the way to the nodes that run them. An implementation numbers its nodes,
// and decides how they are found and logged in to. kIoError means that a node cannot be reached;
// any other failure ends dispatch().
class Exchange {
 public:
  using NodeNumber = std::size_t;
  struct Attempt {
    std::size_t request = 0;
    bool asks = false;  // ASKING must precede the request
  };

  virtual ~Exchange() = default;

  // Where a request goes unless it was redirected.
  virtual NodeNumber node_for(std::size_t request) = 0;
  // Nullopt refuses the redirection, which is then the request's reply.
  virtual std::optional<NodeNumber> follow(const Redirection& redirection, NodeNumber from) = 0;
  // A failure promises that nothing was sent.
  virtual Status send(NodeNumber node, std::span<const Attempt> attempts) = 0;
  // Called for each sent attempt, in order.
  virtual Result<Reply> receive(NodeNumber node, const Attempt& attempt) = 0;
  // Whether the request may run twice, as a read may.
  virtual bool is_repeatable(std::size_t request) const = 0;
  // Called after each pause, to learn the present owners. Any failure ends dispatch().
  virtual Status refresh(int retries, Timeout waited) = 0;
};

struct RetryPolicy {
  // No round begins later than this. 0 allows only the first round.
  Timeout timeout{0};
  // Whether the first round counts towards the timeout.
  bool times_first_round = false;
  Timeout pause{50};
  // A redirection or two are normal. More mean that the nodes disagree, as during an election.
  int retries_without_pause = 2;
  // Whether TRYAGAIN and CLUSTERDOWN are retried too.
  bool waits_for_leader = true;
};

// Runs the requests 0 to `count` - 1 in rounds. A round sends to all nodes before it waits for any.
// A request's outcome is its last reply, or the kIoError of its last node.
//
// [CLIENT-1] A request that is not repeatable is never sent again once it may have been executed.
//            Its reply is then the error UNCERTAIN.
Result<std::vector<Result<Reply>>> dispatch(Exchange& exchange, std::size_t count,
                                            const RetryPolicy& policy);

}  // namespace ashlar::client
