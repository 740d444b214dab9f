#include "web/user_link.h"

#include <algorithm>
#include <chrono>
#include <initializer_list>
#include <utility>

#include "base/try.h"
#include "cluster/commit/records.h"
#include "server/run/router.h"

namespace ashlar::web {
namespace {

constexpr std::chrono::seconds kNodeConnectTime{3};
// TRYAGAIN and CLUSTERDOWN go to the HTTP client: a script can return them after it has written.
constexpr client::RetryPolicy kLinkRetries{.timeout = std::chrono::seconds(3),
                                           .pause = std::chrono::milliseconds(100),
                                           .waits_for_leader = false};

bool is_one_of(std::string_view name, std::initializer_list<std::string_view> words) {
  return std::ranges::any_of(words, [&](std::string_view word) { return is_word(name, word); });
}

const redis::Command* resolve(const redis::CommandTable& table, const CommandLine& command) {
  const std::vector<std::string_view> arguments(command.begin(), command.end());
  return table.resolve(arguments);
}

// The leading commands that write nothing and leave nothing in the connection.
std::size_t count_reads(const redis::CommandTable& table, std::span<const CommandLine> commands) {
  const auto is_read = [&](const CommandLine& line) {
    const redis::Command* const command = resolve(table, line);
    return command != nullptr && command->has(redis::kRead) && !command->has(redis::kWrite);
  };
  return static_cast<std::size_t>(std::ranges::find_if_not(commands, is_read) - commands.begin());
}

// The leading commands that form a transaction; 0 if none begins here.
std::size_t count_transaction(std::span<const CommandLine> commands) {
  const bool is_multi = is_word(commands[0][0], "multi");
  if (!is_multi && !is_word(commands[0][0], "ash.begin")) return 0;
  const auto is_end = [&](const CommandLine& line) {
    return line.size() == 1 && (is_multi ? is_one_of(line[0], {"exec", "discard"})
                                         : is_one_of(line[0], {"ash.commit", "ash.rollback"}));
  };
  const auto last = std::ranges::find_if(commands, is_end);
  return last == commands.end() ? commands.size()
                                : static_cast<std::size_t>(last - commands.begin()) + 1;
}

// Whether the node has a gateway, and its client port might refuse the commands for their keys.
bool needs_gateway(const redis::ServerState& server, std::span<const CommandLine> commands) {
  if (server.router == nullptr || server.settings.cluster.gateway_port == 0 ||
      server.router->format_version() < cluster::kTransactionFormat)
    return false;
  bool is_refused = false;
  bool has_script = false;
  bool fans_out = false;
  std::size_t in_transaction = 0;  // further commands
  std::set<int> slots;             // of the transaction and its watches
  for (; !commands.empty(); commands = commands.subspan(1)) {
    in_transaction = in_transaction > 1 ? in_transaction - 1 : count_transaction(commands);
    const std::vector<std::string_view> arguments(commands[0].begin(), commands[0].end());
    const redis::Command* const command = server.commands->resolve(arguments);
    if (command == nullptr || !command->accepts_count(arguments.size())) continue;
    if (command->has(redis::kNotOnGateway)) return false;
    std::set<int> own;
    std::set<int>& used = in_transaction > 0 || command->has(redis::kWatches) ? slots : own;
    for (const std::size_t position : command->key_positions(arguments))
      used.insert(cluster::slot_of(arguments[position]));
    const bool has_coordinator = command->in_cluster->coordinator != nullptr;
    is_refused = is_refused || used.size() > 1 || (in_transaction > 0 && has_coordinator) ||
                 (command->cluster.check != nullptr && !command->cluster.check(arguments).ok());
    has_script = has_script || command->has(redis::kScript);
    fans_out = fans_out || has_coordinator;
    if (in_transaction == 1) slots.clear();
  }
  // DBSIZE and the like cover other keys there.
  return is_refused || (has_script && !fans_out);
}

std::size_t memory_of_reply(const client::Reply& reply) {
  std::size_t bytes = sizeof(reply) + reply.text.size();
  for (const client::Reply& item : reply.items) bytes += memory_of_reply(item);
  return bytes;
}

client::Reply try_again_reply(std::string_view reason) {
  return client::error_reply(client::ErrorKind::kTryAgain, std::string(reason));
}

}  // namespace

Status check_usable_over_http(const redis::CommandTable& table, const CommandLine& command) {
  const redis::Command* const found = resolve(table, command);
  if (found == nullptr) return {};
  const bool always_blocks = found->has(redis::kBlocking) && !found->has(redis::kBlocksByOption);
  if (!always_blocks && !found->has(redis::kNeedsConnection)) return {};
  return Status::invalid_argument("'" + std::string(found->name) +
                                  "' blocks or takes over its connection, so it needs a Redis "
                                  "client; no command was run");
}

// Each command is a request of its own.
class UserLink::Pipeline : public client::Exchange {
 public:
  Pipeline(UserLink& link, Commands commands, NodeNumber first_node)
      : link_(link), commands_(commands), first_node_(first_node) {}

