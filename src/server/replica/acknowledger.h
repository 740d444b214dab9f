// Tells the primary how far a replica is.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <optional>
#include <thread>

#include "base/mutex.h"
#include "net/stream.h"
#include "replication/protocol.h"
#include "server/state/shard.h"

namespace ashlar::redis {

// It has a thread, so that commits are applied during a sync, and the link stays alive during a
// long copy.
//
// Threads: any.
class Acknowledger {
 public:
  Acknowledger(Shard* shard, net::Stream* stream);
  // Shuts the stream down.
  ~Acknowledger();

  // Until the first call it sends only keep-alives. The database is not replaced after it.
  void acknowledge(SequenceNumber applied, bool wants_sync);
  // Tells the primary which keyspace events to send. It must have offered them.
  void ask_for_events(uint32_t classes);
  // Why it has shut the stream down, if a sync has failed.
  Status failure();

 private:
  void work();

  Shard& shard_;
  net::Stream& stream_;
  Mutex mutex_;
  std::condition_variable changed_;
  std::optional<SequenceNumber> applied_ ASHLAR_GUARDED_BY(mutex_);
  uint32_t event_classes_ ASHLAR_GUARDED_BY(mutex_) = 0;
  bool is_due_ ASHLAR_GUARDED_BY(mutex_) = false;
  bool wants_sync_ ASHLAR_GUARDED_BY(mutex_) = false;
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  Status failure_ ASHLAR_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace ashlar::redis
