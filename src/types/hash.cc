#include "types/hash.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/head_mark.h"
#include "base/try.h"
#include "txn/expiring_reads.h"

namespace ashlar::redis {
namespace hash_format {
namespace {

constexpr char kByName = 0;
constexpr char kByDeadline = 1;
constexpr std::size_t kMaximumPlainFieldBytes = 1024;
// Of the section and the deadline.
constexpr std::size_t kOrderPrefixBytes = 1 + sizeof(uint64_t);
// Larger values are in value files, where reading the old one may cost more than a write.
constexpr std::size_t kComparedValueBytes = 512;
constexpr std::size_t kRecordsPerField = 3;
constexpr std::size_t kTombstoneBytes = 32;  // without the name
// After so many draws of expired fields, a random one is found by counting.
constexpr int kMaximumDraws = 32;
constexpr uint64_t kDrawMultiplier = 6364136223846793005;

Status damaged() {
  return Status::corruption("the deadlines of a hash's fields do not agree with its head");
}

bool is_long_field(std::string_view name) {
  return name.size() > kMaximumPlainFieldBytes;
}

std::string with_name(std::string key, std::string_view name) {
  is_long_field(name) ? key.append(1, '\1').append(sha256_digest(name))
                      : key.append(1, '\0').append(name);
  return key;
}

std::string name_key(std::string_view name) {
  return with_name({kByName}, name);
}

std::string order_prefix(uint64_t at_ms) {
  std::string key(1, kByDeadline);
  append_fixed(&key, __builtin_bswap64(at_ms));
  return key;
}

struct OrderItem {
  uint64_t at_ms = 0;
  std::string_view name;
};

Result<OrderItem> decode_order(const Entry& item) {
  if (item.key.size() <= kOrderPrefixBytes) return damaged();
  const bool is_plain = item.key[kOrderPrefixBytes] == 0;
  return OrderItem{__builtin_bswap64(load<uint64_t>(item.key.data() + 1)),
                   is_plain ? item.key.substr(kOrderPrefixBytes + 1) : item.value};
}

// Nullopt unless the head is that of a hash with deadlines; with `of_all`, in all of its fields.
std::optional<DeadlineSummary> summary_in(std::string_view head, bool of_all) {
  ByteReader in(head);
  if (static_cast<KeyType>(in.fixed<uint8_t>()) != KeyType::kHash) return std::nullopt;
  const uint64_t size = in.varint();
  in.varint();
  const std::string_view metadata = in.prefixed();
  if (metadata.empty()) return std::nullopt;
  const Result<DeadlineSummary> summary = DeadlineSummary::decode(metadata);
  if (!summary.ok() || (of_all && summary->count != size)) return std::nullopt;
  return *summary;
}

}  // namespace
}  // namespace hash_format

Result<DeadlineSummary> DeadlineSummary::decode(std::string_view metadata) {
  if (metadata.empty()) return DeadlineSummary();
  ByteReader in(metadata);
  const DeadlineSummary summary{in.varint(), in.varint(), in.varint(), in.varint() != 0,
                                in.varint()};
  if (in.ok() && in.left() == 0 && summary.count > 0 && summary.last_ms <= kLatestFieldDeadline) {
    return summary;
  }
  return hash_format::damaged();
}

std::string DeadlineSummary::encode() const {
  std::string bytes;
  if (count == 0) return bytes;
  for (const uint64_t number : {count, first_ms, last_ms, uint64_t{has_last}, key_ms}) {
    append_varint(&bytes, number);
  }
  return bytes;
}

std::optional<std::string> fold_field_deadlines(std::string_view head, uint64_t* expires_at_ms) {
  std::optional<DeadlineSummary> summary = hash_format::summary_in(head, true);
  if (!summary || (*expires_at_ms != 0 && *expires_at_ms < summary->last_ms)) return std::nullopt;
  Head folded;
  if (!decode_head(head, &folded).ok()) return std::nullopt;
  summary->key_ms = std::min(std::exchange(*expires_at_ms, summary->last_ms), kLatestHeadDeadline);
  folded.metadata = summary->encode();
  return encode_head(folded);
}

uint64_t first_field_deadline(std::string_view head) {
  const std::optional<DeadlineSummary> summary = hash_format::summary_in(head, false);
  return summary ? summary->first_ms : UINT64_MAX;
}

uint64_t fields_ending_with(std::string_view head, uint64_t stored_ms) {
  const std::optional<DeadlineSummary> summary = hash_format::summary_in(head, true);
  return summary && summary->last_ms == stored_ms ? summary->count : 0;
}

uint64_t own_expiry_of(std::string_view head, uint64_t stored_ms) {
  const std::optional<DeadlineSummary> summary = hash_format::summary_in(head, true);
  return summary && summary->last_ms == stored_ms ? summary->key_ms : stored_ms;
}

// Leaves out the expired fields.
class Hash::LiveCursor final : public Cursor {
 public:
  explicit LiveCursor(Hash* hash) : hash_(*hash), stored_(hash->collection_.members()) { show(); }
  void next() override {
    ++stored_.begin();
    show();
  }
  const Status& status() const override { return failure_.ok() ? stored_.status() : failure_; }

