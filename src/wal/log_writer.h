// The writing end of the log: commits go to a ring mapped into memory, and from there to segments,
// where the disk has them for good after a synced write, or with the next sync of the segment.
//
// log_writer.cc appends and writes out; log_writer_segments.cc sees to the segments' files,
// log_writer_reserves.cc to the space that is set aside for a full disk, and log_writer_names.cc
// to files that are closed or lost.
#pragma once

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "base/memory_budget.h"
#include "base/spin_mutex.h"
#include "env/env.h"
#include "wal/log_format.h"
#include "wal/log_pauses.h"
#include "wal/synced_writes.h"

namespace ashlar {

inline constexpr std::size_t kSmallestRingBytes = 16 << 10;

struct LogOptions {
  std::size_t segment_bytes = 0;  // capacity of a segment; a multiple of 4096
  // Of that of enter_short_segment() and, if it is written first, of the first.
  std::size_t short_segment_bytes = kShortLogSegmentBytes;
  std::size_t ring_bytes = 0;                           // a power of two, at least 16 KiB
  std::size_t small_ring_bytes = kMinimumLogRingBytes;  // the same, of what rest() leaves of it
  // Writes zeros into new segments, so that a synced write later changes no metadata of the file,
  // as long as such writes are small. They begin short then, and grow with what is written without
  // a rest().
  bool prewrite = false;
  std::size_t ballast_bytes = 0;     // of the file for lend_ballast(), at least
  uint64_t first_ballast_bytes = 0;  // what the first ring and segment leave for it, if they can
  // Released segments are kept for another use, as long as so many of segment_bytes in all.
  std::size_t spare_segments = 2;
  std::size_t small_bytes = 0;  // with which the log begins; see LogWriter::rest()
  // Of the reserve that a small log begins with, if there is room.
  uint64_t first_reserve_bytes = 0;
  uint64_t reserve_number = 0;  // of a durable blank file with that capacity, for any log; or 0
};

// Where a new generation of the log begins.
struct LogStart {
  uint64_t position = 0;  // rounded up to a multiple of 4096
  SequenceNumber next_sequence = 0;
};

struct LogStatistics {
  uint64_t segments = 0;       // files, those kept for another use included
  uint64_t segment_bytes = 0;  // their length
  uint64_t bytes_written = 0;  // to segments, padding included, since the log was created
  uint64_t syncs = 0;          // rounds of synced writing
  uint64_t pauses = 0;         // of writers, before ring or segment were full
};

// The disk space of the segments that a replay from some position reads.
struct LogSpace {
  uint64_t passed_bytes = 0;    // before the position
  uint64_t replayed_bytes = 0;  // from there to the end of the log
  uint64_t unused_bytes = 0;    // after the end of the log
};

// The log of one open database.
//
// Ownership: one per database; owns the mapping of the ring and the open segments. Destroying it
//            writes nothing out: whoever wants that calls close() first.
// Threads:   any, for every function but create(), set_listener() and set_archive(). The
//            order in which append() is entered is the order of the sequences, which the caller
//            sees to.
// Invariant: [LOG-6] everything in [written(), end()) is in the ring, and everything before it in
//            segments; what lies before durable(), which is not beyond written(), stays there when
//            the power fails.
//            [LOG-7] After a write to a segment failed, no append or sync ever succeeds again: what
//            the disk holds is not known any more, and a retry could report success for lost data
//            (Rebello et al., ATC 2020).
//            [LOG-9] A segment is kept in reserve, with its space set aside. It is used when no
//            other can be made, and then holds no commit but those that may use it, until another
//            segment could be made behind it.
//            [LOG-11] written() and durable() are borders of blocks and of frames, so that what
//            only the ring holds begins with a frame.
//            [LOG-12] A segment is durable before anything is written to the next: a frame in a
//            later one shows that this one was whole.
//            [LOG-13] A segment whose file has another name, too, is not written to again: when it
//            is released, its name here is removed, and nothing else.
//            [LOG-10] The ballast, a blank file, has its full size before anything but the reserve
//            takes room: segments that no flush can release any more would fill the disk for
//            ever.
//            [LOG-15] A ring that is not mapped has each commit written to its file before end()
//            moves. Its file system may be copy-on-write, so segments are neither zero-filled nor
//            reused, and a segment write that finds the disk full is retried despite [LOG-7].
//            [LOG-17] Segments that may still be written are closed only while all of the log is
//            durable. They are reopened before end() moves, and must not have changed.
class LogWriter {
 public:
  // Creates the ring, if it is missing or of another size, and the first segment, with a new
  // random generation. `new_file_number` is called from append() and make_files(), too. `existing`:
  // segments that replay found and that are needed until release(). Whatever the ring holds is
  // lost: complete_newest_generation() comes first. On a disk without room for both they are made
  // smaller than asked for; kNoSpace if it has none at all. `budget` may be null.
  static Result<std::unique_ptr<LogWriter>> create(Env& env, std::string folder,
                                                   const LogOptions& options, const LogStart& start,
                                                   std::function<uint64_t()> new_file_number,
                                                   std::vector<SegmentInfo> existing,
                                                   MemoryBudget* budget);
  ~LogWriter();
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;

