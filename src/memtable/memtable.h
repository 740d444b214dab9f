// The newest writes, in memory, until they are flushed to a table.
//
// Records lie in an arena in the order of their commits, each the operation's bytes as they went to
// the log, so that its checksum travels from commit to table:
//
//   0          8          12            16
//   +----------+----------+-------------+-----------+
//   | sequence | previous | operation   | operation |   previous: the next older record of the key
//   | 8        | 4        | bytes 4     |           |   (RecordNumber); records start at multiples
//   +----------+----------+-------------+-----------+   of 8
//
// Behind an operation of kLeastLargeValueBytes or more, at the next multiple of 8, are 8 bytes
// more: where in the log it begins, or 0.
//
// Points are found by hash. Order is made only when somebody asks for it: see memtable_order.h.
// While keys ascend it is the other way round: their order is there, and points are found by it
// until there are so many gets that a hash index pays.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

#include "base/coding.h"
#include "base/entry.h"
#include "base/limits.h"
#include "base/operation.h"
#include "base/prefetch.h"
#include "base/range_tombstones.h"
#include "memtable/ascending_samples.h"
#include "memtable/growing_index.h"
#include "memtable/memtable_memory.h"
#include "memtable/memtable_order.h"
#include "memtable/tombstone_layers.h"

namespace ashlar {

// A set of a large value, and where the log has it.
struct LoggedValue {
  uint64_t log_position = 0;  // of the operation
  std::string_view operation;
  uint64_t value_bytes = 0;
  bool superseded = false;  // a newer record of the key is in the same memtable
  bool ascends = false;     // its key is not below that of the one before it
};

// An operation as it was encoded, and where the log has it; 0 if that is not known.
struct LoggedOperation {
  uint64_t log_position = 0;
  std::string_view bytes;
};

// Where another process finds a memtable.
struct SharedMemtable {
  uint64_t id = 0;  // unique in the writer's process
  uint64_t expected_keys = 0;
  SharedRange arena{};
  SharedRange index{};
};

// Ownership: shared by the engine's read views and the iterators made from it.
// Threads:   one writer (the holder of the commit lock) calls add(); any number may read meanwhile.
// Invariants: [MEM-1] a record is complete before the hash index or `end` leads to it.
//             [MEM-2] whoever finds nothing indexed reads at a moment at which all keys ascended:
//             those that are out of order were added later, and lie behind the others.
class Memtable : public std::enable_shared_from_this<Memtable> {
  static constexpr std::size_t kRecordHeaderBytes = 16;
  static constexpr std::size_t kPositionBytes = 8;
  // Steps in which memory is touched ahead of the writer, those of huge pages; and how far ahead at
  // most: what a fast writer fills until it is looked after again.
  static constexpr std::size_t kTouchBytes = std::size_t{2} << 20;
  static constexpr std::size_t kTouchedAheadBytes = 16 * kTouchBytes;
  // Pieces in which a memtable is sorted while it is filled: each is merged with those before it.
  static constexpr std::size_t kSortedPieces = 48;
  static constexpr std::size_t kAscendingBytes = std::size_t{32} << 20;
  // Of one that ends behind several segments of the log, at least: more than the longest has.
  static constexpr std::size_t kLargeValuesBytes = kMaximumLogSegmentBytes / 4 * 5;
  static constexpr std::size_t kBytesBetweenMoments = std::size_t{32} << 10;
  // So many can be indexed in the time that a get takes more without an index.
  static constexpr std::size_t kRecordsIndexedInGet = 4;

 public:
  // `capacity` bounds all of its memory, which is taken at once; at most 128 MiB.
  // `log_position` is where the log of its first record begins.
  // It is shared if the budget has shared memory; with kOptional, only if that has room.
  enum class Sharing : unsigned char { kOptional, kRequired };
  static Result<std::shared_ptr<Memtable>> create(std::size_t capacity, uint64_t log_position,
                                                  MemtableMemory* memory,
                                                  Sharing sharing = Sharing::kOptional);
  ~Memtable();

