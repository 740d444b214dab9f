#include "read/pointed_values.h"

#include <algorithm>
#include <bit>

#include "base/limits.h"
#include "base/try.h"
#include "env/read_ahead.h"
#include "read/value_reader.h"
#include "read/value_size_limit.h"

namespace ashlar {
namespace {

constexpr std::size_t kMostPlaces = 1024;
// Two files with one place would take it from each other at each value.
constexpr std::size_t kPlacesOfFile = 4;
// Where so many more values are cached than not, the rest is not asked about: that takes half as
// long as reading them.
constexpr int kCachedBeforeGivingUp = 2;

}  // namespace

const PointedValues::Place* PointedValues::find_place(uint64_t number) {
  if (places_.empty()) {
    places_.resize(std::min(std::bit_ceil(2 * version_.value_files.size() + 1), kMostPlaces));
  }
  Place* place = nullptr;
  for (std::size_t i = 0; i < kPlacesOfFile; ++i) {
    place = &places_[(number + i) & (places_.size() - 1)];
    if (place->file == nullptr) break;
    if (place->number == number) return place;
  }
  const auto found = version_.value_files.find(number);
  if (found == version_.value_files.end()) return nullptr;
  ValueFile& file = *found->second->reader;
  *place = {number, &file, file.image().pin()};
  return place;
}

void PointedValues::read_ahead(std::span<const EntryView> entries) {
  if (ReadBuffer::is_cold()) {
    std::string value;
    prefetch_items(0, entries.size(), [&](std::size_t i) {
      if (prefetch(entries[i])) return;
      ValuePointer pointer;
      const ValueFile& file = *place_of(entries[i].value, &pointer)->file;
      static_cast<void>(file.read(pointer, entries[i].key, &value).ok());
    });
    return;
  }
  int cached = 0;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const EntryView& entry = entries[i];
    if (prefetch(entry) || cached == kCachedBeforeGivingUp) continue;
    if (i > 0 && entry.key == entries[i - 1].key) continue;  // seldom the version that is shown
    ValuePointer pointer;
    const ValueFile& file = *place_of(entry.value, &pointer)->file;
    cached += file.read_ahead_if_uncached(pointer, entry.key) ? -1 : 1;
  }
}

Status PointedValues::read(std::string_view key, std::string_view encoded_pointer,
                           std::string_view* value) {
  *value = {};
  if (left_out_) return {};
  ValuePointer pointer;
  ASHLAR_TRY(decode_pointer(encoded_pointer, &pointer));
  if (pointer.length >= kHugeValueBytes) [[unlikely]]
    ASHLAR_TRY(ValueSizeLimit::check(pointer.length));
  const Place* const place = place_of(pointer.file_number);
  if (place == nullptr) return missing_value_file(pointer);
  ASHLAR_TRY_ASSIGN(*value, place->image != nullptr
                                ? place->file->view_in(place->image->data(), pointer, key)
                                : place->file->read_in_order(pointer, key, &windows_, &copy_));
  return {};
}

}  // namespace ashlar
