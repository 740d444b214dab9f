#include "types/hyperloglog.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <numbers>

#include "base/coding.h"

namespace ashlar::redis::hyperloglog {
namespace {

constexpr std::string_view kMagic = "HYLL";
constexpr std::size_t kEncodingAt = 4;
constexpr std::size_t kCachedCountAt = 8;
constexpr std::size_t kHeaderBytes = 16;
constexpr uint64_t kStale = uint64_t{1} << 63;

constexpr int kIndexBits = std::countr_zero(kRegisterCount);
constexpr int kRankBits = 64 - kIndexBits;
constexpr unsigned kRegisterBits = 6;
constexpr unsigned kRegisterMask = (1U << kRegisterBits) - 1;
// Four registers fill three bytes.
constexpr std::size_t kGroupRegisters = 4;
constexpr std::size_t kGroupBytes = 3;
constexpr std::size_t kDenseBytes = kHeaderBytes + kRegisterCount / kGroupRegisters * kGroupBytes;

constexpr unsigned kMaximumSparseValue = 32;
constexpr std::size_t kMaximumValueRun = 4;
constexpr std::size_t kMaximumShortZeroRun = 64;

// Austin Appleby's MurmurHash64A, with the seed that the format prescribes.
uint64_t hash_element(std::string_view element) {
  constexpr uint64_t kMultiplier = 0xc6a4a7935bd1e995;
  const auto fold = [](uint64_t word) { return word ^ (word >> 47); };
  uint64_t hash = 0xadc83b19 ^ (element.size() * kMultiplier);
  for (; element.size() >= 8; element.remove_prefix(8)) {
    const uint64_t word = fold(load<uint64_t>(&element[0]) * kMultiplier) * kMultiplier;
    hash = (hash ^ word) * kMultiplier;
  }
  if (!element.empty()) {
    uint64_t rest = 0;
    std::memcpy(&rest, element.data(), element.size());
    hash = (hash ^ rest) * kMultiplier;
  }
  return fold(fold(hash) * kMultiplier);
}

void mark_stale(std::string* sketch) {
  char* const count = &(*sketch)[kCachedCountAt];
  store(count, load<uint64_t>(count) | kStale);
}

std::string header(bool is_sparse) {
  std::string bytes(kMagic);
  append_fixed<uint32_t>(&bytes, is_sparse ? 1 : 0);
  append_fixed(&bytes, kStale);
  return bytes;
}

// --- Dense ---

std::size_t group_offset(std::size_t index) {
  return kHeaderBytes + index / kGroupRegisters * kGroupBytes;
}

// Reads the byte before the group along with it, because the last group has none after it.
uint32_t group_at(std::string_view sketch, std::size_t index) {
  return load<uint32_t>(&sketch[group_offset(index) - 1]) >> 8;
}

bool raise_dense(std::size_t index, unsigned value, std::string* sketch) {
  uint32_t group = group_at(*sketch, index);
  const std::size_t shift = index % kGroupRegisters * kRegisterBits;
  const unsigned old = (group >> shift) & kRegisterMask;
  if (old >= value) return false;
  group ^= (old ^ value) << shift;
  std::memcpy(&(*sketch)[group_offset(index)], &group, kGroupBytes);
  return true;
}

void merge_dense(std::string_view sketch, Registers* registers) {
  for (std::size_t first = 0; first < kRegisterCount; first += kGroupRegisters) {
    uint32_t group = group_at(sketch, first);
    for (std::size_t i = first; i < first + kGroupRegisters; ++i, group >>= kRegisterBits) {
      (*registers)[i] = std::max<uint8_t>((*registers)[i], group & kRegisterMask);
    }
  }
}

std::string encode_dense(const Registers& registers) {
  std::string sketch = header(false);
  sketch.resize(kDenseBytes);
  for (std::size_t i = 0; i < kRegisterCount; ++i) raise_dense(i, registers[i], &sketch);
  return sketch;
}

// --- Sparse ---

struct Run {
  unsigned value = 0;
  std::size_t length = 0;
  std::size_t bytes = 0;  // of its encoding; 0 if the sketch has no whole run there
};

Run run_at(std::string_view sketch, std::size_t at) {
  if (at >= sketch.size()) return {};
  const unsigned code = static_cast<unsigned char>(sketch[at]);
  if (code >= 0x80) return {((code >> 2) & 0x1f) + 1, (code & 3) + 1, 1};
  if (code < 0x40) return {0, code + 1, 1};
  if (at + 1 == sketch.size()) return {};
  return {0, ((code & 0x3f) << 8 | static_cast<unsigned char>(sketch[at + 1])) + 1, 2};
}

// `length` may be 0, and more than one run holds.
void append_runs(unsigned value, std::size_t length, std::string* out) {
  while (length > 0) {
    const std::size_t taken = value == 0 ? length : std::min(length, kMaximumValueRun);
    if (value != 0) {
      out->push_back(static_cast<char>(0x80 | (value - 1) << 2 | (taken - 1)));
    } else {
      if (taken > kMaximumShortZeroRun) out->push_back(static_cast<char>(0x40 | (taken - 1) >> 8));
      out->push_back(static_cast<char>(taken - 1));
    }
    length -= taken;
  }
}

// Nullopt if the registers need the dense encoding.
std::optional<std::string> encode_sparse(const Registers& registers) {
  std::string sketch = header(true);
  for (auto first = registers.begin(); first != registers.end();) {
    const auto end = std::find_if(first, registers.end(), [&](uint8_t v) { return v != *first; });
    if (*first > kMaximumSparseValue) return std::nullopt;
    append_runs(*first, end - first, &sketch);
    if (sketch.size() > kMaximumSparseBytes) return std::nullopt;
    first = end;
  }
  return sketch;
}

bool merge_sparse(std::string_view sketch, Registers* registers) {
  std::size_t index = 0;
  for (std::size_t at = kHeaderBytes; at < sketch.size();) {
    const Run run = run_at(sketch, at);
    if (run.bytes == 0 || run.length > kRegisterCount - index) return false;
    for (std::size_t i = index; run.value != 0 && i < index + run.length; ++i) {
      (*registers)[i] = std::max<uint8_t>((*registers)[i], run.value);
    }
    index += run.length;
    at += run.bytes;
  }
  return index == kRegisterCount;
}

// Joins equal neighbours among the runs that a change after the run at `at` can have affected.
void join_runs(std::size_t at, std::string* sketch) {
  constexpr int kAffectedRuns = 5;
  for (int i = 0; i < kAffectedRuns; ++i) {
    const Run run = run_at(*sketch, at);
    const Run next = run_at(*sketch, at + run.bytes);
    if (run.value == 0 || run.value != next.value || run.length + next.length > kMaximumValueRun) {
      at += run.bytes;
      continue;
    }
    std::string joined;
    append_runs(run.value, run.length + next.length, &joined);
    sketch->replace(at, run.bytes + next.bytes, joined);
  }
}

std::optional<bool> raise_as_dense(std::size_t index, unsigned value, std::string* sketch) {
  Registers registers{};
  if (!merge_sparse(*sketch, &registers)) return std::nullopt;
  *sketch = encode_dense(registers);
  return raise_dense(index, value, sketch);
}

std::optional<bool> raise_sparse(std::size_t index, unsigned value, std::string* sketch) {
  if (value > kMaximumSparseValue) return raise_as_dense(index, value, sketch);
  std::size_t at = kHeaderBytes;
  std::size_t previous_at = at;
  std::size_t place = index;  // among the registers from the run at `at` on
  Run run = run_at(*sketch, at);
  for (; run.bytes != 0 && place >= run.length; run = run_at(*sketch, at)) {
    place -= run.length;
    previous_at = at;
    at += run.bytes;
  }
  if (run.bytes == 0) return std::nullopt;
  if (run.value >= value) return false;
  std::string parts;
  append_runs(run.value, place, &parts);
  append_runs(value, 1, &parts);
  append_runs(run.value, run.length - place - 1, &parts);
  if (parts.size() > run.bytes && sketch->size() + parts.size() - run.bytes > kMaximumSparseBytes) {
    return raise_as_dense(index, value, sketch);
  }
  sketch->replace(at, run.bytes, parts);
  join_runs(previous_at, sketch);
  return true;
}

// --- The estimator of Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" ---

// Corrects for the share of registers that are 0, which is below 1.
double sigma(double share) {
  double sum = share;
  double before = -1;
  for (int k = 0; sum != before; ++k) {
    share *= share;
    before = sum;
    sum += std::ldexp(share, k);
  }
  return sum;
}

// Corrects for saturated registers, given the share of the others.
double tau(double share) {
  if (share == 0 || share == 1) return 0;
  double sum = 1 - share;
  double before = -1;
  for (int k = 1; sum != before; ++k) {
    share = std::sqrt(share);
    before = sum;
    sum -= std::ldexp((1 - share) * (1 - share), -k);
  }
  return sum / 3;
}

}  // namespace

bool is_sketch(std::string_view bytes) {
  if (bytes.size() < kHeaderBytes || !bytes.starts_with(kMagic)) return false;
  return is_dense(bytes) ? bytes.size() == kDenseBytes : bytes[kEncodingAt] == 1;
}

bool is_dense(std::string_view sketch) {
  return sketch[kEncodingAt] == 0;
}

std::string encode(const Registers& registers, bool allows_sparse) {
  std::optional<std::string> sparse = allows_sparse ? encode_sparse(registers) : std::nullopt;
  return sparse ? std::move(*sparse) : encode_dense(registers);
}

std::optional<bool> add(std::string_view element, std::string* sketch) {
  const uint64_t hash = hash_element(element);
  const std::size_t index = hash % kRegisterCount;
  const unsigned rank = std::min(std::countr_zero(hash >> kIndexBits), kRankBits) + 1;
  const std::optional<bool> changed =
      is_dense(*sketch) ? raise_dense(index, rank, sketch) : raise_sparse(index, rank, sketch);
  if (changed.value_or(false)) mark_stale(sketch);
  return changed;
}

bool merge(std::string_view sketch, Registers* registers) {
  if (!is_dense(sketch)) return merge_sparse(sketch, registers);
  merge_dense(sketch, registers);
  return true;
}

uint64_t estimate(const Registers& registers) {
  std::array<uint32_t, kRegisterMask + 1> histogram{};
  for (const uint8_t value : registers) ++histogram[value];
  if (histogram[0] == kRegisterCount) return 0;
  constexpr double kCount = kRegisterCount;
  double sum = kCount * tau((kCount - histogram[kRankBits + 1]) / kCount);
  for (int rank = kRankBits; rank > 0; --rank) sum = (sum + histogram[rank]) / 2;
  sum += kCount * sigma(histogram[0] / kCount);
  const double count = std::round(kCount * kCount / (2 * std::numbers::ln2) / sum);
  // Only registers that no elements have produced give so much.
  return count < static_cast<double>(kStale) ? static_cast<uint64_t>(count) : kStale - 1;
}

std::optional<uint64_t> estimate(std::string_view sketch) {
  if (const auto cached = load<uint64_t>(&sketch[kCachedCountAt]); cached < kStale) return cached;
  Registers registers{};
  if (!merge(sketch, &registers)) return std::nullopt;
  return estimate(registers);
}

}  // namespace ashlar::redis::hyperloglog
