// Conversions between C++ values and JSON text. Include ashlar/ashlar.h, not this header. API.md
// lists the stored form of each type.
#pragma once

#include <algorithm>
#include <array>
#include <cstring>
#include <limits>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/error.h"
#include "ashlar/json_custom.h"

namespace ashlar {

// A key and its document.
template <typename T>
struct Keyed {
  std::string key;
  T value;
};

namespace json_internal {

// NOLINTBEGIN(misc-no-recursion): the reader and the writer limit the depth

template <typename T>
void read(stream::Input& in, T& value);
template <typename T>
void write(stream::Output& out, const T& value);

template <typename T>
void read_erased(stream::Input& in, void* value) {
  json_internal::read(in, *static_cast<T*>(value));
}
template <typename T>
void write_erased(stream::Output& out, const void* value) {
  json_internal::write(out, *static_cast<const T*>(value));
}

// For arrays and tuples. read_at(index) reads one element.
void read_fixed(stream::Input& in, std::size_t size, const auto& read_at) {
  const std::size_t start = stream::offset_of(in);
  const auto refuse = [&] { stream::refuse_value(in, start, std::to_string(size) + " elements"); };
  std::size_t count = 0;
  each_element(in, [&] { count < size ? read_at(count++) : refuse(); });
  if (count != size) refuse();
}

// A type with a from_json need not have a default value.
template <typename T>
T read_new(stream::Input& in) {
  if constexpr (Custom<T>) {
    return read_custom<T>(in);
  } else if constexpr (kIs<T, std::pair>) {
    using First = std::remove_const_t<typename T::first_type>;
    std::optional<First> first;
    std::optional<T> both;
    read_fixed(in, 2, [&](std::size_t /*at*/) {
      if (first) {
        both.emplace(*std::move(first), read_new<typename T::second_type>(in));
      } else {
        first.emplace(read_new<First>(in));
      }
    });
    return *std::move(both);  // NOLINT(bugprone-unchecked-optional-access)
  } else {
    T value{};
    json_internal::read(in, value);
    return value;
  }
}

// --- Structs ---

#ifdef __cpp_impl_reflection

template <typename T>
consteval bool has_custom_base() {
  template for (constexpr std::meta::info kBase : std::define_static_array(
                    std::meta::bases_of(^^T, std::meta::access_context::unchecked()))) {
    if (std::meta::is_virtual(kBase) || !Plain<typename[:std::meta::type_of(kBase):]>) return true;
  }
  return false;
}

template <Plain T>
std::span<const stream::Member> members_of() {
  constexpr std::string_view kObstacle =
      has_custom_base<T>() ? "this struct has no JSON form, because a base is virtual or no struct"
                           : obstacle_in(^^T);
  static_assert(kObstacle.empty(), kObstacle);
  static constexpr auto kMembers = []<std::size_t... kAt>(std::index_sequence<kAt...>) {
    return std::array<stream::Member, sizeof...(kAt)>{stream::Member{
        kLabel<kStoredMembers<T>[kAt].member>, kStoredMembers<T>[kAt].offset,
        read_erased<typename[:std::meta::type_of(kStoredMembers<T>[kAt].member):]>,
        write_erased<typename[:std::meta::type_of(kStoredMembers<T>[kAt].member):]>}...};
  }(std::make_index_sequence<kObstacle.empty() ? kStoredMembers<T>.size() : 0>());
  return kMembers;
}

#else

template <Plain T>
std::span<const stream::Member> members_of() {
  static_assert(
      false,
      "this type has no JSON form: for a plain struct, link Ashlar::reflection, or compile "
      "with -std=c++26 -freflection");
  return {};
}

#endif

// --- Variants ---

// A struct or enum is stored as {"Name": value}. The other alternatives differ by their token.
template <typename T>
concept Tagged = Plain<T> || Custom<T> || std::is_enum_v<T>;

template <typename T>
consteval stream::Token token_of() {
  using enum stream::Token;
  if (Tagged<T> || ObjectMap<T>) return kObject;
  if (Null<T>) return kNull;
  if (std::is_integral_v<T>) return std::is_same_v<T, bool> ? kBool : kInteger;
  if (std::is_floating_point_v<T>) return kReal;
  return (Range<T> && !Bytes<T>) || Tuple<T> ? kArray : kString;
}

template <typename... Ts>
consteval bool are_distinct(std::type_identity<std::variant<Ts...>> /*variant*/) {
  const std::array tokens{token_of<Ts>()...};
  const std::array<std::string_view, sizeof...(Ts)> tags{(Tagged<Ts> ? kTag<Ts> : "")...};
  for (std::size_t a = 0; a < tokens.size(); ++a) {
    for (std::size_t b = 0; b < a; ++b) {
      if (tokens[a] == tokens[b] && (tags[a] == tags[b] || tags[a].empty() || tags[b].empty()))
        return false;
    }
  }
  return (... && (!Nullable<Ts> && !Tree<Ts> && !Duration<Ts> && !kIs<Ts, std::variant> &&
                  !(Tagged<Ts> && kTag<Ts>.empty())));
}

template <typename... Ts>
void read_variant(stream::Input& in, std::variant<Ts...>& value) {
  const std::size_t start = stream::offset_of(in);
  const auto read_as = [&](stream::Token token, std::string_view tag) {
    return (... || (token_of<Ts>() == token && (Tagged<Ts> ? kTag<Ts> : "") == tag &&
                    (value.template emplace<Ts>(read_new<Ts>(in)), true)));
  };
  const stream::Token token = stream::next_token(in);
  int count = 0;
  if (token == stream::Token::kObject && (... || Tagged<Ts>)) {
    each_member(in, [&](std::string_view tag) {
      if (++count > 1 || !read_as(token, tag)) stream::refuse_value(in, start, "one alternative");
    });
  } else if (read_as(token, "") ||
             (token == stream::Token::kInteger && read_as(stream::Token::kReal, ""))) {
    return;
  }
  if (count == 0) stream::refuse_value(in, start, "one alternative");
}

// --- Ranges ---

template <typename T>
concept Growing = requires(T& range, std::ranges::range_value_t<T> element) {
  range.clear();
  range.insert(range.end(), std::move(element));
};

template <Range T>
void read_range(stream::Input& in, T& range) {
  using Element = std::ranges::range_value_t<T>;
  if constexpr (Map<T>) {
    range.clear();
    if (ObjectMap<T> || stream::next_token(in) == stream::Token::kObject) {
      if constexpr (std::is_constructible_v<typename T::key_type, std::string>) {
        static_assert(!OneOf<typename T::key_type, std::string_view>, "a view would dangle");
        return each_member(in, [&](std::string_view name) {
          typename T::key_type key{std::string(name)};
          range.emplace(std::move(key), read_new<typename T::mapped_type>(in));
        });
      }
    }
    each_element(in, [&] { range.insert(range.end(), read_new<Element>(in)); });
  } else if constexpr (Plain<Element> && requires { range.emplace_back(); }) {
    range.clear();
    each_element(in, [&] { json_internal::read(in, range.emplace_back()); });
  } else if constexpr (Growing<T>) {
    range.clear();
    each_element(in, [&] { range.insert(range.end(), read_new<Element>(in)); });
  } else if constexpr (std::is_array_v<T> || requires { std::tuple_size<T>::value; }) {
    read_fixed(in, std::size(range), [&](std::size_t at) { json_internal::read(in, range[at]); });
  } else if constexpr (requires { range.resize(0); }) {
    auto all = read_new<std::vector<Element>>(in);
    range.resize(all.size());
    std::ranges::move(all, std::ranges::begin(range));
  } else {
    static_assert(false, "a view could not be read back: use a container, such as std::vector");
  }
}

template <Range T>
void write_range(stream::Output& out, const T& range) {
  std::vector<std::size_t> starts;
  stream::open_container(out, ObjectMap<T> ? '{' : '[');
  for (const auto& each : range) {
    if constexpr (Unordered<T>) starts.push_back(out.text.size());
    if constexpr (ObjectMap<T>) {
      json_internal::write(out, each.first);
      out.text += ':';
      json_internal::write(out, each.second);
    } else {
      json_internal::write<std::ranges::range_value_t<const T>>(out, each);
    }
    out.text += ',';
  }
  // Equal values must give equal text.
  if constexpr (Unordered<T>) stream::sort_parts(out, starts);
  stream::close_container(out, ObjectMap<T> ? '}' : ']');
}

// --- Any type ---

template <typename T>
inline constexpr stream::Wide kLeast = std::numeric_limits<T>::min();
template <typename T>
inline constexpr stream::Wide kMost = std::numeric_limits<T>::max();

// In nanoseconds. It is 0 unless the duration counts whole units of that kind.
template <Duration T>
inline constexpr stream::Wide kUnit =
    std::is_integral_v<typename T::rep> && std::nano::den % T::period::den == 0
        ? stream::Wide{T::period::num} * (std::nano::den / T::period::den)
        : 0;
using Milliseconds = std::chrono::duration<double, std::milli>;

template <typename T>
void read(stream::Input& in, T& value) {
  const auto copy_to_array = [&](std::size_t start, std::string_view bytes, bool fits,
                                 void* array) {
    if (!fits) stream::refuse_value(in, start, "another length");
    std::memcpy(std::memset(array, 0, sizeof value), bytes.data(), bytes.size());
  };
  if constexpr (Custom<T> || kIs<T, std::pair>) {
    value = read_new<T>(in);
  } else if constexpr (Tree<T>) {
    read_tree(in, value);
  } else if constexpr (Nullable<T>) {
    using Held = std::remove_cvref_t<decltype(*value)>;
    if (stream::read_null(in)) {
      value.reset();
    } else if constexpr (kIs<T, std::optional>) {
      value.emplace(read_new<Held>(in));
    } else {
      value = std::make_unique<Held>(read_new<Held>(in));
    }
  } else if constexpr (Null<T>) {
    if (!stream::read_null(in)) stream::refuse_value(in, stream::offset_of(in), "null");
  } else if constexpr (std::is_same_v<T, bool>) {
    value = stream::read_bool(in);
  } else if constexpr (std::is_integral_v<T>) {
    value = static_cast<T>(stream::read_integer(in, kLeast<T>, kMost<T>));
  } else if constexpr (std::is_floating_point_v<T>) {
    value =
        std::is_same_v<T, float> ? stream::read_float(in) : static_cast<T>(stream::read_double(in));
  } else if constexpr (std::is_enum_v<T>) {
    using Number = std::underlying_type_t<T>;
    value = static_cast<T>(kEnumerators<T>.empty()
                               ? stream::read_integer(in, kLeast<Number>, kMost<Number>)
                               : stream::read_enumerator(in, kEnumerators<T>));
  } else if constexpr (String<T> && std::is_array_v<T>) {
    const std::size_t start = stream::offset_of(in);
    const std::string_view text = stream::read_string(in);
    copy_to_array(start, text, text.size() <= sizeof value && !text.contains('\0'), value);
  } else if constexpr (String<T>) {
    constexpr bool kOwns = requires { value.assign(stream::read_string(in)); };
    static_assert(kOwns, "a view would dangle: read a std::string");
    if constexpr (kOwns) value.assign(stream::read_string(in));
  } else if constexpr (std::is_same_v<T, Time>) {
    constexpr auto kCount = [](Time time) { return (time - Time()).count(); };
    value = Time::Point(std::chrono::milliseconds(static_cast<int64_t>(stream::read_time(
        in, kUnit<Time::Point::duration>, kCount(Time::min()), kCount(Time::max())))));
  } else if constexpr (TimePoint<T>) {
    using Count = typename T::rep;
    value = T(typename T::duration(static_cast<Count>(
        stream::read_time(in, kUnit<typename T::duration>, kLeast<Count>, kMost<Count>))));
  } else if constexpr (Duration<T>) {
    using Count = typename T::rep;
    if constexpr (kUnit<T> != 0) {
      value =
          T(static_cast<Count>(stream::read_duration(in, kUnit<T>, kLeast<Count>, kMost<Count>)));
    } else if constexpr (std::is_integral_v<Count>) {
      value = std::chrono::round<T>(Milliseconds(stream::read_double(in)));
    } else {
      value = Milliseconds(stream::read_double(in));
    }
  } else if constexpr (Bytes<T> && !std::ranges::view<T>) {
    const std::size_t start = stream::offset_of(in);
    const std::string_view bytes = stream::read_bytes(in);
    if constexpr (Growing<T>) {
      const auto* const first = reinterpret_cast<const std::byte*>(bytes.data());
      value.assign(first, first + bytes.size());
    } else {
      copy_to_array(start, bytes, bytes.size() == sizeof value, std::data(value));
    }
  } else if constexpr (Range<T>) {
    read_range(in, value);
  } else if constexpr (Tuple<T>) {
    read_fixed(in, std::tuple_size_v<T>, [&](std::size_t at) {
      std::apply(
          [&](auto&... parts) { (..., (at-- == 0 ? json_internal::read(in, parts) : void())); },
          value);
    });
  } else if constexpr (kIs<T, std::variant>) {
    read_variant(in, value);
  } else if constexpr (Plain<T>) {
    stream::read_struct(in, members_of<T>(), &value);
  } else {
    static_assert(false, "this type has no JSON form");
  }
}

template <typename T>
void write(stream::Output& out, const T& value) {
  if constexpr (Custom<T>) {
    write_custom(out, value);
  } else if constexpr (Tree<T>) {
    write_tree(out, value);
  } else if constexpr (Nullable<T>) {
    value ? json_internal::write(out, *value) : json_internal::write(out, nullptr);
  } else if constexpr (Null<T>) {
    out.text += "null";
  } else if constexpr (std::is_same_v<T, bool>) {
    out.text += value ? "true" : "false";
  } else if constexpr (std::is_integral_v<T>) {
    stream::write_integer(out, value);
  } else if constexpr (std::is_floating_point_v<T>) {
    static_assert(sizeof(T) <= sizeof(double),
                  "a long double would lose digits: cast it to double");
    stream::write_double(out, static_cast<double>(value));
  } else if constexpr (std::is_enum_v<T>) {
    kEnumerators<T>.empty()
        ? stream::write_integer(out, std::to_underlying(value))
        : stream::write_enumerator(out, kEnumerators<T>, std::to_underlying(value));
  } else if constexpr (String<T> && std::is_bounded_array_v<T>) {
    stream::write_string(out, {value, std::ranges::find(value, '\0')});
  } else if constexpr (String<T>) {
    stream::write_string(out, argument_internal::Text(value));
  } else if constexpr (std::is_same_v<T, Time>) {
    json_internal::write(out, value.time_point());
  } else if constexpr (TimePoint<T>) {
    stream::write_time(out, value.time_since_epoch().count() * kUnit<typename T::duration>);
  } else if constexpr (Duration<T>) {
    if constexpr (kUnit<T> != 0) {
      stream::write_duration(out, value.count() * kUnit<T>);
    } else {
      stream::write_double(out, Milliseconds(value).count());
    }
  } else if constexpr (Bytes<T>) {
    stream::write_bytes(out, value);
  } else if constexpr (Range<T>) {
    write_range(out, value);
  } else if constexpr (Tuple<T>) {
    stream::open_container(out, '[');
    std::apply(
        [&](const auto&... parts) { (..., (json_internal::write(out, parts), out.text += ',')); },
        value);
    stream::close_container(out, ']');
  } else if constexpr (kIs<T, std::variant>) {
    static_assert(are_distinct(std::type_identity<T>()),
                  "two alternatives of this variant could not be told apart: wrap one in a plain "
                  "struct, which needs Ashlar::reflection");
    std::visit(
        [&]<typename Held>(const Held& held) {
          if constexpr (Tagged<Held>) {
            stream::open_container(out, '{');
            stream::write_string(out, kTag<Held>);
            out.text += ':';
          }
          json_internal::write(out, held);
          if constexpr (Tagged<Held>) stream::close_container(out, '}');
        },
        value);
  } else if constexpr (Plain<T>) {
    stream::write_struct(out, members_of<T>(), &value);
  } else {
    static_assert(false, "this type has no JSON form");
  }
}

// NOLINTEND(misc-no-recursion)

[[noreturn]] inline void throw_out_of_memory() {
  throw Error(Status::out_of_memory("no memory for a JSON document"));
}

// Throws kInvalidArgument for what JSON cannot hold, such as a NaN or a string that is not UTF-8.
template <typename T>
std::string text_of(const T& value) try {
  stream::Output out;
  json_internal::write(out, value);
  return std::move(out.text);
} catch (const std::bad_alloc&) {
  throw_out_of_memory();
}

// As value_of(), but a plain struct keeps the memory of its strings. Returns *is_partial.
template <Plain T>
bool read_again(std::string_view key, std::string_view text, T& value) try {
  value = T{};
  return stream::read_document(key, text, read_erased<T>, &value);
} catch (const std::bad_alloc&) {
  throw_out_of_memory();
}

// Throws kInvalidArgument, with a message that starts with `key`, if the text does not fit T.
// *is_partial tells whether the value may lack a part of the text.
template <typename T>
T value_of(std::string_view key, std::string_view text, bool* is_partial = nullptr) try {
  bool unused = false;
  bool& has_left_out = is_partial != nullptr ? *is_partial : unused;
  if constexpr (Custom<T> || kIs<T, std::pair>) {
    std::optional<T> value;
    const auto read_value = [](stream::Input& in, void* to) {
      static_cast<std::optional<T>*>(to)->emplace(read_new<T>(in));
    };
    has_left_out = stream::read_document(key, text, read_value, &value);
    return *std::move(value);  // NOLINT(bugprone-unchecked-optional-access)
  } else {
    T value{};
    has_left_out = stream::read_document(key, text, read_erased<T>, &value);
    return value;
  }
} catch (const std::bad_alloc&) {
  throw_out_of_memory();
}

}  // namespace json_internal
}  // namespace ashlar
