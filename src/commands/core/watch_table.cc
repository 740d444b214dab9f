#include "commands/core/watch_table.h"

#include <algorithm>
#include <atomic>

#include "commands/core/local_watch.h"

namespace ashlar::redis {
namespace {

struct CountedWatchedKey : LocalWatch {
  explicit CountedWatchedKey(std::string_view key) : LocalWatch{{}, std::string(key)} { ++count; }
  ~CountedWatchedKey() { --count; }

  static inline std::atomic<uint64_t> count{0};
};

}  // namespace

uint64_t WatchTable::total_keys() {
  return CountedWatchedKey::count;
}

std::shared_ptr<const WatchedKey> WatchTable::watch(std::string_view key) {
  if (keys_.size() >= prune_size_) prune();
  std::weak_ptr<WatchedKey>& entry = keys_[std::string(key)];
  std::shared_ptr<WatchedKey> watched = entry.lock();
  if (watched == nullptr) entry = watched = std::make_shared<CountedWatchedKey>(key);
  return watched;
}

void WatchTable::note_write(std::string_view key) {
  const auto entry = keys_.find(key);
  if (entry == keys_.end()) return;
  if (const auto watched = entry->second.lock()) ++watched->writes;
}

void WatchTable::note_range_deletion(std::string_view from, std::string_view to) {
  for (auto at = keys_.lower_bound(from); at != keys_.end() && (to.empty() || at->first < to);
       ++at) {
    if (const auto watched = at->second.lock()) ++watched->range_deletions;
  }
}

void WatchTable::violate_all() {
  for (const auto& [key, entry] : keys_) {
    if (const auto watched = entry.lock()) ++watched->writes;
  }
}

void WatchTable::prune() {
  std::erase_if(keys_, [](const auto& entry) { return entry.second.expired(); });
  prune_size_ = std::max(kFirstPruneSize, 2 * keys_.size());
}

}  // namespace ashlar::redis
