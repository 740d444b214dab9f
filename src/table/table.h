// An immutable sorted string table, in memory as a whole (*resident*) or page by page (*paged*).
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "base/entry.h"
#include "base/huge_buffer.h"
#include "base/prefetch.h"
#include "base/range_tombstones.h"
#include "env/env.h"
#include "table/cache/page_cache.h"
#include "table/cache/value_cache.h"
#include "table/dead_marks.h"
#include "table/format/key_filter.h"
#include "table/format/leaf.h"
#include "table/format/maplet.h"
#include "table/format/memory_reservation.h"
#include "table/format/packed_tombstones.h"
#include "table/format/table_summary.h"
#include "table/page_reader.h"
#include "table/storage/file_image.h"
#include "table/storage/table_file.h"
#include "table/table_iterator.h"

namespace ashlar {

// What Table::get() found, and what its views need besides the image.
struct TableLookup {
  EntryView entry;  // its key is the caller's
  // The value lies in the image. If not, this object keeps it.
  bool value_in_image = false;
  PagePin pin;
  WideRecord wide;
};

// Ownership: shared by the versions that name it. The page cache and the budget must outlive it.
// Threads:   any. A point lookup of a resident table takes two dependent cache misses, the maplet's
//            bucket and the record (the top of the record's page comes in beside it), and writes
//            nothing that is shared.
// Invariant: [TABLE-2].
class Table {
 public:
  // Opens the file and checks its header against `summary`. `image` may be empty; otherwise it is
  // what TableBuilder::take_image() gave for this table.
  //   kCorruption  names the file: damaged, cut off, or another table than the summary's.
  // Errors of TableFile::open. `records`, a cache of entries for while the table is paged, may be
  // null.
  static Result<std::shared_ptr<Table>> open(Env& env, const std::string& path,
                                             const TableSummary& summary, PageCache* cache,
                                             MemoryBudget* budget, HugeBuffer image = {},
                                             ValueCache* records = nullptr);
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  const std::string& path() const { return file_->path(); }
  const TableSummary& summary() const { return summary_; }
  // Of the data pages, uncompressed.
  std::size_t data_bytes() const { return std::size_t{data_page_count_} * kPageBytes; }
  // data_bytes() for each entry, rounded down.
  uint32_t mean_record_bytes() const { return mean_record_bytes_; }
  const PackedTombstones& range_tombstones() const { return range_tombstones_; }

  // False if the key, with this hash, is not in the table: cheap, but also true of some that are
  // not.
  bool may_hold(std::string_view key, uint64_t hash) const {
    return filter_.may_hold(hash) &&
           (filter_.prepared() || (key >= summary_.smallest_key && key <= summary_.largest_key));
  }
  void prefetch_filter(uint64_t hash) const { filter_.prefetch(hash); }
  // Fetches what get() will look at next, if the table is resident. Under an EpochGuard, or by
  // whoever keeps its images as a view does [VIEW-2].
  void prefetch(uint64_t hash) const {
    const char* image = image_.data();
    if (image == nullptr || bucket_count_ == 0) return;
    prefetch_line(image + maplet_offset_ + bucket_offset(maplet_home(hash, bucket_count_)));
  }
  // Fetches the records that get() will look at, once what prefetch() asked for is there. The same.
  void prefetch_records(uint64_t hash) const;
  // Where in the image the newest version of a key with this hash mostly lies, if there is one: an
  // offset in a data page, or 0. The same.
  std::size_t likely_offset(uint64_t hash) const;
  // Newest version of the key with a sequence not above `visible`, dead or alive, range tombstones
  // aside; `hash` is hash_key(key). False if there is none. Under an EpochGuard, and *lookup is to
  // be used under it too. Reads the file if the table is paged.
  // kCorruption with file and offset; errors of File::read.
  Result<bool> get(std::string_view key, uint64_t hash, SequenceNumber visible,
                   TableLookup* lookup) const;

