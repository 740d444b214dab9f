#include "table/table.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <random>
#include <utility>

#include "base/check.h"
#include "base/head_mark.h"
#include "base/immediate.h"
#include "base/limits.h"
#include "base/prefetch.h"
#include "base/try.h"
#include "base/value_pointer.h"
#include "env/read_ahead.h"
#include "table/cache/cache_miss.h"
#include "table/paged_fences.h"
#include "table/table_cursor.h"
#include "table/table_verifier.h"

namespace ashlar {
namespace {

enum class Match : unsigned char {
  kOther,    // another key's record
  kFound,    // the key's newest version, and visible
  kSearch,   // perhaps the key's, but its newest version isn't visible or its leaf is wide
  kDamaged,  // no record
};

constexpr std::size_t kShortRecordBytes = 3 * kLineBytes;

// What is asked for of a record before its length is known: as many lines as the mean one may
// touch.
uint32_t usual_record_bytes(uint32_t mean_bytes) {
  return static_cast<uint32_t>(
      std::clamp<std::size_t>(mean_bytes + kLineBytes, kShortRecordBytes, kLargeValueBytes));
}

// A table's score of lookups: one point for a key that it had, so many less for one that it lacked.
constexpr int kPointsOfAbsentKey = 2;
constexpr int kMostPoints = 16;

// Decodes the record at `at` in a data page into *record. The top of the page, with the leaf's
// prefix, and the record are fetched at the same time, as neither address depends on the other.
inline Match match_record(const char* page, std::size_t at, std::string_view key,
                          SequenceNumber visible, Record* record) {
  const LeafView leaf(page);
  if (!leaf.is_leaf()) return Match::kDamaged;
  if (leaf.wide()) return at == kWideRecordOffset ? Match::kSearch : Match::kDamaged;
  if (decode_record(page + at, leaf.content_end(), record) == nullptr) return Match::kDamaged;
  const std::size_t prefix = leaf.prefix_bytes();
  const std::size_t suffix = record->suffix.size();
  if (prefix + suffix != key.size()) return Match::kOther;
  if (std::memcmp(record->suffix.data(), key.data() + prefix, suffix) != 0 ||
      !key.starts_with(leaf.prefix())) {
    return Match::kOther;
  }
  return record->sequence <= visible ? Match::kFound : Match::kSearch;
}

// What the cache of records has of one: this, the key, and the value.
struct KeptRecord {
  SequenceNumber sequence;
  uint64_t expires_at_ms;
  uint32_t key_bytes;
  EntryKind kind;
  bool value_is_pointer;
};

// What does not fit between a file's header and the summary kept of it, or null.
const char* find_mismatch(const TableHeader& header, const TableSummary& summary) {
  if (header.file_number != summary.file_number) return "is another table, by its number";
  if (header.file_bytes != summary.file_bytes) return "has another length than it was given";
  if (header.entry_count != summary.entry_count ||
      header.tombstone_count != summary.tombstone_count ||
      header.range_tombstone_count != summary.range_tombstone_count) {
    return "has other counts than it was given";
  }
  if (header.smallest_sequence != summary.smallest_sequence ||
      header.largest_sequence != summary.largest_sequence) {
    return "has other sequences than it was given";
  }
  return nullptr;
}

}  // namespace

Table::Table(std::unique_ptr<TableFile> file, const TableSummary& summary, PageCache* cache,
             MemoryBudget* budget, ValueCache* records)
    : file_(std::move(file)),
      summary_(summary),
      metadata_(MemoryUse::kMetadata, budget),
      cache_(cache),
      records_(records),
      budget_(budget),
      dead_marks_(file_->header().data_page_count, summary.entry_count,
                  summary.tombstone_count == summary.entry_count, budget),
      filter_(file_->header().bucket_count, budget),
      maplet_offset_(std::size_t{file_->header().maplet_page} * kPageBytes),
      bucket_count_(file_->header().bucket_count),
      data_page_count_(file_->header().data_page_count),
      mean_record_bytes_(
          static_cast<uint32_t>(data_bytes() / std::max<uint64_t>(summary.entry_count, 1))),
      usual_record_bytes_(usual_record_bytes(mean_record_bytes_)) {}

Result<std::shared_ptr<Table>> Table::open(Env& env, const std::string& path,
                                           const TableSummary& summary, PageCache* cache,
                                           MemoryBudget* budget, HugeBuffer image,
                                           ValueCache* records) {
  ASHLAR_CHECK(cache != nullptr);
  ASHLAR_TRY_ASSIGN(std::unique_ptr<TableFile> file, TableFile::open(env, path, budget));
  if (const char* mismatch = find_mismatch(file->header(), summary); mismatch != nullptr) {
    return damaged(path, 0, mismatch);
  }
  ASHLAR_TRY_ASSIGN(PackedTombstones tombstones, file->load_range_tombstones());
  std::shared_ptr<Table> table(new Table(std::move(file), summary, cache, budget, records));
  table->range_tombstones_ = std::move(tombstones);
  table->metadata_.set(summary.smallest_key.size() + summary.largest_key.size() +
                       table->range_tombstones_.memory_bytes());
  if (image) {
    ASHLAR_CHECK(image.size() >= table->image_bytes() &&
                 page_is_sealed(image.data(), summary.file_number, 0));
    table->file_->prepare_searches(image.data());
    table->filter_.prepare(image.data() + table->maplet_offset_);
    table->image_.adopt(std::move(image));
  }
  return table;
}

Status Table::make_resident() {
  if (resident()) return {};
  ASHLAR_TRY_ASSIGN(HugeBuffer image, HugeBuffer::allocate_image(image_bytes(), budget_));
  ASHLAR_TRY(file_->load_image(image.data()));
  file_->prepare_searches(image.data());
  filter_.prepare(image.data() + maplet_offset_);
  image_.adopt(std::move(image));
  return {};
}

Status Table::load_outline() {
  ASHLAR_TRY(make_filter());
  return file_->keep_fences();
}

Status Table::make_filter() {
  if (filter_.prepared() || bucket_count_ == 0) return {};
  const uint32_t pages = pages_for(bucket_count_, kBucketsPerPage);
  ASHLAR_TRY_ASSIGN(HugeBuffer maplet,
                    HugeBuffer::allocate(std::size_t{pages} * kPageBytes, MemoryUse::kCompaction,
                                         budget_, PageSize::kSmall));
  ASHLAR_TRY(file_->load(file_->header().maplet_page, pages, maplet.data()));
  filter_.prepare(maplet.data());
  return {};
}

void Table::uncache_maplet() const {
  const uint64_t bytes = uint64_t{pages_for(bucket_count_, kBucketsPerPage)} * kPageBytes;
  if (bytes == 0) return;
  file().advise(file_->file_offset(file_->header().maplet_page), bytes, File::Advice::kNotNeeded);
}

Result<bool> Table::get(std::string_view key, uint64_t hash, SequenceNumber visible,
                        TableLookup* lookup) const {
  const char* image = image_.data();
  if (!may_hold(key, hash)) return false;
  return image != nullptr ? get_resident(image, key, hash, visible, lookup)
                          : get_paged(key, hash, visible, lookup);
}

template <typename Visit>
void Table::visit_likely(uint64_t hash, const Visit& visit) const {
  const char* const image = image_.data();
  if (image == nullptr || bucket_count_ == 0) return;
  const char* const bucket =
      image + maplet_offset_ + bucket_offset(maplet_home(hash, bucket_count_));
  for (unsigned left = bucket_matches(bucket, maplet_fingerprint(hash)); left != 0;
       left &= left - 1) {
    visit(image, bucket_record_offset(bucket, static_cast<unsigned>(__builtin_ctz(left))));
  }
}

void Table::prefetch_records(uint64_t hash) const {
  visit_likely(hash, [](const char* image, std::size_t offset) {
    prefetch_line(image + offset / kPageBytes * kPageBytes);
    prefetch_lines(image + offset, kShortRecordBytes);
  });
}

std::size_t Table::likely_offset(uint64_t hash) const {
  std::size_t likely = 0;
  visit_likely(hash, [&](const char*, std::size_t offset) { likely = offset; });
  return is_data_offset(likely) ? likely : 0;
}

void Table::prefetch_to_mark(uint64_t hash) const {
  if (dead_marks_.only_tombstones()) return;
  visit_likely(hash, [this](const char* image, std::size_t offset) {
    constexpr std::size_t kTwoLines = 128;  // of a leaf, header and offsets; of a record, its key
    prefetch_lines(image + offset / kPageBytes * kPageBytes, kTwoLines);
    prefetch_lines(image + offset, kTwoLines);
    dead_marks_.prefetch(static_cast<uint32_t>(offset / kPageBytes));
  });
}

Status Table::wrong_position(uint32_t bucket) const {
  const uint32_t page = file_->header().maplet_page + bucket / kBucketsPerPage;
  return damaged(path(), file_->file_offset(page) + bucket % kBucketsPerPage * kBucketBytes,
                 "a bucket of the maplet names a place that is not a record");
}

Result<bool> Table::get_resident(const char* image, std::string_view key, uint64_t hash,
                                 SequenceNumber visible, TableLookup* lookup) const {
  const uint16_t fingerprint = maplet_fingerprint(hash);
  uint32_t number = maplet_home(hash, bucket_count_);
  for (uint32_t visited = 0; visited < bucket_count_; ++visited) {
    const char* bucket = image + maplet_offset_ + bucket_offset(number);
    for (unsigned left = bucket_matches(bucket, fingerprint); left != 0; left &= left - 1) {
      const std::size_t offset =
          bucket_record_offset(bucket, static_cast<unsigned>(__builtin_ctz(left)));
      if (!is_data_offset(offset)) return wrong_position(number);
      prefetch_lines(image + offset, usual_record_bytes_);
      Record record;
      switch (match_record(image + offset / kPageBytes * kPageBytes, offset % kPageBytes, key,
                           visible, &record)) {
        case Match::kOther:
          break;
        case Match::kFound:
          if (record.value.size() > usual_record_bytes_) prefetch_if_long(record.value);
          lookup->entry = record.entry(key);
          lookup->value_in_image = true;
          return true;
        case Match::kSearch:
          return search_resident(image, key, visible, lookup);
        case Match::kDamaged:
          return wrong_position(number);
      }
    }
    if (!goes_on_behind(bucket, hash)) return false;
    number = next_bucket(number, bucket_count_);
  }
  return false;
}

// By the fences a lookup reads a leaf whether the key is there or not, and by the maplet a page of
// that as well, but of keys that are not there nothing else.
Result<bool> Table::get_paged(std::string_view key, uint64_t hash, SequenceNumber visible,
                              TableLookup* lookup) const {
  if (find_kept(key, hash, visible, lookup)) return true;
  const int points = lookup_points_.load(std::memory_order_relaxed);
  const uint32_t page = points > 0 ? find_page_by_fences(*file_, *cache_, key) : 0;
  ASHLAR_TRY_ASSIGN(const bool found, page != 0 ? get_from_page(page, key, hash, visible, lookup)
                                                : get_by_maplet(key, hash, visible, lookup));
  const int now = std::clamp(points + (found ? 1 : -kPointsOfAbsentKey), -kMostPoints, kMostPoints);
  if (now != points) lookup_points_.store(now, std::memory_order_relaxed);
  return found;
}

Result<bool> Table::get_from_page(uint32_t number, std::string_view key, uint64_t hash,
                                  SequenceNumber visible, TableLookup* lookup) const {
  const CacheMiss miss;
  Result<PagePin> page = pin_page(*file_, *cache_, number);
  if (page.status().is(StatusCode::kBusy)) return page.status();
  // A key that is not there need not fail for the damage of others.
  if (!page.ok()) return get_by_maplet(key, hash, visible, lookup);
  const LeafView leaf(page->data());
  // The key of a wide leaf is like its fence.
  if (!leaf.is_leaf() || leaf.wide()) return false;
  const uint32_t slot = leaf.lower_bound_in(leaf.slots_like(key), key, kMaximumSequence);
  if (slot == leaf.count()) return false;
  Record record;
  const Match match = match_record(page->data(), leaf.record_offset(slot), key, visible, &record);
  if (match == Match::kOther) return false;
  if (match != Match::kFound) {
    page->reset();
    return search_paged(key, visible, lookup);
  }
  hand_out(record.entry(key), hash, miss.occasion(), std::move(page).value(), lookup);
  return true;
}

Result<bool> Table::get_by_maplet(std::string_view key, uint64_t hash, SequenceNumber visible,
                                  TableLookup* lookup) const {
  const CacheMiss miss;
  const uint16_t fingerprint = maplet_fingerprint(hash);
  uint32_t number = maplet_home(hash, bucket_count_);
  for (uint32_t visited = 0; visited < bucket_count_; ++visited) {
    std::array<char, kBucketBytes> bucket;
    {
      ASHLAR_TRY_ASSIGN(
          const PagePin page,
          pin_page(*file_, *cache_, file_->header().maplet_page + number / kBucketsPerPage));
      std::memcpy(bucket.data(), page.data() + bucket_offset(number % kBucketsPerPage),
                  kBucketBytes);
    }
    for (unsigned left = bucket_matches(bucket.data(), fingerprint); left != 0; left &= left - 1) {
      const std::size_t offset =
          bucket_record_offset(bucket.data(), static_cast<unsigned>(__builtin_ctz(left)));
      if (!is_data_offset(offset)) return wrong_position(number);
      ASHLAR_TRY_ASSIGN(PagePin page,
                        pin_page(*file_, *cache_, static_cast<uint32_t>(offset / kPageBytes)));
      Record record;
      switch (match_record(page.data(), offset % kPageBytes, key, visible, &record)) {
        case Match::kOther:
          break;
        case Match::kFound:
          hand_out(record.entry(key), hash, miss.occasion(), std::move(page), lookup);
          return true;
        case Match::kSearch:
          page.reset();
          return search_paged(key, visible, lookup);
        case Match::kDamaged:
          return wrong_position(number);
      }
    }
    if (!goes_on_behind(bucket.data(), hash)) return false;
    number = next_bucket(number, bucket_count_);
  }
  return false;
}

bool Table::find_kept(std::string_view key, uint64_t hash, SequenceNumber visible,
                      TableLookup* lookup) const {
  if (records_ == nullptr || !records_->has_capacity()) return false;
  std::string* const bytes = lookup->wide.memory();
  if (!records_->find({hash, summary_.file_number, 0}, bytes)) return false;
  const auto kept = load<KeptRecord>(bytes->data());
  const std::string_view rest = std::string_view(*bytes).substr(sizeof(kept));
  if (kept.sequence > visible || rest.substr(0, kept.key_bytes) != key) return false;
  lookup->entry = {key,
                   kept.sequence,
                   kept.kind,
                   kept.value_is_pointer,
                   kept.expires_at_ms,
                   rest.substr(kept.key_bytes)};
  lookup->value_in_image = false;
  return true;
}

void Table::hand_out(const EntryView& entry, uint64_t hash, ValueCache::Occasion occasion,
                     PagePin page, TableLookup* lookup) const {
  lookup->entry = entry;
  lookup->value_in_image = false;
  lookup->pin = std::move(page);
  if (records_ == nullptr || !records_->has_capacity()) return;
  const KeptRecord kept{entry.sequence, entry.expires_at_ms,
                        static_cast<uint32_t>(entry.key.size()), entry.kind,
                        entry.value_is_pointer};
  const std::string_view front(reinterpret_cast<const char*>(&kept), sizeof(kept));
  records_->offer({hash, summary_.file_number, 0}, occasion, {front, entry.key, entry.value});
}

Result<bool> Table::search_resident(const char* image, std::string_view key, SequenceNumber visible,
                                    TableLookup* lookup) const {
  ImagePageReader reader(image);
  TableCursor cursor(*file_, reader, reader);
  ASHLAR_TRY(cursor.seek(key, visible));
  if (!cursor.valid() || !cursor.key_is(key)) return false;
  lookup->entry = cursor.record().entry(key);
  lookup->value_in_image = !cursor.wide();
  if (cursor.wide()) lookup->wide = cursor.take_wide();
  return true;
}

Result<bool> Table::search_paged(std::string_view key, SequenceNumber visible,
                                 TableLookup* lookup) const {
  CachedPageReader reader(*file_, *cache_);
  TableCursor cursor(*file_, reader, reader);
  ASHLAR_TRY(cursor.seek(key, visible));
  if (!cursor.valid() || !cursor.key_is(key)) return false;
  lookup->entry = cursor.record().entry(key);
  lookup->value_in_image = false;
  if (cursor.wide()) {
    lookup->wide = cursor.take_wide();
  } else {
    lookup->pin = reader.take_pin();
  }
  return true;
}

void Table::mark_dead(std::string_view key, uint64_t hash, SequenceNumber deletion) const {
  const char* const image = image_.data();
  if (image == nullptr) {
    if (!lacks_marks_.load(std::memory_order_relaxed)) lacks_marks_.store(true);
    return;
  }
  if (!may_hold(key, hash) || dead_marks_.only_tombstones()) return;
  TableLookup lookup;
  const Result<bool> found = get_resident(image, key, hash, deletion, &lookup);
  if (!found.ok() || !*found) return;  // damage is for readers to report
  if (!lookup.value_in_image) return mark_wide(image, key, deletion);
  // A record's value follows its key; the byte before it is the record's, whether it is empty or
  // not.
  const auto at = static_cast<std::size_t>(lookup.entry.value.data() - 1 - image);
  const LeafView leaf(image + at / kPageBytes * kPageBytes);
  uint32_t low = 0;
  for (uint32_t high = leaf.count(); high - low > 1;) {
    const uint32_t middle = low + (high - low) / 2;
    (leaf.record_offset(middle) <= at % kPageBytes ? low : high) = middle;
  }
  const auto page = static_cast<uint32_t>(at / kPageBytes);
  ValuePointer pointer;
  if (lookup.entry.value_is_pointer && !dead_marks_.is_marked(page, low) &&
      ValuePointer::decode(lookup.entry.value, &pointer)) {
    deleted_value_bytes_.fetch_add(pointer.length, std::memory_order_relaxed);
  }
  dead_marks_.mark(page, low, leaf.count(), 1, deletion);
}

void Table::mark_wide(const char* image, std::string_view key, SequenceNumber deletion) const {
  ImagePageReader reader(image);
  TableCursor cursor(*file_, reader, reader);
  const Status sought = cursor.seek(key, deletion);
  if (!sought.ok() || !cursor.valid() || !cursor.key_is(key)) return;
  dead_marks_.mark(cursor.page(), cursor.slot(), cursor.count(), cursor.span(), deletion);
}

void Table::mark_tombstones() const {
  // A single one has ranges walk through its leaf.
  constexpr uint64_t kMostPagesForOne = 4;
  if (summary_.tombstone_count * kMostPagesForOne < data_page_count_) return;
  const std::shared_ptr<const HugeBuffer> image = image_.pin();
  if (image == nullptr) return;
  ImagePageReader reader(image->data());
  TableCursor cursor(*file_, reader, reader);
  for (Status moved = cursor.seek_first(); moved.ok() && cursor.valid(); moved = cursor.next()) {
    if (cursor.record().kind != EntryKind::kDelete) continue;
    dead_marks_.mark(cursor.page(), cursor.slot(), cursor.count(), cursor.span(), 0);
  }
}

std::unique_ptr<PageReader> Table::new_reader() const {
  if (std::shared_ptr<const HugeBuffer> image = image_.pin(); image != nullptr) {
    const char* data = image->data();
    return std::make_unique<ImagePageReader>(data, std::move(image));
  }
  return std::make_unique<CachedPageReader>(*file_, *cache_);
}

std::unique_ptr<TableIterator> Table::new_iterator() const {
  if (std::shared_ptr<const HugeBuffer> image = image_.pin(); image != nullptr) {
    const char* data = image->data();
    return std::make_unique<TableIterator>(*file_, &dead_marks_,
                                           ImagePageReader(data, std::move(image)));
  }
  return std::make_unique<TableIterator>(*file_, &dead_marks_,
                                         std::make_unique<CachedPageReader>(*file_, *cache_));
}

std::unique_ptr<TableIterator> Table::new_iterator_in_view() const {
  const char* const image = image_.data();
  if (image == nullptr) return new_iterator();
  return std::make_unique<TableIterator>(*file_, &dead_marks_, ImagePageReader(image));
}

std::unique_ptr<EntryIterator> Table::new_scanner(std::size_t buffer_bytes) const {
  if (resident()) return new_iterator();
  return std::make_unique<TableIterator>(
      *file_, nullptr, std::make_unique<StreamPageReader>(*file_, buffer_bytes, budget_),
      std::make_unique<CachedPageReader>(*file_, *cache_));
}

Result<double> Table::share_before(std::string_view key) const {
  constexpr uint32_t kManyPages = 64;  // beside which the place within one is not worth a read
  if (!resident() && data_page_count_ >= kManyPages) {
    const uint32_t page = find_page_by_fences(*file_, *cache_, key);
    if (page != 0) return (page - 0.5) / data_page_count_;
  }
  const auto reader = new_reader();
  TableCursor cursor(*file_, *reader, *reader);
  cursor.expect(1);
  ASHLAR_TRY(cursor.seek(key, kMaximumSequence));
  if (!cursor.valid()) return 1.0;
  const double in_leaf = static_cast<double>(cursor.slot()) / cursor.count();
  return (cursor.page() - 1 + in_leaf) / data_page_count_;
}

Result<std::pair<Table::Place, Table::Place>> Table::find_places(PageReader& reader,
                                                                 std::string_view from,
                                                                 std::string_view to) const {
  const Place end{data_page_count_ + 1, 0, 0};
  TableCursor cursor(*file_, reader, reader);
  const auto find = [&](std::string_view key) -> Result<Place> {
    cursor.expect(1);
    ASHLAR_TRY(cursor.seek(key, kMaximumSequence));
    return cursor.valid() ? Place{cursor.page(), cursor.slot(), cursor.count()} : end;
  };
  ASHLAR_TRY_ASSIGN(const Place first, find(from));
  ASHLAR_TRY_ASSIGN(const Place last, before_end(summary_.largest_key, to) ? end : find(to));
  return std::pair(first, last);
}

Result<uint64_t> Table::count_entries(std::string_view from, std::string_view to) const {
  const auto reader = new_reader();
  ASHLAR_TRY_ASSIGN(const auto places, find_places(*reader, from, to));
  const auto& [first, last] = places;
  const auto entries_on = [&](PageRange pages) -> Result<uint64_t> {
    uint64_t entries = 0;
    for (uint32_t number = pages.first; number < pages.end; ++number) {
      ASHLAR_TRY(immediate::check_step(number));
      ASHLAR_TRY_ASSIGN(const char* const page, reader->page(number));
      const LeafView leaf(page);
      entries += leaf.is_leaf() ? leaf.count() : 0;
    }
    return entries;
  };
  if (last.page - first.page <= data_page_count_ / 2) {
    ASHLAR_TRY_ASSIGN(const uint64_t within, entries_on({first.page, last.page}));
    return within - first.slot + last.slot;
  }
  ASHLAR_TRY_ASSIGN(const uint64_t before, entries_on({1, first.page}));
  ASHLAR_TRY_ASSIGN(const uint64_t behind, entries_on({last.page, data_page_count_ + 1}));
  return summary_.entry_count - before - behind - first.slot + last.slot;
}

Result<bool> Table::has_heads() const {
  constexpr std::size_t kBufferBytes = 256 << 10;
  if (!knows_heads()) {
    ASHLAR_TRY(immediate::check_wait());
    const auto entries = new_scanner(kBufferBytes);
    entries->seek_first();
    while (entries->valid() && !marks_head(entries->entry().expires_at_ms)) entries->next();
    ASHLAR_TRY(entries->status());
    heads_.store(entries->valid() ? Heads::kSome : Heads::kNone, std::memory_order_relaxed);
  }
  return heads_.load(std::memory_order_relaxed) == Heads::kSome;
}

Result<uint64_t> Table::estimate_entries(std::string_view from, std::string_view to) const {
  if (from <= summary_.smallest_key && before_end(summary_.largest_key, to))
    return summary_.entry_count;
  const auto reader = new_reader();
  ASHLAR_TRY_ASSIGN(const auto places, find_places(*reader, from, to));
  const auto& [first, last] = places;
  if (last.page <= first.page) return last.slot > first.slot ? last.slot - first.slot : 0;
  // The records of a few pages in between stand for those of all of them.
  constexpr uint32_t kSampledPages = 8;
  const uint32_t whole_pages = last.page - first.page - 1;
  const uint32_t samples = std::min(whole_pages, kSampledPages);
  uint64_t sampled = 0;
  const auto read_sample = [&](std::size_t sample) {
    return reader->page(first.page + 1 + static_cast<uint32_t>(whole_pages * sample / samples));
  };
  ReadAhead ahead(samples,
                  [&](std::size_t sample) { static_cast<void>(read_sample(sample).ok()); });
  for (uint32_t sample = 0; sample < samples; ++sample) {
    ahead.next();
    Result<const char*> page = read_sample(sample);
    ASHLAR_TRY(page.status());
    const LeafView leaf(*page);
    if (leaf.is_leaf()) sampled += leaf.count();
  }
  const uint64_t between = samples == 0 ? 0 : sampled * whole_pages / samples;
  return first.count - first.slot + between + last.slot;
}

Status Table::sample(std::string_view from, std::string_view to, uint32_t count,
                     const VisitSample& visit) const {
  const auto reader = new_reader();
  TableCursor cursor(*file_, *reader, *reader);
  uint32_t first = 1;
  if (from > summary_.smallest_key || data_page_count_ == 0) {
    ASHLAR_TRY(cursor.seek(from, kMaximumSequence));
    if (!cursor.valid()) return {};
    first = cursor.page();
  }
  if (before_end(summary_.largest_key, to)) to = {};
  if (!to.empty()) ASHLAR_TRY(cursor.seek(to, kMaximumSequence));
  const uint32_t last = !to.empty() && cursor.valid() ? cursor.page() : data_page_count_;
  const uint64_t pages = std::max(first, last) - first + 1;
  std::minstd_rand random(summary_.file_checksum);
  std::vector<std::pair<uint32_t, uint32_t>> picks(count);  // a page, and a random number
  for (uint32_t i = 0; i < count; ++i) {
    picks[i].first = first + static_cast<uint32_t>((pages * i + random() % pages) / count);
    picks[i].second = static_cast<uint32_t>(random());
  }
  ReadAhead ahead(resident() ? 0 : count, [&](std::size_t i) {
    static_cast<void>(pin_page(*file_, *cache_, picks[i].first).ok());
  });
  std::string key;
  for (const auto& [page, slot] : picks) {
    ahead.next();
    ASHLAR_TRY(cursor.seek_page(page));
    cursor.skip(slot % cursor.count());
    key.assign(cursor.prefix()).append(cursor.record().suffix);
    if (key < from || !before_end(key, to)) continue;
    const double weight = static_cast<double>(pages) / count * cursor.count() / cursor.span();
    ASHLAR_TRY(visit(cursor.record().entry(key), weight));
  }
  return {};
}

Status Table::verify(const std::function<void(std::string)>& problem) const {
  return verify_table(*file_, summary_, budget_, problem);
}

}  // namespace ashlar
