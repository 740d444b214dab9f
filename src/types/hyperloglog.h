// HyperLogLog sketches (Flajolet et al., 2007) as strings in Redis's format, so that either server
// counts and extends the other's.
//
//   +--------+----------+--------+---------------------------+-----------+
//   | "HYLL" | encoding | unused | cached count              | registers |
//   | 4      | 1        | 3      | 8, stale if bit 63 is set | the rest  |
//   +--------+----------+--------+---------------------------+-----------+
//
// There are 16,384 registers. Encoding 0, dense, packs them into 6 bits each, lowest bit first.
// Encoding 1, sparse, has runs of equal registers, with each field one below its value:
//
//   00llllll            up to 64 zeros
//   01llllll llllllll   up to 16,384 zeros
//   1vvvvvll            up to 4 times a value of up to 32
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar::redis::hyperloglog {

inline constexpr std::size_t kRegisterCount = 16384;
// A sketch that would be longer becomes dense.
inline constexpr std::size_t kMaximumSparseBytes = 3000;

using Registers = std::array<uint8_t, kRegisterCount>;

// Whether the string has a header, and if it is dense, the right length. The functions below take
// only such strings. They return false or nullopt if a sparse one has malformed runs.
bool is_sketch(std::string_view bytes);
bool is_dense(std::string_view sketch);

// A sketch without a cached count. It is sparse if that is allowed and possible.
std::string encode(const Registers& registers, bool allows_sparse);
// Whether the element has changed a register.
std::optional<bool> add(std::string_view element, std::string* sketch);
// Raises each of *registers to the sketch's.
bool merge(std::string_view sketch, Registers* registers);

// The number of distinct elements, with a standard error of 0.81 %.
uint64_t estimate(const Registers& registers);
std::optional<uint64_t> estimate(std::string_view sketch);

}  // namespace ashlar::redis::hyperloglog
