#include "types/sha256.h"

#include <array>
#include <bit>
#include <cstdint>

#include "base/coding.h"

namespace ashlar::redis {
namespace secure_hash {
namespace {

constexpr std::size_t kBlockBytes = 64;
constexpr std::size_t kBlockWords = 16;
constexpr std::size_t kRounds = 64;

using State = std::array<uint32_t, 8>;
using Words = std::array<uint32_t, kRounds>;

// The fractional parts of the square roots of the first 8 primes, and of the cube roots of the
// first 64.
constexpr State kInitialState{0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                              0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};
constexpr Words kRoundConstants{
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2};

Words schedule_of(std::string_view block) {
  Words words;
  ByteReader in(block);
  for (std::size_t i = 0; i < kBlockWords; ++i) words[i] = __builtin_bswap32(in.fixed<uint32_t>());
  for (std::size_t i = kBlockWords; i < kRounds; ++i) {
    const uint32_t early = words[i - 15], late = words[i - 2];
    words[i] = words[i - 16] + (std::rotr(early, 7) ^ std::rotr(early, 18) ^ (early >> 3)) +
               words[i - 7] + (std::rotr(late, 17) ^ std::rotr(late, 19) ^ (late >> 10));
  }
  return words;
}

State after_round(const State& state, uint32_t input) {
  const auto [a, b, c, d, e, f, g, h] = state;
  const uint32_t first =
      h + input + (std::rotr(e, 6) ^ std::rotr(e, 11) ^ std::rotr(e, 25)) + ((e & f) ^ (~e & g));
  const uint32_t second =
      (std::rotr(a, 2) ^ std::rotr(a, 13) ^ std::rotr(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
  return {first + second, a, b, c, d + first, e, f, g};
}

// Hashes the whole blocks of `bytes`, and returns the rest.
std::string_view absorb(std::string_view bytes, State* state) {
  for (; bytes.size() >= kBlockBytes; bytes.remove_prefix(kBlockBytes)) {
    const Words words = schedule_of(bytes);
    State mixed = *state;
    for (std::size_t i = 0; i < kRounds; ++i) {
      mixed = after_round(mixed, words[i] + kRoundConstants[i]);
    }
    for (std::size_t i = 0; i < mixed.size(); ++i) (*state)[i] += mixed[i];
  }
  return bytes;
}

}  // namespace
}  // namespace secure_hash

std::string sha256_digest(std::string_view message) {
  secure_hash::State state = secure_hash::kInitialState;
  std::string tail(secure_hash::absorb(message, &state));
  tail.push_back('\x80');
  while ((tail.size() + sizeof(uint64_t)) % secure_hash::kBlockBytes != 0) tail.push_back('\0');
  append_fixed(&tail, __builtin_bswap64(8 * message.size()));
  secure_hash::absorb(tail, &state);
  std::string digest;
  for (const uint32_t word : state) append_fixed(&digest, __builtin_bswap32(word));
  return digest;
}

}  // namespace ashlar::redis
