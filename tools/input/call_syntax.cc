#include "tools/input/call_syntax.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "base/try.h"
#include "tools/format/json_text.h"
#include "tools/input/call_string.h"

namespace ashlar::tools {

namespace {

bool is_name_character(char character) {
  return std::isalnum(static_cast<unsigned char>(character)) != 0 || character == '_';
}

bool is_decimal_digit(char character) {
  return character >= '0' && character <= '9';
}

// The JSON of a constant; empty for other names.
std::string_view constant_named(std::string_view name) {
  if (name == "True" || name == "true") return "true";
  if (name == "False" || name == "false") return "false";
  return name == "None" || name == "null" ? "null" : "";
}

// Python's +1, 1_000, .5 and 5. as JSON writes them. All digits are kept.
std::string with_json_number_syntax(std::string number) {
  std::erase(number, '_');
  if (number.starts_with('+') && !number.starts_with("+-")) number.erase(0, 1);
  const std::size_t point = number.find('.');
  if (point == std::string::npos) return number;
  const bool digit_before = point > 0 && is_decimal_digit(number[point - 1]);
  const bool digit_after = is_decimal_digit(number[point + 1]);
  if (digit_before != digit_after) number.insert(digit_before ? point + 1 : point, "0");
  return number;
}

class CallParser {
 public:
  explicit CallParser(std::string_view text) : text_(text) {}

  Result<CallStatement> run() {
    skip_space();
    statement_.target = take_assigned_name();
    ASHLAR_TRY(take_expression(&statement_.value));
    if (!take(';') && at_ < text_.size()) return expected("the end of the statement");
    statement_.length = at_;
    return std::move(statement_);
  }

 private:
  using Kind = Expression::Kind;

  char peek(std::size_t ahead = 0) const {
    return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
  }
  bool is_at_quote(std::size_t ahead = 0) const {
    return peek(ahead) == '"' || peek(ahead) == '\'';
  }

  void skip_space() {
    while (true) {
      at_ = std::min(text_.find_first_not_of(" \t\r\n", at_), text_.size());
      if (peek() != '#') return;
      at_ = std::min(text_.find('\n', at_), text_.size());
    }
  }

  bool take(char sign) {
    if (peek() != sign) return false;
    ++at_;
    skip_space();
    return true;
  }

  Status error(std::string_view what) const {
    const std::string_view before = text_.substr(0, at_);
    const auto lines = std::ranges::count(before, '\n');
    if (lines == 0) return Status::invalid_argument(fmt::format("column {}: {}", at_ + 1, what));
    return Status::invalid_argument(fmt::format("line {} of the statement, column {}: {}",
                                                lines + 1, at_ - before.rfind('\n'), what));
  }
  Status expected(std::string_view what) const { return error(fmt::format("expected {}", what)); }

  // Takes "NAME =" if that comes next.
  std::string take_assigned_name() {
    const std::size_t start = at_;
    const std::string_view name = leading_name(text_.substr(at_));
    if (name.empty() || name.find('.') != name.npos || !constant_named(name).empty()) return {};
    at_ += name.size();
    skip_space();
    if (take('=')) return std::string(name);
    at_ = start;
    return {};
  }

  Status take_expression(Expression* to) {
    if (++values_ > kMaximumCallValues) {
      return Status::too_large(fmt::format("a call has at most {} values", kMaximumCallValues));
    }
    if (take('[')) return take_items(Kind::kList, ']', to);
    if (take('{')) return take_items(Kind::kDict, '}', to);
    if (take('(')) return take_parenthesized(to);
    const std::string_view name = leading_name(text_.substr(at_));
    if (is_at_quote(name.size())) return take_string(name, to);
    if (name.empty()) return take_number(to);
    at_ += name.size();
    skip_space();
    const std::string_view constant = constant_named(name);
    to->kind = constant.empty() ? Kind::kName : Kind::kScalar;
    to->text = constant.empty() ? name : constant;
    return constant.empty() && take('(') ? take_items(Kind::kCall, ')', to) : Status();
  }

