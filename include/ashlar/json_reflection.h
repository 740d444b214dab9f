// Lists the members of a struct and the enumerators of an enum. Include ashlar/ashlar.h, not this
// header. Without -std=c++26 -freflection, it lists none.
#pragma once

#include <span>
#include <string_view>

#include "ashlar/json_stream.h"

#ifdef __cpp_impl_reflection
#include <meta>
#include <string>
#include <vector>
#endif

namespace ashlar {

#ifdef __cpp_impl_reflection

// The stored name of a member or enumerator:
//
//   struct Parcel { [[=ashlar::name("weight-kg")]] double weight = 0; };
struct name {
  consteval explicit name(std::string_view given) : text(std::define_static_string(given)) {}
  const char* text;
};

namespace json_internal {

consteval std::string_view stored_name(std::meta::info part) {
  const auto given = std::meta::annotations_of_with_type(part, ^^name);
  return given.empty() ? std::meta::identifier_of(part) : std::meta::extract<name>(given[0]).text;
}

struct StoredMember {
  std::meta::info member;
  std::size_t offset;
};

// Those of its bases come first.
consteval std::vector<StoredMember> stored_members_of(std::meta::info type,
                                                      std::size_t offset = 0) {
  constexpr auto kAll = std::meta::access_context::unchecked();
  const auto offset_of = [offset](std::meta::info part) {
    return offset + static_cast<std::size_t>(std::meta::offset_of(part).bytes);
  };
  std::vector<StoredMember> fields;
  for (const std::meta::info base : std::meta::bases_of(type, kAll)) {
    for (const StoredMember& field : stored_members_of(std::meta::type_of(base), offset_of(base)))
      fields.push_back(field);
  }
  for (const std::meta::info member : std::meta::nonstatic_data_members_of(type, kAll))
    fields.push_back({member, offset_of(member)});
  return fields;
}

// Why the struct cannot be stored; empty if it can.
consteval std::string_view obstacle_in(std::meta::info type) {
  const auto refuse = [type](std::string_view why) {
    return std::define_static_string(std::string(std::meta::display_string_of(type)) +
                                     " has no JSON form, because " + std::string(why));
  };
  if (!std::meta::is_default_constructible_type(type)) return refuse("it has no default value");
  const std::vector<StoredMember> fields = stored_members_of(type);
  for (std::size_t at = 0; at < fields.size(); ++at) {
    const std::meta::info member = fields[at].member;
    if (!std::meta::is_public(member) || !std::meta::has_identifier(member))
      return refuse("it has private or unnamed members; give it a to_json and a from_json");
    const std::string_view stored = stored_name(member);
    const std::meta::info held = std::meta::type_of(member);
    if (std::meta::is_bit_field(member) || std::meta::is_const_type(held) ||
        std::meta::is_reference_type(held) || std::meta::is_pointer_type(held) ||
        held == std::meta::dealias(^^std::string_view)) {
      return refuse(
          "its member " + std::string(std::meta::identifier_of(member)) +
          " could not be read back: it is a view, pointer, reference, const or bit-field");
    }
    for (const char byte : stored) {
      if (byte == '"' || byte == '\\' || byte == '\'' || (byte >= 0 && byte < ' '))
        return refuse("a stored name has a quote, a backslash or a control character");
    }
    for (std::size_t other = 0; other < at; ++other) {
      if (stored_name(fields[other].member) == stored)
        return refuse("two of its members are stored as " + std::string(stored));
    }
  }
  return {};
}

template <typename T>
inline constexpr auto kStoredMembers = std::define_static_array(stored_members_of(^^T));

template <std::meta::info kMember>
inline constexpr std::string_view kLabel =
    std::define_static_string('"' + std::string(stored_name(kMember)) + "\":");

template <typename Enum>
inline constexpr auto kEnumerators = []<std::size_t... kAt>(std::index_sequence<kAt...>) {
  return std::array<json_stream::Enumerator, sizeof...(kAt)>{json_stream::Enumerator{
      std::define_static_string(stored_name(std::meta::enumerators_of(^^Enum)[kAt])),
      std::to_underlying([:std::meta::enumerators_of(^^Enum)[kAt]:])}...};
}(std::make_index_sequence<std::meta::enumerators_of(^^Enum).size()>());

// What tells an alternative of a variant from the others.
template <typename T>
inline constexpr std::string_view kTag = std::define_static_string(
    std::meta::has_identifier(^^T) ? stored_name(^^T) : std::meta::display_string_of(^^T));

}  // namespace json_internal

#else

namespace json_internal {

template <typename Enum>
inline constexpr std::span<const json_stream::Enumerator> kEnumerators{};
template <typename T>
inline constexpr std::string_view kTag{};

}  // namespace json_internal

#endif

}  // namespace ashlar
