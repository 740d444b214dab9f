// The large values that a cursor comes by.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/entry.h"
#include "base/huge_buffer.h"
#include "base/limits.h"
#include "base/prefetch.h"
#include "base/value_pointer.h"
#include "table/values/value_file.h"
#include "table/values/value_windows.h"
#include "version/version.h"

namespace ashlar {

// Neighbours in key order lie in as many files as there were flushes between two merges: files stay
// at hand once they were looked into, with what keeps them in memory, and values are asked for
// before their turn.
//
// Threads: one at a time.
class PointedValues {
 public:
  // The version must outlive it.
  explicit PointedValues(const Version& version) : version_(version) {}

  // Makes *value show what `encoded_pointer` leads to, which must have been stored under `key`:
  // where it is in memory, or what was read, until the next call.
  //   kCorruption  it is not there, or not that key's. Errors of File::read.
  Status find(std::string_view key, std::string_view encoded_pointer, std::string_view* value) {
    ValuePointer pointer;
    const Place* const place = place_in_memory(encoded_pointer, &pointer);
    const char* const found =
        place != nullptr ? place->file->find_in(place->image->data(), pointer, key) : nullptr;
    if (found == nullptr) [[unlikely]]
      return read(key, encoded_pointer, value);
    *value = {found, pointer.length};
    return {};
  }
  // About how many will be looked for from now on, 0 if that is not known, and in which direction.
  void expect(uint64_t values, bool backwards) { windows_.expect(values, backwards); }
  // Whether all of them are taken for empty from now on, and none is looked for.
  void leave_out(bool all) { left_out_ = all; }
  // Brings the entry's value closer, if it is large and in memory, pointed to or not. False for one
  // that is read_ahead()'s to bring.
  bool prefetch(const EntryView& entry) {
    if (entry.value_is_pointer) {
      ValuePointer pointer;
      const Place* const place = place_of(entry.value, &pointer);
      if (place == nullptr) return true;
      if (place->image == nullptr) return !place->is_read_one_by_one();
      prefetch_value_record(place->image->data(), pointer);
    } else if (entry.value.size() >= kLargeValueBytes && !left_out_) {
      prefetch_value(reinterpret_cast<uintptr_t>(entry.value.data()), entry.value.size());
    }
    return true;
  }
  // Asks the disk at once for those of their values that would each take a read of their own, and
  // does not wait.
  void read_ahead(std::span<const EntryView> entries);

 private:
  struct Place {
    uint64_t number = 0;                      // of the file
    const ValueFile* file = nullptr;          // null: empty
    std::shared_ptr<const HugeBuffer> image;  // null if it was not in memory

    // Any other file has its values in the order of their keys, where a window finds them.
    bool is_read_one_by_one() const {
      const ValueFileSummary& summary = file->summary();
      return image == nullptr && summary.kind == ValueFileKind::kSegment && !summary.in_key_order;
    }
  };

  // Null if the version has no such file.
  const Place* place_of(uint64_t number) {
    if (!places_.empty()) [[likely]] {
      const Place& first = places_[number & (places_.size() - 1)];
      if (first.number == number && first.file != nullptr) return &first;
    }
    return find_place(number);
  }
  // The same, behind the file's first place.
  const Place* find_place(uint64_t number);
  // Decodes the pointer; null unless it leads into a file, and values are wanted.
  const Place* place_of(std::string_view encoded_pointer, ValuePointer* pointer) {
    if (left_out_ || !ValuePointer::decode(encoded_pointer, pointer)) return nullptr;
    return place_of(pointer->file_number);
  }
  // The same; null unless it leads into an image.
  const Place* place_in_memory(std::string_view encoded_pointer, ValuePointer* pointer) {
    const Place* const place = place_of(encoded_pointer, pointer);
    return place != nullptr && place->image != nullptr ? place : nullptr;
  }
  // find() in all other cases.
  Status read(std::string_view key, std::string_view encoded_pointer, std::string_view* value);

  const Version& version_;
  bool left_out_ = false;
  std::vector<Place> places_;  // each file has a few to choose from, and may have to leave its own
  ValueWindows windows_;
  std::string copy_;
};

}  // namespace ashlar
