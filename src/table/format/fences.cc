#include "table/format/fences.h"

#include <algorithm>
#include <utility>

namespace ashlar {
namespace {

constexpr uint32_t kFencesPerSample = 32;
// No stretch reaches into the next page.
constexpr uint32_t kSamplesPerPage = (kFencesPerPage + kFencesPerSample - 1) / kFencesPerSample;

}  // namespace

// Halves without a branch on what is found, which no processor could foresee.
uint32_t FenceStretch::search(uint64_t wanted) const {
  const char* at = fences;
  for (uint32_t left = count; left > 1;) {
    const uint32_t half = left / 2;
    at += load<uint64_t>(at + (half - 1) * sizeof(uint64_t)) < wanted ? half * sizeof(uint64_t) : 0;
    left -= half;
  }
  const bool behind = load<uint64_t>(at) < wanted;
  return first + static_cast<uint32_t>((at - fences) / sizeof(uint64_t)) + (behind ? 1 : 0);
}

FenceSamples::FenceSamples(const char* fences, uint32_t count, MemoryBudget* budget)
    : count_(count), memory_(MemoryUse::kTable, budget) {
  samples_.reserve((count / kFencesPerPage + 1) * kSamplesPerPage);
  for (uint32_t page = 0; page < count; page += kFencesPerPage) {
    const uint32_t end = std::min(count, page + kFencesPerPage);
    for (uint32_t number = page; number < end; number += kFencesPerSample) {
      samples_.push_back(fence_at(fences, number));
    }
  }
  memory_.set(samples_.capacity() * sizeof(uint64_t));
}

FenceStretch FenceSamples::find(const char* fences, uint64_t wanted) const {
  // The last one below `wanted`, or the first.
  const uint64_t* at = samples_.data();
  for (std::size_t left = samples_.size(); left > 1;) {
    const std::size_t half = left / 2;
    at += at[half] < wanted ? half : 0;
    left -= half;
  }
  const auto sample = static_cast<uint32_t>(at - samples_.data());
  const uint32_t page = sample / kSamplesPerPage;
  const uint32_t place = sample % kSamplesPerPage * kFencesPerSample;
  const uint32_t first = page * kFencesPerPage + place;
  return {.fences = fences + std::size_t{page} * kPageBytes + place * sizeof(uint64_t),
          .first = first,
          .count = std::min({kFencesPerSample, kFencesPerPage - place, count_ - first})};
}

KeptFences::KeptFences(std::vector<char> pages, uint32_t count, MemoryBudget* budget)
    : pages_(std::move(pages)),
      samples_(pages_.data(), count, budget),
      memory_(MemoryUse::kTable, budget) {
  memory_.set(pages_.size());
}

}  // namespace ashlar