  // --- memtable_sharing.cc ---
  // Whether other processes can map it. It is then indexed from the start.
  bool is_shared() const { return arena_.is_shared(); }
  SharedMemtable describe() const;
  // Not beside the writer. kOutOfMemory.
  Result<std::shared_ptr<Memtable>> copy_to_shared_memory() const;
  // Itself if it is shared, or else such a copy, which it keeps. Writing must then have ended.
  Result<std::shared_ptr<Memtable>> lendable();
  // A memtable of another process, only to be read. `descriptor` is that of its SharedMemory.
  static Result<std::shared_ptr<Memtable>> map(int descriptor, const SharedMemtable& shared);
  // For such a one: takes over the range tombstones of the writer's commits so far. Any thread.
  void follow_writer();

  // What `count` operations of `bytes` bytes in all take, at most, of used_bytes().
  static constexpr std::size_t record_bytes(std::size_t bytes, std::size_t count) {
    return bytes + count * (kRecordHeaderBytes + 7) +
           bytes / kLeastLargeValueBytes * kPositionBytes;
  }
  // Whether `count` operations of `bytes` bytes in all fit. Writer only.
  bool fits(std::size_t bytes, std::size_t count) const;
  // Of its room for records, from 1 to 0. Very small ones fill its index sooner. Any thread.
  double free_share() const;
  // Whether it is time to make the one that will follow: not much earlier than that is needed, as
  // one that is flushed meanwhile leaves memory that is at hand. Any thread.
  bool wants_successor() const {
    if (ends_with_segment()) return true;
    return used_bytes() >
           (ascends() ? std::min(arena_.size(), kAscendingBytes) / 2 : arena_.size() / 4 * 3);
  }
  // Whether it holds enough to be flushed though there is room: its keys ascend, so that its table
  // will mostly settle without a merge, for which larger ones would be better, and the memtables
  // that follow get memory that was just used. Not with large values, which need whole segments of
  // the log to stay in.
  bool ends_early() const {
    return used_bytes() > kAscendingBytes && ascends() && logged_bytes() == 0;
  }
  // Whether it holds enough to be flushed where the log's segment ends: its large values will stay
  // there, so that its table is small however long it goes on, and none of them is written again
  // for a segment that two memtables have a part of.
  bool ends_with_segment() const {
    return logged_bytes() > enough_logged_bytes_ && is_of_lasting_values();
  }
  // Adds one encoded operation, for which fits() said yes. `log_position`: where the log has it; 0
  // if that is not known. Writer only.
  void add(SequenceNumber sequence, std::string_view operation, const Operation& decoded,
           uint64_t hash, uint64_t log_position = 0);
  // The same for whoever fills a memtable that nobody reads yet, as replay does: the hash index is
  // made at once for all of them, by end_appending(), where no place in it has to be waited for.
  // Until then it may be sorted and touched ahead, but not read, and fits() takes each record for
  // one of a new key. Afterwards records may still be appended if that has made an index.
  void append(SequenceNumber sequence, std::string_view operation, const Operation& decoded);
  // Any thread, any number of times, but not beside append(): the first does it, and others wait.
  void end_appending();
  // To be called behind the last operation of a commit, before the commit becomes visible: readers
  // find its range tombstones from then on. Writer only.
  void end_commit() {
    if (used_bytes() >= next_moment_ || !new_range_tombstones_.empty()) note_end_of_commit();
  }

  void prefetch(uint64_t hash) const {
    if (is_indexed()) index_.prefetch(hash);
  }
  // Asks for the records that get() will look at, once what prefetch() asked for is there.
  void prefetch_records(uint64_t hash) const {
    if (!is_indexed()) return;
    index_.visit_likely(hash, [this](RecordNumber number) { prefetch_record(number); });
  }
  // For prefetching by whoever holds nothing that keeps this memtable. Writer only; *hint must
  // outlive all writing.
  void show_buckets_to(BucketHint* hint) {
    hint_ = hint;
    is_indexed() ? index_.show_buckets_to(hint) : hint->point_nowhere();
  }
  // The newest version of the key not above `visible`. Range tombstones are the caller's business.
  // The view lives as long as the memtable.
  bool get(std::string_view key, uint64_t hash, SequenceNumber visible, EntryView* entry) const;

