// The keys that clients WATCH.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace ashlar::redis {

// Counts the changes of one watched key.
struct WatchedKey {
  uint64_t writes = 0;
  uint64_t range_deletions = 0;
};

// One client's view of a key at the time of WATCH.
struct Watch {
  std::shared_ptr<const WatchedKey> key;
  WatchedKey seen;
  bool existed = false;
  uint64_t expires_at_ms = 0;

  // Whether the key was written, flushed or has expired since.
  bool is_violated(uint64_t now_ms) const {
    const bool flushed = existed && key->range_deletions != seen.range_deletions;
    return key->writes != seen.writes || flushed || (expires_at_ms != 0 && now_ms >= expires_at_ms);
  }
};

// Keys are stored keys. A client stops watching by dropping its Watch, on any thread.
//
// Threads: the writer.
class WatchTable {
 public:
  // The keys that clients watch in all tables. Any thread may call it.
  static uint64_t total_keys();

  bool empty() const { return keys_.empty(); }
  std::shared_ptr<const WatchedKey> watch(std::string_view key);
  void note_write(std::string_view key);
  // An empty `to` means no end.
  void note_range_deletion(std::string_view from, std::string_view to);
  // As if every key had been written.
  void violate_all();
  // Forgets the keys that no client watches any more.
  void prune();

 private:
  static constexpr std::size_t kFirstPruneSize = 64;

  std::map<std::string, std::weak_ptr<WatchedKey>, std::less<>> keys_;
  std::size_t prune_size_ = kFirstPruneSize;
};

}  // namespace ashlar::redis
