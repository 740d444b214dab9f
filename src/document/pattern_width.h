// An estimate of how much work a regular expression can cause for each byte of text.
#pragma once

#include <cstddef>
#include <string_view>

namespace ashlar {

inline constexpr std::size_t kMaximumPatternWidth = 10'000;

// The width of an expression in RE2's syntax: about how many of its positions can be active at
// once, which bounds the steps per byte when RE2's DFA gives up. Each character class counts 1, and
// a counted repetition multiplies. A run of literal characters counts only as often as its first
// character occurs in it, because only there can a second attempt overlap the first.
// Accepts any text; the result is capped far above kMaximumPatternWidth.
std::size_t pattern_width(std::string_view expression);

}  // namespace ashlar