  // Makes the log end behind where it started, durably, whatever is appended: whoever notes where
  // that is will miss this generation if its files get lost. To be called before the first
  // append(). Errors as for sync().
  Status mark_start();

  // Makes all of the log durable and gives back the room that it does not need while no database is
  // open: the ring, the files kept for later, what the last segment has left. Nothing but
  // durable(), leave_ballast() and the destructor may be called afterwards, and nothing at the same
  // time. Errors as for sync(); room that can't be given back is taken, or used, by the next
  // generation.
  Status close();
  // Sets the size of the ballast for the next opening, as far as there is room.
  void leave_ballast(uint64_t bytes);

  // kIoError, and the log has failed [LOG-7], if a segment that is open for writing was unlinked or
  // replaced, alone or with its folder. Syncs check this by themselves, at most every 10 ms.
  Status check_open_segments();
  // kIoError if a segment is missing that replay from `position` needs.
  Status check_segments_from(uint64_t position) const;

  // Adds one commit: `operations`, encoded, whose checksums have the crc32c `digest`. On return it
  // survives the end of the process. *end gets the position behind its frame. Mostly it waits for
  // nothing. It waits for the disk if the ring is full, a segment has to be made, or the frame
  // does not fit into the ring.
  //   kTooLarge  the operations take more than kMaximumCommitBytes.
  // `may_use_reserve`: for commits that only delete, which go on for a while on a full disk.
  //   kNoSpace   there is no room for a new segment; nothing was added, a later call tries again.
  //   kBusy      the same for want of file descriptors.
  //   kIoError   a write failed during this very call; kReadOnly: one failed earlier.
  Status append(SequenceNumber sequence, std::string_view operations, uint32_t digest,
                uint64_t* end, bool may_use_reserve = false);

  // So that append() rarely has to: waits for up to 20 ms now and then if the ring is more than
  // three quarters full or the next segment is late. To be called once for each commit, without a
  // lock that other writers need.
  void pause_if_nearly_full(uint64_t commit_bytes) {
    if (ring_is_nearly_full() || segment_is_late()) [[unlikely]]
      pause(commit_bytes);
  }

  // Whether append() or pause_if_nearly_full() might wait now, for a commit of this size.
  bool may_wait(uint64_t commit_bytes);

  // Goes on in the next segment now, as the append() of `operation_bytes` that is to follow would,
  // and returns its first position. None, and nothing happens, if the commit fits into the current
  // one, or that append would have to wait. For whoever orders its calls.
  std::optional<uint64_t> begin_segment_for(std::size_t operation_bytes);

  // Where the operations of the last frame begin. For whoever orders the calls of append().
  uint64_t last_operations() const { return last_operations_; }

  // Returns when everything before `position`, which is at most end(), is on stable storage. One
  // caller writes for all that wait at that moment (group commit: Helland et al., HPTS 1987).
  //   kIoError, kReadOnly  as for append().
  //   kNoSpace             only with an unmapped ring [LOG-15]; a later call tries again.
  Status sync(uint64_t position);

  // How far write_out() takes what has been appended: out of the ring, which makes room there, or
  // to stable storage.
  enum class Reach : unsigned char { kSegments, kStableStorage };
  // Moves what only the ring holds into segments. For the background: does nothing if there is
  // nothing to do. Errors as for sync().
  Status write_out(Reach reach);
  // Makes the next segment if an eighth of the current one is used, the ring if it is small and the
  // reserve if it is missing, so that no append has to. Waits for the disk several times: for
  // another thread of the background, as writers may fill the ring meanwhile. What there is no room
  // for is made by a later call. Errors as for sync().
  Status make_files();
  // Whether there may be something for it to do.
  bool wants_files();

