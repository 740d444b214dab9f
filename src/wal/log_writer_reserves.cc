// The disk space that the WAL sets aside: the reserve for deletions [LOG-9], and the ballast for
// the jobs that free space [LOG-10].
#include <algorithm>
#include <utility>

#include "base/best_effort.h"
#include "base/try.h"
#include "wal/log_segment.h"
#include "wal/log_writer.h"

namespace ashlar {

void LogWriter::set_ballast_policy(BallastPolicy policy) {
  ballast_policy_ = std::move(policy);
  // Otherwise each opening on a full disk would fill one more segment with the ballast's space.
  const bool lacks_room = restore_ballast().is(StatusCode::kNoSpace);
  const std::lock_guard lock(append_mutex_);
  in_reserve_ |= lacks_room;
}

// Each takes a block [LOG-1]. The steps spare a growing database some resizing. The minimum is the
// room that the next opening needs, if the disk is full by then.
void LogWriter::plan_for_deletions(uint64_t count) {
  constexpr uint64_t kStep = 4;
  constexpr uint64_t kLeastBytes = 320 << 10;
  deletion_bytes_ = std::clamp<uint64_t>((count / kStep + 1) * kStep * kLogBlockBytes, kLeastBytes,
                                         kShortLogSegmentBytes + kLogReserveBytes);
}

uint64_t LogWriter::room_bytes() const {
  const uint64_t free = env_.free_bytes(folder_);
  return free == UINT64_MAX ? free : free + ballast_bytes_;
}

bool LogWriter::lacks_ballast() const {
  return ballast_bytes_ < std::max<uint64_t>(wanted_ballast_bytes_, minimum_ballast_bytes());
}

// Makes the reserve the next segment, within an Exclusive. kNoSpace if there is none, or it is too
// small.
Status LogWriter::prepare_from_reserve(uint64_t frame_bytes) {
  const std::lock_guard prepare_lock(prepare_mutex_);
  SegmentInfo info{0, generation_, 0, reserve_.bytes, 0};
  bool replaces = false;
  {
    const std::lock_guard lock(append_mutex_);
    info.start = segment_end_;
    info.first_sequence = last_sequence_ + 1;
    replaces = next_segment_end_ != 0;
  }
  if (reserve_.number == 0 || !frame_fits(info.start, frame_bytes, info.end())) {
    return Status::no_space("the log's reserve is used up");
  }
  info.number = new_file_number_();
  ASHLAR_TRY_ASSIGN(std::unique_ptr<File> file, take_reserve(info));
  add_prepared(info, std::move(file), replaces, true);
  return {};
}

// Turns its file into that segment. There is no reserve afterwards, even after an error.
Result<std::unique_ptr<File>> LogWriter::take_reserve(const SegmentInfo& info) {
  const uint64_t reserve = reserve_.number;
  set_reserve({});
  Result<std::unique_ptr<File>> file = reuse_segment(env_, folder_, reserve, info);
  if (!file.ok()) {
    remove_segment(reserve);
    remove_segment(info.number);
  }
  return file;
}

// Makes the ballast and the reserve if there are none. The next caller that needs space meets
// whatever prevents that, so errors are ignored here.
void LogWriter::keep_reserve() {
  const std::lock_guard prepare_lock(prepare_mutex_);
  if (!keep_ballast().ok() || in_reserve()) return;  // segments come before the reserve
  if (reserve_.bytes < reserve_bytes()) static_cast<void>(resize_reserve(reserve_bytes()));
}

// Gives the ballast and the reserve the sizes of a log that rests.
void LogWriter::shrink_reserve() {
  keep_reserve();
  const std::lock_guard prepare_lock(prepare_mutex_);
  if (reserve_.bytes > reserve_bytes()) static_cast<void>(resize_reserve(reserve_bytes()));
}

Status LogWriter::renew_reserve(uint64_t commit_bytes, uint64_t kept_ballast_bytes) {
  drop_spares();
  const std::lock_guard prepare_lock(prepare_mutex_);
  const uint64_t least = padded_log_end(kFrameHeaderBytes + commit_bytes);
  if (reserve_.bytes >= least) return {};
  ASHLAR_TRY(resize_ballast(kept_ballast_bytes));
  for (uint64_t bytes = std::max(least, reserve_bytes());; bytes = std::max(least, bytes / 8)) {
    Status made = resize_reserve(bytes);
    if (!made.is(StatusCode::kNoSpace) || bytes == least) return made;
  }
}

// Under prepare_mutex_. After an error nothing else may take space.
Status LogWriter::keep_ballast(uint64_t new_segment_bytes) {
  uint64_t unwritten = new_segment_bytes;
  {
    const std::lock_guard lock(segments_mutex_);
    unwritten += segments_.back()->info.end() - end() + all_spare_bytes();
  }
  const uint64_t wanted = std::max<uint64_t>(
      ballast_policy_ ? ballast_policy_(room_bytes(), unwritten) : 0, minimum_ballast_bytes());
  wanted_ballast_bytes_ = wanted;
  Status kept = wanted == 0 && ballast_is_lent() ? Status() : resize_ballast(wanted);
  if (kept.is(StatusCode::kNoSpace) && ballast_bytes_ == 0) {
    // Otherwise another program could take all of the space. The rest is for the manifest.
    constexpr uint64_t kLeftBytes = 64 << 10;
    const uint64_t room = log_block_down(std::min(wanted, room_bytes()));
    if (room > kLeftBytes) static_cast<void>(resize_ballast(room - kLeftBytes));
  }
  return kept;
}

void LogWriter::leave_ballast(uint64_t bytes) {
  const std::lock_guard prepare_lock(prepare_mutex_);
  static_cast<void>(resize_ballast(std::min(bytes, log_block_down(room_bytes()))));
}

Status LogWriter::restore_ballast() {
  const std::lock_guard prepare_lock(prepare_mutex_);
  Status kept = keep_ballast();
  return kept.is(StatusCode::kNoSpace) && drop_spares() ? keep_ballast() : kept;
}

bool LogWriter::has_room_for_sets() {
  return restore_ballast().ok() && prepare_next_segment(0, IfTooSmall::kKeep).ok();
}

// A failing allocation holds all free space for a moment, and would make running jobs fail.
Status LogWriter::check_room(uint64_t old_bytes, uint64_t bytes) const {
  if (bytes <= old_bytes || bytes - old_bytes <= env_.free_bytes(folder_)) return {};
  return Status::no_space(env_.describe_full_volume(folder_));
}

// Under prepare_mutex_. Nobody reads the file, so it need not be durable.
Status LogWriter::resize_ballast(uint64_t bytes) {
  if (ballast_is_lent()) return Status::no_space(folder_ + ": a flush needs what room there is");
  const uint64_t old_bytes = ballast_bytes_;
  if (bytes == old_bytes) return {};
  ASHLAR_TRY(check_room(old_bytes, bytes));
  const std::string path = join_path(folder_, kBallastName);
  if (old_bytes == 0 || bytes == 0) ASHLAR_TRY(remove_if_there(path));
  if (bytes != 0) {
    const OpenMode mode = old_bytes == 0 ? OpenMode::kCreate : OpenMode::kReadWrite;
    auto file = env_.open_file(path, {.mode = mode});
    if (file.status().is(StatusCode::kNotFound) && old_bytes != 0) {  // somebody has removed it
      ballast_bytes_ = 0;
      return resize_ballast(bytes);
    }
    ASHLAR_TRY(file.status());
    ASHLAR_TRY(resize_blank_file(**file, old_bytes, bytes));
  }
  ballast_bytes_ = bytes;
  return {};
}

// Under prepare_mutex_. Creates the file if it is missing.
Status LogWriter::resize_reserve(uint64_t bytes) {
  Blank resized{reserve_.number, log_block_up(bytes)};
  if (resized.bytes == reserve_.bytes) return {};
  ASHLAR_TRY(check_room(reserve_.bytes, resized.bytes));
  if (resized.number == 0) {
    resized.number = new_file_number_();
    ASHLAR_TRY(create_blank_segment(env_, folder_, resized.number, resized.bytes));
  } else {
    ASHLAR_TRY(resize_blank_segment(env_, folder_, resized.number, resized.bytes));
  }
  set_reserve(resized);
  return {};
}

void LogWriter::set_reserve(const Blank& value) {
  const std::lock_guard lock(segments_mutex_);
  reserve_ = value;
}

bool LogWriter::lend_ballast(bool has_other_room) {
  const bool dropped = drop_spares();
  const std::lock_guard prepare_lock(prepare_mutex_);
  if (ballast_bytes_ == 0 && !dropped && !has_other_room) return false;
  static_cast<void>(resize_ballast(0));
  ++ballast_borrowers_;
  return true;
}

void LogWriter::take_back_ballast() {
  {
    const std::lock_guard prepare_lock(prepare_mutex_);
    --ballast_borrowers_;
  }
  best_effort([this] { keep_reserve(); });  // or the next caller that needs space makes it
}

}  // namespace ashlar
