#include "wal/generation.h"

#include "base/checksum.h"

namespace ashlar {
namespace {

constexpr uint64_t kBootBits = 0xffff0000;
constexpr uint64_t kFolderBits = 0xffff;

}  // namespace

uint64_t make_generation(uint64_t random, const CacheIdentity& identity) {
  if (identity.boot == 0) return random;
  const uint32_t of_boot = checksum_seed(random >> 32, identity.boot);
  const uint64_t generation = (random & ~kBootBits) | (of_boot & kBootBits);
  if (identity.folder == 0) return generation;
  return (generation & ~kFolderBits) | (checksum_seed(of_boot, identity.folder) & kFolderBits);
}

Continuity continuity_of(uint64_t generation, const CacheIdentity& identity) {
  const uint64_t differences = generation ^ make_generation(generation, identity);
  if (identity.boot == 0 || (differences & kBootBits) != 0) return Continuity::kNone;
  return identity.folder != 0 && differences == 0 ? Continuity::kSameCache : Continuity::kSameBoot;
}

}  // namespace ashlar
