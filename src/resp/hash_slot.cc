#include "resp/hash_slot.h"

#include <array>
#include <cstdint>

namespace ashlar::redis {
namespace {

constexpr std::array<uint16_t, 256> make_crc16_table() {
  constexpr unsigned kPolynomial = 0x1021;
  std::array<uint16_t, 256> table{};
  for (unsigned byte = 0; byte < table.size(); ++byte) {
    unsigned crc = byte << 8;
    for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? kPolynomial : 0);
    table[byte] = static_cast<uint16_t>(crc);
  }
  return table;
}

}  // namespace

int hash_slot(std::string_view key) {
  static constexpr std::array<uint16_t, 256> kTable = make_crc16_table();
  if (const std::size_t open = key.find('{'); open != std::string_view::npos) {
    const std::size_t close = key.find('}', open);
    if (close != std::string_view::npos && close > open + 1)
      key = key.substr(open + 1, close - open - 1);
  }
  uint16_t crc = 0;
  for (const char c : key) {
    crc = static_cast<uint16_t>(crc << 8) ^ kTable[(crc >> 8) ^ static_cast<unsigned char>(c)];
  }
  return crc % kHashSlots;
}

}  // namespace ashlar::redis
