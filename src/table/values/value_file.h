// A finished value file, in memory as a whole (*resident*) or read value by value.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "base/huge_buffer.h"
#include "base/mutex.h"
#include "base/value_pointer.h"
#include "env/env.h"
#include "table/cache/value_cache.h"
#include "table/format/value_file_format.h"
#include "table/storage/file_image.h"
#include "table/storage/stored_image.h"
#include "table/values/value_file_builder.h"
#include "table/values/value_windows.h"

namespace ashlar {

// Walks the records of a value file in the order of their offsets, reading some ahead, and checks
// each. Not positioned at first.
//
// Threads: one at a time.
class ValueRecordIterator {
 public:
  // `image` must outlive the iterator, and have the first `image_bytes` that the header speaks of.
  ValueRecordIterator(const StoredImage& image, const ValueFileHeader& header)
      : image_(image), header_(header) {}

  bool valid() const { return valid_; }
  std::string_view key() const { return record_.substr(0, key_bytes_); }
  std::string_view value() const { return record_.substr(key_bytes_); }
  const ValuePointer& pointer() const { return pointer_; }
  void seek_first();
  void next();
  // Why the iterator became invalid, if not by reaching the end.
  const Status& status() const { return status_; }
  // Checks every record, of which a piece at a time is in memory, and adds up the lengths of their
  // values. To be asked of a new iterator, and nothing else afterwards.
  Status check_all(uint64_t* value_bytes);

 private:
  // Sees to it that so many bytes from `offset` on are in memory, and returns them; fewer where the
  // image ends.
  Result<std::string_view> bytes_at(uint64_t offset, std::size_t bytes);
  // The record's front becomes the iterator's, and its checksum is compared, piece by piece.
  Status check(uint64_t offset);
  Status load(uint64_t offset);
  void arrive(uint64_t offset);

  const StoredImage& image_;
  const ValueFileHeader header_;
  bool valid_ = false;
  uint64_t number_ = 0;  // of the record, from 0
  std::size_t key_bytes_ = 0;
  std::string_view record_;  // key and value
  std::string read_;         // of the image, from read_from_ on
  uint64_t read_from_ = 0;
  ValuePointer pointer_;
  Status status_;
};

// Brings the record in a value file's image that the pointer leads to closer, as far as it takes;
// harmless whatever the pointer says.
void prefetch_value_record(const char* image, const ValuePointer& pointer);

// Ownership: shared by the versions that name it. The budget must outlive it.
// Threads:   any.
// Invariant: a value is given out only if its record's checksum was verified, at loading (image or
//            cache) or at this reading, and its record's key is the caller's.
class ValueFile {
 public:
  // Opens the file and checks its header against `summary`. `image` may be empty; otherwise it is
  // what ValueFileBuilder::take_image() gave for this file, or, of a segment, holds at least the
  // header and every operation that is pointed to. `cache` may be null, and must outlive the file
  // otherwise; records that are read one by one are looked for there.
  //   kCorruption   names the file: damaged, cut off, or another file than the summary's.
  //   kUnsupported  written by a newer version.
  // Errors of Env::open_file.
  static Result<std::shared_ptr<ValueFile>> open(Env& env, const std::string& path,
                                                 const ValueFileSummary& summary,
                                                 MemoryBudget* budget, HugeBuffer image = {},
                                                 ValueCache* cache = nullptr);
  ValueFile(const ValueFile&) = delete;
  ValueFile& operator=(const ValueFile&) = delete;

  const std::string& path() const { return stored_->path(); }
  const File& file() const { return stored_->file(); }
  const ValueFileSummary& summary() const { return summary_; }