 private:
  void show() {
    valid_ = false;
    for (const Entry& field : stored_) {
      const Result<bool> has_expired = hash_.is_expired(field.key);
      if (has_expired.value_or(false)) continue;
      failure_ = has_expired.status();
      valid_ = failure_.ok();
      entry_ = field;
      return;
    }
  }

  Hash& hash_;
  const EntryRange stored_;
  Status failure_;
};

Result<Hash> Hash::open(Store& store, Key key) {
  Result<Collection> collection = Collection::open(store, key, KeyType::kHash);
  if (!collection.ok()) return collection.status();
  return open(std::move(*collection));
}

Result<Hash> Hash::open(Collection&& collection) {
  Hash hash(std::move(collection));
  if (hash.collection_.metadata().empty()) return hash;
  ASHLAR_TRY_ASSIGN(hash.deadlines_, DeadlineSummary::decode(hash.collection_.metadata()));
  Store& store = hash.collection_.store();
  hash.now_ms_ = store.now_ms();
  if (store.records_deadlines()) {
    ASHLAR_TRY_ASSIGN(const uint64_t next_ms, hash.first_deadline());
    store.note_deadline(next_ms);
  }
  return hash;
}

bool Hash::has_passed(uint64_t deadline_ms) const {
  if (deadline_ms == 0 || deadline_ms > now_ms_) return false;
  collection_.store().note_expiry(deadline_ms);
  return true;
}

Result<uint64_t> Hash::deadline(std::string_view name) {
  if (deadlines_.count == 0) return uint64_t{0};
  std::string value;
  ASHLAR_TRY_ASSIGN(const bool found, collection_.get_item(hash_format::name_key(name), &value));
  if (!found) return uint64_t{0};
  ByteReader in(value);
  const uint64_t at_ms = in.varint();
  if (at_ms == 0 || at_ms > kLatestFieldDeadline || in.left() > 0) return hash_format::damaged();
  return at_ms;
}

Result<bool> Hash::is_expired(std::string_view name) {
  if (!may_have_expired()) return false;
  ASHLAR_TRY_ASSIGN(const uint64_t at_ms, deadline(name));
  return has_passed(at_ms);
}

EntryRange Hash::deadlines_between(uint64_t from_ms, uint64_t to_ms, bool reverse) {
  using hash_format::order_prefix;
  return collection_.items(order_prefix(from_ms), order_prefix(to_ms + 1), reverse);
}

Status Hash::count_expired() {
  expired_count_ = 0;
  if (!may_have_expired()) return {};
  const EntryRange items = deadlines_between(deadlines_.first_ms, now_ms_);
  for (const Entry& item : items) {
    ASHLAR_TRY_ASSIGN(const auto order, hash_format::decode_order(item));
    if (has_passed(order.at_ms)) ++expired_count_;
  }
  return expired_count_ <= collection_.size() ? items.status() : hash_format::damaged();
}

Result<bool> Hash::get_member(std::string_view name, std::string* value) {
  if (ExpiringReads& reads = collection_.store().expiring_reads(); reads.is_enabled()) {
    ASHLAR_TRY_ASSIGN(const uint64_t at_ms, deadline(name));
    if (at_ms > now_ms_) reads.note_named(kMemberPrefix, at_ms);
  }
  ASHLAR_TRY_ASSIGN(const bool has_expired, is_expired(name));
  return has_expired ? false : collection_.get_member(name, value);
}

Result<bool> Hash::put_member(std::string_view name, std::string_view value, bool keeps_deadline) {
  // Given the old value, the collection does not write an equal one again.
  const bool compares =
      !collection_.is_inline() && value.size() <= hash_format::kComparedValueBytes;
  ASHLAR_TRY_ASSIGN(const bool is_new,
                    collection_.put_member(name, value, compares ? &old_value_ : nullptr));
  if (is_new || deadlines_.count == 0 || (keeps_deadline && !may_have_expired())) return is_new;
  ASHLAR_TRY_ASSIGN(const uint64_t old_ms, deadline(name));
  const bool had_expired = has_passed(old_ms);
  if (had_expired || !keeps_deadline) ASHLAR_TRY(change_deadline(name, old_ms, 0));
  return had_expired;
}

Result<bool> Hash::erase_member(std::string_view name) {
  ASHLAR_TRY_ASSIGN(const uint64_t old_ms, deadline(name));
  if (has_passed(old_ms)) return false;
  ASHLAR_TRY(change_deadline(name, old_ms, 0));
  return collection_.erase_member(name);
}

EntryRange Hash::members() {
  if (!may_have_expired()) return collection_.members();
  return EntryRange(std::make_unique<LiveCursor>(this));
}

Result<uint64_t> Hash::scan_members(uint64_t cursor, uint64_t count,
                                    const Collection::VisitMember& visit) {
  const auto visit_if_live = [&](std::string_view name, std::string_view value) -> Status {
    ASHLAR_TRY_ASSIGN(const bool has_expired, is_expired(name));
    return has_expired ? Status() : visit(name, value);
  };
  return may_have_expired() ? collection_.scan_members(cursor, count, visit_if_live)
                            : collection_.scan_members(cursor, count, visit);
}

Status Hash::random_member(uint64_t random, const Collection::VisitMember& visit) {
  if (expired_count_ == 0) return collection_.random_member(random, visit);
  bool has_expired = true;
  const auto visit_if_live = [&](std::string_view name, std::string_view value) -> Status {
    ASHLAR_TRY_ASSIGN(has_expired, is_expired(name));
    return has_expired ? Status() : visit(name, value);
  };
  for (int draws = 0; draws < hash_format::kMaximumDraws; ++draws) {
    ASHLAR_TRY(collection_.random_member(random, visit_if_live));
    if (!has_expired) return {};
    random = (random ^ (random >> 29)) * hash_format::kDrawMultiplier + 1;
  }
  uint64_t skip = random % std::max<uint64_t>(size(), 1);
  const EntryRange live = members();
  for (const auto& [name, value] : live) {
    if (skip-- == 0) return visit(name, value);
  }
  return live.status().ok() ? hash_format::damaged() : live.status();
}

Status Hash::change_deadline(std::string_view name, uint64_t old_ms, uint64_t new_ms) {
  using namespace hash_format;
  if (old_ms == new_ms) return {};
  DeadlineSummary& all = deadlines_;
  if (old_ms != 0) {
    if (all.count == 0) return damaged();
    ASHLAR_TRY(collection_.erase_item(with_name(order_prefix(old_ms), name)));
    if (old_ms == all.last_ms) all.has_last = false;
    if (--all.count == 0) all = {};
  }
  if (new_ms == 0) return collection_.erase_item(name_key(name));
  all.first_ms = all.count++ == 0 ? new_ms : std::min(all.first_ms, new_ms);
  all.has_last = all.has_last || new_ms >= all.last_ms;
  all.last_ms = std::max(all.last_ms, new_ms);
  std::string value;
  append_varint(&value, new_ms);
  ASHLAR_TRY(collection_.put_item(name_key(name), value));
  return collection_.put_item(with_name(order_prefix(new_ms), name),
                              is_long_field(name) ? name : std::string_view());
}

Result<bool> Hash::set_deadline(std::string_view name, uint64_t at_ms) {
  now_ms_ = collection_.store().now_ms();
  ASHLAR_TRY_ASSIGN(const uint64_t old_ms, deadline(name));
  ASHLAR_TRY(change_deadline(name, old_ms, at_ms));
  return old_ms != at_ms;
}

Result<uint64_t> Hash::first_deadline() {
  if (deadlines_.count == 0 || deadlines_.last_ms <= now_ms_) return uint64_t{0};
  const EntryRange items =
      deadlines_between(std::max(deadlines_.first_ms, now_ms_ + 1), deadlines_.last_ms);
  for (const Entry& item : items) {
    ASHLAR_TRY_ASSIGN(const auto order, hash_format::decode_order(item));
    return order.at_ms;
  }
  ASHLAR_TRY(items.status());
  return uint64_t{0};
}

Status Hash::for_each_stored(const VisitField& visit) {
  const EntryRange fields = collection_.members();
  for (const auto& [name, value] : fields) {
    ASHLAR_TRY_ASSIGN(const uint64_t at_ms, deadline(name));
    ASHLAR_TRY(visit(name, value, at_ms));
  }
  return fields.status();
}

Result<uint64_t> Hash::reclaim(std::size_t bytes) {
  if (!may_have_expired()) return uint64_t{0};
  std::vector<std::pair<std::string, uint64_t>> expired;
  const EntryRange items = deadlines_between(deadlines_.first_ms, deadlines_.last_ms);
  for (const Entry& item : items) {
    ASHLAR_TRY_ASSIGN(const auto order, hash_format::decode_order(item));
    deadlines_.first_ms = order.at_ms;
    if (bytes == 0 || !has_passed(order.at_ms)) break;
    expired.emplace_back(order.name, order.at_ms);
    bytes -= std::min(
        bytes, hash_format::kRecordsPerField * (hash_format::kTombstoneBytes + item.key.size()));
  }
  ASHLAR_TRY(items.status());
  for (const auto& [name, at_ms] : expired) {
    ASHLAR_TRY(change_deadline(name, at_ms, 0));
    ASHLAR_TRY(collection_.erase_member(name).status());
  }
  return uint64_t{expired.size()};
}

Status Hash::save() {
  const bool all_expire = deadlines_.count > 0 && deadlines_.count == collection_.size();
  if (all_expire && !deadlines_.has_last) {
    const EntryRange items = deadlines_between(deadlines_.first_ms, deadlines_.last_ms, true);
    if (items.begin() == items.end()) {
      return items.status().ok() ? hash_format::damaged() : items.status();
    }
    ASHLAR_TRY_ASSIGN(const auto last, hash_format::decode_order(*items.begin()));
    deadlines_.last_ms = last.at_ms;
    deadlines_.has_last = true;
  }
  if (all_expire && has_passed(deadlines_.last_ms)) collection_.set_size(0);
  if (deadlines_.count > 0 && collection_.is_inline() && collection_.size() > 0) {  // [FIELD-3]
    const bool expire_together =
        all_expire && deadlines_between(0, deadlines_.last_ms - 1).to_vector().empty();
    if (!expire_together) ASHLAR_TRY(collection_.spill());
  }
  collection_.set_metadata(deadlines_.encode());
  return collection_.save();
}

Status Hash::verify() {
  using namespace hash_format;
  uint64_t fields = 0;
  uint64_t expiring = 0;
  uint64_t last_ms = 0;
  ASHLAR_TRY(for_each_stored([&](std::string_view name, std::string_view, uint64_t at_ms) {
    ++fields;
    if (at_ms == 0) return Status();
    ++expiring;
    last_ms = std::max(last_ms, at_ms);
    const Result<bool> found = collection_.get_item(with_name(order_prefix(at_ms), name), nullptr);
    if (!found.ok()) return found.status();
    return *found && at_ms >= deadlines_.first_ms ? Status() : damaged();
  }));
  if (fields != collection_.size()) {
    return Status::corruption("its size is " + std::to_string(collection_.size()) +
                              ", but it has " + std::to_string(fields) + " elements");
  }
  const EntryRange items = collection_.items({}, {});
  const auto item_count = static_cast<uint64_t>(std::ranges::distance(items.begin(), items.end()));
  ASHLAR_TRY(items.status());
  const bool is_last_exact = deadlines_.has_last || expiring == fields;
  const bool has_bound =
      is_last_exact ? last_ms == deadlines_.last_ms : last_ms <= deadlines_.last_ms;
  return expiring == deadlines_.count && item_count == 2 * expiring && has_bound ? Status()
                                                                                 : damaged();
}

}  // namespace ashlar::redis
