#include "server/replica/replica_set.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "server/run/key_observer.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kMostReplicas = 64;

// One replica must not count twice, although its earlier link may outlast its machine's restart.
// The address alone does not tell, as several can be behind one.
bool is_same_replica(const SyncRequest& a, const SyncRequest& b) {
  const auto place_of = [](std::string_view id) { return id.substr(0, id.find('-')); };
  return a.id == b.id || (a.address == b.address && place_of(a.id) == place_of(b.id));
}

}  // namespace

ReplicaSet::~ReplicaSet() {
  Sessions sessions;
  {
    const Locked lock(mutex_);
    sessions.swap(sessions_);
  }
  sessions.clear();  // their threads call back until they are joined
}

template <typename Visit>
void ReplicaSet::for_each_live(const Visit& visit) const {
  const Locked lock(mutex_);
  for (const auto& session : sessions_) {
    if (!session->is_stopping()) visit(*session);
  }
}

Status ReplicaSet::add(std::shared_ptr<net::Stream> stream, const SyncRequest& request) {
  ReplicaSession::Hooks hooks{
      .changed = [this] { wake(); },
      .wanted_durable =
          [this] {
            return server_.tunables.sync_replicas > 0 ? UINT64_MAX : wanted_durable_.load();
          },
      .is_awaited =
          [this] {
            return server_.tunables.sync_replicas > 0 || server_.gauges.parked_clients > 0;
          }};
  Sessions ended;  // destroyed after the lock is released
  const Locked lock(mutex_);
  if (!is_open_) {
    return command_error("NOMASTERLINK Can't SYNC while not connected with my master");
  }
  for (auto& session : sessions_) {
    if (is_same_replica(session->request(), request)) session->stop();
    if (session->has_ended()) ended.push_back(std::move(session));
  }
  std::erase(sessions_, nullptr);
  if (sessions_.size() >= kMostReplicas) {
    return command_error("ERR a server has at most " + std::to_string(kMostReplicas) + " replicas");
  }
  auto session = std::make_shared<ReplicaSession>(&server_, server_.shard->share(),
                                                  std::move(stream), request, std::move(hooks));
  sessions_.reserve(sessions_.size() + 1);
  try {
    session->start();
  } catch (const std::system_error& error) {
    return command_error(std::string("ERR cannot start a thread: ") + error.what());
  }
  sessions_.push_back(std::move(session));
  return {};
}

void ReplicaSet::set_open(bool is_open) {
  is_open_ = is_open;
  if (is_open) return;
  for_each_live([](ReplicaSession& session) { session.stop(); });
  wake();
}

std::vector<ReplicaStatus> ReplicaSet::list() const {
  std::vector<ReplicaStatus> all;
  for_each_live([&](const ReplicaSession& session) { all.push_back(session.status()); });
  return all;
}

UpgradeMembers ReplicaSet::upgrade_members() const {
  UpgradeMembers members;
  for_each_live([&](const ReplicaSession& session) {
    const SyncRequest& request = session.request();
    members.push_back({"replica", request.address.to_string(), true, request.versions});
  });
  return members;
}

std::size_t ReplicaSet::count(SequenceNumber sequence, bool is_durable) const {
  std::size_t count = 0;
  for_each_live([&](const ReplicaSession& session) {
    if (session.has_reached(sequence, is_durable)) ++count;
  });
  return count;
}

void ReplicaSet::want_durable(SequenceNumber sequence) {
  SequenceNumber wanted = wanted_durable_;
  while (wanted < sequence && !wanted_durable_.compare_exchange_weak(wanted, sequence)) {
  }
  for_each_live([](ReplicaSession& session) { session.wake(); });
}

bool ReplicaSet::await_durable(SequenceNumber sequence) {
  const auto is_confirmed = [&] { return count(sequence, true) >= server_.tunables.sync_replicas; };
  bool was_confirmed = false;
  wait_for(std::chrono::milliseconds(server_.tunables.sync_timeout_ms),
           [&] { return (was_confirmed = is_confirmed()) || !is_open_; });
  return was_confirmed;
}

bool ReplicaSet::wait_for(std::chrono::milliseconds timeout,
                          const std::function<bool()>& is_ready) {
  UniqueLock lock(wait_mutex_);
  return changed_.wait_for(lock.native(), timeout, is_ready);
}

void ReplicaSet::wake() {
  EventClasses added_events = 0;
  {
    const Locked lock(wait_mutex_);
    server_.gauges.streaming_replicas = count(0, false);
    EventClasses events = 0;
    for_each_live([&](const auto& session) { events |= session.status().ack.event_classes; });
    events &= ~kKeyMissEvent;  // each server reports its own
    if (events != server_.tunables.replica_events) {
      added_events = events & ~server_.tunables.replica_events.exchange(events);
    }
  }
  if (added_events != 0) update_key_observers(server_);
  changed_.notify_all();
  parking_.poke();
}

void ReplicaSet::forward(const Message& message) {
  if (server_.gauges.streaming_replicas == 0 || message.event_class == kKeyMissEvent ||
      message.channel.size() + message.payload.size() > kMaximumCommitBytes) {
    return;
  }
  const auto publication = std::make_shared<const std::string>(
      replication::Publication{message.channel, message.payload, message.is_sharded,
                               message.event_class, static_cast<uint8_t>(message.database)}
          .encode());
  for_each_live([&](ReplicaSession& session) { session.forward(publication); });
}

}  // namespace ashlar::redis
