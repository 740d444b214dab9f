// What the connections of one client have learned about its servers.
#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <vector>

#include "base/mutex.h"
#include "net/name_cache.h"
#include "net/stream.h"

namespace ashlar::client {

// Once one connection has found an address silent or unfit, the idle ones to it are outdated, and
// new ones try it last. An address has a host's name, or one of that host's IP addresses.
//
// Threads: any.
class AddressBook {
 public:
  using Time = std::chrono::steady_clock::time_point;

  void note_failure(const net::Address& address);
  // Time() if it has never failed.
  Time failed_at(const net::Address& address) const;
  // The address that has failed most recently comes last.
  void put_in_order(std::vector<net::Address>* addresses) const;

  net::NameCache names;
  // Whether the client has had a primary, so that a replica's refusal means a failover.
  std::atomic<bool> expects_primary{false};

 private:
  mutable Mutex mutex_;
  std::map<net::Address, Time> failures_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::client
