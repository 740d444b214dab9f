#include "types/rdb_input.h"

#include <algorithm>
#include <array>
#include <optional>

#include "types/rdb_format.h"

namespace ashlar::redis::rdb {
namespace {

constexpr uint64_t kJonesPolynomial = 0x95AC9329AC4BC9B5;
// Three bytes of LZF stand for at most 264.
constexpr uint64_t kMaximumLzfRatio = 88;
// A stream's entries also repeat the field names of their node, which has 100 entries by default.
constexpr uint64_t kMaximumExpansion = 1024;

constexpr std::array<uint64_t, 256> kChecksumTable = [] {
  std::array<uint64_t, 256> table{};
  for (std::size_t byte = 0; byte < table.size(); ++byte) {
    uint64_t value = byte;
    for (int bit = 0; bit < 8; ++bit) value = (value >> 1) ^ ((value & 1) * kJonesPolynomial);
    table[byte] = value;
  }
  return table;
}();

// A control byte below 32 precedes literal bytes. Any other begins a reference to earlier output:
// three bits of its length, perhaps a further byte of length, and 13 bits of distance.
std::optional<std::string> expand_lzf(std::string_view in, uint64_t size) {
  if (size / kMaximumLzfRatio > in.size()) return std::nullopt;
  std::string out(size, '\0');
  std::size_t read = 0;
  std::size_t written = 0;
  const auto next = [&]() -> std::size_t { return static_cast<unsigned char>(in[read++]); };
  while (read < in.size()) {
    const std::size_t control = next();
    std::size_t count = control >> 5;
    if (count == 0) {
      count = control + 1;
      if (count > in.size() - read || count > size - written) return std::nullopt;
      read += in.copy(&out[written], count, read);
      written += count;
      continue;
    }
    if (in.size() - read < (count == 7 ? 2U : 1U)) return std::nullopt;
    count += 2 + (count == 7 ? next() : 0);
    const std::size_t distance = ((control & 31) << 8) + next() + 1;
    if (distance > written || count > size - written) return std::nullopt;
    // The source may overlap the copy, and then repeats.
    for (const std::size_t from = written - distance, end = written + count; written < end;) {
      written += out.copy(&out[written], std::min(end - written, written - from), from);
    }
  }
  return written == size ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace

uint64_t extend_checksum(uint64_t checksum, std::string_view bytes) {
  for (const char byte : bytes) {
    checksum =
        kChecksumTable[(checksum ^ static_cast<unsigned char>(byte)) & 0xff] ^ (checksum >> 8);
  }
  return checksum;
}

void Input::fail(Status status) {
  if (ok()) status_ = std::move(status);
}

bool Input::is_at_end() {
  if (ok() && unread_.empty() && next_chunk_) {
    const Result<std::string_view> chunk = next_chunk_();
    fail(chunk.status());
    unread_ = chunk.value_or(std::string_view());
  }
  return !ok() || unread_.empty();
}

std::string_view Input::take(uint64_t most) {
  if (is_at_end()) {
    fail("the data ends too early");
    return {};
  }
  const std::string_view part = unread_.substr(0, most);
  unread_.remove_prefix(part.size());
  offset_ += part.size();
  checksum_ = extend_checksum(checksum_, part);
  return part;
}

uint64_t Input::big_endian(std::size_t count) {
  uint64_t value = 0;
  while (count > 0 && ok()) {
    for (const char byte : take(count)) {
      value = (value << 8) | static_cast<unsigned char>(byte);
      --count;
    }
  }
  return ok() ? value : 0;
}

uint64_t Input::little_endian(std::size_t count) {
  return __builtin_bswap64(big_endian(count)) >> (64 - 8 * count);
}

bool Input::allows(uint64_t string_bytes) {
  if (string_bytes > maximum_string_bytes_) {
    fail(Status::too_large("a string has " + std::to_string(string_bytes) + " bytes; " +
                           std::to_string(maximum_string_bytes_) + " are allowed"));
  }
  return ok();
}

bool Input::expand(uint64_t bytes) {
  expanded_bytes_ += bytes;
  if (expanded_bytes_ > maximum_string_bytes_ + kMaximumExpansion * offset_) {
    fail(Status::too_large("the data expands to more than " + std::to_string(kMaximumExpansion) +
                           " times its size"));
  }
  return ok();
}

std::string Input::bytes(uint64_t count) {
  std::string text;
  if (!next_chunk_ && count > unread_.size()) fail("the data ends too early");
  while (text.size() < count && allows(count)) text.append(take(count - text.size()));
  if (!ok()) text.clear();
  return text;
}

uint64_t Input::length_from(unsigned first) {
  if (first < 0x40) return first;
  if (first < 0x80) return ((first & 0x3f) << 8) | byte();
  if (first <= 0x81) return big_endian(first == 0x80 ? 4 : 8);
  fail("a length has an unknown encoding");
  return 0;
}

std::string Input::string() {
  constexpr unsigned kInteger8 = 0xc0;
  constexpr unsigned kCompressed = 0xc3;
  const unsigned first = byte();
  if (first >= kInteger8 && first < kCompressed) {
    const std::size_t count = std::size_t{1} << (first - kInteger8);
    return std::to_string(sign_extended(little_endian(count), 8 * count));
  }
  if (first != kCompressed) return bytes(length_from(first));
  const uint64_t compressed_size = length();
  const uint64_t size = length();
  if (!allows(size)) return {};
  const std::string compressed = bytes(compressed_size);
  if (!expand(size)) return {};
  std::optional<std::string> text = expand_lzf(compressed, size);
  if (!text) fail("a compressed string is malformed");
  return std::move(text).value_or(std::string());
}

}  // namespace ashlar::redis::rdb
