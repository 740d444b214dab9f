// Whether the server behind the admin port is starting, serving or stopping.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <string_view>

#include "base/mutex.h"

namespace ashlar::web {

// [WEB-6] The admin port is open before and after the server's parts exist. It uses them only
//         while it has a lease.
//
// Threads: any.
class ServerPhase {
 public:
  // Is false unless the server is serving. Taking it never waits for a change of phase.
  class Lease {
   public:
    explicit Lease(ServerPhase& phase);
    ~Lease();
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;

    explicit operator bool() const { return is_held_; }
    // Why the lease is false.
    std::string_view reason() const;

   private:
    ServerPhase& phase_;
    bool is_held_ = false;
  };

  void begin_serving();
  // Waits for the end of all leases, whose holders poll is_stopping().
  void begin_stopping();
  bool is_stopping() const { return is_stopping_; }

 private:
  std::atomic<bool> is_stopping_{false};
  Mutex mutex_;
  std::condition_variable_any lease_ended_;
  bool is_serving_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::size_t leases_ ASHLAR_GUARDED_BY(mutex_) = 0;
};

}  // namespace ashlar::web
