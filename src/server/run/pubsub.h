// Channels, their subscribers, and the commands for them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "commands/core/command_table.h"
#include "server/run/client.h"
#include "server/run/mailbox.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// Threads: any. A client's subscriptions change only on its event loop.
class PubSub {
 public:
  explicit PubSub(ServerState* state) : gauges_(state->gauges), tunables_(state->tunables) {}

  void subscribe(Client& client, SubscriptionKind kind, std::string_view name);
  void unsubscribe(Client& client, SubscriptionKind kind, std::string_view name);
  void unsubscribe_all(Client& client);
  // Sends no more messages for the subscriptions that `is_revoked` picks. Their clients must close.
  void silence(const std::function<bool(uint64_t client_id, SubscriptionKind kind,
                                        std::string_view name)>& is_revoked);

  // Matching patterns holds the lock, so it is limited: these two fail if it takes too long.
  // Also sets message->fan_out_bytes.
  Result<std::size_t> count_receivers(Message* message) const;
  // Of the channels or patterns that have subscribers.
  Result<std::vector<std::string>> names(SubscriptionKind kind, std::string_view pattern) const;
  std::size_t count_subscribers(SubscriptionKind kind, std::string_view name) const;

  // Hands the messages to the subscribers' event loops, and leaves `effects` empty.
  void deliver(Effects* effects) { deliver(effects, true); }
  // The same without forwarding them.
  void deliver_here(Effects* effects) { deliver(effects, false); }
  // Set before clients are served: gets each delivered message, for other servers.
  void set_forwarder(std::function<void(const Message&)> forward) { forward_ = std::move(forward); }

 private:
  using Subscribers = std::map<uint64_t, Mailbox*>;  // by client id
  using Topics = std::map<std::string, Subscribers, std::less<>>;

  // Calls visit(kind, name, subscribers) for each topic that gets the message.
  template <typename Visit>
  Status for_each_topic(const Message& message, uint64_t steps, const Visit& visit) const
      ASHLAR_REQUIRES(mutex_);
  void deliver(Effects* effects, bool forwards);
  // Both add the mailboxes that have to be rung.
  void send(const Message& message, std::set<Mailbox*>* homes) const ASHLAR_REQUIRES(mutex_);
  void send_event(const Message& event, std::set<Mailbox*>* homes) const ASHLAR_REQUIRES(mutex_);
  void publish_counts(Client& client) ASHLAR_REQUIRES(mutex_);

  ServerGauges& gauges_;
  const Tunables& tunables_;
  std::function<void(const Message&)> forward_;
  mutable Mutex mutex_;
  std::array<Topics, kSubscriptionKinds> topics_ ASHLAR_GUARDED_BY(mutex_);
};

void add_pubsub_commands(CommandTable* table, PubSub* pubsub);

}  // namespace ashlar::redis
