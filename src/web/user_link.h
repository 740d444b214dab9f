// Runs one HTTP request's commands as a Redis client of the server.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/dispatch.h"
#include "server/server.h"
#include "web/api_json.h"

namespace ashlar::web {

// kInvalidArgument if the command needs a connection of its own, as SUBSCRIBE does.
Status check_usable_over_http(const redis::CommandTable& table, const CommandLine& command);

// [WEB-5] The admin port has no powers of its own: it logs in as the user, on this node and on any
//         other, and so ACL rules and the throttling of guesses apply.
//
// Errors:  kAborted if cancelled, kTooLarge for replies over the limit, kInvalidArgument if another
//          node refuses the user, and kIoError or kBusy if a connection breaks.
// Threads: one at a time.
class UserLink {
 public:
  // `address` is the HTTP client's. Without credentials it is the user `default`. `is_cancelled` is
  // polled during every wait.
  UserLink(redis::Server& server, std::string address, std::optional<Credentials> credentials,
           std::function<bool()> is_cancelled);

  // Comes first. Returns the server's reply, which is an error if it refuses the user.
  Result<client::Reply> log_in();
  // In a cluster it follows MOVED, or uses the gateway for what needs one. Writes keep their order
  // with all other commands.
  Result<std::vector<client::Reply>> run(std::span<const CommandLine> commands);

 private:
  using Commands = std::span<const CommandLine>;
  using Replies = std::span<client::Reply>;
  using NodeNumber = client::Exchange::NodeNumber;
  class Pipeline;
  class Transaction;

  static constexpr NodeNumber kThisNode = 0;

  struct Node {
    net::Address address{};  // unused for this node
    std::unique_ptr<client::Connection> connection{};
    std::size_t modes_sent = 0;
  };

  Result<client::Reply> connect(NodeNumber number);
  Result<client::Connection*> connection_to(NodeNumber number);
  Result<client::Reply> receive(NodeNumber node);
  std::optional<net::Address> address_of(const client::Redirection& redirection) const;
  bool is_redirection(const client::Reply& reply) const;

  Status run_in_cluster(Commands commands, Replies replies);
  Status run_in_any_order(Commands commands, Replies replies);
  Status run_transaction(Commands commands, Replies replies);

  redis::Server& server_;
  const std::string address_;
  const std::optional<Credentials> credentials_;
  const std::function<bool()> is_cancelled_;
  std::vector<Node> nodes_;
  std::vector<CommandLine> modes_;  // such as READONLY, which every node must get
  std::optional<NodeNumber> watching_node_;
  bool uses_gateway_ = false;
  std::size_t reply_bytes_ = 0;
};

}  // namespace ashlar::web
