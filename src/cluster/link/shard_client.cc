#include "cluster/link/shard_client.h"

#include <numeric>

#include "base/try.h"
#include "client/connection.h"
#include "cluster/link/request_pool.h"
#include "commands/core/errors.h"
#include "server/state/client_registry.h"

namespace ashlar::cluster {
namespace {

// From then on a call is checked: its caller must still want it, and its node be alive.
constexpr uint64_t kCallCheckNs = 200'000'000;

// While the waiting calls of a node hold more than this, none gives up its place in the pool.
constexpr std::size_t kMaximumWaitingBytes = std::size_t{32} << 20;

struct CallAnswer {
  CallHub::Event event = CallHub::Event::kNotSent;
  std::string payload{};
  Status unsent = Status::io_error("the node cannot be reached");
};

ShardClient::Reply parse_call_reply(std::string_view bytes, std::size_t most_bytes) {
  Status too_large = Status::too_large("a shard's reply is too large; ask for less at a time");
  if (bytes.empty()) return too_large;
  redis::ReplyParser parser([&](std::span<char> buffer) -> Result<std::size_t> {
    if (bytes.empty()) return Status::corruption("a node's reply is incomplete");
    const std::size_t count = bytes.copy(buffer.data(), buffer.size());
    bytes.remove_prefix(count);
    return count;
  });
  ShardClient::Reply reply = parser.next(most_bytes);
  if (reply.status().is(StatusCode::kTooLarge)) return too_large;
  if (!reply.ok() || !client::is_error(*reply)) return reply;
  return redis::error_status(redis::read_error(reply->text));
}

ShardClient::Reply reply_of_call(const ShardCall& call, const CallAnswer& answer) {
  ShardClient::Reply reply = answer.unsent;
  if (answer.event == CallHub::Event::kReply) {
    reply = parse_call_reply(answer.payload, call.options.most_reply_bytes);
  } else if (answer.event == CallHub::Event::kNoAnswer) {
    reply = call.group && !call.options.is_repeatable ? redis::uncertain_error("the node is silent")
                                                      : Status::io_error("the node is silent");
  }
  const bool lacks_leader = reply.status().is(StatusCode::kIoError) ||
                            redis::kind_of(reply.status()) == redis::ErrorKind::kMoved;
  if (!call.group || !lacks_leader) return reply;
  return redis::error_status(
      {redis::ErrorKind::kClusterDown, folder_name_of(*call.group) + " has no leader"});
}

bool may_succeed_later(const ShardCall& call, const CallAnswer& answer, const Status& status) {
  if (!call.group || redis::is_try_again(answer.unsent)) return false;
  return redis::is_retryable(redis::kind_of(status)) ||
         (call.options.is_repeatable && redis::is_uncertain(status));
}

}  // namespace

// One attempt at several calls.
struct ShardClient::Round {
  Round(std::size_t count, std::shared_ptr<std::atomic<std::size_t>> of_node)
      : answers(count), missing(count), total(std::move(of_node)) {}
  ~Round() { *total -= bytes; }
  Round(const Round&) = delete;
  Round& operator=(const Round&) = delete;

  void take(std::size_t place, CallAnswer answer) {
    bytes += answer.payload.size();
    *total += answer.payload.size();
    answers[place] = std::move(answer);
    if (--missing == 0) ended.set();
  }

  Status wait(const std::function<Status()>& keep_going, std::size_t held_bytes) {
    for (WaitKind kind = WaitKind::kRoundTrip;
         !ended.wait_until(redis::steady_ns() + kCallCheckNs,
                           *total > kMaximumWaitingBytes ? WaitKind::kWithMemory
                                                         : wait_holding(held_bytes + bytes, kind));
         kind = WaitKind::kLong) {
      Status wanted = keep_going ? keep_going() : Status();
      is_cancelled = !wanted.ok();
      if (is_cancelled) return wanted;
    }
    return {};
  }

