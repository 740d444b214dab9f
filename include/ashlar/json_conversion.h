// Conversions between C++ values and JSON text, for ashlar/ashlar.h and ashlar/json.h. Include one
// of those.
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
#include <vector>

#include "ashlar/database.h"

#ifndef __cpp_exceptions
#include "This header of Ashlar needs exceptions: without them, use ashlar/database.h"
#endif

namespace ashlar {

// Keeps the order of an object's members.
using Json = nlohmann::ordered_json;

// The compact text of a document.
//   kInvalidArgument  a string in it is not UTF-8.
inline Result<std::string> to_json_text(const Json& document) {
  try {
    return document.dump();
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("no memory for a JSON text");
  } catch (const Json::exception& error) {
    return Status::invalid_argument(std::string("cannot be written as JSON: ") + error.what());
  }
}

// A key and its document.
template <typename T>
struct Keyed {
  std::string key;
  T value;
};

namespace json_internal {

// A conversion that works, but probably loses what the program meant, leaves a doubt. ashlar/json.h
// passes it to warn(), and ashlar/ashlar.h throws.
using Doubt = std::optional<Warning>;
void warn(const Database& database, const Warning& warning);
void warn(const Transaction& transaction, const Warning& warning);

template <typename AnyJson>
Result<AnyJson> parse(std::string_view text) {
  // The parser takes a zero byte for the end of the text.
  if (const std::size_t zero = text.find('\0'); zero != std::string_view::npos) {
    return Status::invalid_argument("not JSON at offset " + std::to_string(zero) + ": a zero byte");
  }
  try {
    return Result<AnyJson>(AnyJson::parse(text.begin(), text.end()));
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("no memory for a JSON document");
  } catch (const Json::parse_error& error) {
    const std::size_t offset = error.byte > 0 ? error.byte - 1 : 0;
    return Status::invalid_argument("not JSON at offset " + std::to_string(offset) + ": " +
                                    error.what());
  } catch (const Json::exception& error) {
    return Status::invalid_argument(std::string("not JSON: ") + error.what());
  }
}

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
std::string dump(const AnyJson& document, Doubt* doubt) {
  const auto is_lost = [](const AnyJson& value, const AnyJson& /*same*/) {
    return value.is_discarded() ||
           (value.is_number_float() && !std::isfinite(value.template get<double>()));
  };
  if (const auto path = find_scalar(document, document, is_lost)) {
    *doubt = {Warning::Kind::kArgument,
              "JSON cannot hold a NaN, an infinity or the result of a failed parse",
              "replace the value at $" + *path};
  }
  return document.dump();
}

template <typename T>
Result<std::string> text_of(const T& value, Doubt* doubt) {
  try {
    if constexpr (std::is_same_v<T, nlohmann::json>) {
      return dump(value, doubt);
    } else {
      return dump<std::conditional_t<Struct<T>, nlohmann::json, Json>>(value, doubt);
    }
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("no memory for a JSON text");
  } catch (const Json::exception& error) {
    return Status::invalid_argument(std::string("cannot be written as JSON: ") + error.what());
  }
}

// A filter or an update. As a Json, a literal {} would be null, as a missing member is.
// NOLINTBEGIN(google-explicit-constructor)
class Object {
 public:
  Object() = default;
  Object(const Json& json) : given_(&json) {}
  Object(Json::initializer_list_t members) : own_(Json(members)) {
    // Braces around one Json.
    if (own_->is_array() && own_->size() == 1 && own_->front().is_object())
      own_ = Json(own_->front());
  }
  template <typename T>
    requires std::is_convertible_v<const T&, Json>
  Object(const T& value) : own_(std::in_place, static_cast<const Json&>(value)) {}

  // Null stands for an empty object, and leaves a doubt if the call writes.
  Result<std::string> text(bool writes, Doubt* doubt) const {
    const Json* const json = own_ ? &*own_ : given_;
    if (json != nullptr && json->is_object()) return text_of(*json, doubt);
    if (json != nullptr && !json->is_null()) {
      return Status::invalid_argument(
          R"(a filter or update must be an object, as in {{"name", value}})");
    }
    if (json != nullptr && writes) {
      *doubt = {Warning::Kind::kArgument,
                "the filter or update of a write is null, as a missing member is",
                "to match all documents, write {} or Json::object()"};
    }
    return std::string("{}");
  }

 private:
  const Json* given_ = nullptr;
  std::optional<Json> own_;
};
// NOLINTEND(google-explicit-constructor)

// --- Reading ---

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

// The message of an error starts with `key`.
template <typename T>
Result<T> value_of(std::string_view key, std::string_view text) {
  static_assert(!std::is_same_v<T, std::string_view>, "a view would dangle: read a std::string");
  using AnyJson = std::conditional_t<ReadsUnordered<T>, nlohmann::json, Json>;
  Result<AnyJson> document = parse<AnyJson>(text);
  const auto named = [&](StatusCode code, std::string_view message) {
    return Status(code, std::string(key) + ": " + std::string(message));
  };
  if (!document.ok()) return named(document.status().code(), document.status().message());
  try {
    if constexpr (std::is_same_v<T, AnyJson>) {
      return document;
    } else {
      Result<T> value(document->template get<T>());
      if constexpr (std::is_constructible_v<AnyJson, const T&>) {
        if (const auto path = find_narrowed(*document, *value)) {
          return named(StatusCode::kInvalidArgument,
                       "the number at $" + *path + " does not fit its C++ type");
        }
      }
      return value;
    }
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("no memory for a JSON document");
  } catch (const Json::exception& error) {
    return named(StatusCode::kInvalidArgument, error.what());
  }
}

template <typename T>
Result<Keyed<T>> keyed(std::string_view key, std::string_view text) {
  Result<T> value = value_of<T>(key, text);
  if (!value.ok()) return value.status();
  return Keyed<T>{std::string(key), *std::move(value)};
}
template <typename T>
Result<Keyed<T>> keyed(const Result<Document>& found) {
  return found.ok() ? keyed<T>(found->key, found->value) : found.status();
}

template <typename T>
Result<std::vector<std::pair<T, uint64_t>>> counts_of(
    std::string_view field, const Result<std::vector<ValueCount>>& counts) {
  if (!counts.ok()) return counts.status();
  std::vector<std::pair<T, uint64_t>> all;
  for (const ValueCount& each : *counts) {
    Result<T> value = value_of<T>(field, each.value);
    if (!value.ok()) return value.status();
    all.emplace_back(*std::move(value), each.count);
  }
  return all;
}

}  // namespace json_internal
}  // namespace ashlar
