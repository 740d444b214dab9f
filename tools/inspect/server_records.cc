#include "tools/inspect/server_records.h"

#include <fmt/format.h>

#include "base/format_version.h"
#include "base/head_mark.h"
#include "tools/inspect/inspection.h"
#include "types/collection_ids.h"
#include "types/head.h"
#include "types/key.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kIdEnd = redis::kMemberPrefix.size() + sizeof(uint64_t);
// After the id come a hash of the name and a byte that is 0 if the name itself follows.
constexpr std::size_t kMemberNameStart = kIdEnd + 7;

std::string numbered_key_text(int database, std::string_view name) {
  return fmt::format("key {} of database {}", quoted_bytes(name, false), database);
}

std::string head_text(std::string_view bytes) {
  redis::Head head;
  if (!redis::decode_head(bytes, &head).ok()) return "malformed";
  return fmt::format("{} of size {}, {}", to_string(head.type), head.size,
                     head.id == 0 ? "inline" : fmt::format("collection {}", head.id));
}

std::string collection_record_text(std::string_view stored, std::optional<std::string_view> value) {
  if (stored.size() < kIdEnd) return {};
  const uint64_t id = redis::collection_id_of(stored);
  if (stored.starts_with(redis::kItemPrefix)) {
    return fmt::format("item {} of collection {}", quoted_bytes(stored.substr(kIdEnd), false), id);
  }
  if (stored.starts_with(redis::kOwnerPrefix)) {
    std::string text = fmt::format("owner of collection {}", id);
    if (!value || value->empty()) return text;
    return text + ": " + numbered_key_text(static_cast<uint8_t>(value->front()), value->substr(1));
  }
  if (!stored.starts_with(redis::kMemberPrefix) || stored.size() < kMemberNameStart) return {};
  const std::string name = stored[kMemberNameStart - 1] == 0
                               ? quoted_bytes(stored.substr(kMemberNameStart), false)
                               : "with a long name";
  return fmt::format("member {} of collection {}", name, id);
}

}  // namespace

std::string server_record_text(std::string_view stored, std::optional<std::string_view> value,
                               uint64_t expiry) {
  if (stored == kFormatKey && value) {
    return fmt::format("format version {}", decode_format_record(*value));
  }
  std::string text;
  if (is_system_key(stored)) {
    const std::optional<redis::Key> key = redis::key_of_stored(stored);
    if (!key) return collection_record_text(stored, value);
    text = numbered_key_text(key->database, key->name);
  }
  if (!marks_head(expiry) || !value) return text;
  return text + (text.empty() ? "" : ": ") + head_text(*value);
}

}  // namespace ashlar::tools
