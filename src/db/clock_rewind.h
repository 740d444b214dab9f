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

inline constexpr std::string_view kExpiryRecordName = ".expired";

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

// A replica records the time of its primary, so that it notices a step back across a restart. That
// record lags by up to kMinimumRewindMs. Returns it, or the latest deadline that the database has
// itself treated as passed if that is later; 0 if there is neither.
uint64_t recorded_time_ms(const Engine& engine);
// Never fails: a database must work without the record, on a full disk for example.
void record_time(const Engine& engine, uint64_t time_ms, bool syncs = false);

// Whether a primary has made this commit because its time went back. Either side may then have
// dropped keys that are live again, so a replica takes a full copy instead of applying the commit.
bool announces_rewind(const Commit& commit);

// For a database that follows no other, keeps the expiry clock near the wall clock, and keeps the
// record of the latest deadline that was treated as passed. Merely reading the clock records
// nothing. The record names the WAL generation and a sequence, and counts only for data that ends
// in that generation and has that sequence: other data may have keys that never expired.
//
// Ownership: a part of the engine.
// Threads:   any.
// Invariant: [TTL-4] The deletions of a rewind are on disk before the record goes back, and the
//            record is before the clock does. So a crash neither revives a key nor lets an outdated
//            record expire a new one.
class ClockKeeper {
 public:
  explicit ClockKeeper(Engine& engine);

  // After recovery, which found `generation` as the newest in the WAL: takes over the record.
  void open(uint64_t generation);
  // When a deferred writer has begun a new generation: ties the record to that.
  void follow_log();
  // At opening and at a promotion: moves the clock up to the record, unless that is far ahead in
  // a database that has had a replica, or has been one.
  void resume();
  // Makes the record exact.
  void close();
  // Gives a checkpoint a record of its own, if it would otherwise revive keys.
  void record_in_copy(const std::string& folder, uint64_t generation, SequenceNumber last) const;

  // Whether the expiry clock is far ahead of the wall clock, or was so on this replica before its
  // promotion, and can be set back.
  bool must_rewind() const;
  // If so, deletes the keys that would return, tells the replicas, and sets the clock back. This
  // scans the database and commits, so the caller must not hold the commit lock; in a server it
  // holds the commit turn. A failure is logged, and a later call tries again.
  // Returns by how many milliseconds the clock was set back.
  uint64_t rewind_if_ahead() { return must_rewind() ? rewind() : 0; }

 private:
  uint64_t rewind();
  void note_expired(uint64_t deadline_ms);
  // The caller of these two holds record_mutex_.
  void adopt_generation();
  void record(uint64_t time_ms, bool syncs);

  Engine& engine_;
  std::mutex rewind_mutex_;
  std::mutex record_mutex_;   // taken after rewind_mutex_; guards the next four
  uint64_t generation_ = 0;   // 0 in a read-only database
  uint64_t recorded_ms_ = 0;  // at least ExpiryClock::expired_until_ms(), if there is a generation
  uint64_t recorded_at_ns_ = 0;
  uint64_t lead_ms_ = 0;  // by how much the last record could exceed its deadline
  std::atomic<bool> must_announce_{false};
  std::atomic<uint64_t> next_attempt_ns_{0};
};

}  // namespace ashlar
