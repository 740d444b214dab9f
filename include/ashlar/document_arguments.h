// The parameter types of ashlar/ashlar.h that become JSON text. Programs do not name them.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "ashlar/condition.h"
#include "ashlar/document_changes.h"
#include "ashlar/error.h"
#include "ashlar/json_conversion.h"

namespace ashlar::document_internal {

using argument_internal::Text;

// One operator of a patch, as ashlar/fields.h makes it.
struct [[nodiscard]] Edit {
  // So that no braces of an untyped patch convert to it.
  enum class Tag : unsigned char { kTyped };
  Edit(Tag /*tag*/, std::string_view operation, std::string_view field, std::string json)
      : name(operation), path(field), operand(std::move(json)) {}

  std::string_view name;
  std::string_view path;
  std::string operand;
};

// NOLINTBEGIN(google-explicit-constructor)

// An element of a list in braces. The list is an object if all of its elements are pairs that start
// with a string, as for Json, and also if it is empty.
// Ownership: it refers to its value or braces, and is used within their expression.
class Element {
 public:
  Element() = default;
  template <typename T>
    requires(!std::is_same_v<T, Edit>)
  Element(const T& value) : value_(&value), write_(json_internal::write_erased<T>) {}
  Element(std::initializer_list<Element> elements) : list_(elements) {}

  json_stream::Output text(bool names_enumerators = true) const {
    json_stream::Output out{.text = {}, .names_enumerators = names_enumerators};
    if (write(out)) json_stream::check_names(out);
    return out;
  }

 private:
  bool is_member() const {
    if (list_.size() != 2 || list_.begin()->write_ == nullptr) return false;
    return list_.begin()->text().text.starts_with('"');
  }

  // Returns whether a name may have been written twice.
  bool write(json_stream::Output& out) const {  // NOLINT(misc-no-recursion): as deep as the braces
    if (write_ != nullptr) {
      write_(out, value_);
      return false;
    }
    const bool is_object = std::ranges::all_of(list_, &Element::is_member);
    bool may_repeat = is_object && list_.size() > 1;
    json_stream::open_container(out, is_object ? '{' : '[');
    for (const Element& each : list_) {
      if (is_object) out.text.append(each.list_.begin()->text().text).append(":");
      may_repeat |= (is_object ? each.list_.begin()[1] : each).write(out);
      out.text += ',';
    }
    json_stream::close_container(out, is_object ? '}' : ']');
    return may_repeat;
  }

  const void* value_ = nullptr;
  json_stream::Write write_ = nullptr;
  std::initializer_list<Element> list_;
};

// An argument that is stored: any value with a JSON form, or a list in braces. {} is an object.
struct Value {
  Value() = default;
  Value(std::initializer_list<Element> elements) : text(Element(elements).text().text) {}
  template <typename T>
  Value(const T& value) : text(json_internal::text_of(value)), type(partial_type_of<T>()) {}

  std::string text = "{}";
  const PartialType* type = nullptr;
};

// A Value, or std::nullopt for an absent key.
struct OptionalValue {
  OptionalValue() = delete;  // write std::nullopt for an absent key, or Json::object()
  OptionalValue(std::nullopt_t /*absent*/) {}
  OptionalValue(std::initializer_list<Element> elements) : value(std::in_place, elements) {}
  template <typename T>
  OptionalValue(const T& given) : value(Value(given)), is_same(is_same_as<T>) {}
  template <typename T>
  OptionalValue(const std::optional<T>& given) {
    if (given) *this = *given;
  }

  std::optional<std::string> text() const {
    return value ? std::optional(value->text) : std::nullopt;
  }

  std::optional<Value> value;
  bool (*is_same)(std::string_view stored, std::string_view own) = json_stream::same_document;
};

// A filter or update: a Json object, or text in the language of QUERIES.md. A write refuses null
// and empty text, which are what a missing part of a request gives.
template <bool kWrites>
struct Query {
  Query() = default;
  Query(std::initializer_list<Element> elements) : Query(elements, true) {}
  template <typename T>
  Query(const T& given) {
    static_assert(
        !requires { given.ashlar_path; }, "a field is no filter: compare it with a value");
    if constexpr (json_internal::String<T>) {
      text = Text(given);
      if (kWrites && text.find_first_not_of(" \t\r\n") == std::string::npos) {
        throw Error(Status::invalid_argument(
            "the filter or update of a write is empty text; to match all documents, write {}"));
      }
    } else {
      take(json_internal::text_of(given));
    }
  }

  std::string text = "{}";

 protected:
  Query(std::initializer_list<Element> elements, bool names_enumerators) {
    json_stream::Output out = Element(elements).text(names_enumerators);
    // {object} means that object.
    const bool is_wrapped = elements.size() == 1 && out.text.starts_with("[{");
    take(is_wrapped ? out.text.substr(1, out.text.size() - 2) : std::move(out.text));
    has_enumerator_ = out.has_enumerator;
  }

  bool has_enumerator_ = false;

 private:
  void take(std::string json) {
    if (json.starts_with('{')) {
      text = std::move(json);
    } else if (json != "null") {
      argument_internal::refuse(R"(a filter or update must be an object, as in {{"name", value}})");
    } else if (kWrites) {
      argument_internal::refuse(
          "the filter or update of a write is null, as a missing member is; to match all "
          "documents, write {} or Json::object()");
    }
  }
};

// A Query, or a Condition. An enumerator matches its name, and the number that a macro stores.
template <bool kWrites>
class BasicFilter : Query<kWrites> {
 public:
  BasicFilter() = default;
  BasicFilter(std::initializer_list<Element> elements) : Query<kWrites>(elements) {
    if (!this->has_enumerator_) return;
    condition_ = Condition::in_either_form(Condition::parse(text()),
                                           Condition::parse(BasicFilter(elements, false).text()));
  }
  template <typename T>
  BasicFilter(const T& given) : Query<kWrites>(given) {}
  template <std::convertible_to<Condition> T>
  BasicFilter(const T& given) : condition_(given) {}

  std::string text() const { return condition_ ? condition_->to_string() : Query<kWrites>::text; }
  argument_internal::FilterText argument() const {
    using argument_internal::FilterText;
    return condition_ ? FilterText(*condition_) : FilterText(Query<kWrites>::text);
  }

 private:
  BasicFilter(std::initializer_list<Element> elements, bool names_enumerators)
      : Query<kWrites>(elements, names_enumerators) {}

  std::optional<Condition> condition_;
};
using Filter = BasicFilter<false>;
using WriteFilter = BasicFilter<true>;

// A Query, or one or more Edits.
struct Patch : Query<true> {
  using Query::Query;
  Patch() = default;
  Patch(const Edit& edit) : Patch({edit}) {}
  Patch(std::initializer_list<Edit> edits) {
    json_stream::Output out{.text = "{"};
    for (const Edit& first : edits) {
      if (&first != std::ranges::find(edits, first.name, &Edit::name)) continue;
      out.text.append("\"").append(first.name).append("\":{");
      for (const Edit& each : edits) {
        if (each.name != first.name) continue;
        json_stream::write_string(out, each.path);
        out.text.append(":").append(each.operand).append(",");
      }
      json_stream::close_container(out, '}');
      out.text += ',';
    }
    json_stream::close_container(out, '}');
    text = std::move(out.text);
  }
};

// NOLINTEND(google-explicit-constructor)

}  // namespace ashlar::document_internal
