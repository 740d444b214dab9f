// What stays in memory: tables' images, what the caches have, pages that writers are about to need,
// and the order of what they have written.
#include <algorithm>
#include <new>
#include <system_error>
#include <utility>

#include "base/try.h"
#include "db/engine.h"

namespace ashlar {
namespace {

// Of what both caches have, for pages at least, though all tables are resident.
constexpr std::size_t kLeastPageCacheShare = 16;
// Of pages, where every file is in memory or about to be: any more would be there twice.
constexpr std::size_t kPassingPageCacheBytes = std::size_t{16} << 20;
// Of the memory for tables and caches, for the outlines of tables that are not in memory.
constexpr std::size_t kOutlineShare = 4;

}  // namespace

bool Engine::may_keep_image(std::size_t bytes) const {
  return images_pay_.load(std::memory_order_relaxed) &&
         budget_.used(MemoryUse::kTable) + bytes <= image_limit();
}

// Of a merge, whose inputs will give back as much: where all tables have room, the caches need
// none meanwhile.
bool Engine::may_keep_merged(std::size_t bytes) const {
  if (may_keep_image(bytes)) return true;
  if (!images_pay_.load(std::memory_order_relaxed)) return false;
  std::size_t tables = 0;
  const auto version = versions_.current();
  for (const auto& table : version->all_tables()) tables += table->reader->image_bytes();
  for (const auto& [number, file] : version->value_files) tables += file->reader->image_bytes();
  const std::size_t used = budget_.used(MemoryUse::kTable) + budget_.used(MemoryUse::kPageCache) +
                           budget_.used(MemoryUse::kValueCache);
  return tables <= image_limit() && used + bytes <= plan_.cache_bytes;
}

std::size_t Engine::image_limit() const {
  return plan_.cache_bytes - plan_.minimum_page_cache_bytes;
}

// Where some tables have to be read from the device, memory is better filled with what is asked
// for, wherever it lies, than with whole tables. What merges will do away with is not counted, and
// not every byte too many changes what was found the last time.
bool Engine::do_images_pay() const {
  const std::size_t excess = images_pay_.load(std::memory_order_relaxed) ? image_limit() / 8 : 0;
  std::size_t tables = 0;
  const auto version = versions_.current();  // a loop would not keep a temporary alive
  for (const auto& partition : version->partitions) {
    if (partition->bottom != nullptr) tables += partition->bottom->reader->image_bytes();
  }
  return tables <= image_limit() + excess || fits_system_cache();
}

// Files are written past the system's cache, so that each page of one that does not stay in memory
// would be waited for when it is first read. Where all of them take no more than half of the memory
// that nobody needs, the budget's own aside, the system may as well fetch them at once.
bool Engine::fits_system_cache() const {
  const auto version = versions_.current();
  uint64_t bytes = 0;
  const auto add = [&](const auto& file) {
    if (!file->reader->resident()) bytes += file->summary.file_bytes;
  };
  for (const auto& table : version->all_tables()) add(table);
  for (const auto& [number, file] : version->value_files) add(file);
  const uint64_t unused = budget_.total() - std::min(budget_.total(), budget_.used());
  const uint64_t spare = env_.spare_memory();
  return 2 * bytes < spare - std::min<uint64_t>(spare, unused);
}

// The caches take what images and memtables leave.
void Engine::update_cache_capacity() {
  const std::size_t memtables = budget_.used(MemoryUse::kMemtable);
  try {
    share_among_caches(plan_.bytes_for_caches(budget_.used(MemoryUse::kTable), memtables));
    memtable_bytes_beside_caches_.store(memtables, std::memory_order_relaxed);
  } catch (const std::bad_alloc&) {  // the next time will do
  }
}

bool Engine::caches_owe_memtables() const {
  return budget_.used(MemoryUse::kMemtable) >
         memtable_bytes_beside_caches_.load(std::memory_order_relaxed);
}

// That of pages gets what tables need that are not resident, that of values and entries the rest.
void Engine::share_among_caches(std::size_t bytes) {
  const auto version = versions_.current();
  const auto missing = [](uint64_t sum, const auto& file) {
    return sum + (file->reader->resident() ? 0 : file->reader->image_bytes());
  };
  uint64_t of_tables = 0;
  for (const auto& table : version->all_tables()) of_tables = missing(of_tables, table);
  uint64_t of_values = 0;
  for (const auto& [number, file] : version->value_files) of_values = missing(of_values, file);
  uint64_t of_entries = of_tables;
  // Beside whole tables, entries have a cache only as far as the pages of the others lack room.
  if (images_pay_.load(std::memory_order_relaxed)) {
    of_entries -= std::min<uint64_t>(of_tables, bytes);
    if (std::min<uint64_t>(of_entries, bytes / 2) < ValueCache::least_capacity()) of_entries = 0;
  }
  const std::size_t values = std::min<uint64_t>(
      of_values + of_entries, of_tables == 0 ? bytes - bytes / kLeastPageCacheShare : bytes / 2);
  source_pool_.enable(of_tables == 0 && of_values == 0);
  value_cache_.set_capacity(values);
  const uint64_t of_all = of_tables + of_values;
  const bool is_passing = of_all == 0 || (awaits_images_.load() && may_keep_image(of_all));
  page_cache_.set_capacity(std::min(bytes - values, is_passing ? kPassingPageCacheBytes : bytes));
}

// Brings tables into memory as long as there is room, the youngest first; then the value files, but
// only all of them: some of them would do less than a cache of the values asked for.
void Engine::load_images() {
  images_pay_.store(do_images_pay(), std::memory_order_relaxed);
  if (!images_pay_.load(std::memory_order_relaxed)) release_images();
  const auto version = versions_.current();
  // A system's cache that can't hold all has better use for its room than for what was read just
  // once; but a process that writes there may be reading it.
  const bool uncaches = !options_.read_only && !fits_system_cache();
  load_outlines(*version, uncaches);
  const auto load = [&](const auto& file) {
    const std::size_t bytes = file->reader->image_bytes();
    if (file->reader->resident() || !may_keep_image(bytes) || stopping_.load()) return;
    if (file->is_damaged()) return;
    const Status loaded = file->reader->make_resident();
    if (uncaches) {
      file->reader->file().advise(0, file->summary.file_bytes, File::Advice::kNotNeeded);
    }
    if (loaded.is(StatusCode::kCorruption)) {
      file->note_damage(true);
      tell_of_given_up("loading a table", loaded);
      watch_damage();
    } else if (!loaded.ok()) {
      note_result(&merge_results_, "loading a table", loaded);
    }
  };
  for (const auto& table : version->all_tables()) load(table);
  std::size_t values = 0;
  for (const auto& [number, file] : version->value_files) {
    if (!file->reader->resident()) values += file->reader->image_bytes();
  }
  if (may_keep_image(values)) {
    for (const auto& [number, file] : version->value_files) load(file);
  }
  awaits_images_.store(false);
  table_memory_at_loading_ = budget_.used(MemoryUse::kTable);
  update_cache_capacity();
  if (commits_.load() == commits_at_idle_check_.load()) use_huge_pages();
  submit(Lane::kCompaction, {}, [this] { mark_what_came_late(); });
}

// A reader may keep the inputs of a merge in memory long behind its end. Merges that go on need
// the room themselves, and load when they end.
void Engine::load_images_into_freed_room() {
  if (budget_.used(MemoryUse::kTable) >= table_memory_at_loading_) return;
  {
    const std::lock_guard lock(background_mutex_);
    if (merge_scheduled_) return;
  }
  load_images();
}

// Who asks a table that is not in memory for a key that it doesn't have would read a page to find
// out. The youngest tables come first: most keys are not in them. None is needed where all tables
// will be in memory.
void Engine::load_outlines(const Version& version, bool uncaches) {
  const std::vector<std::shared_ptr<StoredTable>> tables = version.all_tables();
  std::size_t missing = 0;
  for (const auto& table : tables) {
    if (!table->reader->resident()) missing += table->reader->image_bytes();
  }
  if (may_keep_image(missing)) return;
  std::size_t room = image_limit() / kOutlineShare;
  for (const auto& table : tables) {
    if (table->reader->resident()) continue;
    const std::size_t bytes = table->reader->outline_bytes();
    if (bytes > room || stopping_.load()) return;
    room -= bytes;
    if (table->reader->has_outline()) continue;
    const bool had_filter = table->reader->filter().prepared();
    const std::size_t more = bytes - (had_filter ? table->reader->filter().bytes() : 0);
    if (budget_.used(MemoryUse::kTable) + more > image_limit()) return;
    // Nobody needs it, so that no writer has to hear of this.
    if (const Status loaded = table->reader->load_outline(); !loaded.ok()) {
      log(LogLevel::kWarning, "a table has no filter or fences in memory: " + loaded.to_string());
    }
    if (uncaches && !had_filter) table->reader->uncache_maplet();
  }
}

void Engine::release_images() {
  const auto release = [this](const auto& file) {
    if (!file->reader->resident()) return;
    change_image([&] { return file->reader->image().release(); });
  };
  const auto version = versions_.current();
  for (const auto& table : version->all_tables()) release(table);
  for (const auto& [number, file] : version->value_files) release(file);
  collect_retired();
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

// What writers needed at their busiest is of more use to the caches, where these can't hold all.
void Engine::lend_memtable_memory(std::size_t spare_memtables) {
  if (!value_cache_.has_capacity()) return;
  memtable_memory_.trim(spare_memtables);
  update_cache_capacity();
}

void Engine::drop_next_memtable() {
  std::shared_ptr<Memtable> unused;
  const std::lock_guard lock(view_mutex_);
  unused.swap(next_memtable_);
}

// For what flushes left in small pages and no merge has replaced, and for the memory of memtables.
// Ends as soon as somebody writes. Merges come first, and the last one calls for this again: beside
// it they would lack a processor, and the pages of their inputs, which this lane gives back.
void Engine::use_huge_pages() {
  if (immutable_count_.load() > 0 || merges_runs_when_idle()) return;
  const uint64_t commits = commits_.load();
  const auto go_on = [&] {
    return commits_.load() == commits && !merge_running_.load() && !stopping_.load();
  };
  memtable_memory_.use_huge_pages(go_on);
  const auto use_huge_pages = [&](const auto& file) {
    FileImage& image = file->reader->image();
    if (!image.in_small_pages() || !may_keep_image(file->reader->image_bytes()) || !go_on()) return;
    auto copy = image.copy_in_huge_pages(&budget_);
    if (!copy.ok() || *copy == nullptr) return;  // without memory, small pages will do
    change_image([&] { return image.replace(std::move(copy).value()); });
    collect_retired();
  };
  const auto version = versions_.current();
  for (const auto& table : version->all_tables()) use_huge_pages(table);
  for (const auto& [number, file] : version->value_files) use_huge_pages(file);
}

// [VIEW-2] Whoever holds a view, which may be older than this one, may look at the old image.
void Engine::change_image(const std::function<std::shared_ptr<const HugeBuffer>()>& change) {
  const std::lock_guard lock(view_mutex_);
  ReplacedImages& replaced = *view_owner_->replaced;
  auto next = new_view(*view_owner_);
  next->replaced = std::make_shared<ReplacedImages>();
  // Nothing is allocated between the change and the owner's new place.
  replaced.images.reserve(replaced.images.size() + 1);
  if (auto old = change()) {
    replaced.images.push_back(std::move(old));
    replaced.next = next->replaced;
    publish_view(std::move(next));
  }
}

}  // namespace ashlar
