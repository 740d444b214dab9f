#include "cluster/link/shard_client.h"

#include <optional>
#include <utility>

#include "base/try.h"
#include "client/dispatch.h"
#include "commands/core/errors.h"
#include "server/run/router.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMostIdleConnections = 8;  // for each node
// A shorter wait for a reply is never given up.
constexpr std::chrono::milliseconds kCallGrace{200};
constexpr std::chrono::milliseconds kCallRetryPause{20};
// A kept connection that takes longer to answer ASH.SHARD is replaced.
constexpr std::chrono::milliseconds kIdleProbeTimeout{1000};

Result<client::Reply> fail_on_error_reply(Result<client::Reply> reply) {
  if (!reply.ok() || !client::is_error(*reply)) return reply;
  return redis::error_status(redis::read_error(reply->text));
}

}  // namespace

// One command. The directory names the leader for every attempt, so dispatch() sees a single node.
class ShardClient::Call final : public client::Exchange {
 public:
  // `choice` is the ASH.SHARD that precedes the command.
  Call(ShardClient& owner, Words choice, std::function<Result<NodeId>()> find_node,
       const Words& command, const CallOptions& options)
      : owner_(owner),
        choice_(std::move(choice)),
        find_node_(std::move(find_node)),
        command_(command),
        options_(options) {}

  NodeNumber node_for(std::size_t /*request*/) override { return 0; }

  std::optional<NodeNumber> follow(const client::Redirection& /*to*/, NodeNumber from) override {
    return from;
  }

  Status send(NodeNumber /*node*/, std::span<const Attempt> /*attempts*/) override {
    ASHLAR_TRY_ASSIGN(node_, find_node_());
    connection_ = owner_.take_idle_connection(node_);
    if (connection_ != nullptr) {
      Status begun = begin(kIdleProbeTimeout);
      if (!begun.is(StatusCode::kIoError)) return begun;
      owner_.close_idle_connections(node_);
    }
    ASHLAR_TRY_ASSIGN(connection_, owner_.open_connection(node_));
    return begin(silence_limit());
  }

  Result<client::Reply> receive(NodeNumber node, const Attempt& /*attempt*/) override {
    Result<client::Reply> reply = finish();
    const bool lost_only_connection = reply.status().is(StatusCode::kIoError) && interruption_.ok();
    if (!lost_only_connection || !options_.is_repeatable) return reply;
    // The silence may have used up the time in which dispatch() retries.
    ASHLAR_TRY(send(node, {}));
    return finish();
  }

  bool is_repeatable(std::size_t /*request*/) const override { return options_.is_repeatable; }

  Status refresh(int /*retries*/, client::Timeout /*waited*/) override {
    if (owner_.dialer_.is_stopped()) return Status::io_error("the node is stopping");
    return options_.keep_going ? options_.keep_going() : Status();
  }

 private:
  // The reply to ASH.SHARD shows that the connection works. A command that must not run twice is
  // sent only then, so after an error the call may always begin again.
  Status begin(client::Timeout timeout) {
    connection_->send(choice_);
    if (options_.is_repeatable) connection_->send(command_);
    ASHLAR_TRY(next_reply(timeout).status());
    if (!options_.is_repeatable) connection_->send(command_);
    return {};
  }

  Result<client::Reply> finish() {
    Result<client::Reply> reply = next_reply(silence_limit());
    if (reply.status().is(StatusCode::kIoError)) owner_.close_idle_connections(node_);
    if (reply.ok()) owner_.return_connection(node_, std::move(connection_));
    return reply;
  }

  // Skips heartbeats. `timeout` limits the silence between them.
  Result<client::Reply> next_reply(client::Timeout timeout) {
    const auto is_cancelled = [this](client::Timeout waited) {
      interruption_ = waited < kCallGrace ? Status() : check_wait();
      return !interruption_.ok();
    };
    connection_->set_options({.reply_timeout = timeout,
                              .is_cancelled = is_cancelled,
                              .most_reply_bytes = options_.most_reply_bytes});
    while (true) {
      Result<client::Reply> reply = connection_->receive();
      if (reply.status().is(StatusCode::kAborted)) return interruption_;
      if (reply.status().is(StatusCode::kTooLarge))
        return Status::too_large("a shard's reply is too large; ask for less at a time");
      if (!reply.ok() || reply->kind != client::Reply::Kind::kStatus ||
          reply->text != redis::kPeerHeartbeat)
        return reply;
    }
  }

