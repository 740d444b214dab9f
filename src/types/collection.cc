// Outside the head, a member is stored as
//
//   kMemberPrefix | id (8) | hash of name (6) | 00 | name       ->  value
//   kMemberPrefix | id (8) | hash of name (6) | 01 | SHA-256    ->  prefixed name | value
//
// with the second form for names of more than 1 KiB. The hash spreads members evenly, so that a
// random seek finds a random member and a hash is a scan's cursor.
#include "types/collection.h"

#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "base/byte_arena.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "types/erasure_counts.h"
#include "types/inline_pairs.h"
#include "types/staging.h"

namespace ashlar::redis {
namespace {

// With its size and metadata, a head stays below the size at which values go to value files.
constexpr std::size_t kMaximumInlineBytes = 560;
constexpr std::size_t kMaximumPlainNameBytes = 1024;
constexpr std::size_t kNameHashBytes = 6;
constexpr unsigned kNameHashShift = 64 - 8 * kNameHashBytes;
// Of the prefix and the id.
constexpr std::size_t kCollectionPrefixBytes = kMemberPrefix.size() + sizeof(uint64_t);
// A random member of so many is found by counting.
constexpr uint64_t kFewMembers = 128;
// A random seek favours members after wide gaps. Skipping up to so many evens that out.
constexpr uint64_t kRandomSkip = 16;
// A collection up to these sizes moves to a new id once it has so many tombstones for each member.
constexpr uint64_t kMaximumMovedMembers = 1024;
constexpr std::size_t kMaximumMovedBytes = 128 << 10;
constexpr uint64_t kTombstonesPerMember = 4;
constexpr uint64_t kMinimumTombstones = 128;

bool is_long_name(std::string_view name) {
  return name.size() > kMaximumPlainNameBytes;
}

uint64_t name_hash(std::string_view name) {
  return hash_key(name) >> kNameHashShift;
}

void append_big_endian(std::string* out, uint64_t value, std::size_t bytes) {
  const uint64_t swapped = __builtin_bswap64(value);
  out->append(reinterpret_cast<const char*>(&swapped) + sizeof(swapped) - bytes, bytes);
}

// Writes kCollectionPrefixBytes.
void store_record_prefix(char* to, std::string_view prefix, uint64_t id) {
  store(to + prefix.copy(to, kMemberPrefix.size()), __builtin_bswap64(id));
}

Status malformed_member() {
  return Status::corruption("a member of a collection is malformed");
}

// Turns stored members, without their collection's prefix, into names and values.
class MemberCursor final : public Cursor {
 public:
  explicit MemberCursor(EntryRange stored) : stored_(std::move(stored)) { show(); }
  void next() override {
    ++stored_.begin();
    show();
  }
  const Status& status() const override { return failure_.ok() ? stored_.status() : failure_; }

 private:
  void show() {
    valid_ = stored_.begin() != stored_.end();
    if (!valid_) return;
    const auto [key, value] = *stored_.begin();
    if (key.size() > kNameHashBytes && key[kNameHashBytes] == 0) {
      entry_ = {key.substr(kNameHashBytes + 1), value};
      return;
    }
    ByteReader in(value);
    entry_.key = in.prefixed();
    entry_.value = in.bytes(in.left());
    valid_ = in.ok() && is_long_name(entry_.key);
    if (!valid_) failure_ = malformed_member();
  }

