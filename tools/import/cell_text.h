// Small steps for reading the text of a cell or of a column's name.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "base/ascii.h"

namespace ashlar::tools {

inline bool is_digit_byte(char byte) {
  return byte >= '0' && byte <= '9';
}

inline bool is_digits(std::string_view text) {
  return std::ranges::all_of(text, is_digit_byte);
}

// `list` has a space before and after each of its words.
inline bool is_listed(std::string_view word, std::string_view list) {
  return !word.empty() && list.contains(" " + std::string(word) + " ");
}

// Whether `list` has a word of a name such as next_page or totalCount, or with `only_last` its
// last.
inline bool has_listed_word(std::string_view name, std::string_view list, bool only_last = false) {
  bool found = false;
  std::string word;
  for (std::size_t at = 0; at <= name.size(); ++at) {
    const char byte = at < name.size() ? name[at] : ' ';
    const bool is_upper = to_lower(byte) != byte;
    const bool is_letter = is_upper || to_upper(byte) != byte || (byte & 0x80) != 0;
    if (!word.empty() && (!is_letter || (is_upper && to_upper(name[at - 1]) != name[at - 1]))) {
      found = is_listed(word, list) || (found && !only_last);
      word.clear();
    }
    if (is_letter) word += to_lower(byte);
  }
  return found;
}

inline std::string_view take_front(std::string_view* rest, std::size_t length) {
  const std::string_view front = rest->substr(0, length);
  rest->remove_prefix(length);
  return front;
}

inline std::size_t count_digits(std::string_view text) {
  std::size_t count = 0;
  while (count < text.size() && text[count] >= '0' && text[count] <= '9') ++count;
  return count;
}

inline std::string_view take_digits(std::string_view* rest) {
  return take_front(rest, count_digits(*rest));
}

inline bool take_prefix(std::string_view* rest, std::string_view prefix) {
  if (!rest->starts_with(prefix)) return false;
  rest->remove_prefix(prefix.size());
  return true;
}

inline bool take_suffix(std::string_view* rest, std::string_view suffix) {
  if (!rest->ends_with(suffix)) return false;
  rest->remove_suffix(suffix.size());
  return true;
}

// Drops the spaces around `text`, also those that do not break.
inline std::string_view trim_blanks(std::string_view text) {
  for (const std::string_view blank : {" ", "\u00a0", "\u202f"}) {
    while (take_prefix(&text, blank) || take_suffix(&text, blank)) {
    }
  }
  return text;
}

}  // namespace ashlar::tools
