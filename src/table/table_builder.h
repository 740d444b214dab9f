// Writing a table, from its entries in order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ashlar/options.h"
#include "ashlar/result.h"
#include "base/entry.h"
#include "base/huge_buffer.h"
#include "base/range_tombstones.h"
#include "env/env.h"
#include "table/format/leaf_writer.h"
#include "table/format/maplet.h"
#include "table/format/memory_reservation.h"
#include "table/format/packed_tombstones.h"
#include "table/format/table_summary.h"
#include "table/storage/file_appender.h"
#include "table/storage/page_groups.h"

namespace ashlar {

struct TableBuilderOptions {
  uint64_t file_number = 0;
  Compression compression = Compression::kNone;
  // Also keep the uncompressed table in memory, for take_image().
  bool keep_image = false;
  PageSize image_pages = PageSize::kHuge;
  MemoryBudget* budget = nullptr;
  // Of data pages, for the image: more costs copying it, less costs budget meanwhile.
  std::size_t expected_bytes = kMaximumTableBytes;
};

// Streams a table to its file. An object that ends before finish() succeeded removes the file.
//
// Threads: one at a time.
class TableBuilder {
 public:
  // The file must not exist. Errors of Env::open_file, kOutOfMemory.
  static Result<std::unique_ptr<TableBuilder>> create(Env& env, const std::string& path,
                                                      const TableBuilderOptions& options);

  // Adds an entry, which must be behind the last one. Its value may take up to about 1 MB.
  //   kTooLarge    the record, or the table with it, would be too big; nothing was changed.
  //   kCorruption  it is not behind the last one [ORDER-1], or no entry that a table may have: what
  //                it comes from is damaged; nothing was changed.
  // Errors of File::write end the builder: every later call gives them again.
  Status add(const EntryView& entry);
  // Any time before finish(), in any order. kCorruption if its sequence is too high.
  Status add_range_tombstone(const RangeTombstoneView& tombstone);

  // Neither an entry nor a range tombstone was added.
  bool empty() const { return summarizer_.empty(); }
  // Of data pages, uncompressed, so far.
  uint64_t data_bytes() const { return uint64_t{data_pages()} * kPageBytes; }
  // No further entry is sure to fit. One with a key and value below their limits for tables always
  // fits otherwise.
  bool is_full() const { return data_pages() + kUsualMaximumSpan > kMaximumDataPages; }
  // Of the entries; empty if there is none.
  std::string_view last_key() const { return summarizer_.last_key(); }

  // Not to be called when empty(). On return everything is on stable storage except the file's name
  // in its folder. Afterwards only take_image() may be called.
  Result<TableSummary> finish();
  // The same, but that the table is on stable storage only when (*file)->sync() has returned.
  Result<TableSummary> finish_unsynced(std::unique_ptr<FileAppender>* file);
  // The whole uncompressed table, as it would be read from the file; empty without keep_image.
  HugeBuffer take_image();

 private:
  // Pages of a leaf with the longest key and the longest value that does not go to a value file.
  static constexpr auto kUsualMaximumSpan = static_cast<uint32_t>(
      wide_span(kMaximumStoredKeyBytes + kLargeValueBytes + kMaximumRecordFrontBytes));

  // The first key of the leaf on a page, as far as fences may need it: what it shares with the
  // table's first key, and the eight bytes behind.
  struct FenceSource {
    uint64_t tail;
    uint32_t shared;
  };

  explicit TableBuilder(const TableBuilderOptions& options);

  uint32_t data_pages() const { return next_page_ - 1 + leaf_.span(); }
  // How many bytes the table's first key and this one begin with, kMaximumTablePrefixBytes at most.
  uint32_t shared_with_first(std::string_view key) const;
  // Writes leaf_, which has refused the entry, and begins the next one with that.
  Status begin_next_leaf(const EntryView& entry, uint64_t hash, bool newest);
  void count_memory();
  Status write_leaf();
  Status write_data_page(char* page);
  // Seals an index page, writes it as it is, and counts it.
  Status write_index_page(char* page);
  // Writes `bytes` as consecutive index pages, `page_content` bytes in each.
  Status write_index_stream(std::string_view bytes, std::size_t page_content);
  Status write_group_directory();
  Status write_fences();
  Status write_maplet();
  Status write_range_tombstones();
  uint64_t fence(const FenceSource& source) const;

  const TableBuilderOptions options_;
  std::unique_ptr<FileAppender> file_;
  std::optional<GrowingImage> image_;  // file_ has it meanwhile, unless that is compressed
  PageGroupWriter groups_;             // of a compressed table
  MapletBuilder maplet_;
  LeafWriter leaf_;
  MemoryReservation memory_;  // of fences_, groups_ and range_tombstones_

  TableSummarizer summarizer_;
  TableHeader header_;
  PackedTombstones range_tombstones_;
  std::vector<FenceSource> fences_;
  std::string first_key_;  // once a leaf is written
  SequenceNumber last_sequence_ = 0;
  uint32_t next_page_ = 1;
  std::string pages_;                       // scratch
  std::vector<LeafWriter::Placed> placed_;  // scratch
  Status status_;
};

}  // namespace ashlar
