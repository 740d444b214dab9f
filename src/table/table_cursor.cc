#include "table/table_cursor.h"

#include <algorithm>
#include <string>

#include "base/coding.h"
#include "base/try.h"

namespace ashlar {

bool TableCursor::key_is(std::string_view key) const {
  return key.size() == prefix_.size() + record().suffix.size() && key.starts_with(prefix_) &&
         key.ends_with(record().suffix);
}

Status TableCursor::fail(uint32_t page, std::string_view what) {
  page_ = 0;
  return damaged(file_.path(), file_.file_offset(page),
                 "page " + std::to_string(page) + ": " + std::string(what));
}

Status TableCursor::read_page(uint32_t page, const char** bytes) {
  data_.expect(expected_pages());
  ASHLAR_TRY_ASSIGN(*bytes, data_.page(page));
  return {};
}

uint32_t TableCursor::expected_pages() const {
  if (expected_ == UINT64_MAX) return 0;
  if (expected_ <= 1) return 1;
  const uint64_t records = std::max<uint64_t>(file_.header().entry_count, 1);
  const uint64_t filled = std::min(expected_, records) * file_.header().data_page_count / records;
  // The first record may be the last of its page.
  return static_cast<uint32_t>(filled + 2);
}

void TableCursor::read_together(uint32_t low, uint32_t high) {
  constexpr uint32_t kMostAlike = 4;
  if (high - low > kMostAlike) return;
  const uint32_t first = std::max(low - 1, uint32_t{1});
  data_.expect(high - first + std::max(expected_pages(), uint32_t{2}) - 2);
  (void)data_.page(first);  // what is wrong with it shows if it is needed
}

Status TableCursor::enter_leaf(uint32_t page) {
  page_ = 0;
  const char* bytes = nullptr;
  ASHLAR_TRY(find_page(page, &bytes));
  const LeafView leaf(bytes);
  if (!leaf.is_leaf()) return fail(page, "no leaf begins here");
  return enter_leaf_at(page, leaf);
}

Status TableCursor::enter_leaf_at(uint32_t page, LeafView leaf) {
  leaf_ = leaf;
  span_ = leaf_.span();
  if (span_ - 1 > file_.header().data_page_count - page) {
    return fail(page, "the leaf reaches beyond the data pages");
  }
  count_ = leaf_.count();
  page_ = page;
  prefix_ = leaf_.prefix();
  return span_ > 1 ? assemble_wide() : Status();
}

Status TableCursor::assemble_wide() {
  const uint32_t page = page_;
  page_ = 0;
  wide_.clear();
  for (uint32_t i = 0; i < span_; ++i) {
    const char* bytes = nullptr;
    ASHLAR_TRY(find_page(page + i, &bytes));
    if (!wide_.append(bytes, i)) return fail(page + i, "does not continue its leaf");
  }
  if (!wide_.decode(&record_)) return fail(page, "the leaf's record is not whole");
  decoded_ = true;
  prefix_ = {};
  page_ = page;
  return {};
}

Status TableCursor::enter_leaf_around(uint32_t page) {
  page_ = 0;
  const char* bytes = nullptr;
  ASHLAR_TRY(find_page(page, &bytes));
  const LeafView view(bytes);
  if (view.is_leaf()) return enter_leaf_at(page, view);
  const uint32_t before = view.span();
  if (before >= page) return fail(page, "continues a leaf that is not there");
  ASHLAR_TRY(enter_leaf(page - before));
  return before < span_ ? Status() : fail(page, "does not belong to the leaf before it");
}

bool TableCursor::before(std::string_view key, SequenceNumber sequence) const {
  int order = prefix_.compare(key.substr(0, prefix_.size()));
  if (order == 0) order = record().suffix.compare(key.substr(prefix_.size()));
  return order != 0 ? order < 0 : record().sequence > sequence;
}

Result<uint64_t> TableCursor::fence(uint32_t number) {
  if (fences_ != nullptr) return fence_at(fences_, number);
  Result<const char*> page = index_.page(file_.header().fence_page + number / kFencesPerPage);
  if (!page.ok()) return std::move(page).status();
  return load<uint64_t>(*page + number % kFencesPerPage * sizeof(uint64_t));
}

Result<uint32_t> TableCursor::search_fences(uint32_t low, uint64_t wanted) {
  uint32_t high = file_.header().data_page_count;
  while (low < high) {
    const uint32_t middle = low + (high - low) / 2;
    ASHLAR_TRY_ASSIGN(const uint64_t found, fence(middle));
    if (found < wanted) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

Result<uint32_t> TableCursor::search_leaves(std::string_view key, SequenceNumber sequence) {
  const std::string& common = file_.header().prefix;
  const int order = key.substr(0, common.size()).compare(common);
  if (order != 0) return order < 0 ? 1 : file_.header().data_page_count + 1;
  const uint64_t wanted = order_prefix64(key.substr(common.size()));
  uint32_t first = 0;
  if (stretch_.count > 0) {
    first = stretch_.search(wanted);
  } else {
    ASHLAR_TRY_ASSIGN(first, search_fences(0, wanted));
  }
  uint32_t low = first + 1;
  uint32_t high = low;
  if (first < file_.header().data_page_count) {
    ASHLAR_TRY_ASSIGN(const uint64_t found, fence(first));
    const TableFile::SearchAids* const aids = found == wanted ? file_.search_aids() : nullptr;
    const LeafGroups* const groups = aids != nullptr ? aids->groups.get() : nullptr;
    const bool narrowed = groups != nullptr && groups->narrow(key, first + 1, &low, &high);
    if (found == wanted && !narrowed) {
      uint32_t behind = file_.header().data_page_count;
      if (wanted != UINT64_MAX) {
        ASHLAR_TRY_ASSIGN(behind, search_fences(first + 1, wanted + 1));
      }
      high = behind + 1;
    }
    if (image_ == nullptr && low < high) read_together(low, high);
  }
  // Both are where leaves begin, as a continued page repeats its leaf's fence.
  while (low < high) {
    const uint32_t middle = low + (high - low) / 2;
    ASHLAR_TRY(enter_leaf_around(middle));
    if (page_ < low) return fail(middle, "its fence is not its leaf's");
    enter_slot(0);
    if (before(key, sequence)) {
      low = page_ + span_;
    } else {
      high = page_;
    }
  }
  return low;
}

Status TableCursor::seek_first() {
  page_ = 0;
  if (file_.header().data_page_count == 0) return {};
  ASHLAR_TRY(enter_leaf(1));
  enter_slot(0);
  return {};
}

Status TableCursor::seek_last() {
  page_ = 0;
  if (file_.header().data_page_count == 0) return {};
  ASHLAR_TRY(enter_leaf_around(file_.header().data_page_count));
  enter_slot(count_ - 1);
  return {};
}

Status TableCursor::seek_page(uint32_t page) {
  page_ = 0;
  if (page > file_.header().data_page_count) return {};
  ASHLAR_TRY(enter_leaf_around(page));
  enter_slot(0);
  return {};
}

Status TableCursor::seek(std::string_view key, SequenceNumber sequence) {
  seek_fences(key);
  ASHLAR_TRY(seek_leaf(key, sequence));
  fetch_leaf();
  ASHLAR_TRY(seek_slots(key, sequence));
  return seek_record(key, sequence);
}

void TableCursor::seek_fences(std::string_view key) {
  stretch_ = {};
  if (samples_ == nullptr) return;
  const std::size_t common = std::min(file_.header().prefix.size(), key.size());
  stretch_ = samples_->find(fences_, order_prefix64(key.substr(common)));
  stretch_.prefetch();
}

Status TableCursor::seek_leaf(std::string_view key, SequenceNumber sequence) {
  page_ = 0;
  sought_ = 0;
  if (file_.header().data_page_count == 0) return {};
  Result<uint32_t> found = search_leaves(key, sequence);
  page_ = 0;
  ASHLAR_TRY(found.status());
  // The wanted entry is in the leaf before the found one, or the found one's first.
  sought_ = std::max(*found - 1, uint32_t{1});
  return {};
}

void TableCursor::fetch_leaf() const {
  if (image_ == nullptr || sought_ == 0) return;
  constexpr std::size_t kTopBytes = 192;  // header, prefix, offsets and heads, or most of them
  prefetch_lines(image_ + std::size_t{sought_} * kPageBytes, kTopBytes);
}

Status TableCursor::seek_slots(std::string_view key, SequenceNumber sequence) {
  if (sought_ == 0) return {};
  ASHLAR_TRY(enter_leaf_around(sought_));
  if (span_ == 1) {
    sought_slots_ = leaf_.slots_like(key);
  } else {
    const uint32_t slot = before(key, sequence) ? 1 : 0;
    sought_slots_ = {slot, slot};
  }
  const uint32_t from = sought_slots_.from;
  const auto fetched = static_cast<uint32_t>(std::min<uint64_t>(expected_, kPrefetchDistance));
  prefetch_records(from, from + fetched);
  return {};
}

Status TableCursor::seek_record(std::string_view key, SequenceNumber sequence) {
  if (!valid()) return {};
  slot_ = leaf_.lower_bound_in(sought_slots_, key, sequence);
  if (slot_ < count_) {
    enter_slot(slot_);
    return {};
  }
  slot_ = count_ - 1;
  return next();
}

Status TableCursor::next() {
  if (slot_ + 1 < count_) [[likely]] {
    enter_slot(slot_ + 1);
    return {};
  }
  const uint32_t behind = page_ + span_;
  page_ = 0;
  if (behind > file_.header().data_page_count) return {};
  ASHLAR_TRY(enter_leaf(behind));
  enter_slot(0);
  return {};
}

Status TableCursor::previous() {
  if (slot_ > 0) {
    enter_slot(slot_ - 1);
    return {};
  }
  const uint32_t page = page_;
  page_ = 0;
  if (page == 1) return {};
  ASHLAR_TRY(enter_leaf_around(page - 1));
  if (page_ + span_ != page) return fail(page - 1, "the leaf does not end here");
  enter_slot(count_ - 1);
  return {};
}

}  // namespace ashlar
