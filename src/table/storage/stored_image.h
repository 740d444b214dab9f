// The image of a value file, read from disk piece by piece, however it is stored there.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "ashlar/result.h"
#include "env/env.h"
#include "table/format/value_file_format.h"
#include "table/storage/page_groups.h"

namespace ashlar {

// Bytes [from, end) of a file.
struct FilePart {
  uint64_t from = 0;
  uint64_t end = 0;
};

// Threads: any.
class StoredImage {
 public:
  // Reads where the groups of a compressed file lie; of any other, nothing. `header` is what its
  // first page has. Errors of PageGroups::load.
  static Result<std::unique_ptr<StoredImage>> open(std::unique_ptr<File> file,
                                                   const ValueFileHeader& header,
                                                   MemoryBudget* budget);

  const File& file() const { return *file_; }
  const std::string& path() const { return file_->path(); }
  const ValueFileHeader& header() const { return header_; }
  uint64_t size() const { return header_.image_bytes; }

  // Reads the directory of a compressed file again: kCorruption if it is damaged by now.
  Status check_directory() const;

  // Fills [to, to + bytes) from `offset` on; the range must end by size(). Of a compressed file,
  // reads and checks each group that it touches, whole. kCorruption with file and offset; errors of
  // File::read.
  Status read(uint64_t offset, char* to, std::size_t bytes) const;
  // The same of all size() bytes, for whoever keeps them.
  Status read_all(char* to) const;
  // What read() reads of the file for these bytes: one at least, and none of the header's page.
  FilePart stored_part(uint64_t offset, std::size_t bytes) const;

 private:
  StoredImage(std::unique_ptr<File> file, const ValueFileHeader& header, MemoryBudget* budget)
      : file_(std::move(file)), header_(header), groups_(budget) {}
  Status read_groups(uint64_t offset, char* to, std::size_t bytes) const;

  const std::unique_ptr<File> file_;
  const ValueFileHeader header_;
  PageGroups groups_;
};

}  // namespace ashlar
