#include "wal/log_writer.h"

#include <algorithm>
#include <bit>
#include <new>
#include <thread>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/mutants.h"
#include "base/try.h"
#include "wal/generation.h"
#include "wal/log_segment.h"
#include "wal/unmapped_ring.h"

namespace ashlar {
namespace {

// The rest of a segment is padded under the lock up to this size, else by append_slowly().
constexpr uint64_t kInlinePaddingBytes = 1 << 20;
// The part of the time of a write that the writer of a group waits for others before it writes.
constexpr uint64_t kPatience = 2;
constexpr uint64_t kLongestWaitAwake = 500'000;  // ns
// Before a pause, to a thread that is to write and may be waiting for this processor.
constexpr std::chrono::microseconds kWayGiven{100};
// Waking the thread that writes makes a commit slow: fewer than one in a thousand is to do it, as
// far as a quarter of the ring holds so many.
constexpr SequenceNumber kCommitsBetweenWrites = 2048;
// For a reserve and a small flush, with which deletions go on beyond the first segment.
constexpr uint64_t kRoomLeftAtOpening = 160 << 10;
constexpr uint64_t kWriteThroughBytes = 1 << 20;  // piece of a frame that passes through the ring
// What waits to be written has a border each time it has grown by this much [LOG-11].
constexpr uint64_t kBytesBetweenBorders = 1 << 20;

constexpr char kZeroBlock[kLogBlockBytes] = {};

}  // namespace

// Held by the one thread that writes to segments and moves durable_.
class LogWriter::IoTurn {
 public:
  // Who waits: somebody behind whom the next commit comes, or nobody who has to be waited for.
  enum class Waiter : unsigned char { kCommit, kOther };

  // Waits until it is this thread's turn, or until the log is durable up to `position`, or, if
  // that is enough, written out up to there.
  explicit IoTurn(LogWriter& log, uint64_t position = UINT64_MAX, Waiter waiter = Waiter::kOther,
                  Reach reach = Reach::kStableStorage)
      : log_(log) {
    const std::atomic<uint64_t>& reached = reach == Reach::kSegments ? log.written_ : log.durable_;
    std::unique_lock lock(log_.io_mutex_);
    if (waiter == Waiter::kCommit && log_.durable() < position) {
      log_.awaited_.push_back(position);
      log_.callers_.store(log_.awaited_.size(), std::memory_order_relaxed);
      lock.unlock();
      log_.wait_awake(position);
      if (log_.durable() >= position) return;
      lock.lock();
    }
    log_.io_done_.wait(lock, [&] { return !log_.io_busy_ || reached.load() >= position; });
    held_ = reached.load() < position;
    if (held_) log_.io_busy_ = true;
  }
  ~IoTurn() {
    if (!held_) return;
    {
      const std::lock_guard lock(log_.io_mutex_);
      log_.io_busy_ = false;
      log_.forget_callers(log_.failed_.load(std::memory_order_acquire) ? UINT64_MAX
                                                                       : log_.durable());
    }
    log_.io_done_.notify_all();
  }
  IoTurn(const IoTurn&) = delete;
  IoTurn& operator=(const IoTurn&) = delete;
  bool held() const { return held_; }

 private:
  LogWriter& log_;
  bool held_ = false;
};

// Sends every other append() to append_slowly(), where it waits for the IoTurn.
class LogWriter::Exclusive {
 public:
  explicit Exclusive(LogWriter& log) : log_(log) { set(true); }
  ~Exclusive() { set(false); }
  Exclusive(const Exclusive&) = delete;
  Exclusive& operator=(const Exclusive&) = delete;

