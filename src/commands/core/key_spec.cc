#include "commands/core/key_spec.h"

#include <algorithm>

#include "base/limits.h"
#include "resp/numbers.h"

namespace ashlar::redis {

KeyPositions KeySpec::positions(Arguments arguments) const {
  const int64_t size = std::ssize(arguments);
  const auto between = [&](int64_t from, int64_t to) {
    return KeyPositions{static_cast<std::size_t>(from),
                        static_cast<std::size_t>(std::clamp<int64_t>(to + 1, 0, size)),
                        static_cast<std::size_t>(step)};
  };
  switch (search) {
    case Search::kRange:
      return between(first, last < 0 ? size + last : last);
    case Search::kCounted: {
      const int64_t count = first < size ? parse_integer(arguments[first]).value_or(0) : 0;
      return count < size - first ? between(first + 1, first + count) : KeyPositions();
    }
    case Search::kKeyword:
      for (int64_t at = find_position != nullptr ? static_cast<int64_t>(find_position(arguments))
                                                 : first;
           at < size; ++at) {
        if (is_word(arguments[at], keyword)) return between(at + 1, at + (size - at - 1) / 2);
      }
      break;
    case Search::kOption:
      if (const std::size_t at = find_position(arguments); at != 0) return {at, at + 1};
      break;
    case Search::kNone:
    case Search::kPrefix:
      break;
  }
  return {};
}

KeySpecs key_range(int first, int last, KeyFlags flags, int step) {
  return {KeySpec{KeySpec::Search::kRange, KeySpec::Resource::kKey, flags, first, last, step}};
}

KeySpecs key_at(int position, KeyFlags flags, KeySpec::FindFlags narrow) {
  KeySpecs specs = key_range(position, position, flags);
  specs[0].find_flags = narrow;
  return specs;
}

KeySpecs keys_counted_at(int position, KeyFlags flags) {
  return {KeySpec{KeySpec::Search::kCounted, KeySpec::Resource::kKey, flags, position}};
}

KeySpecs keys_after(std::string_view keyword, int first, KeyFlags flags) {
  KeySpec spec{KeySpec::Search::kKeyword, KeySpec::Resource::kKey, flags, first};
  spec.keyword = keyword;
  return {spec};
}

KeySpecs key_in_option(KeySpec::FindPosition find, KeyFlags flags) {
  KeySpec spec{KeySpec::Search::kOption, KeySpec::Resource::kKey, flags};
  spec.find_position = find;
  return {spec};
}

KeySpecs all_keys(KeyFlags flags) {
  return keys_with_prefix([](Arguments) { return std::optional(std::string()); }, flags);
}

KeySpecs keys_with_prefix(KeySpec::FindPrefix find, KeyFlags flags) {
  KeySpec spec{KeySpec::Search::kPrefix, KeySpec::Resource::kKey, flags};
  spec.find_prefix = find;
  return {spec};
}

std::optional<std::string> first_argument(Arguments arguments) {
  if (arguments.size() < 2) return std::nullopt;
  return std::string(arguments[1].substr(0, kMaximumKeyBytes));
}

KeySpecs channel_range(int first, int last, KeyFlags flags, KeySpec::Resource resource) {
  return {KeySpec{KeySpec::Search::kRange, resource, flags, first, last}};
}

}  // namespace ashlar::redis
