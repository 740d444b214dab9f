// The parameter types of ashlar/ashlar.h that become JSON text. Programs do not name them.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "ashlar/error.h"
#include "ashlar/json_conversion.h"

namespace ashlar::document_internal {

using argument_internal::Text;

// NOLINTBEGIN(google-explicit-constructor)

template <typename T>
constexpr bool has_json_form() {
  constexpr bool kConverts = json_internal::Struct<T> || std::is_convertible_v<const T&, Json>;
  static_assert(kConverts,
                "this type has no JSON form: see NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE for a struct, "
                "and ashlar::Time for a time");
  static_assert(!std::is_same_v<T, long double>,
                "a long double would lose digits: cast it to double");
  return kConverts;
}

// An element of a list in braces. The list means what it does to Json, which takes no structs
// there.
// Ownership: a nested list refers to the braces, and is used within their expression.
class Element {
 public:
  Element() = default;
  Element(Json&& value) : json_(std::move(value)) {}
  template <typename T>
  Element(const T& value) : json_(convert(value)) {}
  Element(std::initializer_list<Element> elements) : list_(elements) {}

  bool is_object() const { return json_.is_object(); }
  // Call it once.
  Json take() const {
    if (list_.size() == 0) return std::move(json_);
    const bool has_members = std::all_of(list_.begin(), list_.end(), [](const Element& each) {
      return each.list_.size() == 2 && each.list_.begin()->json_.is_string();
    });
    Json whole(has_members ? Json::value_t::object : Json::value_t::array);
    for (const Element& each : list_) {
      if (has_members) {
        const Element* const pair = each.list_.begin();
        whole.emplace(pair[0].json_.get_ref<const std::string&>(), pair[1].take());
      } else {
        whole.push_back(each.take());
      }
    }
    return whole;
  }

 private:
  template <typename T>
  static Json convert(const T& value) {
    if constexpr (json_internal::Struct<T>) {
      return nlohmann::json(value);
    } else if constexpr (has_json_form<T>()) {
      return value;
    } else {
      return {};
    }
  }

  mutable Json json_;  // a list's elements are const
  std::initializer_list<Element> list_;
};

// An argument that is stored: a Json, a list in braces, or what converts to Json. {} is an object.
struct Value {
  Value() = default;
  Value(std::initializer_list<Element> elements) : Value(Element(elements).take()) {}
  template <typename T>
  Value(const T& value) {
    if constexpr (has_json_form<T>()) text = json_internal::text_of(value);
  }

  std::string text = "{}";
};

// A Value, or std::nullopt for an absent key.
struct OptionalValue {
  OptionalValue() = delete;  // write std::nullopt for an absent key, or Json::object()
  OptionalValue(std::nullopt_t /*absent*/) {}
  OptionalValue(std::initializer_list<Element> elements)
      : OptionalValue(Element(elements).take()) {}
  template <typename T>
  OptionalValue(const T& value) : text(Value(value).text), as_read(read_as<T>) {}
  template <typename T>
  OptionalValue(const std::optional<T>& value) {
    if (value) *this = *value;
  }

  // One spelling of what a T keeps of a document; empty if the document does not fit.
  template <typename T>
  static std::string read_as(std::string_view stored) {
    using Read = std::conditional_t<json_internal::Struct<T> && json_internal::ReadsUnordered<T>, T,
                                    nlohmann::json>;
    std::optional<Read> value;
    try {
      value.emplace(json_internal::value_of<Read>({}, stored));
    } catch (const Error&) {
      return "";
    }
    return Value(*value).text;
  }

  std::optional<std::string> text;
  std::string (*as_read)(std::string_view stored) = nullptr;
};

// A filter or update: a Json object, or text in the language of QUERIES.md. A write refuses null
// and empty text, which are what a missing part of a request gives.
template <bool kWrites>
struct Query {
  Query() = default;
  Query(std::initializer_list<Element> elements) {
    const bool is_wrapped = elements.size() == 1 && elements.begin()->is_object();
    text = text_of(is_wrapped ? elements.begin()->take() : Element(elements).take());
  }
  template <typename T>
  Query(const T& given) {
    if constexpr (argument_internal::Textual<const T&> && !requires { given.is_object(); }) {
      text = Text(given);
      if (kWrites && text.find_first_not_of(" \t\r\n") == std::string::npos) {
        throw Error(Status::invalid_argument(
            "the filter or update of a write is empty text; to match all documents, write {}"));
      }
    } else if constexpr (json_internal::Struct<T>) {
      text = text_of(nlohmann::json(given));
    } else {
      text = text_of(given);
    }
  }
  static std::string text_of(const Json& json) {
    if (json.is_object()) return json_internal::text_of(json);
    if (!json.is_null())
      argument_internal::refuse(R"(a filter or update must be an object, as in {{"name", value}})");
    if (kWrites) {
      argument_internal::refuse(
          "the filter or update of a write is null, as a missing member is; to match all "
          "documents, write {} or Json::object()");
    }
    return "{}";
  }

  std::string text = "{}";
};
using Filter = Query<false>;
using WriteFilter = Query<true>;
using Patch = Query<true>;

// NOLINTEND(google-explicit-constructor)

}  // namespace ashlar::document_internal
