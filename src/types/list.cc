#include "types/list.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "base/coding.h"
#include "base/try.h"

namespace ashlar::redis {
namespace list_format {
namespace {

__extension__ using Position = unsigned __int128;

constexpr Position kOne = Position{1} << 64;
constexpr uint64_t kWholeBias = uint64_t{1} << 63;
constexpr Position kOrigin = kWholeBias * kOne;
// From this many adjacent elements on, one range tombstone erases them.
constexpr uint64_t kRangeErasureElements = 4096;
// Up to so many elements at known positions are looked up, because a scan must sort the memtable.
constexpr uint64_t kMaximumLookups = 50;
// Renumbering first considers this many elements on each side of a full gap.
constexpr uint64_t kFirstReach = 64;
// Renumbered elements get this fraction of an even spacing. The rest goes to the gap that was
// full, where further insertions are likely, so that these do not widen the next renumbering.
constexpr uint64_t kPacking = 4096;

Status damaged() {
  return Status::corruption("the elements of a list do not agree with its head");
}

List::End opposite(List::End end) {
  return end == List::kLeft ? List::kRight : List::kLeft;
}

// The position at `distance` from `from`, going away from `end`.
Position away_from(List::End end, Position from, Position distance) {
  return end == List::kLeft ? from + distance : from - distance;
}

class ItemKey {
 public:
  explicit ItemKey(Position position) {
    store(bytes_.data(), __builtin_bswap64(static_cast<uint64_t>(position >> 64)));
    store(bytes_.data() + 8, __builtin_bswap64(static_cast<uint64_t>(position)));
    while (size_ > 8 && bytes_[size_ - 1] == 0) --size_;
  }
  std::string_view view() const { return {bytes_.data(), size_}; }
  // The smallest key above this one.
  std::string_view successor() const { return {bytes_.data(), size_ + 1}; }

 private:
  std::array<char, 17> bytes_{};
  std::size_t size_ = 16;
};

Result<Position> position_of(std::string_view key) {
  if (key.size() < 8 || key.size() > 16 || (key.size() > 8 && key.back() == 0)) return damaged();
  return order_prefix64(key) * kOne + order_prefix64(key.substr(8));
}

void append_position(std::string* out, Position position) {
  const uint64_t whole = static_cast<uint64_t>(position >> 64) - kWholeBias;
  append_varint(out, (whole << 1) ^ (0 - (whole >> 63)));
  append_varint(out, static_cast<uint64_t>(position));
}

Position read_position(ByteReader* reader) {
  const uint64_t zigzag = reader->varint();
  const uint64_t whole = ((zigzag >> 1) ^ (0 - (zigzag & 1))) + kWholeBias;
  return whole * kOne + reader->varint();
}

}  // namespace
}  // namespace list_format

Result<List> List::open(Store& store, Key key) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(store, key, KeyType::kList));
  return open(std::move(collection));
}

Result<List> List::open(Collection collection) {
  List list(std::move(collection));
  if (list.exists() || list.size() > 0) ASHLAR_TRY(list.decode_metadata());
  return list;
}

Status List::decode_metadata() {
  using namespace list_format;
  ByteReader reader(collection_.metadata());
  edge_[kLeft] = read_position(&reader);
  if (reader.left() == 0) {
    edge_[kRight] = edge_[kLeft] + (size() - 1) * kOne;
    run_ = {size(), size()};
  } else {
    edge_[kRight] = read_position(&reader);
    for (uint64_t& run : run_) run = reader.varint();
  }
  const auto [shorter, longer] = std::minmax(run_[kLeft], run_[kRight]);
  const bool is_sound = reader.ok() && reader.left() == 0 && edge_[kLeft] <= edge_[kRight] &&
                        shorter > 0 && longer <= size() && size() <= INT64_MAX;
  return is_sound ? Status() : damaged();
}

