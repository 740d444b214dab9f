// Memory of caches and memtables: what the caches have, pages that writers are about to need, and
// the order of what they have written.
#include <algorithm>
#include <new>
#include <system_error>
#include <utility>

#include "db/engine.h"

namespace ashlar {
namespace {

// Of what both caches have, for pages at least, though all tables are resident.
constexpr std::size_t kLeastPageCacheShare = 16;
// Of each cache, where every file is in memory or about to be: any more would be there twice.
constexpr std::size_t kPassingCacheBytes = std::size_t{16} << 20;

}  // namespace

// The caches take what images and memtables leave. Images that have no room any more go soon.
void Engine::update_cache_capacity() {
  const std::size_t memtables = budget_.used(MemoryUse::kMemtable);
  try {
    share_among_caches(plan_.bytes_for_caches(budget_.used(MemoryUse::kTable), memtables));
    memtable_bytes_beside_caches_.store(memtables, std::memory_order_relaxed);
  } catch (const std::bad_alloc&) {  // the next time will do
  }
  if (excess_image_bytes() > 0) schedule_collection(std::chrono::milliseconds::zero());
}

bool Engine::caches_owe_memtables() const {
  return budget_.used(MemoryUse::kMemtable) >
         memtable_bytes_beside_caches_.load(std::memory_order_relaxed);
}

// That of pages gets what tables need that are not resident, that of values and entries the rest.
void Engine::share_among_caches(std::size_t bytes) {
  const auto [of_tables, of_values] = versions_.current()->missing_images();
  uint64_t of_entries = of_tables;
  // Beside whole tables, entries have a cache only as far as the pages of the others lack room.
  if (images_pay_.load(std::memory_order_relaxed)) {
    of_entries -= std::min<uint64_t>(of_tables, bytes);
    if (std::min<uint64_t>(of_entries, bytes / 2) < ValueCache::least_capacity()) of_entries = 0;
  }
  const std::size_t values = std::min<uint64_t>(
      of_values + of_entries, of_tables == 0 ? bytes - bytes / kLeastPageCacheShare : bytes / 2);
  source_pool_.enable(of_tables == 0 && of_values == 0);
  const uint64_t of_all = of_tables + of_values;
  const bool is_passing = of_all == 0 || (awaits_images_.load() && may_keep_image(of_all));
  const std::size_t most = is_passing ? kPassingCacheBytes : bytes;
  value_cache_.set_capacity(std::min(values, most));
  page_cache_.set_capacity(std::min(bytes - values, most));
}

// Memory that a writer touches first is slow: on a virtual machine whose host takes free memory
// back, half a million small writes spent a third of their time there. And the first range behind a
// million writes waited a tenth of a second for their order.
void Engine::work_ahead_of_writers(bool replays) {
  std::shared_ptr<Memtable> active;
  bool wanted = false;
  {
    const std::lock_guard lock(view_mutex_);
    active = view_owner_->active;
    wanted = lacks_next_memtable();
  }
  wanted = wanted || caches_owe_memtables() || active->wants_touching() || active->wants_sorting();
  if (!wanted || working_ahead_.exchange(true)) return;
  const auto work = [this, active, replays] {
    try {
      do {
        make_next_memtable();
        if (caches_owe_memtables()) update_cache_capacity();
      } while (!stopping_.load() && active->touch_ahead(replays));
      if (!stopping_.load() && active->wants_sorting()) {
        active->sort_ahead();
        source_pool_.free(nullptr);  // which hold the order that was
      }
    } catch (const std::bad_alloc&) {
    }
    working_ahead_.store(false);
  };
  // Not by submit(): nobody needs this work, so that no write has to fail where there is no memory
  // or thread for it. Without a thread it is not tried again.
  try {
    executor_->submit(Lane::kMemory, work);
  } catch (const std::bad_alloc&) {
    working_ahead_.store(false);
  } catch (const std::system_error&) {
  }
}

// Under view_mutex_.
bool Engine::lacks_next_memtable() const {
  return next_memtable_ == nullptr && view_owner_->active->wants_successor() &&
         view_owner_->immutables.size() < kMaximumImmutableMemtables;
}

// If it is time to. Whoever maps memory waits for all others of the process who take pages
// meanwhile, 50 ms at worst.
void Engine::make_next_memtable() {
  std::shared_ptr<const Memtable> active;
  {
    const std::lock_guard lock(view_mutex_);
    if (!lacks_next_memtable()) return;
    active = view_owner_->active;
  }
  auto made = Memtable::create(plan_.memtable_bytes, 0, &memtable_memory_);
  if (!made.ok()) return;  // a writer will say so
  // One that is not needed any more is freed without the lock.
  const std::shared_ptr<Memtable> next = std::move(made).value();
  next->prepare_to_follow(*active, false);
  const std::lock_guard lock(view_mutex_);
  if (lacks_next_memtable()) next_memtable_ = next;
}

// What writers needed at their busiest is of more use to images and caches, where files are
// missing.
void Engine::lend_memtable_memory(std::size_t spare_memtables) {
  if (versions_.current()->missing_images().of_all() == 0) return;
  memtable_memory_.trim(spare_memtables);
  update_cache_capacity();
}

void Engine::drop_next_memtable() {
  std::shared_ptr<Memtable> unused;
  const std::lock_guard lock(view_mutex_);
  unused.swap(next_memtable_);
}

}  // namespace ashlar