  // Iterates over what was added before the call, but for versions that nobody sees who reads at
  // `oldest_reader` or later. Keeps the memtable alive.
  std::unique_ptr<EntryIterator> new_iterator(SequenceNumber oldest_reader) const;
  // The same, forward only, with the newest version of each key that is not above `visible`. May be
  // renewed while it holds that the memtable ascends if it did before this call.
  std::unique_ptr<EntryIterator> new_iterator_at(SequenceNumber visible) const;
  // Once writing has ended: as new_iterator(), for one walk from the first entry to the last; only
  // seek_first(), seek_last() and next() may be called.
  std::unique_ptr<EntryIterator> new_flush_iterator(SequenceNumber oldest_reader) const;

  // Gives *runs, null or of an earlier call, everything added before this one; see
  // memtable_order.h.
  void sort(std::shared_ptr<const SortedRuns>* runs) const { order_.renew(runs); }
  // Whether sort() and the calls that need it take a fraction of a millisecond.
  bool is_nearly_sorted() const { return order_.is_nearly_sorted(); }
  // Whether new_iterator_at() needs sort().
  bool needs_order_forward() const;
  // That so many ranges searched it; many of them make a better order worth its price.
  void note_searches(uint64_t count) const { order_.note_searches(count); }

  // About how many keys in [from, to) there are (empty `to`: no end), deleted ones among them:
  // those that were set again may count a few times.
  uint64_t estimate_keys(std::string_view from, std::string_view to) const;

  // Those of the commits so far; valid as long as the memtable.
  const TombstoneLayers& range_tombstones() const {
    return *range_tombstones_.load(std::memory_order_acquire);
  }

  // The memory of their search structures, which is not part of the capacity. Any thread.
  std::size_t range_tombstone_bytes() const {
    return range_tombstone_bytes_.load(std::memory_order_relaxed);
  }

  // From how many bytes on its values are to go to value files.
  std::size_t large_value_bytes() const { return ashlar::large_value_bytes(capacity_); }
  // The sets of such values whose place in the log is known, in its order.
  // Once writing has ended.
  std::vector<LoggedValue> logged_values() const;
  // The operation that `entry`, which this memtable handed out, comes from. Its place is known of
  // large ones only.
  LoggedOperation operation_of(const EntryView& entry) const;

  // Compares each record with its checksum; kCorruption when memory was damaged.
  Status verify_checksums() const;

  // Takes pages of memory that add() is about to fill, one step further with each call, so that the
  // writer does not wait for them; nothing to do for memory that was used before. False if enough
  // is ready for now. `in_order`: nobody will look at its records at random for a while, as is
  // presumed where keys ascend or values are large. Any thread, one at a time, beside the writer.
  bool touch_ahead(bool in_order = false);
  // Whether it is time to call it until it returns false.
  bool wants_touching() const {
    return is_short_of_pages(pages_ahead() / 2) || wants_index_pages();
  }

  // Gets ready for as many keys as that one has, so that no write has to wait for the index to
  // grow or for its pages, and for the first records. Takes some milliseconds; before anybody else
  // knows of this memtable. `writer_waits`: the index alone, in small pages, as there is no telling
  // how long a huge one takes.
  void prepare_to_follow(const Memtable& before, bool writer_waits);

  // Sorts what has been added, so that the next who wants order has little to wait for. Any thread.
  void sort_ahead() const {
    order_.sorted();
    order_.merge_runs();
  }
  bool has_runs_to_merge() const { return order_.has_runs_to_merge(); }
  // Whether so much waits for it that it pays. What ascends is read and flushed as it lies, and has
  // an order only once somebody has gone through it backward or asked how many keys it has.
  bool wants_sorting() const {
    const std::size_t sorted = order_.sorted_up_to();
    const bool needs_order = !ascends() || sorted > 8;
    return order_.has_runs_to_merge() ||
           (needs_order && sorted + arena_.size() / kSortedPieces < used_bytes());
  }

