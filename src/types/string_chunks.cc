#include "types/string_chunks.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/byte_arena.h"
#include "base/try.h"
#include "read/value_size_limit.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {
namespace {

// More chunks than this are read by a scan.
constexpr uint64_t kMaximumChunkLookups = 64;
constexpr uint64_t kRetiredChunksPerCall = 256;

EntryRange chunk_range(Store& store, uint64_t id, uint64_t first = 0,
                       uint64_t end = kMaximumChunkedBytes / kStringChunkBytes) {
  return store.range(chunk_key(id, first), chunk_key(id, end));
}

}  // namespace

Result<ChunkedHead> write_chunks(Store& store, Key key, std::string_view whole) {
  if (store.is_local()) {
    ASHLAR_TRY_ASSIGN(const bool is_marked, store.read(kChunkedStringsKey, nullptr));
    if (!is_marked) ASHLAR_TRY(store.write(kChunkedStringsKey, ""));
  }
  ChunkedHead head{.length = whole.size(), .id = store.new_collection_id(key)};
  const std::string owner = static_cast<char>(key.database) + std::string(key.name);
  ASHLAR_TRY(store.write(collection_prefix(kOwnerPrefix, head.id), owner));
  for (uint64_t number = 0; number < head.chunk_end(); ++number) {
    const std::string_view chunk =
        without_trailing_zeros(whole.substr(number * kStringChunkBytes, kStringChunkBytes));
    if (chunk.empty()) continue;
    ASHLAR_TRY(store.write(chunk_key(head.id, number), chunk));
    ++head.chunks;
  }
  return head;
}

Status read_chunks(Store& store, const ChunkedHead& head, uint64_t offset, std::span<char> part) {
  const uint64_t first = offset / kStringChunkBytes;
  const uint64_t end = std::min((offset + part.size() + kStringChunkBytes - 1) / kStringChunkBytes,
                                head.chunk_end());
  if (end > first + kMaximumChunkLookups) {
    const EntryRange chunks = chunk_range(store, head.id, first, end);
    for (const auto& [key, chunk] : chunks) {
      copy_from_chunk(ChunkRecord::of_key(key).number, chunk, offset, part);
    }
    return chunks.status();
  }
  ByteArena bytes;
  std::vector<std::string_view> keys(end - std::min(first, end));
  for (std::size_t i = 0; i < keys.size(); ++i) keys[i] = bytes.keep(chunk_key(head.id, first + i));
  return store.read_many(keys, [&](std::size_t i, const std::string* chunk) {
    if (chunk != nullptr) copy_from_chunk(first + i, *chunk, offset, part);
    return true;
  });
}

Status expand_chunked_head(Store& store, std::string* value) {
  ASHLAR_TRY_ASSIGN(const ChunkedHead head, ChunkedHead::decode(*value));
  if (head.length >= kHugeValueBytes) ASHLAR_TRY(ValueSizeLimit::check(head.length));
  value->assign(head.length, '\0');
  return read_chunks(store, head, 0, *value);
}

Status verify_chunks(Store& store, const ChunkedHead& head) {
  uint64_t count = 0;
  const EntryRange chunks = chunk_range(store, head.id);
  for (const auto& [key, chunk] : chunks) {
    const ChunkRecord record = ChunkRecord::of_key(key);
    if (record.kind != ChunkRecord::Kind::kChunk || chunk.size() > kStringChunkBytes ||
        record.number * kStringChunkBytes + chunk.size() > head.length) {
      return Status::corruption("a chunk lies outside the string");
    }
    ++count;
  }
  ASHLAR_TRY(chunks.status());
  if (count == head.chunks) return {};
  return Status::corruption("the string has " + std::to_string(count) +
                            " chunks, but its head counts " + std::to_string(head.chunks));
}

Result<bool> feeds_may_need_chunks(Store& store) {
  const Engine& engine = store.transaction().engine();
  // A full disk empties the retained WAL anyway.
  if (!engine.has_history() || engine.is_out_of_space()) return false;
  return store.read(kChunkedStringsKey, nullptr);
}

Result<bool> retire_chunks(Store& store, uint64_t id) {
  ASHLAR_TRY_ASSIGN(const bool are_needed, feeds_may_need_chunks(store));
  if (!are_needed) return false;
  uint64_t count = 0;
  const EntryRange chunks = chunk_range(store, id);
  for (const auto& [key, chunk] : chunks) {
    ChunkRecord record = ChunkRecord::of_key(key);
    if (record.kind != ChunkRecord::Kind::kChunk) return false;  // it is of another type
    if (++count > kRetiredChunksPerCall) return true;
    record.kind = ChunkRecord::Kind::kRemoval;
    const std::string undo = encode_undo(record.number * kStringChunkBytes, chunk);
    ASHLAR_TRY(store.write(record.key(), undo, kUndoExpiry));
    ASHLAR_TRY(store.remove(chunk_key(id, record.number)));
  }
  ASHLAR_TRY(chunks.status());
  return false;
}

}  // namespace ashlar::redis