  // Marks the version of the key that is in the table, for ranges to pass it, if the table is
  // resident: `deletion` hides it [DEAD-1]. Under an EpochGuard.
  void mark_dead(std::string_view key, uint64_t hash, SequenceNumber deletion) const;
  // As prefetch_records(), of what that will look at.
  void prefetch_to_mark(uint64_t hash) const;
  // Marks the table's own tombstones, if it is resident and has one for every few pages: a leaf is
  // passed as a whole only once all its records are marked. Looks at each record then.
  void mark_tombstones() const;
  // Of the large values that marked records point to, about; 0 if a reader at `visible` may still
  // see some of them.
  uint64_t deleted_value_bytes(SequenceNumber visible) const {
    return dead_marks_.newest() <= visible ? deleted_value_bytes_.load(std::memory_order_relaxed)
                                           : 0;
  }
  // Whether the table has come into memory, or was not there when somebody wanted to mark something
  // in it, since this was last called: deletions that are newer than the table have to be marked.
  bool begin_marking() const {
    return resident() && !dead_marks_.only_tombstones() &&
           lacks_marks_.exchange(false, std::memory_order_relaxed);
  }

  // Through the image, which it keeps, or the page cache. The table must outlive it.
  std::unique_ptr<TableIterator> new_iterator() const;
  // The same for whoever keeps, as a view does [VIEW-2], every image that the table has meanwhile.
  std::unique_ptr<TableIterator> new_iterator_in_view() const;
  // For reading most of the table in order: through the image if there is one, else in pieces of
  // about `buffer_bytes`, past the page cache. The table must outlive it.
  std::unique_ptr<EntryIterator> new_scanner(std::size_t buffer_bytes) const;

  // About how many entries there are in [from, to) (empty `to`: no end): exact within a few pages,
  // else by some of the pages between. Errors of reading those.
  Result<uint64_t> estimate_entries(std::string_view from, std::string_view to) const;
  // Their exact number, from the headers of half of the data pages at most.
  Result<uint64_t> count_entries(std::string_view from, std::string_view to) const;
  // Whether an entry is the head of a collection. Unless knows_heads(), it reads the whole table.
  Result<bool> has_heads() const;
  bool knows_heads() const { return heads_.load(std::memory_order_relaxed) != Heads::kUnknown; }
  // Calls `visit` for up to `count` entries that are spread over [from, to), always the same ones.
  // `weight` is the number of entries that one stands for. Errors of reading and of `visit`.
  using VisitSample = std::function<Status(const EntryView& entry, double weight)>;
  Status sample(std::string_view from, std::string_view to, uint32_t count,
                const VisitSample& visit) const;
  // About how much of the data pages, from 0 to 1, has entries before the key. One seek, with its
  // errors; of a large table on disk its fences mostly do, to within half a page.
  Result<double> share_before(std::string_view key) const;

  bool resident() const { return image_.data() != nullptr; }
  // What the whole table takes in memory, whether it is there or not.
  std::size_t image_bytes() const { return file_->header().image_bytes(); }
  // Reads and checks the whole file, unless resident; takes the memory from the budget whether it
  // is left or not. kCorruption, kOutOfMemory, errors of File::read: the table stays paged.
  Status make_resident();
  // The *outline* is what spares lookups in a paged table most pages of its index: the filter for
  // may_hold(), which a table that was resident has already, and the fences. This reads what is
  // missing of it. kCorruption, kOutOfMemory, errors of File::read: the table does without.
  Status load_outline();
  bool has_outline() const {
    return bucket_count_ == 0 || (filter_.prepared() && file_->kept_fences() != nullptr);
  }
  // What it takes when it is there, about.
  std::size_t outline_bytes() const { return filter_.bytes() + file_->fence_bytes(); }
  const KeyFilter& filter() const { return filter_; }
  const File& file() const { return file_->file(); }
  // Has the system's cache fetch the file, in the background.
  void read_ahead() const {
    file_->file().advise(0, summary_.file_bytes, File::Advice::kNeededSoon);
  }
  // Has the system's cache forget what load_outline() reads for the filter.
  void uncache_maplet() const;
  // To release it, which makes the table paged, or to replace it.
  FileImage& image() { return image_; }
  const FileImage& image() const { return image_; }
  const TableFile& pages() const { return *file_; }

