// A table on disk: its header, and pages that have been checked.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "base/memory_budget.h"
#include "base/range_tombstones.h"
#include "env/env.h"
#include "table/format/fences.h"
#include "table/format/leaf_groups.h"
#include "table/format/packed_tombstones.h"
#include "table/format/table_format.h"
#include "table/storage/page_groups.h"

namespace ashlar {

// Threads: any; never changes, but that aids to searches may come.
class TableFile {
 public:
  // Reads the header and, of a compressed table, where the groups lie.
  //   kNotFound     no such file.
  //   kCorruption   names file and offset.
  //   kUnsupported  written by a newer version.
  // Errors of Env::open_file.
  static Result<std::unique_ptr<TableFile>> open(Env& env, const std::string& path,
                                                 MemoryBudget* budget);

  const TableHeader& header() const { return header_; }
  const std::string& path() const { return file_->path(); }
  const File& file() const { return *file_; }

  // Of a compressed table.
  const PageGroups& groups() const { return groups_; }

  // Where a page, or the group that it is stored in, lies in the file.
  uint64_t file_offset(uint32_t page) const;

  // Reads pages [first, first + count) of the image and checks them: [TABLE-2]. They must be all
  // data pages or all index pages. Damage to a compressed group is noticed if it concerns them, or
  // if they are the whole group. kCorruption, or errors of File::read.
  Status load(uint32_t first, uint32_t count, char* to) const;
  // The same of all pages, for whoever keeps them.
  Status load_image(char* to) const;
  // Of a page in memory that was read from here.
  Status check_page(uint32_t page, const char* bytes) const;

  Result<PackedTombstones> load_range_tombstones() const;

  // What makes searches in a table in memory quick.
  struct SearchAids {
    FenceSamples samples;
    std::unique_ptr<const LeafGroups> groups;  // null if there are none
  };
  // Null before prepare_searches().
  const SearchAids* search_aids() const { return search_aids_.load(std::memory_order_acquire); }
  // For searches from now on, unless there is no memory for the aids. `image`: the whole table. One
  // thread at a time.
  void prepare_searches(const char* image);

  // The same for a table that is not in memory. Null before keep_fences().
  const KeptFences* kept_fences() const { return kept_fences_.load(std::memory_order_acquire); }
  // What their pages take.
  std::size_t fence_bytes() const {
    return std::size_t{pages_for(header_.data_page_count, kFencesPerPage)} * kPageBytes;
  }
  // Reads them, unless they are kept, or there are none, or no memory for them. One thread at a
  // time. Errors of load().
  Status keep_fences();

 private:
  explicit TableFile(std::unique_ptr<File> file, MemoryBudget* budget)
      : file_(std::move(file)), groups_(budget), budget_(budget) {}

  Status check_pages(uint32_t first, uint32_t count, const char* bytes) const;

  const std::unique_ptr<File> file_;
  TableHeader header_;
  PageGroups groups_;
  MemoryBudget* const budget_;
  std::unique_ptr<const SearchAids> prepared_aids_;
  std::atomic<const SearchAids*> search_aids_{nullptr};
  std::unique_ptr<const KeptFences> loaded_fences_;
  std::atomic<const KeptFences*> kept_fences_{nullptr};
};

}  // namespace ashlar
