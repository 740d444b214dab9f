// Clients that wait for something other than a key: replicas, commits, the end of a pause.
#pragma once

#include <atomic>
#include <condition_variable>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "server/run/client.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// Its thread holds each client until its Suspension ends, and then hands it back, so that the
// request runs again. A client that has hung up is closed instead.
//
// Threads: any.
class Parking {
 public:
  explicit Parking(ServerGauges* gauges);
  ~Parking() { stop(); }
  // Ends the thread. Parked clients are not handed back.
  void stop();

  void park(ClientPointer client);
  // After a change that a suspension may wait for. Costs one load while no client is parked.
  void poke();

 private:
  void work();
  // Returns the next deadline.
  uint64_t release_due(std::vector<ClientPointer>* clients);

  std::atomic<uint64_t>& count_;
  Mutex mutex_;
  std::condition_variable changed_;
  std::vector<ClientPointer> arrivals_ ASHLAR_GUARDED_BY(mutex_);
  bool is_poked_ ASHLAR_GUARDED_BY(mutex_) = false;
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace ashlar::redis
