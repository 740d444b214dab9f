#include "tools/input/call_string.h"

#include <fmt/format.h>

#include <charconv>
#include <cstdint>

#include "document/utf8.h"
#include "tools/input/backslashes.h"

namespace ashlar::tools {

namespace {

class CallStringDecoder {
 public:
  CallStringDecoder(std::string_view content, bool is_bytes)
      : rest_(content), is_bytes_(is_bytes) {}

  std::string run() {
    while (!rest_.empty()) {
      if (rest_[0] == '\\' && rest_.size() > 1 && take_escape()) continue;
      has_unknown_escape_ = has_unknown_escape_ || rest_[0] == '\\';
      text_ += rest_[0];
      rest_.remove_prefix(1);
    }
    return std::move(text_);
  }
  bool has_unknown_escape() const { return has_unknown_escape_; }
  bool has_bad_character() const { return has_bad_character_; }

 private:
  // Takes `skipped` characters and then `digits` digits, if they are there.
  bool take_code(std::size_t skipped, std::size_t digits, int base, uint32_t* code) {
    if (rest_.size() < skipped + digits) return false;
    const char* const first = &rest_[skipped];
    const auto parsed = std::from_chars(first, first + digits, *code, base);
    if (parsed.ec != std::errc() || parsed.ptr != first + digits) return false;
    rest_.remove_prefix(skipped + digits);
    return true;
  }

  bool take_escape() {
    constexpr std::string_view kLetters = "\\'\"/abfnrtv";
    constexpr std::string_view kMeanings = "\\'\"/\a\b\f\n\r\t\v";
    const char letter = rest_[1];
    if (const std::size_t index = kLetters.find(letter); index != std::string_view::npos) {
      text_ += kMeanings[index];
      rest_.remove_prefix(2);
      return true;
    }
    if (!is_bytes_ && (letter == 'u' || letter == 'U')) return take_character(letter == 'u');
    uint32_t code = 0;
    const bool is_code = letter == 'x' ? take_code(2, 2, 16, &code)
                                       : take_code(1, 3, 8, &code) || take_code(1, 2, 8, &code) ||
                                             take_code(1, 1, 8, &code);
    if (!is_code) return false;
    if (is_bytes_) {
      text_ += static_cast<char>(code & 0xff);
    } else {
      append_utf8(code, &text_);
    }
    return true;
  }

  bool take_character(bool is_short) {
    uint32_t code = 0;
    if (!take_code(2, is_short ? 4 : 8, 16, &code)) return false;
    uint32_t low = 0;
    if (code >> 10 == 0xd800 >> 10 && rest_.starts_with("\\u") && take_code(2, 4, 16, &low) &&
        low >> 10 == 0xdc00 >> 10) {
      code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
    }
    if (code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) {
      has_bad_character_ = true;
    } else {
      append_utf8(code, &text_);
    }
    return true;
  }

  std::string_view rest_;
  const bool is_bytes_;
  std::string text_;
  bool has_unknown_escape_ = false;
  bool has_bad_character_ = false;
};

}  // namespace

std::size_t closing_quote(std::string_view text, std::size_t at) {
  const char quote = text[at];
  bool is_escaped = false;
  for (++at; at < text.size() && text[at] != '\n'; ++at) {
    if (text[at] == quote && !is_escaped) return at;
    is_escaped = text[at] == '\\' && !is_escaped;
  }
  return std::string_view::npos;
}

Result<std::string> decode_call_string(std::string_view content, bool is_bytes) {
  CallStringDecoder decoder(content, is_bytes);
  std::string text = decoder.run();
  const bool is_path = is_windows_path(content);
  if (is_path && decoder.has_unknown_escape()) return std::string(content);
  if (decoder.has_bad_character()) return Status::invalid_argument("an escape names no character");
  const bool may_be_path =
      is_path || decoder.has_unknown_escape() ||
      (content.find("\\x64") != std::string_view::npos && content.find("\\\\") == content.npos);
  if (may_be_path && !is_bytes && text != content) {
    return Status::invalid_argument(fmt::format(
        R"("{0}" would be read as "{1}"; r"{0}" keeps its backslashes, and \\ is one of them)",
        excerpt(content), excerpt(text)));
  }
  return text;
}

}  // namespace ashlar::tools
