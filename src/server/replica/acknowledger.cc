#include "server/replica/acknowledger.h"

#include <pthread.h>

#include <chrono>
#include <utility>

#include "base/mutants.h"
#include "db/engine.h"

namespace ashlar::redis {

Acknowledger::Acknowledger(Shard* shard, net::Stream* stream)
    : shard_(*shard), stream_(*stream), thread_([this] { work(); }) {}

Acknowledger::~Acknowledger() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  stream_.shut_down();
  changed_.notify_one();
  thread_.join();
}

void Acknowledger::acknowledge(SequenceNumber applied, bool wants_sync) {
  {
    const Locked lock(mutex_);
    if (applied_ == applied && !wants_sync) return;
    applied_ = applied;
    wants_sync_ = wants_sync_ || wants_sync;
    is_due_ = true;
  }
  changed_.notify_one();
}

void Acknowledger::ask_for_events(uint32_t classes) {
  {
    const Locked lock(mutex_);
    if (std::exchange(event_classes_, classes) == classes) return;
    is_due_ = true;
  }
  changed_.notify_one();
}

Status Acknowledger::failure() {
  const Locked lock(mutex_);
  return failure_;
}

void Acknowledger::work() {
  using replication::Type;
  // Also between the syncs that no client waits for.
  constexpr std::chrono::milliseconds kInterval{250};
  pthread_setname_np(pthread_self(), "ashlar-acks");
  replication::ChannelWriter channel(
      [this](std::string_view bytes) { return stream_.write(bytes); });
  replication::Ack ack;
  auto synced_at = std::chrono::steady_clock::now();
  UniqueLock lock(mutex_);
  for (Status sent; sent.ok() && failure_.ok();) {
    changed_.wait_for(lock.native(), kInterval,
                      [this]() ASHLAR_REQUIRES(mutex_) { return is_due_ || is_stopping_; });
    if (is_stopping_) return;
    is_due_ = false;
    const bool has_data = applied_.has_value();
    const bool has_advanced = applied_.value_or(0) != ack.applied;
    ack.applied = applied_.value_or(0);
    ack.event_classes = event_classes_;
    const auto now = std::chrono::steady_clock::now();
    const bool syncs = (std::exchange(wants_sync_, false) || now - synced_at >= kInterval) &&
                       ack.durable < ack.applied;
    lock.unlock();
    if (!has_data) {
      sent = channel.send(Type::kKeepAlive);
    } else if (has_advanced || !syncs) {
      sent = channel.send(Type::kAck, {ack.encode()});
    }
    Status synced;
    if (syncs && sent.ok()) {
      if (!ASHLAR_MUTANT("ack-before-sync")) synced = shard_.engine().sync();
      synced_at = now;
      if (synced.ok()) ack.durable = ack.applied;
      sent = channel.send(Type::kAck, {ack.encode()});
    }
    lock.lock();
    failure_ = std::move(synced);
  }
  stream_.shut_down();
}

}  // namespace ashlar::redis
