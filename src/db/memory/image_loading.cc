// Which tables and value files are in memory as a whole, and in what pages.
#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/system_pages.h"
#include "db/memory/memory_manager.h"
#include "env/thread_pool.h"

namespace ashlar {
namespace {

// Of the memory for images, for the outlines of tables that are not in memory.
constexpr std::size_t kOutlineShare = 4;
constexpr unsigned kLoadsAtOnce = 2;

std::size_t used_by_tables_and_memtables(const MemoryBudget& budget) {
  return budget.used(MemoryUse::kTable) + budget.used(MemoryUse::kMemtable);
}

// A process may have hundreds of small databases.
void release_descriptors_if_small(const Version& version) {
  uint64_t bytes = version.table_bytes();
  for (const auto& [number, file] : version.value_files) bytes += file->summary.file_bytes;
  if (bytes >= kSmallDatabaseBytes) return;
  const auto release = [](const auto& file) {
    if (file->reader->resident()) file->reader->file().release_descriptor();
  };
  std::ranges::for_each(version.all_tables(), release);
  for (const auto& [number, file] : version.value_files) release(file);
}

}  // namespace

void MemoryManager::schedule_loading() {
  tasks_.submit(Lane::kMaintenance, {}, [this] { load_images(); });
}

// Of those that have room, in this order. Where nobody writes, two at a time: one thread gets fresh
// memory while the other waits for the disk.
template <typename Stored>
void MemoryManager::load_images_of(const std::vector<std::shared_ptr<Stored>>& files,
                                   bool uncaches) {
  std::vector<const Stored*> chosen;
  std::size_t chosen_bytes = 0;
  for (const auto& file : files) {
    if (file->reader->resident() || file->is_damaged()) continue;
    if (!policy_.may_keep_image(chosen_bytes + file->reader->image_bytes())) continue;
    chosen.push_back(file.get());
    chosen_bytes += file->reader->image_bytes();
  }
  std::vector<Status> results(chosen.size());
  Mutex caches_mutex;
  std::size_t taken_from_caches = 0;  // since they were last told
  ThreadPool loaders(
      counters_.nobody_writes() ? std::min(kLoadsAtOnce, context_.env.reads_at_once()) : 1);
  loaders.run(chosen.size(), [&](std::size_t i) {
    const Stored& file = *chosen[i];
    const std::size_t bytes = file.reader->image_bytes();
    if (!policy_.may_keep_image(bytes) || context_.stopping.load()) return;
    results[i] = file.reader->make_resident();
    if (uncaches) file.reader->file().advise(0, file.summary.file_bytes, File::Advice::kNotNeeded);
    const Locked lock(caches_mutex);
    taken_from_caches += bytes;
    if (taken_from_caches >= pools_.plan.table_bytes / 2) {
      update_cache_capacity();
      taken_from_caches = 0;
    }
  });
  for (std::size_t i = 0; i < chosen.size(); ++i) {
    const Status& loaded = results[i];
    if (loaded.is(StatusCode::kCorruption)) chosen[i]->note_damage(true);
    if (!loaded.ok()) hooks_.load_failed(loaded);
  }
}

// Brings tables into memory as long as there is room, the youngest first; then the value files, but
// only all of them: some of them would do less than a cache of the values asked for.
void MemoryManager::load_images() {
  policy_.reconsider();
  release_excess_images();
  const auto version = versions_.current();
  // A system's cache that can't hold all has better use for its room than for what was read just
  // once; but a process that writes there may be reading it.
  const bool uncaches = !context_.options.read_only && !policy_.fits_system_cache();
  const uint64_t missing = version->missing_images().of_all();
  load_outlines(*version, uncaches);
  load_images_of(version->all_tables(), uncaches);
  if (policy_.may_keep_image(version->missing_images().of_values)) {
    std::vector<std::shared_ptr<StoredValueFile>> value_files;
    for (const auto& [number, file] : version->value_files) value_files.push_back(file);
    load_images_of(value_files, uncaches);
  }
  // The writer may remove the files of a database that is open read-only.
  if (!context_.options.read_only) release_descriptors_if_small(*version);
  awaits_images_.store(false);
  memory_at_loading_ = used_by_tables_and_memtables(pools_.budget);
  update_cache_capacity();
  if (pools_.budget.shared_memory() != nullptr)
    share_images(version->missing_images().of_all() != missing);
  if (counters_.nobody_writes()) use_huge_pages();
  hooks_.images_loaded();
}

// A reader may keep memtables, and the inputs of a merge, in memory long behind their end. Merges
// that go on need the room themselves, and load when they end.
void MemoryManager::load_images_into_freed_room() {
  if (hooks_.merge_is_scheduled()) return;
  if (!hooks_.idle_check_is_scheduled() && counters_.nobody_writes()) lend_memtable_memory(0);
  if (used_by_tables_and_memtables(pools_.budget) < memory_at_loading_) load_images();
}

// Who asks a table that is not in memory for a key that it doesn't have would read a page to find
// out. The youngest tables come first: most keys are not in them. None is needed where all tables
// will be in memory.
void MemoryManager::load_outlines(const Version& version, bool uncaches) {
  if (policy_.may_keep_image(version.missing_images().of_tables)) return;
  std::size_t room = policy_.image_limit() / kOutlineShare;
  for (const auto& table : version.all_tables()) {
    if (table->reader->resident()) continue;
    const std::size_t bytes = table->reader->outline_bytes();
    if (bytes > room || context_.stopping.load()) return;
    room -= bytes;
    if (table->reader->has_outline()) continue;
    const bool had_filter = table->reader->filter().prepared();
    const std::size_t more = bytes - (had_filter ? table->reader->filter().bytes() : 0);
    if (pools_.budget.used(MemoryUse::kTable) + more > policy_.image_limit()) return;
    // Nobody needs it, so that no writer has to hear of this.
    if (const Status loaded = table->reader->load_outline(); !loaded.ok()) {
      context_.log(LogLevel::kWarning,
                   "a table has no filter or fences in memory: " + loaded.to_string());
    }
    if (uncaches && !had_filter) table->reader->uncache_maplet();
  }
}

// Those that load_images() would take last.
void MemoryManager::release_excess_images() {
  uint64_t excess = policy_.excess_image_bytes();
  if (excess == 0) return;
  std::vector<std::function<void()>> read_aheads;
  const auto release = [&](const auto& file) {
    if (excess == 0 || !file->reader->resident()) return;
    views_.change_image([&] { return file->reader->image().release(); });
    excess -= std::min<uint64_t>(excess, file->reader->image_bytes());
    read_aheads.emplace_back([file] { file->reader->read_ahead(); });
  };
  const auto version = versions_.current();
  for (const auto& [number, file] : version->value_files) release(file);
  const auto tables = version->all_tables();
  std::for_each(tables.rbegin(), tables.rend(), release);
  collect_retired();  // first, as writers are taking the memory
  if (!policy_.fits_system_cache()) return;
  for (const auto& read_ahead : read_aheads) read_ahead();
}

// Until an image has moved, other processes read its file.
void MemoryManager::share_images(bool has_loaded) {
  if (has_loaded) views_.outdate_leases();
  const auto share = [&](const auto& file) {
    FileImage& image = file->reader->image();
    if (!image.is_private() || context_.stopping.load()) return;
    auto copy = image.copy(&pools_.budget);
    if (!copy.ok() || *copy == nullptr || !(*copy)->is_shared()) return;
    views_.change_image([&] { return image.replace(std::move(copy).value()); });
    collect_retired();
  };
  const auto version = versions_.current();
  for (const auto& table : version->all_tables()) share(table);
  for (const auto& [number, file] : version->value_files) share(file);
}

// For what flushes left in small pages and no merge has replaced, and for the memory of memtables.
// Ends as soon as somebody writes. Merges come first, and the last one calls for this again: beside
// it they would lack a processor, and the pages of their inputs, which this lane gives back.
void MemoryManager::use_huge_pages() {
  if (views_.immutable_count() > 0 || hooks_.idle_merge_is_due()) return;
  const uint64_t commits = counters_.commits.load();
  const auto go_on = [&] {
    return counters_.commits.load() == commits && !counters_.merge_running.load() &&
           !context_.stopping.load();
  };
  const bool is_shared = pools_.budget.shared_memory() != nullptr;
  if (!is_shared) pools_.memtable_memory.use_huge_pages(go_on);
  const auto use_huge_pages = [&](const auto& file) {
    FileImage& image = file->reader->image();
    if (is_shared) {  // guests read it where it is
      if (const auto buffer = image.pin(); buffer != nullptr && go_on())
        collapse_pages(buffer->data(), buffer->size());
      return;
    }
    if (!image.in_small_pages() || !policy_.may_keep_image(file->reader->image_bytes()) || !go_on())
      return;
    auto copy = image.copy(&pools_.budget);
    if (!copy.ok() || *copy == nullptr) return;  // without memory, small pages will do
    views_.change_image([&] { return image.replace(std::move(copy).value()); });
    collect_retired();
  };
  const auto version = versions_.current();
  for (const auto& table : version->all_tables()) use_huge_pages(table);
  for (const auto& [number, file] : version->value_files) use_huge_pages(file);
}

}  // namespace ashlar
