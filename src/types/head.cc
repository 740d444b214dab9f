#include "types/head.h"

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
  std::string bytes(1, static_cast<char>(head.type));
  append_varint(&bytes, head.size);
  append_varint(&bytes, head.id);
  append_prefixed(&bytes, head.metadata);
  if (head.id == 0) {
    append_prefixed(&bytes, head.members);
    bytes.append(head.items);
  }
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
