#include "table/values/value_file_builder.h"

#include <array>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/limits.h"
#include "base/try.h"
#include "table/format/table_format.h"

namespace ashlar {
namespace {

constexpr std::size_t kFirstImageBytes = std::size_t{1} << 20;
// Of this much, a whole file may be reserved ahead: nobody misses it meanwhile.
constexpr std::size_t kRoomyBudget = std::size_t{1} << 30;

constexpr uint64_t round_up(uint64_t bytes, uint64_t unit) {
  return (bytes + unit - 1) / unit * unit;
}

}  // namespace

Result<std::unique_ptr<ValueFileBuilder>> ValueFileBuilder::create(
    Env& env, const std::string& path, uint64_t file_number, bool keep_image, MemoryBudget* budget,
    Compression compression) {
  std::unique_ptr<ValueFileBuilder> builder(new ValueFileBuilder(file_number, compression));
  if (keep_image) {
    const bool roomy = budget != nullptr && budget->total() >= kRoomyBudget;
    ASHLAR_TRY_ASSIGN(builder->image_,
                      GrowingImage::create(roomy ? kMaximumValueFileBytes : kFirstImageBytes,
                                           roomy ? PageSize::kQuick : PageSize::kSmall, budget));
  }
  auto same_as_file =
      compression == Compression::kNone ? std::exchange(builder->image_, {}) : std::nullopt;
  ASHLAR_TRY_ASSIGN(builder->file_,
                    FileAppender::create(env, path, budget, std::move(same_as_file)));
  return builder;
}

ValueFileBuilder::ValueFileBuilder(uint64_t file_number, Compression compression)
    : compression_(compression),
      groups_(compression, file_number, PageGroupWriter::Holds::kRecords) {
  summary_.file_number = file_number;
  if (compression != Compression::kNone) summary_.kind = ValueFileKind::kCompressed;
}

Status ValueFileBuilder::append(std::string_view bytes) {
  if (image_ && status_.ok()) status_ = image_->append(bytes);
  if (status_.ok()) {
    status_ = compression_ == Compression::kNone ? file_->append(bytes)
                                                 : groups_.append(bytes, file_.get());
  }
  position_ += bytes.size();
  return status_;
}

// To a multiple of a page at most.
Status ValueFileBuilder::pad(std::size_t unit) {
  static constexpr std::array<char, kPageBytes> kZeros{};
  return append({kZeros.data(), round_up(position_, unit) - position_});
}

Status ValueFileBuilder::write_groups_end() {
  ASHLAR_TRY(groups_.finish(file_.get()));
  const std::string directory = groups_.directory();
  constexpr std::size_t kContent = kGroupsPerDirectoryPage * sizeof(uint64_t);
  uint64_t number = position_ / kPageBytes;
  for (std::size_t at = 0; at < directory.size(); at += kContent) {
    std::array<char, kPageBytes> page{};
    const std::string_view part = std::string_view(directory).substr(at, kContent);
    std::memcpy(page.data(), part.data(), part.size());
    seal_page(page.data(), summary_.file_number, number++);
    ASHLAR_TRY(file_->append_page({page.data(), page.size()}));
  }
  return {};
}

Result<ValuePointer> ValueFileBuilder::add(std::string_view key, std::string_view value) {
  ASHLAR_CHECK(key.size() <= kMaximumStoredKeyBytes && value.size() <= kMaximumValueBytes);
  ASHLAR_TRY(pad(kValueRecordAlignment));
  const uint64_t offset = position_;
  const ValuePointer pointer{summary_.file_number, offset, static_cast<uint32_t>(value.size()),
                             value_record_checksum(summary_.file_number, offset, key, value)};
  std::array<char, kValueRecordHeaderBytes> header;
  ValueRecordHeader{pointer.checksum, static_cast<uint32_t>(key.size()), pointer.length}.encode(
      header.data());
  groups_.begin_record();
  ASHLAR_TRY(append({header.data(), header.size()}));
  ASHLAR_TRY(append(key));
  ASHLAR_TRY(append(value));
  ++summary_.record_count;
  summary_.value_bytes += value.size();
  return pointer;
}

uint64_t ValueFileBuilder::image_bytes() const {
  return round_up(position_, kPageBytes);
}

Result<ValueFileSummary> ValueFileBuilder::finish() {
  std::unique_ptr<FileAppender> file;
  ASHLAR_TRY_ASSIGN(ValueFileSummary summary, finish_unsynced(&file));
  ASHLAR_TRY(status_ = file->sync());
  return summary;
}

Result<ValueFileSummary> ValueFileBuilder::finish_unsynced(std::unique_ptr<FileAppender>* file) {
  ASHLAR_TRY(pad(kPageBytes));
  if (compression_ != Compression::kNone) status_ = write_groups_end();
  ASHLAR_TRY(status_);
  summary_.file_bytes = file_->offset();
  std::array<char, kPageBytes> page;
  encode_value_file_header(
      {summary_.file_number, summary_.file_bytes, summary_.record_count, position_, compression_},
      page.data());
  if (image_) std::memcpy(image_->data(), page.data(), kPageBytes);
  status_ = file_->finish({page.data(), page.size()}, &summary_.file_checksum);
  ASHLAR_TRY(status_);
  if (!image_) image_ = file_->take_image();
  *file = std::move(file_);
  return summary_;
}

HugeBuffer ValueFileBuilder::take_image() {
  if (!image_) return {};
  HugeBuffer taken = image_->take();
  image_.reset();
  return taken;
}

}  // namespace ashlar
