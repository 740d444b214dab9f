#include <functional>
#include <optional>
#include <utility>

#include "server/run/pubsub.h"

namespace ashlar::redis::pubsub_commands {
namespace {

// Every PUBLISH matches its channel against every pattern, in up to the product of their lengths.
constexpr std::size_t kMaximumChannelBytes = 16384;
constexpr std::size_t kMaximumPatternBytes = 1024;

Status check_name(SubscriptionKind kind, std::string_view name) {
  const std::size_t limit = kind == kPattern ? kMaximumPatternBytes : kMaximumChannelBytes;
  if (name.size() <= limit) return {};
  return command_error(ErrorKind::kTooLarge,
                       std::string("a ") + (kind == kPattern ? "pattern" : "channel") +
                           " has at most " + std::to_string(limit) + " bytes");
}

void confirm(Call& call, SubscriptionKind kind, std::optional<std::string_view> name) {
  const auto& own = client_of(call).subscriptions;
  call.reply.push(3);
  call.reply.bulk(call.command.name);
  name ? call.reply.bulk(*name) : call.reply.null();
  call.reply.integer(static_cast<int64_t>(kind == kShardChannel
                                              ? own[kShardChannel].size()
                                              : own[kChannel].size() + own[kPattern].size()));
}

Status subscribe(PubSub* pubsub, SubscriptionKind kind, Call& call) {
  for (const std::string_view name : call.args.subspan(1)) {
    ASHLAR_TRY(check_name(kind, name));
    ASHLAR_TRY(call.allowance().charge(256 + 2 * name.size()));
  }
  for (const std::string_view name : call.args.subspan(1)) {
    pubsub->subscribe(client_of(call), kind, name);
    confirm(call, kind, name);
  }
  return {};
}

Status unsubscribe(PubSub* pubsub, SubscriptionKind kind, Call& call) {
  Client& client = client_of(call);
  std::vector<std::string> names(call.args.begin() + 1, call.args.end());
  if (names.empty())
    names.assign(client.subscriptions[kind].begin(), client.subscriptions[kind].end());
  if (names.empty()) confirm(call, kind, std::nullopt);
  for (const std::string& name : names) {
    pubsub->unsubscribe(client, kind, name);
    confirm(call, kind, name);
  }
  return {};
}

Status publish(PubSub* pubsub, SubscriptionKind kind, Call& call) {
  ASHLAR_TRY(check_name(kind, call.args[1]));
  Message message{std::string(call.args[1]), std::string(call.args[2]), kind == kShardChannel};
  ASHLAR_TRY_ASSIGN(const std::size_t receivers, pubsub->count_receivers(&message));
  if (call.effects.bytes + message.bytes() > call.allowance().memory_limit()) {
    return Status::too_large("the messages of one commit may take half of client-memory");
  }
  call.reply.integer(static_cast<int64_t>(receivers));
  call.effects.bytes += message.bytes();
  call.effects.messages.push_back(std::move(message));
  return {};
}

Status list_channels(PubSub* pubsub, SubscriptionKind kind, Call& call) {
  if (call.args.size() > 3) return arity_error(call.command.name);
  const std::string_view pattern = call.args.size() == 3 ? call.args[2] : "*";
  ASHLAR_TRY(check_name(kPattern, pattern));
  ASHLAR_TRY_ASSIGN(const std::vector<std::string> names, pubsub->names(kind, pattern));
  call.reply.array(names.size());
  for (const std::string& name : names) call.reply.bulk(name);
  return {};
}

Status count_subscribers(PubSub* pubsub, SubscriptionKind kind, Call& call) {
  call.reply.array(2 * (call.args.size() - 2));
  for (const std::string_view name : call.args.subspan(2)) {
    call.reply.bulk(name);
    call.reply.integer(static_cast<int64_t>(pubsub->count_subscribers(kind, name)));
  }
  return {};
}

Status count_patterns(PubSub* pubsub, SubscriptionKind kind, Call& call) {
  ASHLAR_TRY_ASSIGN(const std::vector<std::string> names, pubsub->names(kind, "*"));
  call.reply.integer(std::ssize(names));
  return {};
}

void add(CommandTable* table, PubSub* pubsub) {
  const auto with = [pubsub](auto handler, SubscriptionKind kind) {
    return std::bind_front(handler, pubsub, kind);
  };
  constexpr CommandFlags kOwn =
      kPubSub | kLoopThread | kWhileSubscribed | kNoTransaction | kPushes | kNeedsConnection;
  const KeySpecs patterns = channel_range(1, -1, 0, KeySpec::Resource::kChannelPattern);
  // Leaving a channel needs no permission.
  const KeySpecs left_channels = channel_range(1, -1, kNotKey, KeySpec::Resource::kNone);
  table->add(
      "pubsub",
      {{"subscribe", -2, kOwn, "", channel_range(1, -1), with(subscribe, kChannel),
        "Subscribes to channels."},
       {"psubscribe", -2, kOwn, "", patterns, with(subscribe, kPattern), "Subscribes to patterns."},
       {"ssubscribe", -2, kOwn, "", channel_range(1, -1, kNotKey), with(subscribe, kShardChannel),
        "Subscribes to shard channels."},
       {"unsubscribe", -1, kOwn, "", kNoKeys, with(unsubscribe, kChannel), "Leaves channels."},
       {"punsubscribe", -1, kOwn, "", kNoKeys, with(unsubscribe, kPattern), "Leaves patterns."},
       {"sunsubscribe", -1, kOwn, "", left_channels, with(unsubscribe, kShardChannel),
        "Leaves shard channels."},
       {"publish", 3, kPubSub | kPublishes, "@fast", channel_range(1, 1), with(publish, kChannel),
        "Sends a message to a channel.", cluster_role(ClusterRole::kPublish)},
       {"spublish", 3, kPubSub | kPublishes, "@fast", channel_range(1, 1, kNotKey),
        with(publish, kShardChannel), "Sends a message to a shard channel.",
        cluster_role(ClusterRole::kPublish)},
       {"pubsub|channels", -2, kPubSub, "", kNoKeys, with(list_channels, kChannel),
        "Lists the channels that have subscribers.", cluster_role(ClusterRole::kListChannels)},
       {"pubsub|shardchannels", -2, kPubSub, "", kNoKeys, with(list_channels, kShardChannel),
        "Lists the shard channels that have subscribers.",
        cluster_role(ClusterRole::kListChannels)},
       {"pubsub|numsub", -2, kPubSub, "", kNoKeys, with(count_subscribers, kChannel),
        "Counts the subscribers of channels.", cluster_role(ClusterRole::kCountSubscribers)},
       {"pubsub|shardnumsub", -2, kPubSub, "", kNoKeys, with(count_subscribers, kShardChannel),
        "Counts the subscribers of shard channels.", cluster_role(ClusterRole::kCountSubscribers)},
       {"pubsub|numpat", 2, kPubSub, "", kNoKeys, with(count_patterns, kPattern),
        "Counts the patterns that have subscribers.", cluster_role(ClusterRole::kCountPatterns)}});
}

}  // namespace
}  // namespace ashlar::redis::pubsub_commands

namespace ashlar::redis {

void add_pubsub_commands(CommandTable* table, PubSub* pubsub) {
  pubsub_commands::add(table, pubsub);
}

}  // namespace ashlar::redis
