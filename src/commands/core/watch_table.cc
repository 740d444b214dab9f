#include "commands/core/watch_table.h"

#include <algorithm>

namespace ashlar::redis {

std::shared_ptr<const WatchedKey> WatchTable::watch(std::string_view key) {
  if (const auto known = keys_.find(key); known != keys_.end()) return known->second;
  if (keys_.size() >= prune_size_) prune();
  return keys_.emplace(key, std::make_shared<WatchedKey>()).first->second;
}

void WatchTable::note_write(std::string_view key) {
  if (const auto watched = keys_.find(key); watched != keys_.end()) ++watched->second->writes;
}

void WatchTable::note_range_deletion(std::string_view from, std::string_view to) {
  for (auto at = keys_.lower_bound(from); at != keys_.end() && (to.empty() || at->first < to);
       ++at) {
    ++at->second->range_deletions;
  }
}

void WatchTable::violate_all() {
  for (const auto& [key, watched] : keys_) ++watched->writes;
}

void WatchTable::prune() {
  std::erase_if(keys_, [](const auto& entry) { return entry.second.use_count() == 1; });
  prune_size_ = std::max(kFirstPruneSize, 2 * keys_.size());
}

}  // namespace ashlar::redis
