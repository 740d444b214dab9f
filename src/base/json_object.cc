#include "base/json_object.h"

#include <charconv>
#include <iterator>

namespace ashlar {

void JsonObject::add(std::string_view name, double value) {
  char text[32];
  // Unlike printf, to_chars ignores the locale's decimal separator.
  char* const end = std::to_chars(text, std::end(text), value, std::chars_format::general, 4).ptr;
  raw(name, std::string_view(text, end));
}

void JsonObject::raw(std::string_view name, std::string_view json) {
  text_ += text_.empty() ? "{" : ",";
  text_.append(json_quoted(name)).append(":").append(json);
}

}  // namespace ashlar
