// Sorts C++ types by the JSON form that they get. Include ashlar/ashlar.h, not this header.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "ashlar/time.h"

namespace ashlar {

// Keeps the order of an object's members.
using Json = nlohmann::ordered_json;

namespace json_internal {

using argument_internal::OneOf;

template <typename T, template <typename...> class Template>
inline constexpr bool kIs = false;
template <template <typename...> class Template, typename... Arguments>
inline constexpr bool kIs<Template<Arguments...>, Template> = true;

template <typename T>
concept Tree = requires { typename T::json_sax_t; };
template <typename T>
concept Nullable = kIs<T, std::optional> || kIs<T, std::unique_ptr> || kIs<T, std::shared_ptr>;
template <typename T>
concept Null = OneOf<T, std::nullptr_t, std::nullopt_t, std::monostate>;
template <typename T>
concept String = argument_internal::Textual<const T&> && !Tree<T>;
template <typename T>
concept TimePoint = kIs<T, std::chrono::time_point> &&
                    std::is_same_v<typename T::clock, std::chrono::system_clock> &&
                    std::is_integral_v<typename T::rep>;
template <typename T>
concept Duration = kIs<T, std::chrono::duration>;
// A path is a range of paths.
template <typename T>
concept Range = !String<T> && !Nullable<T> && std::ranges::input_range<const T> &&
                !std::is_same_v<std::ranges::range_value_t<const T>, T>;
template <typename T>
concept Bytes = Range<T> && std::ranges::contiguous_range<const T> &&
                std::is_same_v<std::ranges::range_value_t<const T>, std::byte>;
template <typename T>
concept Map = Range<T> && requires { typename T::mapped_type; };
// A map with other keys, or with several values for one key, is an array of pairs.
template <typename T>
concept ObjectMap = Map<T> && String<typename T::key_type> &&
                    requires(T& map, typename T::key_type key) { map.at(key); };
template <typename T>
concept Unordered = Range<T> && requires { typename T::hasher; };
template <typename T>
concept Tuple = kIs<T, std::pair> || kIs<T, std::tuple>;

template <typename T>
concept Standard = !std::is_class_v<T> || OneOf<T, Time, std::string, std::string_view> ||
                   Tree<T> || Nullable<T> || Null<T> || TimePoint<T> || Duration<T> || Range<T> ||
                   Tuple<T> || kIs<T, std::variant>;

// --- Types that nlohmann-json converts ---

namespace own_lookup {

void to_json() = delete;
void from_json() = delete;
// Reaches a program's functions, but not nlohmann's own, which some of its versions expose.
struct AnyJson {
  template <Tree T>
  operator T&() const;  // NOLINT(google-explicit-constructor)
};
template <typename T>
concept HasFunctions = requires(AnyJson json, T& value) { to_json(json, value); } ||
                       requires(AnyJson json, T& value) { from_json(json, value); };
template <typename AnyTree, typename T>
concept HasWriter = requires(AnyTree& json, const T& value) { to_json(json, value); };

}  // namespace own_lookup

namespace exact_lookup {

// It beats a function that takes a base of T, and loses to one that takes T.
struct ForBase {};
template <typename AnyTree, typename T>
ForBase to_json(AnyTree& json, const T& value);
template <typename AnyTree, typename T>
concept WritesBase = own_lookup::HasWriter<AnyTree, T> && requires(AnyTree& json, const T& value) {
  { to_json(json, value) } -> std::same_as<ForBase>;
};

}  // namespace exact_lookup

// Only the primary template converts any value.
template <typename T>
concept HasSerializer = !requires(nlohmann::json& json) {
  nlohmann::adl_serializer<T>::to_json(json, std::pair<bool, bool>());
};

template <typename AnyTree, typename T>
concept Reads = requires(const AnyTree& json, T& value) {
  nlohmann::adl_serializer<T>::from_json(json, value);
} || requires(const AnyTree& json) {
  { nlohmann::adl_serializer<T>::from_json(json) } -> std::same_as<T>;
};
template <typename AnyTree, typename T>
concept Writes =
    requires(AnyTree& json, const T& value) { nlohmann::adl_serializer<T>::to_json(json, value); };

// It has a to_json or from_json, as from nlohmann's macros.
template <typename T>
concept Custom = (std::is_class_v<T> || std::is_enum_v<T>) && !Tree<T> && !kIs<T, std::optional> &&
                 !OneOf<T, Time, std::string, std::string_view> &&
                 (HasSerializer<T> || own_lookup::HasFunctions<T> ||
                  (!Standard<T> && !String<T> &&
                   (Writes<nlohmann::json, T> || Writes<Json, T> || Reads<nlohmann::json, T> ||
                    Reads<Json, T>)));

// A struct without a conversion, which needs reflection.
template <typename T>
concept Plain = !Standard<T> && !String<T> && !Custom<T>;

// --- The parts of a type that has a conversion ---

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"  // packs in structured bindings

// All of its members are public, and belong to one class.
template <typename T>
concept HasParts = std::is_class_v<T> && requires { __builtin_structured_binding_size(T); };

template <HasParts T>
auto parts_of(const T& value) {
  [[maybe_unused]] const auto& [... parts] = value;
  // A bit-field can only be copied.
  return std::tuple<
      std::conditional_t<std::is_scalar_v<decltype(parts)>, decltype(parts), decltype(parts)&>...>(
      parts...);
}

#pragma GCC diagnostic pop

// Calls visit() for the value and for all that it contains, as far as C++23 can see.
template <typename T>
void visit_parts(const T& value, const auto& visit) {  // NOLINT(misc-no-recursion)
  visit(value);
  if constexpr (kIs<T, std::optional>) {
    if (value) visit_parts(*value, visit);
  } else if constexpr (Range<T> && std::ranges::forward_range<const T>) {
    for (const auto& each : value) visit_parts(each, visit);
  } else if constexpr (HasParts<T>) {
    std::apply([&](const auto&... parts) { (visit_parts(parts, visit), ...); }, parts_of(value));
  }
}

}  // namespace json_internal
}  // namespace ashlar