  // Where the log ends, up to where it is in segments, and up to where it is on stable storage.
  uint64_t end() const { return tail_.load(std::memory_order_acquire); }
  uint64_t written() const { return written_.load(std::memory_order_acquire); }
  uint64_t durable() const { return durable_.load(std::memory_order_acquire); }

  // What append() tells the background.
  enum class Need : unsigned char {
    kDurability,  // the first frame waits to be made durable, which is to happen in time
    kRoom,        // more than kLogFlushBytes wait, in many commits or a quarter of the ring
    kFiles,       // the next segment is to be made, even while the log is being written out
  };
  // `listener` is called from append(), outside the locks, once for each need until it is met. To
  // be set before the first append.
  void set_listener(std::function<void(Need)> listener);

  // `archive` is called with the path of each segment that is needed no more. The file is removed
  // when that succeeds, and not used again; else it is kept, and tried again by the next release().
  // To be set before the first release.
  void set_archive(std::function<Status(const std::string& path)> archive);

  // Nothing before `position` is needed any more. Of the segments that lie wholly before it and
  // are on stable storage, some are kept for another use (LogOptions::spare_segments) and the
  // others removed; or they are all archived and removed. What can't be is tried again by the next
  // call.
  Status release(uint64_t position);

  // Those that are not released, oldest first.
  std::vector<SegmentInfo> segments() const;
  // The segments that may be shared: made by this object, and wholly within [from, to), which is at
  // most end(). They stay until they are released. None if links can't be made here.
  std::vector<SegmentInfo> segments_within(uint64_t from, uint64_t to) const;
  // Gives the file of a segment that is not released, and durable to its end, the name `path`
  // besides its own [LOG-13]; the name is not durable yet. Errors of Env::link; kUnsupported behind
  // one that says that links can't be made here.
  Status share(uint64_t number, const std::string& path);

  // Whether segments made from now on are twice as long, where there is room: while most of them
  // are shared, and none comes back, that saves half of the files.
  void use_long_segments(bool use) { long_segments_.store(use, std::memory_order_relaxed); }

  // Removes the segments that are kept for another use. False if there are none.
  bool drop_spares();
  // For times when nobody writes: drops the spares, and the segment that was made ahead if it is a
  // long one, and goes on with a small ring. make_files() makes both again, when somebody writes.
  //
  // `small_bytes`, a power of two of at least 16 KiB, makes the log small until 64 KiB more are
  // appended: its ring and segments have that size, its reserve at least twice that, and
  // LogOptions::ballast_bytes does not apply.
  void rest(std::size_t small_bytes = 0);
  // The reserve of a small log is to hold this many synced deletions, or as many as a resting log
  // of the usual size would. make_files() and rest() resize it.
  void plan_for_deletions(uint64_t count);
  bool is_small() const {
    return small_bytes_.load(std::memory_order_relaxed) != 0 &&
           end() < rested_at_.load(std::memory_order_relaxed) + kSmallLogTrafficBytes;
  }
  // [LOG-17] Gives up the segments' descriptors until the next append(), if that is possible.
  void close_files();
  LogSpace space_from(uint64_t position) const;
  // Goes on in a segment of LogOptions::short_segment_bytes, so that release() gives back what the
  // current one has left. Waits for the disk, as whoever appends meanwhile may have to: for a
  // database in which nobody writes. Stays where it is if the current segment is no longer than
  // that, another was made behind it, or none can be made. Errors as for sync().
  Status enter_short_segment();

  // `policy` gives the size of the ballast for a given room_bytes(), and for the bytes of commits
  // that the segments can still take. It is called whenever a segment is made or released, with
  // locks held. If that size does not fit now, the first segment counts as the reserve. To be set
  // before the first append.
  using BallastPolicy = std::function<uint64_t(uint64_t room_bytes, uint64_t unwritten_bytes)>;
  void set_ballast_policy(BallastPolicy policy);
  // Env::free_bytes() and the ballast together.
  uint64_t room_bytes() const;
  // [LOG-10] Gives the ballast its full size. After kNoSpace the caller must not take space.
  Status restore_ballast();
  // Whether the ballast is complete and a further segment exists. Makes both if it can.
  bool has_room_for_sets();
  // [LOG-9] Makes a reserve that holds a commit of this size, unless there is one. Takes its space
  // from the ballast, of which `kept_ballast_bytes` must remain; kNoSpace otherwise.
  Status renew_reserve(uint64_t commit_bytes, uint64_t kept_ballast_bytes);
  // [LOG-10] Drops spares and removes the ballast, so that a flush finds room when the disk is
  // full. False if there was nothing to remove, unless the caller `has_other_room` that writers
  // must not take. If true, take_back_ballast() has to follow.
  bool lend_ballast(bool has_other_room = false);
  // Makes it again, if there is room and memory.
  void take_back_ballast();
  // Meanwhile no segment is made. Any thread.
  bool ballast_is_lent() const { return ballast_borrowers_.load(std::memory_order_acquire) > 0; }