  NodeNumber node_for(std::size_t /*request*/) override { return first_node_; }

  std::optional<NodeNumber> follow(const client::Redirection& to, NodeNumber /*from*/) override {
    const std::optional<net::Address> address = link_.address_of(to);
    if (!address) return std::nullopt;
    std::vector<Node>& nodes = link_.nodes_;
    const auto found = std::ranges::find(nodes, *address, &Node::address);
    if (found != nodes.end()) return static_cast<NodeNumber>(found - nodes.begin());
    nodes.push_back({*address});
    return nodes.size() - 1;
  }

  Status send(NodeNumber node, std::span<const Attempt> attempts) override {
    ASHLAR_TRY_ASSIGN(client::Connection* const connection, link_.connection_to(node));
    for (const Attempt& attempt : attempts) connection->send(commands_[attempt.request]);
    return {};
  }

  Result<client::Reply> receive(NodeNumber node, const Attempt& attempt) override {
    ASHLAR_TRY_ASSIGN(client::Reply reply, link_.receive(node));
    const bool watches =
        is_word(commands_[attempt.request][0], "watch") && !client::is_error(reply);
    if (watches && !link_.watching_node_) link_.watching_node_ = node;
    return reply;
  }

  bool is_repeatable(std::size_t /*request*/) const override { return false; }

  Status refresh(int /*retries*/, client::Timeout /*waited*/) override {
    return link_.is_cancelled_() ? Status::aborted("cancelled") : Status();
  }

 protected:
  UserLink& link_;
  const Commands commands_;

 private:
  const NodeNumber first_node_;
};

// All commands are one request, whose reply is a redirection or null. They run one at a time, so
// that a redirected transaction can be abandoned before it commits.
class UserLink::Transaction final : public Pipeline {
 public:
  Transaction(UserLink& link, Commands commands, NodeNumber first_node, Replies replies)
      : Pipeline(link, commands, first_node), replies_(replies) {}

  Status send(NodeNumber node, std::span<const Attempt> /*attempts*/) override {
    return link_.connection_to(node).status();
  }

  Result<client::Reply> receive(NodeNumber node, const Attempt& /*attempt*/) override {
    for (std::size_t at = 0; at < commands_.size(); ++at) {
      link_.nodes_[node].connection->send(commands_[at]);
      ASHLAR_TRY_ASSIGN(replies_[at], link_.receive(node));
      if (!link_.is_redirection(replies_[at])) continue;
      link_.nodes_[node].connection.reset();
      return replies_[at];
    }
    return client::Reply();
  }