Status List::save() {
  std::string metadata;
  list_format::append_position(&metadata, edge_[kLeft]);
  if (run_[kLeft] < size()) {
    list_format::append_position(&metadata, edge_[kRight]);
    for (const uint64_t run : run_) append_varint(&metadata, run);
  }
  collection_.set_metadata(std::move(metadata));
  return collection_.save();
}

// Call it after adjusting the runs. Runs that share an element are one.
void List::resize(uint64_t size) {
  collection_.set_size(size);
  if (run_[kLeft] + run_[kRight] > size) run_ = {size, size};
}

// The spacing has changed behind `before` elements from `end`, and `after` from the other end.
void List::note_irregular(End end, uint64_t before, uint64_t after) {
  const End other = list_format::opposite(end);
  run_[end] = std::clamp<uint64_t>(before, 1, run_[end]);
  run_[other] = std::clamp<uint64_t>(after, 1, run_[other]);
}

// Visits `count` elements, which must exist, from position `from` on, going away from `end`. The
// scan stays between the edges, and so never passes the tombstones of popped elements.
Status List::walk(End end, Position from, uint64_t count, const VisitItem& visit) {
  using namespace list_format;
  if (count == 0) return {};
  const ItemKey low(end == kLeft ? from : edge_[kLeft]);
  const ItemKey high(end == kLeft ? edge_[kRight] : from);
  const EntryRange items = collection_.items(low.view(), high.successor(), end == kRight, count);
  for (const auto& [key, element] : items) {
    ASHLAR_TRY_ASSIGN(const Position position, position_of(key));
    ASHLAR_TRY_ASSIGN(const bool goes_on, visit(position, element));
    if (!goes_on || --count == 0) return {};
  }
  ASHLAR_TRY(items.status());
  return damaged();
}

// Within a run the position is computed. Elsewhere it is found by a scan from the nearer run.
Result<List::Position> List::locate(End end, uint64_t offset) {
  using namespace list_format;
  const uint64_t other_offset = size() - 1 - offset;
  if (offset + run_[opposite(end)] > other_offset + run_[end]) {
    end = opposite(end);
    offset = other_offset;
  }
  const uint64_t direct = std::min(offset, run_[end] - 1);
  Position found = away_from(end, edge_[end], direct * kOne);
  if (direct == offset) return found;
  ASHLAR_TRY(walk(end, found, offset - direct + 1, [&](Position position, std::string_view) {
    found = position;
    return true;
  }));
  return found;
}

Status List::for_each(End end, uint64_t offset, uint64_t count, const Visit& visit) {
  using namespace list_format;
  if (offset >= size() || count == 0) return {};
  count = std::min(count, size() - offset);
  ASHLAR_TRY_ASSIGN(const Position from, locate(end, offset));
  const bool are_known = count == 1 || (count <= kMaximumLookups && offset + count <= run_[end] &&
                                        collection_.store().is_local());
  if (!are_known || collection_.is_inline()) {
    return walk(end, from, count, [&](Position, std::string_view value) { return visit(value); });
  }
  ItemKey key(from);
  const auto key_at = [&](std::size_t i) {
    key = ItemKey(away_from(end, from, i * kOne));
    return key.view();
  };
  return collection_.get_items(count, std::cref(key_at),
                               [&](std::size_t, const std::string* element) -> Result<bool> {
                                 return element != nullptr ? visit(*element) : damaged();
                               });
}

Status List::push(End end, std::string_view element) {
  using namespace list_format;
  if (size() == 0) {
    edge_ = {kOrigin, kOrigin};
    run_ = {1, 1};
  } else {
    edge_[end] = away_from(opposite(end), edge_[end], kOne);
    ++run_[end];
  }
  resize(size() + 1);
  return collection_.put_item(ItemKey(edge_[end]).view(), element);
}

