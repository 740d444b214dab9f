// The fields of a plain struct, for filters, sorts, projections, indexes and patches that the
// compiler checks. ashlar/ashlar.h includes it. It needs Ashlar::reflection.
//
//   constexpr auto p = ashlar::fields<Parcel>;
//   db.create_index("late", {.prefix = "parcel:", .fields = {p.depot, p.due}});
//   db.find<Parcel>("parcel:", p.depot == 7 && p.to.city != "Oslo", {.sort = {-p.due}});
//   db.patch("parcel:1", {p.scans += 1, p.state = State::delivered});
#pragma once

#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "ashlar/document_arguments.h"

#ifdef __cpp_impl_reflection

namespace ashlar {

template <typename T>
struct Field;

namespace field_internal {

using document_internal::Edit;
using namespace json_internal;

template <typename T>
struct BareOf : std::type_identity<T> {};
template <typename T>
struct BareOf<std::optional<T>> : std::type_identity<T> {};
// The value of an optional.
template <typename T>
using Bare = BareOf<T>::type;

template <typename T>
concept Integer = std::is_integral_v<T> && !std::is_same_v<T, bool>;
template <typename T>
concept Number = Integer<T> || std::is_floating_point_v<T>;

// Whether a value of type Given means the same as a T.
template <typename Given, typename T>
concept Means =
    !kIs<Given, Field> &&
    (std::is_same_v<Given, T> || (Integer<Given> && Number<T>) ||
     (std::is_floating_point_v<Given> && std::is_floating_point_v<T>) ||
     (String<Given> && (String<T> || argument_internal::FilesystemPath<T>)) ||
     ((OneOf<Given, Time> || TimePoint<Given>) && (OneOf<T, Time> || TimePoint<T>)) ||
     (std::is_class_v<T> && !Tree<Given> && !String<T> && std::is_convertible_v<const Given&, T>));

template <typename Given, typename T>
concept Fits = Means<Given, Bare<T>> ||
               (Nullable<T> && (OneOf<Given, std::nullopt_t> || Means<Bare<Given>, Bare<T>>));

template <typename T>
concept Ordered = Number<T> || String<T> || OneOf<T, Time> || TimePoint<T> || Duration<T>;

// Writes the value in the form that a T has.
template <typename T, typename Given>
void write_as(stream::Output& out, const Given& value) {
  if constexpr (kIs<Given, std::optional>) {
    value ? write_as<T>(out, *value) : write(out, nullptr);
  } else if constexpr (OneOf<Given, T, std::nullopt_t> || (Integer<Given> && Number<T>) ||
                       (String<Given> && String<T>) || TimePoint<T>) {
    write(out, value);
  } else {
    write(out, static_cast<T>(value));
  }
}

template <typename T, typename Given>
Edit make_edit(std::string_view name, const char* path, const Given& value) {
  stream::Output out;
  write_as<T>(out, value);
  if constexpr (Integer<Given> && Integer<T>) {
    if (name == "$set" && (value < kLeast<T> || value > kMost<T>))
      argument_internal::refuse(out.text + " does not fit the C++ type of " + path);
  }
  return {Edit::Tag::kTyped, name, path, std::move(out.text)};
}

// `values` is a list if the operator takes one. An enumerator also matches its number.
template <typename T>
Condition make_condition(const char* path, std::string_view name, const auto& values) {
  const bool is_list = name == "$in";
  const auto text = [&](bool names_enumerators) {
    stream::Output out{.text = is_list ? "[" : "", .names_enumerators = names_enumerators};
    for (const auto& value : values) {
      write_as<T>(out, value);
      if (is_list) out.text += ',';
    }
    if (is_list) stream::close_container(out, ']');
    return out;
  };
  const stream::Output named = text(true);
  Condition condition(path, name, named.text);
  if (!named.has_enumerator) return condition;
  return Condition::in_either_form(condition, Condition(path, name, text(false).text));
}

template <typename T, typename Given>
Condition compare(const Field<T>& field, std::string_view name, const Given& value) {
  return make_condition<Bare<T>>(field.ashlar_path, name, std::span<const Given, 1>(&value, 1));
}

// What a field offers unless it is a struct, whose members could have these names.
template <typename T>
struct Tests {
  // It equals one of the values.
  template <std::ranges::forward_range Values = std::initializer_list<T>>
    requires Fits<std::ranges::range_value_t<Values>, std::optional<T>>
  Condition in(this const auto& self, const Values& values) {
    return make_condition<T>(self.ashlar_path, "$in", values);
  }
  // It is stored, though perhaps as null.
  Condition exists(this const auto& self) { return {self.ashlar_path, "$exists", "true"}; }
};

template <String T>
struct TextTests : Tests<T> {
  Condition contains(this const auto& self, argument_internal::Text part) {
    return {self.ashlar_path, "$contains", text_of(std::string_view(part))};
  }
  Condition starts_with(this const auto& self, argument_internal::Text start) {
    std::string expression = "^";
    for (const char byte : start)
      expression.append(std::string_view(R"(\^$.|?*+()[]{})").contains(byte) ? "\\" : "") += byte;
    return self.matches(expression);
  }
  // RE2 finds the regular expression in it.
  Condition matches(this const auto& self, argument_internal::Text expression) {
    return {self.ashlar_path, "$regex", text_of(std::string_view(expression))};
  }
  Condition equals_ignoring_case(this const auto& self, argument_internal::Text text) {
    return {self.ashlar_path, "$ieq", text_of(std::string_view(text))};
  }
};

template <typename T, typename Element = std::ranges::range_value_t<T>>
struct ArrayTests : Tests<T> {
  template <Fits<Element> Given = Element>
  Condition contains(this const auto& self, const Given& element) {
    return make_condition<Bare<Element>>(self.ashlar_path, "$eq", std::span(&element, 1));
  }
  template <std::ranges::forward_range Values = std::initializer_list<Element>>
    requires Fits<std::ranges::range_value_t<Values>, Element>
  Condition contains_all(this const auto& self, const Values& elements) {
    std::optional<Condition> all;
    for (const auto& each : elements) all = all ? *all && self.contains(each) : self.contains(each);
    return all.value_or(!Condition());  // as $all, an empty list matches nothing
  }
  // One element fulfils the whole condition, which is made from fields<Element>.
  Condition any(this const auto& self, const Condition& condition)
    requires Plain<Element>
  {
    return {self.ashlar_path, condition};
  }
  Condition has_size(this const auto& self, std::size_t size) {
    return {self.ashlar_path, "$size", std::to_string(size)};
  }