  const EntryRange stored_;
  Status failure_;
};

}  // namespace

Collection::Collection(Store& store, Key key, KeyType type) : store_(&store), key_(key) {
  head_->type = type;
}

Result<Collection> Collection::open(Store& store, Key key, KeyType type) {
  Object object;
  ASHLAR_TRY(store.describe(key, &object));
  if (!object.exists()) return Collection(store, key, type);
  if (object.type != type) return wrong_type();
  return open(store, key, object);
}

Result<Collection> Collection::open(Store& store, Key key, const Object& object) {
  Collection collection(store, key, object.type);
  ASHLAR_TRY(decode_head(object.value, &*collection.head_));
  collection.expires_at_ms_ = object.expires_at_ms;
  collection.exists_ = collection.key_is_occupied_ = true;
  return collection;
}

Result<Collection> Collection::replace(Store& store, Key key, KeyType type) {
  Collection collection(store, key, type);
  ASHLAR_TRY_ASSIGN(collection.key_is_occupied_, store.exists(key));
  collection.is_replacement_ = true;
  return collection;
}

Collection Collection::successor() const {
  Collection next(*store_, key_, head_->type);
  next.expires_at_ms_ = expires_at_ms_;
  next.key_is_occupied_ = key_is_occupied_;
  next.is_replacement_ = true;
  return next;
}

Store& Collection::records() const {
  return staging_ == nullptr ? *store_ : staging_->store();
}

Status Collection::write_record(std::string_view stored, std::string_view value) {
  if (staging_ != nullptr) ASHLAR_TRY(staging_->make_room());
  return records().write(stored, value);
}

std::string_view Collection::member_key(std::string_view name) {
  std::array<char, kCollectionPrefixBytes + sizeof(uint64_t)> front{};
  store_record_prefix(front.data(), kMemberPrefix, head_->id);
  ashlar::store(&front[kCollectionPrefixBytes],
                __builtin_bswap64(name_hash(name) << kNameHashShift));
  front[kCollectionPrefixBytes + kNameHashBytes] = is_long_name(name) ? '\1' : '\0';
  std::string& stored = store_->record_key_buffer();
  stored.clear();
  stored.append(front.data(), kCollectionPrefixBytes + kNameHashBytes + 1);
  return is_long_name(name) ? stored.append(sha256_digest(name)) : stored.append(name);
}

std::string_view Collection::item_key(std::string_view key) {
  std::string& stored = store_->record_key_buffer();
  stored.resize(kCollectionPrefixBytes);
  store_record_prefix(stored.data(), kItemPrefix, head_->id);
  return stored.append(key);
}

Result<bool> Collection::get_member(std::string_view name, std::string* value) {
  if (is_inline()) {
    ASHLAR_TRY(store_->allowance().spend());
    const PairPlace place = find_pair(head_->members, name, false);
    if (value != nullptr) value->assign(place.value);
    return place.is_found();
  }
  ASHLAR_TRY_ASSIGN(const bool found, records().read(member_key(name), value));
  if (found && value != nullptr && is_long_name(name)) {
    const std::size_t name_bytes = varint_bytes(name.size()) + name.size();
    if (value->size() < name_bytes) return malformed_member();
    value->erase(0, name_bytes);
  }
  return found;
}

Status Collection::write_member(std::string_view name, std::string_view value) {
  has_written_member_ = true;
  if (!is_long_name(name)) return write_record(member_key(name), value);
  std::string both;
  append_prefixed(&both, name);
  return write_record(member_key(name), both.append(value));
}

Result<bool> Collection::put_member(std::string_view name, std::string_view value,
                                    std::string* old_value) {
  if (is_inline()) {
    ASHLAR_TRY(store_->allowance().spend());
    const PairPlace place = find_pair(head_->members, name, false);
    const std::size_t bytes = name.size() + value.size() + 2;
    if (bytes > place.bytes) ASHLAR_TRY(spill_if_needed(bytes - place.bytes));
    if (is_inline()) {
      if (old_value != nullptr) old_value->assign(place.value);
      put_pair(&head_->members, place, name, value);
      if (!place.is_found()) ++head_->size;
      return !place.is_found();
    }
  }
  ASHLAR_TRY_ASSIGN(const bool found, get_member(name, old_value));
  if (found && head_->type == KeyType::kSet) return false;  // it has no value that could change
  if (found && old_value != nullptr && *old_value == value) return false;
  ASHLAR_TRY(write_member(name, value));
  if (!found) ++head_->size;
  return !found;
}

Result<bool> Collection::erase_member(std::string_view name, std::string* old_value) {
  ASHLAR_TRY_ASSIGN(const bool found, get_member(name, old_value));
  if (found) ASHLAR_TRY(erase_present_member(name));
  return found;
}

Status Collection::put_absent_member(std::string_view name, std::string_view value) {
  if (is_inline()) return put_member(name, value).status();
  ++head_->size;
  return write_member(name, value);
}

Status Collection::erase_present_member(std::string_view name) {
  if (is_inline()) {
    const PairPlace place = find_pair(head_->members, name, false);
    head_->members.erase(place.offset, place.bytes);
  } else {
    ASHLAR_TRY(records().remove(member_key(name)));
    if (type() != KeyType::kSortedSet) note_tombstone();  // which is scanned by its items
  }
  if (head_->size > 0) --head_->size;
  return {};
}

EntryRange Collection::stored_members(uint64_t from_hash) {
  std::string from = collection_prefix(kMemberPrefix, head_->id);
  std::string to = end_of_prefix(from);
  append_big_endian(&from, from_hash, kNameHashBytes);
  return EntryRange(std::make_unique<MemberCursor>(
      records().range(std::move(from), std::move(to), false, kCollectionPrefixBytes)));
}

EntryRange Collection::members() {
  return is_inline() ? range_of_pairs(head_->members) : stored_members(0);
}

Result<uint64_t> Collection::scan_members(uint64_t cursor, uint64_t count,
                                          const VisitMember& visit) {
  if (!is_inline() && cursor > UINT64_MAX >> kNameHashShift) return uint64_t{0};
  const EntryRange range = is_inline() ? members() : stored_members(cursor);
  uint64_t visited = 0;
  uint64_t last_hash = 0;
  for (const auto& [name, value] : range) {
    // Members of one hash stay together, so the next cursor is above this one.
    const uint64_t hash = is_inline() ? 0 : name_hash(name);
    if (visited > 0 && visited >= count && hash != last_hash) return hash;
    ASHLAR_TRY(visit(name, value));
    last_hash = hash;
    ++visited;
  }
  ASHLAR_TRY(range.status());
  return uint64_t{0};
}

Status Collection::visit_part(uint64_t part, uint64_t parts, const VisitMember& visit) {
  const uint64_t width = (UINT64_MAX >> kNameHashShift) / parts + 1;
  const EntryRange range = is_inline() ? members() : stored_members(part * width);
  for (const auto& [name, value] : range) {
    if (parts == 1 || name_hash(name) / width == part) {
      ASHLAR_TRY(visit(name, value));
    } else if (!is_inline()) {
      break;
    }
  }
  return range.status();
}

Status Collection::random_member(uint64_t random, const VisitMember& visit) {
  const bool counts = is_inline() || size() <= kFewMembers;
  uint64_t skip = random % (counts ? std::max<uint64_t>(size(), 1) : kRandomSkip);
  // The second round starts at the beginning, after a seek near the end.
  for (int round = counts ? 1 : 0; round < 2; ++round) {
    const EntryRange range = round == 0 ? stored_members(random >> kNameHashShift) : members();
    for (const auto& [name, value] : range) {
      if (skip-- == 0) return visit(name, value);
    }
    ASHLAR_TRY(range.status());
  }
  return Status::corruption("a collection has fewer members than its head says");
}

Result<bool> Collection::get_item(std::string_view key, std::string* value) {
  if (!is_inline()) return records().read(item_key(key), value);
  const PairPlace place = find_pair(head_->items, key, true);
  if (value != nullptr) value->assign(place.value);
  return place.is_found();
}

Status Collection::get_items(std::size_t count,
                             const std::function<std::string_view(std::size_t)>& key_at,
                             const Store::VisitRecord& visit) {
  ByteArena bytes;
  std::vector<std::string_view> keys(count);
  for (std::size_t i = 0; i < count; ++i) keys[i] = bytes.keep(item_key(key_at(i)));
  return records().read_many(keys, visit);
}

Status Collection::put_item(std::string_view key, std::string_view value) {
  if (key.size() > kMaximumItemKeyBytes) return Status::too_large("the key of an item is too long");
  if (is_inline()) {
    const PairPlace place = find_pair(head_->items, key, true);
    const std::size_t bytes = key.size() + value.size() + 2;
    if (bytes > place.bytes) ASHLAR_TRY(spill_if_needed(bytes - place.bytes));
    if (is_inline()) put_pair(&head_->items, place, key, value);
  }
  return is_inline() ? store_->allowance().spend() : write_record(item_key(key), value);
}

Status Collection::erase_item(std::string_view key) {
  if (!is_inline()) return records().remove(item_key(key));
  const PairPlace place = find_pair(head_->items, key, true);
  head_->items.erase(place.offset, place.bytes);
  return {};
}

Status Collection::erase_items(std::string_view from, std::string_view to) {
  if (is_inline()) {
    for (const Entry& item : items(from, to)) ASHLAR_TRY(erase_item(item.key));
    return {};
  }
  const std::string end = to.empty() ? end_of_prefix(item_key({})) : std::string(item_key(to));
  return records().remove_range(item_key(from), end);
}

EntryRange Collection::items(std::string_view from, std::string_view to, bool reverse,
                             uint64_t expected) {
  if (is_inline()) return range_of_pairs(head_->items, from, to, reverse);
  std::string end = to.empty() ? end_of_prefix(item_key({})) : std::string(item_key(to));
  return records().range(std::string(item_key(from)), std::move(end), reverse,
                         kCollectionPrefixBytes, expected);
}

Status Collection::spill_if_needed(std::size_t added_bytes) {
  if (head_->members.size() + head_->items.size() + added_bytes <= kMaximumInlineBytes) return {};
  return spill();
}

Status Collection::take_id() {
  head_->id = store_->new_collection_id(key_);
  if (is_replacement_) staging_ = Staging::begin(*store_);
  return write_owner();
}

Status Collection::spill() {
  ASHLAR_TRY(take_id());
  for (const auto& [name, value] : range_of_pairs(std::exchange(head_->members, {}))) {
    ASHLAR_TRY(write_member(name, value));
  }
  for (const auto& [key, value] : range_of_pairs(std::exchange(head_->items, {}))) {
    ASHLAR_TRY(write_record(item_key(key), value));
  }
  return {};
}

Status Collection::write_owner() {
  std::string owner(1, static_cast<char>(key_.database));
  return write_record(collection_prefix(kOwnerPrefix, head_->id), owner.append(key_.name));
}

void Collection::note_tombstone() {
  ErasureCounts* const counts = store_->erasure_counts();
  if (counts != nullptr && !is_inline() && size() <= kMaximumMovedMembers) ++counts->of(id());
}

// Compaction drops tombstones late, and none while an older snapshot is open. A command that only
// removes members moves nothing, because it must also work on a full disk.
Status Collection::leave_tombstones_if_due() {
  ErasureCounts* const counts = store_->erasure_counts();
  if (counts == nullptr || !has_written_member_ || size() > kMaximumMovedMembers) return {};
  uint32_t& tombstones = counts->of(id());
  if (tombstones < std::max(kMinimumTombstones, kTombstonesPerMember * size())) return {};
  if (type() == KeyType::kHash && !metadata().empty()) return {};  // its deadlines are watched

  constexpr std::size_t kBytesBesideRecord = 128;  // of its copy and its tombstone
  std::vector<std::pair<std::string, std::string>> live;
  std::size_t bytes = 0;
  for (const std::string_view prefix : {kMemberPrefix, kItemPrefix, kOwnerPrefix}) {
    const std::string from = collection_prefix(prefix, id());
    const EntryRange range = store_->range(from, end_of_prefix(from));
    for (const auto& [stored, value] : range) {
      bytes += stored.size() + value.size();
      if (bytes > kMaximumMovedBytes ||
          !store_->has_spare_room(2 * bytes + kBytesBesideRecord * live.size())) {
        tombstones = 0;
        return {};
      }
      live.emplace_back(stored, value);
    }
    ASHLAR_TRY(range.status());
  }
  counts->note_move();
  head_->id = store_->new_collection_id(key_);
  for (auto& [stored, value] : live) {
    ASHLAR_TRY(store_->remove(stored));
    ashlar::store(&stored[kMemberPrefix.size()], __builtin_bswap64(id()));
    ASHLAR_TRY(store_->write(stored, value));
  }
  tombstones = 0;  // only now, because a command that was cut short runs again
  return {};
}

Status Collection::save() {
  if (staging_ != nullptr) ASHLAR_TRY(std::exchange(staging_, nullptr)->finish());
  is_replacement_ = false;
  if (size() == 0 && head_->type != KeyType::kStream) return destroy();
  key_is_occupied_ = true;
  if (exists_) ASHLAR_TRY(leave_tombstones_if_due());
  return store_->put_head(key_, encode_head(*head_), expires_at_ms_);
}

Status Collection::destroy() {
  return std::exchange(key_is_occupied_, false) ? store_->erase(key_) : Status();
}

Status Collection::move_to(Key key) {
  ASHLAR_TRY(destroy());
  if (!store_->shares_shard(key_, key)) return copy_to(key);
  key_ = key;
  if (!is_inline()) ASHLAR_TRY(write_owner());
  return save();
}

Status Collection::copy_to(Key key) {
  if (is_inline()) return store_->put_head(key, encode_head(*head_), expires_at_ms_);
  return copy_records_to(key, {}).status();
}

Status Collection::rewrite_without(const ItemTest& is_erased) {
  ASHLAR_TRY_ASSIGN(head_->id, copy_records_to(key_, is_erased));
  return {};
}

Result<uint64_t> Collection::copy_records_to(Key key, const ItemTest& is_omitted) {
  Collection copy(*store_, key, head_->type);
  *copy.head_ = *head_;
  copy.expires_at_ms_ = expires_at_ms_;
  copy.is_replacement_ = true;
  ASHLAR_TRY(copy.take_id());
  for (const std::string_view prefix : {kMemberPrefix, kItemPrefix}) {
    const std::string from = collection_prefix(prefix, head_->id);
    const std::string to = collection_prefix(prefix, copy.head_->id);
    const EntryRange range = store_->range(from, end_of_prefix(from), false, from.size());
    for (const auto& [rest, value] : range) {
      if (is_omitted && prefix == kItemPrefix && is_omitted(rest, value)) continue;
      ASHLAR_TRY(copy.write_record(store_->record_key_buffer().assign(to).append(rest), value));
    }
    ASHLAR_TRY(range.status());
  }
  ASHLAR_TRY(copy.save());
  return copy.id();
}

}  // namespace ashlar::redis