Result<std::string> List::pop(End end) {
  std::string element;
  ASHLAR_TRY_ASSIGN(const bool found,
                    collection_.get_item(list_format::ItemKey(edge_[end]).view(), &element));
  if (!found) return list_format::damaged();
  ASHLAR_TRY(drop(end, 1));
  return element;
}

// Erases the `count` items from `from` to `to`, going away from `end`. No other element is between
// these two positions or at them. `is_regular`: the items are known to be 1 apart.
Status List::erase_span(End end, Position from, Position to, uint64_t count, bool is_regular) {
  using namespace list_format;
  if (count >= kRangeErasureElements) {
    return collection_.erase_items(ItemKey(std::min(from, to)).view(),
                                   ItemKey(std::max(from, to)).successor());
  }
  if (is_regular || count == 1) {
    for (uint64_t i = 0; i < count; ++i) {
      ASHLAR_TRY(collection_.erase_item(ItemKey(away_from(end, from, i * kOne)).view()));
    }
    return {};
  }
  return walk(end, from, count, [&](Position position, std::string_view) -> Result<bool> {
    ASHLAR_TRY(collection_.erase_item(ItemKey(position).view()));
    return true;
  });
}

Status List::drop(End end, uint64_t count) {
  using namespace list_format;
  if (count == 0) return {};
  const End other = opposite(end);
  Position edge = away_from(end, edge_[other], 1);
  if (count < size()) {
    ASHLAR_TRY_ASSIGN(edge, locate(end, count));
  }
  ASHLAR_TRY(erase_span(end, edge_[end], away_from(other, edge, 1), count, count <= run_[end]));
  edge_[end] = edge;
  run_[end] = count < run_[end] ? run_[end] - count : 1;
  resize(size() - count);
  return {};
}

Status List::set(uint64_t index, std::string_view element) {
  ASHLAR_TRY_ASSIGN(const Position position, locate(kLeft, index));
  return collection_.put_item(list_format::ItemKey(position).view(), element);
}

// Removes the `count` adjacent elements from `from` to `to`, which follow `offset` others.
Status List::erase_matches(End end, uint64_t offset, uint64_t count, Position from, Position to) {
  if (count == 0) return {};
  const uint64_t after = size() - offset - count;
  if (offset == 0) return drop(end, count);
  if (after == 0) return drop(list_format::opposite(end), count);
  ASHLAR_TRY(erase_span(end, from, to, count, offset + count <= run_[end]));
  note_irregular(end, offset, after);
  resize(size() - count);
  return {};
}

Result<uint64_t> List::remove(End end, std::string_view element, uint64_t limit) {
  uint64_t found = 0;
  uint64_t kept = 0;
  uint64_t adjacent = 0;  // matches since the last element that was kept
  Position from = 0;
  Position to = 0;
  const auto visit = [&](Position position, std::string_view value) -> Result<bool> {
    if (value == element) {
      if (adjacent++ == 0) from = position;
      to = position;
      return ++found < limit;
    }
    ASHLAR_TRY(erase_matches(end, kept++, std::exchange(adjacent, 0), from, to));
    return true;
  };
  ASHLAR_TRY(walk(end, edge_[end], size(), visit));
  ASHLAR_TRY(erase_matches(end, kept, adjacent, from, to));
  return found;
}

Result<bool> List::insert(End side, std::string_view pivot, std::string_view element) {
  std::optional<uint64_t> index;  // of the new element
  uint64_t seen = 0;
  Position left = 0;
  Position right = 0;
  ASHLAR_TRY(walk(kLeft, edge_[kLeft], size(), [&](Position position, std::string_view value) {
    left = std::exchange(right, position);
    if (!index && value == pivot) index = seen + (side == kRight ? 1 : 0);
    return index != seen++;
  }));
  if (!index) return false;
  const bool is_at_end = *index == 0 || *index == size();
  ASHLAR_TRY(is_at_end ? push(side, element) : insert_between(*index, left, right, element));
  return true;
}

