#include "table/values/value_file.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/epoch.h"
#include "base/limits.h"
#include "base/mutants.h"
#include "base/prefetch.h"
#include "base/try.h"
#include "table/cache/cache_miss.h"
#include "table/cache/cached_values.h"
#include "table/format/table_format.h"
#include "table/values/segment_values.h"

namespace ashlar {
namespace {

constexpr std::size_t kCheckedBytes = std::size_t{512} << 10;
// Records that are walked are read in pieces of this size, unless one is longer.
constexpr std::size_t kReadAheadBytes = std::size_t{64} << 10;
constexpr std::size_t kValueBlockBytes = std::size_t{16} << 10;

const char* find_mismatch(const ValueFileHeader& header, const ValueFileSummary& summary) {
  if (header.file_number != summary.file_number) return "is another value file, by its number";
  if (header.file_bytes != summary.file_bytes) return "has another length than it was given";
  if (header.record_count != summary.record_count) return "has another record count than given";
  if (header.compressed() != (summary.kind == ValueFileKind::kCompressed)) {
    return "is stored in another way than was said";
  }
  return nullptr;
}

// What the header page says, if it is that of the summary's file.
Result<ValueFileHeader> check_header(const char* page, const ValueFileSummary& summary,
                                     const std::string& path) {
  if (summary.kind == ValueFileKind::kSegment) {
    ASHLAR_TRY(check_segment_header(page, summary, path).status());
    return ValueFileHeader{.file_number = summary.file_number,
                           .file_bytes = summary.file_bytes,
                           .record_count = summary.record_count,
                           .image_bytes = summary.file_bytes};
  }
  ASHLAR_TRY_ASSIGN(const ValueFileHeader header, decode_value_file_header(page, path));
  const char* mismatch = find_mismatch(header, summary);
  if (mismatch != nullptr) return damaged(path, 0, mismatch);
  return header;
}

// Of the record at `offset`, whose header lies within the image.
bool ends_within(const ValueRecordHeader& record, uint64_t offset, uint64_t image_bytes) {
  return record.key_bytes <= kMaximumStoredKeyBytes && record.value_bytes <= kMaximumValueBytes &&
         uint64_t{record.key_bytes} + record.value_bytes <=
             image_bytes - offset - kValueRecordHeaderBytes;
}

// Checks every record of a whole file in memory.
Status check_image(std::string_view image, const ValueFileSummary& summary,
                   const std::string& path) {
  uint64_t offset = kPageBytes;
  for (uint64_t i = 0; i < summary.record_count; ++i) {
    if (offset + kValueRecordHeaderBytes > image.size() ||
        !ends_within(ValueRecordHeader::decode(image.data() + offset), offset, image.size())) {
      return damaged(path, offset, "a record reaches beyond the file");
    }
    const auto [expected, key_bytes, value_bytes] =
        ValueRecordHeader::decode(image.data() + offset);
    const char* key = image.data() + offset + kValueRecordHeaderBytes;
    const uint32_t checksum = value_record_checksum(summary.file_number, offset, {key, key_bytes},
                                                    {key + key_bytes, value_bytes});
    if (checksum != expected && !ASHLAR_MUTANT("value-checksums-not-checked")) {
      return damaged(path, offset, "record checksum does not match");
    }
    offset = next_value_record(offset, key_bytes, value_bytes);
  }
  return {};
}

}  // namespace

void ValueRecordIterator::seek_first() {
  number_ = 0;
  arrive(kPageBytes);
}

void ValueRecordIterator::next() {
  ++number_;
  arrive(next_value_record(pointer_.offset, key_bytes_, pointer_.length));
}

void ValueRecordIterator::arrive(uint64_t offset) {
  valid_ = false;
  status_ = {};
  if (number_ >= header_.record_count) return;
  status_ = load(offset);
  valid_ = status_.ok();
}

Result<std::string_view> ValueRecordIterator::bytes_at(uint64_t offset, std::size_t bytes) {
  const bool there = offset >= read_from_ && offset + bytes <= read_from_ + read_.size();
  if (!there) {
    read_.resize(
        std::min<uint64_t>(std::max(bytes, kReadAheadBytes), header_.image_bytes - offset));
    read_from_ = offset;
    const Status status = image_.read(offset, read_.data(), read_.size());
    if (!status.ok()) {
      read_.clear();
      return status;
    }
  }
  return std::string_view(read_).substr(offset - read_from_, bytes);
}

Status ValueRecordIterator::check(uint64_t offset) {
  if (offset + kValueRecordHeaderBytes > header_.image_bytes) {
    return damaged(image_.path(), offset, "the file ends before its last record");
  }
  ASHLAR_TRY_ASSIGN(const std::string_view front, bytes_at(offset, kValueRecordHeaderBytes));
  const auto record = ValueRecordHeader::decode(front.data());
  if (!ends_within(record, offset, header_.image_bytes)) {
    return damaged(image_.path(), offset, "a record reaches beyond the file");
  }
  key_bytes_ = record.key_bytes;
  pointer_ = {header_.file_number, offset, record.value_bytes, record.checksum};
  // It covers all that is behind it in the record, as value_record_checksum() has it.
  uint32_t checksum = checksum_seed(header_.file_number, offset);
  const uint64_t end = offset + kValueRecordHeaderBytes + record.key_bytes + record.value_bytes;
  for (uint64_t at = offset + sizeof(checksum); at < end;) {
    ASHLAR_TRY_ASSIGN(const std::string_view piece,
                      bytes_at(at, std::min<uint64_t>(kReadAheadBytes, end - at)));
    checksum = crc32c(piece, checksum);
    at += piece.size();
  }
  if (checksum == pointer_.checksum) return {};
  return damaged(image_.path(), offset, "record checksum does not match");
}

Status ValueRecordIterator::load(uint64_t offset) {
  ASHLAR_TRY(check(offset));
  const std::size_t bytes = key_bytes_ + pointer_.length;
  ASHLAR_TRY_ASSIGN(record_, bytes_at(offset + kValueRecordHeaderBytes, bytes));
  return {};
}

Status ValueRecordIterator::check_all(uint64_t* value_bytes) {
  uint64_t offset = kPageBytes;
  for (uint64_t i = 0; i < header_.record_count; ++i) {
    ASHLAR_TRY(check(offset));
    *value_bytes += pointer_.length;
    offset = next_value_record(offset, key_bytes_, pointer_.length);
  }
  return {};
}

Result<std::shared_ptr<ValueFile>> ValueFile::open(Env& env, const std::string& path,
                                                   const ValueFileSummary& summary,
                                                   MemoryBudget* budget, HugeBuffer image,
                                                   ValueCache* cache) {
  ASHLAR_TRY_ASSIGN(std::unique_ptr<File> file, env.open_file(path, {.one_of_many = true}));
  ASHLAR_TRY_ASSIGN(const uint64_t bytes, file->size());
  if (bytes != summary.file_bytes || bytes < kPageBytes) {
    return damaged(path, bytes,
                   "the file should have " + std::to_string(summary.file_bytes) + " bytes");
  }
  std::array<char, kPageBytes> page;
  ASHLAR_TRY(file->read(0, page.data(), page.size()));
  file->advise(0, bytes, File::Advice::kRandom);
  ASHLAR_TRY_ASSIGN(const ValueFileHeader header, check_header(page.data(), summary, path));
  ASHLAR_TRY_ASSIGN(auto stored, StoredImage::open(std::move(file), header, budget));
  std::shared_ptr<ValueFile> values(new ValueFile(std::move(stored), summary, budget, cache));
  if (image) {
    ASHLAR_CHECK(image.size() >= header.image_bytes &&
                 check_header(image.data(), summary, path).ok());
    values->image_.adopt(std::move(image));
  }
  return values;
}

bool ValueFile::has_place(const ValuePointer& pointer, std::string_view key) const {
  const uint64_t bytes = kValueRecordHeaderBytes + key.size() + pointer.length;
  const bool aligned = is_segment() || pointer.offset % kValueRecordAlignment == 0;
  return pointer.file_number == summary_.file_number && pointer.offset >= kPageBytes && aligned &&
         pointer.length <= kMaximumValueBytes && bytes <= image_bytes() &&
         pointer.offset <= image_bytes() - bytes;
}

Status ValueFile::check_place(const ValuePointer& pointer, std::string_view key) const {
  if (has_place(pointer, key)) return {};
  return damaged(path(), pointer.offset, "a value pointer does not point to a record");
}

std::size_t ValueFile::record_bytes(const ValuePointer& pointer, std::string_view key) const {
  if (!is_segment()) return kValueRecordHeaderBytes + key.size() + pointer.length;
  return std::min<uint64_t>(most_operation_bytes(key, pointer.length),
                            image_bytes() - pointer.offset);
}

FilePart ValueFile::stored_part(const ValuePointer& pointer, std::string_view key) const {
  if (!has_place(pointer, key)) return {};
  return stored_->stored_part(pointer.offset, record_bytes(pointer, key));
}

bool ValueFile::read_ahead_if_uncached(const ValuePointer& pointer, std::string_view key) const {
  if (cache_ != nullptr && has_cached_value(*cache_, pointer, key)) return false;
  const FilePart part = stored_part(pointer, key);
  const bool is_uncached =
      part.from < part.end && file().is_uncached(part.from, part.end - part.from);
  if (is_uncached) read_ahead(part);
  return is_uncached;
}

Result<std::string_view> ValueFile::value_in(std::string_view record, const ValuePointer& pointer,
                                             std::string_view key) const {
  return is_segment() ? value_of_operation(record, pointer, key, path())
                      : value_of_record(record, pointer, key, path());
}

Status ValueFile::read(const ValuePointer& pointer, std::string_view key,
                       std::string* value) const {
  if (resident()) {
    const EpochGuard guard;  // merges have none, and hold no view
    if (const char* image = image_.data(); image != nullptr) {
      ASHLAR_TRY_ASSIGN(const std::string_view found, view_in(image, pointer, key));
      *value = found;
      return {};
    }
  }
  ASHLAR_TRY(check_place(pointer, key));
  ASHLAR_TRY_ASSIGN(const std::string_view found, read_record(pointer, key, value));
  const auto front = static_cast<std::size_t>(found.data() - value->data());
  value->resize(front + found.size());
  value->erase(0, front);
  return {};
}

const std::vector<uint32_t>* ValueFile::blocks_of(const ValuePointer& pointer) const {
  const Locked lock(blocks_mutex_);
  const auto found = blocks_.find(pointer.offset);
  return found == blocks_.end() ? nullptr : &found->second;
}

Status ValueFile::read_part(const ValuePointer& pointer, std::string_view key, uint64_t offset,
                            std::span<char> part) const {
  ASHLAR_CHECK(!is_segment());
  const uint64_t end = std::min<uint64_t>(offset + part.size(), pointer.length);
  if (offset >= end) return {};
  std::string bytes;
  const std::vector<uint32_t>* const checksums = blocks_of(pointer);
  if (checksums == nullptr) {
    ASHLAR_TRY(read(pointer, key, &bytes));
    bytes.copy(part.data(), part.size(), offset);
    std::vector<uint32_t> found;
    for (std::size_t at = 0; at < bytes.size(); at += kValueBlockBytes) {
      found.push_back(crc32c(std::string_view(bytes).substr(at, kValueBlockBytes)));
    }
    const Locked lock(blocks_mutex_);
    blocks_.try_emplace(pointer.offset, std::move(found));
    return {};
  }
  ASHLAR_TRY(check_place(pointer, key));
  const uint64_t value_at = pointer.offset + kValueRecordHeaderBytes + key.size();
  for (uint64_t at = offset; at < end;) {
    const uint64_t block = at / kValueBlockBytes;
    const uint64_t begin = block * kValueBlockBytes;
    bytes.resize(std::min<uint64_t>(kValueBlockBytes, pointer.length - begin));
    ASHLAR_TRY(stored_->read(value_at + begin, bytes.data(), bytes.size()));
    if (block >= checksums->size() || crc32c(bytes) != (*checksums)[block]) {
      return damaged(path(), value_at + begin, "a part of a value has changed since it was read");
    }
    at += bytes.copy(&part[at - offset], end - at, at - begin);
  }
  return {};
}

std::optional<std::string_view> ValueFile::find_cached(const ValuePointer& pointer,
                                                       std::string_view key,
                                                       std::string* memory) const {
  return cache_ != nullptr ? find_cached_value(*cache_, pointer, key, memory) : std::nullopt;
}

bool ValueFile::offer_missed(const ValuePointer& pointer, std::string_view key,
                             std::string_view value, ValueCache::Occasion occasion) const {
  return cache_ != nullptr && offer_value(*cache_, occasion, pointer, key, value);
}

Result<std::string_view> ValueFile::read_record(const ValuePointer& pointer, std::string_view key,
                                                std::string* record) const {
  if (const auto cached = find_cached(pointer, key, record)) return *cached;
  record->resize(record_bytes(pointer, key));
  const CacheMiss miss;
  ASHLAR_TRY(stored_->read(pointer.offset, record->data(), record->size()));
  ASHLAR_TRY_ASSIGN(const std::string_view value, value_in(*record, pointer, key));
  offer_missed(pointer, key, value, miss.occasion());
  return value;
}

Result<std::string_view> ValueFile::read_in_order(const ValuePointer& pointer, std::string_view key,
                                                  ValueWindows* windows, std::string* copy) const {
  ASHLAR_TRY(check_place(pointer, key));
  const std::size_t bytes = record_bytes(pointer, key);
  if (bytes > ValueWindows::kMostBytes) return read_record(pointer, key, copy);
  if (const char* record = windows->find(summary_.file_number, pointer.offset, bytes)) {
    ASHLAR_TRY_ASSIGN(const std::string_view value, value_in({record, bytes}, pointer, key));
    // What came along with another, as it is stored, is not worth a place in the cache; and to ask
    // for one takes as long as decompressing it.
    if (stored_->header().compressed() && windows->is_popular()) offer_missed(pointer, key, value);
    return value;
  }
  if (const auto cached = find_cached(pointer, key, copy)) return *cached;
  ASHLAR_TRY_ASSIGN(const char* record,
                    windows->read(*stored_, summary_, pointer.offset, bytes, budget_));
  ASHLAR_TRY_ASSIGN(const std::string_view value, value_in({record, bytes}, pointer, key));
  windows->set_popular(offer_missed(pointer, key, value));
  return value;
}

void prefetch_value_record(const char* image, const ValuePointer& pointer) {
  constexpr std::size_t kFrontBytes = 64;  // about, with a key
  prefetch_value(reinterpret_cast<uintptr_t>(image) + pointer.offset, kFrontBytes + pointer.length);
}

Result<std::string_view> ValueFile::view(const ValuePointer& pointer, std::string_view key) const {
  const char* image = image_.data();
  if (image == nullptr) return Status::not_found(path() + " is not resident");
  prefetch_value_record(image, pointer);  // all of it, while its front is on its way
  return view_in(image, pointer, key);
}

[[gnu::flatten]] const char* ValueFile::find_in(const char* image, const ValuePointer& pointer,
                                                std::string_view key) const {
  if (!has_place(pointer, key)) return nullptr;
  const std::string_view record(image + pointer.offset, record_bytes(pointer, key));
  return is_segment() ? find_in_operation(record, pointer, key)
                      : find_in_record(record, pointer, key);
}

Result<std::string_view> ValueFile::view_in(const char* image, const ValuePointer& pointer,
                                            std::string_view key) const {
  if (const char* const found = find_in(image, pointer, key))
    return std::string_view(found, pointer.length);
  ASHLAR_TRY(check_place(pointer, key));
  return another_record(path(), pointer);
}

std::unique_ptr<ValueRecordIterator> ValueFile::new_iterator() const {
  return std::make_unique<ValueRecordIterator>(
      *stored_, ValueFileHeader{.file_number = summary_.file_number,
                                .record_count = summary_.record_count,
                                .image_bytes = image_bytes()});
}

Status ValueFile::make_resident() {
  if (resident()) return {};
  ASHLAR_TRY_ASSIGN(HugeBuffer image, HugeBuffer::allocate_image(image_bytes(), budget_));
  const std::string_view bytes(image.data(), image_bytes());
  ASHLAR_TRY(stored_->read_all(image.data()));
  ASHLAR_TRY(is_segment() ? check_segment(bytes, summary_, path())
                          : check_image(bytes, summary_, path()));
  image_.adopt(std::move(image));
  return {};
}

uint32_t ValueFile::add_to_checksum(uint64_t offset, std::string_view bytes,
                                    uint32_t checksum) const {
  const ValueFileHeader& header = stored_->header();
  const uint64_t directory = header.compressed() ? header.directory_offset() : UINT64_MAX;
  while (!bytes.empty()) {
    const uint64_t in_page = offset % kPageBytes;
    const bool is_checksum = offset >= directory && in_page >= kPageContentBytes;
    const uint64_t border = offset < directory ? directory
                            : is_checksum      ? offset - in_page + kPageBytes
                                               : offset - in_page + kPageContentBytes;
    const std::string_view part = bytes.substr(0, border - offset);
    if (!is_checksum) checksum = crc32c(part, checksum);
    offset += part.size();
    bytes.remove_prefix(part.size());
  }
  return checksum;
}

Status ValueFile::check_file_checksum() const {
  ASHLAR_TRY_ASSIGN(HugeBuffer buffer,
                    HugeBuffer::allocate(kCheckedBytes, MemoryUse::kCompaction, budget_));
  const File& file = stored_->file();
  uint32_t checksum = 0;
  for (uint64_t at = kPageBytes; at < summary_.file_bytes;) {
    const std::size_t bytes = std::min<uint64_t>(kCheckedBytes, summary_.file_bytes - at);
    ASHLAR_TRY(file.read(at, buffer.data(), bytes));
    checksum = add_to_checksum(at, {buffer.data(), bytes}, checksum);
    at += bytes;
  }
  ASHLAR_TRY(file.read(0, buffer.data(), kPageBytes));
  if (crc32c({buffer.data(), kPageContentBytes}, checksum) != summary_.file_checksum) {
    return damaged(path(), 0, "the checksum of the whole file does not match");
  }
  return stored_->check_directory();
}

Status ValueFile::check_records() const {
  uint64_t value_bytes = 0;
  ASHLAR_TRY(new_iterator()->check_all(&value_bytes));
  if (value_bytes == summary_.value_bytes) return {};
  return damaged(path(), 0, "the values don't have the length that was given");
}

Status ValueFile::verify(const std::function<void(std::string)>& problem) const {
  Status first;
  const auto check = [&](Status found) -> Status {
    if (!found.is(StatusCode::kCorruption)) return found;
    if (problem) problem(std::string(found.message()));
    if (first.ok()) first = std::move(found);
    return {};
  };
  if (is_segment()) {
    ASHLAR_TRY(check(check_segment(stored_->file(), summary_)));
  } else {
    ASHLAR_TRY(check(check_file_checksum()));
    ASHLAR_TRY(check(check_records()));
  }
  return first;
}

}  // namespace ashlar