  std::vector<CallAnswer> answers;
  std::atomic<std::size_t> missing;
  std::atomic<std::size_t> bytes{0};
  const std::shared_ptr<std::atomic<std::size_t>> total;
  std::atomic<bool> is_cancelled{false};
  ThreadSignal ended;
};

Result<NodeId> ShardClient::find_node(const ShardCall& call) const {
  if (call.options.node != 0) return call.options.node;
  const auto topology = directory_.topology();
  const ShardView* const shard = call.group ? topology->of_group(*call.group) : nullptr;
  if (shard != nullptr && !call.options.slots.empty() && shard->shape.slots != call.options.slots)
    return redis::try_again("the shard was split");
  if (shard == nullptr || shard->leader == 0) return Status::io_error("no leader is known");
  return shard->leader;
}

void ShardClient::send(const std::shared_ptr<Round>& round, std::size_t place,
                       const ShardCall& call, uint64_t timeout_ns) {
  const Result<NodeId> found = find_node(call);
  if (!found.ok()) return round->take(place, {.unsent = found.status()});
  const NodeId node = *found;
  const CallOptions& options = call.options;
  const CommandCall command{
      call.group.has_value(),   call.group.value_or(0), options.slots,
      options.database,         options.snapshot,       timeout_ns / 1'000'000,
      options.most_reply_bytes, call.command,           options.overlay};
  CallHub& hub = hub_for_(node);
  const auto may_go_on = [this, &hub, round, node] {
    const auto topology = directory_.topology();
    const NodeView* const callee = topology->node(node);
    return !round->is_cancelled && !hub.is_stopped() && callee != nullptr && callee->is_alive;
  };
  const auto listener = [round, place](CallHub::Event event, std::string_view payload) {
    if (event != CallHub::Event::kProgress) round->take(place, {event, std::string(payload)});
  };
  hub.post([&hub, node, payload = encode_fields(command), may_go_on, listener] {
    hub.call(node, CallHub::Frame::kCommand, payload, {kCallCheckNs, may_go_on}, listener);
  });
}

std::vector<ShardClient::Reply> ShardClient::call_all(const std::vector<ShardCall>& calls,
                                                      std::size_t held_bytes) {
  const uint64_t begun_ns = redis::steady_ns();
  const auto left_ns = [begun_ns](const CallOptions& options, std::chrono::nanoseconds limit) {
    const uint64_t end_ns = std::min(options.deadline_ns != 0 ? options.deadline_ns : UINT64_MAX,
                                     begun_ns + limit.count());
    return end_ns - std::min(end_ns, redis::steady_ns());
  };
  // The other shards' answers would take memory meanwhile.
  const auto awaits_leader = [&](const ShardCall& each) {
    return find_node(each).status().is(StatusCode::kIoError) &&
           left_ns(each.options, each.options.patience) > 0;
  };
  while (calls.size() > 1 && std::ranges::any_of(calls, awaits_leader) && !hub_for_(0).is_stopped())
    pause_request(std::chrono::nanoseconds(retry_pause_ns(redis::steady_ns() - begun_ns)));
  std::vector<Reply> replies(calls.size(), redis::ReplyValue());
  std::vector<std::size_t> open(calls.size());
  std::iota(open.begin(), open.end(), 0);
  for (bool is_first = true; !open.empty(); is_first = false) {
    const std::function<Status()>& keep_going = calls.front().options.keep_going;
    if (!is_first)
      ThreadSignal().wait_until(redis::steady_ns() + retry_pause_ns(redis::steady_ns() - begun_ns),
                                wait_holding(held_bytes, WaitKind::kLong));
    const auto round = std::make_shared<Round>(open.size(), waiting_bytes_);
    for (std::size_t place = 0; place < open.size(); ++place) {
      const ShardCall& each = calls[open[place]];
      send(round, place, each, left_ns(each.options, std::chrono::nanoseconds(kRequestTimeoutNs)));
    }
    if (const Status waited = round->wait(keep_going, held_bytes); !waited.ok()) {
      for (const std::size_t at : open) replies[at] = waited;
      break;
    }
    const auto topology = directory_.topology();
    held_bytes += round->bytes;
    std::size_t place = 0;
    for (const std::size_t at : std::exchange(open, {})) {
      const CallAnswer answer = std::move(round->answers[place++]);
      const CallOptions& options = calls[at].options;
      replies[at] = reply_of_call(calls[at], answer);
      // Finding out that only the connection was lost may have taken all the time.
      const NodeView* const node = topology->node(options.node);
      const bool redials = is_first && options.is_repeatable &&
                           answer.event == CallHub::Event::kNoAnswer &&
                           (node == nullptr || node->is_up());
      if (redials || (may_succeed_later(calls[at], answer, replies[at].status()) &&
                      left_ns(options, options.patience) > 0))
        open.push_back(at);
    }
    if (hub_for_(0).is_stopped() || (!open.empty() && keep_going && !keep_going().ok())) break;
  }
  return replies;
}

ShardClient::Reply ShardClient::call(GroupId group, const Words& command,
                                     const CallOptions& options) {
  return std::move(call_all({{group, command, options}}).front());
}

ShardClient::Reply ShardClient::call_node(NodeId node, const Words& command, CallOptions options) {
  options.node = node;
  return std::move(call_all({{std::nullopt, command, std::move(options)}}).front());
}

std::map<NodeId, ShardClient::Reply> ShardClient::call_nodes(const Words& command, NodeId except) {
  std::vector<ShardCall> calls;
  const auto topology = directory_.topology();
  for (const auto& [id, node] : topology->nodes) {
    if (id != except && node.is_up())
      calls.push_back({std::nullopt, command, {.is_repeatable = true, .node = id}});
  }
  std::map<NodeId, Reply> replies;
  for (Reply& reply : call_all(calls))
    replies.emplace(calls[replies.size()].options.node, std::move(reply));
  return replies;
}

}  // namespace ashlar::cluster
