#include "table/format/leaf.h"

#include <bit>
#include <cstring>

#include "base/key_prefix.h"
#include "base/value_pointer.h"

namespace ashlar {
namespace {

const char* find_front_problem(unsigned flags, uint64_t value_bytes, SequenceNumber sequence) {
  const bool is_set = (flags & record_flags::kKindMask) == static_cast<unsigned>(EntryKind::kSet);
  if (!is_set && (value_bytes > 0 || (flags & record_flags::kPointer) != 0)) {
    return "a deletion has a value";
  }
  if ((flags & record_flags::kPointer) != 0 && value_bytes != ValuePointer::kEncodedBytes) {
    return "a value pointer has a wrong length";
  }
  return sequence > kMaximumSequence ? "a sequence is too high" : nullptr;
}

const char* find_wide_problem(const LeafView& leaf) {
  if (leaf.count() != 1 || leaf.prefix_bytes() != 0 || leaf.record_offset(0) != kWideRecordOffset) {
    return "a wide leaf has a wrong header";
  }
  const char* from = leaf.page() + kWideRecordOffset;
  RecordFront front;
  if (!decode_record_front(from, leaf.content_end(), &front)) return "a record is not whole";
  constexpr uint64_t kMaximum = uint64_t{kMaximumLeafSpan} * kPageBytes;
  if (front.suffix_bytes > kMaximumStoredKeyBytes || front.value_bytes > kMaximum) {
    return "a record is too long";
  }
  const uint64_t bytes =
      static_cast<uint64_t>(front.body - from) + front.suffix_bytes + front.value_bytes;
  if (wide_span(bytes) != leaf.span()) return "a wide leaf has a wrong number of pages";
  return find_front_problem(front.flags, front.value_bytes, front.sequence);
}

// How long a plain set with short lengths is, with which nothing else can be wrong; 0 of any other
// record. Looks at no more than kMaximumRecordFrontBytes.
std::size_t short_set_bytes(const char* record) {
  constexpr uint64_t kGoesOn = 0x8080808080808080;
  RecordFront front;
  if (!decode_short_lengths(record, record_flags::kSequence, &front)) return 0;
  const std::size_t bytes =
      static_cast<std::size_t>(front.body - record) + front.suffix_bytes + front.value_bytes;
  if ((front.flags & record_flags::kSequence) == 0) return bytes;
  static_assert(kMaximumSequence >= (uint64_t{1} << 7 * sizeof(uint64_t)) - 1);
  const uint64_t ends = ~load<uint64_t>(front.body) & kGoesOn;
  return ends == 0 ? 0 : bytes + static_cast<std::size_t>(std::countr_zero(ends)) / 8 + 1;
}

const char* find_narrow_problem(const LeafView& leaf) {
  if (leaf.count() == 0 || leaf.count() > kMaximumLeafRecords) return "wrong number of records";
  if (leaf_bytes(leaf.prefix_bytes(), leaf.count(), 0) > kPageContentBytes) {
    return "records are out of place";
  }
  std::size_t last_end = leaf_bytes(leaf.prefix_bytes(), leaf.count(), 0);
  for (uint32_t slot = 0; slot < leaf.count(); ++slot) {
    // Not found by the lengths before it, for which each record would wait.
    const std::size_t offset = leaf.record_offset(slot);
    if (offset - last_end >= 4 || offset % 4 != 0) return "records are out of place";
    static_assert(kPageContentBytes % 4 == 0, "or the offset might lie behind the content");
    const std::size_t left = kPageContentBytes - offset;
    const std::size_t bytes =
        left >= kMaximumRecordFrontBytes ? short_set_bytes(leaf.page() + offset) : 0;
    if (bytes != 0 && bytes <= left) [[likely]] {
      last_end = offset + bytes;
      continue;
    }
    Record record;
    const char* end = decode_record(leaf.page() + offset, leaf.content_end(), &record);
    if (end == nullptr) return "a record is not whole";
    const auto flags = static_cast<unsigned char>(leaf.page()[offset]);
    const char* problem = find_front_problem(flags, record.value.size(), record.sequence);
    if (problem != nullptr) return problem;
    last_end = static_cast<std::size_t>(end - leaf.page());
  }
  return nullptr;
}

constexpr uint32_t kLanes = 8;
using Lanes = uint16_t __attribute__((vector_size(kLanes * sizeof(uint16_t))));

// Less than 2^16: a multiplication adds up four lanes in the highest.
uint32_t sum_lanes(Lanes lanes) {
  uint64_t halves[2];
  static_assert(sizeof(halves) == sizeof(lanes));
  std::memcpy(halves, &lanes, sizeof(halves));
  constexpr uint64_t kOnes = 0x0001000100010001;
  return static_cast<uint32_t>((halves[0] * kOnes >> 48) + (halves[1] * kOnes >> 48));
}

// How many of a leaf's heads, or offsets, are below the wanted one, and how many are not above it.
// Counting takes fewer cycles than a search, whose branches no processor can foresee.
LeafView::SlotRange equal_slots(const char* column, uint32_t count, uint16_t wanted) {
  uint32_t below = 0;
  uint32_t not_above = 0;
  if (count < kLanes) {
    for (uint32_t at = 0; at < count; ++at) {
      const auto found = load<uint16_t>(column + 2 * at);
      below += found < wanted ? 1 : 0;
      not_above += found <= wanted ? 1 : 0;
    }
    return {below, not_above};
  }
  const Lanes wanted_lanes = wanted - Lanes{};
  Lanes below_lanes{};
  Lanes above_lanes{};
  // A comparison gives all ones, which is minus one, for true.
  const auto add = [&](Lanes found, Lanes counted) {
    below_lanes -= static_cast<Lanes>(found < wanted_lanes) & counted;
    above_lanes -= static_cast<Lanes>(found > wanted_lanes) & counted;
  };
  const uint32_t rest = count % kLanes;
  for (uint32_t at = 0; at < count - rest; at += kLanes)
    add(load<Lanes>(column + 2 * at), ~Lanes{});
  // The last ones, of which some were counted already.
  constexpr Lanes kFromTheEnd{8, 7, 6, 5, 4, 3, 2, 1};
  const Lanes rest_lanes = static_cast<uint16_t>(rest) - Lanes{};
  add(load<Lanes>(column + 2 * (count - kLanes)), static_cast<Lanes>(kFromTheEnd <= rest_lanes));
  return {sum_lanes(below_lanes), count - sum_lanes(above_lanes)};
}

}  // namespace

LeafView::SlotRange LeafView::slots_like(std::string_view key) const {
  const std::size_t common = prefix_bytes();
  if (!starts_with_prefix(key)) {
    const uint32_t slot = key.substr(0, common) < prefix() ? 0 : count();
    return {slot, slot};
  }
  return equal_slots(offsets() + 2 * count(), count(), order_prefix16(key.substr(common)));
}

uint32_t LeafView::lower_bound_in(SlotRange range, std::string_view key,
                                  SequenceNumber sequence) const {
  auto [low, high] = range;
  if (low == high) return low;
  const std::string_view suffix = key.substr(prefix_bytes());
  while (low < high) {
    const uint32_t middle = (low + high) / 2;
    const Record candidate = record(middle);
    const int order = compare_keys(candidate.suffix, suffix);
    if (order < 0 || (order == 0 && candidate.sequence > sequence)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

uint32_t LeafView::slot_of(std::string_view key, std::size_t offset) const {
  const auto [slot, behind] = equal_slots(offsets(), count(), static_cast<uint16_t>(offset));
  const bool has_key = slot != behind && starts_with_prefix(key) &&
                       same_key(record(slot).suffix, key.substr(prefix_bytes()));
  return has_key ? slot : count();
}

const char* find_page_problem(const char* page) {
  const LeafView leaf(page);
  if (!leaf.is_leaf()) {
    const bool continued = page[0] == static_cast<char>(PageKind::kContinued);
    return continued && leaf.span() > 0 ? nullptr : "is not a data page";
  }
  if (leaf.span() == 0) return "a leaf has no page";
  return leaf.wide() ? find_wide_problem(leaf) : find_narrow_problem(leaf);
}

bool keys_begin_with(const LeafView& leaf, std::string_view prefix) {
  // A record that fits into one page only without a prefix of its own lies there as in a wide leaf.
  const bool is_alone = leaf.prefix_bytes() == 0 && leaf.count() == 1;
  if (!leaf.wide() && !is_alone) return leaf.prefix().starts_with(prefix);
  static_assert(kWideRecordOffset + kMaximumRecordFrontBytes + kMaximumTablePrefixBytes <
                kPageContentBytes);
  RecordFront front;
  return decode_record_front(leaf.page() + kWideRecordOffset, leaf.content_end(), &front) &&
         front.suffix_bytes >= prefix.size() &&
         std::string_view(front.body, prefix.size()) == prefix;
}

const char* find_order_problem(const LeafView& leaf) {
  if (leaf.wide()) return nullptr;
  Record before;
  for (uint32_t slot = 0; slot < leaf.count(); ++slot) {
    const Record record = leaf.record(slot);
    if (leaf.head(slot) != order_prefix16(record.suffix)) return "a key head is wrong";
    if (slot > 0 && !entry_before(before.suffix, before.sequence, record.suffix, record.sequence)) {
      return "records are out of order";
    }
    before = record;
  }
  return nullptr;
}

bool WideRecord::append(const char* page, uint32_t index) {
  const LeafView leaf(page);
  if (index == 0) {
    if (!leaf.is_leaf()) return false;
    bytes_.append(page + kWideRecordOffset, kPageContentBytes - kWideRecordOffset);
    return true;
  }
  if (leaf.is_leaf() || leaf.span() != index) return false;
  bytes_.append(page + kContinuedHeaderBytes, kContinuedContentBytes);
  return true;
}

bool WideRecord::decode(Record* record) const {
  return decode_record(bytes_.data(), bytes_.data() + bytes_.size(), record) != nullptr;
}

}  // namespace ashlar
