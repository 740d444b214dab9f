#include "base/operation.h"

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/head_mark.h"
#include "base/limits.h"
#include "base/try.h"

namespace ashlar {

using namespace operation_code;

uint32_t store_operation(char* to, const Operation& operation) {
  unsigned code = static_cast<unsigned>(operation.kind);
  if (operation.expires_at_ms != 0) code |= kHasExpiry;
  if (operation.value_is_pointer) code |= kIsPointer;
  const std::string_view key = operation.key;
  const std::string_view value = operation.value;

  store<uint64_t>(to, operation.timestamp_us);
  to[8] = static_cast<char>(code);
  char* at = store_varint(to + 9, key.size());
  copy_key_bytes(at, key.data(), key.size());
  at += key.size();
  if ((code & kHasExpiry) != 0) {
    if (marks_head(operation.expires_at_ms)) to[8] = static_cast<char>(code | kIsHead);
    store<uint64_t>(at, operation.expires_at_ms);
    at += 8;
  }
  at = store_varint(at, value.size());
  at += value.copy(at, value.size());
  const uint32_t checksum = crc32c({to, at});
  store(at, checksum);
  return checksum;
}

uint32_t encode_operation(const Operation& operation, std::string* out) {
  const std::size_t start = out->size();
  out->resize(start + encoded_operation_bytes(operation));
  return store_operation(out->data() + start, operation);
}

Result<Operation> decode_operation(std::string_view bytes, std::size_t* consumed, bool verify) {
  Operation operation;
  ASHLAR_TRY(decode_operation_into(&operation, bytes, consumed, verify));
  return operation;
}

Status decode_operation_into(Operation* operation, std::string_view bytes, std::size_t* consumed,
                             bool verify) {
  ByteReader in(bytes);
  operation->timestamp_us = in.fixed<uint64_t>();
  const unsigned code = in.fixed<uint8_t>();
  operation->key = in.prefixed();
  operation->expires_at_ms = (code & kHasExpiry) != 0 ? in.fixed<uint64_t>() : 0;
  operation->value = in.prefixed();
  const auto covered = static_cast<std::size_t>(in.at() - bytes.data());
  operation->checksum = in.fixed<uint32_t>();
  if (!in.ok()) return Status::corruption("operation is cut off");
  const unsigned kind = code & kKindMask;
  const unsigned head_bit = marks_head(operation->expires_at_ms) ? kIsHead : 0;
  if (kind < 1 || kind > 3 || (code & ~(kKindMask | kHasExpiry | kIsPointer)) != head_bit) {
    return Status::corruption("unknown operation code " + std::to_string(code));
  }
  if (operation->key.empty() && kind != static_cast<unsigned>(EntryKind::kDeleteRange)) {
    return Status::corruption("operation has an empty key");
  }
  if (operation->key.size() > kMaximumStoredKeyBytes ||
      operation->value.size() > kMaximumValueBytes) {
    return Status::corruption("operation's key or value is over the limit");
  }
  // Last, as it takes the longest: whoever looks for operations meets much that is none.
  if (verify && crc32c(bytes.substr(0, covered)) != operation->checksum) {
    return Status::corruption("operation's checksum does not match");
  }
  operation->kind = static_cast<EntryKind>(kind);
  operation->value_is_pointer = (code & kIsPointer) != 0;
  *consumed = covered + 4;
  return {};
}

}  // namespace ashlar
