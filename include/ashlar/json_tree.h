// Reads and writes the JSON trees of nlohmann-json. Include ashlar/ashlar.h, not this header.
#pragma once

#include <limits>
#include <string>
#include <string_view>

#include "ashlar/json_stream.h"
#include "ashlar/json_types.h"

namespace ashlar::json_internal {

namespace stream = json_stream;

// NOLINTBEGIN(misc-no-recursion): the reader and the writer limit the depth

template <typename Function>
void each_element(stream::Input& in, Function element) {
  stream::read_array(
      in, [](stream::Input& /*in*/, void* own) { (*static_cast<Function*>(own))(); }, &element);
}

template <typename Function>
void each_member(stream::Input& in, Function member) {
  const auto call = [](stream::Input& /*in*/, std::string_view name, void* own) {
    (*static_cast<Function*>(own))(name);
  };
  stream::read_object(in, call, &member);
}

// The name is new. An ordered object would search all of its members for it, and copy them to grow.
template <Tree T>
T& add_member(T& object, std::string_view name) {
  auto& members = *object.template get_ptr<typename T::object_t*>();
  if constexpr (requires { members.capacity(); }) {
    if (members.size() == members.capacity()) {
      typename T::object_t larger;
      larger.reserve(2 * members.size() + 8);
      for (auto& [own, value] : members) larger.emplace_back(own, std::move(value));
      members.swap(larger);
    }
    return members.emplace_back(name, nullptr).second;
  } else {
    return members[std::string(name)];
  }
}

// A number that the tree would round is an error, or with `kMarksInexact` an infinity.
template <Tree T, bool kMarksInexact = false>
void read_tree(stream::Input& in, T& tree) {
  switch (stream::next_token(in)) {
    case stream::Token::kObject:
      tree = T::object();
      return each_member(in, [&](std::string_view name) {
        read_tree<T, kMarksInexact>(in, add_member(tree, name));
      });
    case stream::Token::kArray:
      tree = T::array();
      return each_element(in, [&] { read_tree<T, kMarksInexact>(in, tree.emplace_back()); });
    case stream::Token::kString:
      tree = std::string(stream::read_string(in));
      return;
    case stream::Token::kNull:
    case stream::Token::kBool:
      tree = stream::read_null(in) ? T() : T(stream::read_bool(in));
      return;
    default:
      break;
  }
  const std::size_t start = stream::offset_of(in);
  const auto [kind, integer, real] = stream::read_number(in);
  if (kind == stream::Number::Kind::kInteger) {
    tree = integer < 0 ? T(static_cast<int64_t>(integer)) : T(static_cast<uint64_t>(integer));
  } else if (kind == stream::Number::Kind::kReal || kMarksInexact) {
    tree = kind == stream::Number::Kind::kReal ? real : std::numeric_limits<double>::infinity();
  } else {
    stream::refuse_value(in, start,
                         "an integer of 64 bits, or a number whose digits a double keeps");
  }
}

template <Tree T>
void write_tree(stream::Output& out, const T& tree) {
  if (tree.is_structured()) {
    stream::open_container(out, tree.is_object() ? '{' : '[');
    for (auto each = tree.begin(); each != tree.end(); ++each) {
      if (tree.is_object()) {
        stream::write_string(out, each.key());
        out.text += ':';
      }
      write_tree(out, *each);
      out.text += ',';
    }
    stream::close_container(out, tree.is_object() ? '}' : ']');
  } else if (tree.is_string()) {
    stream::write_string(out, *tree.template get_ptr<const typename T::string_t*>());
  } else if (tree.is_number_float()) {
    stream::write_double(out, *tree.template get_ptr<const typename T::number_float_t*>());
  } else if (tree.is_number_unsigned()) {
    stream::write_integer(out, *tree.template get_ptr<const typename T::number_unsigned_t*>());
  } else if (tree.is_number()) {
    stream::write_integer(out, *tree.template get_ptr<const typename T::number_integer_t*>());
  } else if (tree.is_boolean()) {
    out.text += *tree.template get_ptr<const bool*>() ? "true" : "false";
  } else if (tree.is_null()) {
    out.text += "null";
  } else {
    stream::refuse_writing(out, "JSON cannot hold binary data or the result of a failed parse");
  }
}

// NOLINTEND(misc-no-recursion)

}  // namespace ashlar::json_internal