  // Replaces *value by what `pointer`, which was stored for `key`, points to. kCorruption with file
  // and offset; errors of File::read.
  Status read(const ValuePointer& pointer, std::string_view key, std::string* value) const;
  // Copies the value's bytes from `offset` on into `part`, as far as it has any. Not of a segment.
  // The first call reads all of it, and remembers a checksum for each block of 16 KiB; later calls
  // read only their blocks.
  Status read_part(const ValuePointer& pointer, std::string_view key, uint64_t offset,
                   std::span<char> part) const;
  // Whether read_part() would do that for this value.
  bool knows_blocks(const ValuePointer& pointer) const { return blocks_of(pointer) != nullptr; }
  // As read(), for whoever asks for many, in the order of their keys: in `windows`, which are his,
  // or in *copy, until the next call.
  Result<std::string_view> read_in_order(const ValuePointer& pointer, std::string_view key,
                                         ValueWindows* windows, std::string* copy) const;
  // The same without a copy: valid under the caller's EpochGuard.
  //   kNotFound  the file is not resident: use read().
  Result<std::string_view> view(const ValuePointer& pointer, std::string_view key) const;
  // Brings that value closer; false if the file is not resident. The same.
  bool prefetch(const ValuePointer& pointer) const {
    const char* const image = image_.data();
    if (image != nullptr) prefetch_value_record(image, pointer);
    return image != nullptr;
  }
  // As view(), in an image that the caller has pinned, as long as that is.
  Result<std::string_view> view_in(const char* image, const ValuePointer& pointer,
                                   std::string_view key) const;
  // Where that value begins, of pointer.length bytes; null where view_in() fails.
  const char* find_in(const char* image, const ValuePointer& pointer, std::string_view key) const;
  // What read() reads of the file for that value; nothing where no record can lie.
  FilePart stored_part(const ValuePointer& pointer, std::string_view key) const;
  // Has the system's cache begin to fetch it, and does not wait for that.
  void read_ahead(FilePart part) const {
    file().advise(part.from, part.end - part.from, File::Advice::kNeededSoon);
  }
  // The same for a value that neither that cache nor the one of values has; false for any other.
  bool read_ahead_if_uncached(const ValuePointer& pointer, std::string_view key) const;
  // Of a file of records, compressed or not; not of a segment.
  std::unique_ptr<ValueRecordIterator> new_iterator() const;

  bool resident() const { return image_.data() != nullptr; }
  std::size_t image_bytes() const { return stored_->size(); }
  // As of Table.
  Status make_resident();
  void read_ahead() const { read_ahead({0, summary_.file_bytes}); }
  FileImage& image() { return image_; }

  // The checksum of the whole file as far as `offset`, once `bytes`, which lie there, are added to
  // it: of pages that end in their own it takes no notice.
  uint32_t add_to_checksum(uint64_t offset, std::string_view bytes, uint32_t checksum) const;

  // Reads every byte and checks every checksum and rule, as of Table.
  Status verify(const std::function<void(std::string)>& problem) const;

 private:
  ValueFile(std::unique_ptr<StoredImage> stored, const ValueFileSummary& summary,
            MemoryBudget* budget, ValueCache* cache)
      : stored_(std::move(stored)), summary_(summary), budget_(budget), cache_(cache) {}

  bool is_segment() const { return summary_.kind == ValueFileKind::kSegment; }
  // Whether a record of that key can lie there; and the same as a kCorruption.
  bool has_place(const ValuePointer& pointer, std::string_view key) const;
  Status check_place(const ValuePointer& pointer, std::string_view key) const;
  // How much from the pointer's offset on is needed, at most, for the record there.
  std::size_t record_bytes(const ValuePointer& pointer, std::string_view key) const;
  // The value in `record`, which is that much; it is what is pointed to, and the checksum matches.
  Result<std::string_view> value_in(std::string_view record, const ValuePointer& pointer,
                                    std::string_view key) const;
  // The value, in *memory, if it is cached.
  std::optional<std::string_view> find_cached(const ValuePointer& pointer, std::string_view key,
                                              std::string* memory) const;
  // Offers the cache a value that was read from the file; whether it is worth keeping. A range's is
  // never kBypassed: on probation without its neighbours it would save no read.
  bool offer_missed(const ValuePointer& pointer, std::string_view key, std::string_view value,
                    ValueCache::Occasion occasion = ValueCache::Occasion::kMissed) const;
  // Fills *record from the cache or the file, and returns the value in it.
  Result<std::string_view> read_record(const ValuePointer& pointer, std::string_view key,
                                       std::string* record) const;
  // Null if they are not known yet. Valid as long as the file.
  const std::vector<uint32_t>* blocks_of(const ValuePointer& pointer) const;
  Status check_file_checksum() const;
  Status check_records() const;

  const std::unique_ptr<StoredImage> stored_;
  const ValueFileSummary summary_;
  MemoryBudget* const budget_;
  ValueCache* const cache_;
  FileImage image_;
  mutable Mutex blocks_mutex_;
  // By the record's offset: the checksums of its value's blocks.
  mutable std::map<uint64_t, std::vector<uint32_t>> blocks_ ASHLAR_GUARDED_BY(blocks_mutex_);
};

}  // namespace ashlar
