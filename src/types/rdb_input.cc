#include "types/rdb_input.h"

#include <lzf.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/checksum.h"
#include "types/rdb_format.h"

namespace ashlar::redis::rdb {
namespace {

// Three bytes of LZF stand for at most 264.
constexpr uint64_t kMaximumLzfRatio = 88;
// A stream's entries also repeat the field names of their node, which has 100 entries by default.
constexpr uint64_t kMaximumExpansion = 1024;

std::optional<std::string> expand_lzf(std::string_view in, uint64_t size) {
  // liblzf takes no empty input, and answers 0 for an error.
  if (in.empty() || size == 0 || size / kMaximumLzfRatio > in.size()) return std::nullopt;
  if (!std::in_range<unsigned>(std::max<uint64_t>(in.size(), size))) return std::nullopt;
  std::string out(size, '\0');
  const unsigned written = lzf_decompress(in.data(), static_cast<unsigned>(in.size()), out.data(),
                                          static_cast<unsigned>(size));
  return written == size ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace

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
  checksum_ = crc64(part, checksum_);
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
