// Sets a database's expiry clock back without reviving the keys that have expired.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/database.h"
#include "db/engine.h"

namespace ashlar::replication {

// After a smaller step back, a primary's expiry clock waits for its wall clock.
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

// A server that replicates records the latest time by which it may have dropped keys, so that it
// notices a step back across a restart. The record lags by up to kMinimumRewindMs.
// Returns 0 if there is no intact record.
uint64_t recorded_time_ms(const Engine& engine);
// Neither syncs nor fails: a server must work without the record, on a full disk for example.
void record_time(const Engine& engine, uint64_t time_ms);

// Whether a primary has made this commit because its time went back. Either side may then have
// dropped keys that are live again, so a replica takes a full copy instead of applying the commit.
bool announces_rewind(const Commit& commit);

// If a primary's expiry clock is far ahead of its wall clock, deletes those keys and sets the clock
// back. Announces that, or a step back since the recorded time, to replicas, and keeps the record.
// Takes the commit turn. Returns by how many milliseconds the clock was set back.
Result<uint64_t> rewind_to_wall_clock(Database& database);

}  // namespace ashlar::replication
