// The records of a string that the server edits in place (FORMAT.md, "Chunked strings").
//
// Its head has the length, and its bytes are items of 1 KiB; what is missing is zeros. Every
// reader that does not ask for heads gets it whole, like a plain value.
//
// [CHUNK-1] A commit that changes a chunk of a live string also writes its head. Conflicts, WATCH
//           and change feeds therefore need only the string's key.
// [CHUNK-2] It also sets an undo record for each change of existing bytes. That record has expired
//           when it is written, so only the WAL keeps it, for feeds that need an earlier value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "base/head_mark.h"

namespace ashlar {

inline constexpr uint64_t kChunkedStringFormat = 5;
inline constexpr char kChunkedStringType = 6;  // the first byte of the head
inline constexpr std::size_t kStringChunkBytes = 1024;
inline constexpr uint64_t kMaximumChunkedBytes = uint64_t{512} << 20;
inline constexpr uint64_t kUndoExpiry = 1;

inline bool is_chunked_head(std::string_view value, uint64_t expiry) {
  return marks_head(expiry) && value.starts_with(kChunkedStringType);
}

struct ChunkedHead {
  // kCorruption for malformed bytes.
  static Result<ChunkedHead> decode(std::string_view bytes);
  std::string encode() const;
  // The number of places for chunks.
  uint64_t chunk_end() const { return (length + kStringChunkBytes - 1) / kStringChunkBytes; }

  uint64_t length = 0;  // never shrinks
  uint64_t id = 0;
  uint64_t chunks = 0;  // that are stored
  uint64_t edits = 0;   // the undo records that were ever written
};

// What the key of an item says, if it can belong to a chunked string.
struct ChunkRecord {
  // kRemoval is the undo record of a chunk that is deleted after its string.
  enum class Kind : unsigned char { kNone, kChunk, kRemoval, kEdit };

  static ChunkRecord of_key(std::string_view stored);
  std::string key() const;

  Kind kind = Kind::kNone;
  uint64_t id = 0;
  uint64_t number = 0;  // of the chunk, or of the edit
};

std::string chunk_key(uint64_t id, uint64_t number);
// `part` is the string from `offset` on. Copies what the chunk has of it.
void copy_from_chunk(uint64_t number, std::string_view chunk, uint64_t offset,
                     std::span<char> part);

// `difference` is the exclusive or of the old and the new bytes from `offset` on.
std::string encode_undo(uint64_t offset, std::string_view difference);
// Takes back that change as far as *value reaches, in any order with others. kCorruption.
Status apply_undo(std::string_view record, std::string* value);

}  // namespace ashlar
