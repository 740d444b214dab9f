#include "memtable/memtable.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <new>
#include <utility>

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/key_prefix.h"
#include "base/limits.h"
#include "base/try.h"
#include "memtable/ascending_iterator.h"
#include "memtable/memtable_iterator.h"
#include "memtable/visible_iterator.h"

namespace ashlar {
namespace {

// What a record costs besides its bytes: its slot in the hash index, and its item in a sorted run.
constexpr std::size_t kIndexBytesPerRecord = 16;
constexpr std::size_t kOrderBytesPerRecord = 16;
// The hash index is laid out for records of this size; smaller ones fill it before the arena.
constexpr std::size_t kTypicalRecordBytes = 128;
// Of a record, up to the end of a short key.
constexpr std::size_t kRecordFrontBytes = 48;
// Commits with range tombstones copy some of those before them, and old copies stay: this many in
// all, at most, besides those of one commit.
constexpr std::size_t kMaximumRangeTombstoneCopies = 32 << 10;
constexpr std::size_t kFewRangeTombstones = 256;

// Buffers are taken in whole pages.
constexpr std::size_t whole_pages(std::size_t bytes) {
  return bytes / kPageBytes * kPageBytes;
}

}  // namespace

Result<std::shared_ptr<Memtable>> Memtable::create(std::size_t capacity, uint64_t log_position,
                                                   MemtableMemory* memory, Sharing sharing) {
  const std::size_t expected = capacity / (kTypicalRecordBytes + kIndexBytesPerRecord);
  const std::size_t index_bytes = whole_pages(GrowingIndex::whole_bytes(expected) + kPageBytes - 1);
  const std::size_t small_index_bytes = GrowingIndex::small_bytes(expected);
  const std::size_t arena_bytes = std::min(whole_pages(capacity - index_bytes - small_index_bytes),
                                           std::size_t{kRecordLimit} * 8);
  std::optional<AscendingSamples::Memory> samples = AscendingSamples::allocate(arena_bytes);
  if (!samples) return Status::out_of_memory("can't allocate a memtable's samples");
  if (memory->budget() != nullptr && memory->budget()->shared_memory() != nullptr) {
    auto shared = memory->take_shared(arena_bytes, index_bytes + kPageBytes);
    if (shared.ok()) {
      Contents* const contents = std::construct_at(contents_in(shared->index));
      return std::shared_ptr<Memtable>(new Memtable(capacity, *std::move(shared), {},
                                                    std::move(*samples), expected, log_position,
                                                    memory, contents));
    }
    if (sharing == Sharing::kRequired) return shared.status();
  }
  ASHLAR_TRY_ASSIGN(MemtableMemory::Piece piece, memory->take(capacity, arena_bytes, index_bytes));
  std::unique_ptr<Memtable> memtable;
  try {
    HugeBuffer small_index;
    if (small_index_bytes > 0 && !piece.index_is_touched) {
      small_index = memory->take_small_index(small_index_bytes);
    }
    memtable.reset(new Memtable(capacity, std::move(piece), std::move(small_index),
                                std::move(*samples), expected, log_position, memory));
  } catch (const std::bad_alloc&) {
    memory->give_back(capacity, {});
    throw;
  }
  return std::shared_ptr<Memtable>(std::move(memtable));
}

Memtable::Memtable(std::size_t capacity, MemtableMemory::Piece piece, HugeBuffer small_index,
                   AscendingSamples::Memory samples, std::size_t expected, uint64_t log_position,
                   MemtableMemory* memory, Contents* shared)
    : capacity_(capacity),
      enough_logged_bytes_(wants_single_segment(capacity) ? capacity / 2 : kLargeValuesBytes),
      memory_(memory),
      arena_(std::move(piece.arena)),
      index_(expected, {std::move(piece.index), piece.index_is_touched, std::move(small_index)}),
      log_position_(log_position),
      contents_(shared != nullptr ? *shared : private_contents_),
      indexed_(shared != nullptr),
      samples_(std::move(samples)),
      expected_keys_(expected),
      touched_(piece.touched),
      order_(*this) {
  if (memory != nullptr) moments_.reserve(arena_.size() / kBytesBetweenMoments);
  range_tombstone_versions_.push_back(std::make_unique<const TombstoneLayers>());
  range_tombstones_.store(range_tombstone_versions_.back().get(), std::memory_order_release);
}

Memtable::~Memtable() {
  if (memory_ == nullptr) return;
  if (memory_->budget() != nullptr) {
    memory_->budget()->release(MemoryUse::kMetadata, range_tombstone_bytes());
  }
  if (is_shared()) return;  // others may still read it, so it is neither cleared nor used again
  const std::size_t steps = (used_bytes() + kTouchBytes - 1) / kTouchBytes;
  const std::size_t touched =
      std::max(touched_.load(std::memory_order_relaxed), steps * kTouchBytes);
  auto [index, index_is_touched] = index_.take_memory();
  memory_->give_back(capacity_, {std::move(arena_), std::move(index), touched, index_is_touched});
}

bool Memtable::touch_ahead(bool in_order) {
  if (wants_index_pages()) index_.take_pages();
  if (!is_short_of_pages(pages_ahead())) return false;
  const std::size_t touched = touched_.load(std::memory_order_relaxed);
  const std::size_t from =
      arena_.take_piece_ahead([&] { return std::max(touched, behind_writer()); },
                              in_order || ascends() || is_of_lasting_values());
  touched_.store(from + kTouchBytes, std::memory_order_relaxed);
  return true;
}

void Memtable::prepare_to_follow(const Memtable& before, bool writer_waits) {
  if (!writer_waits) touch_front(before.ascends() || before.is_of_lasting_values());
  if (!before.is_indexed() && before.ascends()) return;
  const std::size_t keys = before.entry_count();
  if (keys > index_.small_keys() && !writer_waits && !index_.pages_are_taken()) index_.take_pages();
  index_.expect(keys);
}

// What the writer fills before anybody has had the time to call touch_ahead().
void Memtable::touch_front(bool in_order) {
  const std::size_t front = std::min(arena_.size(), 2 * kTouchBytes);
  for (std::size_t at = touched_.load(std::memory_order_relaxed); at < front; at += kTouchBytes) {
    arena_.take_piece_ahead([at] { return at; }, in_order);
    touched_.store(at + kTouchBytes, std::memory_order_relaxed);
  }
}

double Memtable::free_share() const {
  const std::size_t taken = used_bytes() + entry_count() * kOrderBytesPerRecord;
  return std::max(1 - static_cast<double>(taken) / static_cast<double>(arena_.size()), 0.0);
}

bool Memtable::fits(std::size_t bytes, std::size_t count) const {
  const std::size_t order = (entry_count() + count) * kOrderBytesPerRecord;
  return contents_.end.load(std::memory_order_relaxed) + record_bytes(bytes, count) + order <=
             arena_.size() &&
         index_.has_room(count + (is_indexed() ? 0 : entry_count())) && !full_of_range_tombstones_;
}

[[gnu::always_inline]] inline std::size_t Memtable::write_record(std::size_t at,
                                                                 SequenceNumber sequence,
                                                                 std::string_view operation,
                                                                 const Operation& decoded,
                                                                 uint64_t log_position) {
  const std::size_t next = record_end(at, operation.size());
  ASHLAR_CHECK(next <= arena_.size());
  char* const to = arena_.data() + at;
  store<uint64_t>(to, sequence);
  store<uint32_t>(to + 8, 0);
  store<uint32_t>(to + 12, static_cast<uint32_t>(operation.size()));
  std::memcpy(to + kRecordHeaderBytes, operation.data(), operation.size());
  prefetch_behind(to, next - at);
  if (operation.size() >= kLeastLargeValueBytes) [[unlikely]] {
    store<uint64_t>(arena_.data() + next - kPositionBytes, log_position);
    if (log_position != 0 && decoded.value.size() >= large_value_bytes()) {
      logged_bytes_.store(logged_bytes() + operation.size(), std::memory_order_relaxed);
    }
  }
  contents_.largest_sequence.store(sequence, std::memory_order_relaxed);

  if (decoded.kind == EntryKind::kDeleteRange) {
    note_range_tombstone(to);
  } else {
    shrink_common_prefix(to, decoded.key);
    if (ascends()) note_order(to, decoded.key);
  }
  return next;
}

void Memtable::add(SequenceNumber sequence, std::string_view operation, const Operation& decoded,
                   uint64_t hash, uint64_t log_position) {
  const std::size_t at = contents_.end.load(std::memory_order_relaxed);
  const std::size_t next = write_record(at, sequence, operation, decoded, log_position);
  if (decoded.kind == EntryKind::kDeleteRange) {
    if (!is_indexed() && has_many_range_tombstones()) begin_index(at);
  } else {
    if (!is_indexed() && (!ascends() || wants_index())) begin_index(at);
    // While nothing is indexed, each key is a new one.
    const auto number = static_cast<RecordNumber>(at / 8);
    count_entry(record(number), is_indexed() ? put_into_index(hash, number) : 0);
  }
  contents_.end.store(next, std::memory_order_release);
}

void Memtable::append(SequenceNumber sequence, std::string_view operation,
                      const Operation& decoded) {
  if (is_indexed()) return add(sequence, operation, decoded, hash_key(decoded.key));
  const std::size_t at = contents_.end.load(std::memory_order_relaxed);
  const std::size_t next = write_record(at, sequence, operation, decoded, 0);
  if (decoded.kind != EntryKind::kDeleteRange) count_entry(arena_.data() + at, 0);
  contents_.end.store(next, std::memory_order_release);
}

void Memtable::end_appending() {
  std::call_once(appending_ended_, [this] {
    if (is_indexed() || (ascends() && !has_many_range_tombstones())) return;
    index_.expect(entry_count());
    begin_index(used_bytes());
  });
}

bool Memtable::has_many_range_tombstones() const {
  return range_tombstones().size() + new_range_tombstones_.size() > kFewRangeTombstones;
}

[[gnu::always_inline]] inline void Memtable::count_entry(const char* record,
                                                         RecordNumber previous) {
  count_live(record, previous);
  contents_.entry_count.store(entry_count() + 1, std::memory_order_relaxed);
  if (!contents_.has_entries.load(std::memory_order_relaxed)) {
    contents_.has_entries.store(true, std::memory_order_release);
  }
}

[[gnu::always_inline]] inline void Memtable::count_live(const char* record, RecordNumber previous) {
  const uint64_t live = contents_.live_keys.load(std::memory_order_relaxed);
  const bool was_live = previous != 0 && kind_of(this->record(previous)) == EntryKind::kSet;
  if (kind_of(record) == EntryKind::kSet) {
    if (!was_live) contents_.live_keys.store(live + 1, std::memory_order_relaxed);
    return;
  }
  if (!has_deletes()) contents_.has_deletes.store(true, std::memory_order_release);
  if (!was_live) return;
  if (live == 1) contents_.emptied_at.store(sequence_of(record), std::memory_order_relaxed);
  contents_.live_keys.store(live - 1, std::memory_order_release);
}

RecordNumber Memtable::put_into_index(uint64_t hash, RecordNumber number) {
  char* const to = arena_.data() + std::size_t{number} * 8;
  const std::string_view key = key_of(to);
  struct Records {
    uint64_t hash_of(RecordNumber other) const { return hash_key(of.key_at(other)); }
    void prefetch(RecordNumber other) const { prefetch_lines(of.record(other), kRecordFrontBytes); }
    const Memtable& of;
  };
  RecordNumber older = 0;
  index_.put(
      hash, number, [&](RecordNumber other) { return key_at(other) == key; },
      [&](RecordNumber previous) {
        // Where there is none, write_record() has said so; somebody may be reading that.
        if (previous != 0) store<uint32_t>(to + 8, previous);
        older = previous;
      },
      Records{*this});
  return older;
}

void Memtable::begin_index(std::size_t end) {
  struct Waiting {
    uint64_t hash;
    RecordNumber number;
  };
  std::array<Waiting, 16> waiting{};  // for their buckets to arrive from memory
  std::size_t count = 0;
  uint64_t replaced = 0;  // sets
  const auto put = [&](const Waiting& place) {
    const RecordNumber older = put_into_index(place.hash, place.number);
    if (older != 0 && kind_of(record(older)) == EntryKind::kSet) ++replaced;
  };
  for (RecordNumber number = first_record(end); number != 0; number = record_behind(number, end)) {
    prefetch_record_ahead(record(number), load<uint32_t>(record(number) + 12) + kRecordHeaderBytes);
    Waiting& place = waiting[count % waiting.size()];
    if (count >= waiting.size()) put(place);
    place = {hash_key(key_at(number)), number};
    index_.prefetch(place.hash);
    ++count;
  }
  for (std::size_t i = count - std::min(count, waiting.size()); i < count; ++i) {
    put(waiting[i % waiting.size()]);
  }
  contents_.live_keys.fetch_sub(replaced, std::memory_order_relaxed);
  indexed_.store(true, std::memory_order_release);
  if (hint_ != nullptr) index_.show_buckets_to(hint_);
}

[[gnu::always_inline]] inline void Memtable::shrink_common_prefix(const char* record,
                                                                  std::string_view key) {
  if (first_entry_ == nullptr) {
    first_entry_ = record;
    contents_.common_prefix.store(key.size(), std::memory_order_relaxed);
    return;
  }
  const std::size_t common = contents_.common_prefix.load(std::memory_order_relaxed);
  const std::size_t left = common_prefix_bytes(key_of(first_entry_), key, common);
  if (left < common) contents_.common_prefix.store(left, std::memory_order_relaxed);
}

[[gnu::always_inline]] inline void Memtable::note_order(const char* record, std::string_view key) {
  if (last_entry_ != nullptr && compare_keys(key, key_of(last_entry_)) <= 0) {
    ascends_.store(false, std::memory_order_relaxed);
    return;
  }
  last_entry_ = record;
  samples_.add(key_of(first_entry_), key, number_of(record));
}

std::size_t Memtable::place_behind(SequenceNumber since) const {
  const auto behind =
      std::upper_bound(moments_.begin(), moments_.end(), since,
                       [](SequenceNumber s, const Moment& moment) { return s < moment.sequence; });
  return behind == moments_.begin() ? 8 : std::prev(behind)->end;
}

// Its bounds stay in the arena.
[[gnu::noinline]] void Memtable::note_range_tombstone(char* record) {
  store<uint32_t>(record + 8, std::exchange(last_range_tombstone_, number_of(record)));
  const EntryView entry = entry_of(record);
  new_range_tombstones_.push_back({entry.key, entry.value, entry.sequence});
}

void Memtable::note_end_of_commit() {
  if (used_bytes() >= next_moment_) {
    moments_.push_back({largest_sequence(), used_bytes()});
    next_moment_ = used_bytes() + kBytesBetweenMoments;
  }
  if (new_range_tombstones_.empty()) return;
  range_tombstone_versions_.push_back(std::make_unique<const TombstoneLayers>(
      range_tombstones(), std::exchange(new_range_tombstones_, {})));
  range_tombstone_copies_ += range_tombstone_versions_.back()->copied();
  const std::size_t added = range_tombstone_versions_.back()->added_bytes();
  if (memory_->budget() != nullptr) memory_->budget()->reserve(MemoryUse::kMetadata, added);
  range_tombstone_bytes_.fetch_add(added, std::memory_order_relaxed);
  full_of_range_tombstones_ = range_tombstone_copies_ > kMaximumRangeTombstoneCopies ||
                              range_tombstone_bytes() > std::max(capacity_, kMinimumMemtableBytes);
  range_tombstones_.store(range_tombstone_versions_.back().get(), std::memory_order_release);
  contents_.last_range_tombstone.store(last_range_tombstone_, std::memory_order_release);
}

bool Memtable::get(std::string_view key, uint64_t hash, SequenceNumber visible,
                   EntryView* entry) const {
  if (!contents_.has_entries.load(std::memory_order_acquire)) return false;
  const RecordNumber newest =
      is_indexed()
          ? index_.find(hash, [&](RecordNumber candidate) { return key_at(candidate) == key; })
          : find_in_order(key, hash);
  return visible_entry_at(newest, visible, entry);
}

// [MEM-2]
RecordNumber Memtable::find_in_order(std::string_view key, uint64_t hash) const {
  const std::size_t end = complete_end();
  RecordNumber number = record_near(key, end);
  if (number == 0 || key_at(number) > key) return 0;
  // Not every one, as all threads count in one place.
  constexpr uint64_t kCountedOnce = 64;
  if (hash % kCountedOnce == 0) {
    gets_in_order_.fetch_add(kCountedOnce, std::memory_order_relaxed);
  }
  while (number != 0 && key_at(number) < key) number = record_behind(number, end);
  return number != 0 && key_at(number) == key ? number : 0;
}

std::unique_ptr<EntryIterator> Memtable::new_iterator(SequenceNumber oldest_reader) const {
  return std::make_unique<MemtableIterator>(shared_from_this(), order_.sorted(), oldest_reader);
}

bool Memtable::needs_order_forward() const {
  // Range tombstones lie among the records: each walk passes them.
  return !ascends() || range_tombstones().size() > kFewRangeTombstones;
}

std::unique_ptr<EntryIterator> Memtable::new_iterator_at(SequenceNumber visible) const {
  const std::size_t end = complete_end();  // what lies before ascends if it does afterwards
  if (needs_order_forward()) return std::make_unique<VisibleIterator>(shared_from_this(), visible);
  return std::make_unique<AscendingIterator>(shared_from_this(), visible, end);
}

std::unique_ptr<EntryIterator> Memtable::new_flush_iterator(SequenceNumber oldest_reader) const {
  if (ascends()) {
    return std::make_unique<AscendingIterator>(shared_from_this(), kMaximumSequence,
                                               complete_end());
  }
  return new_iterator(oldest_reader);
}

uint64_t Memtable::estimate_keys(std::string_view from, std::string_view to) const {
  const auto sorted = order_.sorted();
  uint64_t count = 0;
  for (const auto& run : sorted->runs) {
    const auto find = [&](std::string_view key) {
      return find_in_run(*this, *run, {*this, *sorted, key});
    };
    const SortedRuns::Item* const end =
        to.empty() ? run->items().data() + run->items().size() : find(to);
    const SortedRuns::Item* const begin = find(from);
    if (begin < end) count += static_cast<uint64_t>(end - begin);
  }
  return count;
}

Status Memtable::verify_checksums() const {
  const std::size_t end = complete_end();
  for (std::size_t at = 8; at < end;) {
    const char* const bytes = arena_.data() + at;
    const std::size_t size = load<uint32_t>(bytes + 12);
    const bool possible = size > 4 && size <= end - at - kRecordHeaderBytes;
    const std::string_view operation(bytes + kRecordHeaderBytes, possible ? size : 0);
    prefetch_behind(bytes, kRecordHeaderBytes + operation.size());
    if (!possible ||
        crc32c(operation.substr(0, size - 4)) != load<uint32_t>(operation.data() + size - 4)) {
      return Status::corruption("memtable: record at offset " + std::to_string(at) +
                                " changed in memory: its checksum does not match");
    }
    at = record_end(at, size);
  }
  return {};
}

std::vector<LoggedValue> Memtable::logged_values() const {
  std::vector<LoggedValue> values;
  if (logged_bytes() == 0) return values;
  std::vector<RecordNumber> numbers;  // of the same records
  std::string_view last_key;
  const std::size_t end = complete_end();
  std::size_t next = 0;
  for (std::size_t at = 8; at < end; at = next) {
    const char* const bytes = arena_.data() + at;
    const std::size_t size = load<uint32_t>(bytes + 12);
    next = record_end(at, size);
    prefetch_record_ahead(bytes, next - at);
    const auto older = std::lower_bound(numbers.begin(), numbers.end(), load<uint32_t>(bytes + 8));
    if (older != numbers.end() && *older == load<uint32_t>(bytes + 8)) {
      values[static_cast<std::size_t>(older - numbers.begin())].superseded = true;
    }
    if (size < large_value_bytes()) continue;
    const auto position = load<uint64_t>(arena_.data() + next - kPositionBytes);
    const EntryView entry = entry_of(bytes);
    if (position == 0 || entry.kind != EntryKind::kSet ||
        entry.value.size() < large_value_bytes()) {
      continue;
    }
    numbers.push_back(static_cast<RecordNumber>(at / 8));
    values.push_back({position,
                      {bytes + kRecordHeaderBytes, size},
                      entry.value.size(),
                      false,
                      entry.key >= last_key});
    last_key = entry.key;
  }
  return values;
}

LoggedOperation Memtable::operation_of(const EntryView& entry) const {
  const std::size_t front = kRecordHeaderBytes + 9 + varint_bytes(entry.key.size());
  const char* const bytes = entry.key.data() - front;
  ASHLAR_CHECK(bytes >= arena_.data() && bytes < arena_.data() + used_bytes());
  const std::size_t size = load<uint32_t>(bytes + 12);
  LoggedOperation operation{0, {bytes + kRecordHeaderBytes, size}};
  if (size >= kLeastLargeValueBytes) {
    const std::size_t end = record_end(static_cast<std::size_t>(bytes - arena_.data()), size);
    operation.log_position = load<uint64_t>(arena_.data() + end - kPositionBytes);
  }
  return operation;
}

EntryView Memtable::entry_of(const char* record) {
  EntryView entry;
  read_entry(record, &entry);
  return entry;
}

}  // namespace ashlar
