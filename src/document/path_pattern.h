// The patterns of match() and search(): I-Regexps (RFC 9485), run by RE2.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace re2 {
class RE2;
}

namespace ashlar {

// The same pattern as RE2 spells it; nullopt if it is no I-Regexp. Takes linear time.
//
// Outside of brackets ^ and $ stand for the start and the end of the text, as in the mappings of
// RFC 9485, section 5, and as everybody expects; its grammar lists them among the plain characters.
std::optional<std::string> translate_iregexp(std::string_view pattern);

// Threads: any number at once.
class PathPattern {
 public:
  // Null if the text is no I-Regexp, or one that RE2 does not take: one that repeats more than 1000
  // times, that would need more than 8 MiB, or that has \p{Cn}. Also null if it is wider than
  // kMaximumPatternWidth.
  static std::shared_ptr<const PathPattern> compile(std::string_view iregexp);
  // The same for RE2's own syntax, with at most 4 KiB of text and kRe2MemoryBytes.
  static std::shared_ptr<const PathPattern> compile_re2(std::string_view expression);
  static constexpr std::size_t kRe2MemoryBytes = std::size_t{1} << 20;
  ~PathPattern();

  // See document/pattern_width.h.
  std::size_t width() const { return width_; }
  std::size_t instructions() const;

  bool matches(std::string_view text) const;  // all of it
  bool is_in(std::string_view text) const;    // some of it

 private:
  PathPattern(std::unique_ptr<const re2::RE2> expression, std::size_t width);
  static std::shared_ptr<const PathPattern> compile(const std::string& expression,
                                                    std::size_t memory_bytes);

  std::unique_ptr<const re2::RE2> expression_;
  std::size_t width_;
};

}  // namespace ashlar
