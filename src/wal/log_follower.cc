#include "wal/log_follower.h"

#include <algorithm>
#include <chrono>
#include <ranges>

#include "base/try.h"
#include "wal/log_segment.h"

namespace ashlar {
namespace {

// The segments from number `first` on; an error if any of their headers is not in order.
Result<SegmentListing> list_segments_from(Env& env, const std::string& folder, uint64_t first) {
  ASHLAR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, env.list(folder));
  SegmentListing listing;
  for (const DirectoryEntry& entry : entries) {
    const std::optional<uint64_t> number = parse_segment_name(entry.name);
    if (!number || *number < first) continue;
    ASHLAR_TRY_ASSIGN(const auto file, env.open_file(segment_path(folder, *number), {}));
    ASHLAR_TRY_ASSIGN(const std::optional<SegmentHeader> header, read_segment_header(*file));
    if (!header) continue;
    if (header->info.number != *number) return Status::busy(entry.name + " was renamed");
    listing.segments.push_back(header->info);
  }
  std::ranges::sort(listing.segments, {}, &SegmentInfo::number);
  return listing;
}

}  // namespace

Status LogFollower::gone() const {
  return Status::not_found("the WAL no longer has commit " + std::to_string(last_ + 1));
}

// Without the segments before the present one, which may be a thousand. The writer may remove a
// segment, or write its header, while the headers are read.
Result<LogChain> LogFollower::list() {
  constexpr int kAttempts = 50;
  Result<SegmentListing> listing =
      list_segments_from(env_, folder_, segment_ == nullptr ? 0 : link_.info.number);
  if (!listing.ok()) listing = list_segments(env_, folder_);
  for (int attempt = 1; attempt < kAttempts && !listing.ok(); ++attempt) {
    env_.sleep(std::chrono::milliseconds(1));
    listing = list_segments(env_, folder_);
  }
  ASHLAR_TRY(listing.status());
  return chain_segments(listing->segments);
}

Status LogFollower::enter(const ChainLink& link, uint64_t position) {
  if (segment_ != nullptr) segment_->uncache_before(position_);
  Result<std::unique_ptr<SegmentSource>> opened = SegmentSource::open(env_, folder_, link.info);
  if (opened.status().is(StatusCode::kNotFound)) return gone();
  ASHLAR_TRY_ASSIGN(segment_, std::move(opened));
  link_ = link;
  position_ = position;
  return {};
}

Result<bool> LogFollower::starts_early_enough(const ChainLink& link) {
  if (link.info.first_sequence > last_ + 1) return false;
  ASHLAR_TRY(enter(link, link.info.start));
  segment_->expect_few_reads();
  VerifiedFrame frame;
  ASHLAR_TRY_ASSIGN(const bool found, read_again(&frame, UINT64_MAX));
  return found &&
         frame.header.sequence <= last_ + (frame.header.kind == FrameKind::kCommit ? 1 : 0);
}

Status LogFollower::seek() {
  ASHLAR_TRY_ASSIGN(const LogChain chain, list());
  if (chain.links.empty()) return gone();
  const bool has_hint = hint_.position != 0 && hint_.sequence <= last_;
  for (const ChainLink& link : std::views::reverse(chain.links)) {
    if (has_hint && link.info.start <= hint_.position && hint_.position <= link.end) {
      return enter(link, hint_.position);
    }
    ASHLAR_TRY_ASSIGN(const bool is_early_enough, starts_early_enough(link));
    if (is_early_enough) return enter(link, link.info.start);
  }
  // No commit may have been written since the older segments were released.
  const ChainLink& oldest = chain.links.front();
  return oldest.info.first_sequence > last_ + 1 ? gone() : enter(oldest, oldest.info.start);
}

Result<bool> LogFollower::read_from(FrameSource* source, VerifiedFrame* frame) {
  if (source == nullptr) return false;
  ASHLAR_TRY_ASSIGN(const bool found,
                    read_frame_into(frame, *source, link_.info.generation, position_, link_.end));
  if (found) is_in_ring_ = source != segment_.get();
  return found;
}

