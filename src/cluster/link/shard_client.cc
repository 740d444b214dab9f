#include "cluster/link/shard_client.h"

#include <thread>
#include <utility>

#include "base/try.h"
#include "commands/core/errors.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMostIdleConnections = 8;  // for each node
constexpr std::chrono::milliseconds kCallPoll{200};
constexpr std::chrono::milliseconds kCallRetryPause{20};

void append_command(std::string* out, const Words& words) {
  redis::Reply encoder(out, redis::Protocol::kResp2);
  encoder.array(words.size());
  for (const std::string& word : words) encoder.bulk(word);
}

bool was_not_executed(const Status& status) {
  const std::string text = redis::error_text(status);
  return text.starts_with("MOVED ") || text.starts_with("TRYAGAIN ") ||
         text.starts_with("CLUSTERDOWN ");
}

}  // namespace

class ShardClient::Connection {
 public:
  explicit Connection(std::shared_ptr<net::Stream> stream)
      : stream_(std::move(stream)),
        parser_([this](std::span<char> buffer) { return read(buffer); }) {}

  // An idle connection has input only if it was closed.
  bool is_broken() const { return stream_->has_input(net::Stream::Timeout(0)); }

  // Returns the last of `count` replies. `keep_waiting` is asked while there is no input.
  Result<redis::ReplyValue> exchange(std::string_view requests, int count, std::size_t most_bytes,
                                     std::function<Status()> keep_waiting) {
    keep_waiting_ = std::move(keep_waiting);
    ASHLAR_TRY(stream_->write(requests, Peer::kUsualTimeout));
    for (; count > 1; --count) ASHLAR_TRY(parser_.next(most_bytes).status());
    return parser_.next(most_bytes);
  }

 private:
  Result<std::size_t> read(std::span<char> buffer) {
    while (!stream_->has_input(kCallPoll)) ASHLAR_TRY(keep_waiting_());
    return stream_->read(buffer, kCallPoll);
  }

  const std::shared_ptr<net::Stream> stream_;
  redis::ReplyParser parser_;
  std::function<Status()> keep_waiting_;
};

ShardClient::ShardClient(Dialer* dialer, const Directory* directory)
    : dialer_(*dialer), directory_(*directory) {}

ShardClient::~ShardClient() = default;

Result<std::unique_ptr<ShardClient::Connection>> ShardClient::take_connection(NodeId node) {
  {
    const Locked lock(mutex_);
    while (auto idle = idle_.extract(node)) {
      if (!idle.mapped()->is_broken()) return std::move(idle.mapped());
    }
  }
  ASHLAR_TRY_ASSIGN(const Dialer::Connection dialed, dialer_.dial(node, Purpose::kClient));
  return std::make_unique<Connection>(dialed.peer->stream);
}

Result<redis::ReplyValue> ShardClient::exchange(NodeId node, const Words& choice,
                                                const Words& command, const CallOptions& options,
                                                bool* may_have_run) {
  *may_have_run = false;
  ASHLAR_TRY_ASSIGN(auto connection, take_connection(node));
  std::string requests;
  append_command(&requests, choice);
  append_command(&requests, command);
  *may_have_run = true;
  // A command may take any time, as long as its node is alive.
  const auto keep_waiting = [&]() -> Status {
    if (options.keep_going) ASHLAR_TRY(options.keep_going());
    const auto topology = directory_.topology();
    const NodeView* const view = topology->node(node);
    return view != nullptr && view->is_alive ? Status() : Status::io_error("the node is silent");
  };
  ASHLAR_TRY_ASSIGN(redis::ReplyValue reply,
                    connection->exchange(requests, 2, options.most_reply_bytes, keep_waiting));
  {
    const Locked lock(mutex_);
    if (idle_.count(node) < kMostIdleConnections) idle_.emplace(node, std::move(connection));
  }
  if (reply.kind != redis::ReplyValue::Kind::kError) return reply;
  return redis::command_error(reply.text);
}

Result<redis::ReplyValue> ShardClient::call_node(NodeId node, const Words& command,
                                                 const CallOptions& options) {
  bool may_have_run = false;
  return exchange(node, {"ASH.SHARD", "NONE"}, command, options, &may_have_run);
}

Result<redis::ReplyValue> ShardClient::call(GroupId group, const Words& command,
                                            const CallOptions& options) {
  Words choice{"ASH.SHARD", std::to_string(group)};
  if (!options.slots.empty()) {
    choice.insert(choice.end(),
                  {std::to_string(options.slots.first), std::to_string(options.slots.last)});
  }
  const Status down =
      redis::command_error("CLUSTERDOWN " + folder_name_of(group) + " has no leader");
  const auto deadline = std::chrono::steady_clock::now() + options.patience;
  while (true) {
    const auto topology = directory_.topology();
    const ShardView* const shard = topology->of_group(group);
    Status last = down;
    if (shard != nullptr && !options.slots.empty() && shard->shape.slots != options.slots) {
      return redis::try_again("the shard was split");
    }
    if (shard != nullptr && shard->leader != 0) {
      bool may_have_run = false;
      Result<redis::ReplyValue> reply =
          exchange(shard->leader, choice, command, options, &may_have_run);
      const bool is_broken = reply.status().is(StatusCode::kIoError) || !may_have_run;
      if (is_broken && may_have_run && !options.is_repeatable) {
        return redis::uncertain_error(reply.status().message());
      }
      const bool repeats = is_broken || (!reply.ok() && was_not_executed(reply.status())) ||
                           (options.is_repeatable && redis::is_uncertain(reply.status()));
      if (!repeats) return reply;
      if (!is_broken && !redis::error_text(reply.status()).starts_with("MOVED"))
        last = reply.status();
    }
    if (std::chrono::steady_clock::now() > deadline || dialer_.is_stopped()) return last;
    if (options.keep_going) ASHLAR_TRY(options.keep_going());
    std::this_thread::sleep_for(kCallRetryPause);
  }
}

}  // namespace ashlar::cluster
