// Fetches the keys and records of a transaction across shards in few round trips.
#pragma once

#include <deque>
#include <set>
#include <string>

#include "cluster/span/shard_access.h"

namespace ashlar::cluster {

// A miss takes along what the handler has announced. A script announces nothing, so after some
// misses its further keys and members are *guessed*: to be like an earlier one of the same pattern,
// or else absent. The result of such a run is discarded, all that it has guessed is fetched, and
// the script runs again. So it is with MULTI, pipelines and SORT.
//
// Threads: that of the access.
class RowFetcher {
 public:
  // A shard, and a key as it is stored there.
  using Address = std::pair<int, std::string>;

  RowFetcher(ShardAccess* access, std::size_t cache_bytes)
      : access_(*access), cache_bytes_(cache_bytes) {}

  // Claims a client's key. The result lasts until the next call.
  Result<const StoredRow*> get(int shard, std::string_view key, bool wants_plain);
  void announce(Address address, bool wants_plain);
  void forget_announced() { announced_.clear(); }
  // Fetches what was announced. With values it stops when the cache is full, and returns false.
  Result<bool> fetch_announced();

  // `begins` is called before the first guess.
  void guess_after(std::size_t misses, std::function<void()> begins) {
    exact_misses_ = misses;
    guessing_begins_ = std::move(begins);
  }
  // They count as announced.
  std::size_t guesses() const { return guessed_.size(); }

 private:
  struct Wanted {
    Address address;
    bool wants_plain = false;
  };

  const StoredRow* find(int shard, std::string_view key, bool wants_plain) const;
  Result<const StoredRow*> guess(Wanted wanted);
  bool has_leader(int shard) const { return access_.topology().of_slot(shard)->leader != 0; }
  void announce_next_items(int shard, std::string_view key);
  Status fetch_batch();

  ShardAccess& access_;
  const std::size_t cache_bytes_;
  std::deque<Wanted> announced_;
  std::size_t exact_misses_ = 0;  // that are left
  std::function<void()> guessing_begins_;
  std::map<Address, StoredRow> examples_;  // by pattern
  std::set<Address> guessed_;
  std::size_t exact_lookups_ = 0;  // before the first guess
  std::size_t guessing_lookups_ = 0;
};

}  // namespace ashlar::cluster
