// Tells a database's numbered files from a user's files with the same kind of name, such as
// 20261229.log. A file with a format's signature is the database's. This is about the others, which
// may have lost their signature to a crash or to damage.
#pragma once

#include <cstdint>
#include <string>

#include "base/coding.h"
#include "env/env.h"

namespace ashlar {

// A file's length and first bytes.
struct FileSample {
  template <typename Number>
  bool has(std::size_t offset, Number value) const {
    return head.size() >= offset + sizeof(value) && load<Number>(head.data() + offset) == value;
  }
  // Leading zeros are skipped, as a rotated log begins with them.
  bool is_text() const;

  uint64_t bytes = 0;
  std::string head;  // up to 4096 bytes
};

// Errors of opening and reading.
Result<FileSample> sample_file(Env& env, const std::string& path);

// In these functions, `newest` is the highest file number that the database is known to have used.

// Whether the database could have reached `number` without leaving a trace of it.
bool is_reachable_number(uint64_t number, uint64_t newest);

// Whether a file without a signature is a crash leftover or a damaged file of the database. When in
// doubt it is not: a leftover that stays wastes space, but a user's file that is removed is lost.
bool is_unsigned_database_file(const FileSample& sample, uint64_t number, uint64_t newest);

}  // namespace ashlar
