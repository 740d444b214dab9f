// Writing a value file.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "base/huge_buffer.h"
#include "base/value_pointer.h"
#include "env/env.h"
#include "table/format/value_file_format.h"
#include "table/storage/file_appender.h"
#include "table/storage/page_groups.h"

namespace ashlar {

// Streams values to their file, in any order of keys. An object that ends before finish() succeeded
// removes the file.
//
// Threads: one at a time.
class ValueFileBuilder {
 public:
  // The file must not exist. With `keep_image` its image is also kept in memory, for take_image();
  // of a budget of 1 GiB or more, kMaximumValueFileBytes are reserved until then.
  // Errors of Env::open_file, kOutOfMemory.
  static Result<std::unique_ptr<ValueFileBuilder>> create(
      Env& env, const std::string& path, uint64_t file_number, bool keep_image,
      MemoryBudget* budget, Compression compression = Compression::kNone);

  // Writes the value through in pieces. Errors of File::write end the builder: every later call
  // gives them again.
  Result<ValuePointer> add(std::string_view key, std::string_view value);
  bool empty() const { return summary_.record_count == 0; }
  // Of the file, not compressed, if finish() were called now.
  uint64_t image_bytes() const;

  // On return everything is on stable storage except the file's name in its folder. Afterwards only
  // take_image() may be called.
  Result<ValueFileSummary> finish();
  // The same, but that the file is on stable storage only when (*file)->sync() has returned.
  Result<ValueFileSummary> finish_unsynced(std::unique_ptr<FileAppender>* file);
  // The whole image, in quick pages, or small ones, as most values come from flushes; empty without
  // keep_image.
  HugeBuffer take_image();

 private:
  ValueFileBuilder(uint64_t file_number, Compression compression);
  Status append(std::string_view bytes);
  Status pad(std::size_t unit);
  Status write_groups_end();

  const Compression compression_;
  std::unique_ptr<FileAppender> file_;
  PageGroupWriter groups_;             // of a compressed file
  uint64_t position_ = kPageBytes;     // in the image
  std::optional<GrowingImage> image_;  // file_ has it meanwhile, unless that is compressed
  ValueFileSummary summary_;
  Status status_;
};

}  // namespace ashlar
