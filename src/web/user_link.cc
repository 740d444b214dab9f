#include "web/user_link.h"

#include <algorithm>
#include <chrono>
#include <initializer_list>
#include <numeric>
#include <thread>
#include <utility>

#include "base/try.h"
#include "client/router.h"
#include "server/run/router.h"

namespace ashlar::web {
namespace {

constexpr std::chrono::seconds kNodeConnectTime{3};
// After one redirection, more mean that the nodes disagree, as during an election.
constexpr int kMostAttempts = 30;
constexpr int kAttemptsWithoutPause = 2;
constexpr std::chrono::milliseconds kAttemptPause{100};

bool is_one_of(std::string_view name, std::initializer_list<std::string_view> words) {
  return std::ranges::any_of(words,
                             [&](std::string_view word) { return redis::is_word(name, word); });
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
  const bool is_multi = redis::is_word(commands[0][0], "multi");
  if (!is_multi && !redis::is_word(commands[0][0], "ash.begin")) return 0;
  const auto is_end = [&](const CommandLine& line) {
    return line.size() == 1 && (is_multi ? is_one_of(line[0], {"exec", "discard"})
                                         : is_one_of(line[0], {"ash.commit", "ash.rollback"}));
  };
  const auto last = std::ranges::find_if(commands, is_end);
  return last == commands.end() ? commands.size()
                                : static_cast<std::size_t>(last - commands.begin()) + 1;
}

std::size_t memory_of_reply(const client::Reply& reply) {
  std::size_t bytes = sizeof(reply) + reply.text.size();
  for (const client::Reply& item : reply.items) bytes += memory_of_reply(item);
  return bytes;
}

client::Reply try_again_reply(std::string_view reason) {
  client::Reply reply;
  reply.kind = client::Reply::Kind::kError;
  reply.text = "TRYAGAIN " + std::string(reason);
  return reply;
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

UserLink::UserLink(redis::Server& server, std::string address,
                   std::optional<Credentials> credentials, std::function<bool()> is_cancelled)
    : server_(server),
      address_(std::move(address)),
      credentials_(std::move(credentials)),
      is_cancelled_(std::move(is_cancelled)) {}

Result<client::Reply> UserLink::log_in() {
  return connect("");
}

Result<client::Reply> UserLink::connect(const std::string& address) {
  std::unique_ptr<net::Stream> stream;
  if (address.empty()) {
    ASHLAR_TRY_ASSIGN(const int descriptor, server_.connect_locally(address_));
    stream = std::make_unique<net::Stream>(descriptor);
  } else {
    ASHLAR_TRY_ASSIGN(const net::Address node, net::Address::parse(address));
    ASHLAR_TRY_ASSIGN(stream, net::Stream::connect(node, kNodeConnectTime, is_cancelled_,
                                                   server_.state().tls.get()));
  }
  auto connection = std::make_unique<client::Connection>(
      std::move(stream), address.empty() ? "this server" : address,
      client::ConnectionOptions{.reply_timeout = std::chrono::minutes(1),
                                .is_cancelled = [this](client::Timeout) { return is_cancelled_(); },
                                .most_reply_bytes = kLargestRepliesBytes});
  CommandLine hello = {"HELLO", "3"};
  if (credentials_) hello.insert(hello.end(), {"AUTH", credentials_->user, credentials_->password});
  ASHLAR_TRY_ASSIGN(client::Reply reply, connection->call(hello));
  if (!client::is_error(reply)) nodes_[address] = {std::move(connection)};
  return reply;
}

Result<client::Connection*> UserLink::connection_to(const std::string& address) {
  if (!nodes_.contains(address)) {
    ASHLAR_TRY_ASSIGN(const client::Reply reply, connect(address));
    if (client::is_error(reply))
      return Status::invalid_argument("the node " + address + " refuses the user: " + reply.text);
  }
  Node& node = nodes_[address];
  for (; node.modes_sent < modes_.size(); ++node.modes_sent)
    ASHLAR_TRY(node.connection->call(modes_[node.modes_sent]).status());
  return node.connection.get();
}

Result<client::Reply> UserLink::receive(client::Connection& connection) {
  if (is_cancelled_()) return Status::aborted("cancelled");
  Result<client::Reply> reply = connection.receive();
  if (reply.ok()) reply_bytes_ += memory_of_reply(*reply);
  if (reply_bytes_ > kLargestRepliesBytes || reply.status().is(StatusCode::kTooLarge))
    return replies_too_large();
  return reply;
}

Result<std::vector<client::Reply>> UserLink::run(Commands commands) {
  std::vector<client::Reply> replies(commands.size());
  if (server_.state().router != nullptr) {
    ASHLAR_TRY(run_in_cluster(commands, replies));
    return replies;
  }
  ASHLAR_TRY_ASSIGN(client::Connection* const connection, connection_to(""));
  for (const CommandLine& command : commands) connection->send(command);
  for (client::Reply& reply : replies) {
    ASHLAR_TRY_ASSIGN(reply, receive(*connection));
  }
  return replies;
}

// A script can return any error, and the password must go to no address of its choice.
std::optional<std::string> UserLink::redirection_of(const client::Reply& reply) const {
  if (!client::Redirection::of(reply)) return std::nullopt;
  std::string address = reply.text.substr(reply.text.rfind(' ') + 1);
  if (!server_.state().router->has_node_at(address)) return std::nullopt;
  return address;
}

Status UserLink::pause_before(int attempt) const {
  if (attempt >= kAttemptsWithoutPause) std::this_thread::sleep_for(kAttemptPause);
  return is_cancelled_() ? Status::aborted("cancelled") : Status();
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
  Pending pending;
  Positions& all = pending[joins_watch ? watching_node_.value_or("") : ""];
  all.resize(commands.size());
  std::iota(all.begin(), all.end(), 0);
  if (redis::is_word(commands[0][0], "unwatch")) watching_node_.reset();
  for (int attempt = 0; !pending.empty() && attempt < kMostAttempts; ++attempt) {
    ASHLAR_TRY(pause_before(attempt));
    for (const auto& [address, positions] : std::exchange(pending, {}))
      ASHLAR_TRY(run_on_node(address, positions, commands, replies, &pending));
  }
  return {};
}

// What has to be tried again goes to `pending`, and gets the reply that stands if nothing comes of
// that.
Status UserLink::run_on_node(const std::string& address, const Positions& positions,
                             Commands commands, Replies replies, Pending* pending) {
  const Result<client::Connection*> connection = connection_to(address);
  if (connection.status().is(StatusCode::kIoError)) {
    for (const std::size_t at : positions) {
      replies[at] = try_again_reply(connection.status().message());
      (*pending)[""].push_back(at);
    }
    return {};
  }
  ASHLAR_TRY(connection.status());
  for (const std::size_t at : positions) (*connection)->send(commands[at]);
  for (const std::size_t at : positions) {
    ASHLAR_TRY_ASSIGN(replies[at], receive(**connection));
    if (const auto target = redirection_of(replies[at])) {
      replies[at] = try_again_reply("the key's leader is changing");
      (*pending)[*target].push_back(at);
    }
    const bool watches = redis::is_word(commands[at][0], "watch") && !client::is_error(replies[at]);
    if (watches && !watching_node_) watching_node_ = address;
  }
  return {};
}

// One command at a time, so that a redirected transaction can be abandoned before it commits.
Status UserLink::run_transaction(Commands commands, Replies replies) {
  const int attempts = watching_node_ ? 1 : kMostAttempts;  // a watch cannot move
  std::string address = std::exchange(watching_node_, std::nullopt).value_or("");
  for (int attempt = 0; attempt < attempts; ++attempt) {
    ASHLAR_TRY(pause_before(attempt));
    const Result<client::Connection*> connection = connection_to(address);
    if (!connection.ok() && !connection.status().is(StatusCode::kIoError))
      return connection.status();
    std::optional<std::string> target;
    for (std::size_t at = 0; connection.ok() && !target && at < commands.size(); ++at) {
      (*connection)->send(commands[at]);
      ASHLAR_TRY_ASSIGN(replies[at], receive(**connection));
      target = redirection_of(replies[at]);
    }
    if (connection.ok() && !target) return {};
    nodes_.erase(address);
    address = target.value_or("");
  }
  std::ranges::fill(replies, try_again_reply("the transaction did not reach its keys' leader"));
  return {};
}

}  // namespace ashlar::web