  // (1,) is a tuple, and (1) is 1.
  Status take_parenthesized(Expression* to) {
    ASHLAR_TRY(take_items(Kind::kList, ')', to));
    if (to->items.size() != 1 || ended_with_comma_) return {};
    Expression only = std::move(to->items.front());
    *to = std::move(only);
    return {};
  }

  Status take_items(Kind kind, char close, Expression* to) {
    if (++depth_ > kMaximumCallDepth) {
      return Status::too_large(fmt::format("a call nests at most {} deep", kMaximumCallDepth));
    }
    to->kind = kind;
    bool has_comma = true;
    while (!take(close)) {
      if (!has_comma) return expected(fmt::format("',' or '{}'", close));
      ASHLAR_TRY(take_item(to));
      has_comma = take(',');
    }
    ended_with_comma_ = has_comma;
    --depth_;
    return {};
  }

  Status take_item(Expression* to) {
    std::string keyword = to->kind == Kind::kCall ? take_assigned_name() : std::string();
    if (keyword.empty() && !to->items.empty() && !to->items.back().keyword.empty()) {
      return expected("NAME=VALUE, as the previous argument has a name");
    }
    ASHLAR_TRY(take_expression(&to->items.emplace_back()));
    to->items.back().keyword = std::move(keyword);
    if (to->kind != Kind::kDict) return {};
    return take(':') ? take_expression(&to->items.emplace_back()) : expected("':'");
  }

  Status take_string(std::string_view prefix, Expression* to) {
    if (prefix.size() > 2 || prefix.find_first_not_of("rRbBuU") != prefix.npos) {
      return expected("a string whose prefix is r, b, u or none");
    }
    at_ += prefix.size();
    const std::size_t end = closing_quote(text_, at_);
    if (end == text_.npos) return error("a quote is opened and not closed");
    const std::string_view content = text_.substr(at_ + 1, end - at_ - 1);
    to->kind = Kind::kString;
    if (prefix.find_first_of("rR") != prefix.npos) {
      to->text = content;
    } else {
      auto decoded = decode_call_string(content, prefix.find_first_of("bB") != prefix.npos);
      if (!decoded.ok()) return error(decoded.status().message());
      to->text = std::move(decoded).value();
    }
    at_ = end + 1;
    skip_space();
    return {};
  }

  Status take_number(Expression* to) {
    std::size_t length = 0;
    for (char next = peek();
         is_name_character(next) || next == '.' || next == '+' || next == '-';) {
      next = peek(++length);
    }
    to->text = with_json_number_syntax(std::string(text_.substr(at_, length)));
    if (to->text.empty() || !is_decimal_digit(to->text.back()) || !is_json(to->text)) {
      return expected(length == 0 ? "a value" : "a decimal number");
    }
    at_ += length;
    skip_space();
    return {};
  }

  const std::string_view text_;
  std::size_t at_ = 0;
  int depth_ = 0;
  std::size_t values_ = 0;
  bool ended_with_comma_ = false;  // of the items that were closed last
  CallStatement statement_;
};

}  // namespace

std::string_view leading_name(std::string_view text) {
  std::size_t length = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (!is_name_character(text[at]) || is_decimal_digit(text[at])) break;
    while (at < text.size() && is_name_character(text[at])) ++at;
    length = at;
    if (!text.substr(at).starts_with('.')) break;
  }
  return text.substr(0, length);
}

Result<CallStatement> parse_call(std::string_view text) {
  if (text.size() > kMaximumCallBytes) {
    return Status::too_large(fmt::format("a call has at most {} MiB; 'set KEY @FILE' takes more",
                                         kMaximumCallBytes >> 20));
  }
  return CallParser(text).run();
}

int64_t bracket_balance(std::string_view text) {
  int64_t balance = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char character = text[at];
    if (character == '(' || character == '[' || character == '{') ++balance;
    if (character == ')' || character == ']' || character == '}') --balance;
    if (character == '#') at = std::min(text.find('\n', at), text.size());
    if (character != '"' && character != '\'') continue;
    at = closing_quote(text, at);
    // No further line can mend an open string, so this counts as closing everything.
    if (at == text.npos) return -kMaximumCallDepth - 1;
  }
  return balance;
}

}  // namespace ashlar::tools
