// Sets a database's expiry clock back without reviving the keys that have expired.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "db/write/commit.h"

namespace ashlar {

class Engine;

// After a smaller step back, the expiry clock waits for the wall clock.
inline constexpr uint64_t kMinimumRewindMs = 5000;

struct Rewind {
  uint64_t from_ms = 0;
  uint64_t to_ms = 0;
};

struct ReturningKeys {
  std::vector<std::string> keys;
  std::string next_key;  // where the search goes on; empty at the end
};

// The stored keys from `first_key` on that are expired before the rewind and live after it. The
// search ends once their deletions would take `maximum_bytes`.
Result<ReturningKeys> find_returning_keys(const Engine& engine, const Rewind& rewind,
                                          std::string_view first_key, std::size_t maximum_bytes);

// A database with deadlines records the latest time by which keys may have expired, so that it
// notices a step back across a reopening. The record lags by up to kMinimumRewindMs.
// Returns 0 if there is no intact record.
uint64_t recorded_time_ms(const Engine& engine);
// Never fails: a database must work without the record, on a full disk for example.
void record_time(const Engine& engine, uint64_t time_ms, bool syncs = false);

// Whether a primary has made this commit because its time went back. Either side may then have
// dropped keys that are live again, so a replica takes a full copy instead of applying the commit.
bool announces_rewind(const Commit& commit);

// Keeps the record, and the expiry clock near the wall clock, for a database that follows no other.
//
// Ownership: a part of the engine.
// Threads:   any.
// Invariant: [TTL-4] The deletions of a rewind are on disk before the record goes back, and the
//            record is before the clock does. So a crash neither revives a key nor lets an outdated
//            record expire a new one.
class ClockKeeper {
 public:
  explicit ClockKeeper(Engine& engine);

  // At opening and at a promotion: moves the clock up to a record that is far ahead of it.
  void resume();
  // Renews the record if it is older than `lag_ms`, unless another thread is writing it.
  void record(uint64_t lag_ms);

  // Whether the expiry clock is far ahead of the wall clock, and can be set back.
  bool must_rewind() const;
  // If so, deletes the keys that would return, tells the replicas, and sets the clock back. This
  // scans the database and commits, so the caller must not hold the commit lock; in a server it
  // holds the commit turn. A failure is logged, and a later call tries again.
  // Returns by how many milliseconds the clock was set back.
  uint64_t rewind_if_ahead() { return must_rewind() ? rewind() : 0; }

 private:
  uint64_t rewind();

  Engine& engine_;
  std::mutex rewind_mutex_;
  std::mutex record_mutex_;  // taken after rewind_mutex_
  std::atomic<uint64_t> next_attempt_ns_{0};
};

}  // namespace ashlar
