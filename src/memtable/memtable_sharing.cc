// A memtable that one process writes and others read.
#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/mutants.h"
#include "base/try.h"
#include "memtable/memtable.h"

namespace ashlar {

SharedMemtable Memtable::describe() const {
  return {id_, expected_keys_, arena_.shared_range(), index_.memory().shared_range()};
}

Result<std::shared_ptr<Memtable>> Memtable::copy_to_shared_memory() const {
  ASHLAR_TRY_ASSIGN(const auto copy, create(capacity_, log_position_, memory_, Sharing::kRequired));
  const std::size_t end = complete_end();
  for (std::size_t at = 8; at < end;) {
    const char* const bytes = arena_.data() + at;
    const std::string_view operation(bytes + kRecordHeaderBytes, load<uint32_t>(bytes + 12));
    const Operation decoded = decode_trusted_operation(bytes + kRecordHeaderBytes);
    at = record_end(at, operation.size());
    const uint64_t position = operation.size() >= kLeastLargeValueBytes
                                  ? load<uint64_t>(arena_.data() + at - kPositionBytes)
                                  : 0;
    copy->add(sequence_of(bytes), operation, decoded, hash_key(decoded.key), position);
    if (at == end || sequence_of(arena_.data() + at) != sequence_of(bytes)) copy->end_commit();
  }
  return copy;
}

Result<std::shared_ptr<Memtable>> Memtable::lendable() {
  if (is_shared()) return shared_from_this();
  const std::lock_guard lock(sharing_mutex_);
  if (shared_copy_ == nullptr) {
    ASHLAR_TRY_ASSIGN(shared_copy_, copy_to_shared_memory());
  }
  return shared_copy_;
}

Result<std::shared_ptr<Memtable>> Memtable::map(int descriptor, const SharedMemtable& shared) {
  MemtableMemory::Piece piece{.index_is_touched = true};
  ASHLAR_TRY_ASSIGN(piece.arena, HugeBuffer::map(descriptor, shared.arena));
  ASHLAR_TRY_ASSIGN(piece.index, HugeBuffer::map(descriptor, shared.index));
  Contents* const contents = contents_in(piece.index);
  std::shared_ptr<Memtable> memtable(
      new Memtable(0, std::move(piece), {}, {}, shared.expected_keys, 0, nullptr, contents));
  memtable->ascends_ = false;  // the samples for that are the writer's own
  return memtable;
}

void Memtable::follow_writer() {
  const RecordNumber newest = contents_.last_range_tombstone.load(std::memory_order_acquire);
  if (newest == followed_range_tombstone_.load(std::memory_order_acquire) ||
      ASHLAR_MUTANT("guest-ignores-range-tombstones"))
    return;
  const std::lock_guard lock(sharing_mutex_);
  std::vector<RangeTombstoneView> added;
  for (RecordNumber at = newest; at > followed_range_tombstone_; at = older_record(at)) {
    const EntryView entry = entry_of(record(at));
    added.push_back({entry.key, entry.value, entry.sequence});
  }
  if (added.empty()) return;
  std::ranges::reverse(added);
  range_tombstone_versions_.push_back(
      std::make_unique<const TombstoneLayers>(range_tombstones(), std::move(added)));
  range_tombstones_.store(range_tombstone_versions_.back().get(), std::memory_order_release);
  followed_range_tombstone_.store(newest, std::memory_order_release);
}

}  // namespace ashlar
