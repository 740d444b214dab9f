// Notices that the WAL has lost its files. Writes to an unlinked file succeed, but no later opening
// finds them.
#include <utility>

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
    }
  }
  return named.ok() ? named : fail(std::move(named));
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
