#include "table/table_iterator.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/entry_batch.h"

namespace ashlar {

namespace {

// A key is put together from copies of so many bytes of its page, whatever lies behind its prefix
// and its suffix there, as that takes no branches; a longer one of what there is.
constexpr std::size_t kSuffixRoom = 32;
constexpr std::size_t kShortPrefix = 16;
constexpr std::size_t kLongPrefix = 64;
constexpr std::size_t kAnyLength = 0;

// Of a record that is not simple, or for which take_records() has no room; kept out of the loop,
// whose registers it would take. False if the key is longer than `room`.
[[gnu::noinline]] bool take_any_record(const char* bytes, std::string_view prefix, char* key,
                                       std::size_t room, std::size_t to, EntryBatch* batch) {
  Record record;
  decode_trusted_record(bytes, &record);
  const std::size_t key_bytes = prefix.size() + record.suffix.size();
  if (key_bytes > room) return false;
  copy_key_bytes(key, prefix.data(), prefix.size());
  copy_key_bytes(key + prefix.size(), record.suffix.data(), record.suffix.size());
  batch->note(*std::construct_at(&batch->entries[to], record.entry({key, key_bytes})));
  return true;
}

// Of the records whose offsets in the page lie at `offsets`, `step` bytes apart; the prefix has
// kPrefixRoom bytes at most, and the first suffix has kSuffixRoom, unless that is kAnyLength.
// Returns how many were taken.
template <std::size_t kPrefixRoom>
std::size_t take_records(const char* page, const char* offsets, std::ptrdiff_t step,
                         std::string_view prefix, std::size_t most, EntryBatch* batch) {
  constexpr bool kAreLong = kPrefixRoom == kAnyLength;
  // Each in a place of its own, which does not depend on what the records before have to say, as
  // those may have to come from memory.
  constexpr std::size_t kPlaceBytes = kPrefixRoom + kSuffixRoom;
  static_assert(kAreLong || kPlaceBytes * EntryBatch::kCapacity <= EntryBatch::kKeyRoom);
  // Behind it the copy of a suffix may reach beyond the page.
  constexpr std::size_t kLastSimple = kPageBytes - kMaximumRecordFrontBytes - kSuffixRoom;
  std::array<char, kPrefixRoom> front;
  if constexpr (!kAreLong) std::memcpy(front.data(), prefix.data(), front.size());
  char* key = batch->keys.data();
  SequenceNumber newest = 0;
  bool points = false;
  std::size_t taken = 0;
  for (; taken < most; ++taken, offsets += step) {
    const std::size_t offset = load<uint16_t>(offsets);
    const std::size_t room =
        kAreLong ? static_cast<std::size_t>(batch->keys.end() - key) : kPlaceBytes;
    Record record;
    const std::string_view& suffix = record.suffix;
    if (offset > kLastSimple || !decode_simple_record(page + offset, &record) ||
        (kAreLong ? prefix.size() + suffix.size() > room : suffix.size() > kSuffixRoom))
        [[unlikely]] {
      if (!take_any_record(page + offset, prefix, key, room, taken, batch)) break;
    } else {
      if constexpr (kAreLong) {
        std::memcpy(key, prefix.data(), prefix.size());
        std::memcpy(key + prefix.size(), suffix.data(), suffix.size());
      } else {
        std::memcpy(key, front.data(), front.size());
        std::memcpy(key + prefix.size(), suffix.data(), kSuffixRoom);
      }
      newest = std::max(newest, record.sequence);
      points |= record.value_is_pointer;
      std::construct_at(&batch->entries[taken], record.entry({key, prefix.size() + suffix.size()}));
    }
    key += kAreLong ? batch->entries[taken].key.size() : kPlaceBytes;
  }
  batch->newest = std::max(batch->newest, newest);
  batch->plain = batch->plain && !points;
  return taken;
}

}  // namespace

bool TableIterator::seek_step(int step, std::string_view key, SequenceNumber sequence) {
  arrive(cursor_.seek_step(step, key, sequence));
  return step == TableCursor::kLastSeekStep || !status_.ok();
}

std::size_t TableIterator::copy_records(EntryBatch* batch, std::size_t most, int step) const {
  const std::string_view prefix = cursor_.prefix();
  if (cursor_.wide()) return 0;
  const char* const page = cursor_.leaf().page();
  const char* const offsets = cursor_.leaf().offsets() + 2 * cursor_.slot();
  batch->begin();
  // Behind its flags a record has its suffix's length; from 128 on that is the length's end.
  const bool is_long =
      static_cast<unsigned char>(page[load<uint16_t>(offsets) + 1]) > kSuffixRoom ||
      prefix.size() > kLongPrefix;
  const auto take = is_long                        ? take_records<kAnyLength>
                    : prefix.size() > kShortPrefix ? take_records<kLongPrefix>
                                                   : take_records<kShortPrefix>;
  const std::size_t taken = take(page, offsets, 2 * step, prefix, most, batch);
  // Two versions of a key have different sequences.
  batch->distinct = batch->newest == 0;
  return taken;
}

std::size_t TableIterator::take_batch(EntryBatch* batch, std::size_t most) {
  most = std::min({most, EntryBatch::kCapacity, std::size_t{cursor_.count() - cursor_.slot()}});
  cursor_.prefetch_behind(static_cast<uint32_t>(most));
  const std::size_t taken = copy_records(batch, most, 1);
  if (taken == 0) return 0;
  cursor_.skip(static_cast<uint32_t>(taken) - 1);
  has_entry_ = false;
  return taken;
}

std::size_t TableIterator::take_batch_back(EntryBatch* batch, std::size_t most) {
  most = std::min({most, EntryBatch::kCapacity, std::size_t{cursor_.slot()} + 1});
  cursor_.prefetch_before(static_cast<uint32_t>(most));
  const std::size_t taken = copy_records(batch, most, -1);
  if (taken == 0) return 0;
  cursor_.skip_back(static_cast<uint32_t>(taken) - 1);
  has_entry_ = false;
  return taken;
}

void TableIterator::pass_dead(const DeadMarks* marks, std::size_t most, std::string_view end,
                              uint64_t* passed) {
  for (std::size_t looked = 0; cursor_.valid() && looked < most; ++looked) {
    const uint32_t page = cursor_.page();
    if (cursor_.slot() == 0 && !end.empty() && cursor_key() >= end) return;
    const uint32_t live_page = marks == nullptr ? page : marks->next_live_page(page);
    if (live_page > page) {
      status_ = cursor_.seek_page(live_page);
      continue;
    }
    const bool is_marked = marks != nullptr && marks->is_marked(page, cursor_.slot());
    if (cursor_.record().kind == EntryKind::kSet && !is_marked) return;
    status_ = cursor_.next();
    ++*passed;
  }
}

bool TableIterator::find_live(SequenceNumber visible, std::size_t most, std::string* nearest,
                              uint64_t* passed) {
  if (!valid()) return false;
  const std::string from(entry().key);
  const bool usable = marks_ != nullptr && marks_->newest() <= visible;
  pass_dead(usable ? marks_ : nullptr, most, *nearest, passed);
  if (!status_.ok()) return false;
  // [DEAD-1] Somebody may have gone on deleting.
  if (usable && marks_->newest() > visible) {
    lower(nearest, from);
    return true;
  }
  if (!cursor_.valid()) return false;
  lower(nearest, cursor_key());
  return true;
}

void TableIterator::begin_key(KeyBuffer* key, std::size_t bytes) const {
  if (bytes > key->capacity) {
    key->large.resize(bytes);
    key->bytes = key->large.data();
    key->capacity = bytes;
  }
  cursor_.prefix().copy(key->bytes, bytes);
  key->page = cursor_.page();
}

}  // namespace ashlar
