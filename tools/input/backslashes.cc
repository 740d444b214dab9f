#include "tools/input/backslashes.h"

#include <fmt/format.h>

#include <cctype>

#include "tools/format/text.h"

namespace ashlar::tools {

namespace {

constexpr std::size_t kQuotedBytes = 200;

struct Backslashes {
  bool has_stray = false;       // one that starts no escape
  bool has_inner_pair = false;  // a doubled one after the start
  bool has_control = false;     // the escape of a control character
  std::size_t byte_escapes = 0;
  std::size_t last_escape_at = 0;
};

Backslashes survey_backslashes(std::string_view typed) {
  Backslashes found;
  for (std::size_t at = typed.find('\\'); at < typed.size(); at = typed.find('\\', at + 1)) {
    if (typed.substr(at, 2) == "\\\\") {
      found.has_inner_pair = found.has_inner_pair || at > 0;
      ++at;
    } else if (const std::string byte = unescape(typed.substr(at, 4));
               byte.size() == 1 && at + 4 <= typed.size()) {
      found.has_control = found.has_control || static_cast<unsigned char>(byte[0]) < ' ';
      ++found.byte_escapes;
      found.last_escape_at = at;
    } else {
      found.has_stray = true;
    }
  }
  return found;
}

bool starts_like_path(std::string_view typed) {
  const bool has_drive = typed.size() > 2 && typed.substr(1, 2) == ":\\" &&
                         std::isalpha(static_cast<unsigned char>(typed[0])) != 0;
  const bool has_variable = typed.starts_with('%') && typed.find("%\\") != std::string_view::npos;
  return has_drive || has_variable || typed.starts_with("\\\\") || typed.starts_with(".\\") ||
         typed.starts_with("..\\");
}

bool has_platform_folder(std::string_view typed) {
  return typed.find("\\x64") != std::string_view::npos ||
         typed.find("\\x86") != std::string_view::npos;
}

// An escape that reads like the start of a name: bin\x64, lib\x86, codecs\x264, ext\xdebug.
bool is_like_a_name(std::string_view escape_and_rest) {
  const auto byte = static_cast<unsigned char>(unescape(escape_and_rest.substr(0, 4))[0]);
  const bool letter_follows = escape_and_rest.size() > 4 &&
                              std::isalpha(static_cast<unsigned char>(escape_and_rest[4])) != 0;
  return (byte > ' ' && byte < 0x7f && byte != '\\') || byte == 0x86 ||
         (byte >= 0xa0 && byte != 0xff && letter_follows);
}

bool is_doubtful(std::string_view typed) {
  const Backslashes found = survey_backslashes(typed);
  if (found.has_stray) return !is_windows_path(typed) && unescape(typed) != typed;
  if (found.has_inner_pair) return false;
  // Keys such as u:\x01 have lower-case prefixes; drives are written in capitals.
  if (found.byte_escapes == 1 && starts_like_path(typed) && typed[0] <= 'Z') return true;
  if (found.has_control) return false;
  if (typed.starts_with("\\\\")) return true;
  if (found.byte_escapes == 0 || typed.starts_with('\\')) return false;
  return (found.byte_escapes == 1 || has_platform_folder(typed)) &&
         is_like_a_name(typed.substr(found.last_escape_at));
}

}  // namespace

bool is_windows_path(std::string_view typed) {
  const Backslashes found = survey_backslashes(typed);
  return found.has_stray && !found.has_inner_pair && !found.has_control &&
         (starts_like_path(typed) || has_platform_folder(typed));
}

std::string escape_unmistakably(std::string_view bytes) {
  std::string text = escape(bytes);
  if (!is_doubtful(text)) return text;
  return fmt::format("\\x{:02x}{}", static_cast<unsigned char>(bytes[0]), escape(bytes.substr(1)));
}

Status check_backslashes(std::string_view typed) {
  if (!is_doubtful(typed)) return {};
  const std::string bytes = unescape(typed);
  return Status::invalid_argument(
      fmt::format("'{}' would be read as '{}', because \\xNN is a byte and \\\\ is one backslash; "
                  "write '{}' to "
                  "keep the backslashes, or '{}' for those bytes",
                  excerpt(typed), excerpt(bytes), excerpt(escape_unmistakably(typed)),
                  excerpt(escape_unmistakably(bytes))));
}

std::string excerpt(std::string_view text) {
  const std::string_view start = text.substr(0, kQuotedBytes);
  return (is_printable(start) ? std::string(start) : escape(start)) +
         (start.size() < text.size() ? "..." : "");
}

}  // namespace ashlar::tools