 private:
  const Replies replies_;
};

UserLink::UserLink(redis::Server& server, std::string address,
                   std::optional<Credentials> credentials, std::function<bool()> is_cancelled)
    : server_(server),
      address_(std::move(address)),
      credentials_(std::move(credentials)),
      is_cancelled_(std::move(is_cancelled)),
      nodes_(1) {}

Result<client::Reply> UserLink::log_in() {
  return connect(kThisNode);
}

Result<client::Reply> UserLink::connect(NodeNumber number) {
  const net::Address address = nodes_[number].address;
  std::unique_ptr<net::Stream> stream;
  if (number == kThisNode) {
    ASHLAR_TRY_ASSIGN(const int descriptor, server_.connect_locally(address_, uses_gateway_));
    stream = std::make_unique<net::Stream>(descriptor);
  } else {
    ASHLAR_TRY_ASSIGN(stream, net::Stream::connect(address, kNodeConnectTime, is_cancelled_,
                                                   server_.state().tls.get()));
  }
  auto connection = std::make_unique<client::Connection>(
      std::move(stream), number == kThisNode ? "this server" : address.to_string(),
      client::ConnectionOptions{.reply_timeout = std::chrono::minutes(1),
                                .is_cancelled = [this](client::Timeout) { return is_cancelled_(); },
                                .most_reply_bytes = kLargestRepliesBytes});
  CommandLine hello = {"HELLO", "3"};
  if (credentials_) hello.insert(hello.end(), {"AUTH", credentials_->user, credentials_->password});
  ASHLAR_TRY_ASSIGN(client::Reply reply, connection->call(hello));
  if (!client::is_error(reply)) nodes_[number] = {address, std::move(connection)};
  return reply;
}

Result<client::Connection*> UserLink::connection_to(NodeNumber number) {
  Node& node = nodes_[number];
  if (node.connection == nullptr) {
    ASHLAR_TRY_ASSIGN(const client::Reply reply, connect(number));
    if (client::is_error(reply)) {
      const std::string name =
          number == kThisNode ? "this node" : "the node " + node.address.to_string();
      return Status::invalid_argument(name + " refuses the user: " + reply.text);
    }
  }
  for (; node.modes_sent < modes_.size(); ++node.modes_sent)
    ASHLAR_TRY(node.connection->call(modes_[node.modes_sent]).status());
  return node.connection.get();
}

Result<client::Reply> UserLink::receive(NodeNumber node) {
  if (is_cancelled_()) return Status::aborted("cancelled");
  Result<client::Reply> reply = nodes_[node].connection->receive();
  // After kIoError, dispatch() would go on, and later writes could overtake this command.
  if (reply.status().is(StatusCode::kIoError))
    return Status::busy(std::string(reply.status().message()));
  if (reply.ok()) reply_bytes_ += memory_of_reply(*reply);
  if (reply_bytes_ > kLargestRepliesBytes || reply.status().is(StatusCode::kTooLarge))
    return replies_too_large();
  return reply;
}

Result<std::vector<client::Reply>> UserLink::run(Commands commands) {
  std::vector<client::Reply> replies(commands.size());
  const bool wants_gateway = needs_gateway(server_.state(), commands);
  if (std::exchange(uses_gateway_, wants_gateway) != wants_gateway) nodes_[kThisNode] = {};
  if (server_.state().router != nullptr && !uses_gateway_) {
    ASHLAR_TRY(run_in_cluster(commands, replies));
    return replies;
  }
  ASHLAR_TRY_ASSIGN(client::Connection* const connection, connection_to(kThisNode));
  for (const CommandLine& command : commands) connection->send(command);
  for (client::Reply& reply : replies) {
    ASHLAR_TRY_ASSIGN(reply, receive(kThisNode));
  }
  return replies;
}

// A script can return any error, and the password must go to no address of its choice.
std::optional<net::Address> UserLink::address_of(const client::Redirection& redirection) const {
  return server_.state().router->internal_address(redirection.address);
}

bool UserLink::is_redirection(const client::Reply& reply) const {
  const std::optional<client::Redirection> redirection = client::Redirection::of(reply);
  return redirection && address_of(*redirection);
}

Status UserLink::run_in_cluster(Commands commands, Replies replies) {
  while (!commands.empty()) {
    std::size_t count = count_transaction(commands);
    if (count > 0) {
      ASHLAR_TRY(run_transaction(commands.first(count), replies.first(count)));
    } else {
      count = std::max<std::size_t>(1, count_reads(*server_.state().commands, commands));
      ASHLAR_TRY(run_in_any_order(commands.first(count), replies.first(count)));
      const bool is_mode = is_one_of(commands[0][0], {"readonly", "readwrite", "ash.shard"});
      if (is_mode && !client::is_error(replies[0])) modes_.push_back(commands[0]);
    }
    commands = commands.subspan(count);
    replies = replies.subspan(count);
  }
  return {};
}

Status UserLink::run_in_any_order(Commands commands, Replies replies) {
  const bool joins_watch = is_one_of(commands[0][0], {"watch", "unwatch"});
  Pipeline pipeline(*this, commands, joins_watch ? watching_node_.value_or(kThisNode) : kThisNode);
  if (is_word(commands[0][0], "unwatch")) watching_node_.reset();
  ASHLAR_TRY_ASSIGN(auto outcomes, client::dispatch(pipeline, commands.size(), kLinkRetries));
  for (std::size_t at = 0; at < commands.size(); ++at) {
    Result<client::Reply>& outcome = outcomes[at];
    replies[at] = outcome.ok() ? std::move(*outcome) : try_again_reply(outcome.status().message());
    if (is_redirection(replies[at])) replies[at] = try_again_reply("the key's leader is changing");
  }
  return {};
}

Status UserLink::run_transaction(Commands commands, Replies replies) {
  const std::optional<NodeNumber> watching = std::exchange(watching_node_, std::nullopt);
  Transaction transaction(*this, commands, watching.value_or(kThisNode), replies);
  // A watch cannot move.
  ASHLAR_TRY_ASSIGN(
      const auto outcomes,
      client::dispatch(transaction, 1, watching ? client::RetryPolicy() : kLinkRetries));
  if (!outcomes[0].ok() || client::is_error(*outcomes[0])) {
    std::ranges::fill(replies, try_again_reply("the transaction did not reach its keys' leader"));
  }
  return {};
}

}  // namespace ashlar::web
