#include "db/memory/memory_manager.h"

#include <algorithm>
#include <utility>

#include "base/best_effort.h"

namespace ashlar {
namespace {

// Of what both caches have, for pages at least, though all tables are resident.
constexpr std::size_t kLeastPageCacheShare = 16;
// Of each cache, where every file is in memory or about to be: any more would be there twice.
constexpr std::size_t kPassingCacheBytes = std::size_t{16} << 20;
// After this time readers that were inside are looked for again.
constexpr std::chrono::milliseconds kCollectionDelay{100};

}  // namespace

MemoryManager::MemoryManager(const EngineContext& context, const Counters& counters,
                             MemoryPools& pools, const VersionSet& versions, ViewPublisher& views,
                             TaskRunner& tasks, Hooks hooks)
    : context_(context),
      counters_(counters),
      pools_(pools),
      versions_(versions),
      views_(views),
      tasks_(tasks),
      hooks_(std::move(hooks)),
      policy_(context.env, pools, versions),
      collection_(tasks, Lane::kMaintenance, Task::Rearm::kAtStart, [this] {
        collect_retired();
        release_excess_images();
        load_images_into_freed_room();
      }) {}

std::function<void(std::shared_ptr<const Version>)> MemoryManager::publisher() {
  return [this](std::shared_ptr<const Version> version) {
    views_.publish_version(std::move(version));
    collect_retired();
  };
}

void MemoryManager::collect_retired() {
  const bool readers_are_left = views_.collect();
  update_cache_capacity();
  if (readers_are_left) schedule_collection(kCollectionDelay);
}

void MemoryManager::schedule_collection(std::chrono::milliseconds delay) noexcept {
  collection_.try_schedule(delay);
}

// The caches take what images and memtables leave. Images that have no room any more go soon.
void MemoryManager::update_cache_capacity() {
  const std::size_t memtables = pools_.budget.used(MemoryUse::kMemtable);
  // Without memory the capacities stay as they are until the next call.
  best_effort([&] {
    share_among_caches(pools_.cache_plan().bytes_for_caches(
        pools_.budget.used(MemoryUse::kTable) + pools_.excess_metadata_bytes(), memtables));
    memtable_bytes_beside_caches_.store(memtables, std::memory_order_relaxed);
  });
  if (policy_.excess_image_bytes() > 0) schedule_collection();
}

bool MemoryManager::caches_owe_memtables() const {
  return pools_.budget.used(MemoryUse::kMemtable) >
         memtable_bytes_beside_caches_.load(std::memory_order_relaxed);
}

// That of pages gets what tables need that are not resident, that of values and entries the rest.
void MemoryManager::share_among_caches(std::size_t bytes) {
  const auto [of_tables, of_values] = versions_.current()->missing_images();
  uint64_t of_entries = of_tables;
  // Beside whole tables, entries have a cache only as far as the pages of the others lack room.
  if (policy_.images_pay()) {
    of_entries -= std::min<uint64_t>(of_tables, bytes);
    if (std::min<uint64_t>(of_entries, bytes / 2) < ValueCache::least_capacity()) of_entries = 0;
  }
  const std::size_t values = std::min<uint64_t>(
      of_values + of_entries, of_tables == 0 ? bytes - bytes / kLeastPageCacheShare : bytes / 2);
  views_.source_pool().enable(of_tables == 0 && of_values == 0);
  const uint64_t of_all = of_tables + of_values;
  const bool is_passing = of_all == 0 || (awaits_images_.load() && policy_.may_keep_image(of_all));
  const std::size_t most = is_passing ? kPassingCacheBytes : bytes;
  pools_.value_cache.set_capacity(std::min(values, most));
  pools_.page_cache.set_capacity(std::min(bytes - values, most));
}

// What writers needed at their busiest is of more use to images and caches, where files are
// missing.
void MemoryManager::lend_memtable_memory(std::size_t spare_memtables) {
  if (versions_.current()->missing_images().of_all() == 0) return;
  pools_.memtable_memory.trim(spare_memtables);
  update_cache_capacity();
}

void MemoryManager::set_extra_cache_bytes(std::size_t bytes) {
  if (bytes == pools_.budget.extra()) return;
  pools_.budget.set_extra(bytes);
  schedule_loading();
}

}  // namespace ashlar
