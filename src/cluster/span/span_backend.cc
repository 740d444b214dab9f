#include "cluster/span/span_backend.h"

#include <algorithm>

#include "base/check.h"
#include "base/head_mark.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/commit/operations.h"
#include "read/user_cursor.h"
#include "read/whole_string.h"
#include "txn/user_key_cursor.h"

namespace ashlar::cluster {
namespace {

// What the names of all keys in a range of stored keys begin with.
std::string_view prefix_of_names(std::string_view from, std::string_view to) {
  std::size_t length = common_prefix_bytes(from, to, from.size());
  if (length < from.size() && end_of_prefix(from.substr(0, length + 1)) == to) ++length;
  const std::string_view name = name_of_stored(from);
  // The names that begin with FF are stored around the system keys.
  return name.starts_with('\xff')
             ? ""
             : name.substr(0, name.size() - std::min(name.size(), from.size() - length));
}

bool is_provisional(uint64_t id) {
  return (id & kProvisionalId) != 0;
}

}  // namespace

// Merges the shards' rows with the transaction's writes.
class SpanBackend::SpanCursor final : public Cursor {
 public:
  SpanCursor(SpanBackend* backend, CursorBounds bounds, ByShard<Request> scans, Status status)
      : backend_(*backend),
        bounds_(std::move(bounds)),
        rows_(scan_shards(&backend->access_, std::move(scans))),
        status_(std::move(status)),
        key_(bounds_.reverse ? bounds_.to : bounds_.from) {
    if (bounds_.limit > 0 && !is_collection_record(bounds_.from))
      passed_ = backend->access_.track_scan(
          bounds_, slots_of_prefix(prefix_of_names(bounds_.from, bounds_.to)));
    advance();
  }
  void next() override { advance(); }
  const Status& status() const override { return status_; }

 private:
  void advance() {
    valid_ = false;
    while (!valid_ && status_.ok() && shown_ < bounds_.limit) {
      const Result<bool> has_stepped = step();
      status_ = has_stepped.status();
      if (!has_stepped.value_or(false)) {
        if (passed_ != nullptr) *passed_ = {bounds_.from, bounds_.to};
        return;
      }
    }
    // The rows that were fetched ahead are no reads of the transaction.
    if (valid_ && passed_ != nullptr)
      bounds_.reverse ? passed_->from = key_ : passed_->to = key_ + '\0';
    ++shown_;
    entry_ = {key_, bounds_.keys_only ? std::string_view() : value_};
  }

  const WriteSet::Write* next_write() const {
    const WriteSet& writes = backend_.writes_;
    const WriteSet::Write* const write =
        bounds_.reverse ? writes.previous_point(key_) : writes.next_point(key_, has_begun_);
    const bool is_within = write != nullptr && write->key >= bounds_.from &&
                           (bounds_.to.empty() || write->key < bounds_.to);
    return is_within ? write : nullptr;
  }

  Status assemble_own_string() {
    ASHLAR_TRY_ASSIGN(const ChunkedHead head, ChunkedHead::decode(value_));
    std::string chunk;
    const auto read_chunk = [&](std::string_view key) -> Result<std::string_view> {
      uint64_t expiry = 0;
      ASHLAR_TRY(backend_.get_entry(key, true, &chunk, &expiry));
      return std::string_view(chunk);
    };
    return assemble_string(head, read_chunk, &value_);
  }

  // Moves to the next key, and sets valid_ if that is to be shown. False at the end.
  Result<bool> step() {
    ASHLAR_TRY_ASSIGN(ScanBatch* const batch, rows_.peek());
    StoredRow* const row = batch == nullptr ? nullptr : &batch->row();
    const WriteSet::Write* const own = next_write();
    if (row == nullptr && own == nullptr) return false;
    has_begun_ = true;
    std::string stored = row == nullptr ? std::string() : row->key;
    if (is_collection_record(stored))
      stored = with_collection_id(stored, redis::collection_id_of(bounds_.from));
    if (own != nullptr &&
        (row == nullptr || (bounds_.reverse ? own->key >= stored : own->key <= stored))) {
      if (row != nullptr && own->key == stored) rows_.pop();
      key_ = own->key;
      value_ = own->value;
      if (own->kind != EntryKind::kSet || has_expired(own->expires_at_ms, backend_.now_ms()))
        return true;
      const bool shows_string = !bounds_.heads && is_chunked_head(own->value, own->expires_at_ms);
      if (shows_string && !bounds_.keys_only) ASHLAR_TRY(assemble_own_string());
      valid_ = shows_string || bounds_.heads || !marks_head(own->expires_at_ms);
      return true;
    }
    key_ = std::move(stored);
    value_ = std::move(row->value);
    if (marks_head(row->expiry) && !bounds_.keys_only) {
      value_ =
          with_mapped_id(value_, [&](uint64_t id) { return backend_.id_of({batch->shard, id}); });
    }
    valid_ = !backend_.writes_.deletes(key_) && !has_expired(row->expiry, backend_.now_ms());
    rows_.pop();
    return true;
  }

