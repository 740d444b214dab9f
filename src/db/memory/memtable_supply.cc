#include "db/memory/memtable_supply.h"

#include <algorithm>
#include <utility>

#include "base/best_effort.h"
#include "base/limits.h"
#include "base/try.h"

namespace ashlar {

MemtableSupply::MemtableSupply(const EngineContext& context, MemoryPools& pools,
                               ViewPublisher& views, MemoryManager& memory, TaskRunner& tasks)
    : context_(context),
      pools_(pools),
      views_(views),
      memory_(memory),
      work_ahead_(tasks, Lane::kMemory, Task::Rearm::kByWork, [this] { work_ahead(); }) {}

// Memory that a writer touches first is slow: on a virtual machine whose host takes free memory
// back, half a million small writes spent a third of their time there. And the first range behind a
// million writes waited a tenth of a second for their order.
void MemtableSupply::work_ahead_of_writers(bool replays) {
  const std::shared_ptr<Memtable> active = views_.active_memtable();
  bool wanted = false;
  {
    const Locked lock(mutex_);
    wanted = lacks_next_memtable(*active);
  }
  wanted = wanted || memory_.caches_owe_memtables() || active->wants_touching() ||
           active->wants_sorting();
  if (!wanted) return;
  replays_.store(replays);
  work_ahead_.try_schedule();
}

void MemtableSupply::work_ahead() {
  const std::shared_ptr<Memtable> active = views_.active_memtable();
  const bool replays = replays_.load();
  // Otherwise writers and readers do this work when they need it.
  best_effort([&] {
    do {
      make_next_memtable();
      if (memory_.caches_owe_memtables()) memory_.update_cache_capacity();
    } while (!context_.stopping.load() && active->touch_ahead(replays));
    if (!context_.stopping.load() && active->wants_sorting()) {
      active->sort_ahead();
      views_.source_pool().free(nullptr);  // which hold the order that was
    }
  });
  work_ahead_.finish();
}

bool MemtableSupply::lacks_next_memtable(const Memtable& active) const {
  return next_memtable_ == nullptr && active.wants_successor() &&
         views_.immutable_count() < kMaximumImmutableMemtables;
}

// If it is time to. Whoever maps memory waits for all others of the process who take pages
// meanwhile, 50 ms at worst.
void MemtableSupply::make_next_memtable() {
  const std::shared_ptr<const Memtable> active = views_.active_memtable();
  {
    const Locked lock(mutex_);
    if (!lacks_next_memtable(*active)) return;
  }
  auto made = Memtable::create(pools_.plan.memtable_bytes, 0, &pools_.memtable_memory);
  if (!made.ok()) return;  // a writer will say so
  // One that is not needed any more is freed without the lock.
  const std::shared_ptr<Memtable> next = std::move(made).value();
  next->prepare_to_follow(*active, false);
  const std::shared_ptr<const Memtable> active_now = views_.active_memtable();
  const Locked lock(mutex_);
  if (lacks_next_memtable(*active_now)) next_memtable_ = next;
}

Result<std::shared_ptr<Memtable>> MemtableSupply::take(std::size_t least_bytes,
                                                       uint64_t log_position,
                                                       const Memtable* previous) {
  std::shared_ptr<Memtable> fresh;
  if (least_bytes <= pools_.plan.memtable_bytes) {
    const Locked lock(mutex_);
    fresh = std::exchange(next_memtable_, nullptr);
  }
  if (fresh != nullptr && (fresh->is_shared() || pools_.budget.shared_memory() == nullptr)) {
    fresh->begin_log_at(log_position);
    return fresh;
  }
  ASHLAR_TRY_ASSIGN(fresh, Memtable::create(std::max(pools_.plan.memtable_bytes, least_bytes),
                                            log_position, &pools_.memtable_memory));
  if (previous != nullptr) fresh->prepare_to_follow(*previous, true);
  return fresh;
}

void MemtableSupply::drop_next_memtable() {
  std::shared_ptr<Memtable> unused;
  const Locked lock(mutex_);
  unused.swap(next_memtable_);
}

}  // namespace ashlar
