// How much memory may go to images, the in-memory copies of whole SSTables and value files.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "db/memory/memory_pools.h"
#include "env/env.h"
#include "version/version_set.h"

namespace ashlar {

// Threads: any.
class ImagePolicy {
 public:
  ImagePolicy(Env& env, const MemoryPools& pools, const VersionSet& versions)
      : env_(env), pools_(pools), versions_(versions) {}

  // Decides again whether images are worth more than larger caches.
  void reconsider() { images_pay_.store(do_images_pay(), std::memory_order_relaxed); }
  bool images_pay() const { return images_pay_.load(std::memory_order_relaxed); }

  // Whether one more image of this size fits: of a flushed or loaded file, or of a compaction.
  bool may_keep_image(std::size_t bytes) const;
  bool may_keep_merged(std::size_t bytes) const;
  std::size_t image_limit() const;
  uint64_t excess_image_bytes() const;
  // Whether the OS page cache has room for the files that have no image.
  bool fits_system_cache() const;

 private:
  bool do_images_pay() const;
  uint64_t system_cache_bytes() const;

  Env& env_;
  const MemoryPools& pools_;
  const VersionSet& versions_;
  std::atomic<bool> images_pay_{true};
};

}  // namespace ashlar
