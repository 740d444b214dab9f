#include "cluster/link/older_nodes.h"

#include "server/run/router.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMaximumIdleConnections = 8;  // for each node
constexpr std::chrono::milliseconds kIdleProbeTimeout{1000};
constexpr std::chrono::milliseconds kUncheckedWait{200};

Words shard_choice_of(const CommandCall& command) {
  Words words{"ASH.SHARD", command.has_group ? std::to_string(command.group) : "NONE"};
  if (!command.slots.empty())
    words.insert(words.end(),
                 {std::to_string(command.slots.first), std::to_string(command.slots.last)});
  if (command.database != 0 || command.snapshot != 0) {
    words.insert(words.end(), {std::to_string(command.database),
                               std::to_string(static_cast<int64_t>(command.snapshot))});
  }
  return words;
}

Result<client::Reply> reply_after_heartbeats(client::Connection& connection, const Words& words) {
  connection.send(words);
  while (true) {
    Result<client::Reply> reply = connection.receive();
    if (!reply.ok() || reply->kind != client::Reply::Kind::kStatus ||
        reply->text != redis::kPeerHeartbeat)
      return reply;
  }
}

}  // namespace

OlderNodes::OlderNodes(Dialer* dialer, const Directory* directory, TimerThread* timers)
    : dialer_(*dialer), directory_(*directory), pool_(timers, {"ashlar-older", 32, 1024}) {}

void OlderNodes::call(NodeId node, CommandCall command, std::function<bool()> may_go_on,
                      CallHub::Listener listener) {
  pool_.submit([this, node, command = std::move(command), may_go_on = std::move(may_go_on),
                listener = std::move(listener)] {
    std::string reply;
    const CallHub::Event event = run(node, command, may_go_on, &reply);
    listener(event, reply);
  });
}

OlderNodes::Connection OlderNodes::choose_shard(NodeId node, const CommandCall& command) {
  const Words choice = shard_choice_of(command);
  UniqueLock lock(mutex_);
  auto kept = idle_.extract(node);
  lock.unlock();
  if (kept && reply_after_heartbeats(*kept.mapped(), choice).ok()) return std::move(kept.mapped());
  const Result<Dialer::Connection> dialed = dialer_.dial(node, Purpose::kClient);
  if (!dialed.ok()) return nullptr;
  dialed->peer->stream->fail_unless_acknowledged_within(Peer::kUsualTimeout);
  auto connection = std::make_unique<client::Connection>(
      dialed->peer->stream, "node " + std::to_string(node),
      client::ConnectionOptions{.reply_timeout = Peer::kUsualTimeout});
  return reply_after_heartbeats(*connection, choice).ok() ? std::move(connection) : nullptr;
}

CallHub::Event OlderNodes::run(NodeId node, const CommandCall& command,
                               const std::function<bool()>& may_go_on, std::string* reply) {
  Connection connection = choose_shard(node, command);
  if (connection == nullptr) return CallHub::Event::kNotSent;
  // Without heartbeats, only TCP can tell that the connection is dead.
  const bool has_heartbeats = directory_.format_version() >= redis::kPeerHeartbeatFormat;
  connection->set_options(
      {.reply_timeout = has_heartbeats ? Peer::kUsualTimeout : net::Stream::kNoTimeout,
       .is_cancelled =
           [&](client::Timeout waited) { return waited >= kUncheckedWait && !may_go_on(); },
       .most_reply_bytes = command.reply_bytes});
  const Result<client::Reply> value = reply_after_heartbeats(*connection, command.words);
  redis::Reply out(reply, redis::Protocol::kResp3);
  if (value.status().is(StatusCode::kTooLarge)) return CallHub::Event::kReply;
  if (!value.ok()) return CallHub::Event::kNoAnswer;
  value->write_to(out);
  connection->set_options({.reply_timeout = kIdleProbeTimeout});
  const Locked again(mutex_);
  if (idle_.count(node) < kMaximumIdleConnections) idle_.emplace(node, std::move(connection));
  return CallHub::Event::kReply;
}

}  // namespace ashlar::cluster
