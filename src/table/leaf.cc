#include "table/leaf.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/check.h"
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

const char* find_narrow_problem(const LeafView& leaf) {
  if (leaf.count() == 0 || leaf.count() > kMaximumLeafRecords) return "wrong number of records";
  if (leaf_bytes(leaf.prefix_bytes(), leaf.count(), 0) > kPageContentBytes) {
    return "records are out of place";
  }
  std::size_t offset = leaf_bytes(leaf.prefix_bytes(), leaf.count(), 0);
  for (uint32_t slot = 0; slot < leaf.count(); ++slot) {
    if (leaf.record_offset(slot) != offset) return "records are out of place";
    Record record;
    const char* end = decode_record(leaf.page() + offset, leaf.content_end(), &record);
    if (end == nullptr) return "a record is not whole";
    const auto flags = static_cast<unsigned char>(leaf.page()[offset]);
    const char* problem = find_front_problem(flags, record.value.size(), record.sequence);
    if (problem != nullptr) return problem;
    offset = round_up4(static_cast<std::size_t>(end - leaf.page()));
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

inline LeafWriter::Staged::Staged(const EntryView& entry, std::size_t place, uint64_t its_tag,
                                  bool is_tagged)
    : at(place),
      key_bytes(entry.key.size()),
      value_bytes(entry.value.size()),
      other_bytes(1 + varint_bytes(value_bytes) + value_bytes),
      flags(static_cast<unsigned>(entry.kind)),
      sequence(entry.sequence),
      expires_at_ms(entry.expires_at_ms),
      tag(its_tag),
      tagged(is_tagged) {
  if (entry.value_is_pointer) flags |= record_flags::kPointer;
  if (sequence != 0) {
    flags |= record_flags::kSequence;
    other_bytes += varint_bytes(sequence);
  }
  if (expires_at_ms != 0) {
    flags |= record_flags::kExpires;
    other_bytes += sizeof(expires_at_ms);
  }
}

std::size_t LeafWriter::record_bytes(const Staged& staged, std::size_t prefix_bytes) {
  const std::size_t suffix_bytes = staged.key_bytes - prefix_bytes;
  return varint_bytes(suffix_bytes) + suffix_bytes + staged.other_bytes;
}

inline char* LeafWriter::store_record(char* to, const Staged& staged,
                                      std::size_t prefix_bytes) const {
  *to++ = static_cast<char>(staged.flags);
  to = store_varint(to, staged.key_bytes - prefix_bytes);
  to = store_varint(to, staged.value_bytes);
  if ((staged.flags & record_flags::kSequence) != 0) to = store_varint(to, staged.sequence);
  if ((staged.flags & record_flags::kExpires) != 0) {
    store(to, staged.expires_at_ms);
    to += 8;
  }
  const std::size_t bytes = staged.key_bytes - prefix_bytes + staged.value_bytes;
  std::copy_n(bytes_.data() + staged.at + prefix_bytes, bytes, to);
  return to + bytes;
}

std::size_t LeafWriter::records_bytes(std::size_t prefix_bytes) const {
  std::size_t bytes = 0;
  for (const Staged& staged : staged_) bytes += round_up4(record_bytes(staged, prefix_bytes));
  return bytes;
}

inline bool LeafWriter::make_room_for_last(std::string_view key) {
  const Staged& last = staged_.back();
  if (staged_.size() == 1) {
    prefix_bytes_ = key.size();
    records_bytes_ = records_bytes(prefix_bytes_);
    return wide_span(record_bytes(last, 0)) <= kMaximumLeafSpan;
  }
  // A page has no room for more records than a leaf may have, as each takes four bytes at least.
  static_assert(leaf_bytes(0, kMaximumLeafRecords + 1, 4 * (kMaximumLeafRecords + 1)) >
                kPageContentBytes);
  const std::size_t prefix = common_prefix_bytes(first_key(), key, prefix_bytes_);
  const std::size_t records = prefix == prefix_bytes_
                                  ? records_bytes_ + round_up4(record_bytes(last, prefix))
                                  : records_bytes(prefix);
  if (leaf_bytes(prefix, staged_.size(), records) > kPageContentBytes) return false;
  prefix_bytes_ = prefix;
  records_bytes_ = records;
  return true;
}

bool LeafWriter::try_add(const EntryView& entry, uint64_t tag, bool tagged) {
  staged_.emplace_back(entry, bytes_.size(), tag, tagged);
  if (!make_room_for_last(entry.key)) {
    staged_.pop_back();
    return false;
  }
  char* const to = bytes_.extend(entry.key.size() + entry.value.size());
  copy_key_bytes(to, entry.key.data(), entry.key.size());
  entry.value.copy(to + entry.key.size(), entry.value.size());
  return true;
}

uint32_t LeafWriter::wide_leaf_span() const {
  return static_cast<uint32_t>(wide_span(record_bytes(staged_.front(), 0)));
}

void LeafWriter::write(std::string* pages, std::vector<Placed>* placed) {
  ASHLAR_CHECK(!empty());
  const uint32_t pages_needed = span();
  pages->assign(pages_needed * kPageBytes, '\0');
  placed->clear();
  if (is_narrow()) {
    write_narrow(pages->data(), placed);
  } else {
    write_wide(pages->data(), pages_needed, placed);
  }
  bytes_.clear();
  staged_.clear();
}

void LeafWriter::write_narrow(char* page, std::vector<Placed>* placed) const {
  page[0] = static_cast<char>(PageKind::kLeaf);
  page[1] = 1;
  store(page + 2, static_cast<uint16_t>(staged_.size()));
  store(page + 4, static_cast<uint16_t>(prefix_bytes_));
  first_key().copy(page + kLeafHeaderBytes, prefix_bytes_);
  char* offsets = page + leaf_bytes(prefix_bytes_, 0, 0);
  char* heads = offsets + 2 * staged_.size();
  std::size_t at = leaf_bytes(prefix_bytes_, staged_.size(), 0);
  for (const Staged& staged : staged_) {
    store(offsets, static_cast<uint16_t>(at));
    store(heads, order_prefix16(key(staged).substr(prefix_bytes_)));
    offsets += 2;
    heads += 2;
    if (staged.tagged) placed->push_back({at, staged.tag});
    const char* end = store_record(page + at, staged, prefix_bytes_);
    at = round_up4(static_cast<std::size_t>(end - page));
  }
  ASHLAR_CHECK(at <= round_up4(kPageContentBytes));
}

void LeafWriter::write_wide(char* pages, uint32_t span, std::vector<Placed>* placed) const {
  const Staged& staged = staged_.front();
  pages[0] = static_cast<char>(PageKind::kLeaf);
  pages[1] = static_cast<char>(span);
  store(pages + 2, uint16_t{1});
  store(pages + kLeafHeaderBytes, static_cast<uint16_t>(kWideRecordOffset));
  store(pages + kLeafHeaderBytes + 2, order_prefix16(key(staged)));
  if (staged.tagged) placed->push_back({kWideRecordOffset, staged.tag});

  std::string record(record_bytes(staged, 0), '\0');
  store_record(record.data(), staged, 0);
  std::size_t done = std::min(record.size(), kPageContentBytes - kWideRecordOffset);
  std::memcpy(pages + kWideRecordOffset, record.data(), done);
  for (uint32_t index = 1; index < span; ++index) {
    char* page = pages + index * kPageBytes;
    page[0] = static_cast<char>(PageKind::kContinued);
    page[1] = static_cast<char>(index);
    const std::size_t bytes = std::min(record.size() - done, kContinuedContentBytes);
    std::memcpy(page + kContinuedHeaderBytes, record.data() + done, bytes);
    done += bytes;
  }
  ASHLAR_CHECK(done == record.size());
}

}  // namespace ashlar
