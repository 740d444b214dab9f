#include "ashlar/batch.h"

#include <algorithm>

#include "base/coding.h"

namespace ashlar {
namespace {

constexpr unsigned char tag_of(Batch::Operation operation) {
  return static_cast<unsigned char>(operation);
}

// The tag of a set whose time is an expiry time instead of a ttl.
constexpr unsigned char kSetUntilTag = 0x80;

}  // namespace

// Each write: tag 1, time in ms 8, key length and key, value length and value.
void Batch::append(unsigned char tag, std::string_view key, std::string_view value,
                   uint64_t time_ms) {
  const std::size_t before = bytes_.size();
  try {
    bytes_.push_back(static_cast<char>(tag));
    append_fixed<uint64_t>(&bytes_, time_ms);
    append_prefixed(&bytes_, key);
    append_prefixed(&bytes_, value);
  } catch (...) {
    bytes_.resize(before);  // half of it would be taken for a whole one
    throw;
  }
  ++count_;
}

Batch::Write Batch::take_write(std::size_t* at) const {
  ByteReader in(std::string_view(bytes_).substr(*at));
  Write write;
  const auto tag = in.fixed<uint8_t>();
  const auto time_ms = in.fixed<uint64_t>();
  if (tag == kSetUntilTag) {
    write.expires_at_ms = time_ms;
  } else {
    write.operation = static_cast<Operation>(tag);
    write.ttl = std::chrono::milliseconds(static_cast<int64_t>(time_ms));
  }
  write.key = in.prefixed();
  write.value = in.prefixed();
  *at = static_cast<std::size_t>(in.at() - bytes_.data());
  return write;
}

std::chrono::milliseconds Batch::time_left(uint64_t expires_at_ms) {
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  const std::chrono::milliseconds end(
      static_cast<int64_t>(std::min<uint64_t>(expires_at_ms, INT64_MAX)));
  return std::max(end - now, std::chrono::milliseconds(1));
}

void Batch::set(Text key, Text value, std::chrono::milliseconds ttl) {
  append(tag_of(Operation::kSet), key, value, static_cast<uint64_t>(ttl.count()));
}

void Batch::set_until(Text key, Text value, uint64_t expires_at_ms) {
  append(kSetUntilTag, key, value, expires_at_ms);
}

void Batch::del(Text key) {
  append(tag_of(Operation::kDelete), key, {}, 0);
}

void Batch::del_range(Text from, Text to) {
  append(tag_of(Operation::kDeleteRange), from, to, 0);
}

void Batch::clear() {
  bytes_.clear();
  count_ = 0;
}

}  // namespace ashlar
