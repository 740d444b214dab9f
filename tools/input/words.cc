#include "tools/input/words.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/input/backslashes.h"

namespace ashlar::tools {

namespace {

bool is_blank(char character) {
  return character == ' ' || character == '\t';
}

bool looks_like_json(std::string_view word) {
  return !word.empty() && (word[0] == '{' || word[0] == '[' || word[0] == '"');
}

// Takes one line apart, from front to back. Whether JSON is valid need not be asked, which takes
// longer than finding its end.
class Splitter {
 public:
  explicit Splitter(std::string_view line, bool checks_json = true)
      : line_(line), checks_json_(checks_json) {}

  Result<std::vector<std::string>> run() {
    while (skip_blanks()) {
      word_.clear();
      if (line_[at_] == '{' || line_[at_] == '[') {
        ASHLAR_TRY(take_json());
      } else if (!take_word()) {
        is_open_ = true;
        return Status::invalid_argument("a quote is opened and not closed");
      } else {
        ASHLAR_TRY(settle_backslashes());
      }
      words_.push_back(word_);
    }
    return std::move(words_);
  }
  // Whether run() met the end of the line within a word.
  bool is_open() const { return is_open_; }

 private:
  bool skip_blanks() {
    while (at_ < line_.size() && is_blank(line_[at_])) ++at_;
    return at_ < line_.size() && !(words_.empty() && line_[at_] == '#');
  }

  // What is no JSON is refused: taken for text, a slip would replace a document by what is left of
  // it without its quotes.
  Status take_json() {
    const std::size_t length = json_extent(line_.substr(at_));
    is_open_ = length == 0;
    std::size_t end = is_open_ ? line_.size() : at_ + length;
    while (end < line_.size() && !is_blank(line_[end])) ++end;
    word_ = line_.substr(at_, end - at_);
    // Behind as many blanks the columns are those of the line.
    if (const Status json = checks_json_ ? check_json(std::string(at_, ' ') + word_) : Status();
        !json.ok()) {
      return Status::invalid_argument(fmt::format(
          "{}\ntext that begins with {} and is no JSON needs quotes", json.message(), word_[0]));
    }
    at_ = end;
    return {};
  }

  bool take_word() {
    word_.clear();
    typed_.clear();
    while (at_ < line_.size() && !is_blank(line_[at_])) {
      const char character = line_[at_];
      if (character == '\'' || character == '"') {
        ++at_;
        if (!take_quoted(character)) return false;
      } else {
        take_character();
      }
    }
    return true;
  }

  Status settle_backslashes() {
    if (!checks_json_ || typed_ == word_ || unescape(typed_) != word_) return {};
    if (is_windows_path(typed_)) word_ = typed_;
    return check_backslashes(typed_);
  }

  bool take_quoted(char quote) {
    while (at_ < line_.size() && line_[at_] != quote) {
      if (quote == '\'') {
        typed_ += line_[at_];
        word_ += line_[at_++];
      } else {
        take_character();
      }
    }
    return at_++ < line_.size();
  }

  void take_character() {
    const std::string_view rest = line_.substr(at_);
    if (rest[0] == '\\' && rest.size() > 1) {
      if (const std::string byte = unescape(rest.substr(0, 4));
          rest[1] == 'x' && byte.size() == 1) {
        word_ += byte;
        typed_ += rest.substr(0, 4);
        at_ += 4;
        return;
      }
      if (std::string_view("\\\"' ").find(rest[1]) != std::string_view::npos) {
        word_ += rest[1];
        typed_ += rest[1] == '\\' ? rest.substr(0, 2) : rest.substr(1, 1);
        at_ += 2;
        return;
      }
    }
    typed_ += line_[at_];
    word_ += line_[at_++];
  }

  std::string_view line_;
  bool checks_json_;
  std::size_t at_ = 0;
  bool is_open_ = false;
  std::string word_;
  std::string typed_;  // word_ before \xNN and double backslashes are resolved
  std::vector<std::string> words_;
};

}  // namespace

Result<std::vector<std::string>> split_words(std::string_view line) {
  while (!line.empty() && (line.back() == '\n' || line.back() == '\r')) line.remove_suffix(1);
  return Splitter(line).run();
}

std::string_view first_word(std::string_view line) {
  line.remove_prefix(std::min(line.find_first_not_of(" \t\r\n"), line.size()));
  return line.substr(0, line.find_first_of(" \t\r\n;"));
}

bool has_open_word(std::string_view line) {
  Splitter splitter(line, false);
  (void)splitter.run();
  return splitter.is_open();
}

bool is_blank_line(std::string_view line) {
  const std::size_t first = line.find_first_not_of(" \t\r\n");
  return first == std::string_view::npos || line[first] == '#';
}

std::string decode_argument(std::string_view word) {
  return looks_like_json(word) || is_windows_path(word) ? std::string(word) : unescape(word);
}

std::string encode_argument(std::string_view bytes) {
  std::string text = escape_unmistakably(bytes);
  if (looks_like_json(text) && text != bytes) {
    text = fmt::format("\\x{:02x}", text[0]) + text.substr(1);
  }
  return text;
}

std::string quote_word(std::string_view word) {
  if (word.empty()) return "\"\"";
  std::string quoted;
  const std::string escaped = escape_unmistakably(word);
  for (const char character : escaped) {
    if (character == ' ' || character == '"' || character == '\'') quoted += '\\';
    quoted += character;
  }
  if (quoted[0] == '{' || quoted[0] == '[' || quoted[0] == '#') {
    return (quoted[0] == '{' ? "\\x7b" : quoted[0] == '[' ? "\\x5b" : "\\x23") + quoted.substr(1);
  }
  return quoted;
}

}  // namespace ashlar::tools
