// The files of the log: making them ahead of need, keeping spares, giving them up.
#include <algorithm>
#include <bit>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/mutants.h"
#include "base/try.h"
#include "wal/log_segment.h"
#include "wal/log_writer.h"

namespace ashlar {

// While files are being made: unless the next segment is there, writers pause near the end of the
// current one. Of several at once, the first that ends lets them go on.
class LogWriter::SegmentAwaited {
 public:
  explicit SegmentAwaited(LogWriter& log) : log_(log) {
    const std::lock_guard lock(log_.append_mutex_);
    if (log_.next_segment_end_ != 0) return;
    log_.late_span_ =
        std::min<uint64_t>(log_.segment_end_ - log_.segment_start_, log_.options_.ring_bytes);
    log_.late_from_ = log_.segment_end_ - log_.late_span_ / 4;
  }
  ~SegmentAwaited() {
    {
      const std::lock_guard lock(log_.io_mutex_);
      log_.late_from_ = UINT64_MAX;
    }
    log_.io_done_.notify_all();
  }
  SegmentAwaited(const SegmentAwaited&) = delete;
  SegmentAwaited& operator=(const SegmentAwaited&) = delete;

 private:
  LogWriter& log_;
};

const LogWriter::Segment* LogWriter::segment_at(uint64_t position) const {
  const std::lock_guard lock(segments_mutex_);
  for (auto segment = segments_.rbegin(); segment != segments_.rend(); ++segment) {
    if (position >= (*segment)->info.start) {
      ASHLAR_CHECK(position < (*segment)->info.end() &&
                   ((*segment)->file != nullptr || (*segment)->closed_checksum));
      // Stays: release() takes none whose end is not durable.
      return segment->get();
    }
  }
  check_failed("false", __FILE__, __LINE__);
}

// Early, as a busy file system may take as long to make one as writers to fill one. Under
// append_mutex_.
bool LogWriter::lacks_next_segment() const {
  if (next_segment_end_ != 0) return false;
  const uint64_t left = segment_end_ - tail_.load(std::memory_order_relaxed);
  const uint64_t bytes = std::min(segment_end_ - segment_start_, full_segment_bytes());
  return in_reserve_ || (left <= bytes / 8 * 7 && (!is_small() || left <= bytes / 4));
}

// Of what is written with zeros first no more than twice what commits took lately: for a few of
// them now and then it would be a thousand times as much. Under append_mutex_.
uint64_t LogWriter::next_segment_bytes() const {
  const uint64_t lately = tail_.load(std::memory_order_relaxed) - rested_at_;
  if (is_small()) {
    return std::min(std::max(std::bit_floor(4 * lately), short_segment_bytes()),
                    segment_bytes_.load());
  }
  if (!writes_zeros()) return full_segment_bytes();
  const uint64_t full = std::min(full_segment_bytes(), synced_writes_.segment_bytes());
  return std::clamp(std::bit_floor(2 * lately),
                    std::min<uint64_t>(full, options_.short_segment_bytes), full);
}

// Early, too: a writer fills the small one within milliseconds. Under append_mutex_.
bool LogWriter::ring_is_outgrown() const {
  const uint64_t lately = tail_.load(std::memory_order_relaxed) - rested_at_;
  return ring_bytes() < options_.ring_bytes && lately >= ring_bytes() / 8 && !is_small();
}

bool LogWriter::wants_next_segment() {
  const std::lock_guard lock(append_mutex_);
  return lacks_next_segment();
}

bool LogWriter::wants_larger_ring() {
  const std::lock_guard lock(append_mutex_);
  return ring_is_outgrown();
}

bool LogWriter::wants_files() {
  if (wants_next_segment() || wants_larger_ring()) return true;
  const std::lock_guard lock(segments_mutex_);
  return reserve_.bytes < reserve_bytes() || lacks_ballast();
}

// The thread that is woken for them may be waiting for this one's processor, for longer than it
// takes to fill a short segment.
void LogWriter::ask_for_files() {
  constexpr std::chrono::microseconds kStep{100};
  constexpr int kMostSteps = 20;
  files_are_asked_for_ = true;
  listener_(Need::kFiles);
  const auto end_is_near = [this] {
    const std::lock_guard lock(append_mutex_);
    // No wait is long enough for the segments of a small log.
    if (small_bytes_ != 0 && segment_end_ - segment_start_ < options_.short_segment_bytes)
      return false;
    return next_segment_end_ == 0 && segment_end_ - end() <= options_.short_segment_bytes;
  };
  for (int i = 0; i < kMostSteps && files_are_asked_for_ && end_is_near(); ++i) env_.sleep(kStep);
}

Status LogWriter::make_files() {
  if (failed_.load(std::memory_order_acquire)) return failure();
  const SegmentAwaited awaited(*this);
  files_are_asked_for_ = false;
  keep_reserve();
  if (wants_larger_ring() && !in_reserve()) ASHLAR_TRY(replace_ring(options_.ring_bytes));
  if (!wants_next_segment()) return {};
  Status prepared = prepare_next_segment(0, IfTooSmall::kKeep);
  // The append that can't do without the segment reports it.
  return may_succeed_later(prepared) ? Status() : prepared;
}

bool LogWriter::in_reserve() {
  const std::lock_guard lock(append_mutex_);
  return in_reserve_;
}

// Makes the segment behind the current one, which takes a frame of `frame_bytes`. A spare will do,
// and on a full disk one that is as short as may be. `if_too_small`: what becomes of one that is
// there already and too small. Only within an Exclusive it can be replaced: others might enter it
// meanwhile, and it would be removed with what is in it.
Status LogWriter::prepare_next_segment(uint64_t frame_bytes, IfTooSmall if_too_small) {
  const std::lock_guard prepare_lock(prepare_mutex_);
  const uint64_t least = padded_log_end(frame_bytes);
  SegmentInfo info{0, generation_, 0, 0, 0};
  bool replaces = false;
  {
    const std::lock_guard lock(append_mutex_);
    info.start = segment_end_;
    info.first_sequence = last_sequence_ + 1;
    info.capacity = std::max(least, next_segment_bytes());
    replaces = next_segment_end_ != 0;
    const bool is_large_enough = next_segment_end_ >= info.start + least;
    if (replaces && (is_large_enough || if_too_small == IfTooSmall::kKeep)) return {};
  }
  const SegmentAwaited awaited(*this);
  info.number = new_file_number_();
  if (const uint64_t spare = next_spare_bytes(); spare != 0 && least <= spare) {
    info.capacity = spare;
  }
  close_full_segments();
  Result<std::unique_ptr<File>> file = make_segment_file(info);
  const uint64_t shorter = std::max<uint64_t>(least, segment_bytes_);
  // Spares that are left now are too short for it.
  if (file.status().is(StatusCode::kNoSpace) && (drop_spares() || info.capacity > shorter)) {
    info.capacity = shorter;
    info.number = new_file_number_();
    file = make_segment_file(info);
  }
  if (may_succeed_later(file.status())) return std::move(file).status();
  if (!file.ok()) return fail(std::move(file).status());

  add_prepared(info, std::move(file).value(), replaces, false);
  note_room_for(info.capacity);
  return {};
}

// Under prepare_mutex_. The reserve is made anew, as long as a segment can be by now.
void LogWriter::note_room_for(uint64_t segment_bytes) {
  const uint64_t usual = std::min<uint64_t>(segment_bytes, options_.segment_bytes);
  if (usual <= segment_bytes_) return;
  uint64_t reserve = 0;
  {
    const std::lock_guard lock(segments_mutex_);
    reserve = std::exchange(reserve_, {}).number;
  }
  if (reserve != 0) remove_segment(reserve);
  segment_bytes_ = usual;
}

// Takes the segment that was made behind the current one, in place of another that is too small.
void LogWriter::add_prepared(const SegmentInfo& info, std::unique_ptr<File> file, bool replaces,
                             bool from_reserve) {
  auto segment =
      std::make_unique<Segment>(Segment{info, std::move(file), kLogBlockBytes + info.capacity});
  uint64_t replaced = 0;
  {
    const std::lock_guard lock(segments_mutex_);
    if (replaces) {
      replaced = segments_.back()->info.number;
      segments_.back() = std::move(segment);
    } else {
      segments_.push_back(std::move(segment));
    }
  }
  if (replaces) remove_segment(replaced);
  const std::lock_guard lock(append_mutex_);
  next_segment_end_ = info.end();
  next_is_reserve_ = from_reserve;
  // Writers may fill what is left of the reserve, as there is room behind it.
  if (!from_reserve) in_reserve_ = false;
}

bool LogWriter::drop_spares() {
  std::vector<SegmentInfo> dropped;
  {
    const std::lock_guard lock(segments_mutex_);
    dropped.swap(spares_);
  }
  for (const SegmentInfo& spare : dropped) remove_segment(spare.number);
  return !dropped.empty();
}

void LogWriter::rest(std::size_t small_bytes) {
  drop_spares();
  bool is_long = false;
  {
    const std::lock_guard lock(append_mutex_);
    rested_at_ = tail_.load(std::memory_order_relaxed);
    small_bytes_ = small_bytes;
    is_long = next_segment_end_ > segment_end_ + short_segment_bytes();
  }
  if (is_long) drop_next_segment();
  // A failure is met by whoever writes next [LOG-7].
  const std::size_t small_ring_bytes = small_or(options_.small_ring_bytes);
  if (ring_bytes() > small_ring_bytes) (void)replace_ring(small_ring_bytes);
  shrink_reserve();
  const std::lock_guard lock(append_mutex_);
  files_noted_ = false;
}

void LogWriter::drop_next_segment() {
  const std::lock_guard prepare_lock(prepare_mutex_);
  uint64_t number = 0;
  {
    const std::lock_guard segments_lock(segments_mutex_);
    const std::lock_guard lock(append_mutex_);
    // One append_slowly() may have made it a moment ago, and be about to enter it. Where the log
    // has come to its start and all before it is released, only this one says where that is.
    if (next_segment_end_ == 0 || next_is_reserve_ || exclusive_ || segments_.size() == 1) return;
    next_segment_end_ = 0;
    number = segments_.back()->info.number;
    segments_.pop_back();
  }
  remove_segment(number);
}

// The next one, within an Exclusive. kNoSpace if it is not there then, as there was no need or no
// room for it.
Status LogWriter::prepare_short_segment() {
  SegmentInfo info{0, generation_, 0, short_segment_bytes(), 0};
  const std::lock_guard prepare_lock(prepare_mutex_);
  {
    const std::lock_guard lock(append_mutex_);
    const bool is_short = segment_end_ - segment_start_ <= info.capacity;
    const bool next_is_short = next_segment_end_ <= segment_end_ + info.capacity;
    if (is_short || in_reserve_ || next_is_reserve_ || !next_is_short) {
      return Status::no_space("the log needs no short segment");
    }
    if (next_segment_end_ != 0) return {};
    info.start = segment_end_;
    info.first_sequence = last_sequence_ + 1;
  }
  info.number = new_file_number_();
  ASHLAR_TRY_ASSIGN(auto file, make_segment_file(info));
  add_prepared(info, std::move(file), false, false);
  return {};
}

// Its capacity; 0 if there is none.
uint64_t LogWriter::next_spare_bytes() const {
  const std::lock_guard lock(segments_mutex_);
  return spares_.empty() ? 0 : spares_.back().capacity;
}

// Under segments_mutex_.
uint64_t LogWriter::all_spare_bytes() const {
  uint64_t bytes = 0;
  for (const SegmentInfo& spare : spares_) bytes += spare.capacity;
  return bytes;
}

// A long log of short segments would take many descriptors.
void LogWriter::close_full_segments() {
  const std::lock_guard lock(segments_mutex_);
  for (const auto& segment : segments_) {
    if (segment->info.end() <= durable()) segment->file.reset();
  }
}

Result<std::unique_ptr<File>> LogWriter::make_segment_file(const SegmentInfo& info) {
  uint64_t spare = 0;
  bool have_spare = false;
  {
    const std::lock_guard lock(segments_mutex_);
    have_spare = !spares_.empty() && spares_.back().capacity == info.capacity;
    if (have_spare) {
      spare = spares_.back().number;
      spares_.pop_back();
    }
  }
  if (!have_spare) {
    ASHLAR_TRY(keep_ballast(info.capacity));
    return create_segment(env_, folder_, info, writes_zeros());
  }
  Result<std::unique_ptr<File>> reused = reuse_segment(env_, folder_, spare, info);
  if (!reused.ok()) {
    remove_segment(spare);
    remove_segment(info.number);
  }
  return reused;
}

// Removes the file, now or with a later release().
void LogWriter::remove_segment(uint64_t number) {
  const Status removed = env_.remove(segment_path(folder_, number));
  const std::lock_guard lock(segments_mutex_);
  if (removed.ok() || removed.is(StatusCode::kNotFound)) {
    shared_.erase(number);
  } else {
    unremoved_.push_back(number);
  }
}

Status LogWriter::release(uint64_t position) {
  std::vector<uint64_t> unremoved;
  {
    const std::lock_guard lock(segments_mutex_);
    unremoved.swap(unremoved_);
  }
  for (const uint64_t number : unremoved) remove_segment(number);
  if (archive_) {
    ASHLAR_TRY(archive_released(position));
  } else {
    for (const SegmentInfo& info : take_released(position)) {
      if (!keep_as_spare(info)) remove_segment(info.number);
    }
  }
  keep_reserve();  // before new segments take the room
  const std::lock_guard lock(segments_mutex_);
  if (unremoved_.empty()) return {};
  return Status::io_error(segment_path(folder_, unremoved_.front()) + ": can't be removed");
}

Status LogWriter::archive_released(uint64_t position) {
  std::vector<uint64_t> waiting;
  {
    const std::lock_guard lock(segments_mutex_);
    waiting.swap(unarchived_);
  }
  for (const SegmentInfo& info : take_released(position)) waiting.push_back(info.number);
  Status first;
  for (const uint64_t number : waiting) {
    // A full disk takes no other one either, and a part of each would be copied each time.
    if (!first.is(StatusCode::kNoSpace)) {
      Status archived = archive_(segment_path(folder_, number));
      if (archived.ok()) {
        remove_segment(number);
        continue;
      }
      if (first.ok() || archived.is(StatusCode::kNoSpace)) first = std::move(archived);
    }
    const std::lock_guard lock(segments_mutex_);
    unarchived_.push_back(number);
  }
  return first;
}

std::vector<SegmentInfo> LogWriter::take_released(uint64_t position) {
  const uint64_t limit = std::min(position, durable());
  std::vector<SegmentInfo> released;
  const std::lock_guard lock(segments_mutex_);
  // What a segment holds ends where the next begins, even if it had room for more.
  while (segments_.size() > 1 && segments_[1]->info.start <= limit) {
    released.push_back(segments_.front()->info);
    segments_.erase(segments_.begin());
  }
  return released;
}

std::vector<SegmentInfo> LogWriter::segments() const {
  std::vector<SegmentInfo> all;
  const std::lock_guard lock(segments_mutex_);
  all.reserve(segments_.size());
  for (const auto& segment : segments_) all.push_back(segment->info);
  return all;
}

LogSpace LogWriter::space_from(uint64_t position) const {
  LogSpace space;
  const std::lock_guard lock(segments_mutex_);
  for (const auto& segment : segments_) {
    const SegmentInfo& info = segment->info;
    if (info.end() <= position || info.start >= end()) continue;
    // The file of an earlier generation was cut off at its end.
    const uint64_t bytes = segment->file_bytes - std::min(segment->file_bytes, kLogBlockBytes);
    const uint64_t used = std::min(bytes, end() - info.start);
    const uint64_t passed = std::min(used, position - std::min(position, info.start));
    space.passed_bytes += passed;
    space.replayed_bytes += used - passed;
    space.unused_bytes += bytes - used;
  }
  return space;
}

std::vector<SegmentInfo> LogWriter::segments_within(uint64_t from, uint64_t to) const {
  std::vector<SegmentInfo> within;
  const std::lock_guard lock(segments_mutex_);
  if (!can_share_) return within;
  for (const auto& segment : segments_) {
    const SegmentInfo& info = segment->info;
    if (info.generation == generation_ && info.start >= from && info.end() <= to) {
      within.push_back(info);
    }
  }
  return within;
}

Status LogWriter::share(uint64_t number, const std::string& path) {
  {
    const std::lock_guard lock(segments_mutex_);
    if (!can_share_) return Status::unsupported(path + ": links could not be made here before");
    shared_.insert(number);  // before there is a name by which others may read it
  }
  Status linked = env_.link(segment_path(folder_, number), path);
  if (linked.is(StatusCode::kIoError)) {
    const std::lock_guard lock(segments_mutex_);
    can_share_ = false;
  }
  return linked;
}

bool LogWriter::is_shared(uint64_t number) const {
  const std::lock_guard lock(segments_mutex_);
  return shared_.contains(number) && !ASHLAR_MUTANT("shared-segment-reused");
}

bool LogWriter::keep_as_spare(const SegmentInfo& info) {
  // Of a segment of an earlier generation nobody knows here whether it was shared.
  if (info.generation != generation_ || is_shared(info.number)) return false;
  if (!in_place_) return false;  // [LOG-15]
  const bool suits_synced_writes =
      writes_zeros() && info.capacity == synced_writes_.segment_bytes();
  if (info.capacity != options_.segment_bytes && !suits_synced_writes) return false;
  {
    const std::lock_guard lock(segments_mutex_);
    const uint64_t most = options_.spare_segments * options_.segment_bytes;
    if (all_spare_bytes() + info.capacity > most || lacks_ballast()) return false;  // [LOG-10]
  }
  if (!wipe_segment(env_, folder_, info.number).ok()) return false;
  const std::lock_guard lock(segments_mutex_);
  spares_.push_back(info);
  return true;
}

LogStatistics LogWriter::statistics() const {
  LogStatistics statistics;
  statistics.bytes_written = bytes_written_.load(std::memory_order_relaxed);
  statistics.syncs = syncs_.load(std::memory_order_relaxed);
  statistics.pauses = pause_count_.load(std::memory_order_relaxed);
  const std::lock_guard lock(segments_mutex_);
  statistics.segments = segments_.size() + spares_.size();
  for (const auto& segment : segments_) statistics.segment_bytes += segment->file_bytes;
  statistics.segment_bytes += spares_.size() * kLogBlockBytes + all_spare_bytes();
  statistics.segment_bytes += ballast_bytes_;
  if (reserve_.number == 0) return statistics;
  ++statistics.segments;
  statistics.segment_bytes += kLogBlockBytes + reserve_.bytes;
  return statistics;
}

}  // namespace ashlar
