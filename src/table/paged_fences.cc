#include "table/paged_fences.h"

#include <algorithm>

#include "base/coding.h"
#include "table/format/fences.h"
#include "table/page_reader.h"

namespace ashlar {
namespace {

// Both: how many fences are below `wanted`; 0 if one is like it.
uint32_t count_kept_below(const KeptFences& kept, uint32_t count, uint64_t wanted) {
  const FenceStretch stretch = kept.samples().find(kept.pages(), wanted);
  stretch.prefetch();
  const uint32_t below = stretch.search(wanted);
  return below < count && fence_at(kept.pages(), below) == wanted ? 0 : below;
}

uint32_t count_cached_below(const TableFile& file, PageCache& cache, uint64_t wanted) {
  const TableHeader& header = file.header();
  uint32_t low = 0;
  uint32_t high = pages_for(header.data_page_count, kFencesPerPage);
  while (low < high) {
    const uint32_t middle = low + (high - low) / 2;
    const Result<PagePin> page = pin_page(file, cache, header.fence_page + middle);
    if (!page.ok()) return 0;
    const uint32_t first = middle * kFencesPerPage;
    const uint32_t count = std::min(kFencesPerPage, header.data_page_count - first);
    const uint32_t below = FenceStretch{.fences = page->data(), .count = count}.search(wanted);
    if (below < count && fence_at(page->data(), below) == wanted) return 0;
    if (below == 0) {
      high = middle;
    } else if (below == count) {
      low = middle + 1;
    } else {
      return first + below;
    }
  }
  return std::min(low * kFencesPerPage, header.data_page_count);
}

}  // namespace

// Fences are numbered from 0 and data pages from 1, so that as many fences as are below the key's
// name the last page that begins before it.
uint32_t find_page_by_fences(const TableFile& file, PageCache& cache, std::string_view key) {
  const TableHeader& header = file.header();
  if (!key.starts_with(header.prefix)) return 0;
  const uint64_t wanted = order_prefix64(key.substr(header.prefix.size()));
  const KeptFences* const kept = file.kept_fences();
  return kept != nullptr ? count_kept_below(*kept, header.data_page_count, wanted)
                         : count_cached_below(file, cache, wanted);
}

}  // namespace ashlar
