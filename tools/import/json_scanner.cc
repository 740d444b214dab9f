#include "tools/import/json_scanner.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "tools/input/input_file.h"

namespace ashlar::tools {
namespace {

// Without a limit, each of many unclosed lines would be scanned to the end of the file.
constexpr std::size_t kDeepestAtLineEnd = 512;

bool is_line_end(char byte) {
  return byte == '\n' || byte == '\r';
}

bool is_json_blank(char byte) {
  return byte == ' ' || byte == '\t' || is_line_end(byte);
}

// Finds the end of an object or array in a text that grows between calls.
class BracketMatcher {
 public:
  enum class State : unsigned char { kOpen, kClosed, kBroken };

  State scan(std::string_view text) {
    while (state_ == State::kOpen && length_ < text.size()) {
      in_string_ ? scan_string(text) : take(text[length_++]);
    }
    return state_;
  }
  // Up to and including the byte that closed or broke it.
  std::size_t length() const { return length_; }

 private:
  void scan_string(std::string_view text) {
    std::size_t at = length_;
    bool is_escaped = is_escaped_;
    while (at < text.size()) {
      const char byte = text[at++];
      if (is_line_end(byte)) state_ = State::kBroken;
      if (is_line_end(byte) || (byte == '"' && !is_escaped)) {
        in_string_ = false;
        break;
      }
      is_escaped = byte == '\\' && !is_escaped;
    }
    length_ = at;
    is_escaped_ = is_escaped;
  }

  void take(char byte) {
    if (byte == '"') {
      in_string_ = true;
    } else if (byte == '{' || byte == '[') {
      if (!expects_value()) state_ = State::kBroken;
      open_ += byte;
    } else if (byte == '}' || byte == ']') {
      open_.pop_back();
      if (open_.empty()) state_ = State::kClosed;
    } else if (is_json_blank(byte)) {
      if (is_line_end(byte) && open_.size() > kDeepestAtLineEnd) state_ = State::kBroken;
      return;
    }
    last_ = byte;
  }

  bool expects_value() const {
    return open_.empty() || (open_.back() == '[' ? last_ == '[' || last_ == ',' : last_ == ':');
  }

