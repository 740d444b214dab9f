#include "filter/field_hint.h"

#include "document/json_text.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumHintedNameBytes = 80;

std::string hint_for_name(std::string_view name) {
  if (name.empty() || name.size() > kMaximumHintedNameBytes) return {};
  std::string hint = " (if this is a field, write $[";
  append_json_string(name, &hint);
  return hint + "])";
}

}  // namespace

std::string quoted_field_hint(std::string_view rest) {
  if (rest.find_first_of("\"'`[") != 0) return {};
  const std::size_t end = rest.find(rest[0] == '[' ? ']' : rest[0], 1);
  return end == std::string_view::npos ? "" : hint_for_name(rest.substr(1, end - 1));
}

std::string bare_field_hint(std::string_view text, std::size_t offset) {
  const std::size_t sign = text.find_first_of("=<>!", offset);
  if (sign == std::string_view::npos || sign == offset || offset == 0) return {};
  const std::size_t begin = text.find_last_of(" \t\n(", text.find_last_not_of(' ', offset - 1)) + 1;
  const std::size_t end = text.find_last_not_of(' ', sign - 1) + 1;
  const std::string_view name = text.substr(begin, end - begin);
  const bool spans_conditions = name.find_first_of("\"'") != std::string_view::npos ||
                                name.find(" and ") != std::string_view::npos ||
                                name.find(" or ") != std::string_view::npos;
  return spans_conditions ? "" : hint_for_name(name);
}

}  // namespace ashlar
