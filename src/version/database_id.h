// A database's id: random, but its low bits name the newest format version of the release that
// created the database. Releases up to 0.3.0 chose all bits at random, and accept any id.
#pragma once

#include <cstdint>

#include "base/format_version.h"

namespace ashlar {

inline constexpr uint64_t kCreatorBits = 0xffffff;
inline constexpr uint64_t kCreatorMark = 0xa51a00;  // the version is added to it

constexpr uint64_t new_database_id(uint64_t random) {
  return (random & ~kCreatorBits) | (kCreatorMark + kNewestFormat);
}

// For a checkpoint or a restored backup, which has the creator of its original.
constexpr uint64_t copied_database_id(uint64_t random, uint64_t original_id) {
  return (random & ~kCreatorBits) | (original_id & kCreatorBits);
}

// kBaselineFormat if the id names none.
constexpr uint64_t creator_format(uint64_t database_id) {
  const uint64_t version = (database_id & kCreatorBits) - kCreatorMark;
  return version > kBaselineFormat && version <= kNewestFormat ? version : kBaselineFormat;
}

}  // namespace ashlar
