#include "web/engine_json.h"

#include "base/printable.h"
#include "document/utf8.h"

namespace ashlar::web {

std::string display_text(std::string_view bytes, std::size_t most_bytes) {
  std::string text;
  std::size_t at = 0;
  while (at < bytes.size() && at < most_bytes) {
    const auto lead = static_cast<unsigned char>(bytes[at]);
    const std::size_t length = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
    const std::string_view character = bytes.substr(at, length);
    const bool is_wide = lead >= 0x80 && is_utf8(character);
    text += is_wide ? std::string(character) : printable(bytes.substr(at, 1));
    at += is_wide ? length : 1;
  }
  return at < bytes.size() ? text + "…" : text;
}

void add_nullable(JsonObject* json, std::string_view name, std::optional<uint64_t> number) {
  number ? json->add(name, *number) : json->raw(name, "null");
}

void add_nullable(JsonObject* json, std::string_view name, const std::optional<std::string>& text) {
  text ? json->add(name, std::string_view(*text)) : json->raw(name, "null");
}

}  // namespace ashlar::web
