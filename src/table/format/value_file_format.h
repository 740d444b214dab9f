// A value file: large values, each once, with their keys. The whole format is in FORMAT.md.
//
//   page 0   then, each at a multiple of 8
//   +--------+--------+------------+--------------+-----+-------+- - -
//   | header | crc32c | key length | value length | key | value |
//   |        | 4      | 4          | 4            |     |       |
//   +--------+--------+------------+--------------+-----+-------+- - -
//
// Example (file 7, offset 4096, key "k", value "vvvv"):
//   ed 25 9b 3f | 01 00 00 00 | 04 00 00 00 | 6b | 76 76 76 76
//
// [VALUE-1] crc32c covers everything behind it and is seeded by (file number, offset of the
//           record), so that bytes verify only where they were written.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/options.h"
#include "ashlar/result.h"
#include "base/coding.h"
#include "base/limits.h"
#include "base/value_pointer.h"

namespace ashlar {

inline constexpr uint32_t kValueFileMagic = 0xDB01FA1E;
inline constexpr uint32_t kValueFileVersion = 1;
inline constexpr std::size_t kValueRecordHeaderBytes = 12;
inline constexpr std::size_t kValueRecordAlignment = 8;

// Which format the file has: that above, the log's (table/values/segment_values.h), or that above
// with all but the header compressed (table/storage/page_groups.h). What is said of offsets and
// pages is meant of the file as it is once decompressed, its *image*.
enum class ValueFileKind : unsigned char { kRecords = 1, kSegment = 2, kCompressed = 3 };

// What the manifest keeps about a value file.
struct ValueFileSummary {
  uint64_t file_number = 0;
  uint64_t file_bytes = 0;
  uint64_t record_count = 0;
  uint64_t value_bytes = 0;  // of the values alone
  // Of all bytes but the header page's checksum, that page last; of a segment, its header's.
  uint32_t file_checksum = 0;
  ValueFileKind kind = ValueFileKind::kRecords;
  // Records of neighbouring keys lie side by side. False for what a memtable left whose keys came
  // in no order: a segment has them as they came, any other file those of one flush.
  bool in_key_order = true;

  friend bool operator==(const ValueFileSummary&, const ValueFileSummary&) = default;
};

struct ValueFileHeader {
  uint64_t file_number = 0;
  uint64_t file_bytes = 0;
  uint64_t record_count = 0;
  uint64_t image_bytes = 0;  // file_bytes, unless it is compressed
  Compression compression = Compression::kNone;

  bool compressed() const { return compression != Compression::kNone; }
  // Of the image, its header not counted.
  uint32_t page_count() const { return static_cast<uint32_t>(image_bytes / kPageBytes) - 1; }
  // Where a compressed file's directory of groups begins.
  uint64_t directory_offset() const;
};

// Writes the whole page.
void encode_value_file_header(const ValueFileHeader& header, char* page);
// kCorruption with `path`; kUnsupported if written by a newer version.
Result<ValueFileHeader> decode_value_file_header(const char* page, const std::string& path);

// The kValueRecordHeaderBytes in front of a record's key.
struct ValueRecordHeader {
  uint32_t checksum;
  uint32_t key_bytes;
  uint32_t value_bytes;

  static ValueRecordHeader decode(const char* from) {
    return {load<uint32_t>(from), load<uint32_t>(from + 4), load<uint32_t>(from + 8)};
  }
  void encode(char* to) const {
    store(to, checksum);
    store(to + 4, key_bytes);
    store(to + 8, value_bytes);
  }
};

// Checksum of the record at `offset`, from its lengths on.
uint32_t value_record_checksum(uint64_t file_number, uint64_t offset, std::string_view key,
                               std::string_view value);

// Where the value begins that `pointer`, which was stored for `key`, leads to; `record` begins at
// its offset and is as long as it says, or longer. Null if the record's front, its checksum among
// it, is not that value's.
inline const char* find_in_record(std::string_view record, const ValuePointer& pointer,
                                  std::string_view key) {
  const std::size_t front = kValueRecordHeaderBytes + key.size();
  if (record.size() < front + pointer.length) return nullptr;
  const char* const at = record.data();
  const auto header = ValueRecordHeader::decode(at);
  const bool is_it = header.checksum == pointer.checksum && header.key_bytes == key.size() &&
                     header.value_bytes == pointer.length &&
                     std::string_view(at + kValueRecordHeaderBytes, key.size()) == key;
  return is_it ? at + front : nullptr;
}

// That value, if its bytes match the checksum, too. kCorruption with `path` and offset.
Result<std::string_view> value_of_record(std::string_view record, const ValuePointer& pointer,
                                         std::string_view key, const std::string& path);

// The kCorruption of a pointer at whose offset lies something else.
Status another_record(const std::string& path, const ValuePointer& pointer);

// Where the record behind this one begins.
inline constexpr uint64_t next_value_record(uint64_t offset, uint64_t key_bytes,
                                            uint64_t value_bytes) {
  const uint64_t end = offset + kValueRecordHeaderBytes + key_bytes + value_bytes;
  return (end + kValueRecordAlignment - 1) / kValueRecordAlignment * kValueRecordAlignment;
}

}  // namespace ashlar
