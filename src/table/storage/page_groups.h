// Pages of a table or value file that are stored compressed, four together. The whole format is in
// docs/internals/FORMAT.md, "Table".
//
//   page 0   pages 1 to 4   pages 5 to 8          then, at the next multiple of 4096
//   +--------+--------------+--------------+- - -+-----------+
//   | header | group        | group        |     | directory |
//   +--------+--------------+--------------+- - -+-----------+
//
//   group      0            1   4        8
//              +------------+---+--------+- - -
//              | compressor | n | crc32c | payload
//              +------------+---+--------+- - -
//   n          0; or its bytes, if the payload was packed (table/format/packed_page.h,
//              table/format/packed_records.h)
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "env/env.h"
#include "table/format/compression.h"
#include "table/format/memory_reservation.h"
#include "table/format/table_format.h"
#include "table/storage/file_appender.h"

namespace ashlar {

// Where a group lies in its file, its own header included.
struct GroupPlace {
  uint32_t offset = 0;
  uint32_t stored_bytes = 0;
};

inline constexpr uint32_t group_of_page(uint32_t page) {
  return (page - 1) / kPagesPerGroup;
}
inline constexpr uint32_t first_page_of_group(uint32_t group) {
  return group * kPagesPerGroup + 1;
}

// Fills [to, to + bytes), whole pages, from a stored group, which may be damaged in any way; its
// checksum is not looked at. False if it does not decompress to that; some pages may be right then.
bool decompress_group(std::string_view stored, char* to, std::size_t bytes);

// Compresses pages as they come, and writes each group when it is full.
//
// Threads: one at a time.
class PageGroupWriter {
 public:
  enum class Holds : unsigned char { kLeaves, kRecords };  // leaves come sound and sealed

  PageGroupWriter(Compression compression, uint64_t file_number, Holds what)
      : compression_(compression),
        file_number_(file_number),
        what_(what),
        compressor_(compression) {}

  // `bytes` go on where the last ones ended. Errors of FileAppender::append.
  Status append(std::string_view bytes, FileAppender* file);
  // Of a value file: the next bytes are the first of a record.
  void begin_record() { first_record_ = std::min(first_record_, group_.size()); }
  // Behind the last page, which must be whole: writes what is left, and zeros up to where the
  // directory begins. Errors as for append().
  Status finish(FileAppender* file);
  // What the directory's pages hold, kGroupsPerDirectoryPage groups each.
  std::string directory() const;
  std::size_t memory_bytes() const { return groups_.capacity() * sizeof(GroupPlace); }

 private:
  Status write_group(FileAppender* file);

  const Compression compression_;
  const uint64_t file_number_;
  const Holds what_;
  Compressor compressor_;
  std::vector<GroupPlace> groups_;
  std::string group_;                    // waits to be compressed
  std::string packed_;                   // scratch
  std::size_t first_record_ = SIZE_MAX;  // where one begins in group_, if any does
};

// Reads groups by their directory.
//
// Threads: any, once load() succeeded.
class PageGroups {
 public:
  explicit PageGroups(MemoryBudget* budget) : memory_(MemoryUse::kTable, budget) {}

  // Reads the directory of `page_count` pages, which lies at `directory_offset`. kCorruption with
  // file and offset; errors of File::read.
  Status load(const File& file, uint64_t file_number, uint32_t page_count,
              uint64_t directory_offset);

  const std::vector<GroupPlace>& places() const { return places_; }
  uint64_t offset_of(uint32_t page) const { return places_[group_of_page(page)].offset; }

  // Fills [to, to + count pages) with the pages from `first` on. The checksums of groups that are
  // read as a whole agree then. Of a group that isn't, no more is decompressed than it takes, and
  // only the pages' own checksums, which the caller has to look at, tell whether they are right.
  // Errors as for load().
  Status read(const File& file, uint32_t first, uint32_t count, char* to) const;
  // Of a value file: fills [to, to + bytes) with what a group has behind its first `skipped` bytes,
  // and decompresses little of what is behind that. The group's checksum agrees then. The same
  // errors.
  Status read_part(const File& file, uint32_t group, std::size_t skipped, std::size_t bytes,
                   char* to) const;

 private:
  std::size_t group_bytes(uint32_t group) const;
  Status check(const File& file, uint32_t group, std::string_view stored) const;
  Status damaged_group(const File& file, uint32_t group, const char* how) const;
  // Pages [first, first + count), of this group.
  Status decompress(const File& file, uint32_t group, std::string_view stored, uint32_t first,
                    uint32_t count, char* to) const;

  uint64_t file_number_ = 0;
  uint32_t page_count_ = 0;
  std::vector<GroupPlace> places_;
  MemoryReservation memory_;  // of places_
};

}  // namespace ashlar
