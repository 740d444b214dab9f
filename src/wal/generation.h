// Generation numbers, which record the boot and the folder in which a log was written.
//
//   bits 32-63  random
//   bits 16-31  hash of the random bits and CacheIdentity::boot
//   bits  0-15  hash of the random bits and both parts of the CacheIdentity
//
// A part whose identity is unknown stays random. Readers may treat the whole number as random.
#pragma once

#include <cstdint>

#include "env/env.h"

namespace ashlar {

uint64_t make_generation(uint64_t random, const CacheIdentity& identity);

// What a reader has in common with the writer of a generation.
enum class Continuity : unsigned char {
  kNone,       // the machine may have restarted
  kSameBoot,   // the folder may be a copy, or may have been remounted
  kSameCache,  // the reader sees every write that the writer made, synced or not
};

Continuity continuity_of(uint64_t generation, const CacheIdentity& identity);

}  // namespace ashlar
