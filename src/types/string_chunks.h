// Writes, reads, checks and removes the chunks of a string (base/chunked_string.h) through a Store.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "ashlar/result.h"
#include "base/chunked_string.h"
#include "types/store.h"

namespace ashlar::redis {

// A system key that exists once the database has had a chunked string.
inline constexpr std::string_view kChunkedStringsKey{"\xff\xff\x1f", 3};

// What is stored of a chunk.
inline std::string_view without_trailing_zeros(std::string_view bytes) {
  return bytes.substr(0, bytes.find_last_not_of('\0') + 1);
}

// Stores `whole` under a new id. The caller has checked the format version, and writes the head.
Result<ChunkedHead> write_chunks(Store& store, Key key, std::string_view whole);
// Copies the stored bytes from `offset` on into `part`, which the caller has filled with zeros.
Status read_chunks(Store& store, const ChunkedHead& head, uint64_t offset, std::span<char> part);
// Replaces the head in *value by the whole string.
Status expand_chunked_head(Store& store, std::string* value);
// kCorruption unless the chunks agree with the head.
Status verify_chunks(Store& store, const ChunkedHead& head);

// Whether a change feed may still need the chunks of a deleted string. Only for a local store.
Result<bool> feeds_may_need_chunks(Store& store);
// If so, and if the orphan with this id has chunks, deletes some of them and puts their bytes into
// the WAL. True if some are left.
Result<bool> retire_chunks(Store& store, uint64_t id);

}  // namespace ashlar::redis
