#include "db/memory/image_policy.h"

#include <algorithm>

namespace ashlar {

bool ImagePolicy::may_keep_image(std::size_t bytes) const {
  return images_pay() && pools_.budget.used(MemoryUse::kTable) + bytes <= image_limit();
}

// Of a merge, whose inputs will give back as much: where all tables have room, the caches need
// none meanwhile.
bool ImagePolicy::may_keep_merged(std::size_t bytes) const {
  if (may_keep_image(bytes)) return true;
  if (!images_pay()) return false;
  const std::size_t used = pools_.budget.used(MemoryUse::kTable) +
                           pools_.budget.used(MemoryUse::kPageCache) +
                           pools_.budget.used(MemoryUse::kValueCache);
  return versions_.current()->images().of_all() <= image_limit() &&
         used + bytes <=
             pools_.cache_plan().bytes_beside_writer(pools_.budget.used(MemoryUse::kMemtable));
}

std::size_t ImagePolicy::image_limit() const {
  const std::size_t bytes = pools_.cache_plan().bytes_for_images(
      versions_.current()->images(), pools_.budget.used(MemoryUse::kMemtable));
  return bytes - std::min(bytes, pools_.excess_metadata_bytes());
}

// What only older versions have in memory goes when their readers do.
uint64_t ImagePolicy::excess_image_bytes() const {
  const auto version = versions_.current();
  const uint64_t resident = version->images().of_all() - version->missing_images().of_all();
  const uint64_t allowed = images_pay() ? image_limit() : 0;
  return resident - std::min(resident, allowed);
}

// Where the settled tables have no room, and much has to be read from the device, memory is better
// filled with what is asked for, wherever it lies, than with whole tables. Not every byte too many
// changes what was found the last time.
bool ImagePolicy::do_images_pay() const {
  const auto version = versions_.current();
  uint64_t tables = 0;
  for (const auto& partition : version->partitions) {
    if (partition->bottom != nullptr) tables += partition->bottom->reader->image_bytes();
  }
  const bool paid = images_pay();
  const auto fit = [paid](uint64_t bytes, uint64_t room) {
    return bytes <= room + (paid ? room / 8 : 0);
  };
  const uint64_t room =
      pools_.cache_plan().bytes_beside_writer(0) - pools_.plan.minimum_page_cache_bytes;
  const uint64_t two_thirds = version->images().of_all() / 3 * 2;
  return fit(tables, room) || fit(two_thirds, room + system_cache_bytes()) ||
         fits_system_cache();  // as compressed files may, whose images don't
}

// The memory that nobody needs, the budget's own aside.
uint64_t ImagePolicy::system_cache_bytes() const {
  const uint64_t unused =
      pools_.budget.limit() - std::min(pools_.budget.limit(), pools_.budget.used());
  const uint64_t spare = env_.spare_memory();
  return spare - std::min(spare, unused);
}

// Files are written past the system's cache, so that each page of one that does not stay in memory
// would be waited for when it is first read. Where all of them take no more than half of what that
// cache can hold, the system may as well fetch them at once.
bool ImagePolicy::fits_system_cache() const {
  const auto version = versions_.current();
  uint64_t bytes = 0;
  const auto add = [&](const auto& file) {
    if (!file->reader->resident()) bytes += file->summary.file_bytes;
  };
  for (const auto& table : version->all_tables()) add(table);
  for (const auto& [number, file] : version->value_files) add(file);
  return 2 * bytes < system_cache_bytes();
}

}  // namespace ashlar
