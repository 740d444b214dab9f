#include "db/log/ballast_plan.h"

#include <algorithm>
#include <bit>

namespace ashlar {
namespace {

// Deletions that fill this fraction of the data's size make enough garbage to be worth a purge.
constexpr uint64_t kDeletionShare = 32;
constexpr uint64_t kMaximumDeletionBytes = uint64_t{1} << 30;
constexpr uint64_t kManifestShare = 1024;
constexpr uint64_t kMaximumManifestBytes = uint64_t{16} << 20;
// A disk is nearly full with less room than this and four times the full ballast.
constexpr uint64_t kNearlyFullBytes = uint64_t{2} << 30;
// The overhead of the files that the waiting memtables become.
constexpr uint64_t kSmallFilesBytes = 192 << 10;
constexpr uint64_t kSmallestBallastStep = 64 << 10;
// For the smallest WAL of an opening, a new manifest, and the overhead of one SSTable.
constexpr uint64_t kLeastBallastBytes = 128 << 10;

// Rounds down, so that a growing database seldom resizes the file.
uint64_t in_coarse_steps(uint64_t bytes) {
  const uint64_t step = std::max(std::bit_floor(bytes) / 16, kSmallestBallastStep);
  return bytes / step * step;
}

uint64_t largest_table_bytes(const Version& version) {
  uint64_t bytes = 0;
  for (const auto& table : version.all_tables()) bytes = std::max(bytes, table->summary.file_bytes);
  return bytes;
}

// A purge rewrites one SSTable, and moves the values of at least one file. A huge value never
// moves.
uint64_t largest_purge_bytes(const Version& version) {
  uint64_t value_bytes = 0;
  for (const auto& [number, file] : version.value_files) {
    if (file->summary.record_count > 1)
      value_bytes = std::max(value_bytes, file->summary.file_bytes);
  }
  return largest_table_bytes(version) + value_bytes;
}

}  // namespace

uint64_t stored_bytes_of(const ReadView& view) {
  uint64_t bytes = view.version->table_bytes() + view.active->used_bytes();
  for (const auto& memtable : view.immutables) bytes += memtable->used_bytes();
  for (const auto& [number, file] : view.version->value_files) bytes += file->summary.file_bytes;
  return bytes;
}

bool is_nearly_full(uint64_t room_bytes) {
  return room_bytes < kNearlyFullBytes;
}

BallastPlan::BallastPlan(const ReadView& view, std::size_t memtable_bytes,
                         uint64_t unwritten_bytes) {
  const uint64_t stored = stored_bytes_of(view);
  uint64_t output = std::min<uint64_t>(memtable_bytes, view.active->used_bytes() + unwritten_bytes);
  for (const auto& memtable : view.memtables())
    output = std::max<uint64_t>(output, memtable->used_bytes());
  output = std::max(output, largest_table_bytes(*view.version));
  table_job_bytes = in_coarse_steps(output + output / 4 + kLeastBallastBytes);
  const uint64_t largest = std::max<uint64_t>(memtable_bytes, largest_purge_bytes(*view.version));
  job_bytes = in_coarse_steps(std::min(largest + largest / 4 + kSmallFilesBytes, stored / 2));
  job_bytes = std::max(job_bytes, table_job_bytes);
  deletion_bytes = in_coarse_steps(std::min(stored / kDeletionShare, kMaximumDeletionBytes));
  manifest_bytes = in_coarse_steps(std::min(stored / kManifestShare, kMaximumManifestBytes));
}

uint64_t BallastPlan::file_bytes(uint64_t room_bytes) const {
  const uint64_t full = job_bytes + deletion_bytes;
  return room_bytes < kNearlyFullBytes + 4 * full ? full : table_job_bytes + 4 * manifest_bytes;
}

}  // namespace ashlar
