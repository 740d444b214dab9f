#include "server/run/parking.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/run/mailbox.h"

namespace ashlar::redis {

Parking::Parking(ServerGauges* gauges)
    : count_(gauges->parked_clients), thread_([this] { work(); }) {}

void Parking::stop() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void Parking::park(ClientPointer client) {
  client->drop_reads();
  ++count_;
  {
    const Locked lock(mutex_);
    arrivals_.push_back(std::move(client));
    is_poked_ = true;
  }
  changed_.notify_one();
}

void Parking::poke() {
  if (count_ == 0) return;
  {
    const Locked lock(mutex_);
    is_poked_ = true;
  }
  changed_.notify_one();
}

void Parking::work() {
  constexpr uint64_t kLongestWaitNs = 3'600'000'000'000;
  pthread_setname_np(pthread_self(), "ashlar-parking");
  std::vector<ClientPointer> clients;
  uint64_t deadline_ns = UINT64_MAX;
  UniqueLock lock(mutex_);
  while (!is_stopping_) {
    const uint64_t left_ns = deadline_ns - std::min(deadline_ns, steady_ns());
    changed_.wait_for(lock.native(), std::chrono::nanoseconds(std::min(left_ns, kLongestWaitNs)),
                      [this]() ASHLAR_REQUIRES(mutex_) { return is_poked_ || is_stopping_; });
    is_poked_ = false;
    clients.insert(clients.end(), arrivals_.begin(), arrivals_.end());
    arrivals_.clear();
    lock.unlock();
    deadline_ns = release_due(&clients);
    lock.lock();
  }
}

uint64_t Parking::release_due(std::vector<ClientPointer>* clients) {
  const uint64_t now_ns = steady_ns();
  uint64_t deadline_ns = UINT64_MAX;
  std::erase_if(*clients, [&](const ClientPointer& client) {
    Suspension& suspension = client->suspension;
    const uint64_t end_ns =
        suspension.wake_ns != UINT64_MAX ? suspension.wake_ns : suspension.deadline_ns;
    if (!suspension.is_over() && now_ns < end_ns) {
      deadline_ns = std::min(deadline_ns, end_ns);
      // A wait for a leader is short, and the client may have closed only its own direction.
      const bool is_wanted = !client->is_cancelled || client->must_finish_requests();
      if (!client->has_hung_up || (suspension.wake_ns != UINT64_MAX && is_wanted)) return false;
      client->is_closing = true;
    }
    --count_;
    return_to_loop(*client);
    return true;
  });
  return deadline_ns;
}

}  // namespace ashlar::redis
