#include "wal/write_copies.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace ashlar {
namespace {

// What is written at once from a copy; less of it than a share of that is not worth copying.
constexpr std::size_t kCopyBytes = std::size_t{2} << 20;
constexpr std::size_t kLeastCopied = kCopyBytes / 32;
constexpr int kMostVotes = 6;
// While the votes are close every other write is a trial, else one of so many.
constexpr uint64_t kWritesPerTrial = 32;
// A copy takes a processor's time, where waiting for the device leaves that to others.
constexpr double kCopyHandicap = 1.1;

}  // namespace

void WriteCopies::suit_ring(std::size_t ring_bytes, MemoryBudget* budget) {
  copy_ = {};
  if (ring_bytes < 4 * kCopyBytes) return;
  auto memory = HugeBuffer::allocate(kCopyBytes, MemoryUse::kLog, budget);
  if (memory.ok()) copy_ = std::move(memory).value();
}

bool WriteCopies::is_trial() const {
  return writes_ % (std::abs(votes_) > kMostVotes / 2 ? kWritesPerTrial : 2) == 0;
}

std::string_view WriteCopies::source_of(std::string_view blocks) {
  bytes_ = 0;
  if (blocks.size() < kLeastCopied || !copy_) return blocks;
  ++writes_;
  copied_ = (votes_ > 0) != is_trial();
  bytes_ = copied_ ? std::min(blocks.size(), copy_.size()) : blocks.size();
  if (!copied_) return blocks;
  std::memcpy(copy_.data(), blocks.data(), bytes_);
  return {copy_.data(), bytes_};
}

void WriteCopies::note_written(uint64_t ns) {
  if (bytes_ == 0) return;
  const double ns_per_byte =
      static_cast<double>(ns) / static_cast<double>(bytes_) * (copied_ ? kCopyHandicap : 1);
  if (!is_trial()) {
    usual_ns_per_byte_ = ns_per_byte;
    return;
  }
  const bool copy_wins =
      copied_ ? ns_per_byte < usual_ns_per_byte_ : ns_per_byte > usual_ns_per_byte_;
  votes_ = std::clamp(votes_ + (copy_wins ? 1 : -1), -kMostVotes, kMostVotes);
}

}  // namespace ashlar
