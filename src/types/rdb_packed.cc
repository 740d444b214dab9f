//   listpack  | bytes (4) | count (2) | encoding, data, length of both | ... | FF |
//   ziplist   | bytes (4) | tail (4) | count (2) | previous length, encoding, data | ... | FF |
//   intset    | bytes of an integer (4) | count (4) | integer | ... |
#include "types/rdb_packed.h"

#include <algorithm>
#include <charconv>
#include <cstring>

#include "base/coding.h"

namespace ashlar::redis::rdb {
namespace {

constexpr char kEndMark = '\xff';
// A listpack or ziplist has at least so many elements.
constexpr uint64_t kUnknownCount = 0xffff;
constexpr std::size_t kListpackFrameBytes = 7;

}  // namespace

PackedReader::PackedReader(Input* input, Packing packing)
    : input_(*input), packing_(packing), bytes_(input->string()), rest_(bytes_) {
  if (packing == Packing::kIntset) {
    integer_bytes_ = take_number(4);
    stated_count_ = take_number(4);
    require((integer_bytes_ == 2 || integer_bytes_ == 4 || integer_bytes_ == 8) &&
            stated_count_ * integer_bytes_ == rest_.size());
    return;
  }
  require(take_number(4) == bytes_.size());
  if (packing == Packing::kZiplist) take_number(4);
  stated_count_ = take_number(2);
  require(rest_.ends_with(kEndMark));
  if (!rest_.empty()) rest_.remove_suffix(1);
}

void PackedReader::require(bool condition) {
  if (condition) return;
  input_.fail("a listpack, ziplist or intset is malformed");
  rest_ = {};
}

bool PackedReader::has_more() {
  if (rest_.empty()) require(count_ == stated_count_ || stated_count_ == kUnknownCount);
  return input_.ok() && !rest_.empty();
}

uint64_t PackedReader::take_number(std::size_t count) {
  require(count <= rest_.size());
  if (rest_.empty()) return 0;
  uint64_t value = 0;
  std::memcpy(&value, rest_.data(), count);
  rest_.remove_prefix(count);
  return value;
}

std::string_view PackedReader::take_text(uint64_t count) {
  require(count <= rest_.size());
  const std::string_view text = rest_.substr(0, count);
  rest_.remove_prefix(text.size());
  return text;
}

std::string_view PackedReader::text_of(int64_t number) {
  return {digits_.data(), std::to_chars(digits_.begin(), digits_.end(), number).ptr};
}

std::string_view PackedReader::take_integer(std::size_t count) {
  return text_of(sign_extended(take_number(count), 8 * count));
}

std::string_view PackedReader::listpack_value() {
  const uint64_t first = take_number(1);
  if (first < 0x80) return text_of(static_cast<int64_t>(first));
  if (first < 0xc0) return take_text(first & 0x3f);
  if (first < 0xe0) return text_of(sign_extended((first << 8) | take_number(1), 13));
  if (first < 0xf0) return take_text(((first & 0x0f) << 8) | take_number(1));
  if (first == 0xf0) return take_text(take_number(4));
  require(first <= 0xf4);
  return take_integer(first >= 0xf4 ? 8 : first - 0xef);
}

std::string_view PackedReader::ziplist_value() {
  if (take_number(1) == 0xfe) take_number(4);
  const uint64_t first = take_number(1);
  if (first < 0x40) return take_text(first);
  if (first < 0x80) return take_text(((first & 0x3f) << 8) | take_number(1));
  if (first < 0xc0) return take_text(__builtin_bswap32(static_cast<uint32_t>(take_number(4))));
  if (first > 0xf0 && first < 0xfe) return text_of(static_cast<int64_t>(first - 0xf1));
  if (first == 0xfe) return take_integer(1);
  if (first == 0xf0) return take_integer(3);
  require(first == 0xc0 || first == 0xd0 || first == 0xe0);
  return take_integer(first == 0xc0 ? 2 : (first == 0xd0 ? 4 : 8));
}

std::string_view PackedReader::next() {
  require(!rest_.empty());
  if (!input_.ok()) return {};
  ++count_;
  if (packing_ == Packing::kIntset) return take_integer(integer_bytes_);
  if (packing_ == Packing::kZiplist) return ziplist_value();
  const std::size_t before = rest_.size();
  const std::string_view value = listpack_value();
  const std::size_t length = before - rest_.size();
  // For the greatest length of each width, Redis 7.0 writes a leading zero and Redis 8.8 does not.
  if (rest_.starts_with('\0')) rest_.remove_prefix(1);
  take_number(varint_bytes(length));
  return value;
}

[[gnu::flatten]] uint64_t PackedReader::skip_rest() {
  const uint64_t before = count_;
  while (has_more()) next();
  return count_ - before;
}

int64_t PackedReader::next_integer() {
  const std::string_view text = next();
  int64_t number = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  require(error == std::errc() && stop == text.data() + text.size());
  return input_.ok() ? number : 0;
}

void ListpackWriter::add(std::string_view text) {
  const std::size_t begin = elements_.size();
  if (text.size() < 0x40) {
    elements_.push_back(static_cast<char>(0x80 | text.size()));
  } else {
    elements_.push_back('\xf0');
    append_fixed(&elements_, static_cast<uint32_t>(text.size()));
  }
  elements_.append(text);
  end_element(begin);
}

void ListpackWriter::add(int64_t number) {
  const std::size_t begin = elements_.size();
  if (number >= 0 && number < 0x80) {
    elements_.push_back(static_cast<char>(number));
  } else {
    elements_.push_back('\xf4');
    append_fixed(&elements_, number);
  }
  end_element(begin);
}

void ListpackWriter::add(const ListpackWriter& other) {
  elements_.append(other.elements_);
  count_ += other.count_;
}

void ListpackWriter::end_element(std::size_t begin) {
  const uint64_t length = elements_.size() - begin;
  const std::size_t count = varint_bytes(length);
  for (std::size_t i = 0; i < count; ++i) {
    const uint64_t bits = (length >> (7 * (count - 1 - i))) & 0x7f;
    elements_.push_back(static_cast<char>(i == 0 ? bits : bits | 0x80));
  }
  ++count_;
}

std::string ListpackWriter::finish() const {
  std::string packed;
  append_fixed(&packed, static_cast<uint32_t>(elements_.size() + kListpackFrameBytes));
  append_fixed(&packed, static_cast<uint16_t>(std::min(count_, kUnknownCount)));
  packed.append(elements_).push_back(kEndMark);
  return packed;
}

}  // namespace ashlar::redis::rdb
