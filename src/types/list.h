// A list, stored in the items of a collection.
//
// An element's item key is its position, a fixed-point number, and its value is the element:
//
//   +-----------------+- - - - - - - - - - - - - - - -+
//   | whole + 2^63    | fraction, in units of 2^-64   |   both big-endian
//   | 8               | 8, without trailing zero bytes|
//   +-----------------+- - - - - - - - - - - - - - - -+
//
// The first element gets position 0, a push goes one beyond an end, and an insertion goes halfway
// between two neighbours. The metadata is a sequence of varints:
//
//   +-------------+----------------+- - - - - - +- - - - - - - -+- - - - - - +- - - - - - +
//   | first whole | first fraction | last whole | last fraction | left run   | right run  |
//   +-------------+----------------+- - - - - - +- - - - - - - -+- - - - - - +- - - - - - +
//
// Whole parts are zigzag-coded. A run is the number of elements at that end whose positions are
// exactly 1 apart, so that their indexes are direct. If one run covers the list, the last four
// fields are left out.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "types/collection.h"

namespace ashlar::redis {

// Changes take effect with save(). Ownership, threads and errors are as for Collection.
class List {
 public:
  enum End : unsigned char { kLeft = 0, kRight = 1 };
  // Returns whether to go on.
  using Visit = std::function<Result<bool>(std::string_view element)>;

  // The list at `key`, or a new empty one if the key is absent. kWrongType for another type.
  static Result<List> open(Store& store, Key key);
  // From a collection of type kList, for example from Collection::replace().
  static Result<List> open(Collection collection);

  bool exists() const { return collection_.exists(); }
  uint64_t size() const { return collection_.size(); }
  Collection& collection() { return collection_; }

  // Visits all elements from left to right.
  Status for_each(const Visit& visit) { return for_each(kLeft, 0, size(), visit); }
  // Visits at most `count` elements, going away from `end`, after skipping `offset` of them.
  Status for_each(End end, uint64_t offset, uint64_t count, const Visit& visit);

  // Reads nothing.
  Status push(End end, std::string_view element);
  // The list must not be empty.
  Result<std::string> pop(End end);
  // Removes `count` elements, at most size(), from an end.
  Status drop(End end, uint64_t count);
  // `index` is below size().
  Status set(uint64_t index, std::string_view element);
  // Inserts on that side of the leftmost element that equals `pivot`. False if there is none.
  Result<bool> insert(End side, std::string_view pivot, std::string_view element);
  // Removes the `limit` elements nearest to `end` that equal `element`. Returns how many it found.
  Result<uint64_t> remove(End end, std::string_view element, uint64_t limit);

  // Call it once after any change, and only then. Deletes the key if the list is empty.
  Status save();
  // Reads all items. kCorruption unless they agree with the size and the metadata.
  Status verify();

 private:
  __extension__ using Position = unsigned __int128;
  using VisitItem = std::function<Result<bool>(Position position, std::string_view element)>;
  // The elements on one side of a gap, nearest first, and the position that limits them.
  struct Neighbours {
    std::vector<std::pair<Position, std::string>> elements;
    Position bound = 0;
  };

  explicit List(Collection collection) : collection_(std::move(collection)) {}

  Status decode_metadata();
  void resize(uint64_t size);
  void note_irregular(End end, uint64_t before, uint64_t after);
  Result<Position> locate(End end, uint64_t offset);
  Status walk(End end, Position from, uint64_t count, const VisitItem& visit);
  Status erase_span(End end, Position from, Position to, uint64_t count, bool is_regular);
  Status erase_matches(End end, uint64_t offset, uint64_t count, Position from, Position to);
  Status insert_between(uint64_t index, Position left, Position right, std::string_view element);
  Result<Neighbours> neighbours(End side, Position nearest, uint64_t available, uint64_t reach);
  Status renumber(uint64_t index, const std::array<Neighbours, 2>& sides, std::string_view element);

  Collection collection_;
  std::array<Position, 2> edge_{};  // by End
  std::array<uint64_t, 2> run_{};   // by End; from 1 to size(), unless the list is empty
};

}  // namespace ashlar::redis
