// Pieces of value files that are not in memory, for whoever reads many values in the order of their
// keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "ashlar/result.h"
#include "table/format/memory_reservation.h"
#include "table/storage/stored_image.h"

namespace ashlar {

// Neighbours in key order are mostly neighbours in their file too, or in one of a few files. Each
// of the files that were read last has one piece, a window: it moves to what is asked for, and
// takes more and more of what lies behind that, or before it, as long as one thing near the last is
// asked for after the other.
//
// Threads: one at a time.
class ValueWindows {
 public:
  // What is longer is better read elsewhere.
  static constexpr std::size_t kMostBytes = std::size_t{128} << 10;

  // About how many values will be asked for, 0 if that is not known, and in which direction.
  void expect(uint64_t values, bool backwards) {
    expected_ = values;
    backwards_ = backwards;
  }
  // Bytes [offset, offset + bytes) of the file, kMostBytes at most, if its window has them; null
  // otherwise. Until the next read(). To be asked once for each value.
  const char* find(uint64_t file_number, uint64_t offset, std::size_t bytes);
  // Moves the file's window there; the image is that file's. Nothing in it is checked yet. What
  // windows take is counted in `budget`, always the same, which may be null: a small one has small
  // windows. Errors of StoredImage::read.
  Result<const char*> read(const StoredImage& image, const ValueFileSummary& file, uint64_t offset,
                           std::size_t bytes, MemoryBudget* budget);
  // Of the window that was used last: whether what lies in it is likely to be read again.
  bool is_popular() const { return windows_.front().is_popular; }
  void set_popular(bool is_popular) { windows_.front().is_popular = is_popular; }

 private:
  static constexpr std::size_t kMostWindows = 16;

  struct Window {
    uint64_t file_number = 0;
    uint64_t from = 0;
    uint64_t end = 0;
    std::size_t ahead = 0;    // how much was read at once last
    uint64_t asked_from = 0;  // the last that was asked for
    uint64_t asked_end = 0;
    bool is_popular = false;
    std::unique_ptr<char[]> bytes;
    std::size_t room = 0;
  };

  // Sees to it that the window has so much room.
  void make_room(Window* window, std::size_t bytes, MemoryBudget* budget);
  // The file's, which is the first one then.
  Window& window_of(uint64_t file_number);

  uint64_t expected_ = 0;  // behind the one that was asked for last
  bool is_known_ = false;  // and that one was expected
  bool backwards_ = false;
  std::vector<Window> windows_;  // the last used first
  std::optional<MemoryReservation> memory_;
};

}  // namespace ashlar