  // Reads every byte of the file, whether resident or not, and checks every checksum and rule.
  // Calls `problem`, if not empty, for each finding with file and offset. Returns the first finding
  // (kCorruption), or the error that kept it from going on.
  Status verify(const std::function<void(std::string)>& problem) const;

 private:
  Table(std::unique_ptr<TableFile> file, const TableSummary& summary, PageCache* cache,
        MemoryBudget* budget, ValueCache* records);

  enum class Heads : unsigned char { kUnknown, kNone, kSome };
  // Of the first entry that is not before some key.
  struct Place {
    uint32_t page;
    uint32_t slot;
    uint32_t count;  // of the page
  };

  Result<std::pair<Place, Place>> find_places(PageReader& reader, std::string_view from,
                                              std::string_view to) const;
  Status make_filter();
  std::unique_ptr<PageReader> new_reader() const;
  bool is_data_offset(std::size_t offset) const {
    return offset >= kPageBytes && offset / kPageBytes <= data_page_count_;
  }
  // Calls `visit(image, offset)` for the records in the hash's first bucket that may be of its key,
  // if the table is resident.
  template <typename Visit>
  void visit_likely(uint64_t hash, const Visit& visit) const;
  void mark_wide(const char* image, std::string_view key, SequenceNumber deletion) const;
  Status wrong_position(uint32_t bucket) const;
  Result<bool> get_resident(const char* image, std::string_view key, uint64_t hash,
                            SequenceNumber visible, TableLookup* lookup) const;
  Result<bool> get_paged(std::string_view key, uint64_t hash, SequenceNumber visible,
                         TableLookup* lookup) const;
  // `number`: the only page that may have the key.
  Result<bool> get_from_page(uint32_t number, std::string_view key, uint64_t hash,
                             SequenceNumber visible, TableLookup* lookup) const;
  Result<bool> get_by_maplet(std::string_view key, uint64_t hash, SequenceNumber visible,
                             TableLookup* lookup) const;
  // In the cache of records, which has what was read from pages again and again.
  bool find_kept(std::string_view key, uint64_t hash, SequenceNumber visible,
                 TableLookup* lookup) const;
  // The newest version of its key in the table, which lies in `page`; offers it to that cache.
  void hand_out(const EntryView& entry, uint64_t hash, ValueCache::Occasion occasion, PagePin page,
                TableLookup* lookup) const;
  // Like get(), by the order of keys.
  Result<bool> search_resident(const char* image, std::string_view key, SequenceNumber visible,
                               TableLookup* lookup) const;
  Result<bool> search_paged(std::string_view key, SequenceNumber visible,
                            TableLookup* lookup) const;

  const std::unique_ptr<TableFile> file_;
  const TableSummary summary_;
  PackedTombstones range_tombstones_;
  MemoryReservation metadata_;  // the bounds in the summary, and the range tombstones
  PageCache* const cache_;
  ValueCache* const records_;  // or null
  MemoryBudget* const budget_;

  mutable DeadMarks dead_marks_;  // a cache, as far as anybody can see
  mutable std::atomic<bool> lacks_marks_{true};
  mutable std::atomic<uint64_t> deleted_value_bytes_{0};
  // Above 0 where lookups in the file have mostly found their keys.
  mutable std::atomic<int> lookup_points_{0};

  // What a lookup needs of the header, beside the image's address.
  KeyFilter filter_;
  FileImage image_;
  const std::size_t maplet_offset_;
  const uint32_t bucket_count_;
  const uint32_t data_page_count_;
  const uint32_t mean_record_bytes_;
  const uint32_t usual_record_bytes_;
  mutable std::atomic<Heads> heads_{Heads::kUnknown};
};

}  // namespace ashlar