  template <Fits<Element> Given = Element>
  Edit push(this const auto& self, const Given& element) {
    return with_modifiers("$push", self.ashlar_path,
                          R"("$each":[)" + named(self.ashlar_path, element) + "]");
  }
  template <Fits<Element> Given = Element>
  Edit add_to_set(this const auto& self, const Given& element) {
    const std::string unless = numbered(R"(],"$unless":[)", element);
    return with_modifiers("$addToSet", self.ashlar_path,
                          R"("$each":[)" + named(self.ashlar_path, element) + unless + "]");
  }
  // Removes the elements that equal the value.
  template <Fits<Element> Given = Element>
  Edit pull(this const auto& self, const Given& element) {
    return with_modifiers(
        "$pull", self.ashlar_path,
        R"("$in":[)" + named(self.ashlar_path, element) + numbered(",", element) + "]");
  }

 private:
  // So that an object is never taken for a modifier or a condition.
  static Edit with_modifiers(std::string_view name, const char* path, const std::string& members) {
    return {Edit::Tag::kTyped, name, path, "{" + members + "}"};
  }
  static std::string named(const char* path, const auto& element) {
    return make_edit<Bare<Element>>("$set", path, element).operand;
  }
  // `lead` and the element as a macro stores it, if it has an enumerator. Otherwise nothing.
  static std::string numbered(std::string lead, const auto& element) {
    stream::Output out{.text = std::move(lead), .names_enumerators = false};
    write_as<Bare<Element>>(out, element);
    return out.has_enumerator ? std::move(out.text) : std::string();
  }
};

// An aggregate that has a Field for each member of T, under the same name.
template <typename T>
struct Members {
  struct Fields;
  consteval {
    std::vector<std::meta::info> members;
    for (const StoredMember& each : stored_members_of(^^T)) {
      members.push_back(
          std::meta::data_member_spec(std::meta::substitute(^^Field,
                                                            {
                                                                std::meta::type_of(each.member)}),
                                      {.name = std::meta::identifier_of(each.member)}));
    }
    std::meta::define_aggregate(^^Fields, members);
  }
};

// Dots are used as long as all names are plain, and then brackets.
consteval const char* path_to(std::string_view parent, std::string_view name) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";
  std::string path(parent);
  if (!name.empty() && name[0] > '9' && name.find_first_not_of(kPlain) == name.npos)
    return std::define_static_string(path.append(path.empty() ? "" : ".").append(name));
  if (!path.starts_with('$')) path = (path.empty() ? "$" : "$.") + path;
  return std::define_static_string(path.append("['").append(name).append("']"));
}

template <typename T>
consteval auto operations_of([[maybe_unused]] std::string_view path) {
  if constexpr (Plain<T>) {
    return [path]<std::size_t... kAt>(std::index_sequence<kAt...>) {
      return typename Members<T>::Fields{
          Field<typename[:std::meta::type_of(kStoredMembers<T>[kAt].member):]>(
              path_to(path, stored_name(kStoredMembers<T>[kAt].member)))...};
    }(std::make_index_sequence<kStoredMembers<T>.size()>());
  } else if constexpr (String<T> && !Custom<T>) {
    return TextTests<T>();
  } else if constexpr (Range<T> && !Map<T> && !Bytes<T> && !Custom<T>) {
    return ArrayTests<T>();
  } else {
    return Tests<T>();
  }
}

}  // namespace field_internal

