// Runs one HTTP request's commands as a Redis client of the server.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/connection.h"
#include "server/server.h"
#include "web/api_json.h"

namespace ashlar::web {

// kInvalidArgument if the command needs a connection of its own, as SUBSCRIBE does.
Status check_usable_over_http(const redis::CommandTable& table, const CommandLine& command);

// [WEB-5] The admin port has no powers of its own: it logs in as the user, on this node and on any
//         other, and so ACL rules and the throttling of guesses apply.
//
// Errors:  kAborted if cancelled, kTooLarge for replies over the limit, kInvalidArgument if another
//          node refuses the user, and kIoError if a connection breaks.
// Threads: one at a time.
class UserLink {
 public:
  // `address` is the HTTP client's. Without credentials it is the user `default`. `is_cancelled` is
  // polled during every wait.
  UserLink(redis::Server& server, std::string address, std::optional<Credentials> credentials,
           std::function<bool()> is_cancelled);

  // Comes first. Returns the server's reply, which is an error if it refuses the user.
  Result<client::Reply> log_in();
  // In a cluster it follows MOVED. Writes keep their order with all other commands.
  Result<std::vector<client::Reply>> run(std::span<const CommandLine> commands);

 private:
  using Commands = std::span<const CommandLine>;
  using Replies = std::span<client::Reply>;
  using Positions = std::vector<std::size_t>;
  using Pending = std::map<std::string, Positions>;  // by node

  struct Node {
    std::unique_ptr<client::Connection> connection;
    std::size_t modes_sent = 0;
  };

  // A node is named by its "host:port", and this one by the empty string.
  Result<client::Reply> connect(const std::string& address);
  Result<client::Connection*> connection_to(const std::string& address);
  Result<client::Reply> receive(client::Connection& connection);
  std::optional<std::string> redirection_of(const client::Reply& reply) const;
  Status pause_before(int attempt) const;

  Status run_in_cluster(Commands commands, Replies replies);
  Status run_in_any_order(Commands commands, Replies replies);
  Status run_on_node(const std::string& address, const Positions& positions, Commands commands,
                     Replies replies, Pending* pending);
  Status run_transaction(Commands commands, Replies replies);

  redis::Server& server_;
  const std::string address_;
  const std::optional<Credentials> credentials_;
  const std::function<bool()> is_cancelled_;
  std::map<std::string, Node> nodes_;
  std::vector<CommandLine> modes_;  // such as READONLY, which every node must get
  std::optional<std::string> watching_node_;
  std::size_t reply_bytes_ = 0;
};

}  // namespace ashlar::web
