#include "commands/script/source_reader.h"

#include <algorithm>

namespace ashlar::redis::script_commands {
namespace {

std::size_t count_leading(std::string_view text, std::string_view bytes) {
  return std::min(text.size(), text.find_first_not_of(bytes));
}

// `text` follows a backslash. LuaJIT's additions count only where they are well-formed.
bool is_known_escape(std::string_view text) {
  constexpr std::string_view kHexadecimal = "0123456789abcdefABCDEF";
  if (text.starts_with('x')) return count_leading(text.substr(1, 2), kHexadecimal) == 2;
  if (text.starts_with('z')) return count_leading(text.substr(1, 1), " \t\r\n") == 1;
  if (text.starts_with("u{")) {
    const std::size_t digits = count_leading(text.substr(2), kHexadecimal);
    return digits > 0 && text.substr(2 + digits).starts_with('}');
  }
  return text.empty() || count_leading(text.substr(0, 1), "abfnrtv\\\"'\r\n0123456789") == 1;
}

// The length of the [[…]] or [=[…]=] that `text` starts with, or 0.
std::size_t long_bracket_length(std::string_view text) {
  if (!text.starts_with('[')) return 0;
  const std::size_t level = count_leading(text.substr(1), "=");
  if (!text.substr(1 + level).starts_with('[')) return 0;
  for (std::size_t at = text.find(']'); at < text.size(); at = text.find(']', at + 1)) {
    const std::string_view rest = text.substr(at + 1);
    if (count_leading(rest, "=") == level && rest.substr(level).starts_with(']')) {
      return at + level + 2;
    }
  }
  return text.size();
}

// The length of the comment or long string that `text` starts with, or else 1.
std::size_t code_step(std::string_view text) {
  if (!text.starts_with("--")) return std::max<std::size_t>(1, long_bracket_length(text));
  const std::size_t length = long_bracket_length(text.substr(2));
  return length > 0 ? 2 + length : std::min(text.size(), text.find_first_of("\r\n"));
}

}  // namespace

void SourceReader::scan() {
  while (scanned_ < source_.size()) {
    const std::string_view rest = source_.substr(scanned_);
    if (quote_ == 0) {
      if (rest[0] == '"' || rest[0] == '\'') quote_ = rest[0];
      scanned_ += code_step(rest);
    } else if (rest[0] == '\\') {
      if (!is_known_escape(rest.substr(1))) return;
      scanned_ += std::min<std::size_t>(2, rest.size());
    } else {
      if (rest[0] == quote_) quote_ = 0;
      ++scanned_;
    }
  }
}

std::string_view SourceReader::next(std::size_t maximum_bytes) {
  if (delivered_ == scanned_ && scanned_ < source_.size()) {
    if (quote_ != 0) delivered_ = ++scanned_;
    scan();
  }
  const std::string_view piece =
      source_.substr(delivered_, std::min(maximum_bytes, scanned_ - delivered_));
  delivered_ += piece.size();
  return piece;
}

}  // namespace ashlar::redis::script_commands
