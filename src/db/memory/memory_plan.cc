#include "db/memory/memory_plan.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <string>

#include "ashlar/options.h"
#include "base/limits.h"

namespace ashlar {
namespace {

constexpr std::size_t kPage = kPageBytes;
// A commit that waits for the disk takes at least a block of the log, however small it is.
constexpr uint64_t kLogOfMemtable = 4;
// Those that are overwritten meanwhile stay on the disk until it is flushed.
constexpr uint64_t kHugeValuesOfMemtable = uint64_t{256} << 20;
// Inputs that a merge reads at once: runs, and the fragments and bottom of a partition.
constexpr std::size_t kMergeInputs = 24;
// Of a file system's size, for a memtable, a log segment or a table; the log's ring has half of it.
constexpr uint64_t kVolumeShare = 32;
// Of larger ones a file beside the log that a table of it fits into would be too much.
constexpr std::size_t kLargestBallastedMemtable = std::size_t{2} << 20;
constexpr std::size_t kLeastOnSmallVolumes = std::size_t{128} << 10;
// Of minimum_page_cache_bytes, what the caches keep however much images take.
constexpr std::size_t kKeptCacheShare = 8;
// Of tables that take up to so many times what images and caches can ever have, images are of more
// use than larger caches.
constexpr uint64_t kTablesNearMemory = 2;

std::size_t share(std::size_t budget, std::size_t divisor, std::size_t low, std::size_t high) {
  return std::clamp(budget / divisor / kPage * kPage, low, high);
}

std::size_t at_most(std::size_t bytes, uint64_t volume_bytes) {
  const uint64_t limit = volume_bytes / kVolumeShare / kPage * kPage;
  return std::min<uint64_t>(bytes, std::max<uint64_t>(limit, kLeastOnSmallVolumes));
}

// Half of the longest, but for the largest budgets: the fastest writers would otherwise fill one
// before the next is made. A single one leaves its memtable a quarter, for its index and order.
std::size_t log_segment_bytes(std::size_t budget, std::size_t memtable_bytes) {
  if (wants_single_segment(memtable_bytes)) {
    return std::min(memtable_bytes / 4 / kPage * 3 * kPage, kMaximumLogSegmentBytes);
  }
  constexpr std::size_t kLargeDivisor = 128;
  constexpr std::size_t kLeast = 2 * kMinimumLogRingBytes;
  return std::max(share(budget, 16, kLeast, kMaximumLogSegmentBytes / 2),
                  share(budget, kLargeDivisor, kLeast, kMaximumLogSegmentBytes));
}

// Of what the process may use.
constexpr uint64_t kUsualShare = 4;
constexpr std::size_t kUsualBudget = std::size_t{512} << 20;

// For tests: even a small database is then read from its files.
bool are_caches_off() {
  static const bool is_set = secure_getenv("ASHLAR_TEST_WITHOUT_CACHES") != nullptr;
  return is_set;
}

}  // namespace

Status check_memory_budget(std::optional<std::size_t> wanted) {
  if (!wanted || *wanted >= Options::kMinimumMemoryBudget) return {};
  return Status::invalid_argument("memory_budget is " + std::to_string(*wanted) +
                                  " bytes; the least is " +
                                  std::to_string(Options::kMinimumMemoryBudget));
}

std::size_t choose_memory_budget(std::optional<std::size_t> wanted, uint64_t process_bytes) {
  if (process_bytes == 0) return wanted.value_or(kUsualBudget);
  const uint64_t budget =
      std::min<uint64_t>(wanted.value_or(process_bytes / kUsualShare), process_bytes / 4 * 3);
  return std::max<uint64_t>(budget, Options::kMinimumMemoryBudget);
}

MemoryPlan::MemoryPlan(std::size_t budget, uint64_t volume_bytes)
    : memtable_bytes(
          at_most(share(budget, 16, kMinimumMemtableBytes, kMaximumMemtableBytes), volume_bytes)),
      ring_bytes(std::bit_floor(at_most(
          share(budget, 32, kMinimumLogRingBytes, kMaximumLogRingBytes), volume_bytes / 2))),
      segment_bytes(at_most(log_segment_bytes(budget, memtable_bytes), volume_bytes)),
      memtable_log_bytes(kLogOfMemtable * std::max(memtable_bytes, segment_bytes)),
      huge_value_bytes(at_most(kHugeValuesOfMemtable, volume_bytes)),
      ballast_bytes(
          memtable_bytes <= kLargestBallastedMemtable ? memtable_bytes / 4 / kPage * 5 * kPage : 0),
      table_bytes(
          at_most(share(budget, 16, kMinimumTableBytes, kMaximumTableBytes * 3 / 4), volume_bytes)),
      largest_table_bytes(at_most(kMaximumTableBytes * 3 / 4, volume_bytes)),
      value_file_bytes(
          std::max(at_most(kMaximumValueFileBytes, volume_bytes), kMaximumLogSegmentBytes)),
      metadata_allowance_bytes(budget / 32),
      merge_buffer_bytes(share(budget, 16 * kMergeInputs, 16 * kPage, std::size_t{1} << 20)) {
  const std::size_t memtables = memtable_bytes * (kMaximumImmutableMemtables + 1);
  const std::size_t merges = merge_buffer_bytes * kMergeInputs;
  const std::size_t spare = budget / 16;  // readers, file tables, the allocator's waste
  cache_bytes = budget - std::min(budget, memtables + ring_bytes + merges + spare);
  minimum_page_cache_bytes = std::min(cache_bytes, std::max(budget / 8, std::size_t{1} << 20));
  runs_before_distribution = static_cast<int>(
      std::clamp<std::size_t>(cache_bytes / 2 / memtable_bytes, kMinimumRunsBeforeDistribution,
                              kMaximumRunsBeforeDistribution));
}

std::size_t MemoryPlan::bytes_for_files(std::size_t of_memtables) const {
  const std::size_t memtables = memtable_bytes * (kMaximumImmutableMemtables + 1);
  return cache_bytes + memtables - std::min(memtables, of_memtables);
}

// A memtable that is flushed, and the next, count in any case: images are freed only once readers
// have left them, and would have to be read again behind each flush.
std::size_t MemoryPlan::bytes_beside_writer(std::size_t of_memtables) const {
  return bytes_for_files(std::max(of_memtables, 2 * memtable_bytes));
}

std::size_t MemoryPlan::bytes_for_images(const ImageBytes& wanted, std::size_t of_memtables) const {
  if (are_caches_off()) return 0;
  const std::size_t shared = bytes_beside_writer(of_memtables);
  const std::size_t for_all = shared - minimum_page_cache_bytes / kKeptCacheShare;
  // For each byte that has no room, the caches get one.
  const uint64_t beyond = wanted.of_all() - std::min<uint64_t>(wanted.of_all(), for_all);
  const std::size_t for_most = for_all - std::min<uint64_t>(for_all, beyond);
  const std::size_t least = std::max(for_most, cache_bytes - minimum_page_cache_bytes);
  if (wanted.of_tables > kTablesNearMemory * bytes_for_files(0)) return least;
  const uint64_t with_next_run = wanted.of_tables + memtable_bytes;
  return std::max<uint64_t>(least,
                            std::min<uint64_t>(with_next_run, shared - minimum_page_cache_bytes));
}

std::size_t MemoryPlan::bytes_for_caches(std::size_t of_images, std::size_t of_memtables) const {
  if (are_caches_off()) return 0;
  const std::size_t shared = bytes_for_files(of_memtables);
  return std::max(shared - std::min(shared, of_images), minimum_page_cache_bytes / kKeptCacheShare);
}

}  // namespace ashlar
