#include "feed/string_history.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "base/epoch.h"
#include "base/range_tombstones.h"
#include "base/try.h"
#include "feed/commit_reader.h"

namespace ashlar {
namespace {

constexpr std::size_t kKeptStringsShare = 8;
// An opening fails if the folder's writer removes a file meanwhile.
constexpr int kReopenAttempts = 10;

Status lost_string() {
  return Status::not_found("a large string of this commit has been removed since");
}

// The chunks that the snapshot has, which may be none.
Result<std::string> chunks_at(const Engine& engine, const Snapshot& snapshot, uint64_t id,
                              StringHistory::Bytes bytes) {
  std::string value(bytes.count, '\0');
  const std::string from = chunk_key(id, bytes.offset / kStringChunkBytes);
  const std::string to =
      chunk_key(id, (bytes.offset + bytes.count + kStringChunkBytes - 1) / kStringChunkBytes);
  const auto cursor = engine.new_cursor({.from = from, .to = to}, &snapshot);
  for (; cursor->valid(); cursor->next()) {
    const Entry& chunk = cursor->entry();
    copy_from_chunk(ChunkRecord::of_key(chunk.key).number, chunk.value, bytes.offset, value);
  }
  ASHLAR_TRY(cursor->status());
  return value;
}

// The undo records that the string has got between `head` and the snapshot. UINT64_MAX if it is no
// longer at that key.
uint64_t edits_since(const Engine& engine, const Snapshot& snapshot, std::string_view key,
                     const ChunkedHead& head) {
  const EpochGuard guard;
  FoundEntry found;
  found.wants_value = false;
  found.wants_head = true;
  if (!engine.find(key, &snapshot, &found).ok() || !marks_head(found.expires_at_ms)) {
    return UINT64_MAX;
  }
  const Result<ChunkedHead> now = ChunkedHead::decode(found.value);
  return now.ok() && now->id == head.id ? now->edits - head.edits : UINT64_MAX;
}

// Like apply_undo(), where *value is the string from `offset` on.
Status apply_undo_from(uint64_t offset, std::string_view record, std::string* value) {
  ByteReader in(record);
  const uint64_t begin = in.varint();
  if (offset == 0 || !in.ok()) return apply_undo(record, value);
  const std::string_view difference = in.bytes(in.left());
  if (begin >= offset) return apply_undo(encode_undo(begin - offset, difference), value);
  if (offset - begin >= difference.size()) return {};
  return apply_undo(encode_undo(0, difference.substr(offset - begin)), value);
}

// Takes back what one commit did to the string, which *value has from `offset` on. Returns the
// number of its edits.
Result<uint64_t> undo_commit(std::string_view operations, const ChunkedHead& head, uint64_t offset,
                             std::string* value) {
  const std::string first_chunk = chunk_key(head.id, 0);
  uint64_t edits = 0;
  int64_t lost_chunks = 0;
  ASHLAR_TRY(for_each_operation(operations, [&](const Operation& operation) -> Status {
    if (operation.kind == EntryKind::kDeleteRange) {
      const bool covers = operation.key <= first_chunk && before_end(first_chunk, operation.value);
      return covers ? lost_string() : Status();
    }
    const ChunkRecord record = ChunkRecord::of_key(operation.key);
    if (record.id != head.id) return {};
    if (record.kind == ChunkRecord::Kind::kChunk) {
      if (operation.kind == EntryKind::kDelete) ++lost_chunks;
      return {};
    }
    if (operation.kind != EntryKind::kSet) return {};
    if (record.kind == ChunkRecord::Kind::kEdit) ++edits;
    if (record.kind == ChunkRecord::Kind::kRemoval) --lost_chunks;
    return apply_undo_from(offset, operation.value, value);
  }));
  if (lost_chunks > 0) return lost_string();
  return edits;
}

// The engine has the commit `sequence`.
Result<std::string> string_at(const Engine& engine, SequenceNumber sequence, std::string_view key,
                              const ChunkedHead& head, StringHistory::Bytes bytes) {
  const Snapshot snapshot = engine.take_snapshot();
  if (snapshot.sequence() < sequence) return Status::not_found("the folder lacks this commit now");
  ASHLAR_TRY_ASSIGN(std::string value, chunks_at(engine, snapshot, head.id, bytes));
  uint64_t edits_left = edits_since(engine, snapshot, key, head);
  CommitReader later(engine, sequence);
  while (edits_left > 0 && later.last() < snapshot.sequence()) {
    ASHLAR_TRY_ASSIGN(const std::optional<LogFrame> frame, later.next());
    if (!frame) return lost_string();
    ASHLAR_TRY_ASSIGN(const uint64_t edits,
                      undo_commit(frame->operations, head, bytes.offset, &value));
    edits_left -= std::min(edits, edits_left);
  }
  return value;
}

}  // namespace

void StringHistory::follow(const Operation& operation) {
  if (values_.empty() || operation.kind != EntryKind::kSet) return;
  const ChunkRecord record = ChunkRecord::of_key(operation.key);
  const auto kept = values_.find(record.id);
  if (record.kind != ChunkRecord::Kind::kChunk || kept == values_.end()) return;
  std::string& value = kept->second;
  const uint64_t begin = record.number * kStringChunkBytes;
  const uint64_t end = begin + kStringChunkBytes;
  const uint64_t growth = end - std::min<uint64_t>(end, value.size());
  if (bytes_ + growth > engine_.memory_budget().total() / kKeptStringsShare && growth > 0) {
    bytes_ -= value.size();
    values_.erase(kept);
    return;
  }
  bytes_ += growth;
  value.resize(value.size() + growth);
  std::fill_n(&value[begin], kStringChunkBytes, '\0');
  copy_from_chunk(record.number, operation.value, 0, value);
}

Result<std::string> StringHistory::value_at(SequenceNumber sequence, std::string_view key,
                                            const ChunkedHead& head, Bytes bytes) {
  if (const auto kept = values_.find(head.id); kept != values_.end()) {
    const std::string& whole = kept->second;
    std::string value = whole.substr(std::min<uint64_t>(bytes.offset, whole.size()), bytes.count);
    value.resize(bytes.count);
    return value;
  }
  ASHLAR_TRY_ASSIGN(std::string value, reconstruct(sequence, key, head, bytes));
  const uint64_t limit = engine_.memory_budget().total() / kKeptStringsShare;
  if (value.size() > limit || value.size() < head.length) return value;
  if (bytes_ + value.size() > limit) {
    values_.clear();
    bytes_ = 0;
  }
  bytes_ += value.size();
  values_[head.id] = value;
  return value;
}

Result<std::string> StringHistory::reconstruct(SequenceNumber sequence, std::string_view key,
                                               const ChunkedHead& head, Bytes bytes) const {
  if (engine_.last_visible() >= sequence) return string_at(engine_, sequence, key, head, bytes);
  // A read-only database shows the state at its opening, while its feed follows the writer.
  const Options options{
      .memory_budget = engine_.memory_budget().total(), .read_only = true, .env = &engine_.env()};
  for (int attempt = 1;; ++attempt) {
    const Result<std::unique_ptr<Engine>> present = Engine::open(engine_.path(), options);
    if (present.ok()) return string_at(**present, sequence, key, head, bytes);
    if (attempt == kReopenAttempts || !present.status().is(StatusCode::kBusy)) {
      return present.status();
    }
  }
}

}  // namespace ashlar
