#include "txn/range_check.h"

#include <algorithm>
#include <string>

#include "base/key_prefix.h"
#include "base/printable.h"
#include "base/try.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumStemBytes = 100;
constexpr std::size_t kShortestWord = 4;

// Node's sublevels end with '!'.
bool is_separator(char byte) {
  return byte == ':' || byte == '/' || byte == '!';
}

bool is_letter(char byte) {
  return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') || byte == '_';
}

bool is_binary(char byte) {
  const auto value = static_cast<unsigned char>(byte);
  return value < ' ' || value >= 0xf8;
}

}  // namespace

// The bytes of a number or a hash can be a wildcard by chance, so one must follow text.
std::optional<std::string_view> stem_of_pattern(std::string_view prefix) {
  if (!has_wildcard(prefix) || std::ranges::any_of(prefix, is_binary)) return std::nullopt;
  const std::size_t at = std::min(prefix.find('*'), prefix.size() - 1);
  std::string_view stem = prefix.substr(0, at);
  const std::string_view rest = prefix.substr(at + 1);
  if (stem.ends_with(":.")) stem.remove_suffix(1);  // a regular expression
  const bool is_segment = stem.empty() || is_separator(stem.back());
  const bool follows_word =
      stem.size() >= kShortestWord && stem.size() <= kMaximumStemBytes &&
      std::ranges::all_of(stem.substr(stem.size() - kShortestWord), is_letter);
  const bool is_pattern =
      rest.empty() ? is_segment || follows_word
                   : is_segment && rest.size() > 1 && is_separator(rest[0]) && rest[0] != '!';
  return is_pattern ? std::optional(stem) : std::nullopt;
}

Status refuse_pattern(std::string_view stem) {
  return Status::invalid_argument(
      "keys and prefixes are literal, without wildcards; the prefix of those keys is '" +
      printable(stem.substr(0, kMaximumStemBytes)) + "'");
}

Status check_pattern(std::string_view prefix, const KeyProbe& probe) {
  const std::optional<std::string_view> stem = stem_of_pattern(prefix);
  if (!stem) return {};
  ASHLAR_TRY_ASSIGN(const bool is_literal, probe(prefix, end_of_prefix(prefix)));
  if (is_literal) return {};
  ASHLAR_TRY_ASSIGN(const bool differs, probe(*stem, end_of_prefix(*stem)));
  if (!differs) return {};
  // Among hashes, such a short prefix comes by chance. No text starts with these bytes.
  if (stem->size() < kShortestWord &&
      (probe("", " ").value_or(false) || probe("\x7f", "\xc2").value_or(false)))
    return {};
  return refuse_pattern(*stem);
}

Status check_deleted_pattern(std::string_view key, const KeyProbe& probe) {
  return key.size() > 2 && ends_with_wildcard(key) && is_separator(key[key.size() - 2])
             ? check_pattern(key, probe)
             : Status();
}

Status check_reverse_bounds(std::string_view from, std::string_view to, const KeyProbe& probe) {
  if (!is_high_to_low(from, to)) return {};
  ASHLAR_TRY_ASSIGN(const bool differs, probe(to, from));
  if (!differs) return {};
  return Status::invalid_argument(
      "the start of a reverse range sorts after its end; give the lower bound first, also in "
      "reverse");
}

}  // namespace ashlar
