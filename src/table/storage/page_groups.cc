#include "table/storage/page_groups.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>
#include <utility>

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/try.h"
#include "table/format/packed_page.h"
#include "table/format/packed_records.h"

namespace ashlar {
namespace {

// Compressed bytes that are read in one piece, at least a group.
constexpr std::size_t kReadBytes = std::size_t{256} << 10;
constexpr std::size_t kMostPackedBytes = kPagesPerGroup * kMostPackedPageBytes;

uint32_t group_checksum(std::string_view stored, uint64_t file_number, uint32_t group) {
  const uint32_t checksum =
      crc32c(stored.substr(0, 1), checksum_seed(file_number, first_page_of_group(group)));
  return crc32c(stored.substr(kGroupHeaderBytes), checksum);
}

// Their number, in a group's header.
std::size_t packed_bytes(std::string_view stored) {
  return ashlar::load<uint32_t>(stored.data()) >> 8;
}

// Fills [to, to + count pages) with the pages behind the first `skipped` of a stored group, which
// may be damaged in any way, of `bytes` in all; the rest is not decompressed. False if that can't
// be.
bool decompress_pages(std::string_view stored, std::size_t bytes, uint32_t skipped, uint32_t count,
                      char* to) {
  const auto compression = static_cast<unsigned char>(stored[0]);
  if (compression > static_cast<unsigned char>(Compression::kZstd)) return false;
  const std::size_t packed_size = packed_bytes(stored);
  const std::size_t size = packed_size == 0 ? bytes : packed_size;
  if (size > kMostPackedBytes) return false;
  const std::size_t page_bytes = packed_size == 0 ? kPageBytes : kMostPackedPageBytes;
  const std::size_t wanted = std::min(size, (skipped + count) * page_bytes);
  std::array<char, kMostPackedBytes> buffer;
  if (!decompress_front(static_cast<Compression>(compression), stored.substr(kGroupHeaderBytes),
                        buffer.data(), size, wanted)) {
    return false;
  }
  if (packed_size == 0) {
    std::memcpy(to, buffer.data() + skipped * kPageBytes, count * kPageBytes);
    return true;
  }
  std::string_view packed(buffer.data(), wanted);
  for (uint32_t page = 0; page < skipped + count; ++page) {
    char* const wanted_page = page < skipped ? nullptr : to + (page - skipped) * kPageBytes;
    if (!unpack_page(&packed, wanted_page)) return false;
  }
  return true;
}

// Fills the first `wanted` of the `bytes` at `to`, or more, from a stored group of a value file.
// False if that takes all of it, or can't be.
bool decompress_records(std::string_view stored, std::size_t bytes, std::size_t wanted, char* to) {
  // Of all the records in a group, unless their keys are long and unlike.
  constexpr std::size_t kUsualFrontsBytes = 512;
  const std::size_t packed_size = packed_bytes(stored);
  const std::string_view payload = stored.substr(kGroupHeaderBytes);
  if (stored[0] != static_cast<char>(Compression::kLz4) || packed_size > bytes) return false;
  if (packed_size == 0) return false;  // which no checksum vouches for
  std::array<char, kCompressedGroupBytes> packed;
  const std::size_t front = std::min(packed_size, wanted + kUsualFrontsBytes);
  return decompress_front(Compression::kLz4, payload, packed.data(), packed_size, front) &&
         unpack_records({packed.data(), front}, to, bytes) >= wanted;
}

}  // namespace

bool decompress_group(std::string_view stored, char* to, std::size_t bytes) {
  const auto compression = static_cast<unsigned char>(stored[0]);
  if (compression > static_cast<unsigned char>(Compression::kZstd)) return false;
  const std::string_view payload = stored.substr(kGroupHeaderBytes);
  const std::size_t packed_size = packed_bytes(stored);
  if (packed_size == 0)
    return decompress(static_cast<Compression>(compression), payload, to, bytes);
  if (packed_size > kMostPackedBytes) return false;
  std::array<char, kMostPackedBytes> buffer;
  const auto decompress_payload = [&] {
    return decompress(static_cast<Compression>(compression), payload, buffer.data(), packed_size);
  };
  const bool whole = decompress_payload();
  if (!whole) {
    // Whatever the stack held may be pages of another group, which would verify.
    buffer.fill(0);
    (void)decompress_payload();
  }
  std::string_view packed(buffer.data(), packed_size);
  if (are_packed_records(packed)) return unpack_records(packed, to, bytes) == bytes && whole;
  for (std::size_t at = 0; at < bytes; at += kPageBytes) {
    if (!unpack_page(&packed, to + at)) return false;
  }
  return whole && packed.empty();
}

Status PageGroupWriter::append(std::string_view bytes, FileAppender* file) {
  while (!bytes.empty()) {
    const std::string_view part = bytes.substr(0, kCompressedGroupBytes - group_.size());
    group_.append(part);
    bytes.remove_prefix(part.size());
    if (group_.size() == kCompressedGroupBytes) ASHLAR_TRY(write_group(file));
  }
  return {};
}

Status PageGroupWriter::finish(FileAppender* file) {
  ASHLAR_CHECK(group_.size() % kPageBytes == 0);
  if (!group_.empty()) ASHLAR_TRY(write_group(file));
  return file->pad(kPageBytes);
}

Status PageGroupWriter::write_group(FileAppender* file) {
  std::string stored(kGroupHeaderBytes, '\0');
  packed_.clear();
  if (what_ == Holds::kLeaves) {
    for (std::size_t at = 0; at < group_.size(); at += kPageBytes) {
      pack_page(group_.data() + at, &packed_);
    }
  } else if (first_record_ < group_.size()) {
    pack_records(group_, std::exchange(first_record_, SIZE_MAX), &packed_);
  }
  bool is_packed = !packed_.empty() && packed_.size() < group_.size();
  const bool pays = compressor_.append(is_packed ? packed_ : group_, group_.size(), &stored);
  // Of records that lie as they are, a damaged one takes no others with it.
  if (!pays && what_ == Holds::kRecords) is_packed = false;
  if (!pays) stored.append(is_packed ? packed_ : group_);
  store(stored.data(), static_cast<uint32_t>(pays ? compression_ : Compression::kNone) |
                           static_cast<uint32_t>(is_packed ? packed_.size() << 8 : 0));
  const auto number = static_cast<uint32_t>(groups_.size());
  store(stored.data() + 4, group_checksum(stored, file_number_, number));
  groups_.push_back({static_cast<uint32_t>(file->offset()), static_cast<uint32_t>(stored.size())});
  group_.clear();
  return file->append(stored);
}

std::string PageGroupWriter::directory() const {
  std::string bytes;
  for (const GroupPlace& group : groups_) {
    append_fixed(&bytes, group.offset);
    append_fixed(&bytes, group.stored_bytes);
  }
  return bytes;
}

Status PageGroups::load(const File& file, uint64_t file_number, uint32_t page_count,
                        uint64_t directory_offset) {
  file_number_ = file_number;
  page_count_ = page_count;
  const uint32_t count = groups_for(page_count);
  places_.reserve(count);
  memory_.set(count * sizeof(GroupPlace));
  std::array<char, kPageBytes> page;
  uint64_t behind = kPageBytes;
  for (uint32_t group = 0; group < count; ++group) {
    const uint32_t slot = group % kGroupsPerDirectoryPage;
    const uint32_t index = group / kGroupsPerDirectoryPage;
    const uint64_t page_offset = directory_offset + uint64_t{index} * kPageBytes;
    if (slot == 0) {
      ASHLAR_TRY(file.read(page_offset, page.data(), page.size()));
      const uint32_t number = page_count + 1 + index;
      if (!page_is_sealed(page.data(), file_number, number)) {
        return damaged(file.path(), page_offset,
                       "page " + std::to_string(number) + ": checksum does not match");
      }
    }
    const char* at = page.data() + slot * sizeof(uint64_t);
    const GroupPlace found{ashlar::load<uint32_t>(at), ashlar::load<uint32_t>(at + 4)};
    if (found.offset != behind || found.stored_bytes < kGroupHeaderBytes ||
        found.stored_bytes > kGroupHeaderBytes + kCompressedGroupBytes ||
        behind + found.stored_bytes > directory_offset) {
      return damaged(file.path(), page_offset, "the group directory is wrong");
    }
    behind += found.stored_bytes;
    places_.push_back(found);
  }
  return {};
}

Status PageGroups::read(const File& file, uint32_t first, uint32_t count, char* to) const {
  uint32_t group = group_of_page(first);
  const uint32_t end_page = first + count;
  const uint32_t end_group = group_of_page(end_page - 1) + 1;
  std::unique_ptr<char[]> stored;
  std::size_t room = 0;
  while (group < end_group) {
    const uint64_t start = places_[group].offset;
    uint32_t end = group;
    std::size_t bytes = 0;
    do {
      bytes += places_[end++].stored_bytes;
    } while (end < end_group && bytes + places_[end].stored_bytes <= kReadBytes);
    if (bytes > room) {
      stored = std::make_unique_for_overwrite<char[]>(bytes);
      room = bytes;
    }
    ASHLAR_TRY(file.read(start, stored.get(), bytes));
    for (; group < end; ++group) {
      const GroupPlace& place = places_[group];
      const uint32_t from = std::max(first, first_page_of_group(group));
      const uint32_t pages = std::min(end_page, first_page_of_group(group + 1)) - from;
      ASHLAR_TRY(decompress(file, group,
                            {stored.get() + (place.offset - start), place.stored_bytes}, from,
                            pages, to + std::size_t{from - first} * kPageBytes));
    }
  }
  return {};
}

Status PageGroups::read_part(const File& file, uint32_t group, std::size_t skipped,
                             std::size_t bytes, char* to) const {
  const GroupPlace& place = places_[group];
  const std::size_t all = group_bytes(group);
  ASHLAR_CHECK(skipped + bytes <= all);
  const auto memory = std::make_unique_for_overwrite<char[]>(all + place.stored_bytes);
  const std::string_view stored(memory.get() + all, place.stored_bytes);
  ASHLAR_TRY(file.read(place.offset, memory.get() + all, stored.size()));
  ASHLAR_TRY(check(file, group, stored));
  if (!decompress_records(stored, all, skipped + bytes, memory.get()) &&
      !decompress_group(stored, memory.get(), all)) {
    return damaged_group(file, group, " does not decompress");
  }
  std::memcpy(to, memory.get() + skipped, bytes);
  return {};
}

std::size_t PageGroups::group_bytes(uint32_t group) const {
  return std::min(kPagesPerGroup, page_count_ - first_page_of_group(group) + 1) * kPageBytes;
}

Status PageGroups::check(const File& file, uint32_t group, std::string_view stored) const {
  const bool agrees =
      ashlar::load<uint32_t>(stored.data() + 4) == group_checksum(stored, file_number_, group);
  return agrees ? Status() : damaged_group(file, group, ": checksum does not match");
}

Status PageGroups::damaged_group(const File& file, uint32_t group, const char* how) const {
  return damaged(file.path(), places_[group].offset, "group " + std::to_string(group) + how);
}

Status PageGroups::decompress(const File& file, uint32_t group, std::string_view stored,
                              uint32_t first, uint32_t count, char* to) const {
  const uint32_t skipped = first - first_page_of_group(group);
  const std::size_t bytes = group_bytes(group);
  const bool whole = count * kPageBytes == bytes;
  if (whole) ASHLAR_TRY(check(file, group, stored));
  const bool is_done = whole ? decompress_group(stored, to, bytes)
                             : decompress_pages(stored, bytes, skipped, count, to);
  return is_done ? Status() : damaged_group(file, group, " does not decompress");
}

}  // namespace ashlar