Status List::insert_between(uint64_t index, Position left, Position right,
                            std::string_view element) {
  using namespace list_format;
  if (right - left > 1) {
    note_irregular(kLeft, index, size() - index);
    resize(size() + 1);
    return collection_.put_item(ItemKey(left + (right - left) / 2).view(), element);
  }
  // The gap is full. A wider window must be sparser, so that wide renumberings are rare (Dietz and
  // Sleator, 1987). A window that reaches an end of the list is always sparse enough.
  for (uint64_t reach = kFirstReach;; reach *= 2) {
    std::array<Neighbours, 2> sides;
    ASHLAR_TRY_ASSIGN(sides[kLeft], neighbours(kLeft, left, index, reach));
    ASHLAR_TRY_ASSIGN(sides[kRight], neighbours(kRight, right, size() - index, reach));
    const Position spacing = (sides[kRight].bound - sides[kLeft].bound) / (Position{reach} * 2 + 2);
    if (spacing / reach / reach >= kPacking || reach >= std::min(index, size() - index)) {
      return renumber(index, sides, element);
    }
  }
}

// At most `reach` of the `available` elements on one side of a gap.
Result<List::Neighbours> List::neighbours(End side, Position nearest, uint64_t available,
                                          uint64_t reach) {
  using namespace list_format;
  Neighbours found;
  found.bound = away_from(opposite(side), edge_[side], reach * kOne);
  const auto visit = [&](Position position, std::string_view element) -> Result<bool> {
    if (found.elements.size() == reach) {
      found.bound = position;
      return false;
    }
    ASHLAR_TRY(collection_.store().allowance().charge(sizeof(found.elements[0]) + element.size()));
    found.elements.emplace_back(position, element);
    return true;
  };
  ASHLAR_TRY(walk(opposite(side), nearest, available, visit));
  return found;
}

// Moves the neighbours towards their bounds, and puts the new element in the middle.
Status List::renumber(uint64_t index, const std::array<Neighbours, 2>& sides,
                      std::string_view element) {
  using namespace list_format;
  const Position width = sides[kRight].bound - sides[kLeft].bound;
  const uint64_t moved = sides[kLeft].elements.size() + sides[kRight].elements.size();
  const Position spacing = width / (moved + 2) / kPacking;
  const std::array<uint64_t, 2> unmoved = {index - sides[kLeft].elements.size(),
                                           size() - index - sides[kRight].elements.size()};
  for (const Neighbours& side : sides) {
    for (const auto& old : side.elements) {
      ASHLAR_TRY(collection_.erase_item(ItemKey(old.first).view()));
    }
  }
  for (const End end : {kLeft, kRight}) {
    uint64_t steps = sides[end].elements.size();
    for (const auto& old : sides[end].elements) {
      const Position position = away_from(end, sides[end].bound, steps-- * spacing);
      ASHLAR_TRY(collection_.put_item(ItemKey(position).view(), old.second));
    }
    if (unmoved[end] == 0) edge_[end] = away_from(end, sides[end].bound, spacing);
  }
  note_irregular(kLeft, unmoved[kLeft], unmoved[kRight]);
  resize(size() + 1);
  return collection_.put_item(ItemKey(sides[kLeft].bound + width / 2).view(), element);
}

Status List::verify() {
  using namespace list_format;
  uint64_t index = 0;
  const EntryRange items = collection_.items({}, {});
  for (const Entry& item : items) {
    ASHLAR_TRY_ASSIGN(const Position position, position_of(item.key));
    if (index == size()) return damaged();
    const std::array<uint64_t, 2> offset = {index, size() - 1 - index};
    for (const End end : {kLeft, kRight}) {
      const bool is_in_run = offset[end] < run_[end];
      if (is_in_run && position != away_from(end, edge_[end], offset[end] * kOne)) return damaged();
    }
    ++index;
  }
  ASHLAR_TRY(items.status());
  return index == size() ? Status() : damaged();
}

}  // namespace ashlar::redis
