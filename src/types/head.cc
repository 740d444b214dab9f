#include "types/head.h"

#include <algorithm>

#include "base/chunked_string.h"
#include "base/coding.h"

namespace ashlar::redis {
namespace {

bool is_sequence_of_pairs(std::string_view bytes) {
  ByteReader in(bytes);
  while (in.ok() && in.left() > 0) {
    in.prefixed();
    in.prefixed();
  }
  return in.ok();
}

}  // namespace

std::string encode_head(const Head& head) {
  constexpr std::size_t kMaximumNumberBytes = 41;  // the type and four varints
  std::string bytes(
      kMaximumNumberBytes + head.metadata.size() + head.members.size() + head.items.size(),
      static_cast<char>(head.type));
  char* end = store_varint(store_varint(&bytes[1], head.size), head.id);
  end = std::copy(head.metadata.begin(), head.metadata.end(),
                  store_varint(end, head.metadata.size()));
  if (head.id == 0) {
    end =
        std::copy(head.members.begin(), head.members.end(), store_varint(end, head.members.size()));
    end = std::copy(head.items.begin(), head.items.end(), end);
  }
  bytes.resize(static_cast<std::size_t>(end - bytes.data()));
  return bytes;
}

Status decode_head(std::string_view bytes, Head* head) {
  ByteReader in(bytes);
  head->type = static_cast<KeyType>(in.fixed<uint8_t>());
  head->size = in.varint();
  head->id = in.varint();
  head->metadata = in.prefixed();
  head->members = head->id == 0 ? in.prefixed() : std::string_view();
  head->items = head->id == 0 ? in.bytes(in.left()) : std::string_view();
  const bool has_type = (head->type >= KeyType::kHash && head->type <= KeyType::kStream) ||
                        bytes.starts_with(kChunkedStringType);
  if (in.ok() && in.left() == 0 && has_type && is_sequence_of_pairs(head->members) &&
      is_sequence_of_pairs(head->items)) {
    return {};
  }
  return Status::corruption("the head of a collection is malformed");
}

}  // namespace ashlar::redis
