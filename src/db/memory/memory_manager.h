// Divides the memory budget among images, caches and memtables while the database is open.
//
// memory_manager.cc sizes the caches and frees old views; image_loading.cc loads and releases
// images.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "db/core/counters.h"
#include "db/core/engine_context.h"
#include "db/core/task.h"
#include "db/memory/image_policy.h"
#include "db/memory/memory_pools.h"
#include "read/view_publisher.h"
#include "version/version_set.h"

namespace ashlar {

// Memtables take what they need, images get what ImagePolicy allows, and the page and value caches
// get the rest.
//
// Threads: any. Images are loaded and released on Lane::kMaintenance only.
class MemoryManager {
 public:
  // What it needs from the background work above it.
  struct Hooks {
    std::function<bool()> merge_is_scheduled;
    std::function<bool()> idle_merge_is_due;
    std::function<bool()> idle_check_is_scheduled;
    std::function<void(const Status&)> load_failed;
    std::function<void()> images_loaded;
  };

  MemoryManager(const EngineContext& context, const Counters& counters, MemoryPools& pools,
                const VersionSet& versions, ViewPublisher& views, TaskRunner& tasks, Hooks hooks);

  const ImagePolicy& policy() const { return policy_; }

  // For VersionSet::apply(): shows the new version to readers and frees what it replaces.
  std::function<void(std::shared_ptr<const Version>)> publisher();
  // Frees old views: unmaps memory and removes files, so not with a lock that writers need.
  void collect_retired();
  void schedule_collection(std::chrono::milliseconds delay = {}) noexcept;

  void update_cache_capacity();  // does without where memory runs out
  // Whether memtables have grown since the caches were last sized.
  bool caches_owe_memtables() const;
  void lend_memtable_memory(std::size_t spare_memtables);
  // Lets images and caches exceed the budget by `bytes`. They grow or shrink in the background.
  void set_extra_cache_bytes(std::size_t bytes);

  void schedule_loading();

 private:
  void share_among_caches(std::size_t bytes);

  void load_images();
  template <typename Stored>
  void load_images_of(const std::vector<std::shared_ptr<Stored>>& files, bool uncaches);
  void load_images_into_freed_room();
  void load_outlines(const Version& version, bool uncaches);
  void release_excess_images();
  void share_images(bool has_loaded);
  void use_huge_pages();

  const EngineContext& context_;
  const Counters& counters_;
  MemoryPools& pools_;
  const VersionSet& versions_;
  ViewPublisher& views_;
  TaskRunner& tasks_;
  const Hooks hooks_;

  ImagePolicy policy_;
  Task collection_;
  std::atomic<bool> awaits_images_{true};  // until load_images() has ended for the first time
  std::size_t memory_at_loading_ = 0;      // when it ended last; of Lane::kMaintenance
  // As update_cache_capacity() found last.
  std::atomic<std::size_t> memtable_bytes_beside_caches_{0};
};

}  // namespace ashlar
