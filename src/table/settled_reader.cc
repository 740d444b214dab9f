#include "table/settled_reader.h"

#include "base/key_prefix.h"
#include "base/limits.h"

namespace ashlar {

bool SettledReader::open(const Table& table, uint64_t expected) {
  const TableSummary& summary = table.summary();
  const char* const image = table.image().data();
  if (image == nullptr || summary.entry_count == 0 || summary.largest_sequence != 0 ||
      summary.expiring_count != 0 || !summary.value_references.empty()) {
    return false;
  }
  table_ = &table;
  image_ = ImagePageReader(image);
  page_ = image;
  last_page_ = image + table.data_bytes();
  slot_ = slots_end_ = nullptr;
  expected_bytes_ = std::min(expected, summary.entry_count) * table.mean_record_bytes();
  expected_end_ = reinterpret_cast<uintptr_t>(image) + kPageBytes + expected_bytes_;
  return true;
}

bool SettledReader::seek_step(int step, std::string_view key) {
  if (step == 0) seeks_by_maplet_ = maplet_.is_worth_trying();
  return seeks_by_maplet_ ? step_by_maplet(step, key) : step_by_fences(step, key);
}

// Its steps lie apart, so that those of memtables and other tables come between.
[[gnu::noinline]] bool SettledReader::step_by_maplet(int step, std::string_view key) {
  if (step == 0) maplet_.begin(*table_, image_.image(), key);
  if (step == TableCursor::kLastSeekStep / 2) {
    const char* const record = maplet_.find_record();
    if (record == nullptr) return catch_up_by_fences(step, key);
    begin_prefetching(record, kLineBytes);
  }
  if (step == TableCursor::kLastSeekStep) {
    const std::optional<MapletSeek::Place> place = maplet_.confirm(key);
    if (!place) return catch_up_by_fences(step, key);
    enter_leaf(place->leaf, place->slot);
  }
  return true;
}

bool SettledReader::catch_up_by_fences(int last_step, std::string_view key) {
  seeks_by_maplet_ = false;
  for (int step = 0; step <= last_step; ++step) {
    if (!step_by_fences(step, key)) return false;
  }
  return true;
}

[[gnu::noinline]] bool SettledReader::step_by_fences(int step, std::string_view key) {
  constexpr std::size_t kSlackBytes = 384;  // of records with the head of the sought one, before it
  if (step == 0) search_.emplace(table_->pages(), image_, image_).expect(0);
  TableCursor& search = *search_;
  if (!search.seek_step(step, key, kMaximumSequence).ok()) return false;
  if (step == TableCursor::kLastSeekStep - 1 && search.valid()) {
    begin_prefetching(search.near_sought(), kSlackBytes);
  }
  if (step < TableCursor::kLastSeekStep) return true;
  if (!search.valid()) {
    page_ = last_page_;
  } else if (search.wide()) {
    page_ = search.leaf().page() - kPageBytes;
  } else {
    enter_leaf(search.leaf(), search.slot());
  }
  return true;
}

void SettledReader::begin_prefetching(const char* from, std::size_t slack_bytes) {
  expected_end_ = reinterpret_cast<uintptr_t>(from) + expected_bytes_ + slack_bytes;
  prefetch_lines(from, std::min(expected_bytes_, kAheadBytes) + slack_bytes);
}

inline void SettledReader::enter_leaf(LeafView leaf, uint32_t slot) {
  page_ = leaf.page();
  slot_ = leaf.offsets() + slot * sizeof(uint16_t);
  slots_end_ = leaf.offsets() + leaf.count() * sizeof(uint16_t);
  has_prefix_ = false;
}

inline void SettledReader::copy_prefix() {
  constexpr Piece kPlaces{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
  const std::string_view prefix = LeafView(page_).prefix();
  const auto rest = static_cast<unsigned char>(prefix.size() % sizeof(Piece));
  const std::size_t whole = prefix.copy(key_.data(), prefix.size() - rest);
  prefix_bytes_ = prefix.size();
  behind_prefix_ = static_cast<Piece>(kPlaces >= rest);
  prefix_end_ = load<Piece>(prefix.data() + whole) & ~behind_prefix_;
  has_prefix_ = true;
}

bool SettledReader::look(Entry* entry) {
  end_head_ = 0;
  if (slot_ == slots_end_) {
    if (page_ == last_page_) return false;
    const LeafView next(page_ + kPageBytes);
    if (!next.is_leaf() || next.wide()) return false;
    enter_leaf(next, 0);
  }
  Record record;
  if (!decode_settled(&record)) return false;
  if (!has_prefix_) copy_prefix();
  show(record, entry);
  return true;
}

void SettledReader::allow_before(std::string_view end) {
  const std::string_view prefix = LeafView(page_).prefix();
  const bool is_among_them =
      !end.empty() && common_prefix_bytes(prefix, end, prefix.size()) == prefix.size();
  end_head_ = is_among_them ? order_prefix64(end.substr(prefix.size())) : UINT64_MAX;
}

}  // namespace ashlar
