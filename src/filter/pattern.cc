#include "filter/pattern.h"

#include <re2/re2.h>

#include <cctype>
#include <utility>

#include "base/immediate.h"
#include "base/try.h"
#include "document/pattern_width.h"
#include "document/utf8.h"

namespace ashlar {
namespace {

constexpr std::string_view kFlags = "ims";
// What says how often the character before it comes, and what else is no literal.
constexpr std::string_view kQuantifiers = "*?{+";
constexpr std::string_view kSpecial = ".[]()^$";

thread_local PatternBudget* current_budget = nullptr;

Result<std::string> sorted_flags(std::string_view flags) {
  for (const char flag : flags) {
    if (kFlags.find(flag) == std::string_view::npos) {
      return Status::invalid_argument("unknown flag '" + std::string(1, flag) +
                                      "' of a regular expression; there are i, m and s");
    }
  }
  std::string sorted;
  for (const char flag : kFlags) {
    if (flags.find(flag) != std::string_view::npos) sorted.push_back(flag);
  }
  return sorted;
}

bool is_punctuation(char character) {
  const auto byte = static_cast<unsigned char>(character);
  return byte < 0x80 && std::ispunct(byte) != 0;
}

// All bytes of it, in UTF-8.
void remove_last_character(std::string* text) {
  while (!text->empty()) {
    const auto byte = static_cast<unsigned char>(text->back());
    text->pop_back();
    if ((byte & 0xc0) != 0x80) return;
  }
}

re2::StringPiece piece(std::string_view text) {
  return {text.data(), text.size()};
}

}  // namespace

PatternBudget::PatternBudget() : outer_(std::exchange(current_budget, this)) {}

PatternBudget::~PatternBudget() {
  current_budget = outer_;
}

Status PatternBudget::admit(std::string_view source, std::size_t width) {
  if (source.size() > kMaximumSourceBytes) {
    status_ = Status::too_large("filter: a regular expression is longer than 64 KiB");
  } else if (width > kMaximumPatternWidth) {
    status_ = Status::too_large("filter: a regular expression has " + std::to_string(width) +
                                " positions with its repetitions written out; the limit is " +
                                std::to_string(kMaximumPatternWidth));
  } else if (status_.ok()) {
    status_ = immediate::check_wait();  // a short expression may take milliseconds to compile
  }
  return charge(source.size());
}

Status PatternBudget::charge(std::size_t size) {
  used_ += size;
  if (status_.ok() && used_ > kMaximumTotalSize) {
    status_ = Status::too_large("filter: its regular expressions exceed the limit of " +
                                std::to_string(kMaximumTotalSize) +
                                " bytes and compiled instructions in total");
  }
  return status_;
}

Pattern::Pattern(std::string source, std::string flags, std::size_t width,
                 std::unique_ptr<const re2::RE2> compiled)
    : source_(std::move(source)),
      flags_(std::move(flags)),
      width_(width),
      compiled_(std::move(compiled)) {}
Pattern::~Pattern() = default;

Result<std::shared_ptr<const Pattern>> Pattern::compile(std::string_view source,
                                                        std::string_view flags) {
  auto sorted = sorted_flags(flags);
  if (!sorted.ok()) return sorted.status();
  if (!is_utf8(source)) return Status::invalid_argument("no regular expression: not UTF-8");
  const std::size_t width = pattern_width(source);
  if (current_budget != nullptr) ASHLAR_TRY(current_budget->admit(source, width));
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_max_mem(kMaximumBytes);
  const std::string prefix = sorted->empty() ? "" : "(?" + *sorted + ")";
  auto compiled = std::make_unique<const re2::RE2>(prefix + std::string(source), options);
  if (!compiled->ok()) {
    return Status::invalid_argument("no regular expression: " + compiled->error());
  }
  if (current_budget != nullptr) {
    ASHLAR_TRY(current_budget->charge(static_cast<std::size_t>(compiled->ProgramSize())));
  }
  return std::shared_ptr<const Pattern>(
      new Pattern(std::string(source), std::move(*sorted), width, std::move(compiled)));
}

Result<std::shared_ptr<const Pattern>> Pattern::compile_prefix(std::string_view prefix) {
  return compile("^" + re2::RE2::QuoteMeta(piece(prefix)), "");
}

bool Pattern::is_found_in(std::string_view text) const {
  return re2::RE2::PartialMatch(piece(text), *compiled_);
}

// An alternative anywhere, even within a group, ends the search: it might not begin as the rest
// does.
std::string Pattern::literal_prefix() const {
  std::string prefix;
  if (!source_.starts_with('^') || flags_.find_first_of("im") != std::string::npos ||
      source_.find('|') != std::string::npos) {
    return prefix;
  }
  for (std::size_t at = 1; at < source_.size(); ++at) {
    // A quotation, or a group that sets flags, may be nothing, with a quantifier behind it.
    const std::string_view next_two = std::string_view(source_).substr(at, 2);
    if (kQuantifiers.find(source_[at]) != std::string_view::npos || next_two == "\\Q" ||
        next_two == "(?") {
      remove_last_character(&prefix);
      return prefix;
    }
    if (source_[at] == '\\') {
      const bool is_literal = at + 1 < source_.size() && is_punctuation(source_[at + 1]);
      if (!is_literal) return prefix;
      ++at;
    } else if (kSpecial.find(source_[at]) != std::string_view::npos) {
      return prefix;
    }
    prefix.push_back(source_[at]);
  }
  return prefix;
}

}  // namespace ashlar
