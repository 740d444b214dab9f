#include "table/format/packed_page.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <span>
#include <vector>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "table/format/leaf.h"
#include "table/format/packed_form.h"
#include "table/format/packed_pointers.h"
#include "table/format/table_format.h"

namespace ashlar {
namespace {

constexpr std::size_t kHeaderBytes = 5;
constexpr std::size_t kChecksumBytes = kPageBytes - kPageContentBytes;

// Where the parts of a record lie in its page; each begins where the one before ends.
struct Place {
  uint32_t front_bytes() const { return suffix - front; }
  uint32_t suffix_bytes() const { return value - suffix; }
  uint32_t value_bytes() const { return end - value; }

  uint32_t front;
  uint32_t suffix;
  uint32_t value;
  uint32_t end;
};
using PlacesOfAll = std::array<Place, kMaximumLeafRecords>;
using Places = std::span<const Place>;

// Of a record that is not whole, or too long for any page.
constexpr Place kNowhere{0, 0, 0, UINT32_MAX};

bool have_one_length(Places records) {
  return std::ranges::all_of(records, [&](const Place& record) {
    return record.suffix_bytes() == records.front().suffix_bytes();
  });
}

bool has_pointer(const char* front) {
  return (*front & record_flags::kPointer) != 0;
}

// `front`: as it was decoded at `from`.
Place place_at(uint32_t at, const char* from, const RecordFront& front) {
  const auto suffix = static_cast<uint32_t>(at + (front.body - from));
  const auto value = static_cast<uint32_t>(suffix + front.suffix_bytes);
  return {at, suffix, value, static_cast<uint32_t>(value + front.value_bytes)};
}

[[gnu::noinline]] Place place_any(uint32_t at, const char* from, const char* end) {
  RecordFront front;
  const bool may_fit = decode_record_front(from, end, &front) && front.suffix_bytes <= kPageBytes &&
                       front.value_bytes <= kPageBytes;
  return may_fit ? place_at(at, from, front) : kNowhere;
}

// Of the record at `at`, with whose front [from, end) begins; it may reach beyond the page.
inline Place place_record(uint32_t at, const char* from, const char* end) {
  RecordFront front;
  if (end - from < 4 || !decode_short_lengths(from, record_flags::kPointer, &front)) [[unlikely]]
    return place_any(at, from, end);
  return place_at(at, from, front);
}

// Most take three bytes or four, and nobody can foresee which.
inline void copy_front(char* to, const char* from, std::size_t bytes) {
  if (bytes > 4) [[unlikely]]
    return copy_key_bytes(to, from, bytes);
  std::memcpy(to, from, 2);
  std::memcpy(to + bytes - 2, from + bytes - 2, 2);
}

// Returns their end.
char* pack_suffixes(const char* page, Places records, char* to) {
  if (!have_one_length(records)) {
    for (const Place record : records)
      to = std::copy(page + record.suffix, page + record.value, to);
    return to;
  }
  for (const char* end = page + records.front().suffix_bytes(); page != end; ++page) {
    for (const Place& record : records) *to++ = page[record.suffix];
  }
  return to;
}

void unpack_suffixes(const char* from, Places records, char* page) {
  if (!have_one_length(records)) {
    for (const Place record : records) {
      copy_key_bytes(page + record.suffix, from, record.suffix_bytes());
      from += record.suffix_bytes();
    }
    return;
  }
  for (const char* end = page + records.front().suffix_bytes(); page != end; ++page) {
    for (const Place& record : records) page[record.suffix] = *from++;
  }
}

// Writes fronts, suffixes and values at `to`, which has room for a page; returns their end, or null
// if a record is not whole. Adds what is no value but points to one to *pointers.
char* store_columns(const LeafView leaf, char* to, std::vector<ValuePointer>* pointers) {
  const char* const page = leaf.page();
  const char* const offsets = leaf.offsets();
  PlacesOfAll all;
  const std::span records = std::span(all).first(leaf.count());
  for (std::size_t slot = 0; slot < records.size(); ++slot) {
    const auto at = load<uint16_t>(offsets + 2 * slot);
    const Place record = records[slot] = place_record(at, page + at, leaf.content_end());
    if (record.end > kPageContentBytes) return nullptr;
    copy_front(to, page + at, record.front_bytes());
    to += record.front_bytes();
  }
  to = pack_suffixes(page, records, to);
  for (const Place record : records) {
    const std::string_view value(page + record.value, record.value_bytes());
    if (!has_pointer(page + record.front)) {
      to += value.copy(to, value.size());
    } else if (!ValuePointer::decode(value, &pointers->emplace_back())) {
      return nullptr;
    }
  }
  return to;
}

// False if the page is not a leaf of whole records, whose ends lie within it.
bool append_packed(const char* page, std::string* out) {
  const LeafView leaf(page);
  if (!leaf.is_leaf() || leaf.wide() || leaf.count() == 0) return false;
  std::array<char, kPageBytes> columns;
  std::vector<ValuePointer> pointers;
  const char* const end = store_columns(leaf, columns.data(), &pointers);
  if (end == nullptr) return false;
  out->push_back(
      static_cast<char>(pointers.empty() ? PackedForm::kLeaf : PackedForm::kLeafWithPointersApart));
  out->append(page + 2, 4).append(leaf.prefix()).append(std::string_view(columns.data(), end));
  if (!pointers.empty()) pack_pointers(pointers, out);
  out->append(leaf.content_end(), kChecksumBytes);
  return true;
}

std::string_view take(std::string_view* bytes, std::size_t count) {
  const std::string_view taken = bytes->substr(0, count);
  bytes->remove_prefix(taken.size());
  return taken;
}

// The records of a packed page, and where their parts lie.
struct Parts {
  uint32_t count = 0;
  PlacesOfAll records;
  std::string_view prefix;
  std::string_view fronts;
  std::string_view suffixes;
  std::string_view values;
  bool are_pointers_apart = false;  // and not among the values
  PackedPointers pointers;
  std::string_view checksum;
};

// Takes them from the front of *packed, behind the form; false if they are not all there, or take
// more than a page.
bool take_parts(std::string_view* packed, Parts* parts) {
  const std::string_view header = take(packed, kHeaderBytes - 1);
  if (header.size() != kHeaderBytes - 1) return false;
  parts->count = load<uint16_t>(header.data());
  const std::size_t prefix_bytes = load<uint16_t>(header.data() + 2);
  if (parts->count == 0 || parts->count > kMaximumLeafRecords) return false;
  if (packed->size() < prefix_bytes) return false;
  parts->prefix = take(packed, prefix_bytes);

  const bool are_pointers_apart = parts->are_pointers_apart;
  const char* front = packed->data();
  const char* const end = front + packed->size();
  std::size_t at = leaf_bytes(prefix_bytes, parts->count, 0);
  std::size_t suffixes = 0;
  std::size_t values = 0;
  uint32_t pointers = 0;
  for (Place& kept : std::span(parts->records).first(parts->count)) {
    const Place record = kept = place_record(static_cast<uint32_t>(at), front, end);
    if (record.end > kPageContentBytes) return false;
    if (are_pointers_apart && has_pointer(front)) {
      if (record.value_bytes() != ValuePointer::kEncodedBytes) return false;
      ++pointers;
    } else {
      values += record.value_bytes();
    }
    front += record.front_bytes();
    suffixes += record.suffix_bytes();
    at = round_up4(record.end);
  }
  const auto fronts = static_cast<std::size_t>(front - packed->data());
  if (packed->size() < fronts + suffixes + values) return false;
  parts->fronts = take(packed, fronts);
  parts->suffixes = take(packed, suffixes);
  parts->values = take(packed, values);
  if (parts->are_pointers_apart && !parts->pointers.take(packed, pointers)) return false;
  parts->checksum = take(packed, kChecksumBytes);
  return parts->checksum.size() == kChecksumBytes;
}

void lay_out(Parts& parts, char* page) {
  std::memset(page, 0, kPageContentBytes);
  page[0] = static_cast<char>(PageKind::kLeaf);
  page[1] = 1;
  store(page + 2, static_cast<uint16_t>(parts.count));
  store(page + 4, static_cast<uint16_t>(parts.prefix.size()));
  std::memcpy(page + kLeafHeaderBytes, parts.prefix.data(), parts.prefix.size());

  const Places records = std::span(parts.records).first(parts.count);
  // First: a head that was loaded from bytes just stored one by one would wait for them.
  unpack_suffixes(parts.suffixes.data(), records, page);
  const char* front = parts.fronts.data();
  const char* value = parts.values.data();
  char* slot = page + leaf_bytes(parts.prefix.size(), 0, 0);
  for (const Place record : records) {
    store(slot, static_cast<uint16_t>(record.front));
    store(slot + 2 * records.size(), order_prefix16({page + record.suffix, record.suffix_bytes()}));
    slot += 2;
    copy_front(page + record.front, front, record.front_bytes());
    const bool is_apart = parts.are_pointers_apart && has_pointer(front);
    front += record.front_bytes();
    if (is_apart) {
      parts.pointers.unpack_next(page + record.value);
    } else {
      std::memcpy(page + record.value, value, record.value_bytes());
      value += record.value_bytes();
    }
  }
  std::memcpy(page + kPageContentBytes, parts.checksum.data(), kChecksumBytes);
}

}  // namespace

void pack_page(const char* page, std::string* out) {
  const std::size_t before = out->size();
  std::array<char, kPageBytes> again;
  if (append_packed(page, out) && out->size() - before <= kMostPackedPageBytes) {
    std::string_view packed = std::string_view(*out).substr(before);
    if (unpack_page(&packed, again.data()) && std::memcmp(page, again.data(), kPageBytes) == 0) {
      return;
    }
  }
  out->resize(before);
  out->push_back(static_cast<char>(PackedForm::kPageAsItIs));
  out->append(page, kPageBytes);
}

bool unpack_page(std::string_view* packed, char* page) {
  if (packed->empty()) return false;
  const auto form = static_cast<PackedForm>(take(packed, 1).front());
  if (form == PackedForm::kPageAsItIs) {
    if (packed->size() < kPageBytes) return false;
    const std::string_view taken = take(packed, kPageBytes);
    if (page != nullptr) std::memcpy(page, taken.data(), kPageBytes);
    return true;
  }
  Parts parts;
  parts.are_pointers_apart = form == PackedForm::kLeafWithPointersApart;
  if (form != PackedForm::kLeaf && !parts.are_pointers_apart) return false;
  if (!take_parts(packed, &parts)) return false;
  if (page != nullptr) lay_out(parts, page);
  return true;
}

}  // namespace ashlar
