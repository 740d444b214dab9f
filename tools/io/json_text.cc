#include "tools/io/json_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "document/json_number.h"
#include "document/json_reader.h"
#include "document/json_string.h"
#include "tools/io/text.h"

namespace ashlar::tools {

namespace {

using Json = nlohmann::json;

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

// Accepts every event, and remembers where and why parsing failed.
class Checker final : public nlohmann::json_sax<Json> {
 public:
  bool null() override { return true; }
  bool boolean(bool) override { return true; }
  bool number_integer(number_integer_t) override { return true; }
  bool number_unsigned(number_unsigned_t) override { return true; }
  bool number_float(number_float_t, const string_t&) override { return true; }
  bool string(string_t&) override { return true; }
  bool binary(binary_t&) override { return true; }
  bool start_object(std::size_t) override { return true; }
  bool key(string_t&) override { return true; }
  bool end_object() override { return true; }
  bool start_array(std::size_t) override { return true; }
  bool end_array() override { return true; }
  bool parse_error(std::size_t position, const std::string&, const Json::exception& e) override {
    std::string_view reason = e.what();
    // "[json.exception.…] parse error at line 1, column 5: syntax error …"
    if (const auto colon = reason.find(": "); colon != std::string_view::npos) {
      reason.remove_prefix(colon + 2);
    } else if (const auto bracket = reason.find("] "); bracket != std::string_view::npos) {
      reason.remove_prefix(bracket + 2);
    }
    column_ = position;
    reason_ = reason;
    constexpr int kNumberOverflow = 406;
    met_large_number_ = e.id == kNumberOverflow;
    return false;
  }
  Status report(JsonFault* fault) const { return report_fault(column_, reason_, fault); }
  // Whether parsing ended at a number that is beyond a double.
  bool met_large_number() const { return met_large_number_; }

 private:
  std::size_t column_ = 0;
  std::string reason_;
  bool met_large_number_ = false;
};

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

// The same text with a zero, behind blanks, in place of each number.
std::string without_numbers(std::string_view text) {
  std::string out(text);
  for_each_token(text, [&](std::string_view token, std::string_view) {
    if (!spell_number(token)) return;
    const auto at = static_cast<std::size_t>(token.data() - text.data());
    out.replace(at, token.size() - 1, token.size() - 1, ' ');
    out[at + token.size() - 1] = '0';
  });
  return out;
}

// The same text with a plain character in place of each escaped surrogate.
std::string without_surrogates(std::string_view text) {
  std::string out(text);
  for (std::size_t at = 0; (at = text.find('\\', at)) != std::string_view::npos; at += 2) {
    const std::string_view escape = text.substr(at, 3);
    if (escape == "\\ud" || escape == "\\uD") out[at + 2] = '1';
  }
  return out;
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
  // The engine's parser is several times faster, but it also refuses JSON that is not a document.
  if (check_json_document(text).ok()) return {};
  // The parser would skip a byte order mark, which is no part of JSON.
  if (text.starts_with("\xef\xbb\xbf")) {
    return report_fault(1, "a byte order mark; remove it", fault);
  }
  // It would also take a zero byte for the end, and pass over what follows.
  if (const std::size_t zero = text.find('\0'); zero != std::string_view::npos) {
    return report_fault(zero + 1, "a zero byte", fault);
  }
  // JSON's grammar allows a lone surrogate, and the engine accepts it.
  if (has_lone_surrogate(text)) return check_json(without_surrogates(text), fault);
  Checker checker;
  if (Json::sax_parse(text.begin(), text.end(), &checker)) return {};
  if (checker.met_large_number()) {
    // JSON has no largest number, and the engine keeps the text of those that no double can hold.
    const std::string rest = without_numbers(text);
    if (Json::sax_parse(rest.begin(), rest.end(), &checker)) return {};
  }
  return checker.report(fault);
}

bool is_json(std::string_view text) {
  // Most values that are not JSON show it in their first byte, at no cost.
  if (text.empty()) return false;
  if (std::string_view("{[\"-0123456789tfn \t\r\n").find(text[0]) == std::string_view::npos) {
    return false;
  }
  return check_json(text).ok();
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
  std::string out;
  out.reserve(text.size());
  std::size_t copied = 0;
  for (std::size_t at = 0; at < text.size();) {
    if (text[at] == '"') {
      at += std::max<std::size_t>(1, string_extent(text.substr(at)));
    } else if (is_space(text[at++])) {
      out.append(text.substr(copied, at - 1 - copied));
      copied = at;
    }
  }
  out.append(text.substr(copied));
  return out;
}

bool is_compact_json(std::string_view text) {
  return is_json(text) && compact_json(text) == text;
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
  return Json(text).dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace ashlar::tools
