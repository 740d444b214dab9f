// The parameter types of the public calls. Each takes what the plain type would, and catches the
// mistakes that the plain type lets through. Programs do not name them.
//
// They are types rather than further overloads, so that &Database::set names one function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "ashlar/compiler.h"

namespace ashlar::argument_internal {

// Throws an ashlar::Error with kInvalidArgument. This header must compile without exceptions.
[[noreturn]] void refuse(std::string_view problem);

template <typename T, typename... Kinds>
concept OneOf = (std::is_same_v<std::remove_cvref_t<T>, Kinds> || ...);

template <typename T>
concept Textual = std::is_convertible_v<T, std::string_view> && !OneOf<T, std::nullptr_t>;

template <typename T>
concept FilesystemPath = requires(const T& path) {
  path.root_name();
  std::string_view(path.native());
};

template <typename T>
concept Literal = std::is_bounded_array_v<std::remove_reference_t<T>> &&
                  std::is_const_v<std::remove_reference_t<T>>;

// What std::string_view would take for a null pointer.
template <typename T>
concept Null = std::is_integral_v<T> || std::is_null_pointer_v<T>;

// The 3 of {"a\0b", 3}. The 30 of {"age", 30} does not compile.
template <std::size_t kArraySize>
struct LiteralLength {
  template <OneOf<int> Int>  // NOLINTNEXTLINE(google-explicit-constructor)
  consteval LiteralLength(Int length) : value(static_cast<std::size_t>(length)) {
    if (value > kArraySize) refuse("{name, value} is not text; ashlar/ashlar.h stores documents");
  }
  std::size_t value;
};

// A std::string_view, or a std::filesystem::path. It refers to its argument.
// NOLINTBEGIN(google-explicit-constructor, bugprone-forwarding-reference-overload)
class Text : public std::string_view {
 public:
  constexpr Text() = default;
  template <Textual T>
  constexpr Text(T&& text) : std::string_view(not_null(std::forward<T>(text))) {}
  template <FilesystemPath T>
  Text(const T& path) : std::string_view(path.native()) {}
  Text(std::nullptr_t) = delete;  // 0 is not text: write "0", or use ashlar/ashlar.h

  // {data, size} and {begin, end}
  template <typename Begin, typename End>
    requires std::is_constructible_v<std::string_view, Begin&, const End&> &&
             (!std::is_array_v<End>) && (!OneOf<End, bool, char>) &&
             (!Literal<Begin> || !OneOf<End, int>)
  constexpr Text(Begin&& begin, const End& end) : std::string_view(between(begin, end)) {}
  constexpr Text(std::nullptr_t, std::size_t) {}
  template <std::size_t kSize>
  constexpr Text(const char (&literal)[kSize], std::type_identity_t<LiteralLength<kSize>> length)
      : std::string_view(literal, length.value) {}
  template <typename Name, std::size_t kSize>
  Text(Name&&, const char (&)[kSize]) = delete;  // {name, value} is not text: see ashlar/ashlar.h

 private:
  template <typename T>
  static constexpr std::string_view not_null(T&& text) {
    if constexpr (std::is_pointer_v<std::remove_reference_t<T>>) {
      if (text == nullptr) refuse("a null pointer is not text");
    }
    return std::forward<T>(text);
  }

  template <typename Begin, typename End>
  static constexpr std::string_view between(Begin& begin, const End& end) {
    std::size_t size = 0;
    if constexpr (std::is_convertible_v<End, std::size_t>) {
      size = static_cast<std::size_t>(end);
    } else {
      size = std::string_view(begin, end).size();
    }
    // An array of one character may be the start of a longer record.
    if (std::extent_v<Begin> > 1 && size > std::extent_v<Begin>)
      refuse("{name, value} is not text; ashlar/ashlar.h stores documents");
    if constexpr (std::is_convertible_v<Begin&, const char*>) {
      return {static_cast<const char*>(begin), size};
    } else {
      return {std::to_address(begin), size};
    }
  }
};

// A Text, or std::nullopt.
class OptionalText : public std::optional<std::string_view> {
 public:
  constexpr OptionalText() = default;
  template <typename T>
    requires std::is_convertible_v<T, std::optional<std::string_view>> && (!Textual<T>) &&
             (!OneOf<T, std::nullptr_t, OptionalText>)
  constexpr OptionalText(T&& text) : optional(std::forward<T>(text)) {}
  template <Textual T>
  constexpr OptionalText(T&& text) : optional(Text(std::forward<T>(text))) {}
  constexpr OptionalText(Text text) : optional(text) {}
  OptionalText(std::nullptr_t) = delete;  // write std::nullopt for an absent key
};

// A bool.
class Flag {
 public:
  constexpr Flag(bool is_set = false) : is_set_(is_set) {}
  template <typename T>
    requires std::is_scalar_v<T> && std::is_convertible_v<T, bool>
  ASHLAR_USAGE_WARNING("this argument is a bool, such as reverse or upsert, not a limit or a TTL")
  constexpr Flag(T is_set) : is_set_(static_cast<bool>(is_set)) {}
  template <typename T>
    requires std::is_class_v<T> && std::is_convertible_v<const T&, bool>
  constexpr Flag(const T& is_set) : is_set_(is_set) {}

  constexpr operator bool() const { return is_set_; }

 private:
  bool is_set_;
};

// An int64_t.
class Integer {
 public:
  constexpr Integer(int64_t value = 0) : value_(value) {}
  template <typename T>
    requires std::is_floating_point_v<T>
  ASHLAR_USAGE_WARNING("this argument is an integer, and loses its fraction")
  constexpr Integer(T value) : value_(static_cast<int64_t>(value)) {}
  template <typename T>
    requires std::is_class_v<T> && std::is_convertible_v<const T&, int64_t>
  constexpr Integer(const T& value) : value_(value) {}

  constexpr operator int64_t() const { return value_; }

 private:
  int64_t value_;
};

template <typename T>
concept OtherKeyRange = !std::is_convertible_v<T, const std::vector<std::string_view>&> &&
                        requires(T& keys) { std::string_view(*std::ranges::begin(keys)); };

// A std::vector<std::string_view>, or any other range of texts. It refers to its argument.
class Keys {
 public:
  Keys() = default;
  Keys(const std::vector<std::string_view>& keys) : given_(&keys) {}
  Keys(std::initializer_list<Text> keys) : views_(keys.begin(), keys.end()) {}
  template <typename Iterator>
    requires(!Textual<Iterator>)
  Keys(Iterator begin, Iterator end) : views_(begin, end) {}
  template <OtherKeyRange Range>
  Keys(Range&& keys) {
    using Iterator = decltype(std::ranges::begin(keys));
    if constexpr (std::forward_iterator<Iterator> &&
                  std::is_lvalue_reference_v<std::iter_reference_t<Iterator>>) {
      for (const auto& key : keys) views_.push_back(Text(key));
    } else {
      for (const auto& key : keys) copies_.emplace_back(Text(key));
      views_.assign(copies_.begin(), copies_.end());
    }
  }
  Keys(const Keys&) = delete;
  Keys& operator=(const Keys&) = delete;

  const std::vector<std::string_view>& views() const { return given_ ? *given_ : views_; }

 private:
  const std::vector<std::string_view>* given_ = nullptr;
  std::vector<std::string> copies_;  // of the keys of a range that does not keep them
  std::vector<std::string_view> views_;
};
// NOLINTEND(google-explicit-constructor, bugprone-forwarding-reference-overload)

}  // namespace ashlar::argument_internal