  // Ok, or kReadOnly with the reason why the log takes no more [LOG-7].
  Status failure() const;

  LogStatistics statistics() const;

 private:
  static constexpr uint64_t kSmallLogTrafficBytes = 64 << 10;

  struct Segment {
    SegmentInfo info;
    std::unique_ptr<File> file;  // may be null once nothing is written to it any more
    uint64_t file_bytes = 0;
    std::optional<uint32_t> closed_checksum{};  // of its last written block, after close_files()
  };
  // A file that only holds space.
  struct Blank {
    uint64_t number = 0;  // 0: there is none
    uint64_t bytes = 0;   // without the header
  };
  // What append() has to tell the listener.
  struct Notice {
    bool first = false;
    bool urgent = false;
    bool files = false;
  };
  class IoTurn;
  class Exclusive;
  class SegmentAwaited;

  LogWriter(Env& env, std::string folder, const LogOptions& options,
            std::function<uint64_t()> new_file_number, MemoryBudget* budget);

  Status open(const LogStart& start, const std::vector<SegmentInfo>& existing);
  bool take_less_space();
  // Whether the log ends within the last segment that there is.
  static bool goes_on_within(const LogStart& start, const std::vector<SegmentInfo>& existing);
  Status end_last_generation(const LogStart& start, const std::vector<SegmentInfo>& existing);
  Status open_ring();
  Status remove_if_there(const std::string& path);
  Result<std::unique_ptr<MappedFile>> make_ring(const std::string& path, std::size_t bytes);
  Status replace_ring(std::size_t bytes);
  Status outgrow_small_ring(uint64_t frame_bytes);
  void note_ring_bytes(std::size_t bytes);
  std::size_t ring_bytes() const { return ring_bytes_.load(std::memory_order_relaxed); }
  void choose_generation(const std::vector<SegmentInfo>& existing);
  Status start_at(const LogStart& start, const std::vector<SegmentInfo>& existing);

  Status append_with_waits(SequenceNumber sequence, std::string_view operations, uint32_t digest,
                           uint64_t* end, bool may_use_reserve);
  void tell_listener(Notice notice);

  // --- under append_mutex_ ---
  Result<bool> try_append_and_store(SequenceNumber sequence, std::string_view operations,
                                    uint32_t digest, bool may_use_reserve);
  bool find_room(uint64_t frame_bytes, bool may_use_reserve);
  uint64_t copy_commit(SequenceNumber sequence, std::string_view operations, uint32_t digest);
  void publish_commit(SequenceNumber sequence, uint64_t start, uint64_t frame_bytes);
  bool try_append(SequenceNumber sequence, std::string_view operations, uint32_t digest,
                  bool may_use_reserve);
  bool try_leave_segment(uint64_t frame_bytes, bool may_use_reserve);
  bool ring_has_room(uint64_t end) const;
  void put_padding(uint64_t bytes);
  void enter_next_segment();
  void keep_borders();
  Notice note_waiting();
  FrameHeader make_header(FrameKind kind, SequenceNumber sequence, uint64_t bytes,
                          uint64_t position) const;

  // --- by the holder of the IoTurn ---
  Status append_slowly(SequenceNumber sequence, std::string_view operations, uint32_t digest,
                       bool may_use_reserve);
  Status leave_segment_for(uint64_t frame_bytes, bool may_use_reserve);
  Status prepare_short_segment();
  Status skip_rest_of_segment();
  Status put_through(FrameKind kind, SequenceNumber sequence, std::string_view operations,
                     uint64_t bytes, uint32_t digest);
  void gather() const;
  void wait_awake(uint64_t position) const;
  void forget_callers(uint64_t position);
  Status make_durable();
  Status check_open_segments_if_due();
  Status reopen_files();
  template <typename Enough>
  Status empty_ring_until(Enough&& enough);
  void note_written(uint64_t border);
  void note_durable(uint64_t border);
  uint64_t next_border(uint64_t from, uint64_t to);
  uint64_t seal(Reach reach);
  enum class Writing : unsigned char { kPlain, kSynced };
  Status write_blocks(uint64_t from, uint64_t to, Writing writing);
  Status write_blocks_or_fail(uint64_t from, uint64_t to, Writing writing);
  Status sync_segment(uint64_t position);

