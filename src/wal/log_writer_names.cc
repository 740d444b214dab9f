// Notices that the WAL has lost its files. Writes to an unlinked file succeed, but no later opening
// finds them. A file that was closed meanwhile is recognised by its content [LOG-17].
#include <algorithm>
#include <utility>

#include "base/checksum.h"
#include "base/try.h"
#include "wal/log_segment.h"
#include "wal/log_writer.h"

namespace ashlar {
namespace {

// A check takes a few stat(2) calls, which is below 0.1 % of this time.
constexpr uint64_t kNameCheckIntervalNs = 10'000'000;

}  // namespace

Status LogWriter::check_open_segments() {
  Status named;
  {
    const std::lock_guard lock(segments_mutex_);
    for (const auto& segment : segments_) {
      if (named.ok() && segment->file != nullptr) named = segment->file->check_name();
      if (named.ok() && segment->closed_checksum) named = reopen(*segment).status();
      if (may_succeed_later(named)) named = {};
    }
  }
  return named.ok() ? named : fail(std::move(named));
}

// The last block that was written, which is the header in a segment without frames.
Result<uint32_t> LogWriter::checksum_last_block(const File& file, const SegmentInfo& info) const {
  alignas(kLogBlockBytes) char block[kLogBlockBytes];
  const uint64_t end = info.offset_of(std::clamp(durable(), info.start, info.end()));
  ASHLAR_TRY(file.read(end - kLogBlockBytes, block, sizeof(block)));
  return crc32c({block, sizeof(block)});
}

Result<std::unique_ptr<File>> LogWriter::reopen(const Segment& segment) const {
  const std::string path = segment_path(folder_, segment.info.number);
  auto file = env_.open_file(path, {.mode = OpenMode::kReadWrite, .direct = true});
  if (file.status().is(StatusCode::kNotFound)) return removed_while_open(path);
  ASHLAR_TRY(file.status());
  ASHLAR_TRY_ASSIGN(const uint32_t checksum, checksum_last_block(**file, segment.info));
  if (checksum != segment.closed_checksum) return removed_while_open(path);
  return file;
}

// After kBusy, for want of descriptors, a later call tries again. Other errors fail the log.
Status LogWriter::reopen_files() {
  if (!files_are_closed_) return {};
  std::unique_lock segments_lock(segments_mutex_);
  for (const auto& segment : segments_) {
    if (!segment->closed_checksum) continue;
    auto file = reopen(*segment);
    if (!file.ok()) {
      segments_lock.unlock();
      return may_succeed_later(file.status()) ? file.status() : fail(file.status());
    }
    segment->file = *std::move(file);
    segment->closed_checksum.reset();
  }
  const std::lock_guard lock(append_mutex_);
  files_are_closed_ = false;
  return {};
}

Status LogWriter::check_open_segments_if_due() {
  const uint64_t now = env_.last_monotonic_tick_ns();
  if (now - names_checked_ns_ < kNameCheckIntervalNs) return {};
  names_checked_ns_ = now;
  return check_open_segments();
}

Status LogWriter::check_segments_from(uint64_t position) const {
  const std::lock_guard lock(segments_mutex_);
  for (std::size_t i = 0; i < segments_.size(); ++i) {
    if (i + 1 < segments_.size() && segments_[i + 1]->info.start <= position) continue;
    const std::string path = segment_path(folder_, segments_[i]->info.number);
    if (!env_.is_name_taken(path)) return removed_while_open(path);
  }
  return {};
}

}  // namespace ashlar
