#include "db/write/commit.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/kept_by_thread.h"
#include "base/limits.h"
#include "base/range_tombstones.h"

namespace ashlar {
namespace {

// A buffer that one large commit has blown up is not kept for the small ones behind it.
constexpr std::size_t kKeptBytes = 1 << 20;

template <typename Buffer>
void make_empty(Buffer* buffer) {
  buffer->clear();
  if (buffer->capacity() * sizeof(typename Buffer::value_type) > kKeptBytes) {
    Buffer().swap(*buffer);
  }
}

struct ReusedCommit {
  Commit commit;
  bool in_use = false;
};

}  // namespace

Status refuse_key(std::size_t bytes) {
  if (bytes == 0) return Status::invalid_argument("key is empty");
  return Status::too_large("key has " + std::to_string(bytes) + " bytes; the limit is " +
                           std::to_string(kMaximumKeyBytes));
}

Status refuse_stored_key(std::size_t bytes) {
  if (bytes == 0) return Status::invalid_argument("key is empty");
  return Status::too_large("key takes " + std::to_string(bytes) +
                           " bytes as it is stored; the limit is " +
                           std::to_string(kMaximumStoredKeyBytes));
}

Status refuse_value(std::size_t bytes) {
  return Status::too_large("value has " + std::to_string(bytes) + " bytes; the limit is " +
                           std::to_string(kMaximumValueBytes));
}

Status check_range(std::string_view from, std::string_view to) {
  constexpr std::size_t kMostBytes = kMaximumKeyBytes + 1;
  if (const std::size_t bytes = std::max(from.size(), to.size()); bytes > kMostBytes) {
    return Status::too_large("bound of a range has " + std::to_string(bytes) +
                             " bytes; the limit is " + std::to_string(kMostBytes));
  }
  if (!to.empty() && to < from) return Status::invalid_argument("range ends before it starts");
  return {};
}

void Commit::set(std::string_view key, std::string_view value, uint64_t expires_at_ms,
                 bool value_is_pointer) {
  add(EntryKind::kSet, key, value, expires_at_ms, value_is_pointer);
}

void Commit::set_pointer(std::string_view key, const ValuePointer& pointer,
                         uint64_t expires_at_ms) {
  pointers_.push_back(std::make_unique<const std::string>(pointer.encode()));
  add(EntryKind::kSet, key, *pointers_.back(), expires_at_ms, true);
  user_bytes_ += pointer.length;
}

void Commit::del(std::string_view key) {
  add(EntryKind::kDelete, key, {}, 0, false);
}

void Commit::del_range(std::string_view from, std::string_view to) {
  // [COMMIT-1]
  std::erase_if(items_, [&](const Item& item) {
    return item.operation.kind != EntryKind::kDeleteRange && item.operation.key >= from &&
           before_end(item.operation.key, to);
  });
  add(EntryKind::kDeleteRange, from, to, 0, false);
  deletes_ranges_ = true;
}

void Commit::add(EntryKind kind, std::string_view key, std::string_view value,
                 uint64_t expires_at_ms, bool value_is_pointer) {
  const uint64_t hash = kind == EntryKind::kDeleteRange ? 0 : hash_key(key);
  // Field by field, where it stays: a copy of the whole would wait for these stores.
  Item& item = items_.emplace_back();
  item.operation.kind = kind;
  item.operation.key = key;
  item.operation.value = value;
  item.operation.expires_at_ms = expires_at_ms;
  item.operation.value_is_pointer = value_is_pointer;
  item.hash = hash;
  user_bytes_ += key.size() + value.size();
}

void Commit::seal(uint64_t timestamp_us) {
  if (is_copy()) timestamp_us = copied_us_;
  encoded_.clear();
  frees_space_ = true;
  has_deletes_ = false;
  digest_ = 0;
  for (Item& item : items_) {
    frees_space_ = frees_space_ && item.operation.kind != EntryKind::kSet;
    has_deletes_ = has_deletes_ || item.operation.kind == EntryKind::kDelete;
    item.operation.timestamp_us = timestamp_us;
    item.offset = encoded_.size();
    item.size = encoded_operation_bytes(item.operation);
    item.operation.checksum = store_operation(encoded_.extend(item.size), item.operation);
    digest_ = crc32c_of_words({item.operation.checksum}, digest_);
  }
}

ThreadCommit::ThreadCommit() {
  ReusedCommit* const reused = KeptByThread<ReusedCommit>::get();
  if (reused == nullptr || reused->in_use) {
    other_ = std::make_unique<Commit>();
    commit_ = other_.get();
    return;
  }
  reused->in_use = true;
  commit_ = &reused->commit;
}

// What a large commit took is given up here, and not when the thread writes the next time.
ThreadCommit::~ThreadCommit() {
  if (other_) return;
  commit_->clear();
  commit_->set_rules(0);
  KeptByThread<ReusedCommit>::get()->in_use = false;
}

void Commit::clear() {
  make_empty(&items_);
  if (!pointers_.empty()) [[unlikely]]
    make_empty(&pointers_);
  encoded_.capacity() > kKeptBytes ? encoded_.reset() : encoded_.clear();
  user_bytes_ = 0;
  copied_us_ = 0;
  is_essential_ = false;
  deletes_ranges_ = false;
}

}  // namespace ashlar