  Status wait_for_segment(uint64_t bytes);
  void wait_for_room(uint64_t bytes);
  void ask_for_files();
  bool ring_is_nearly_full() const { return end() > written() + ring_bytes() / 4 * 3; }
  bool segment_is_late() const { return end() > late_from_.load(std::memory_order_relaxed); }
  void pause(uint64_t commit_bytes);
  void write_ring(uint64_t position, std::string_view bytes);
  void zero_ring(uint64_t position, uint64_t bytes);

  bool lacks_next_segment() const;
  bool wants_next_segment();
  bool ring_is_outgrown() const;
  bool wants_larger_ring();
  bool in_reserve();
  enum class IfTooSmall : unsigned char { kKeep, kReplace };
  Status prepare_next_segment(uint64_t frame_bytes, IfTooSmall if_too_small);
  Result<std::unique_ptr<File>> take_reserve(const SegmentInfo& info);
  Status prepare_from_reserve(uint64_t frame_bytes);
  void keep_reserve();
  void shrink_reserve();
  Status keep_ballast(uint64_t new_segment_bytes = 0);
  bool lacks_ballast() const;
  Status resize_ballast(uint64_t bytes);
  Status resize_reserve(uint64_t bytes);
  Status check_room(uint64_t old_bytes, uint64_t bytes) const;
  void set_reserve(const Blank& value);
  void add_prepared(const SegmentInfo& info, std::unique_ptr<File> file, bool replaces,
                    bool from_reserve);
  Result<std::unique_ptr<File>> make_segment_file(const SegmentInfo& info);
  const Segment* segment_at(uint64_t position) const;
  void close_full_segments();
  Result<uint32_t> checksum_last_block(const File& file, const SegmentInfo& info) const;
  Result<std::unique_ptr<File>> reopen(const Segment& segment) const;
  void remove_segment(uint64_t number);
  bool keep_as_spare(const SegmentInfo& info);
  std::vector<SegmentInfo> take_released(uint64_t position);
  bool is_shared(uint64_t number) const;
  uint64_t next_spare_bytes() const;
  uint64_t all_spare_bytes() const;
  void drop_next_segment();
  void note_room_for(uint64_t segment_bytes);
  Status archive_released(uint64_t position);

  uint64_t full_segment_bytes() const {
    return options_.segment_bytes * (long_segments_.load(std::memory_order_relaxed) ? 2 : 1);
  }
  bool writes_zeros() const {
    return options_.prewrite && in_place_ && synced_writes_.want_zeros();
  }
  uint64_t next_segment_bytes() const;
  // At most rest()'s `small_bytes` while the log is small.
  uint64_t small_or(uint64_t usual) const {
    const uint64_t small = small_bytes_.load(std::memory_order_relaxed);
    return small != 0 && is_small() ? std::min(small, usual) : usual;
  }
  uint64_t short_segment_bytes() const { return small_or(options_.short_segment_bytes); }
  uint64_t reserve_bytes() const {
    const uint64_t least = std::min<uint64_t>(segment_bytes_, 2 * small_or(kLogReserveBytes / 2));
    return is_small() ? std::max(least, deletion_bytes_.load()) : least;
  }
  uint64_t minimum_ballast_bytes() const { return is_small() ? 0 : options_.ballast_bytes; }

  Status fail(Status reason);
  template <typename Write>
  Status or_fail_for_memory(Write&& write);

  Env& env_;
  const std::string folder_;
  LogOptions options_;  // constant once it is open
  const std::function<uint64_t()> new_file_number_;
  MemoryBudget* const budget_;
  std::function<void(Need)> listener_;
  std::function<Status(const std::string&)> archive_;
  std::mutex ring_mutex_;             // one replaces it at a time; taken before all others
  std::unique_ptr<MappedFile> ring_;  // changes under append_mutex_, by the holder of the IoTurn
  std::atomic<std::size_t> ring_bytes_{0};  // its size, at most LogOptions::ring_bytes
  uint64_t generation_ = 0;
  bool in_place_ = true;  // the first ring could be mapped [LOG-15]; constant once it is open

