#include "types/stream_group.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "base/try.h"

namespace ashlar::redis {
namespace group_format {
namespace {

// After kStreamEntriesEnd and the group's number. Groups themselves are under the number 0.
constexpr char kConsumers = 0;
constexpr char kPendingOfGroup = 1;
constexpr char kPendingOfConsumer = 2;

constexpr std::size_t kIdBytes = 16;
constexpr std::size_t kUsualRecordBytes = 64;
// One seek raises a list's floor after this many erasures.
constexpr uint64_t kErasuresPerSeek = 256;
// From this many records on, one range tombstone erases a group or a list.
constexpr uint64_t kRangeErasureRecords = 4096;
// An upper bound of what erasing one record adds to a commit.
constexpr std::size_t kErasureBytes = 160;

Status inconsistent() {
  return Status::corruption("the records of a consumer group do not agree with each other");
}

Status check_end(const ByteReader& in) {
  if (in.ok() && in.left() == 0) return {};
  return Status::corruption("a record of a consumer group is malformed");
}

Status check_name(std::string_view name) {
  if (name.size() <= kMaximumGroupNameBytes) return {};
  return Status::invalid_argument("the name of a group or a consumer may have at most 1024 bytes");
}

// For numbers from -1 on.
uint64_t plus_one(int64_t number) {
  return static_cast<uint64_t>(number) + 1;
}

int64_t read_minus_one(ByteReader& in) {
  return static_cast<int64_t>(in.varint() - 1);
}

std::string& encode(std::initializer_list<uint64_t> numbers, std::string* out) {
  out->resize(numbers.size() * kMaximumVarint64Bytes);
  char* end = out->data();
  for (const uint64_t number : numbers) end = store_varint(end, number);
  out->resize(static_cast<std::size_t>(end - out->data()));
  return *out;
}

PendingList read_list(ByteReader& in) {
  return {in.varint(), {in.varint(), in.varint()}, in.varint()};
}

void note_added(PendingList* list, StreamId id) {
  if (list->size++ == 0 || id < list->floor) list->floor = id;
}

Status note_erased(PendingList* list) {
  if (list->size == 0) return inconsistent();
  list->erased = --list->size == 0 ? 0 : list->erased + 1;
  return {};
}

StreamId id_at_end(std::string_view key) {
  key.remove_prefix(key.size() - kIdBytes);
  return {order_prefix64(key), order_prefix64(key.substr(8))};
}

Status decode_consumer(Consumer* consumer) {
  ByteReader in(consumer->stored);
  consumer->number = in.varint();
  consumer->seen_ms = static_cast<int64_t>(in.varint());
  consumer->active_ms = read_minus_one(in);
  consumer->pending = read_list(in);
  return check_end(in);
}

Status decode_pending(StreamId id, std::string_view value, PendingEntry* entry) {
  ByteReader in(value);
  entry->id = id;
  entry->delivered_ms = static_cast<int64_t>(in.varint());
  entry->deliveries = static_cast<int64_t>(in.varint());
  entry->consumer = in.bytes(std::min(in.left(), kMaximumGroupNameBytes));
  return check_end(in);
}

}  // namespace
}  // namespace group_format

std::string_view StreamGroup::own_key() {
  return key_buffer_.assign(kStreamEntriesEnd).append(1, '\0').append(name_);
}

std::string& StreamGroup::key_prefix(char section) {
  append_varint(&key_buffer_.assign(kStreamEntriesEnd), number_);
  return key_buffer_ += section;
}

std::string& StreamGroup::list_prefix(const Consumer* consumer) {
  if (consumer == nullptr) return key_prefix(group_format::kPendingOfGroup);
  append_varint(&key_prefix(group_format::kPendingOfConsumer), consumer->number);
  return key_buffer_;
}

std::string_view StreamGroup::pending_key(const Consumer* consumer, StreamId id) {
  append_fixed(&list_prefix(consumer), __builtin_bswap64(id.ms));
  append_fixed(&key_buffer_, __builtin_bswap64(id.sequence));
  return key_buffer_;
}

Result<StreamGroup> StreamGroup::open(Stream& stream, std::string_view name) {
  StreamGroup group(stream, name.substr(0, kMaximumGroupNameBytes + 1));
  if (stream.group_count() == 0) return group;
  group.key_buffer_.reserve(group_format::kUsualRecordBytes);
  ASHLAR_TRY_ASSIGN(const bool found, group.items().get_item(group.own_key(), &group.stored_));
  if (found) ASHLAR_TRY(group.decode());
  return group;
}

Status StreamGroup::for_each(Stream& stream, const std::function<Status(StreamGroup&)>& visit) {
  if (stream.collection().is_inline()) return {};
  const std::string prefix(StreamGroup(stream, {}).own_key());
  const EntryRange records = stream.collection().items(prefix, end_of_prefix(prefix));
  for (const auto& [key, value] : records) {
    StreamGroup group(stream, key.substr(prefix.size()));
    group.stored_ = value;
    ASHLAR_TRY(group.decode());
    ASHLAR_TRY(visit(group));
  }
  return records.status();
}

Status StreamGroup::decode() {
  ByteReader in(stored_);
  number_ = in.varint();
  last_id_ = {in.varint(), in.varint()};
  entries_read_ = group_format::read_minus_one(in);
  consumer_count_ = in.varint();
  consumers_created_ = in.varint();
  pending_ = group_format::read_list(in);
  ceiling_ = {in.varint(), in.varint()};
  return group_format::check_end(in);
}

Status StreamGroup::save() {
  for (auto& [name, consumer] : consumers_) ASHLAR_TRY(save_consumer(consumer));
  ASHLAR_TRY(raise_floor(nullptr, &pending_));
  group_format::encode(
      {number_, last_id_.ms, last_id_.sequence, group_format::plus_one(entries_read_),
       consumer_count_, consumers_created_, pending_.size, pending_.floor.ms,
       pending_.floor.sequence, pending_.erased, ceiling_.ms, ceiling_.sequence},
      &value_buffer_);
  if (value_buffer_ == stored_) return {};
  stored_ = value_buffer_;
  return items().put_item(own_key(), stored_);
}

Status StreamGroup::save_consumer(Consumer& consumer) {
  PendingList& list = consumer.pending;
  ASHLAR_TRY(raise_floor(&consumer, &list));
  group_format::encode({consumer.number, static_cast<uint64_t>(consumer.seen_ms),
                        group_format::plus_one(consumer.active_ms), list.size, list.floor.ms,
                        list.floor.sequence, list.erased},
                       &value_buffer_);
  if (value_buffer_ == consumer.stored) return {};
  consumer.stored = value_buffer_;
  return items().put_item(key_prefix(group_format::kConsumers) += consumer.name, consumer.stored);
}

Status StreamGroup::raise_floor(const Consumer* consumer, PendingList* list) {
  if (list->erased < group_format::kErasuresPerSeek) return {};
  list->erased = 0;
  const EntryRange rest = list_items(consumer, list->floor, ceiling_);
  if (rest.begin() != rest.end()) list->floor = group_format::id_at_end((*rest.begin()).key);
  return rest.status();
}

Status StreamGroup::create() {
  ASHLAR_TRY(group_format::check_name(name_));
  number_ = stream_->count_new_group();
  // In the head, each acknowledgement would wake the stream's readers and abort its watchers.
  return items().is_inline() ? items().spill() : Status();
}

Status StreamGroup::destroy() {
  stream_->count_destroyed_group();
  ASHLAR_TRY(items().erase_item(own_key()));
  const std::string from = key_prefix(group_format::kConsumers);
  const std::string to = key_prefix(group_format::kPendingOfConsumer + 1);
  if (consumer_count_ + 2 * pending_.size >= group_format::kRangeErasureRecords) {
    return items().erase_items(from, to);
  }
  const EntryRange records = items().items(from, to);
  for (const Entry& record : records) ASHLAR_TRY(items().erase_item(record.key));
  return records.status();
}

void StreamGroup::set_position(StreamId last_id, int64_t entries_read) {
  last_id_ = last_id;
  entries_read_ = entries_read;
}

bool StreamGroup::has_gap_ahead() const {
  const StreamId deleted = stream_->history().max_deleted_id;
  return deleted != StreamId{} && deleted >= last_id_;
}

// The head tells how many entries were added up to an id only at the ends of the stream.
int64_t StreamGroup::entries_up_to(StreamId id) const {
  const StreamHistory& history = stream_->history();
  const StreamId first = stream_->first_id();
  if (id != StreamId{} && id < history.max_deleted_id) return kUnknown;
  if (id == history.last_id) return static_cast<int64_t>(history.entries_added);
  if (id > first || history.max_deleted_id >= first) return kUnknown;
  return static_cast<int64_t>(history.entries_added - stream_->size() + (id == first ? 1 : 0));
}

int64_t StreamGroup::lag() const {
  const StreamHistory& history = stream_->history();
  if (stream_->size() == 0 || std::max(last_id_, history.max_deleted_id) < stream_->first_id()) {
    return static_cast<int64_t>(stream_->size());
  }
  const bool is_counted = entries_read_ != kUnknown && !has_gap_ahead();
  const int64_t read = is_counted ? entries_read_ : entries_up_to(last_id_);
  if (read == kUnknown) return kUnknown;
  return static_cast<int64_t>(history.entries_added -
                              std::min(history.entries_added, static_cast<uint64_t>(read)));
}

void StreamGroup::advance(StreamId id) {
  const bool is_counted = entries_read_ != kUnknown && entries_read_ < INT64_MAX &&
                          last_id_ >= stream_->first_id() && !has_gap_ahead();
  set_position(id, is_counted ? entries_read_ + 1 : entries_up_to(id));
}

Result<Consumer*> StreamGroup::find_consumer(std::string_view name) {
  if (const auto known = consumers_.find(name); known != consumers_.end()) return &known->second;
  Consumer consumer{.name = std::string(name.substr(0, kMaximumGroupNameBytes + 1))};
  const std::string_view key = key_prefix(group_format::kConsumers) += consumer.name;
  ASHLAR_TRY_ASSIGN(const bool found, items().get_item(key, &consumer.stored));
  if (!found) return static_cast<Consumer*>(nullptr);
  ASHLAR_TRY(group_format::decode_consumer(&consumer));
  return &consumers_.emplace(name, std::move(consumer)).first->second;
}

Result<Consumer*> StreamGroup::add_consumer(std::string_view name) {
  ASHLAR_TRY_ASSIGN(Consumer* const found, find_consumer(name));
  if (found != nullptr) return found;
  ASHLAR_TRY(group_format::check_name(name));
  ++consumer_count_;
  Consumer consumer{.name = std::string(name),
                    .seen_ms = static_cast<int64_t>(items().store().now_ms()),
                    .number = ++consumers_created_};
  return &consumers_.emplace(name, std::move(consumer)).first->second;
}

// In the group's list, the consumer's entries may alternate with those of others.
Status StreamGroup::drop_many_pending(const Consumer& consumer) {
  const uint64_t count = consumer.pending.size;
  if (count > pending_.size) return group_format::inconsistent();
  const std::string own = list_prefix(&consumer);
  const std::string all = list_prefix(nullptr);
  if (count == pending_.size) {
    ASHLAR_TRY(items().erase_items(all, end_of_prefix(all)));
  } else if (count <= items().store().commit_limit() / group_format::kErasureBytes) {
    const EntryRange records = list_items(&consumer, consumer.pending.floor, ceiling_);
    for (const Entry& record : records) {
      ASHLAR_TRY(items().erase_item(pending_key(nullptr, group_format::id_at_end(record.key))));
    }
    ASHLAR_TRY(records.status());
  } else {
    PendingEntry entry;
    ASHLAR_TRY(items().rewrite_without([&](std::string_view key, std::string_view value) {
      if (!key.starts_with(all)) return key.starts_with(own);
      return group_format::decode_pending({}, value, &entry).ok() &&
             entry.consumer == consumer.name;
    }));
  }
  pending_.size -= count;
  pending_.erased = pending_.size == 0 ? 0 : pending_.erased + count;
  return items().erase_items(own, end_of_prefix(own));
}

Status StreamGroup::remove_consumer(Consumer& consumer) {
  const auto drop = [this](const PendingEntry& entry) { return acknowledge(entry.id); };
  ASHLAR_TRY(consumer.pending.size < group_format::kRangeErasureRecords
                 ? for_each_pending(&consumer, {}, kGreatestStreamId, drop)
                 : drop_many_pending(consumer));
  ASHLAR_TRY(items().erase_item(key_prefix(group_format::kConsumers) += consumer.name));
  consumers_.erase(consumers_.find(consumer.name));
  --consumer_count_;
  return {};
}

Status StreamGroup::for_each_consumer(const std::function<Status(const Consumer&)>& visit) {
  const std::string prefix = key_prefix(group_format::kConsumers);
  const EntryRange records = items().items(prefix, end_of_prefix(prefix));
  Consumer consumer;
  for (const auto& [key, value] : records) {
    consumer.name = key.substr(prefix.size());
    consumer.stored = value;
    ASHLAR_TRY(group_format::decode_consumer(&consumer));
    ASHLAR_TRY(visit(consumer));
  }
  return records.status();
}

Result<bool> StreamGroup::find_pending(StreamId id, PendingEntry* entry) {
  if (pending_.size == 0 || id < pending_.floor || id > ceiling_) return false;
  ASHLAR_TRY_ASSIGN(const bool found, items().get_item(pending_key(nullptr, id), &value_buffer_));
  if (found) ASHLAR_TRY(group_format::decode_pending(id, value_buffer_, entry));
  return found;
}

Status StreamGroup::take_from_consumer(const PendingEntry& entry) {
  ASHLAR_TRY_ASSIGN(Consumer* const owner, find_consumer(entry.consumer));
  if (owner == nullptr) return group_format::inconsistent();
  ASHLAR_TRY(group_format::note_erased(&owner->pending));
  return items().erase_item(pending_key(owner, entry.id));
}

Status StreamGroup::assign(StreamId id, Consumer& consumer, int64_t delivered_ms,
                           int64_t deliveries) {
  PendingEntry old;
  ASHLAR_TRY_ASSIGN(const bool was_pending, find_pending(id, &old));
  if (!was_pending) {
    if (pending_.size == 0 || id > ceiling_) ceiling_ = id;
    group_format::note_added(&pending_, id);
  }
  if (!was_pending || old.consumer != consumer.name) {
    if (was_pending) ASHLAR_TRY(take_from_consumer(old));
    group_format::note_added(&consumer.pending, id);
    ASHLAR_TRY(items().put_item(pending_key(&consumer, id), {}));
  }
  group_format::encode({static_cast<uint64_t>(delivered_ms), static_cast<uint64_t>(deliveries)},
                       &value_buffer_) += consumer.name;
  return items().put_item(pending_key(nullptr, id), value_buffer_);
}

Result<bool> StreamGroup::acknowledge(StreamId id) {
  PendingEntry entry;
  ASHLAR_TRY_ASSIGN(const bool found, find_pending(id, &entry));
  if (!found) return false;
  ASHLAR_TRY(take_from_consumer(entry));
  ASHLAR_TRY(group_format::note_erased(&pending_));
  ASHLAR_TRY(items().erase_item(pending_key(nullptr, id)));
  return true;
}

EntryRange StreamGroup::list_items(const Consumer* consumer, StreamId low, StreamId high,
                                   bool reverse) {
  if (low > high) return {};
  const std::string end = std::string(pending_key(consumer, high)) + '\0';
  return items().items(pending_key(consumer, low), end, reverse);
}

Status StreamGroup::for_each_pending(const Consumer* consumer, StreamId low, StreamId high,
                                     const VisitPending& visit) {
  const PendingList& list = consumer != nullptr ? consumer->pending : pending_;
  uint64_t left = list.size;  // spares the scan the tombstones after the last entry
  if (left == 0) return {};
  PendingEntry entry;
  const EntryRange records =
      list_items(consumer, std::max(low, list.floor), std::min(high, ceiling_));
  for (const auto& [key, value] : records) {
    const StreamId id = group_format::id_at_end(key);
    if (consumer == nullptr) {
      ASHLAR_TRY(group_format::decode_pending(id, value, &entry));
    } else {
      ASHLAR_TRY_ASSIGN(const bool found, find_pending(id, &entry));
      if (!found || entry.consumer != consumer->name) return group_format::inconsistent();
    }
    ASHLAR_TRY_ASSIGN(const bool goes_on, visit(entry));
    if (!goes_on || --left == 0) return {};
  }
  return records.status();
}

Status StreamGroup::scan_pending(const VisitPending& visit) {
  StreamGroup unbounded(*stream_, name_);
  unbounded.number_ = number_;
  unbounded.pending_.size = UINT64_MAX;
  unbounded.ceiling_ = kGreatestStreamId;
  return unbounded.for_each_pending(nullptr, {}, kGreatestStreamId, visit);
}

Result<StreamId> StreamGroup::pending_end(bool is_highest) {
  const EntryRange records =
      list_items(nullptr, pending_.floor, ceiling_, is_highest && pending_.size > 1);
  ASHLAR_TRY(records.status());
  if (records.begin() == records.end()) return group_format::inconsistent();
  return group_format::id_at_end((*records.begin()).key);
}

Status StreamGroup::verify_list(const Consumer* consumer, const PendingList& list) {
  uint64_t reachable = 0;
  ASHLAR_TRY(for_each_pending(consumer, {}, kGreatestStreamId,
                              [&](const PendingEntry&) { return ++reachable > 0; }));
  uint64_t stored = 0;
  const EntryRange records = list_items(consumer, {}, kGreatestStreamId);
  for ([[maybe_unused]] const Entry& record : records) ++stored;
  ASHLAR_TRY(records.status());
  return reachable == list.size && stored == list.size ? Status() : group_format::inconsistent();
}

Status StreamGroup::verify() {
  uint64_t consumers = 0;
  uint64_t owned = 0;
  ASHLAR_TRY(for_each_consumer([&](const Consumer& consumer) {
    ++consumers;
    owned += consumer.pending.size;
    return consumer.number <= consumers_created_ ? verify_list(&consumer, consumer.pending)
                                                 : group_format::inconsistent();
  }));
  const bool agrees = consumers == consumer_count_ && owned == pending_.size && exists() &&
                      number_ <= stream_->groups_created();
  return agrees ? verify_list(nullptr, pending_) : group_format::inconsistent();
}

}  // namespace ashlar::redis
