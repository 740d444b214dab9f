#include "document/pattern_width.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <vector>

namespace ashlar {
namespace {

constexpr std::size_t kWidthCap = 1'000'000'000;

class WidthCounter {
 public:
  explicit WidthCounter(std::string_view expression) : rest_(expression) {}

  std::size_t count() {
    while (!rest_.empty()) take_piece();
    while (!outer_.empty()) close_group();
    return sum_;
  }

 private:
  void take_piece() {
    const char byte = rest_.front();
    rest_.remove_prefix(1);
    if (byte == '{' && take_count()) return;
    if (std::string_view("()|*+?[.^$\\").find(byte) == std::string_view::npos) {
      add_literal(byte);
      return;
    }
    run_start_.reset();
    if (byte == '(') {
      outer_.push_back(sum_);
      sum_ = last_ = 0;
      if (rest_.starts_with('?')) skip_to_any(":>)");
      if (rest_.starts_with(':') || rest_.starts_with('>')) rest_.remove_prefix(1);
    } else if (byte == ')') {
      close_group();
    } else if (byte == '*' || byte == '+' || byte == '?') {
      repeat(1);
    } else if (byte == '\\') {
      take_escape();
    } else if (byte != '|') {
      if (byte == '[') skip_class();
      add(1);
    }
  }

  void add(std::size_t width) {
    last_ = width;
    sum_ = std::min(sum_ + width, kWidthCap);
  }

  void add_literal(char byte) {
    if ((static_cast<unsigned char>(byte) & 0xc0) == 0x80) return;  // within a character
    const char folded = static_cast<char>(byte | 0x20);
    if (!run_start_) run_start_ = folded;
    add(*run_start_ == folded ? 1 : 0);
  }

  void close_group() {
    if (outer_.empty()) return;
    const std::size_t inner = sum_;
    sum_ = outer_.back();
    outer_.pop_back();
    add(inner);
  }

  void repeat(std::size_t times) {
    const std::size_t repeated = std::min(std::max<std::size_t>(last_, 1) * times, kWidthCap);
    add(repeated - last_);
    last_ = repeated;
    run_start_.reset();
  }

  // After a brace: {n}, {n,} or {n,m}. False if the brace is a literal.
  bool take_count() {
    constexpr std::size_t kLargestCount = 1000;  // RE2 refuses more
    const std::size_t end = rest_.find_first_not_of("0123456789,");
    if (end == 0 || end == std::string_view::npos || rest_[end] != '}') return false;
    std::size_t least = 0;
    std::size_t most = 0;
    const char* const start = &rest_.front();
    const char* const stop = start + end;
    const char* const comma = std::from_chars(start, stop, least).ptr;
    if (comma != stop) std::from_chars(comma + 1, stop, most);
    rest_.remove_prefix(end + 1);
    repeat(std::clamp<std::size_t>(std::max(least, most), 1, kLargestCount));
    return true;
  }

  void take_escape() {
    if (rest_.starts_with('Q')) {
      const std::string_view quoted = rest_.substr(1, rest_.find("\\E") - 1);
      for (const char byte : quoted) add_literal(byte);
      rest_.remove_prefix(std::min(rest_.size(), quoted.size() + 3));
      return;
    }
    const bool has_braces =
        rest_.starts_with("p{") || rest_.starts_with("P{") || rest_.starts_with("x{");
    if (has_braces) skip_to_any("}");
    if (!rest_.empty()) rest_.remove_prefix(1);
    add(1);
  }

  // After the opening bracket.
  void skip_class() {
    if (rest_.starts_with('^')) rest_.remove_prefix(1);
    for (bool is_first = true; !rest_.empty(); is_first = false) {
      const bool ends = rest_.front() == ']' && !is_first;
      std::size_t length = rest_.front() == '\\' ? 2 : 1;
      if (rest_.starts_with("[:")) {
        const std::size_t end = rest_.find_first_not_of("^abcdefghijklmnopqrstuvwxyz", 2);
        if (end != std::string_view::npos && rest_.substr(end).starts_with(":]")) length = end + 2;
      }
      rest_.remove_prefix(std::min(length, rest_.size()));
      if (ends) return;
    }
  }

  void skip_to_any(std::string_view bytes) {
    rest_.remove_prefix(std::min(rest_.find_first_of(bytes), rest_.size()));
  }

  std::string_view rest_;
  std::size_t sum_ = 0;             // of the innermost open group
  std::size_t last_ = 0;            // of what a quantifier would repeat
  std::vector<std::size_t> outer_;  // the sums of the groups around it
  std::optional<char> run_start_;   // the first character of the current run of literals
};

}  // namespace

std::size_t pattern_width(std::string_view expression) {
  return WidthCounter(expression).count();
}

}  // namespace ashlar
