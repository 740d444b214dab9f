// Which tables and value files are in memory as a whole, and in what pages.
#include <algorithm>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "db/engine.h"
#include "env/thread_pool.h"

namespace ashlar {
namespace {

// Of the memory for images, for the outlines of tables that are not in memory.
constexpr std::size_t kOutlineShare = 4;
constexpr unsigned kLoadsAtOnce = 2;

std::size_t used_by_tables_and_memtables(const MemoryBudget& budget) {
  return budget.used(MemoryUse::kTable) + budget.used(MemoryUse::kMemtable);
}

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
  const std::size_t used = budget_.used(MemoryUse::kTable) + budget_.used(MemoryUse::kPageCache) +
                           budget_.used(MemoryUse::kValueCache);
  return versions_.current()->images().of_all() <= image_limit() &&
         used + bytes <= plan_.bytes_beside_writer(budget_.used(MemoryUse::kMemtable));
}

std::size_t Engine::image_limit() const {
  return plan_.bytes_for_images(versions_.current()->images(), budget_.used(MemoryUse::kMemtable));
}

// What only older versions have in memory goes when their readers do.
uint64_t Engine::excess_image_bytes() const {
  const auto version = versions_.current();
  const uint64_t resident = version->images().of_all() - version->missing_images().of_all();
  const uint64_t allowed = images_pay_.load(std::memory_order_relaxed) ? image_limit() : 0;
  return resident - std::min(resident, allowed);
}

// Where the settled tables have no room, and much has to be read from the device, memory is better
// filled with what is asked for, wherever it lies, than with whole tables. Not every byte too many
// changes what was found the last time.
bool Engine::do_images_pay() const {
  const auto version = versions_.current();
  uint64_t tables = 0;
  for (const auto& partition : version->partitions) {
    if (partition->bottom != nullptr) tables += partition->bottom->reader->image_bytes();
  }
  const bool paid = images_pay_.load(std::memory_order_relaxed);
  const auto fit = [paid](uint64_t bytes, uint64_t room) {
    return bytes <= room + (paid ? room / 8 : 0);
  };
  const uint64_t room = plan_.bytes_beside_writer(0) - plan_.minimum_page_cache_bytes;
  const uint64_t two_thirds = version->images().of_all() / 3 * 2;
  return fit(tables, room) || fit(two_thirds, room + system_cache_bytes()) ||
         fits_system_cache();  // as compressed files may, whose images don't
}

// The memory that nobody needs, the budget's own aside.
uint64_t Engine::system_cache_bytes() const {
  const uint64_t unused = budget_.total() - std::min(budget_.total(), budget_.used());
  const uint64_t spare = env_.spare_memory();
  return spare - std::min(spare, unused);
}

// Files are written past the system's cache, so that each page of one that does not stay in memory
// would be waited for when it is first read. Where all of them take no more than half of what that
// cache can hold, the system may as well fetch them at once.
bool Engine::fits_system_cache() const {
  const auto version = versions_.current();
  uint64_t bytes = 0;
  const auto add = [&](const auto& file) {
    if (!file->reader->resident()) bytes += file->summary.file_bytes;
  };
  for (const auto& table : version->all_tables()) add(table);
  for (const auto& [number, file] : version->value_files) add(file);
  return 2 * bytes < system_cache_bytes();
}

// Of those that have room, in this order. Where nobody writes, two at a time: one thread gets fresh
// memory while the other waits for the disk.
template <typename Stored>
void Engine::load_images_of(const std::vector<std::shared_ptr<Stored>>& files, bool uncaches) {
  std::vector<const Stored*> chosen;
  std::size_t chosen_bytes = 0;
  for (const auto& file : files) {
    if (file->reader->resident() || file->is_damaged()) continue;
    if (!may_keep_image(chosen_bytes + file->reader->image_bytes())) continue;
    chosen.push_back(file.get());
    chosen_bytes += file->reader->image_bytes();
  }
  std::vector<Status> results(chosen.size());
  std::mutex caches_mutex;
  std::size_t taken_from_caches = 0;  // since they were last told
  ThreadPool loaders(nobody_writes() ? std::min(kLoadsAtOnce, env_.reads_at_once()) : 1);
  loaders.run(chosen.size(), [&](std::size_t i) {
    const Stored& file = *chosen[i];
    const std::size_t bytes = file.reader->image_bytes();
    if (!may_keep_image(bytes) || stopping_.load()) return;
    results[i] = file.reader->make_resident();
    if (uncaches) file.reader->file().advise(0, file.summary.file_bytes, File::Advice::kNotNeeded);
    const std::lock_guard lock(caches_mutex);
    taken_from_caches += bytes;
    if (taken_from_caches >= plan_.table_bytes / 2) {
      update_cache_capacity();
      taken_from_caches = 0;
    }
  });
  for (std::size_t i = 0; i < chosen.size(); ++i) {
    const Status& loaded = results[i];
    if (loaded.is(StatusCode::kCorruption)) {
      chosen[i]->note_damage(true);
      tell_of_given_up("loading a table", loaded);
      watch_damage();
    } else if (!loaded.ok()) {
      note_result(&merge_results_, "loading a table", loaded);
    }
  }
}

// Brings tables into memory as long as there is room, the youngest first; then the value files, but
// only all of them: some of them would do less than a cache of the values asked for.
void Engine::load_images() {
  images_pay_.store(do_images_pay(), std::memory_order_relaxed);
  release_excess_images();
  const auto version = versions_.current();
  // A system's cache that can't hold all has better use for its room than for what was read just
  // once; but a process that writes there may be reading it.
  const bool uncaches = !options_.read_only && !fits_system_cache();
  load_outlines(*version, uncaches);
  load_images_of(version->all_tables(), uncaches);
  if (may_keep_image(version->missing_images().of_values)) {
    std::vector<std::shared_ptr<StoredValueFile>> value_files;
    for (const auto& [number, file] : version->value_files) value_files.push_back(file);
    load_images_of(value_files, uncaches);
  }
  awaits_images_.store(false);
  memory_at_loading_ = used_by_tables_and_memtables(budget_);
  update_cache_capacity();
  if (nobody_writes()) use_huge_pages();
  submit(Lane::kCompaction, {}, [this] { mark_what_came_late(); });
}

// A reader may keep memtables, and the inputs of a merge, in memory long behind their end. Merges
// that go on need the room themselves, and load when they end.
void Engine::load_images_into_freed_room() {
  bool is_idle = false;
  {
    const std::lock_guard lock(background_mutex_);
    if (merge_scheduled_) return;
    is_idle = !idle_check_scheduled_ && nobody_writes();
  }
  if (is_idle) lend_memtable_memory(0);
  if (used_by_tables_and_memtables(budget_) < memory_at_loading_) load_images();
}

// Who asks a table that is not in memory for a key that it doesn't have would read a page to find
// out. The youngest tables come first: most keys are not in them. None is needed where all tables
// will be in memory.
void Engine::load_outlines(const Version& version, bool uncaches) {
  if (may_keep_image(version.missing_images().of_tables)) return;
  std::size_t room = image_limit() / kOutlineShare;
  for (const auto& table : version.all_tables()) {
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

// Those that load_images() would take last.
void Engine::release_excess_images() {
  uint64_t excess = excess_image_bytes();
  if (excess == 0) return;
  std::vector<std::function<void()>> read_aheads;
  const auto release = [&](const auto& file) {
    if (excess == 0 || !file->reader->resident()) return;
    change_image([&] { return file->reader->image().release(); });
    excess -= std::min<uint64_t>(excess, file->reader->image_bytes());
    read_aheads.emplace_back([file] { file->reader->read_ahead(); });
  };
  const auto version = versions_.current();
  for (const auto& [number, file] : version->value_files) release(file);
  const auto tables = version->all_tables();
  std::for_each(tables.rbegin(), tables.rend(), release);
  collect_retired();  // first, as writers are taking the memory
  if (!fits_system_cache()) return;
  for (const auto& read_ahead : read_aheads) read_ahead();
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
