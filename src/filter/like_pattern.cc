#include "filter/like_pattern.h"

#include <re2/re2.h>

#include <string>

namespace ashlar {
namespace {

// Removes the first UTF-8 character from `text`, which is not empty.
std::string_view take_like_character(std::string_view* text) {
  std::size_t size = 1;
  while (size < text->size() && (static_cast<unsigned char>((*text)[size]) & 0xc0U) == 0x80) ++size;
  const std::string_view character = text->substr(0, size);
  text->remove_prefix(size);
  return character;
}

}  // namespace

Result<std::shared_ptr<const Pattern>> compile_like(std::string_view pattern,
                                                    std::string_view escape, bool ignores_case) {
  if (std::string_view rest = escape; !rest.empty() && take_like_character(&rest) != escape) {
    return Status::invalid_argument("escape takes one character");
  }
  std::string source;
  bool follows_percent = false;
  while (!pattern.empty()) {
    std::string_view character = take_like_character(&pattern);
    const bool is_escaped = character == escape;
    if (is_escaped && pattern.empty()) {
      return Status::invalid_argument("the pattern ends with its escape character");
    }
    if (is_escaped) character = take_like_character(&pattern);
    if (!is_escaped && character == "%") {
      follows_percent = true;
      continue;
    }
    // A % at either end only removes the anchor.
    if (source.empty() != follows_percent) source += follows_percent ? ".*" : "^";
    follows_percent = false;
    source += !is_escaped && character == "_" ? "." : re2::RE2::QuoteMeta(std::string(character));
  }
  if (!follows_percent) source += source.empty() ? "^$" : "$";
  return Pattern::compile(source, ignores_case ? "is" : "s");
}

}  // namespace ashlar
