#include <algorithm>
#include <cstddef>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/limits.h"
#include "base/try.h"
#include "types/collection_builder.h"
#include "types/format_record.h"
#include "types/rdb_payload.h"
#include "types/rdb_value.h"
#include "types/stream_group.h"

namespace ashlar::redis::rdb {
namespace {

constexpr std::size_t kTrailerBytes = sizeof(uint16_t) + sizeof(uint64_t);

Status require_format(Store& store, uint64_t version) {
  ASHLAR_TRY_ASSIGN(const bool has_version, store.try_format(version));
  if (has_version) return {};
  return Status::unsupported(format_refusal("the payload", version));
}

Status restore_collection(Store& store, Key key, const Value& value, Input& input,
                          uint64_t expires_at_ms) {
  ASHLAR_TRY_ASSIGN(CollectionBuilder builder,
                    CollectionBuilder::begin(store, key, value.type, expires_at_ms));
  bool is_empty = true;
  uint64_t format = 0;
  for (Element element; value.elements->next(&element); is_empty = false) {
    const uint64_t needed = element.is_group_record()
                                ? kStreamGroupFormat
                                : (element.expires_at_ms != 0 ? kFieldDeadlineFormat : 0);
    if (needed > format) ASHLAR_TRY(require_format(store, format = needed));
    ASHLAR_TRY(store.allowance().spend(element.texts.size()));
    ASHLAR_TRY(builder.add(element));
  }
  if (is_empty && value.type != KeyType::kStream) input.fail("a collection is empty");
  ASHLAR_TRY(input.status());
  return builder.finish(value.elements->history()).status();
}

// Reading an element costs far less than storing it, so a bad payload is refused before any write.
Status check_value(Input input, unsigned version) {
  const auto type = static_cast<Type>(input.byte());
  const Value value = read_value(input, type, version);
  if (value.elements) value.elements->skip();
  ASHLAR_TRY(input.status());
  if (value.type == KeyType::kNone)
    return Status::unsupported("Ashlar lacks the type " + value.text);
  return input.is_at_end() ? Status() : Status::invalid_argument("bytes follow the value");
}

}  // namespace

std::optional<unsigned> payload_version(std::string_view payload) {
  if (payload.size() < kTrailerBytes) return std::nullopt;
  ByteReader trailer(payload.substr(payload.size() - kTrailerBytes));
  const unsigned version = trailer.fixed<uint16_t>();
  if (version > kRedis88Version && version != kValkey9Version) return std::nullopt;
  payload.remove_suffix(sizeof(uint64_t));
  const auto stored = trailer.fixed<uint64_t>();
  if (stored != 0 && stored != crc64(payload)) return std::nullopt;
  return version;
}

Status restore_payload(Store& store, Key key, std::string_view payload, unsigned version,
                       uint64_t expires_at_ms) {
  payload.remove_suffix(kTrailerBytes);
  const std::size_t limit =
      std::min<std::size_t>(kMaximumValueBytes, store.allowance().memory_limit());
  ASHLAR_TRY(check_value(Input(payload, limit), version));
  Input input(payload, limit);
  const auto type = static_cast<Type>(input.byte());
  const Value value = read_value(input, type, version);
  return value.elements ? restore_collection(store, key, value, input, expires_at_ms)
                        : store.put_string(key, value.text, expires_at_ms);
}

Result<std::vector<std::string>> read_libraries(std::string_view payload,
                                                std::size_t maximum_bytes) {
  payload.remove_suffix(kTrailerBytes);
  Input input(payload, maximum_bytes);
  std::vector<std::string> codes;
  for (std::size_t bytes = 0; input.ok() && !input.is_at_end();) {
    if (input.byte() != kLibraryOpcode) input.fail("given type is not a function");
    bytes += sizeof(std::string) + codes.emplace_back(input.string()).size();
    if (bytes > maximum_bytes) {
      input.fail(Status::too_large("the libraries have more than " + std::to_string(maximum_bytes) +
                                   " bytes together"));
    }
  }
  ASHLAR_TRY(input.status());
  return codes;
}

}  // namespace ashlar::redis::rdb