Result<bool> LogFollower::read(VerifiedFrame* frame, uint64_t end) {
  if (position_ >= link_.end) return false;
  if (ring_ != nullptr) ring_->set_limit(end);
  FrameSource* const last_source =
      is_in_ring_ ? ring_.get() : static_cast<FrameSource*>(segment_.get());
  ASHLAR_TRY_ASSIGN(const bool found, read_from(last_source, frame));
  return found ? true : read_again(frame, end);
}

// The ring first: what has left it by then is in the segment. The writer may have replaced it.
Result<bool> LogFollower::read_again(VerifiedFrame* frame, uint64_t end) {
  ASHLAR_TRY_ASSIGN(ring_, RingSource::open(env_, folder_));
  if (ring_ != nullptr) ring_->set_limit(end);
  ASHLAR_TRY_ASSIGN(bool found, read_from(ring_.get(), frame));
  if (found) return true;
  segment_->forget();
  ASHLAR_TRY_ASSIGN(found, read_from(segment_.get(), frame));
  if (found || end == UINT64_MAX) return found;
  // A frame must be there. Read-ahead that raced with a direct write may have cached old bytes.
  segment_->uncache_before(link_.info.end());
  segment_->forget();
  return read_from(segment_.get(), frame);
}

Result<bool> LogFollower::change_segment() {
  const auto continues = [this](const ChainLink& link) {
    // A generation may end anywhere in the block before the next one.
    const bool is_same = link.info.generation == link_.info.generation;
    return link.info != link_.info &&
           link.info.start == (is_same ? position_ : log_block_up(position_));
  };
  const auto shows_next_commit = [this](const ChainLink& link) {
    return link.info.first_sequence > last_ + 1;
  };
  for (bool is_overdue = false;; is_overdue = true) {
    ASHLAR_TRY_ASSIGN(const LogChain chain, list());
    const auto following = std::ranges::find_if(chain.links, continues);
    const bool is_followed = following != chain.links.end();
    const bool is_listed = std::ranges::count(chain.links, link_.info, &ChainLink::info) > 0;
    if (!is_followed && is_listed) {
      if (is_overdue) return gone();
      if (std::ranges::none_of(chain.links, shows_next_commit)) return false;
    }
    // The writer may have gone on in the present segment before the listing.
    VerifiedFrame frame;
    if (position_ < link_.end) {
      ASHLAR_TRY_ASSIGN(const bool has_frame, read_again(&frame, UINT64_MAX));
      if (has_frame) return true;
    }
    if (!is_followed && is_listed) continue;
    // What was released need not have held a commit, so the next one is sought again.
    Status entered = is_followed ? enter(*following, following->info.start) : gone();
    if (!entered.is(StatusCode::kNotFound)) ASHLAR_TRY(entered);
    if (!entered.ok()) segment_.reset();
    return true;
  }
}

Result<std::optional<LogFrame>> LogFollower::next(uint64_t end) {
  // The writer may remove a segment between its listing and its opening.
  constexpr int kSeekAttempts = 3;
  VerifiedFrame frame;
  while (true) {
    for (int attempt = 1; segment_ == nullptr; ++attempt) {
      Status sought = seek();
      if (sought.ok()) break;
      segment_.reset();
      if (!sought.is(StatusCode::kNotFound) || attempt == kSeekAttempts) return sought;
    }
    if (position_ >= end) break;
    ASHLAR_TRY_ASSIGN(const bool found, read(&frame, end));
    if (!found) {
      ASHLAR_TRY_ASSIGN(const bool changed, change_segment());
      if (changed) continue;
      break;
    }
    const FrameHeader& header = frame.header;
    const bool is_commit = header.kind == FrameKind::kCommit;
    if (header.sequence > last_ + (is_commit ? 1 : 0)) return gone();
    const uint64_t position = std::exchange(position_, position_ + header.length);
    if (header.sequence <= last_) continue;
    last_ = header.sequence;
    return std::optional(LogFrame{position, header.sequence, frame.operations, is_in_ring_});
  }
  return std::optional<LogFrame>();
}

}  // namespace ashlar
