// A stretch of a value file as compressors like it: the fronts of its records lie together, each
// key without what it shares with the one before, and values follow one another.
//
//   3 | lead   | count  | fronts | checksums | lead bytes | values | what is behind them
//   1   varint   varint            4 each
//
//   lead    so many bytes lie before the first record
//   front   varints: value length, key bytes shared, key bytes not shared; then those
//
// Example, eight bytes "........", then records "k1" = "vv" and "k2" = "wwww", of which the stretch
// has the first two bytes:
//   03 08 02 | 02 00 02 6b 31 | 04 01 01 32 | checksums | 2e 2e 2e 2e 2e 2e 2e 2e | 76 76 | 77 77
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace ashlar {

// Replaces *packed by the `stretch`, which begins at a multiple of 8 of its file and has the first
// byte of a record at `lead`; by nothing, unless unpack_records() makes the same of it again.
void pack_records(std::string_view stretch, std::size_t lead, std::string* packed);

// Whether it begins as such a stretch does, and no packed page (table/format/packed_page.h).
bool are_packed_records(std::string_view packed);

// Writes the stretch of `bytes` to `to`, as far as `packed`, which may be anything, has it. Returns
// how far that is.
std::size_t unpack_records(std::string_view packed, char* to, std::size_t bytes);

}  // namespace ashlar
