// Channels, their subscribers, and the commands for them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "server/run/client.h"
#include "server/run/mailbox.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// Threads: any. A client's subscriptions change only on its event loop.
class PubSub {
 public:
  explicit PubSub(ServerGauges* gauges) : gauges_(*gauges) {}

  void subscribe(Client& client, SubscriptionKind kind, std::string_view name);
  void unsubscribe(Client& client, SubscriptionKind kind, std::string_view name);
  void unsubscribe_all(Client& client);

  std::size_t count_receivers(const Message& message) const;
  std::size_t count_subscribers(SubscriptionKind kind, std::string_view name) const;
  // Of the channels or patterns that have subscribers.
  std::vector<std::string> names(SubscriptionKind kind, std::string_view pattern) const;

  // Hands the messages to the subscribers' event loops, and leaves `effects` empty.
  void deliver(Effects* effects);

 private:
  using Subscribers = std::map<uint64_t, Mailbox*>;  // by client id
  using Topics = std::map<std::string, Subscribers, std::less<>>;

  // Calls visit(subscribers, pattern) for each topic that gets the message; pattern may be null.
  template <typename Visit>
  void for_each_topic(const Message& message, const Visit& visit) const ASHLAR_REQUIRES(mutex_);
  void publish_counts(Client& client) ASHLAR_REQUIRES(mutex_);

  ServerGauges& gauges_;
  mutable Mutex mutex_;
  std::array<Topics, kSubscriptionKinds> topics_ ASHLAR_GUARDED_BY(mutex_);
};

// The frame for a notice of a message. Empty if the client has unsubscribed since it was sent.
std::string message_frame(const Client& client, const Notice& notice);

void add_pubsub_commands(CommandTable* table, PubSub* pubsub);

}  // namespace ashlar::redis