  // Looks at nothing that changes with each write.
  bool has_entries() const { return contents_.has_entries.load(std::memory_order_relaxed); }
  bool empty() const { return entry_count() == 0 && range_tombstones().empty(); }
  // Whether a reader at `visible` may find a key that is not deleted; ranges of keys aside.
  bool may_show_keys(SequenceNumber visible) const {
    return contents_.live_keys.load(std::memory_order_acquire) > 0 ||
           contents_.emptied_at.load(std::memory_order_relaxed) > visible;
  }
  // Whether a key was deleted; ranges of keys aside.
  bool has_deletes() const { return contents_.has_deletes.load(std::memory_order_acquire); }
  // Whether each key so far came behind all before it.
  bool ascends() const { return ascends_.load(std::memory_order_relaxed); }
  // Whether the hash index leads to all records, and not yet to none.
  bool is_indexed() const { return indexed_.load(std::memory_order_acquire); }
  uint64_t entry_count() const { return contents_.entry_count.load(std::memory_order_relaxed); }
  std::size_t used_bytes() const { return contents_.end.load(std::memory_order_relaxed); }
  // The same for whoever is going to look at what lies before.
  std::size_t complete_end() const { return contents_.end.load(std::memory_order_acquire); }
  uint64_t log_position() const { return log_position_; }
  // For one that was made before its time; to be called before it is used.
  void begin_log_at(uint64_t position) { log_position_ = position; }
  // Of what was added; 0 when empty. At least that of the records before complete_end().
  SequenceNumber largest_sequence() const {
    return contents_.largest_sequence.load(std::memory_order_relaxed);
  }

  // What a record of a sorted run is; see memtable_order.h.
  std::string_view key_at(RecordNumber number) const { return key_of(record(number)); }
  SequenceNumber sequence_at(RecordNumber number) const { return sequence_of(record(number)); }
  void read_entry_at(RecordNumber number, EntryView* entry) const {
    read_entry(record(number), entry);
  }
  // In the order in which they were added, up to the place `end`, range tombstones left out; 0:
  // none. The last one is known once writing has ended, if the memtable ascends.
  RecordNumber first_record(std::size_t end) const { return entry_from(8, end); }
  RecordNumber last_record() const { return number_of(last_entry_); }
  // A place before which nothing is later than `since`, and little behind it is not. For the holder
  // of the commit lock.
  std::size_t place_behind(SequenceNumber since) const;
  RecordNumber first_record_from(std::size_t place, std::size_t end) const {
    return entry_from(place, end);
  }
  RecordNumber record_behind(RecordNumber number, std::size_t end) const {
    return entry_from(record_end(std::size_t{number} * 8, load<uint32_t>(record(number) + 12)),
                      end);
  }
  // A little before the first one, of those that came while keys ascended, that is not below `key`;
  // 0 if there is none before `end`.
  RecordNumber record_near(std::string_view key, std::size_t end) const {
    const RecordNumber near = samples_.find(*this, key);
    return std::size_t{near} * 8 < end ? near : 0;
  }
  // The next older record of the key; 0 if there is none.
  RecordNumber older_record(RecordNumber number) const {
    return load<uint32_t>(record(number) + 8);
  }
  // The newest version that is not above `visible`, from this record on to older ones.
  bool visible_entry_at(RecordNumber number, SequenceNumber visible, EntryView* entry) const {
    while (number != 0) {
      const char* const at = record(number);
      if (sequence_of(at) <= visible) {
        read_entry(at, entry);
        return true;
      }
      number = older_record(number);
    }
    return false;
  }
  void prefetch_record(RecordNumber number) const {
    prefetch_line(record(number));
    prefetch_line(record(number) + 64);
    prefetch_line(record(number) + 128);
  }
  // All that begin within so many bytes.
  void prefetch_records_from(RecordNumber number, std::size_t bytes) const {
    prefetch_lines(record(number), bytes + 64);
  }
  // The rest of a large record, whose front is fetched: its first KiB, from where the processor
  // goes on by itself, and its end.
  void prefetch_rest(RecordNumber number) const {
    const char* const at = record(number);
    const auto size = load<uint32_t>(at + 12);
    const std::size_t bytes = std::min<std::size_t>(size, 1024);
    for (std::size_t line = 192; line < bytes; line += 64) prefetch_line(at + line);
    if (size > bytes) prefetch_line(at + kRecordHeaderBytes + size);  // checksum and position
  }

 private:
  friend class MemtableOrder;

