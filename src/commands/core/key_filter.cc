#include "commands/core/key_filter.h"

#include <algorithm>

#include "base/job_keys.h"
#include "base/key_prefix.h"
#include "base/limits.h"
#include "commands/core/arguments.h"

namespace ashlar::redis {

StoredRange names_matching(std::string_view pattern) {
  std::string prefix;
  for (std::size_t i = 0; i < pattern.size(); ++i) {
    const char next = pattern[i];
    if (next == '*' || next == '?' || next == '[' || prefix.size() > kMaximumKeyBytes) {
      return {prefix, end_of_prefix(prefix)};
    }
    prefix += next == '\\' && i + 1 < pattern.size() ? pattern[++i] : next;
  }
  return {prefix, prefix + '\0'};
}

KeyFilter::KeyFilter(std::vector<std::string> patterns) : patterns_(std::move(patterns)) {
  if (shows_prefix("")) patterns_.reset();
}

bool KeyFilter::shows(std::string_view name) const {
  return !patterns_ || std::ranges::any_of(*patterns_, [&](const std::string& pattern) {
    return matches_pattern(pattern, name);
  });
}

bool KeyFilter::shows_prefix(std::string_view prefix) const {
  return !patterns_ || std::ranges::any_of(*patterns_, [&](const std::string& pattern) {
    return matches_all_with_prefix(pattern, prefix);
  });
}

std::vector<StoredRange> KeyFilter::ranges(const StoredRange& within) const {
  if (!patterns_) return {within};
  std::vector<StoredRange> parts;
  for (const std::string& pattern : *patterns_) parts.push_back(names_matching(pattern));
  std::ranges::sort(parts, {}, &StoredRange::from);
  std::vector<StoredRange> ranges;
  std::string next = within.from;
  for (StoredRange& part : parts) {
    part.from = std::max(part.from, next);
    if (!within.to.empty() && (part.to.empty() || within.to < part.to)) part.to = within.to;
    if (!part.to.empty() && part.to <= part.from) continue;
    next = part.to;
    if (!has_only_job_keys(part.from, part.to) || has_only_job_keys(within.from, within.to))
      ranges.push_back(std::move(part));
    if (next.empty()) break;
  }
  return ranges;
}

// A user's patterns have no white space. Each gets a mark, since one may be empty.
std::string KeyFilter::encode() const {
  std::string text;
  for (const std::string& pattern : patterns_.value_or(std::vector<std::string>{"*"})) {
    text += "~" + pattern + " ";
  }
  return text;
}

KeyFilter KeyFilter::decode(std::string_view bytes) {
  std::vector<std::string> patterns;
  for (const std::string_view word : split_words(bytes)) patterns.emplace_back(word.substr(1));
  return KeyFilter(std::move(patterns));
}

}  // namespace ashlar::redis
