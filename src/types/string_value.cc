#include "types/string_value.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/epoch.h"
#include "base/try.h"
#include "read/value_reader.h"
#include "txn/transaction_state.h"
#include "types/string_chunks.h"

namespace ashlar::redis {
namespace {

// A shorter value is read from its file whole.
constexpr uint32_t kLeastPartlyReadBytes = 128 << 10;

void copy_string_part(std::string_view value, uint64_t offset, std::span<char> part) {
  if (offset < value.size()) value.copy(part.data(), part.size(), offset);
}

}  // namespace

Result<StringValue> StringValue::open(Store& store, Key key) {
  Object object;
  ASHLAR_TRY(store.is_local() ? store.describe(key, &object) : store.load_entry(key, &object));
  if (object.exists() && object.type != KeyType::kString) return wrong_type();
  StringValue string(store, key);
  string.exists_ = object.exists();
  string.expires_at_ms_ = object.expires_at_ms;
  if (object.is_chunked) {
    ASHLAR_TRY_ASSIGN(const ChunkedHead head, ChunkedHead::decode(object.value));
    string.head_ = head;
    string.size_ = head.length;
    string.is_head_stored_ = true;
  } else if (!object.exists() || !store.is_local()) {
    string.size_ = object.value.size();
    string.whole_ = std::move(object.value);
  } else {
    ASHLAR_TRY(string.peek(false, [&](uint64_t size, std::optional<std::string_view> value) {
      string.size_ = size;
      if (value && size <= kStringChunkBytes) string.whole_ = *value;
    }));
  }
  return string;
}

Status StringValue::peek(bool needs_value, const VisitPlain& visit) {
  const TransactionState& transaction = store_->transaction();
  std::string buffer;
  const std::string_view stored = stored_key(key_, &buffer);
  if (const WriteSet::Write* const own = transaction.writes().find(stored)) {
    visit(own->value.size(), own->value);
    return {};
  }
  const Snapshot snapshot(transaction.sequence(), nullptr);
  const EpochGuard guard;
  FoundEntry found;
  found.wants_value = needs_value;
  const Status sought = transaction.engine().find(stored, &snapshot, &found, transaction.now_ms());
  ASHLAR_TRY(transaction.usable());  // [TXN-4]
  ASHLAR_TRY(sought);
  if (found.is_large && !needs_value) {
    ASHLAR_TRY(decode_pointer(found.lookup.entry.value, &pointer_));
    visit(pointer_.length, std::nullopt);
    return {};
  }
  visit(found.value.size(), found.value);
  if (found.buffer.empty()) return {};
  // It had to be read from its file, which is not done a second time.
  if (!whole_) whole_ = std::move(found.buffer);
  return store_->allowance().spend(size_ / kStringChunkBytes);
}

Status StringValue::read(uint64_t offset, std::span<char> part) {
  ASHLAR_TRY(store_->allowance().spend(1 + part.size() / kStringChunkBytes));
  std::ranges::fill(part, '\0');
  if (head_) return read_chunks(*store_, *head_, offset, part);
  if (whole_) {
    copy_string_part(*whole_, offset, part);
    return {};
  }
  if (pointer_.length >= kLeastPartlyReadBytes && part.size() < size_) {
    const auto view = store_->transaction().engine().current_view();
    std::string buffer;
    ASHLAR_TRY_ASSIGN(
        const bool is_read,
        read_pointed_part(*view->version, stored_key(key_, &buffer), pointer_, offset, part));
    if (is_read) return {};
  }
  return peek(true, [&](uint64_t /*size*/, std::optional<std::string_view> value) {
    copy_string_part(value.value_or(""), offset, part);
  });
}

Status StringValue::load_whole() {
  if (whole_) return {};
  ASHLAR_TRY(store_->allowance().spend(size_ / kStringChunkBytes));
  std::string whole(size_, '\0');
  ASHLAR_TRY(read(0, whole));
  whole_ = std::move(whole);
  head_.reset();
  return {};
}

// A huge plain value takes no space in a commit. Some is left for the commands that follow.
bool StringValue::fits_commit(uint64_t bytes) const {
  if (bytes < kHugeValueBytes) return true;
  const uint64_t taken = store_->is_local() ? store_->transaction().commit_bytes() : 0;
  return taken + bytes <= store_->commit_limit() / 4 * 3;
}

Status StringValue::choose_form(uint64_t new_size, uint64_t bytes) {
  // Bytes that are overwritten also take an undo record.
  const uint64_t written = bytes + std::min(bytes, size_);
  if (head_) return fits_commit(written) ? Status() : load_whole();
  ASHLAR_TRY(load_whole());
  if (new_size <= kMaximumPlainBytes || !fits_commit(size_ + written)) return {};
  ASHLAR_TRY_ASSIGN(const bool has_format, store_->try_format(kChunkedStringFormat));
  if (!has_format) return {};
  ASHLAR_TRY_ASSIGN(head_,
                    write_chunks(*store_, key_, std::exchange(whole_, std::nullopt).value_or("")));
  return {};
}

// An index finds the entries to remove in the value that a write replaces. So the head is replaced
// while its chunks are unchanged, by a value that is no document and that save() overwrites.
Status StringValue::withdraw_head() {
  return std::exchange(is_head_stored_, false) ? store_->put_string(key_, "") : Status();
}

Status StringValue::write(uint64_t offset, std::string_view bytes) {
  const uint64_t new_size = std::max(size_, offset + bytes.size());
  if (new_size > size_) {
    Allowance& allowance = store_->allowance();
    const std::size_t used = allowance.memory_used();
    ASHLAR_TRY(allowance.charge(new_size));
    allowance.restore_memory_used(used);
  }
  ASHLAR_TRY(choose_form(new_size, bytes.size()));
  if (whole_) {
    whole_->resize(new_size);
    bytes.copy(whole_->data() + offset, bytes.size());
  } else {
    while (!bytes.empty()) {
      const std::string_view part = bytes.substr(0, kStringChunkBytes - offset % kStringChunkBytes);
      ASHLAR_TRY(write_in_chunk(offset, part));
      offset += part.size();
      bytes.remove_prefix(part.size());
    }
  }
  size_ = new_size;
  if (head_) head_->length = new_size;
  return {};
}

Status StringValue::write_in_chunk(uint64_t offset, std::string_view bytes) {
  ChunkedHead& head = *head_;  // NOLINT(bugprone-unchecked-optional-access)
  const std::string key = chunk_key(head.id, offset / kStringChunkBytes);
  std::string chunk;
  bool is_stored = false;
  if (offset / kStringChunkBytes < head.chunk_end()) {
    ASHLAR_TRY_ASSIGN(is_stored, store_->read(key, &chunk));
  }
  const std::size_t at = offset % kStringChunkBytes;
  chunk.resize(std::max(chunk.size(), at + bytes.size()));
  if (chunk.compare(at, bytes.size(), bytes) == 0) return store_->allowance().spend();
  ASHLAR_TRY(withdraw_head());
  if (offset < size_) {  // [CHUNK-2]
    std::string difference = chunk.substr(at, std::min(bytes.size(), size_ - offset));
    std::ranges::transform(difference, bytes, difference.begin(), std::bit_xor<char>());
    const ChunkRecord undo{ChunkRecord::Kind::kEdit, head.id, ++head.edits};
    ASHLAR_TRY(store_->write(undo.key(), encode_undo(offset, difference), kUndoExpiry));
  }
  bytes.copy(&chunk[at], bytes.size());
  if (!is_stored) ++head.chunks;
  return store_->write(key, without_trailing_zeros(chunk));
}

Status StringValue::save() {
  if (head_) return store_->put_head(key_, head_->encode(), expires_at_ms_);  // [CHUNK-1]
  ASHLAR_TRY(load_whole());
  return store_->put_string(key_, *whole_,  // NOLINT(bugprone-unchecked-optional-access)
                            expires_at_ms_);
}

}  // namespace ashlar::redis
