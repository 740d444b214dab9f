#include "tools/format/json_text.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/json_quoting.h"
#include "document/json_string.h"
#include "document/utf8.h"
#include "tools/format/text.h"

namespace ashlar::tools {

namespace {

constexpr std::string_view kReset = "\x1b[0m";
constexpr std::string_view kNameColor = "\x1b[34m";
constexpr std::string_view kStringColor = "\x1b[32m";
constexpr std::string_view kNumberColor = "\x1b[33m";
constexpr std::string_view kLiteralColor = "\x1b[35m";

bool is_space(char c) {
  return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}
bool is_open(char c) {
  return c == '{' || c == '[';
}
bool is_close(char c) {
  return c == '}' || c == ']';
}

std::size_t string_extent(std::string_view text) {
  for (std::size_t at = 1; at < text.size(); ++at) {
    if (text[at] == '\\') {
      ++at;
    } else if (text[at] == '"') {
      return at + 1;
    }
  }
  return 0;
}

std::size_t scalar_extent(std::string_view text) {
  std::size_t at = 0;
  while (at < text.size() && !is_space(text[at]) && text[at] != ',' && text[at] != ':' &&
         !is_close(text[at])) {
    ++at;
  }
  return at;
}

// One token: a bracket, a comma, a colon, a whole string, a number or a literal.
std::string_view next_token(std::string_view text) {
  const char first = text[0];
  if (first == '"') return text.substr(0, string_extent(text));
  if (is_open(first) || is_close(first) || first == ',' || first == ':') return text.substr(0, 1);
  return text.substr(0, scalar_extent(text));
}

// Calls visit(token, following) for each token of valid JSON, where `following` is the text behind
// it without the white space.
template <typename Visit>
void for_each_token(std::string_view text, Visit visit) {
  const auto skip = [](std::string_view rest) {
    while (!rest.empty() && is_space(rest[0])) rest.remove_prefix(1);
    return rest;
  };
  for (std::string_view rest = skip(text); !rest.empty();) {
    const std::string_view token = next_token(rest);
    if (token.empty()) return;
    rest = skip(rest.substr(token.size()));
    visit(token, rest);
  }
}

std::string_view color_of(std::string_view token, bool is_name) {
  if (token[0] == '"') return is_name ? kNameColor : kStringColor;
  if (token[0] == '-' || (token[0] >= '0' && token[0] <= '9')) return kNumberColor;
  if (token[0] >= 'a' && token[0] <= 'z') return kLiteralColor;
  return {};
}

// Puts tokens one after the other, with line ends and colours.
class Printer {
 public:
  explicit Printer(JsonStyle style) : style_(style) {}

  void add(std::string_view token, std::string_view following) {
    if (is_close(token[0])) {
      --depth_;
      if (!empty_) line_end();
    }
    empty_ = false;
    const bool is_name = token[0] == '"' && following.starts_with(':');
    const std::string_view color = style_.coloured ? color_of(token, is_name) : "";
    out_.append(color).append(escape_controls(token));
    if (!color.empty()) out_.append(kReset);
    if (is_open(token[0])) {
      ++depth_;
      empty_ = !following.empty() && is_close(following[0]);
      if (!empty_) line_end();
    } else if (token == ",") {
      style_.indented ? line_end() : out_.push_back(' ');
    } else if (token == ":") {
      out_ += ' ';
    }
  }
  std::string take() { return std::move(out_); }

 private:
  void line_end() {
    if (!style_.indented) return;
    out_ += '\n';
    out_.append(2 * depth_, ' ');
  }

  JsonStyle style_;
  std::string out_;
  std::size_t depth_ = 0;
  bool empty_ = false;  // inside {} or []
};

}  // namespace

Status report_fault(std::size_t column, std::string_view reason, JsonFault* fault) {
  if (fault != nullptr) *fault = {column == 0 ? 0 : column - 1, std::string(reason)};
  return Status::invalid_argument(fmt::format("column {}: {}", column, reason));
}

Status check_json(std::string_view text, JsonFault* fault) {
  const std::optional<JsonFault> found = find_grammar_fault(text);
  if (!found) return {};
  if (text.starts_with("\xef\xbb\xbf")) {
    return report_fault(1, "a byte order mark; remove it", fault);
  }
  const std::string_view rest = text.substr(found->offset);
  if (rest.starts_with('\0')) return report_fault(found->offset + 1, "a zero byte", fault);
  // The column of a misplaced string is that of its closing quote.
  const std::size_t width = rest.starts_with('"') ? string_extent(rest) : 1;
  return report_fault(found->offset + std::max<std::size_t>(width, 1), found->reason, fault);
}

bool is_json(std::string_view text) {
  return !find_grammar_fault(text);
}

std::size_t json_extent(std::string_view text) {
  if (text.empty()) return 0;
  if (text[0] == '"') return string_extent(text);
  if (!is_open(text[0])) return scalar_extent(text);
  std::size_t depth = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '"') {
      const std::size_t length = string_extent(text.substr(at));
      if (length == 0) return 0;
      at += length - 1;
    } else if (is_open(text[at])) {
      ++depth;
    } else if (is_close(text[at]) && --depth == 0) {
      return at + 1;
    }
  }
  return 0;
}

std::string compact_json(std::string_view text) {
  return to_json(JsonValue::unparsed(text), KeptSpelling::kAll);
}

bool is_compact_json(std::string_view text) {
  return check_json_document(text).ok() && compact_json(text) == text;
}

bool JsonMembers::next() {
  const auto take = [&](std::string_view separators) {
    rest_.remove_prefix(std::min(rest_.size(), rest_.find_first_not_of(separators)));
    const std::string_view token = rest_.substr(0, json_extent(rest_));
    rest_.remove_prefix(token.size());
    return token;
  };
  name_ = take("{, \t\r\n");
  if (name_.empty()) return false;
  value_ = take(": \t\r\n");
  return true;
}

std::string JsonMembers::name() const {
  return unescape_json(name_.substr(1, name_.size() - 2));
}

std::string escape_controls(std::string_view text) {
  std::string escaped;
  escaped.reserve(text.size());
  while (!text.empty()) {
    const bool is_c1 =
        text[0] == '\xc2' && text.size() > 1 && static_cast<unsigned char>(text[1]) < 0xa0;
    const std::size_t length = is_c1 ? 2 : text[0] == '\x7f' ? 1 : direction_character_bytes(text);
    if (length == 0) {
      escaped += text[0];
    } else {
      // The first byte of a UTF-8 sequence has 8 - length bits after its leading ones.
      unsigned character = static_cast<unsigned char>(text[0]) & (0xffU >> length);
      for (const char byte : text.substr(1, length - 1)) character = character << 6 | (byte & 0x3f);
      escaped += fmt::format("\\u{:04x}", character);
    }
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return escaped;
}

std::string show_json(std::string_view text, JsonStyle style) {
  Printer printer(style);
  for_each_token(text, [&](std::string_view token, std::string_view following) {
    printer.add(token, following);
  });
  return printer.take();
}

std::string json_string(std::string_view text) {
  if (is_utf8(text)) return json_quoted(text);
  std::string valid;
  for (std::size_t bad = 0; (bad = first_invalid_utf8(text)) < text.size();) {
    valid.append(text.substr(0, bad)).append("\ufffd");
    text.remove_prefix(bad + 1);
  }
  return json_quoted(valid.append(text));
}

}  // namespace ashlar::tools
