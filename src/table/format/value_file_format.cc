#include "table/format/value_file_format.h"

#include <array>
#include <cstring>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/mutants.h"
#include "table/format/table_format.h"

namespace ashlar {
namespace {

// More than a file with one value of the greatest length takes.
constexpr uint64_t kMostImageBytes = 2 * kMaximumValueBytes;

uint32_t directory_pages(const ValueFileHeader& header) {
  return pages_for(groups_for(header.page_count()), kGroupsPerDirectoryPage);
}

}  // namespace

void encode_value_file_header(const ValueFileHeader& header, char* page) {
  std::memset(page, 0, kPageBytes);
  store(page, kValueFileMagic);
  store(page + 4, kValueFileVersion);
  store(page + 8, header.file_number);
  store(page + 16, header.file_bytes);
  store(page + 24, header.record_count);
  if (header.compressed()) {
    store(page + 32, header.image_bytes);
    store(page + 40, static_cast<uint32_t>(header.compression));
  }
  seal_page(page, header.file_number, 0);
}

Result<ValueFileHeader> decode_value_file_header(const char* page, const std::string& path) {
  if (load<uint32_t>(page) != kValueFileMagic) return damaged(path, 0, "is not a value file");
  ValueFileHeader header;
  header.file_number = load<uint64_t>(page + 8);
  if (!page_is_sealed(page, header.file_number, 0)) {
    return damaged(path, 0, "header checksum does not match");
  }
  if (load<uint32_t>(page + 4) != kValueFileVersion) {
    return Status::unsupported(path + ": value file version " +
                               std::to_string(load<uint32_t>(page + 4)) + " is not known");
  }
  header.file_bytes = load<uint64_t>(page + 16);
  header.record_count = load<uint64_t>(page + 24);
  header.image_bytes = header.file_bytes;
  const auto compression = load<uint32_t>(page + 40);
  if (compression == 0) {
    if (header.file_bytes <= kMostImageBytes) return header;
    return damaged(path, 16, "the header says more than a value file can hold");
  }
  header.compression = static_cast<Compression>(compression);
  header.image_bytes = load<uint64_t>(page + 32);
  const bool sound = compression <= static_cast<uint32_t>(Compression::kZstd) &&
                     header.image_bytes >= kPageBytes && header.image_bytes % kPageBytes == 0 &&
                     header.image_bytes <= kMostImageBytes && header.file_bytes % kPageBytes == 0 &&
                     header.file_bytes / kPageBytes > directory_pages(header);
  if (!sound) return damaged(path, 32, "the header says what can't be of a compressed file");
  return header;
}

uint64_t ValueFileHeader::directory_offset() const {
  return file_bytes - uint64_t{directory_pages(*this)} * kPageBytes;
}

uint32_t value_record_checksum(uint64_t file_number, uint64_t offset, std::string_view key,
                               std::string_view value) {
  std::array<char, 8> lengths;
  store(lengths.data(), static_cast<uint32_t>(key.size()));
  store(lengths.data() + 4, static_cast<uint32_t>(value.size()));
  uint32_t checksum = crc32c({lengths.data(), lengths.size()}, checksum_seed(file_number, offset));
  checksum = crc32c(key, checksum);
  return crc32c(value, checksum);
}

Result<std::string_view> value_of_record(std::string_view record, const ValuePointer& pointer,
                                         std::string_view key, const std::string& path) {
  const char* const found = find_in_record(record, pointer, key);
  if (found == nullptr) return another_record(path, pointer);
  const std::string_view value(found, pointer.length);
  if (value_record_checksum(pointer.file_number, pointer.offset, key, value) != pointer.checksum &&
      !ASHLAR_MUTANT("value-checksums-not-checked")) {
    return damaged(path, pointer.offset, "record checksum does not match");
  }
  return value;
}

Status another_record(const std::string& path, const ValuePointer& pointer) {
  return damaged(path, pointer.offset, "the record is not the one that was pointed to");
}

}  // namespace ashlar
