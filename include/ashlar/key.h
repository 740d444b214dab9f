// Keys from parts. Python and Node make the same bytes; docs/guides/KEYS.md has the encoding.
//
//   ashlar::make_key("reading", 7, 1500)           // "reading:@a7:@d1500"
//   db.prefix(ashlar::make_key("reading", 7) + ":")   // the readings of sensor 7, in numeric order
//   auto [kind, sensor, second] = ashlar::split_key<std::string, int, int64_t>(key);
//
// A part is a text, an integer or a time. Integers and times sort by value. No text can forge a
// separator, so a key followed by ':' is the prefix of exactly the keys that have further parts.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "ashlar/arguments.h"
#include "ashlar/result.h"
#include "ashlar/time.h"

#pragma GCC visibility push(default)
namespace ashlar {

// parse_key() uses uint64_t only for what int64_t cannot hold.
using KeyPart = std::variant<std::string, int64_t, uint64_t, Time>;

// make_key() for parts that are known only at run time.
std::string join_key(std::span<const KeyPart> parts);
// split_key() without exceptions.
//   kInvalidArgument  no parts make this key.
Result<std::vector<KeyPart>> parse_key(argument_internal::Text key);

namespace key_internal {

template <typename T>
concept Integer = std::is_integral_v<T> && sizeof(T) <= sizeof(uint64_t) &&
                  !argument_internal::OneOf<T, bool, char, wchar_t, char8_t, char16_t, char32_t>;

template <typename T>
KeyPart to_part(const T& part) {
  if constexpr (Integer<T>) {
    return std::conditional_t<std::is_signed_v<T>, int64_t, uint64_t>{part};
  } else if constexpr (requires { part.is_number_unsigned(); }) {  // a Json
    if (part.is_string()) return part.template get<std::string>();
    if (part.is_number_unsigned()) return part.template get<uint64_t>();
    if (part.is_number_integer()) return part.template get<int64_t>();
    argument_internal::refuse("a part of a key is a text, an integer or a time");
  } else if constexpr (argument_internal::Textual<const T&>) {
    return std::string(argument_internal::Text(part));
  } else if constexpr (std::is_same_v<T, KeyPart>) {
    return part;
  } else if constexpr (std::is_class_v<T> && requires { Time{part}.time_point(); }) {
    return Time{part};
  } else {
    static_assert(false, "a part of a key is a text, an integer or a time");
    return {};
  }
}

template <typename T>
T from_part(std::string_view key, const KeyPart& part) {
  return std::visit(
      [&]<typename Stored>(const Stored& stored) -> T {
        if constexpr (Integer<T> && Integer<Stored>) {
          if (std::in_range<T>(stored)) return static_cast<T>(stored);
        } else if constexpr (std::is_same_v<T, Stored>) {
          return stored;
        }
        argument_internal::refuse("a part of the key '" + std::string(key) +
                                  "' does not fit the type that was asked for");
      },
      part);
}

}  // namespace key_internal

template <typename First, typename... Rest>
std::string make_key(const First& first, const Rest&... rest) {
  return join_key(std::array<KeyPart, 1 + sizeof...(Rest)>{key_internal::to_part(first),
                                                           key_internal::to_part(rest)...});
}

// The inverse of make_key(). It throws an ashlar::Error if no parts make this key.
inline std::vector<KeyPart> split_key(argument_internal::Text key) {
  Result<std::vector<KeyPart>> parts = parse_key(key);
  if (!parts.ok()) argument_internal::refuse(parts.status().message());
  return *std::move(parts);
}
// The parts as std::string, integer types and Time. It also throws if they are more, fewer or
// others.
template <typename First, typename... Rest>
std::tuple<First, Rest...> split_key(argument_internal::Text key) {
  const std::vector<KeyPart> parts = split_key(key);
  if (parts.size() != 1 + sizeof...(Rest)) {
    argument_internal::refuse("the key '" + std::string(key) + "' has " +
                              std::to_string(parts.size()) + " parts");
  }
  auto part = parts.begin();
  return {key_internal::from_part<First>(key, *part),
          key_internal::from_part<Rest>(key, *++part)...};
}

}  // namespace ashlar
#pragma GCC visibility pop