 private:
  void set(bool on) {
    const std::lock_guard lock(log_.append_mutex_);
    log_.exclusive_ = on;
    log_.bypassed_ = on || log_.files_are_closed_ || !log_.ring_->is_mapped();
  }
  LogWriter& log_;
};

// --- Making one --------------------------------------------------------------------------------

LogWriter::LogWriter(Env& env, std::string folder, const LogOptions& options,
                     std::function<uint64_t()> new_file_number, MemoryBudget* budget)
    : env_(env),
      folder_(std::move(folder)),
      options_(options),
      new_file_number_(std::move(new_file_number)),
      budget_(budget) {
  borders_.reserve(2 * options_.ring_bytes / kBytesBetweenBorders);
  note_ring_bytes(options_.ring_bytes);
}

LogWriter::~LogWriter() {
  note_ring_bytes(0);
}

void LogWriter::note_ring_bytes(std::size_t bytes) {
  if (budget_ != nullptr) {
    budget_->release(MemoryUse::kLog, ring_bytes());
    budget_->reserve(MemoryUse::kLog, bytes);
  }
  ring_bytes_.store(bytes, std::memory_order_relaxed);
}

Result<std::unique_ptr<LogWriter>> LogWriter::create(Env& env, std::string folder,
                                                     const LogOptions& options,
                                                     const LogStart& start,
                                                     std::function<uint64_t()> new_file_number,
                                                     std::vector<SegmentInfo> existing,
                                                     MemoryBudget* budget) {
  ASHLAR_CHECK(options.segment_bytes >= kLogBlockBytes &&
               options.segment_bytes % kLogBlockBytes == 0 &&
               2 * options.segment_bytes <= kMaximumSegmentCapacity);  // use_long_segments()
  ASHLAR_CHECK(options.ring_bytes >= kSmallestRingBytes && std::has_single_bit(options.ring_bytes));
  ASHLAR_CHECK(start.next_sequence > 0);
  std::unique_ptr<LogWriter> log(
      new LogWriter(env, std::move(folder), options, std::move(new_file_number), budget));
  ASHLAR_TRY(log->open(start, existing));
  return log;
}

// On a disk that is nearly full the log makes do with less, so that a database can be opened there:
// a smaller ring leaves room for a segment. Once there is room again, both grow as they would have.
Status LogWriter::open(const LogStart& start, const std::vector<SegmentInfo>& existing) {
  choose_generation(existing);
  ASHLAR_TRY(remove_if_there(join_path(folder_, kBallastName)));
  const LogOptions wanted = options_;
  small_bytes_ = options_.small_bytes;
  if (options_.reserve_number != 0)
    reserve_ = {options_.reserve_number, options_.first_reserve_bytes};
  options_.ring_bytes = small_or(options_.ring_bytes);
  note_ring_bytes(options_.ring_bytes);
  Status opened;
  do {
    opened = end_last_generation(start, existing);
    if (opened.ok()) opened = open_ring();
    if (opened.ok()) opened = start_at(start, existing);
  } while (opened.is(StatusCode::kNoSpace) && take_less_space());
  segment_bytes_ = options_.segment_bytes;
  options_ = wanted;
  const bool has_room =
      env_.free_bytes(folder_) >= options_.first_reserve_bytes + options_.first_ballast_bytes;
  if (opened.ok() && is_small() && !in_reserve_ && has_room)
    static_cast<void>(resize_reserve(options_.first_reserve_bytes));
  return opened;
}

bool LogWriter::take_less_space() {
  if (options_.ring_bytes <= kSmallestRingBytes) return false;
  ring_.reset();
  options_.ring_bytes /= 2;
  note_ring_bytes(options_.ring_bytes);
  options_.segment_bytes =
      std::max<std::size_t>(options_.segment_bytes / 2 / kLogBlockBytes, 1) * kLogBlockBytes;
  return true;
}

bool LogWriter::goes_on_within(const LogStart& start, const std::vector<SegmentInfo>& existing) {
  return !existing.empty() && existing.back().start < start.position &&
         start.position < existing.back().end();
}

Status LogWriter::open_ring() {
  const std::string path = join_path(folder_, kLogRingName);
  const std::string new_path = join_path(folder_, kNewLogRingName);
  ASHLAR_TRY(remove_if_there(new_path));
  ASHLAR_TRY_ASSIGN(const bool there, env_.exists(path));
  uint64_t bytes = 0;
  if (there) {
    ASHLAR_TRY_ASSIGN(const std::unique_ptr<File> file, env_.open_file(path, {}));
    ASHLAR_TRY_ASSIGN(bytes, file->size());
  }
  if (bytes != options_.ring_bytes) {
    // Nor is there a moment without one: a log that was not ended is not whole without its ring.
    Result<std::unique_ptr<MappedFile>> ring = make_ring(new_path, options_.ring_bytes);
    if (ring.ok()) {
      ring_ = std::move(ring).value();
      return env_.rename(new_path, path);
    }
    // A full disk has no room for two. What the old one held is in the segments by now.
    const bool can_be_shortened =
        ring.status().is(StatusCode::kNoSpace) && bytes > options_.ring_bytes;
    if (!can_be_shortened) return std::move(ring).status();
    ASHLAR_TRY_ASSIGN(const std::unique_ptr<File> file,
                      env_.open_file(path, {.mode = OpenMode::kReadWrite}));
    ASHLAR_TRY(file->truncate(options_.ring_bytes));
  }
  ASHLAR_TRY_ASSIGN(ring_, map_or_buffer_ring(env_, path, options_.ring_bytes));
  return {};
}

Status LogWriter::remove_if_there(const std::string& path) {
  ASHLAR_TRY_ASSIGN(const bool there, env_.exists(path));
  return there ? env_.remove(path) : Status();
}

Result<std::unique_ptr<MappedFile>> LogWriter::make_ring(const std::string& path,
                                                         std::size_t bytes) {
  ASHLAR_TRY(remove_if_there(path));
  ASHLAR_TRY_ASSIGN(const std::unique_ptr<File> file,
                    env_.open_file(path, {.mode = OpenMode::kCreate}));
  // All of its space now: a mapped page without space would end the process when it is touched.
  Status made = file->allocate(bytes);
  if (made.ok()) {
    Result<std::unique_ptr<MappedFile>> mapped = map_or_buffer_ring(env_, path, bytes);
    if (mapped.ok()) return mapped;
    made = std::move(mapped).status();
  }
  (void)env_.remove(path);
  return made;
}

// Goes on with another ring, if there is room for it. A larger one takes over what is not written
// yet, so that appends don't wait for the disk; for a smaller one that is written first. A power
// cut may leave both, and then nobody needs either.
Status LogWriter::replace_ring(std::size_t bytes) {
  const std::lock_guard ring_lock(ring_mutex_);
  if (ring_bytes() == bytes) return {};
  const std::string path = join_path(folder_, kNewLogRingName);
  Result<std::unique_ptr<MappedFile>> ring = make_ring(path, bytes);
  if (!ring.ok()) return {};
  const IoTurn turn(*this);
  const Exclusive exclusive(*this);
  if (failed_.load(std::memory_order_acquire)) return failure();
  if (bytes < ring_bytes()) {
    ASHLAR_TRY(or_fail_for_memory([&] { return empty_ring_until([] { return false; }); }));
    ASHLAR_CHECK(written() == end());
  }
  for (uint64_t at = written(); at < end();) {
    const uint64_t offset = at & (ring_bytes() - 1);
    const uint64_t piece = std::min(end() - at, ring_bytes() - offset);
    (*ring)->write(at & (bytes - 1), {ring_->data() + offset, piece});
    at += piece;
  }
  if (!store_ring_range(**ring, written(), end()).ok() ||
      !env_.rename(path, join_path(folder_, kLogRingName)).ok()) {
    (void)env_.remove(path);
    return {};
  }
  {
    const std::lock_guard lock(append_mutex_);
    ring_.swap(*ring);
    stored_ = end();
    note_ring_bytes(bytes);
  }
  return {};
}

// A frame that does not fit, or a busy writer, would pass through a small ring in many small
// writes.
Status LogWriter::outgrow_small_ring(uint64_t frame_bytes) {
  const bool will_do = is_small() && frame_bytes + 2 * kLogBlockBytes <= ring_bytes();
  if (ring_bytes() > small_bytes_ || will_do || in_reserve()) return {};
  return replace_ring(options_.ring_bytes);
}

void LogWriter::choose_generation(const std::vector<SegmentInfo>& existing) {
  const CacheIdentity identity = env_.cache_identity(folder_);
  do {
    generation_ = make_generation(env_.random(), identity);
  } while (std::any_of(existing.begin(), existing.end(),
                       [&](const SegmentInfo& info) { return info.generation == generation_; }));
}

// Before anything happens to the ring, without which a log that was not ended is not whole.
Status LogWriter::end_last_generation(const LogStart& start,
                                      const std::vector<SegmentInfo>& existing) {
  if (!goes_on_within(start, existing)) return {};
  return end_generation(env_, folder_, existing.back(), start.position, start.next_sequence - 1);
}

Status LogWriter::start_at(const LogStart& start, const std::vector<SegmentInfo>& existing) {
  const uint64_t position =
      goes_on_within(start, existing) ? existing.back().end() : log_block_up(start.position);
  last_sequence_ = start.next_sequence - 1;
  in_place_ = ring_->is_mapped();
  bypassed_ = !in_place_;
  // Where all of it is written first, a short one will do for whoever sets a few keys. Who does not
  // wait for the disk would be at its end before the next one is there.
  const std::size_t capacity =
      small_or(options_.prewrite ? std::min(options_.segment_bytes, options_.short_segment_bytes)
                                 : options_.segment_bytes);
  const bool is_last_attempt = options_.ring_bytes <= kSmallestRingBytes;
  // The ballast also has to hold a flush of what this segment takes.
  const uint64_t ballast =
      options_.first_ballast_bytes == 0 ? 0 : options_.first_ballast_bytes + capacity / 4 * 5;
  if (!is_last_attempt && env_.free_bytes(folder_) < capacity + kRoomLeftAtOpening + ballast)
    return Status::no_space(env_.describe_full_volume(folder_));
  SegmentInfo info{new_file_number_(), generation_, position, capacity, start.next_sequence};
  auto made = create_segment(env_, folder_, info, options_.prewrite && in_place_);
  if (made.status().is(StatusCode::kNoSpace) && is_last_attempt &&
      reserve_.number != 0) {  // [LOG-9]
    info.number = new_file_number_();
    info.capacity = reserve_.bytes;
    made = take_reserve(info);
    in_reserve_ = true;
  }
  ASHLAR_TRY_ASSIGN(std::unique_ptr<File> file, std::move(made));
  for (const SegmentInfo& earlier : existing) {
    ASHLAR_TRY_ASSIGN(const std::unique_ptr<File> opened,
                      env_.open_file(segment_path(folder_, earlier.number), {}));
    ASHLAR_TRY_ASSIGN(const uint64_t bytes, opened->size());
    segments_.push_back(std::make_unique<Segment>(Segment{earlier, nullptr, bytes}));
  }
  segments_.push_back(
      std::make_unique<Segment>(Segment{info, std::move(file), kLogBlockBytes + info.capacity}));
  segment_start_ = info.start;
  segment_end_ = info.end();
  sealed_ = rested_at_ = position;
  tail_.store(position, std::memory_order_release);
  written_.store(position, std::memory_order_release);
  durable_.store(position, std::memory_order_release);
  return {};
}

Status LogWriter::mark_start() {
  {
    const std::lock_guard lock(append_mutex_);
    const uint64_t tail = tail_.load(std::memory_order_relaxed);
    if (segment_end_ - tail <= kLogBlockBytes) return {};  // on a disk without room
    put_padding(kLogBlockBytes);
  }
  return sync(end());
}

Status LogWriter::close() {
  ASHLAR_TRY(sync(end()));
  drop_spares();
  drop_next_segment();
  if (reserve_.number != 0) remove_segment(std::exchange(reserve_, {}).number);
  // All before the end may be released; the log then goes on in the segment that was made ahead.
  if (end() == segment_end_ && next_segment_end_ != 0) enter_next_segment();
  if (end() < segment_end_) {
    ASHLAR_TRY(end_generation(env_, folder_, segment_at(end())->info, end(), last_sequence_));
  } else {
    // There is no room to say that the log ends. If a segment that was made ahead were found
    // without the ring, commits might be missing from it.
    ASHLAR_TRY_ASSIGN(const SegmentListing listing, list_segments(env_, folder_));
    const auto is_ahead = [this](const SegmentInfo& info) { return info.start >= end(); };
    if (!unremoved_.empty() || std::ranges::any_of(listing.segments, is_ahead)) return {};
    ASHLAR_TRY(env_.sync_folder(folder_));
  }
  ring_.reset();
  return env_.remove(join_path(folder_, kLogRingName));
}

void LogWriter::set_listener(std::function<void(Need)> listener) {
  listener_ = std::move(listener);
}

void LogWriter::set_archive(std::function<Status(const std::string& path)> archive) {
  archive_ = std::move(archive);
}

// [LOG-7] What was written when memory ran out is not known either.
template <typename Write>
Status LogWriter::or_fail_for_memory(Write&& write) {
  try {
    return write();
  } catch (const std::bad_alloc&) {
    failed_.store(true, std::memory_order_release);
    throw;
  }
}

// --- Appending ---------------------------------------------------------------------------------

Status LogWriter::append(SequenceNumber sequence, std::string_view operations, uint32_t digest,
                         uint64_t* end, bool may_use_reserve) {
  if (operations.size() > kMaximumCommitBytes) {
    return Status::too_large("commit of " + std::to_string(operations.size()) +
                             " bytes does not fit into a frame of the log");
  }
  if (failed_.load(std::memory_order_acquire)) return failure();
  bool appended = false;
  Notice notice;
  {
    const std::lock_guard lock(append_mutex_);
    appended = !bypassed_ && try_append(sequence, operations, digest, may_use_reserve);
    if (appended) {
      *end = tail_.load(std::memory_order_relaxed);
      notice = note_waiting();
    }
  }
  if (!appended) [[unlikely]] {
    return append_with_waits(sequence, operations, digest, end, may_use_reserve);
  }
  tell_listener(notice);
  return {};
}

// Every append that the fast path did not take: it has to wait, or the ring is not mapped.
[[gnu::noinline]] Status LogWriter::append_with_waits(SequenceNumber sequence,
                                                      std::string_view operations, uint32_t digest,
                                                      uint64_t* end, bool may_use_reserve) {
  // Accepts no further commit while earlier ones cannot be written [LOG-15].
  if (lacks_space_.load(std::memory_order_relaxed)) ASHLAR_TRY(write_out(Reach::kStableStorage));
  // A deletion may be here because the disk is full.
  if (!may_use_reserve) ASHLAR_TRY(outgrow_small_ring(kFrameHeaderBytes + operations.size()));
  std::optional<Notice> notice;
  const auto note_appended = [&] {
    *end = tail_.load(std::memory_order_relaxed);
    notice = note_waiting();
  };
  const auto append_now = [&]() -> Status {
    const std::lock_guard lock(append_mutex_);
    if (exclusive_ || files_are_closed_) return {};
    ASHLAR_TRY_ASSIGN(const bool appended,
                      try_append_and_store(sequence, operations, digest, may_use_reserve));
    if (appended) note_appended();
    return {};
  };
  ASHLAR_TRY(append_now());
  if (!notice) {
    ASHLAR_TRY(wait_for_segment(kFrameHeaderBytes + operations.size()));
    wait_for_room(kFrameHeaderBytes + operations.size());
    ASHLAR_TRY(append_now());
  }
  if (!notice) {
    const IoTurn turn(*this);
    ASHLAR_TRY(reopen_files());
    ASHLAR_TRY(or_fail_for_memory(
        [&] { return append_slowly(sequence, operations, digest, may_use_reserve); }));
    const std::lock_guard lock(append_mutex_);
    note_appended();
  }
  tell_listener(notice.value_or(Notice()));
  return {};
}

[[gnu::always_inline]] inline void LogWriter::tell_listener(Notice notice) {
  if (!listener_) return;
  if (notice.first) listener_(Need::kDurability);
  if (notice.urgent) listener_(Need::kRoom);
  if (notice.files) ask_for_files();
}

bool LogWriter::may_wait(uint64_t commit_bytes) {
  if (ring_is_nearly_full() || segment_is_late() || lacks_space_.load()) return true;
  const std::lock_guard lock(append_mutex_);
  const uint64_t bytes = kFrameHeaderBytes + commit_bytes;
  return exclusive_ || files_are_closed_ || !frame_fits(end(), bytes, segment_end_) ||
         !ring_has_room(end() + bytes);
}

void LogWriter::pause(uint64_t commit_bytes) {
  LogPauses::Situation now{.span_bytes = ring_bytes(), .commit_bytes = commit_bytes};
  if (segment_is_late()) now.span_bytes = std::min(now.span_bytes, late_span_.load());
  std::unique_lock appending(append_mutex_);
  now.position = end();
  now.sequence = last_sequence_;
  const std::chrono::milliseconds longest = pauses_.begin(now);
  if (longest.count() == 0) return;
  const bool room_is_asked_for = listener_ && urgent_noted_;
  appending.unlock();
  pause_count_.fetch_add(1, std::memory_order_relaxed);
  // Else writers would fill the rest first, and one would have to write and sync it by himself.
  if (room_is_asked_for && !io_busy_) env_.sleep(kWayGiven);
  {
    std::unique_lock lock(io_mutex_);
    io_done_.wait_for(lock, longest, [this] {
      return !(io_busy_ && ring_is_nearly_full()) && !segment_is_late();
    });
  }
  appending.lock();
  pauses_.end();
}

// That a frame of `bytes` does not fit may be for want of the next segment, which another thread is
// making. append_slowly() would write out all of the ring before it waited for that.
Status LogWriter::wait_for_segment(uint64_t bytes) {
  if (padded_log_end(bytes) > segment_bytes_) return {};
  {
    const std::lock_guard lock(append_mutex_);
    if (next_segment_end_ != 0 || in_reserve_ ||
        frame_fits(tail_.load(std::memory_order_relaxed), bytes, segment_end_)) {
      return {};
    }
  }
  const Status prepared = prepare_next_segment(bytes, IfTooSmall::kKeep);
  // On a full disk append_slowly() may still find a place.
  return may_succeed_later(prepared) ? Status() : prepared;
}

// As long as another thread writes, and makes room piece by piece.
void LogWriter::wait_for_room(uint64_t bytes) {
  uint64_t least_start = 0;
  {
    const std::lock_guard lock(append_mutex_);
    if (!frame_fits(end(), bytes, segment_end_)) least_start = segment_end_;
  }
  std::unique_lock lock(io_mutex_);
  io_done_.wait(lock,
                [&] { return !io_busy_ || ring_has_room(std::max(end(), least_start) + bytes); });
}

// Whether a log that ends at `end` still has all that is not written in the ring, padding up to
// the next border included.
bool LogWriter::ring_has_room(uint64_t end) const {
  return padded_log_end(end) - written_.load(std::memory_order_acquire) <= ring_bytes();
}

[[gnu::always_inline]] inline bool LogWriter::try_append(SequenceNumber sequence,
                                                         std::string_view operations,
                                                         uint32_t digest, bool may_use_reserve) {
  const uint64_t bytes = kFrameHeaderBytes + operations.size();
  if (!find_room(bytes, may_use_reserve)) return false;
  publish_commit(sequence, copy_commit(sequence, operations, digest), bytes);
  return true;
}

// As try_append(), for any ring [LOG-15]. After an error the commit is not part of the log, and the
// next one takes its place.
Result<bool> LogWriter::try_append_and_store(SequenceNumber sequence, std::string_view operations,
                                             uint32_t digest, bool may_use_reserve) {
  const uint64_t bytes = kFrameHeaderBytes + operations.size();
  if (!find_room(bytes, may_use_reserve)) return false;
  const uint64_t start = copy_commit(sequence, operations, digest);
  // Includes the padding before the commit, unless a segment has that already.
  ASHLAR_TRY(store_ring_range(*ring_, std::max(stored_, written()), start + bytes));
  stored_ = start + bytes;
  publish_commit(sequence, start, bytes);
  return true;
}

[[gnu::always_inline]] inline bool LogWriter::find_room(uint64_t frame_bytes,
                                                        bool may_use_reserve) {
  if (in_reserve_ && !may_use_reserve) [[unlikely]]
    return false;  // [LOG-9]
  const uint64_t tail = tail_.load(std::memory_order_relaxed);
  if (frame_fits(tail, frame_bytes, segment_end_)) [[likely]] {
    return ring_has_room(tail + frame_bytes);
  }
  return try_leave_segment(frame_bytes, may_use_reserve);
}

// Leaves room in the ring for the frame.
bool LogWriter::try_leave_segment(uint64_t frame_bytes, bool may_use_reserve) {
  const uint64_t left = segment_end_ - tail_.load(std::memory_order_relaxed);
  const bool next_takes_it = next_segment_end_ != 0 &&
                             frame_fits(segment_end_, frame_bytes, next_segment_end_) &&
                             (may_use_reserve || !next_is_reserve_);
  if (!next_takes_it || left > kInlinePaddingBytes || !ring_has_room(segment_end_ + frame_bytes)) {
    return false;
  }
  put_padding(left);
  enter_next_segment();
  return true;
}

std::optional<uint64_t> LogWriter::begin_segment_for(std::size_t operation_bytes) {
  const uint64_t bytes = kFrameHeaderBytes + operation_bytes;
  const std::lock_guard lock(append_mutex_);
  const bool has_left = !exclusive_ && !files_are_closed_ && !in_reserve_ &&
                        !frame_fits(end(), bytes, segment_end_) && try_leave_segment(bytes, false);
  return has_left ? std::optional(segment_start_) : std::nullopt;
}

FrameHeader LogWriter::make_header(FrameKind kind, SequenceNumber sequence, uint64_t bytes,
                                   uint64_t position) const {
  const uint64_t unsynced = position - durable_.load(std::memory_order_acquire);
  return {static_cast<uint32_t>(bytes), kind, sequence,
          static_cast<uint32_t>(std::min<uint64_t>(unsynced, UINT32_MAX))};
}

// Copies the frame into the ring at the end of the log, and returns that position.
[[gnu::always_inline]] inline uint64_t LogWriter::copy_commit(SequenceNumber sequence,
                                                              std::string_view operations,
                                                              uint32_t digest) {
  ASHLAR_CHECK(sequence == last_sequence_ + 1);  // [LOG-2]
  const uint64_t tail = tail_.load(std::memory_order_relaxed);
  const uint64_t bytes = kFrameHeaderBytes + operations.size();
  char header[kFrameHeaderBytes];
  encode_frame_header(make_header(FrameKind::kCommit, sequence, bytes, tail), digest, generation_,
                      tail, header);
  write_ring(tail, std::string_view(header, sizeof(header)));
  write_ring(tail + kFrameHeaderBytes, operations);
  return tail;
}

[[gnu::always_inline]] inline void LogWriter::publish_commit(SequenceNumber sequence,
                                                             uint64_t start, uint64_t frame_bytes) {
  last_operations_ = start + kFrameHeaderBytes;
  last_sequence_ = sequence;
  tail_.store(start + frame_bytes, std::memory_order_release);
}

// `bytes` is 0 or at least a frame's header [LOG-3].
void LogWriter::put_padding(uint64_t bytes) {
  if (bytes == 0) return;
  const uint64_t tail = tail_.load(std::memory_order_relaxed);
  char header[kFrameHeaderBytes];
  encode_frame_header(make_header(FrameKind::kPadding, last_sequence_, bytes, tail), 0, generation_,
                      tail, header);
  write_ring(tail, std::string_view(header, sizeof(header)));
  zero_ring(tail + kFrameHeaderBytes, bytes - kFrameHeaderBytes);
  tail_.store(tail + bytes, std::memory_order_release);
}

void LogWriter::enter_next_segment() {
  segment_start_ = segment_end_;
  segment_end_ = next_segment_end_;
  next_segment_end_ = 0;
  in_reserve_ = std::exchange(next_is_reserve_, false);
  files_noted_ = false;
}

[[gnu::always_inline]] inline LogWriter::Notice LogWriter::note_waiting() {
  const uint64_t tail = tail_.load(std::memory_order_relaxed);
  Notice notice;
  notice.first = !first_noted_;
  notice.urgent = !urgent_noted_ && tail > sealed_ + kLogFlushBytes &&
                  (last_sequence_ >= sealed_sequence_ + kCommitsBetweenWrites ||
                   tail > sealed_ + ring_bytes() / 4);
  notice.files = !files_noted_ && (lacks_next_segment() || ring_is_outgrown());
  if (urgent_noted_) keep_borders();
  first_noted_ |= notice.first;
  urgent_noted_ |= notice.urgent;
  files_noted_ |= notice.files;
  return notice;
}

// [LOG-11]
[[gnu::always_inline]] inline void LogWriter::keep_borders() {
  const uint64_t tail = tail_.load(std::memory_order_relaxed);
  const uint64_t last = borders_.empty() ? sealed_ : borders_.back();
  if (tail < last + kBytesBetweenBorders || borders_.size() == borders_.capacity()) return;
  put_padding(padded_log_end(tail) - tail);
  borders_.push_back(tail_.load(std::memory_order_relaxed));
}

// The first border behind `from`, at most `to`; forgets those before it.
uint64_t LogWriter::next_border(uint64_t from, uint64_t to) {
  const std::lock_guard lock(append_mutex_);
  std::erase_if(borders_, [from](uint64_t border) { return border <= from; });
  return borders_.empty() ? to : std::min(borders_.front(), to);
}

[[gnu::always_inline]] inline void LogWriter::write_ring(uint64_t position,
                                                         std::string_view bytes) {
  const uint64_t offset = position & (ring_bytes() - 1);
  const std::string_view first = bytes.substr(0, ring_bytes() - offset);
  ring_->write(offset, first);
  if (first.size() < bytes.size()) ring_->write(0, bytes.substr(first.size()));
}

void LogWriter::zero_ring(uint64_t position, uint64_t bytes) {
  for (uint64_t done = 0; done < bytes; done += sizeof(kZeroBlock)) {
    const uint64_t piece = std::min<uint64_t>(sizeof(kZeroBlock), bytes - done);
    write_ring(position + done, std::string_view(kZeroBlock, piece));
  }
}

// Writes all that has been appended to segments, piece by piece, unless a piece is enough.
template <typename Enough>
Status LogWriter::empty_ring_until(Enough&& enough) {
  if (failed_.load(std::memory_order_acquire)) return failure();
  const uint64_t to = seal(Reach::kSegments);
  while (written() < to) {
    const uint64_t border = next_border(written(), to);
    ASHLAR_TRY(write_blocks(written(), border, Writing::kPlain));
    note_written(border);
    if (enough()) break;
  }
  return {};
}

void LogWriter::note_written(uint64_t border) {
  {
    const std::lock_guard lock(io_mutex_);
    written_.store(border, std::memory_order_release);
    if (full_and_durable_ > durable()) {
      forget_callers(full_and_durable_);
      durable_.store(full_and_durable_, std::memory_order_release);
    }
  }
  io_done_.notify_all();
}

void LogWriter::note_durable(uint64_t border) {
  {
    const std::lock_guard lock(io_mutex_);
    expected_callers_ = awaited_.size();
    forget_callers(border);
    written_.store(border, std::memory_order_release);
    durable_.store(border, std::memory_order_release);
  }
  io_done_.notify_all();
}

// For an append that has to wait: for room in the ring, which may come with the first piece that is
// written, or for a segment, or because its frame is too large for the ring. With all others kept
// out and everything written, the ring is free.
Status LogWriter::append_slowly(SequenceNumber sequence, std::string_view operations,
                                uint32_t digest, bool may_use_reserve) {
  const Exclusive exclusive(*this);
  if (failed_.load(std::memory_order_acquire)) return failure();
  Result<bool> appended = false;
  // True if the commit was added, or failed.
  const auto append_now = [&] {
    const std::lock_guard lock(append_mutex_);
    appended = try_append_and_store(sequence, operations, digest, may_use_reserve);
    return appended.value_or(true);
  };
  // Nothing but another Exclusive may have been in its way.
  if (!append_now()) ASHLAR_TRY(empty_ring_until(append_now));
  if (appended.value_or(true)) return appended.status();
  const uint64_t bytes = kFrameHeaderBytes + operations.size();
  // [LOG-9] Whoever may not use the reserve waits until there is a segment behind it.
  if (!may_use_reserve && in_reserve()) {
    ASHLAR_TRY(prepare_next_segment(bytes, IfTooSmall::kReplace));
  }
  if (!frame_fits(end(), bytes, segment_end_))
    ASHLAR_TRY(leave_segment_for(bytes, may_use_reserve));
  if (append_now()) return appended.status();
  return put_through(FrameKind::kCommit, sequence, operations, bytes, digest);
}

// Pads the current segment to its end and goes on in the next, which takes a frame of that size.
Status LogWriter::leave_segment_for(uint64_t frame_bytes, bool may_use_reserve) {
  Status prepared = prepare_next_segment(frame_bytes, IfTooSmall::kReplace);
  if (prepared.is(StatusCode::kNoSpace) && may_use_reserve &&
      prepare_from_reserve(frame_bytes).ok()) {
    prepared = {};
  }
  ASHLAR_TRY(prepared);
  const uint64_t left = segment_end_ - end();
  if (left != 0) ASHLAR_TRY(put_through(FrameKind::kPadding, last_sequence_, {}, left, 0));
  const std::lock_guard lock(append_mutex_);
  enter_next_segment();
  return {};
}

Status LogWriter::enter_short_segment() {
  const IoTurn turn(*this);
  const Exclusive exclusive(*this);
  ASHLAR_TRY(or_fail_for_memory([&] { return make_durable(); }));
  try {
    if (!prepare_short_segment().ok()) return {};  // nothing is lost by staying
    if (!reopen_files().ok()) return failure();
  } catch (const std::bad_alloc&) {
    return {};
  }
  return or_fail_for_memory([&] { return skip_rest_of_segment(); });
}

void LogWriter::close_files() {
  const IoTurn turn(*this);
  const Exclusive exclusive(*this);
  // A failure is met by whoever writes next [LOG-7].
  if (durable() < end() || !failure().ok() || !check_open_segments().ok()) return;
  const std::lock_guard segments_lock(segments_mutex_);
  for (const auto& segment : segments_) {
    if (segment->file == nullptr) continue;
    const Result<uint32_t> checksum = checksum_last_block(*segment->file, segment->info);
    if (!checksum.ok()) continue;
    segment->closed_checksum = *checksum;
    segment->file.reset();
    const std::lock_guard lock(append_mutex_);
    files_are_closed_ = true;
  }
}

// As leave_segment_for(), but the padding's zeros are not written: of a frame of padding its header
// is all that is read. The log must be durable.
Status LogWriter::skip_rest_of_segment() {
  const uint64_t start = end();
  ASHLAR_CHECK(start == durable());
  if (start < segment_end_) {
    char header[kFrameHeaderBytes];
    encode_frame_header(
        make_header(FrameKind::kPadding, last_sequence_, segment_end_ - start, start), 0,
        generation_, start, header);
    zero_ring(start, kLogBlockBytes);
    write_ring(start, std::string_view(header, sizeof(header)));
    ASHLAR_TRY(write_blocks_or_fail(start, start + kLogBlockBytes, Writing::kSynced));
  }
  {
    const std::lock_guard lock(append_mutex_);
    sealed_ = rested_at_ = segment_end_;
    tail_.store(segment_end_, std::memory_order_release);
    enter_next_segment();
  }
  note_durable(sealed_);
  return {};
}

// Writes a frame of `bytes`, and padding behind it, to the segment piece by piece, with the ring as
// buffer. Nothing else may be waiting in the ring.
Status LogWriter::put_through(FrameKind kind, SequenceNumber sequence, std::string_view operations,
                              uint64_t bytes, uint32_t digest) {
  const uint64_t start = end();
  ASHLAR_CHECK(start == written() && start % kLogBlockBytes == 0);
  ASHLAR_CHECK(sequence == last_sequence_ + (kind == FrameKind::kCommit ? 1 : 0));  // [LOG-2]
  uint64_t written = start;
  uint64_t filled = start;
  const uint64_t piece_bytes = std::min<uint64_t>(kWriteThroughBytes, ring_bytes());
  const auto add = [&](std::string_view part) -> Status {
    while (!part.empty()) {
      const std::string_view piece = part.substr(0, written + piece_bytes - filled);
      write_ring(filled, piece);
      filled += piece.size();
      part.remove_prefix(piece.size());
      if (filled - written < piece_bytes) continue;
      ASHLAR_TRY(write_blocks_or_fail(written, filled, Writing::kPlain));
      written = filled;
    }
    return {};
  };
  const auto add_zeros = [&](uint64_t count) -> Status {
    for (; count > 0; count -= std::min<uint64_t>(count, sizeof(kZeroBlock))) {
      ASHLAR_TRY(add(std::string_view(kZeroBlock, std::min<uint64_t>(count, sizeof(kZeroBlock)))));
    }
    return {};
  };
  const auto add_header = [&](FrameKind of, uint64_t frame_bytes, uint32_t its_digest) {
    char header[kFrameHeaderBytes];
    encode_frame_header(make_header(of, sequence, frame_bytes, filled), its_digest, generation_,
                        filled, header);
    return add(std::string_view(header, sizeof(header)));
  };
  ASHLAR_TRY(add_header(kind, bytes, digest));
  ASHLAR_TRY(add(operations));
  ASHLAR_TRY(add_zeros(bytes - kFrameHeaderBytes - operations.size()));
  if (const uint64_t padding = padded_log_end(filled) - filled; padding != 0) {
    ASHLAR_TRY(add_header(FrameKind::kPadding, padding, 0));
    ASHLAR_TRY(add_zeros(padding - kFrameHeaderBytes));
  }
  ASHLAR_TRY(write_blocks_or_fail(written, filled, Writing::kPlain));
  {
    const std::lock_guard lock(append_mutex_);
    last_operations_ = start + kFrameHeaderBytes;
    last_sequence_ = sequence;
    sealed_ = filled;
    tail_.store(filled, std::memory_order_release);
  }
  note_written(filled);
  return {};
}

// --- Writing out -------------------------------------------------------------------------------

Status LogWriter::sync(uint64_t position) {
  if (durable() >= position || ASHLAR_MUTANT("log-not-synced")) return {};
  ASHLAR_CHECK(position <= end());
  const IoTurn turn(*this, position, IoTurn::Waiter::kCommit);
  if (!turn.held()) return {};
  gather();
  return or_fail_for_memory([&] { return make_durable(); });
}

// The threads that the last write released are about to come with their next commits: a moment's
// patience takes all of them along, where otherwise every second group would be half as large.
void LogWriter::gather() const {
  const auto all_are_here = [this] {
    return callers_.load(std::memory_order_relaxed) >= expected_callers_;
  };
  if (all_are_here()) return;
  const uint64_t end = env_.monotonic_ns() + write_ns_.load(std::memory_order_relaxed) / kPatience;
  while (!all_are_here() && env_.monotonic_ns() < end) std::this_thread::yield();
}

// Under io_mutex_: those who wait for positions up to this one.
void LogWriter::forget_callers(uint64_t position) {
  std::erase_if(awaited_, [position](uint64_t awaited) { return awaited <= position; });
  callers_.store(awaited_.size(), std::memory_order_relaxed);
}

// Until it is this thread's turn or the log is durable up to `position`, for about as long as a
// write takes: being woken costs a good part of that, for each of those who wait.
void LogWriter::wait_awake(uint64_t position) const {
  const uint64_t most = std::min(2 * write_ns_.load(std::memory_order_relaxed), kLongestWaitAwake);
  const uint64_t end = env_.monotonic_ns() + most;
  while (io_busy_.load(std::memory_order_acquire) && durable() < position &&
         env_.monotonic_ns() < end) {
    std::this_thread::yield();
  }
}

Status LogWriter::write_out(Reach reach) {
  const bool plainly = reach == Reach::kSegments;
  if (!plainly) {
    // Also where nothing is sealed below, as all is durable with a segment that became full.
    const std::lock_guard lock(append_mutex_);
    first_noted_ = false;
  }
  if (const uint64_t position = end(); position > (plainly ? written() : durable())) {
    // Threads that commit to the disk without a pause may take every turn, and write this, too.
    const IoTurn turn(*this, position, IoTurn::Waiter::kOther, reach);
    if (turn.held()) {
      ASHLAR_TRY(or_fail_for_memory(
          [&] { return plainly ? empty_ring_until([] { return false; }) : make_durable(); }));
    }
  }
  return failed_.load(std::memory_order_acquire) ? failure() : Status();
}

// One synced write where everything before is durable, as it is among commits that wait for the
// disk; otherwise plain ones and a sync behind them.
Status LogWriter::make_durable() {
  if (failed_.load(std::memory_order_acquire)) return failure();
  ASHLAR_TRY(check_open_segments_if_due());
  const uint64_t to = seal(Reach::kStableStorage);
  if (durable() < to) synced_writes_.note(to - durable());
  while (durable() < to && durable() == written()) {
    const uint64_t border = next_border(written(), to);
    const uint64_t start = env_.monotonic_ns();
    ASHLAR_TRY(write_blocks(written(), border, Writing::kSynced));
    write_ns_.store(env_.monotonic_ns() - start, std::memory_order_relaxed);
    note_durable(border);
  }
  while (written() < to) {
    const uint64_t border = next_border(written(), to);
    ASHLAR_TRY(write_blocks(written(), border, Writing::kPlain));
    note_written(border);
  }
  if (durable() == to) return {};
  ASHLAR_TRY(sync_segment(to - 1));
  note_durable(to);
  return {};
}

// Pads the log to a border, so that no block is written twice [LOG-1]; returns its end. Whoever
// hears that something waits makes it durable: what is sealed only to make room waits for him
// still.
uint64_t LogWriter::seal(Reach reach) {
  const std::lock_guard lock(append_mutex_);
  const uint64_t tail = tail_.load(std::memory_order_relaxed);
  put_padding(padded_log_end(tail) - tail);
  sealed_ = tail_.load(std::memory_order_relaxed);
  // One more border; the last of several that lie close together will do.
  if (!borders_.empty() && sealed_ < borders_.back() + kBytesBetweenBorders / 2)
    borders_.pop_back();
  if (borders_.size() < borders_.capacity()) borders_.push_back(sealed_);
  if (reach == Reach::kStableStorage) first_noted_ = false;
  urgent_noted_ = false;
  sealed_sequence_ = last_sequence_;
  return sealed_;
}

// Writes whole blocks out of the ring. If kSynced, they are on stable storage when this returns;
// if not, those that fill a segment are [LOG-12].
Status LogWriter::write_blocks(uint64_t from, uint64_t to, Writing writing) {
  ASHLAR_CHECK(from % kLogBlockBytes == 0 && to % kLogBlockBytes == 0);
  const bool synced = writing == Writing::kSynced;
  if (synced) syncs_.fetch_add(1, std::memory_order_relaxed);
  while (from < to) {
    const Segment* const segment = segment_at(from);
    const uint64_t offset = from & (ring_bytes() - 1);
    const uint64_t bytes = std::min({to - from, segment->info.end() - from, ring_bytes() - offset});
    const uint64_t place = segment->info.offset_of(from);
    const std::string_view blocks(ring_->data() + offset, bytes);
    Status written =
        synced ? segment->file->write_synced(place, blocks) : segment->file->write(place, blocks);
    if (!in_place_) {  // [LOG-15]
      const bool is_full = written.is(StatusCode::kNoSpace);
      lacks_space_.store(is_full, std::memory_order_relaxed);
      if (is_full) return written;
    }
    if (!written.ok()) return fail(std::move(written));
    bytes_written_.fetch_add(bytes, std::memory_order_relaxed);
    from += bytes;
    if (!synced && from == segment->info.end()) {
      ASHLAR_TRY(sync_segment(from - 1));
      full_and_durable_ = from;
    }
  }
  return {};
}

// For blocks beyond end(), which no retry would write again: what reached the segment of them would
// conflict with the next frames at these positions.
Status LogWriter::write_blocks_or_fail(uint64_t from, uint64_t to, Writing writing) {
  Status written = write_blocks(from, to, writing);
  return written.is(StatusCode::kNoSpace) ? fail(std::move(written)) : written;
}

// Makes all that was written to the segment with this position durable.
Status LogWriter::sync_segment(uint64_t position) {
  syncs_.fetch_add(1, std::memory_order_relaxed);
  Status synced = segment_at(position)->file->sync();
  return synced.ok() ? synced : fail(std::move(synced));
}

// The first failure of a segment is for ever [LOG-7].
Status LogWriter::fail(Status reason) {
  const std::lock_guard lock(io_mutex_);
  if (failure_.ok()) failure_ = reason;
  failed_.store(true, std::memory_order_release);
  // Also when the disk was full: the segment's space had been set aside, so that is not all there
  // is to it.
  return reason.is(StatusCode::kNoSpace) ? Status::io_error(std::string(reason.message())) : reason;
}

Status LogWriter::failure() const {
  const std::lock_guard lock(io_mutex_);
  if (failed_.load(std::memory_order_acquire) && failure_.ok()) {
    return Status::read_only("the log takes no more writes since memory ran out during one");
  }
  if (failure_.ok()) return {};
  return Status::read_only("the log takes no more writes since one failed: " +
                           failure_.to_string());
}

}  // namespace ashlar
