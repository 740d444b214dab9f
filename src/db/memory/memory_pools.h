// The memory budget of one database, and the caches and pools that draw on it.
#pragma once

#include "base/limits.h"
#include "base/memory_budget.h"
#include "db/core/engine_context.h"
#include "db/memory/memory_plan.h"
#include "memtable/memtable_memory.h"
#include "table/cache/page_cache.h"
#include "table/cache/value_cache.h"

namespace ashlar {

// Ownership: outlives every memtable, version and view.
// Threads:   any.
struct MemoryPools {
  explicit MemoryPools(const EngineContext& context)
      : budget(choose_memory_budget(context.options.memory_budget, context.env.process_memory())),
        plan(budget.total(), context.env.volume_bytes(context.path) / context.hosting.volume_share),
        page_cache(&budget, plan.minimum_page_cache_bytes),
        value_cache(&budget),
        memtable_memory(plan.memtable_bytes, kMaximumImmutableMemtables + 1, &budget) {}

  // What images and caches give up for table bounds and range tombstones.
  std::size_t excess_metadata_bytes() const {
    return plan.excess_metadata_bytes(budget.used(MemoryUse::kMetadata));
  }

  // The plan by which images and caches are sized: they get the budget's extra memory.
  MemoryPlan cache_plan() const {
    MemoryPlan widened = plan;
    widened.cache_bytes += budget.extra();
    return widened;
  }

  MemoryBudget budget;
  const MemoryPlan plan;
  PageCache page_cache;
  ValueCache value_cache;
  MemtableMemory memtable_memory;
};

}  // namespace ashlar
