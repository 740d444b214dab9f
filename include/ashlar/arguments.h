// The parameter types of the public calls. Each takes what the plain type would, and catches the
// mistakes that the plain type lets through. Programs do not name them.
//
// They are types rather than further overloads, so that &Database::set names one function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "ashlar/compiler.h"

#pragma GCC visibility push(default)
namespace ashlar {
class Condition;
}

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

// A class that converts to `Target`. A conversion cannot be followed by another one implicitly.
template <typename T, typename Target>
concept ClassFor = std::is_class_v<std::remove_cvref_t<T>> && std::is_convertible_v<T, Target>;

// NOLINTBEGIN(google-explicit-constructor, bugprone-forwarding-reference-overload)

// A std::string_view, or a std::filesystem::path. It refers to its argument.
class Text : public std::string_view {
 public:
  constexpr Text() = default;
  constexpr Text(const char* text) : std::string_view(not_null(text)) {}
  template <ClassFor<std::string_view> T>
  constexpr Text(T&& text) : std::string_view(implicitly(std::forward<T>(text))) {}
  template <FilesystemPath T>
  Text(const T& path) : std::string_view(path.native()) {}
  Text(std::nullptr_t) = delete;  // 0 is not text: write "0", or use ashlar/ashlar.h

 private:
  static constexpr std::string_view implicitly(std::string_view text) { return text; }
  static constexpr const char* not_null(const char* text) {
    if (text == nullptr) refuse("a null pointer is not text");
    return text;
  }
};

// A Text, or a filter from ashlar/condition.h. It refers to its argument.
struct FilterText : Text {
  using Text::Text;
  constexpr FilterText(Text text) : Text(text) {}
  constexpr explicit FilterText(const Condition& given) : condition(&given) {}

  const Condition* condition = nullptr;
};

// A Text, or std::nullopt.
class OptionalText : public std::optional<std::string_view> {
 public:
  constexpr OptionalText() = default;
  template <typename T>
    requires std::is_convertible_v<T, std::optional<std::string_view>> && (!Textual<T>) &&
             (!OneOf<T, std::nullptr_t, OptionalText>)
  constexpr OptionalText(T&& text) : optional(std::forward<T>(text)) {}
  constexpr OptionalText(const char* text) : optional(Text(text)) {}
  template <ClassFor<std::string_view> T>
  constexpr OptionalText(T&& text) : optional(Text(std::forward<T>(text))) {}
  constexpr OptionalText(Text text) : optional(text) {}
  OptionalText(std::nullptr_t) = delete;  // write std::nullopt for an absent key
};

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"  // the reason of a deleted function

// A bool.
class Flag {
 public:
  constexpr Flag(bool is_set = false) : is_set_(is_set) {}
  template <typename T>
    requires std::is_scalar_v<T> && std::is_convertible_v<T, bool>
  Flag(T is_set) = delete ("write true or false: this is reverse or upsert, not a limit or a TTL");
  template <ClassFor<bool> T>
  constexpr Flag(T&& is_set) : is_set_(std::forward<T>(is_set)) {}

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
  Integer(T value) = delete ("write an integer: a counter has no fraction");
  template <ClassFor<int64_t> T>
  constexpr Integer(T&& value) : value_(whole(std::forward<T>(value))) {}

  constexpr operator int64_t() const { return value_; }

 private:
  template <typename T>
  static constexpr int64_t whole(T&& value) {
    if constexpr (requires { value.is_number_unsigned(); }) {  // a Json, which would be cast
      constexpr double kLimit = 0x1p63;
      const double rough = value.is_number() ? value.template get<double>() : kLimit;
      const bool fits = value.is_number_unsigned()
                            ? value.template get<uint64_t>() <= INT64_MAX
                            : value.is_number_integer() || (rough >= -kLimit && rough < kLimit &&
                                                            value == static_cast<int64_t>(rough));
      if (!fits) refuse("the amount must be an integer of 64 bits");
    }
    return std::forward<T>(value);
  }

  int64_t value_;
};

#pragma GCC diagnostic pop

template <typename T>
concept OtherKeyRange = !std::is_convertible_v<T, const std::vector<std::string_view>&> &&
                        requires(T& keys) { std::string_view(*std::ranges::begin(keys)); };

// A std::vector<std::string_view>, or any other range of texts. It refers to its argument.
class Keys {
 public:
  Keys() = default;
  Keys(const std::vector<std::string_view>& keys) : given_(&keys) {}
  Keys(std::initializer_list<Text> keys) : views_(keys.begin(), keys.end()) {}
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
#pragma GCC visibility pop
