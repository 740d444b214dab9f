// CRC32C (Castagnoli polynomial, RFC 3720 appendix B.4), the checksum of everything on disk; and
// the CRC-64 and SHA-256 of the server's data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace ashlar {

// CRC32C of `bytes`; pass the result of earlier bytes as `before` to go on from there. The value of
// no bytes is `before`. crc32c("123456789") is 0xe3069283.
uint32_t crc32c(std::string_view bytes, uint32_t before = 0);

// The same of the little-endian bytes of some numbers. What was stored a moment ago in other pieces
// than crc32c() loads would have to reach the cache first.
uint32_t crc32c_of_words(std::initializer_list<uint32_t> words, uint32_t before);

// What a checksum starts from so that bytes verify only where they were written: `file` is a file's
// number or generation, `offset` where the bytes lie in it. Use as `before`.
inline uint32_t checksum_seed(uint64_t file, uint64_t offset) {
  uint64_t x = file * 0x9e3779b97f4a7c15u ^ (offset + 0x632be59bd9b4e019u);
  x = (x ^ (x >> 32)) * 0xd6e8feb86659fd93u;
  return static_cast<uint32_t>(x ^ (x >> 32));
}

// The CRC-64 of Redis's dumps (Jones's polynomial, reflected). `before` is as for crc32c().
uint64_t crc64(std::string_view bytes, uint64_t before = 0);

// The 32 bytes of the digest, for the stored keys of long names. Secrets go through OpenSSL.
std::string sha256_digest(std::string_view bytes);

}  // namespace ashlar
