#include "base/chunked_string.h"

#include <algorithm>

#include "base/coding.h"

namespace ashlar {
namespace {

constexpr std::string_view kChunkPrefix{"\xff\xff\x03", 3};
// Items of other types have longer keys. A chunk's begins with 00, which is part of its number.
constexpr char kChunkRemovalTag = '\xfe';
constexpr char kChunkEditTag = '\xff';

}  // namespace

Result<ChunkedHead> ChunkedHead::decode(std::string_view bytes) {
  ByteReader in(bytes);
  const bool has_type = in.fixed<char>() == kChunkedStringType;
  ChunkedHead head;
  head.length = in.varint();
  head.id = in.varint();
  ByteReader metadata(in.prefixed());
  head.chunks = metadata.varint();
  head.edits = metadata.varint();
  const bool is_whole = in.ok() && in.left() == 0 && metadata.ok() && metadata.left() == 0;
  if (has_type && is_whole && head.id != 0 && head.length <= kMaximumChunkedBytes) return head;
  return Status::corruption("the head of a chunked string is malformed");
}

std::string ChunkedHead::encode() const {
  std::string bytes(1, kChunkedStringType);
  append_varint(&bytes, length);
  append_varint(&bytes, id);
  append_varint(&bytes, varint_bytes(chunks) + varint_bytes(edits));
  append_varint(&bytes, chunks);
  append_varint(&bytes, edits);
  return bytes;
}

ChunkRecord ChunkRecord::of_key(std::string_view stored) {
  if (!stored.starts_with(kChunkPrefix)) return {};
  ByteReader in(stored.substr(kChunkPrefix.size()));
  ChunkRecord record{Kind::kChunk, __builtin_bswap64(in.fixed<uint64_t>())};
  if (in.left() == 1 + sizeof(uint32_t)) {
    const char tag = in.fixed<char>();
    if (tag != kChunkRemovalTag && tag != kChunkEditTag) return {};
    record.kind = tag == kChunkEditTag ? Kind::kEdit : Kind::kRemoval;
  }
  record.number = __builtin_bswap32(in.fixed<uint32_t>());
  return in.ok() && in.left() == 0 ? record : ChunkRecord();
}

// An edit's number may wrap around: it has to be unique only within a commit.
std::string ChunkRecord::key() const {
  std::string stored(kChunkPrefix);
  append_fixed(&stored, __builtin_bswap64(id));
  if (kind != Kind::kChunk) stored += kind == Kind::kEdit ? kChunkEditTag : kChunkRemovalTag;
  append_fixed(&stored, __builtin_bswap32(static_cast<uint32_t>(number)));
  return stored;
}

std::string chunk_key(uint64_t id, uint64_t number) {
  return ChunkRecord{ChunkRecord::Kind::kChunk, id, number}.key();
}

void copy_from_chunk(uint64_t number, std::string_view chunk, uint64_t offset,
                     std::span<char> part) {
  const uint64_t begin = number * kStringChunkBytes;
  const uint64_t from = std::max(begin, offset);
  const uint64_t to =
      std::min(begin + std::min(chunk.size(), kStringChunkBytes), offset + part.size());
  if (from < to) chunk.copy(&part[from - offset], to - from, from - begin);
}

std::string encode_undo(uint64_t offset, std::string_view difference) {
  std::string record;
  append_varint(&record, offset);
  return record.append(difference);
}

Status apply_undo(std::string_view record, std::string* value) {
  ByteReader in(record);
  const uint64_t offset = std::min<uint64_t>(in.varint(), value->size());
  if (!in.ok()) return Status::corruption("an undo record of a chunked string is malformed");
  const std::string_view difference = in.bytes(in.left()).substr(0, value->size() - offset);
  char* byte = value->data() + offset;
  for (const char bits : difference) {
    *byte = static_cast<char>(*byte ^ bits);
    ++byte;
  }
  return {};
}

}  // namespace ashlar