  // What the writer tells readers, besides records and index.
  struct Contents {
    // Written once, and beside what rarely changes: an empty memtable costs readers nothing.
    std::atomic<bool> has_entries{false};
    std::atomic<bool> has_deletes{false};
    // Of the commits so far. Its `previous` leads to the one before.
    std::atomic<RecordNumber> last_range_tombstone{0};
    // From here on what changes with every write. Behind the last complete record; 8, as record 0
    // is "none":
    alignas(64) std::atomic<std::size_t> end{8};
    std::atomic<uint64_t> entry_count{0};
    std::atomic<uint64_t> live_keys{0};         // whose newest record is a set
    std::atomic<SequenceNumber> emptied_at{0};  // when the last of them was deleted
    std::atomic<SequenceNumber> largest_sequence{0};
    // Bytes that all keys so far begin with: those of the first entry's key.
    std::atomic<std::size_t> common_prefix{0};
  };
  // A shared memtable has them in the last page of its index.
  static Contents* contents_in(HugeBuffer& index) {
    return reinterpret_cast<Contents*>(index.data() + index.size() - kPageBytes);
  }

  // `shared` is null for a private one, and `memory` for one of another process.
  Memtable(std::size_t capacity, MemtableMemory::Piece piece, HugeBuffer small_index,
           AscendingSamples::Memory samples, std::size_t expected, uint64_t log_position,
           MemtableMemory* memory, Contents* shared = nullptr);
  const char* record(RecordNumber number) const { return arena_.data() + std::size_t{number} * 8; }
  void touch_front(bool in_order);
  // Where the first step begins that the writer will not reach while its pages are taken: he takes
  // those before it himself.
  std::size_t behind_writer() const {
    return ((used_bytes() + kTouchBytes / 8) / kTouchBytes + 1) * kTouchBytes;
  }
  // How many bytes behind that are to be ready: twice as many as were filled, so that little is
  // taken for a small database, and nothing for a few keys.
  std::size_t pages_ahead() const {
    if (used_bytes() < kTouchBytes / 32) return 0;
    if (is_of_lasting_values()) return 4 * kTouchBytes;  // it may end soon
    return std::clamp(2 * used_bytes(), 4 * kTouchBytes, kTouchedAheadBytes);
  }
  std::size_t logged_bytes() const { return logged_bytes_.load(std::memory_order_relaxed); }
  // Whether nearly all of it is large values that nothing has replaced.
  bool is_of_lasting_values() const {
    return logged_bytes() > used_bytes() / 8 * 7 &&
           contents_.live_keys.load(std::memory_order_relaxed) > entry_count() / 8 * 7;
  }
  // Whether the small index will soon be full.
  bool wants_index_pages() const {
    if (index_.pages_are_taken()) return false;
    // It mostly ends with fewer keys than that has room for.
    if (is_of_lasting_values()) return entry_count() > index_.small_keys() / 4 * 3;
    return used_bytes() > arena_.size() / 32;
  }
  // Whether fewer than `ahead` bytes behind that are ready.
  bool is_short_of_pages(std::size_t ahead) const {
    return ahead > 0 && touched_.load(std::memory_order_relaxed) <
                            std::min(arena_.size(), behind_writer() + ahead);
  }
  RecordNumber number_of(const char* record) const {
    return record == nullptr ? 0 : static_cast<RecordNumber>((record - arena_.data()) / 8);
  }
  // The first record from the place `at` in the arena to `end` that is no range tombstone.
  RecordNumber entry_from(std::size_t at, std::size_t end) const {
    while (at < end) {
      const char* const bytes = arena_.data() + at;
      if (kind_of(bytes) != EntryKind::kDeleteRange) return static_cast<RecordNumber>(at / 8);
      at = record_end(at, load<uint32_t>(bytes + 12));
    }
    return 0;
  }
  // Where the record behind this one begins.
  static std::size_t record_end(std::size_t at, std::size_t operation_bytes) {
    const std::size_t end = (at + kRecordHeaderBytes + operation_bytes + 7) & ~std::size_t{7};
    return operation_bytes >= kLeastLargeValueBytes ? end + kPositionBytes : end;
  }
  static SequenceNumber sequence_of(const char* record) { return load<uint64_t>(record); }
  static EntryKind kind_of(const char* record) {
    return kind_of_operation(record + kRecordHeaderBytes);
  }
  static std::string_view key_of(const char* record) {
    const char* const at = record + kRecordHeaderBytes + 9;
    uint64_t length = 0;
    const char* const key = load_trusted_varint(at, &length);
    return {key, length};
  }
  static EntryView entry_of(const char* record);
  // Field by field, where the fields are looked at at once: a copy of the whole would have to wait
  // until they have reached the cache.
  static void read_entry(const char* record, EntryView* entry) {
    const Operation operation = decode_trusted_operation(record + kRecordHeaderBytes);
    std::construct_at(&entry->key, operation.key.data(), operation.key.size());
    entry->sequence = sequence_of(record);
    entry->kind = operation.kind;
    entry->value_is_pointer = operation.value_is_pointer;
    entry->expires_at_ms = operation.expires_at_ms;
    std::construct_at(&entry->value, operation.value.data(), operation.value.size());
  }
  struct Moment {
    SequenceNumber sequence;  // of the last commit before `end`
    std::size_t end;
  };

