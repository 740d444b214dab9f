// Compares and writes back the documents of which a C++ type may hold only a part. Include
// ashlar/ashlar.h, not this header.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <tuple>

#include "ashlar/error.h"
#include "ashlar/json_conversion.h"
#include "ashlar/rewrite.h"

namespace ashlar::document_internal {

using json_internal::text_of;
using json_internal::value_of;

// Whether T is or contains a struct that can be read and written.
template <typename T>
consteval bool may_be_partial() {  // NOLINT(misc-no-recursion)
  using namespace json_internal;
  if constexpr (Custom<T>) {
    return Reads<ReadingTree<T>, T> && Writes<WritingTree<T>, T> && std::move_constructible<T> &&
           !std::is_enum_v<T>;
  } else if constexpr (Map<T>) {
    return may_be_partial<typename T::mapped_type>();
  } else if constexpr (kIs<T, std::optional> || (Range<T> && Growing<T>)) {
    return may_be_partial<typename T::value_type>();
  } else {
    return Plain<T>;
  }
}

// Whether reading a T may give another text than the stored one, as 0.1 does for a float.
template <typename T>
consteval bool may_be_restated() {  // NOLINT(misc-no-recursion)
  using namespace json_internal;
  if constexpr (Custom<T>) {
    return may_be_partial<T>();
  } else if constexpr (Map<T>) {
    return may_be_restated<typename T::key_type>() && may_be_restated<typename T::mapped_type>();
  } else if constexpr (kIs<T, std::optional> || (Range<T> && Growing<T>)) {
    return may_be_restated<typename T::value_type>();
  } else {
    return Plain<T> || std::is_arithmetic_v<T> || std::is_enum_v<T> || TimePoint<T> ||
           OneOf<T, Time, std::string>;
  }
}

// A macro writes an unordered container in any order, so its text cannot be compared.
template <typename T>
bool have_same_parts(const T& a, const T& b) {  // NOLINT(misc-no-recursion)
  using namespace json_internal;
  if constexpr (Unordered<T> && Map<T>) {
    return a.size() == b.size() && std::ranges::all_of(a, [&](const auto& each) {
             return b.contains(each.first) &&
                    have_same_parts(each.second, b.find(each.first)->second);
           });
  } else if constexpr (kIs<T, std::optional>) {
    return a && b ? have_same_parts(*a, *b) : !a && !b;
  } else if constexpr (Unordered<T>) {
    return a.size() == b.size() &&
           std::ranges::all_of(a, [&](const auto& each) { return b.contains(each); });
  } else if constexpr (Range<T>) {
    return std::ranges::equal(a, b, have_same_parts<std::ranges::range_value_t<const T>>);
  } else if constexpr (HasParts<T>) {
    return [first = parts_of(a),
            second = parts_of(b)]<std::size_t... kAt>(std::index_sequence<kAt...>) {
      return (... && have_same_parts(std::get<kAt>(first), std::get<kAt>(second)));
    }(std::make_index_sequence<std::tuple_size_v<decltype(parts_of(a))>>());
  } else if constexpr (Custom<T> && Writes<WritingTree<T>, T>) {
    return text_of(a) == text_of(b);
  } else if constexpr (std::is_scalar_v<T> || Duration<T> || Tree<T> ||
                       OneOf<T, std::string, Time>) {
    return a == b;
  } else {
    return false;
  }
}

// Whether a T that is read from `stored` equals the one whose text is `own`.
template <typename T>
bool is_same_as(std::string_view stored, std::string_view own) {
  using namespace json_internal;
  if constexpr (may_be_partial<T>() || may_be_restated<T>()) {
    try {
      const T found = value_of<T>({}, stored), wanted = value_of<T>({}, own);
      const std::string text = text_of(found);
      return text == own || json_stream::same_document(text, text_of(wanted)) ||
             have_same_parts(found, wanted);
    } catch (const Error&) {
      return false;
    }
  } else {
    return json_stream::same_document(stored, own);
  }
}

// Its address identifies the type.
struct PartialType {
  // What the type makes of a stored document.
  std::string (*as_read)(std::string_view key, std::string_view stored);

  // Returns `after` with the members of `stored` that the type does not know.
  std::string merged(std::string_view stored, std::string_view before,
                     std::string_view after) const {
    const auto read = [this](std::string_view text) {
      return as_read("the changed document", text);
    };
    return or_throw(rewritten_document(stored, before, after, read));
  }
};

template <typename T>
inline constexpr PartialType kPartialType{[](std::string_view key, std::string_view stored) {
  return text_of(value_of<T>(key, stored));
}};

// Null for other types.
template <typename T>
constexpr const PartialType* partial_type_of() {
  if constexpr (json_internal::kIs<T, std::optional>) {
    return partial_type_of<typename T::value_type>();
  } else if constexpr (may_be_partial<T>()) {
    return &kPartialType<T>;
  } else {
    return nullptr;
  }
}

}  // namespace ashlar::document_internal