  // Where the next frame goes. tail_ is written under append_mutex_.
  SpinMutex append_mutex_;
  std::atomic<uint64_t> tail_{0};
  SequenceNumber last_sequence_ = 0;
  uint64_t last_operations_ = 0;
  LogPauses pauses_;
  uint64_t segment_start_ = 0;            // of the segment that tail_ is in
  uint64_t segment_end_ = 0;              // the same
  uint64_t next_segment_end_ = 0;         // of the one prepared behind it; 0: none is
  std::atomic<uint64_t> rested_at_{0};    // where tail_ was at the last rest()
  std::atomic<uint64_t> small_bytes_{0};  // of the last rest()
  bool files_are_closed_ = false;         // [LOG-17]; changes only by the holder of the IoTurn
  bool next_is_reserve_ = false;
  bool in_reserve_ = false;  // tail_ is in what was the reserve, and nothing is prepared behind it
  uint64_t sealed_ = 0;      // everything before it is being written or is durable
  std::vector<uint64_t> borders_;  // where a piece of what waits may end [LOG-11]
  bool exclusive_ = false;         // one append_slowly() keeps all others out
  bool bypassed_ = false;          // append()'s fast path is; see Exclusive
  uint64_t stored_ = 0;            // the ring's file, or the segments, hold everything before it
  bool first_noted_ = false;       // somebody was told, and will make all durable
  bool urgent_noted_ = false;
  SequenceNumber sealed_sequence_ = 0;  // the last one when seal() was called
  bool files_noted_ = false;            // for this segment, since the last rest()

  std::atomic<uint64_t> written_{0};  // this and the next change by the holder of the IoTurn
  std::atomic<uint64_t> durable_{0};
  std::atomic<uint64_t> late_from_{UINT64_MAX};   // a position; see SegmentAwaited
  std::atomic<uint64_t> late_span_{0};            // bytes, of which the last quarter lies behind it
  std::atomic<bool> files_are_asked_for_{false};  // and make_files() has not begun since
  std::atomic<bool> lacks_space_{false};          // the last write to a segment found the disk full
  uint64_t full_and_durable_ = 0;  // where the last segment ends that was synced when it was full
  std::atomic<uint64_t> bytes_written_{0};
  std::atomic<uint64_t> syncs_{0};
  std::atomic<uint64_t> pause_count_{0};

  // Who writes to segments: one at a time.
  mutable std::mutex io_mutex_;
  std::condition_variable io_done_;
  std::atomic<bool> io_busy_{false};     // changes under io_mutex_
  std::vector<uint64_t> awaited_;        // positions of the callers of sync(); under io_mutex_
  std::atomic<std::size_t> callers_{0};  // their number
  std::size_t expected_callers_ = 0;     // at the end of the last write; under io_mutex_
  std::atomic<uint64_t> write_ns_{0};    // how long the last one took
  uint64_t names_checked_ns_ = 0;        // under the IoTurn
  Status failure_;                       // the reason of [LOG-7]
  std::atomic<bool> failed_{false};

  SyncedWrites synced_writes_;  // noted by the holder of the IoTurn
  std::atomic<bool> long_segments_{false};
  // LogOptions::segment_bytes, or less as long as a nearly full disk had room for no more. Changes
  // under prepare_mutex_.
  std::atomic<uint64_t> segment_bytes_{0};

  std::mutex prepare_mutex_;  // one prepares a segment at a time; taken before segments_mutex_
  std::atomic<int> ballast_borrowers_{0};   // changes under prepare_mutex_
  std::atomic<uint64_t> ballast_bytes_{0};  // the same
  std::atomic<uint64_t> wanted_ballast_bytes_{0};
  std::atomic<uint64_t> deletion_bytes_{0};  // of plan_for_deletions()
  BallastPolicy ballast_policy_;

  mutable std::mutex segments_mutex_;
  std::vector<std::unique_ptr<Segment>> segments_;  // in the order of the log
  std::vector<SegmentInfo> spares_;                 // what the wiped files were
  std::vector<uint64_t> unremoved_;                 // released, but still there
  std::vector<uint64_t> unarchived_;                // released, and not in the archive yet
  std::set<uint64_t> shared_;                       // [LOG-13]
  bool can_share_ = true;                           // no link has failed yet
  Blank reserve_;  // changes under prepare_mutex_ as well, so either lock suffices to read it
};

}  // namespace ashlar
