#include "memtable/ascending_samples.h"

#include <algorithm>
#include <new>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "base/prefetch.h"
#include "memtable/memtable.h"

namespace ashlar {
namespace {

// As records are numbered.
constexpr RecordNumber kRecordsBetweenSamples = AscendingSamples::kBytesBetween / 8;
constexpr std::size_t kSamplesInGroup = 32;

}  // namespace

// Not initialised: pages that are never written cost no memory.
std::optional<AscendingSamples::Memory> AscendingSamples::allocate(
    std::size_t arena_bytes) noexcept {
  const std::size_t most = arena_bytes / kBytesBetween + 1;
  Memory memory;
  memory.samples.reset(new (std::nothrow) Sample[most]);
  memory.group_heads.reset(new (std::nothrow) uint64_t[most / kSamplesInGroup + 1]);
  if (memory.samples == nullptr || memory.group_heads == nullptr) return std::nullopt;
  return memory;
}

// Whoever differs from the first key earlier comes later; among those that differ at the same place
// the bytes from there on decide.
uint64_t AscendingSamples::head_of(std::string_view first, std::string_view key) {
  constexpr std::size_t kMostCommonBytes = 0xff;
  const std::size_t common = common_prefix_bytes(first, key, kMostCommonBytes);
  return uint64_t{kMostCommonBytes - common} << 56 | order_prefix64(key.substr(common)) >> 8;
}

void AscendingSamples::take(std::string_view first, std::string_view key, RecordNumber record) {
  const std::size_t count = count_.load(std::memory_order_relaxed);
  samples_[count] = {head_of(first, key), record};
  if (count % kSamplesInGroup == 0) group_heads_[count / kSamplesInGroup] = samples_[count].head;
  count_.store(count + 1, std::memory_order_release);
  next_ = record + kRecordsBetweenSamples;
}

const AscendingSamples::Sample* AscendingSamples::lower_bound(uint64_t head,
                                                              std::size_t count) const {
  const uint64_t* const heads = group_heads_.get();
  const std::size_t groups = (count + kSamplesInGroup - 1) / kSamplesInGroup;
  // It is in the last group that begins below the head, or right behind that.
  const auto group =
      static_cast<std::size_t>(std::lower_bound(heads + 1, heads + groups, head) - (heads + 1));
  const Sample* const begin = samples_.get() + group * kSamplesInGroup;
  const std::size_t size = std::min(kSamplesInGroup, count - group * kSamplesInGroup);
  prefetch_lines(reinterpret_cast<uintptr_t>(begin), size * sizeof(Sample));
  return std::partition_point(begin, begin + size,
                              [=](const Sample& sample) { return sample.head < head; });
}

RecordNumber AscendingSamples::find(const Memtable& memtable, std::string_view key) const {
  const std::size_t count = count_.load(std::memory_order_acquire);
  const Sample* const begin = samples_.get();
  const Sample* const end = begin + count;
  if (begin == end) return 0;
  const std::string_view first = memtable.key_at(begin->record);
  if (key <= first) return begin->record;
  const uint64_t head = head_of(first, key);
  const Sample* behind = lower_bound(head, count);
  // Mostly none has the same head.
  if (behind != end && behind->head == head) {
    behind = std::partition_point(behind, end, [&](const Sample& sample) {
      return sample.head == head && memtable.key_at(sample.record) <= key;
    });
  }
  // Who walks on from there would wait for one record after the other.
  if (behind != end) memtable.prefetch_records_from(behind[-1].record, kBytesBetween);
  return behind[-1].record;
}

}  // namespace ashlar
