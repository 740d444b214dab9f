#include "server/run/pubsub.h"

#include <memory>
#include <set>
#include <utility>

namespace ashlar::redis {
namespace {

// The nodes and copies of a subscription, besides its name.
constexpr std::size_t kBytesPerSubscription = 256;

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
  const auto topic = topics_[kind].find(name);
  topic->second.erase(client.id);
  if (topic->second.empty()) topics_[kind].erase(topic);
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

void PubSub::publish_counts(Client& client) {
  client.record->channels = client.subscriptions[kChannel].size();
  client.record->patterns = client.subscriptions[kPattern].size();
  client.record->shard_channels = client.subscriptions[kShardChannel].size();
  gauges_.channels = topics_[kChannel].size();
  gauges_.patterns = topics_[kPattern].size();
  gauges_.shard_channels = topics_[kShardChannel].size();
}

template <typename Visit>
void PubSub::for_each_topic(const Message& message, const Visit& visit) const {
  const Topics& channels = topics_[message.is_sharded ? kShardChannel : kChannel];
  if (const auto topic = channels.find(message.channel); topic != channels.end()) {
    visit(topic->second, nullptr);
  }
  if (message.is_sharded) return;
  for (const auto& [pattern, subscribers] : topics_[kPattern]) {
    if (matches_pattern(pattern, message.channel)) visit(subscribers, &pattern);
  }
}

std::size_t PubSub::count_receivers(const Message& message) const {
  std::size_t receivers = 0;
  const Locked lock(mutex_);
  for_each_topic(message, [&](const Subscribers& subscribers, const std::string*) {
    receivers += subscribers.size();
  });
  return receivers;
}

std::size_t PubSub::count_subscribers(SubscriptionKind kind, std::string_view name) const {
  const Locked lock(mutex_);
  const auto topic = topics_[kind].find(name);
  return topic == topics_[kind].end() ? 0 : topic->second.size();
}

std::vector<std::string> PubSub::names(SubscriptionKind kind, std::string_view pattern) const {
  std::vector<std::string> found;
  const Locked lock(mutex_);
  for (const auto& [name, subscribers] : topics_[kind]) {
    if (matches_pattern(pattern, name)) found.push_back(name);
  }
  return found;
}

void PubSub::deliver(Effects* effects) {
  if (effects->messages.empty()) return;
  std::set<Mailbox*> homes;
  {
    // Held for all of them, so that every subscriber sees messages in the same order.
    const Locked lock(mutex_);
    for (Message& own : effects->messages) {
      const auto message = std::make_shared<const Message>(std::move(own));
      for_each_topic(*message, [&](const Subscribers& subscribers, const std::string* pattern) {
        for (const auto& [id, home] : subscribers) {
          home->put(pattern == nullptr ? Notice{id, Notice::Kind::kMessage, {}, message}
                                       : Notice{id, Notice::Kind::kMatch, *pattern, message});
          homes.insert(home);
        }
      });
    }
  }
  for (Mailbox* home : homes) home->ring();
  *effects = {};
}

std::string message_frame(const Client& client, const Notice& notice) {
  const Message& message = *notice.message;
  std::string frame;
  Reply reply(&frame, client.protocol);
  if (notice.kind == Notice::Kind::kMatch) {
    if (!client.subscriptions[kPattern].contains(notice.text)) return frame;
    reply.push(4);
    reply.bulk("pmessage");
    reply.bulk(notice.text);
  } else {
    const SubscriptionKind kind = message.is_sharded ? kShardChannel : kChannel;
    if (!client.subscriptions[kind].contains(message.channel)) return frame;
    reply.push(3);
    reply.bulk(message.is_sharded ? "smessage" : "message");
  }
  reply.bulk(message.channel);
  reply.bulk(message.payload);
  return frame;
}

}  // namespace ashlar::redis
