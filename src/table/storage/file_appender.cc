#include "table/storage/file_appender.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "base/check.h"
#include "base/checksum.h"
#include "base/limits.h"
#include "base/mutants.h"
#include "base/try.h"
#include "table/format/table_format.h"

namespace ashlar {
namespace {

constexpr std::size_t kSmallPieceBytes = std::size_t{256} << 10;
constexpr std::size_t kLargePieceBytes = std::size_t{1} << 20;
// With less, large pieces would take more than a fiftieth of it.
constexpr std::size_t kLargePiecesBudget = std::size_t{256} << 20;

}  // namespace

std::size_t FileAppender::piece_bytes(const MemoryBudget* budget) {
  return budget != nullptr && budget->total() >= kLargePiecesBudget ? kLargePieceBytes
                                                                    : kSmallPieceBytes;
}

Result<std::unique_ptr<FileAppender>> FileAppender::create(Env& env, const std::string& path,
                                                           MemoryBudget* budget,
                                                           std::optional<GrowingImage> image) {
  const std::size_t bytes = piece_bytes(budget);
  HugeBuffer pieces;
  if (!image) {
    ASHLAR_TRY_ASSIGN(
        pieces, HugeBuffer::allocate(2 * bytes, MemoryUse::kCompaction, budget, PageSize::kQuick));
    pieces.take_pages(0, pieces.size());
  }
  ASHLAR_TRY_ASSIGN(std::unique_ptr<File> file,
                    env.open_file(path, {.mode = OpenMode::kCreate, .direct = true}));
  std::unique_ptr<FileAppender> appender(new FileAppender(env, path, std::move(file), bytes));
  appender->image_ = std::move(image);
  appender->pieces_ = std::move(pieces);
  return appender;
}

FileAppender::~FileAppender() {
  file_.reset();
  // What can't be removed now is an unknown file of an old number, removed at the next start.
  if (!synced_) remove_if_possible(env_, path_);
}

Status FileAppender::append(std::string_view bytes) {
  checksum_ = crc32c(bytes, checksum_);
  return buffer(bytes);
}

Status FileAppender::append_page(std::string_view page) {
  checksum_ = crc32c(page.substr(0, kPageContentBytes), checksum_);
  return buffer(page);
}

Status FileAppender::buffer(std::string_view bytes) {
  while (!bytes.empty() && status_.ok()) {
    const std::size_t part = std::min(bytes.size(), piece_bytes_ - buffered_);
    ASHLAR_TRY(status_ = add_to_piece(bytes.substr(0, part)));
    buffered_ += part;
    bytes.remove_prefix(part);
    if (buffered_ == piece_bytes_) status_ = write_piece();
  }
  return status_;
}

Status FileAppender::add_to_piece(std::string_view bytes) {
  if (!image_) {
    std::memcpy(piece() + buffered_, bytes.data(), bytes.size());
    return {};
  }
  // Nothing may be written from it while it moves.
  if (!image_->has_room(bytes.size())) ASHLAR_TRY(file_->end_begun());
  return image_->append(bytes);
}

Status FileAppender::pad(std::size_t unit) {
  static constexpr std::array<char, kPageBytes> kZeros{};
  ASHLAR_CHECK(unit <= kPageBytes);
  const std::size_t beyond = offset() % unit;
  return beyond == 0 ? status_ : append({kZeros.data(), unit - beyond});
}

// Lets this one be written while the next is filled, which may need the memory of the one before.
Status FileAppender::write_piece() {
  if (!image_) ASHLAR_TRY(file_->end_begun());
  file_->begin_write(written_, {piece(), buffered_});
  written_ += buffered_;
  buffered_ = 0;
  second_ = !second_;
  return {};
}

Status FileAppender::finish(std::string_view header_page, uint32_t* checksum) {
  ASHLAR_CHECK(header_page.size() == kPageBytes && offset() % kPageBytes == 0 && !finished_);
  ASHLAR_TRY(status_);
  status_ = file_->end_begun();
  if (status_.ok() && buffered_ > 0) status_ = file_->write(written_, {piece(), buffered_});
  ASHLAR_TRY(status_);
  checksum_ = crc32c(header_page.substr(0, kPageContentBytes), checksum_);
  // From an address that suits direct writes.
  char* const header = image_ ? image_->data() : piece();
  std::memcpy(header, header_page.data(), kPageBytes);
  status_ = file_->write(0, {header, kPageBytes});
  ASHLAR_TRY(status_);
  *checksum = checksum_;
  finished_ = true;
  pieces_ = HugeBuffer();
  if (!ASHLAR_MUTANT("tables-not-synced")) file_->begin_sync();
  return {};
}

Status FileAppender::sync() {
  ASHLAR_CHECK(finished_ || !status_.ok());
  ASHLAR_TRY(status_);
  status_ = file_->end_begun();
  synced_ = status_.ok();
  return status_;
}

}  // namespace ashlar
