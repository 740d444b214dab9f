// Writing a table or value file once, from page 1 to its end, and the header at last.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "ashlar/result.h"
#include "base/huge_buffer.h"
#include "base/limits.h"
#include "env/env.h"
#include "table/storage/growing_image.h"

namespace ashlar {

// Collects bytes into pieces for a file opened past the page cache, and their checksum. A piece is
// written while the next is collected. Removes the file, as well as it can, if it ends before
// sync() succeeded.
//
// A file that stays in memory as it is on the disk is written from its image. Then any number of
// pieces may wait for a device that is busy, and whoever appends does not
// (docs/internals/OPTIMIZATIONS.md).
//
// Threads: one at a time.
class FileAppender {
 public:
  // How large the pieces are; without an image two of them are taken from the budget, which may be
  // null. Large ones, where memory allows for them, spare handing over from thread to thread, and
  // devices take them faster: 250 us for 256 KiB on one that took 420 for 1 MiB.
  static std::size_t piece_bytes(const MemoryBudget* budget);

  // The file must not exist. The first byte appended lies at offset kPageBytes. `image`: a new one,
  // which gets all that the file does.
  static Result<std::unique_ptr<FileAppender>> create(Env& env, const std::string& path,
                                                      MemoryBudget* budget,
                                                      std::optional<GrowingImage> image = {});
  ~FileAppender();
  FileAppender(const FileAppender&) = delete;
  FileAppender& operator=(const FileAppender&) = delete;

  // An error may be that of an earlier call; after one every later call gives it again.
  Status append(std::string_view bytes);
  // The same for a sealed page, of whose own checksum the file's takes no notice: a CRC of bytes
  // that end in their CRC says nothing about them.
  Status append_page(std::string_view page);
  // Zeros up to the next multiple of `unit`.
  Status pad(std::size_t unit);
  // Where the next byte will lie.
  uint64_t offset() const { return written_ + buffered_; }
  // Writes what is left, whose length must be padded to kPageBytes, then the header page; nothing
  // can be appended behind that. *checksum: of all bytes but pages' checksums, in file order, the
  // header page last.
  Status finish(std::string_view header_page, uint32_t* checksum);
  // Behind finish(): returns when all is on stable storage, as it begins to be meanwhile.
  Status sync();
  // Behind finish(): what create() was given, with the whole file in it.
  std::optional<GrowingImage> take_image() { return std::exchange(image_, {}); }

 private:
  FileAppender(Env& env, std::string path, std::unique_ptr<File> file, std::size_t piece_bytes)
      : env_(env), path_(std::move(path)), piece_bytes_(piece_bytes), file_(std::move(file)) {}
  Status buffer(std::string_view bytes);
  Status add_to_piece(std::string_view bytes);
  Status write_piece();
  // The one that is being filled.
  char* piece() {
    return image_ ? image_->data() + written_ : pieces_.data() + (second_ ? piece_bytes_ : 0);
  }

  Env& env_;
  const std::string path_;
  // One or the other; they must outlive what the file has begun to write.
  std::optional<GrowingImage> image_;
  HugeBuffer pieces_;  // two
  const std::size_t piece_bytes_;
  std::unique_ptr<File> file_;
  bool second_ = false;  // whether that is the one being filled
  std::size_t buffered_ = 0;
  uint64_t written_ = kPageBytes;
  uint32_t checksum_ = 0;
  Status status_;
  bool finished_ = false;
  bool synced_ = false;
};

}  // namespace ashlar
