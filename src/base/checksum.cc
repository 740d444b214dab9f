#include "base/checksum.h"

#include <isa-l/crc.h>
#include <isa-l/crc64.h>
#include <sha2.h>

#include <algorithm>

#include "base/coding.h"

namespace ashlar {
namespace {

// ISA-L 2.30 returns from its AVX and AVX-512 code with the upper halves of the vector registers in
// use, which makes every SSE instruction of the compiler's wait, until something clears them (Intel
// 64 and IA-32 Optimization Reference Manual, "Mixing AVX code with SSE code"). Flushing a memtable
// took twice as long.
#if defined(__x86_64__)
__attribute__((target("avx"))) void clear_upper_halves() {
  __builtin_ia32_vzeroupper();
}
const bool has_upper_halves = __builtin_cpu_supports("avx") != 0;

// Eight bytes at a time by the processor's own instruction. ISA-L's code for long inputs takes 14
// ns for any, and 30 for an operation of 133 bytes, for which this one takes 13.
__attribute__((target("sse4.2,crc32"))) uint32_t crc32c_of_few(std::string_view bytes,
                                                               uint32_t before) {
  uint64_t wide = ~before;
  const char* at = bytes.data();
  const auto add = [&](int words) __attribute__((target("sse4.2,crc32"))) {
    for (; words > 0; --words, at += 8) wide = __builtin_ia32_crc32di(wide, load<uint64_t>(at));
  };
  for (std::size_t rounds = bytes.size() / 32; rounds > 0; --rounds) add(4);
  if ((bytes.size() & 16) != 0) add(2);
  if ((bytes.size() & 8) != 0) add(1);
  auto narrow = static_cast<uint32_t>(wide);
  if ((bytes.size() & 4) != 0) narrow = __builtin_ia32_crc32si(narrow, load<uint32_t>(at));
  at += bytes.size() & 4;
  if ((bytes.size() & 2) != 0) narrow = __builtin_ia32_crc32hi(narrow, load<uint16_t>(at));
  at += bytes.size() & 2;
  if ((bytes.size() & 1) != 0) narrow = __builtin_ia32_crc32qi(narrow, load<uint8_t>(at));
  return ~narrow;
}
__attribute__((target("sse4.2,crc32"))) uint32_t
crc32c_of_few(std::initializer_list<uint32_t> words, uint32_t before) {
  uint32_t state = ~before;
  for (const uint32_t word : words) state = __builtin_ia32_crc32si(state, word);
  return ~state;
}
const bool has_crc32c_instruction = __builtin_cpu_supports("sse4.2") != 0;
#else
void clear_upper_halves() {}
constexpr bool has_upper_halves = false;
template <typename Bytes>
uint32_t crc32c_of_few(Bytes, uint32_t before) {
  return before;
}
constexpr bool has_crc32c_instruction = false;
#endif

constexpr std::size_t kFew = 240;  // bytes; the library is quicker with more

[[gnu::noinline]] uint32_t crc32c_by_library(std::string_view bytes, uint32_t before) {
  constexpr std::size_t kPiece = std::size_t{1} << 30;  // the library counts with an int
  uint32_t state = ~before;
  while (!bytes.empty()) {
    const std::size_t piece = std::min(bytes.size(), kPiece);
    state = crc32_iscsi(reinterpret_cast<unsigned char*>(const_cast<char*>(bytes.data())),
                        static_cast<int>(piece), state);
    bytes.remove_prefix(piece);
  }
  if (has_upper_halves) clear_upper_halves();
  return ~state;
}

}  // namespace

uint32_t crc32c(std::string_view bytes, uint32_t before) {
  if (has_crc32c_instruction && bytes.size() < kFew) return crc32c_of_few(bytes, before);
  return crc32c_by_library(bytes, before);
}

uint32_t crc32c_of_words(std::initializer_list<uint32_t> words, uint32_t before) {
  if (has_crc32c_instruction) return crc32c_of_few(words, before);
  return crc32c_by_library(
      {reinterpret_cast<const char*>(words.begin()), words.size() * sizeof(uint32_t)}, before);
}

uint64_t crc64(std::string_view bytes, uint64_t before) {
  // ISA-L inverts the value at both ends, and Redis does not.
  const uint64_t inverted =
      crc64_jones_refl(~before, reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
  if (has_upper_halves) clear_upper_halves();
  return ~inverted;
}

std::string sha256_digest(std::string_view bytes) {
  SHA2_CTX context;
  SHA256Init(&context);
  SHA256Update(&context, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  std::string digest(SHA256_DIGEST_LENGTH, 0);
  SHA256Final(reinterpret_cast<uint8_t*>(digest.data()), &context);
  return digest;
}

}  // namespace ashlar
