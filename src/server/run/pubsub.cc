#include "server/run/pubsub.h"

#include <memory>
#include <set>
#include <utility>

namespace ashlar::redis {
namespace {

// The nodes and copies of a subscription, besides its name.
constexpr std::size_t kBytesPerSubscription = 256;

// A notice, and an entry in an output queue.
constexpr std::size_t kBytesPerReceiver = 192;
// About 10 ms.
constexpr uint64_t kMatchingSteps = 100'000;

Status matching_too_long() {
  return command_error("ERR matching the channels and patterns takes too long");
}

std::string message_frame(const Message& message, SubscriptionKind kind, std::string_view topic) {
  std::string frame;
  Reply reply(&frame, Protocol::kResp3);
  reply.raw(kind == kPattern ? "4\r\n" : "3\r\n");
  reply.bulk(kind == kPattern ? "pmessage" : kind == kChannel ? "message" : "smessage");
  if (kind == kPattern) reply.bulk(topic);
  reply.bulk(message.channel);
  reply.bulk(message.payload);
  return frame;
}

std::size_t subscription_bytes(std::string_view name) {
  return kBytesPerSubscription + 2 * name.size();
}

}  // namespace

void PubSub::subscribe(Client& client, SubscriptionKind kind, std::string_view name) {
  if (!client.subscriptions[kind].emplace(name).second) return;
  ++client.subscription_count;
  client.subscription_bytes += subscription_bytes(name);
  const Locked lock(mutex_);
  topics_[kind][std::string(name)].emplace(client.id, client.home);
  publish_counts(client);
}

void PubSub::unsubscribe(Client& client, SubscriptionKind kind, std::string_view name) {
  const auto own = client.subscriptions[kind].find(name);
  if (own == client.subscriptions[kind].end()) return;
  --client.subscription_count;
  client.subscription_bytes -= subscription_bytes(name);
  const Locked lock(mutex_);
  if (const auto topic = topics_[kind].find(name); topic != topics_[kind].end()) {  // see silence()
    topic->second.erase(client.id);
    if (topic->second.empty()) topics_[kind].erase(topic);
  }
  client.subscriptions[kind].erase(own);  // last, as `name` may be a view of it
  publish_counts(client);
}

void PubSub::unsubscribe_all(Client& client) {
  for (const SubscriptionKind kind : {kChannel, kPattern, kShardChannel}) {
    while (!client.subscriptions[kind].empty()) {
      unsubscribe(client, kind, *client.subscriptions[kind].begin());
    }
  }
}

void PubSub::silence(const std::function<bool(uint64_t client_id, SubscriptionKind kind,
                                              std::string_view name)>& is_revoked) {
  const Locked lock(mutex_);
  for (const SubscriptionKind kind : {kChannel, kPattern, kShardChannel}) {
    for (auto& topic : topics_[kind]) {
      std::erase_if(topic.second, [&](const auto& subscriber) {
        return is_revoked(subscriber.first, kind, topic.first);
      });
    }
    std::erase_if(topics_[kind], [](const auto& topic) { return topic.second.empty(); });
  }
}

void PubSub::publish_counts(Client& client) {
  client.record->channels = client.subscriptions[kChannel].size();
  client.record->patterns = client.subscriptions[kPattern].size();
  client.record->shard_channels = client.subscriptions[kShardChannel].size();
  gauges_.channels = topics_[kChannel].size();
  gauges_.patterns = topics_[kPattern].size();
  gauges_.shard_channels = topics_[kShardChannel].size();
}

template <typename Visit>
Status PubSub::for_each_topic(const Message& message, uint64_t steps, const Visit& visit) const {
  const SubscriptionKind kind = message.is_sharded ? kShardChannel : kChannel;
  if (const auto topic = topics_[kind].find(message.channel); topic != topics_[kind].end()) {
    visit(kind, topic->first, topic->second);
  }
  if (message.is_sharded) return {};
  Allowance allowance(steps);
  for (const auto& [pattern, subscribers] : topics_[kPattern]) {
    const Result<bool> matches = matches_pattern(pattern, message.channel, allowance);
    if (!matches.ok()) return matching_too_long();
    if (*matches) visit(kPattern, pattern, subscribers);
  }
  return {};
}

Result<std::size_t> PubSub::count_receivers(Message* message) const {
  std::size_t receivers = 0;
  const auto count = [&](SubscriptionKind, const std::string&, const Subscribers& subscribers) {
    // One topic's frame takes the place of the message itself.
    const std::size_t frame_bytes =
        receivers == 0 ? 0 : message->channel.size() + message->payload.size();
    message->fan_out_bytes += frame_bytes + subscribers.size() * kBytesPerReceiver;
    receivers += subscribers.size();
  };
  const Locked lock(mutex_);
  ASHLAR_TRY(for_each_topic(*message, kMatchingSteps, count));
  return receivers;
}

std::size_t PubSub::count_subscribers(SubscriptionKind kind, std::string_view name) const {
  const Locked lock(mutex_);
  const auto topic = topics_[kind].find(name);
  return topic == topics_[kind].end() ? 0 : topic->second.size();
}

Result<std::vector<std::string>> PubSub::names(SubscriptionKind kind,
                                               std::string_view pattern) const {
  std::vector<std::string> found;
  const Locked lock(mutex_);
  Allowance allowance(kMatchingSteps + topics_[kind].size());
  for (const auto& [name, subscribers] : topics_[kind]) {
    const Result<bool> matches = matches_pattern(pattern, name, allowance);
    if (!matches.ok()) return matching_too_long();
    if (*matches) found.push_back(name);
  }
  return found;
}

void PubSub::send(const Message& message, std::set<Mailbox*>* homes) const {
  const auto put = [&](SubscriptionKind kind, const std::string& topic,
                       const Subscribers& subscribers) {
    const auto delivery =
        std::make_shared<const Delivery>(Delivery{kind, topic, message_frame(message, kind, topic),
                                                  subscribers.size(), message.is_for_gateway});
    for (const auto& [id, home] : subscribers) {
      home->put({id, Notice::Kind::kMessage, {}, delivery});
      homes->insert(home);
    }
  };
  // PUBLISH has matched within half of this. Only patterns added since can exceed it.
  static_cast<void>(for_each_topic(message, 2 * kMatchingSteps, put));
}

void PubSub::send_event(const Message& event, std::set<Mailbox*>* homes) const {
  const EventClasses setting = tunables_.keyspace_events.load(std::memory_order_relaxed);
  if ((setting & event.event_class) == 0) return;
  if (topics_[kChannel].empty() && topics_[kPattern].empty()) return;
  const std::string database = "@" + std::to_string(event.database) + "__:";
  if ((setting & kKeyspaceChannel) != 0) {
    send({.channel = "__keyspace" + database + event.payload,
          .payload = event.channel,
          .is_for_gateway = event.is_for_gateway},
         homes);
  }
  if ((setting & kKeyeventChannel) != 0) {
    send({.channel = "__keyevent" + database + event.channel,
          .payload = event.payload,
          .is_for_gateway = event.is_for_gateway},
         homes);
  }
}

void PubSub::deliver(Effects* effects, bool forwards) {
  if (effects->messages.empty()) return;
  std::set<Mailbox*> homes;
  {
    // Held for all of them, so that every subscriber sees messages in the same order.
    const Locked lock(mutex_);
    for (const Message& message : effects->messages) {
      message.event_class != 0 ? send_event(message, &homes) : send(message, &homes);
      if (forwards && forward_) forward_(message);
    }
  }
  for (Mailbox* home : homes) home->ring();
  *effects = {};
}

}  // namespace ashlar::redis