  // Without heartbeats, only TCP can tell that the connection is dead.
  client::Timeout silence_limit() const {
    const bool has_heartbeats = owner_.directory_.format_version() >= redis::kPeerHeartbeatFormat;
    return has_heartbeats ? Peer::kUsualTimeout : net::Stream::kNoTimeout;
  }

  // A command may take any time, as long as its node is alive.
  Status check_wait() const {
    if (options_.keep_going) ASHLAR_TRY(options_.keep_going());
    const auto topology = owner_.directory_.topology();
    const NodeView* const view = topology->node(node_);
    return view != nullptr && view->is_alive ? Status() : Status::io_error("the node is silent");
  }

  ShardClient& owner_;
  const Words choice_;
  const std::function<Result<NodeId>()> find_node_;
  const Words& command_;
  const CallOptions& options_;
  NodeId node_ = 0;
  std::unique_ptr<client::Connection> connection_;
  Status interruption_;  // why the wait for the reply was cancelled
};

ShardClient::ShardClient(Dialer* dialer, const Directory* directory)
    : dialer_(*dialer), directory_(*directory) {}

std::unique_ptr<client::Connection> ShardClient::take_idle_connection(NodeId node) {
  const Locked lock(mutex_);
  while (auto idle = idle_.extract(node)) {
    if (idle.mapped()->is_usable()) return std::move(idle.mapped());
  }
  return nullptr;
}

void ShardClient::close_idle_connections(NodeId node) {
  const Locked lock(mutex_);
  idle_.erase(node);
}

Result<std::unique_ptr<client::Connection>> ShardClient::open_connection(NodeId node) {
  const Result<Dialer::Connection> dialed = dialer_.dial(node, Purpose::kClient);
  if (!dialed.ok()) return Status::io_error(std::string(dialed.status().message()));
  dialed->peer->stream->fail_unless_acknowledged_within(Peer::kUsualTimeout);
  return std::make_unique<client::Connection>(dialed->peer->stream, "node " + std::to_string(node),
                                              client::ConnectionOptions());
}

void ShardClient::return_connection(NodeId node, std::unique_ptr<client::Connection> connection) {
  connection->set_options({});  // the present ones refer to the call
  const Locked lock(mutex_);
  if (idle_.count(node) < kMostIdleConnections) idle_.emplace(node, std::move(connection));
}

Result<redis::ReplyValue> ShardClient::call_node(NodeId node, const Words& command,
                                                 const CallOptions& options) {
  Call exchange(*this, {"ASH.SHARD", "NONE"}, [node] { return node; }, command, options);
  ASHLAR_TRY(exchange.send(0, {}));
  return fail_on_error_reply(exchange.receive(0, {}));
}

Result<redis::ReplyValue> ShardClient::call(GroupId group, const Words& command,
                                            const CallOptions& options) {
  Words choice{"ASH.SHARD", std::to_string(group)};
  if (!options.slots.empty()) {
    choice.insert(choice.end(),
                  {std::to_string(options.slots.first), std::to_string(options.slots.last)});
  }
  if (options.database != 0 || options.snapshot != 0) {
    choice.insert(choice.end(), {std::to_string(options.database),
                                 std::to_string(static_cast<int64_t>(options.snapshot))});
  }
  const auto find_leader = [&]() -> Result<NodeId> {
    if (options.node != 0) return options.node;
    const auto topology = directory_.topology();
    const ShardView* const shard = topology->of_group(group);
    if (shard != nullptr && !options.slots.empty() && shard->shape.slots != options.slots) {
      return redis::try_again("the shard was split");
    }
    if (shard == nullptr || shard->leader == 0) return Status::io_error("no leader is known");
    return shard->leader;
  };
  Call exchange(*this, std::move(choice), find_leader, command, options);
  auto outcomes = client::dispatch(exchange, 1,
                                   {.timeout = options.patience,
                                    .times_first_round = true,
                                    .pause = kCallRetryPause,
                                    .retries_without_pause = 0});
  Result<client::Reply> reply =
      outcomes.ok() ? fail_on_error_reply(std::move(outcomes->front())) : outcomes.status();
  if (reply.status().is(StatusCode::kIoError) ||
      redis::kind_of(reply.status()) == redis::ErrorKind::kMoved) {
    return redis::error_status(
        {redis::ErrorKind::kClusterDown, folder_name_of(group) + " has no leader"});
  }
  return reply;
}

}  // namespace ashlar::cluster