  State state_ = State::kOpen;
  std::size_t length_ = 0;
  std::string open_;
  char last_ = 0;  // outside strings, and not blank
  bool in_string_ = false;
  bool is_escaped_ = false;
};

}  // namespace

void TextPosition::advance(std::string_view text) {
  if (text.empty()) return;
  if (text.find('\n') == std::string_view::npos && text.find('\r') == std::string_view::npos) {
    column += text.size();
    after_return = false;
    return;
  }
  for (const char byte : text) {
    if (byte == '\r' || (byte == '\n' && !after_return)) ++line;
    column = is_line_end(byte) ? 1 : column + 1;
    after_return = byte == '\r';
  }
}

Result<bool> JsonScanner::more() {
  if (buffer_.view().size() <= InputFile::kMaximumLineBytes) return buffer_.more();
  return Status::too_large(
      fmt::format("{}, line {}, an object of more than 3 GiB", input_.name(), position_.line));
}

template <typename Predicate>
Result<std::size_t> JsonScanner::find(std::size_t from, Predicate matches) {
  for (bool has_more = true; has_more;) {
    for (const std::string_view text = buffer_.view(); from < text.size(); ++from) {
      if (matches(text[from])) return from;
    }
    ASHLAR_TRY_ASSIGN(has_more, more());
  }
  return from;
}

Result<bool> JsonScanner::next(JsonRecord* record) {
  if (is_lost_) {
    return input_.error_at(position_.line,
                           "the rest of the array cannot be read; correct it first");
  }
  ASHLAR_TRY(skip_broken_record());
  while (true) {
    ASHLAR_TRY(skip_blanks());
    *record = {.start = position_, .text = {}, .problem = {}};
    if (buffer_.view().empty()) {
      record->problem = "the file ends before the ] of its array; is it cut short?";
      return std::exchange(in_array_, false);
    }
    const char first = buffer_.view()[0];
    if (in_array_ && (first == ',' || first == ']')) {
      if (take_punctuation(first, record)) return true;
    } else if (!in_array_ && first == '[' && allows_array_) {
      in_array_ = true;
      after_ = After::kOpening;
      consume(1);
    } else if (in_array_ && first == '{' && after_ == After::kElement) {
      after_ = After::kProblem;
      record->problem = "a comma is missing before this element; add it";
      return true;
    } else {
      const bool is_container = first == '{' || (first == '[' && in_array_);
      ASHLAR_TRY(is_container ? take_container(record) : take_stray(record));
      return true;
    }
  }
}

// Byte order marks count as blanks, as joined files have them in the middle.
Status JsonScanner::skip_blanks() {
  while (true) {
    ASHLAR_TRY(buffer_.fill(1));
    if (buffer_.view().starts_with(kUtf8Mark[0])) ASHLAR_TRY(buffer_.fill(kUtf8Mark.size()));
    const std::string_view text = buffer_.view();
    if (text.starts_with(kUtf8Mark)) {
      buffer_.consume(kUtf8Mark.size());
      continue;
    }
    const std::string_view blanks(text.begin(), std::ranges::find_if_not(text, is_json_blank));
    if (blanks.empty()) return {};
    const bool starts_line = starts_line_ || std::ranges::any_of(blanks, is_line_end);
    consume(blanks.size());
    starts_line_ = starts_line;
  }
}

Status JsonScanner::skip_broken_record() {
  for (const uint64_t column = std::exchange(broken_column_, 0); column > 0;) {
    ASHLAR_TRY(skip_blanks());
    const std::string_view text = buffer_.view();
    if (text.empty() || (text[0] == '{' && position_.column <= column)) break;
    if (text[0] == ']' && position_.column < column) break;
    ASHLAR_TRY_ASSIGN(const std::size_t length, find(0, is_line_end));
    consume(length);
  }
  return {};
}

bool JsonScanner::take_punctuation(char sign, JsonRecord* record) {
  if (sign == ']' && after_ == After::kComma) {
    record->start = comma_;
    record->problem = "a trailing comma, which JSON does not allow; remove it";
  } else if (sign == ',' && (after_ == After::kComma || after_ == After::kOpening)) {
    record->problem = "a comma without an element before it; remove it";
  }
  in_array_ = sign == ',';
  after_ = After::kComma;
  comma_ = position_;
  consume(1);
  return !record->problem.empty();
}

Status JsonScanner::take_container(JsonRecord* record) {
  allows_array_ = in_array_;
  BracketMatcher matcher;
  for (bool has_more = true;
       has_more && matcher.scan(buffer_.view()) == BracketMatcher::State::kOpen;) {
    ASHLAR_TRY_ASSIGN(has_more, more());
  }
  std::size_t length = matcher.length();
  if (matcher.scan({}) != BracketMatcher::State::kClosed) return take_broken(length, record);
  if (!in_array_) {
    // Anything but another object after it makes the whole line bad.
    ASHLAR_TRY_ASSIGN(const std::size_t next,
                      find(length, [](char byte) { return byte != ' ' && byte != '\t'; }));
    const std::string_view rest = buffer_.view().substr(next);
    if (!rest.empty() && !is_line_end(rest[0]) && rest[0] != '{' && rest[0] != kUtf8Mark[0]) {
      ASHLAR_TRY_ASSIGN(length, find(next, is_line_end));
    }
  }
  take(length, record);
  after_ = After::kElement;
  return {};
}

// The record gets enough text to show the fault, but only its first line is consumed.
Status JsonScanner::take_broken(std::size_t length, JsonRecord* record) {
  after_ = After::kProblem;
  is_lost_ = in_array_ && !starts_line_;
  if (is_lost_) {
    record->text = buffer_.view().substr(0, length);
    return {};
  }
  ASHLAR_TRY_ASSIGN(const std::size_t line_bytes, find(0, is_line_end));
  const std::string_view text = buffer_.view().substr(0, std::max(length, line_bytes));
  const std::size_t next = text.find_first_not_of(" \t\r\n", line_bytes);
  const bool is_one_line = next == std::string_view::npos || text[next] == '{';
  record->text = is_one_line ? text.substr(0, line_bytes) : text;
  const bool is_indented = text.find_first_not_of(" \t", 1) >= line_bytes;
  if (is_indented && !is_one_line) broken_column_ = position_.column;
  consume(line_bytes);
  return {};
}

// An element that is not a container, or else the rest of the line.
Status JsonScanner::take_stray(JsonRecord* record) {
  const bool is_element = in_array_ && buffer_.view()[0] != '/' && buffer_.view()[0] != '#';
  const auto is_end = [is_element, in_string = false, is_escaped = false](char byte) mutable {
    if (byte == '"' && !is_escaped) in_string = !in_string;
    is_escaped = byte == '\\' && !is_escaped;
    return is_line_end(byte) || (is_element && !in_string && (byte == ',' || byte == ']'));
  };
  ASHLAR_TRY_ASSIGN(const std::size_t length, find(0, is_end));
  take(length, record);
  after_ = After::kProblem;
  return {};
}

void JsonScanner::take(std::size_t length, JsonRecord* record) {
  record->text = buffer_.view().substr(0, length);
  consume(length);
}

void JsonScanner::consume(std::size_t length) {
  position_.advance(buffer_.view().substr(0, length));
  buffer_.consume(length);
  starts_line_ = false;
}

}  // namespace ashlar::tools
