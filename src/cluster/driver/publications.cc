#include "cluster/driver/publications.h"

#include <utility>

#include "base/limits.h"
#include "replication/protocol.h"
#include "server/run/key_observer.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kRequestRenewalNs = 1'000'000'000;
constexpr uint64_t kRenewalsPerPeriod = 10;
// No setting has this class.
constexpr redis::EventClasses kMarkEvent = 1U << 30;
constexpr std::size_t kKeptMarks = 1024;

}  // namespace

void Publications::forward(const redis::Message& message) const {
  const redis::EventClasses requested = context_.server.tunables.replica_events;
  if ((message.event_class != 0 && (message.event_class & requested) == 0) ||
      message.channel.size() + message.payload.size() > kMaximumCommitBytes) {
    return;
  }
  send_(replication::Publication{message.channel, message.payload, message.is_sharded,
                                 message.event_class, static_cast<uint8_t>(message.database)}
            .encode());
}

void Publications::send_mark(std::string_view mark) const {
  send_(replication::Publication{"mark", mark, false, kMarkEvent}.encode());
}

bool Publications::has_mark(std::string_view mark) const {
  const Locked lock(mutex_);
  return std::ranges::find(marks_, mark) != marks_.end();
}

void Publications::deliver(std::string_view payload) {
  const auto published = replication::Publication::decode(payload);
  if (!published.ok()) return;
  if (published->event_class == kMarkEvent) {
    const Locked lock(mutex_);
    if (marks_.size() == kKeptMarks) marks_.pop_back();
    marks_.emplace_front(published->text);
    return context_.parts.parking.poke();
  }
  if (published->event_class != 0 && published->channel.empty()) {
    requested_ |= published->event_class;
    return report_requested_events();
  }
  redis::Effects effects;
  effects.messages.push_back({.channel = std::string(published->channel),
                              .payload = std::string(published->text),
                              .is_sharded = published->is_sharded,
                              .event_class = published->event_class,
                              .database = published->database,
                              .is_for_gateway = published->event_class != 0});
  context_.parts.pubsub.deliver_here(&effects);
}

void Publications::renew_requests(uint64_t now_ns) {
  const bool is_due = now_ns >= renewal_ns_;
  if (is_due) {
    renewal_ns_ = now_ns + kRequestRenewalNs;
    if (++renewals_ % kRenewalsPerPeriod == 0) requested_before_ = std::exchange(requested_, 0);
    report_requested_events();
  }
  const bool may_ask = context_.server.settings.cluster.gateway_port != 0;
  const redis::EventClasses wanted = may_ask ? context_.server.tunables.published_events() : 0;
  if ((std::exchange(own_request_, wanted) != wanted || is_due) && wanted != 0)
    send_(replication::Publication{{}, {}, false, wanted}.encode());
}

void Publications::report_requested_events() {
  const redis::EventClasses all = requested_ | requested_before_;
  if (context_.server.tunables.replica_events.exchange(all) != all)
    redis::update_key_observers(context_.server);
}

}  // namespace ashlar::cluster
