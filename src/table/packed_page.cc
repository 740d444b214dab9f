#include "table/packed_page.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <vector>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "table/leaf.h"
#include "table/packed_form.h"
#include "table/packed_pointers.h"
#include "table/table_format.h"

namespace ashlar {
namespace {

constexpr std::size_t kHeaderBytes = 5;
constexpr std::size_t kChecksumBytes = kPageBytes - kPageContentBytes;

// Of the records of one leaf.
struct Lengths {
  uint32_t front;
  uint32_t suffix;
  uint32_t value;
};
using LengthsOfAll = std::array<Lengths, kMaximumLeafRecords>;

bool have_one_length(const Lengths* records, uint32_t count) {
  return std::all_of(records, records + count,
                     [&](const Lengths& record) { return record.suffix == records->suffix; });
}

bool has_pointer(const char* front) {
  return (*front & record_flags::kPointer) != 0;
}

// False if `bytes` do not begin with the front of a record that a page has room for.
bool measure(std::string_view bytes, Lengths* lengths) {
  RecordFront front;
  if (!decode_record_front(bytes.data(), bytes.data() + bytes.size(), &front)) return false;
  if (front.suffix_bytes > kPageBytes || front.value_bytes > kPageBytes) return false;
  *lengths = {static_cast<uint32_t>(front.body - bytes.data()),
              static_cast<uint32_t>(front.suffix_bytes), static_cast<uint32_t>(front.value_bytes)};
  return true;
}

void append_suffixes(const LeafView& leaf, const Lengths* records, std::string* out) {
  const auto suffix = [&](uint32_t slot) {
    return leaf.page() + leaf.record_offset(slot) + records[slot].front;
  };
  if (!have_one_length(records, leaf.count())) {
    for (uint32_t slot = 0; slot < leaf.count(); ++slot) {
      out->append(suffix(slot), records[slot].suffix);
    }
    return;
  }
  for (uint32_t at = 0; at < records->suffix; ++at) {
    for (uint32_t slot = 0; slot < leaf.count(); ++slot) out->push_back(suffix(slot)[at]);
  }
}

// False if the page is not a leaf of whole records, whose ends lie within it.
bool append_packed(const char* page, std::string* out) {
  const LeafView leaf(page);
  if (!leaf.is_leaf() || leaf.wide() || leaf.count() == 0) return false;
  LengthsOfAll records{};
  const std::size_t form_at = out->size();
  out->push_back(static_cast<char>(PackedForm::kLeaf));
  out->append(page + 2, 4);
  out->append(leaf.prefix());
  for (uint32_t slot = 0; slot < leaf.count(); ++slot) {
    const char* const record = page + leaf.record_offset(slot);
    if (!measure({record, leaf.content_end()}, &records[slot])) return false;
    out->append(record, records[slot].front);
  }
  append_suffixes(leaf, records.data(), out);
  std::vector<ValuePointer> pointers;
  for (uint32_t slot = 0; slot < leaf.count(); ++slot) {
    const Record record = leaf.record(slot);
    if (!record.value_is_pointer) {
      out->append(record.value);
    } else if (!ValuePointer::decode(record.value, &pointers.emplace_back())) {
      return false;
    }
  }
  if (!pointers.empty()) {
    (*out)[form_at] = static_cast<char>(PackedForm::kLeafWithPointersApart);
    pack_pointers(pointers, out);
  }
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
  LengthsOfAll records;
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

  std::size_t fronts = 0;
  std::size_t suffixes = 0;
  std::size_t values = 0;
  std::size_t records = 0;
  uint32_t pointers = 0;
  for (uint32_t slot = 0; slot < parts->count; ++slot) {
    Lengths& lengths = parts->records[slot];
    if (!measure(packed->substr(fronts), &lengths)) return false;
    if (parts->are_pointers_apart && has_pointer(packed->data() + fronts)) {
      if (lengths.value != ValuePointer::kEncodedBytes) return false;
      ++pointers;
    } else {
      values += lengths.value;
    }
    fronts += lengths.front;
    suffixes += lengths.suffix;
    records = round_up4(records) + lengths.front + lengths.suffix + lengths.value;
  }
  if (leaf_bytes(prefix_bytes, parts->count, records) > kPageContentBytes) return false;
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

  const bool one_length = have_one_length(parts.records.data(), parts.count);
  char* offsets = page + leaf_bytes(parts.prefix.size(), 0, 0);
  char* heads = offsets + 2 * parts.count;
  std::size_t at = leaf_bytes(parts.prefix.size(), parts.count, 0);
  for (uint32_t slot = 0; slot < parts.count; ++slot) {
    const Lengths& lengths = parts.records[slot];
    char* const suffix = page + at + lengths.front;
    std::memcpy(page + at, take(&parts.fronts, lengths.front).data(), lengths.front);
    if (one_length) {
      for (uint32_t i = 0; i < lengths.suffix; ++i) {
        suffix[i] = parts.suffixes[std::size_t{i} * parts.count + slot];
      }
    } else {
      std::memcpy(suffix, take(&parts.suffixes, lengths.suffix).data(), lengths.suffix);
    }
    char* const value = suffix + lengths.suffix;
    if (parts.are_pointers_apart && has_pointer(page + at)) {
      parts.pointers.unpack_next(value);
    } else {
      std::memcpy(value, take(&parts.values, lengths.value).data(), lengths.value);
    }
    store(offsets + 2 * slot, static_cast<uint16_t>(at));
    store(heads + 2 * slot, order_prefix16({suffix, lengths.suffix}));
    at = round_up4(static_cast<std::size_t>(value - page) + lengths.value);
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