// A member of type T. A struct, also in an optional, has the fields of its own members.
template <typename T>
struct Field : decltype(field_internal::operations_of<field_internal::Bare<T>>("")) {
  consteval explicit Field(const char* path)
      : decltype(field_internal::operations_of<field_internal::Bare<T>>(""))(
            field_internal::operations_of<field_internal::Bare<T>>(path)),
        ashlar_path(path) {}
  Field(const Field&) = default;

  // NOLINTBEGIN(google-explicit-constructor)
  operator IndexField() const { return ashlar_path; }
  operator std::string() const { return ashlar_path; }
  operator std::string_view() const { return ashlar_path; }
  operator Condition() const
    requires std::is_same_v<field_internal::Bare<T>, bool>
  {
    return {ashlar_path, "$eq", "true"};
  }
  // NOLINTEND(google-explicit-constructor)
  // In descending order.
  IndexField operator-() const { return descending(ashlar_path); }

  // The changes of a patch.
  template <field_internal::Fits<T> Given = T>
  document_internal::Edit operator=(const Given& value) const {
    return field_internal::make_edit<field_internal::Bare<T>>("$set", ashlar_path, value);
  }
  template <field_internal::Means<T> Given>
    requires field_internal::Number<T> || json_internal::Duration<T>
  document_internal::Edit operator+=(const Given& amount) const {
    return field_internal::make_edit<T>("$inc", ashlar_path, amount);
  }
  template <field_internal::Means<T> Given>
    requires field_internal::Number<T> || json_internal::Duration<T>
  document_internal::Edit operator-=(const Given& amount) const {
    document_internal::Edit edit = *this += amount;
    edit.operand = edit.operand.starts_with('-') ? edit.operand.substr(1) : '-' + edit.operand;
    return edit;
  }

  const char* ashlar_path;
};

// Each has the field on either side. Enums are stored by name, and so have no order.
#define ASHLAR_COMPARISON(sign, name, mirrored, is_allowed)               \
  template <typename T, field_internal::Fits<T> Given>                    \
    requires(is_allowed)                                                  \
  Condition operator sign(const Field<T>& field, const Given& value) {    \
    return field_internal::compare(field, name, value);                   \
  }                                                                       \
  template <typename T, field_internal::Fits<T> Given>                    \
    requires(is_allowed)                                                  \
  Condition operator sign(const Given& value, const Field<T>& field) {    \
    return field_internal::compare(field, mirrored, value);               \
  }                                                                       \
  template <typename A, typename B>                                       \
    requires json_internal::kIs<A, Field> || json_internal::kIs<B, Field> \
  Condition operator sign(const A&, const B&) = delete (                  \
      "compare a field with a value of its type; only numbers, texts and times have an order");
ASHLAR_COMPARISON(==, "$eq", "$eq", true)
ASHLAR_COMPARISON(!=, "$ne", "$ne", true)
ASHLAR_COMPARISON(<, "$lt", "$gt", field_internal::Ordered<field_internal::Bare<T>>)
ASHLAR_COMPARISON(<=, "$lte", "$gte", field_internal::Ordered<field_internal::Bare<T>>)
ASHLAR_COMPARISON(>, "$gt", "$lt", field_internal::Ordered<field_internal::Bare<T>>)
ASHLAR_COMPARISON(>=, "$gte", "$lte", field_internal::Ordered<field_internal::Bare<T>>)
#undef ASHLAR_COMPARISON

template <typename T>
inline constexpr auto fields = [] {
  static_assert(json_internal::Plain<T>,
                "fields<T> needs a plain struct, without a macro or to_json");
  return field_internal::operations_of<T>("");
}();

// The document's key, in filters and sorts.
inline constexpr Field<std::string> key_field("$key");

}  // namespace ashlar

#else

namespace ashlar {

template <typename T>
inline constexpr auto fields = [] {
  static_assert(false, "fields<T> needs Ashlar::reflection, or -std=c++26 -freflection");
  return 0;
}();

}  // namespace ashlar

#endif
