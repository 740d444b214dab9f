// Reads a chunked string (base/chunked_string.h) whole.
#pragma once

#include <cstdint>
#include <string>

#include "base/chunked_string.h"
#include "base/immediate.h"
#include "base/limits.h"
#include "base/try.h"
#include "read/read_view.h"
#include "read/value_size_limit.h"

namespace ashlar {

// read_chunk(stored key) gives a Result<std::string_view>, with kNotFound for a missing chunk.
template <typename ReadChunk>
Status assemble_string(const ChunkedHead& head, const ReadChunk& read_chunk, std::string* value) {
  if (head.length >= kHugeValueBytes) ASHLAR_TRY(ValueSizeLimit::check(head.length));
  value->assign(head.length, '\0');
  for (uint64_t number = 0; number < head.chunk_end(); ++number) {
    ASHLAR_TRY(immediate::check_step(number));
    const Result<std::string_view> chunk = read_chunk(chunk_key(head.id, number));
    if (chunk.ok()) {
      copy_from_chunk(number, *chunk, 0, *value);
    } else if (!chunk.status().is(StatusCode::kNotFound)) {
      return chunk.status();
    }
  }
  return {};
}

// `head` may be a view of *value. The caller holds `view`.
Status read_whole_string(const ReadView& view, SequenceNumber visible, std::string_view head,
                         std::string* value);

}  // namespace ashlar