  // Whether gets have cost about as much as an index would.
  bool wants_index() const {
    return gets_in_order_.load(std::memory_order_relaxed) > entry_count() / kRecordsIndexedInGet;
  }
  // Too many for a search by order, which walks the entries among which they lie.
  bool has_many_range_tombstones() const;
  // Writes a record at `at`, and notes all about it that does not depend on older ones of its key.
  // Returns where it ends.
  std::size_t write_record(std::size_t at, SequenceNumber sequence, std::string_view operation,
                           const Operation& decoded, uint64_t log_position);
  void count_entry(const char* record, RecordNumber previous);
  // Begins the index, with the records before `end`, which were counted as if each had a new key.
  // 20 to 80 ns for each, as they are in the processor's caches or not.
  void begin_index(std::size_t end);
  // Returns the next older record of the key; 0 if there is none.
  RecordNumber put_into_index(uint64_t hash, RecordNumber number);
  void note_range_tombstone(char* record);
  void note_end_of_commit();
  void count_live(const char* record, RecordNumber previous);
  // get(), as far as the newest version, while nothing is indexed.
  RecordNumber find_in_order(std::string_view key, uint64_t hash) const;
  void shrink_common_prefix(const char* record, std::string_view key);
  void note_order(const char* record, std::string_view key);

  const std::size_t capacity_;
  const std::size_t enough_logged_bytes_;  // to end with a segment
  MemtableMemory* const memory_;
  HugeBuffer arena_;
  GrowingIndex index_;
  BucketHint* hint_ = nullptr;  // writer only
  uint64_t log_position_;
  Contents& contents_;
  std::atomic<bool> ascends_{true};
  std::atomic<bool> indexed_;
  mutable std::atomic<uint64_t> gets_in_order_{0};  // about; of keys at or behind the first one
  Contents private_contents_;
  std::atomic<std::size_t> logged_bytes_{0};  // of large operations whose place in the log is known
  std::size_t next_moment_ = kBytesBetweenMoments;  // writer only
  std::vector<Moment> moments_;                     // the same; has room for all

  const char* first_entry_ = nullptr;  // writer only
  const char* last_entry_ = nullptr;   // writer only; while it ascends
  AscendingSamples samples_;           // taken while it ascends

  std::atomic<const TombstoneLayers*> range_tombstones_;
  std::vector<std::unique_ptr<const TombstoneLayers>> range_tombstone_versions_;  // writer only
  std::vector<RangeTombstoneView> new_range_tombstones_;                          // writer only
  std::atomic<std::size_t> range_tombstone_bytes_{0};
  bool full_of_range_tombstones_ = false;   // writer only
  std::size_t range_tombstone_copies_ = 0;  // writer only
  RecordNumber last_range_tombstone_ = 0;   // writer only

  static inline std::atomic<uint64_t> last_id_{0};
  const uint64_t id_ = ++last_id_;
  const std::size_t expected_keys_;
  std::mutex sharing_mutex_;  // for changes of the next two
  std::shared_ptr<Memtable> shared_copy_;
  std::atomic<RecordNumber> followed_range_tombstone_{0};

  std::atomic<std::size_t> touched_;  // bytes of the arena; changed by touch_ahead() only

  std::once_flag appending_ended_;

  mutable MemtableOrder order_;
};

}  // namespace ashlar
