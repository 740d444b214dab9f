// Conversions between C++ values and JSON text, for ashlar/ashlar.h. Include that header.
#pragma once

#include <algorithm>
#include <cmath>
#include <new>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "ashlar/database.h"
#include "ashlar/error.h"

namespace ashlar {

// Keeps the order of an object's members.
using Json = nlohmann::ordered_json;

// A key and its document.
template <typename T>
struct Keyed {
  std::string key;
  T value;
};

namespace json_internal {

// Returns the path, such as ".items[0].price", of the first scalar in `document` for which
// is_wanted(scalar, counterpart) holds. The counterpart is at the same path in `other`, and is an
// array if the scalar has another place in that array, or none.
template <typename Document, typename Other, typename Predicate>
std::optional<std::string> find_scalar(Document& document, const Other& other,
                                       const Predicate& is_wanted) {
  if (!document.is_structured())
    return is_wanted(document, other) ? std::optional<std::string>("") : std::nullopt;
  if (document.type() != other.type()) return std::nullopt;
  std::size_t index = 0;
  for (auto each = document.begin(); each != document.end(); ++each, ++index) {
    const Other* counterpart = nullptr;
    if (&document == &other) {
      counterpart = &*each;
    } else if (document.is_array()) {
      const bool is_in_place =
          index < other.size() &&
          (!each->is_number() || other[index].is_number_float() || *each == other[index]);
      counterpart = is_in_place ? &other[index] : &other;
    } else if (const auto found = other.find(each.key()); found != other.end()) {
      counterpart = &*found;
    }
    if (counterpart == nullptr || (counterpart == &other && each->is_structured())) continue;
    if (const auto path = find_scalar(*each, *counterpart, is_wanted))
      return (document.is_array() ? "[" + std::to_string(index) + "]" : "." + each.key()) + *path;
  }
  return std::nullopt;
}

// --- Writing ---

// nlohmann's macros define the conversions of a struct only for nlohmann::json.
template <typename T>
concept Struct =
    !std::is_convertible_v<const T&, Json> && std::is_constructible_v<nlohmann::json, const T&>;

template <typename AnyJson>
bool is_deeper_than(const AnyJson& value, int levels) {  // NOLINT(misc-no-recursion)
  if (!value.is_structured()) return false;
  if (levels == 0) return true;
  for (const AnyJson& part : value) {
    if (is_deeper_than(part, levels - 1)) return true;
  }
  return false;
}

template <typename AnyJson>
std::string dump(const AnyJson& document) {
  if (is_deeper_than(document, kMaximumDocumentDepth)) {
    argument_internal::refuse("the value is nested more than " +
                              std::to_string(kMaximumDocumentDepth) +
                              " deep; flatten it, or store the deep part as a string");
  }
  const auto is_lost = [](const AnyJson& value, const AnyJson& /*same*/) {
    return value.is_discarded() || value.is_binary() ||
           (value.is_number_float() && !std::isfinite(value.template get<double>()));
  };
  if (const auto path = find_scalar(document, document, is_lost)) {
    argument_internal::refuse(
        "JSON cannot hold a NaN, an infinity, binary data or the result of a failed parse; "
        "replace the value at $" +
        *path);
  }
  return document.dump();
}

// Throws kInvalidArgument for what JSON cannot hold, such as a NaN or a string that is not UTF-8.
template <typename T>
std::string text_of(const T& value) {
  try {
    constexpr bool kIsUnordered = std::is_same_v<T, nlohmann::json> || Struct<T>;
    return dump<std::conditional_t<kIsUnordered, nlohmann::json, Json>>(value);
  } catch (const std::bad_alloc&) {
    throw Error(Status::out_of_memory("no memory for a JSON text"));
  } catch (const Json::exception& error) {
    argument_internal::refuse(std::string("cannot be written as JSON: ") + error.what());
  }
}

// --- Reading ---

[[noreturn]] inline void refuse_stored(std::string_view key, const std::string& problem) {
  argument_internal::refuse(std::string(key) + ": " + problem);
}

template <typename AnyJson>
AnyJson parse(std::string_view key, std::string_view text) {
  // The parser takes a zero byte for the end of the text.
  if (const std::size_t zero = text.find('\0'); zero != std::string_view::npos)
    refuse_stored(key, "not JSON at offset " + std::to_string(zero) + ": a zero byte");
  try {
    return AnyJson::parse(text.begin(), text.end());
  } catch (const Json::parse_error& error) {
    const std::size_t offset = error.byte > 0 ? error.byte - 1 : 0;
    refuse_stored(key, "not JSON at offset " + std::to_string(offset) + ": " + error.what());
  } catch (const Json::exception& error) {
    refuse_stored(key, std::string("not JSON: ") + error.what());
  }
}

// Whether `read` differs from `stored`, and static_cast may have made one of the other.
template <typename AnyJson>
bool may_be_cast(const AnyJson& stored, const AnyJson& read) {
  if (!stored.is_number() || !read.is_number()) return false;
  const auto before = stored.template get<double>(), after = read.template get<double>();
  if (read.is_number_float()) return !std::isfinite(after);
  if (stored.is_number_float()) {
    return before != after &&
           (std::abs(before) > INT32_MAX || std::fmod(std::trunc(before) - after, 256) == 0);
  }
  const uint64_t lost = stored.template get<uint64_t>() - read.template get<uint64_t>();
  return lost == 0 ? (before < 0) != (after < 0) : lost % 256 == 0;
}

// A conversion may also round, limit, reorder or ignore numbers on purpose. So this tries other
// numbers in place of the stored one, and checks that T reads them as a cast would.
template <typename AnyJson>
bool behaves_as_cast(const AnyJson& stored, const AnyJson& read, const auto& reads_alike) {
  if (!reads_alike(read)) return false;
  if (!stored.is_number_float()) return !reads_alike(stored.template get<uint64_t>() ^ 1U);
  const auto before = stored.template get<double>();
  if (std::abs(before) > INT32_MAX) return !reads_alike(1);
  return reads_alike(std::trunc(before) + std::copysign(0.9, before)) && !reads_alike(before + 2);
}

// nlohmann-json casts any number to the type of its member. To find a number that has changed, this
// converts `value` back, and compares that with `stored`.
template <typename T, typename AnyJson>
std::optional<std::string> find_narrowed(AnyJson& stored, const T& value) {
  const auto may_not_fit = [](const AnyJson& number, const AnyJson& /*same*/) {
    return number.is_number() &&
           (!number.is_number_unsigned() || number.template get<uint64_t>() > INT8_MAX);
  };
  const auto attempt = [](const auto& convert) -> std::optional<AnyJson> {
    try {
      return std::optional<AnyJson>(std::in_place, convert());
    } catch (const std::exception&) {
      return std::nullopt;
    }
  };
  if (!find_scalar(stored, stored, may_not_fit)) return std::nullopt;
  const std::optional<AnyJson> read = attempt([&]() -> const T& { return value; });
  if (!read) return std::nullopt;
  // A trial converts the whole document, and a search reads a whole array.
  int trials_left = 16, searches_left = 256;
  return find_scalar(stored, *read, [&](AnyJson& number, const AnyJson& counterpart) {
    const auto reads_alike = [&](AnyJson other) {
      std::swap(number, other);
      const auto again = attempt([&] { return stored.template get<T>(); });
      std::swap(number, other);
      return again && *again == *read;
    };
    const auto is_cast = [&](const AnyJson& result) {
      return may_be_cast(number, result) && trials_left-- > 0 &&
             behaves_as_cast(number, result, reads_alike);
    };
    if (!counterpart.is_array()) return is_cast(counterpart);
    return may_not_fit(number, number) && searches_left-- > 0 &&
           std::find(counterpart.begin(), counterpart.end(), number) == counterpart.end() &&
           std::any_of(counterpart.begin(), counterpart.end(), is_cast);
  });
}

template <typename T>
concept ReadsUnordered = !std::is_same_v<T, Json> && requires(T value) {
  nlohmann::adl_serializer<T>::from_json(nlohmann::json(), value);
};

// Throws kInvalidArgument, with a message that starts with `key`, if the text does not fit T.
template <typename T>
T value_of(std::string_view key, std::string_view text) {
  static_assert(!std::is_same_v<T, std::string_view>, "a view would dangle: read a std::string");
  using AnyJson = std::conditional_t<ReadsUnordered<T>, nlohmann::json, Json>;
  try {
    auto document = parse<AnyJson>(key, text);
    if constexpr (std::is_same_v<T, AnyJson>) {
      return document;
    } else {
      T value = document.template get<T>();
      if constexpr (std::is_constructible_v<AnyJson, const T&>) {
        if (const auto path = find_narrowed(document, value))
          refuse_stored(key, "the number at $" + *path + " does not fit its C++ type");
      }
      return value;
    }
  } catch (const std::bad_alloc&) {
    throw Error(Status::out_of_memory("no memory for a JSON document"));
  } catch (const Json::exception& error) {
    refuse_stored(key, error.what());
  }
}

}  // namespace json_internal
}  // namespace ashlar