  SpanBackend& backend_;
  const CursorBounds bounds_;
  RowMerger<ScanBatch> rows_;
  Status status_;
  std::string key_;
  std::string value_;
  std::shared_ptr<KeyRange> passed_;  // null unless the access records reads
  bool has_begun_ = false;
  uint64_t shown_ = 0;
};

uint64_t SpanBackend::id_of(const CollectionName& name) {
  const auto [found, is_new] = ids_.try_emplace(name, collections_.size() + 1);
  if (is_new) collections_.push_back(name);
  return found->second;
}

const SpanBackend::CollectionName& SpanBackend::collection_of(std::string_view record_key) const {
  const uint64_t id = redis::collection_id_of(record_key);
  ASHLAR_CHECK(id >= 1 && id <= collections_.size());
  return collections_[id - 1];
}

uint64_t SpanBackend::new_collection_id(redis::Key owner) {
  return id_of({access_.shard_of(slot_of(owner.name)), kProvisionalId | collections_.size()});
}

bool SpanBackend::shares_shard(redis::Key first, redis::Key second) const {
  return access_.shard_of(slot_of(first.name)) == access_.shard_of(slot_of(second.name));
}

void SpanBackend::limit_remembered() {
  if (access_.fetched.bytes() < memory_limit_ / 8) return;
  access_.fetched.clear();
  ids_.clear();
  collections_.clear();
}

Status SpanBackend::prefetch(const std::vector<std::string>& keys, bool wants_plain) {
  for (const std::string& key : keys)
    fetcher_.announce({access_.shard_of(slot_of_stored(key)), key}, wants_plain);
  return fetcher_.fetch_announced().status();
}

void SpanBackend::announce(std::string_view key, bool wants_plain) {
  if (writes_.find(key) != nullptr) return;
  if (redis::key_of_stored(key))
    return fetcher_.announce({access_.shard_of(slot_of_stored(key)), std::string(key)},
                             wants_plain);
  if (!is_collection_record(key)) return;
  const auto [shard, id] = collection_of(key);
  if (!is_provisional(id)) fetcher_.announce({shard, with_collection_id(key, id)}, wants_plain);
}

Result<const StoredRow*> SpanBackend::find_stored(std::string_view key, bool wants_plain) {
  if (is_collection_record(key)) {
    const auto [shard, id] = collection_of(key);
    if (is_provisional(id)) return Status::no_such_key();
    return fetcher_.get(shard, with_collection_id(key, id), wants_plain);
  }
  if (redis::key_of_stored(key))
    return fetcher_.get(access_.shard_of(slot_of_stored(key)), key, wants_plain);
  LockSet anchor;
  anchor.add_anchor(anchor_);
  ASHLAR_TRY(access_.claim(anchor));
  return fetcher_.get(access_.shard_of(anchor_), key, wants_plain);
}

Status SpanBackend::get_entry(std::string_view key, bool wants_plain, std::string* value,
                              uint64_t* expiry) {
  if (const WriteSet::Write* const own = writes_.find(key)) {
    if (own->kind != EntryKind::kSet || has_expired(own->expires_at_ms, now_ms()))
      return Status::no_such_key();
    *expiry = own->expires_at_ms;
    if (value != nullptr && (wants_plain || marks_head(*expiry))) value->assign(own->value);
    return {};
  }
  if (writes_.deletes(key)) return Status::no_such_key();
  ASHLAR_TRY_ASSIGN(const StoredRow* const row, find_stored(key, wants_plain));
  if (!row->exists || has_expired(row->expiry, now_ms())) return Status::no_such_key();
  *expiry = row->expiry;
  expiring_reads_.note_named(key, row->expiry);
  if (value != nullptr && marks_head(row->expiry)) {
    const int shard = access_.shard_of(slot_of_stored(key));
    *value = with_mapped_id(row->value, [&](uint64_t id) { return id_of({shard, id}); });
  } else if (value != nullptr && wants_plain) {
    *value = row->value;
  }
  return {};
}

std::unique_ptr<Cursor> SpanBackend::new_stored_cursor(CursorBounds bounds) {
  Request scan{.verb = Verb::kScan,
               .reverse = bounds.reverse,
               .keys_only = bounds.keys_only,
               .heads = bounds.heads,
               .limit = std::max<uint64_t>(bounds.limit, 1),
               .ranges = {{bounds.from, bounds.to}}};
  ByShard<Request> scans;
  Status status;
  if (!bounds.to.empty() && bounds.from >= bounds.to) {
    bounds.limit = 0;
  } else if (!is_collection_record(bounds.from)) {
    const std::string_view prefix = prefix_of_names(bounds.from, bounds.to);
    status = access_.claim_prefix(prefix);
    for (const int shard : access_.shards_of(slots_of_prefix(prefix))) scans[shard] = scan;
  } else if (const auto [shard, id] = collection_of(bounds.from); !is_provisional(id)) {
    scan.ranges[0] = with_collection_id(scan.ranges[0], id);
    scans[shard] = std::move(scan);
  }
  return std::make_unique<SpanCursor>(this, std::move(bounds), std::move(scans), std::move(status));
}

std::unique_ptr<Cursor> SpanBackend::new_cursor(CursorBounds bounds) {
  if (!bounds.user_keys || (!bounds.to.empty() && bounds.to <= kSystemKeysBegin))
    return new_stored_cursor(std::move(bounds));
  StoredRanges cut = stored_ranges(bounds.from, bounds.to);
  std::vector<StoredRange> parts{std::move(cut.behind)};
  if (cut.has_below) parts.insert(bounds.reverse ? parts.end() : parts.begin(), cut.below);
  const auto open = [this, parts, bounds](std::size_t number, uint64_t limit) {
    CursorBounds part = bounds;
    part.from = parts[number].from;
    part.to = parts[number].to;
    part.limit = limit;
    return new_stored_cursor(std::move(part));
  };
  return std::make_unique<UserKeyCursor>(parts.size(), bounds.limit, open);
}

Status SpanBackend::before_write(std::string_view key, bool is_range, std::size_t bytes) {
  if (writes_.held_bytes() + key.size() + bytes > memory_limit_) {
    return Status::too_large(
        "the uncommitted writes take more than half of client-memory; write "
        "in smaller parts");
  }
  if (is_collection_record(key)) return {};
  if (is_range) return access_.claim({.covers_shard = true});
  if (!redis::key_of_stored(key))
    return Status::unsupported("that cannot be changed in a transaction across shards");
  if (!access_.has_claimed(name_of_stored(key))) unclaimed_.add_key(name_of_stored(key));
  return {};
}

Status SpanBackend::set(std::string_view key, std::string_view value, uint64_t expiry) {
  ASHLAR_TRY(before_write(key, false, value.size()));
  writes_.set(key, value, expiry);
  return {};
}

Status SpanBackend::del(std::string_view key) {
  ASHLAR_TRY(before_write(key, false, 0));
  writes_.del(key);
  return {};
}

Status SpanBackend::del_range(std::string_view from, std::string_view to) {
  if (!to.empty() && from >= to) return {};
  ASHLAR_TRY(before_write(from, true, to.size()));
  writes_.del_range(from, to);
  return {};
}

void SpanBackend::for_each_operation(
    const std::function<void(int, const WriteSet::Write&)>& visit) const {
  for (const WriteSet::Write& write : writes_.journal()) {
    const bool is_range = write.kind == EntryKind::kDeleteRange;
    // An empty string withdraws a head before its chunks change (StringValue::withdraw_head).
    const bool may_withdraw =
        write.kind == EntryKind::kSet && write.value.empty() && !is_collection_record(write.key);
    if (!is_range && !may_withdraw && writes_.find(write.key) != &write) continue;
    if (is_collection_record(write.key)) {
      const auto [shard, id] = collection_of(write.key);
      const KeyRange range = with_collection_id(
          KeyRange{std::string(write.key), std::string(is_range ? write.value : "")}, id);
      visit(shard,
            {write.kind, range.from, is_range ? range.to : write.value, write.expires_at_ms});
    } else if (is_range) {
      for (const int shard : access_.all_shards()) visit(shard, write);
    } else if (marks_head(write.expires_at_ms)) {
      const std::string head =
          with_mapped_id(write.value, [&](uint64_t id) { return collections_.at(id - 1).second; });
      visit(access_.shard_of(slot_of_stored(write.key)),
            {write.kind, write.key, head, write.expires_at_ms});
    } else {
      visit(access_.shard_of(slot_of_stored(write.key)), write);
    }
  }
}

ByShard<std::string> SpanBackend::operations_under(std::string_view prefix) const {
  const auto is_under = [prefix](const WriteSet::Write& write) {
    return !is_collection_record(write.key) &&
           (write.kind == EntryKind::kDeleteRange || name_of_stored(write.key).starts_with(prefix));
  };
  const bool needs_chunks =
      std::ranges::any_of(writes_.journal(), [&](const WriteSet::Write& write) {
        return is_chunked_head(write.value, write.expires_at_ms) && is_under(write);
      });
  ByShard<std::string> operations;
  for_each_operation([&](int shard, const WriteSet::Write& write) {
    if (needs_chunks || is_under(write)) append_operation(&operations[shard], write);
  });
  return operations;
}

ByShard<std::string> SpanBackend::operations() const {
  ByShard<std::string> operations;
  for_each_operation([&](int shard, const WriteSet::Write& write) {
    append_operation(&operations[shard], write);
  });
  return operations;
}

}  // namespace ashlar::cluster
