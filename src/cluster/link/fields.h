// The encoding of structs that list their fields: integers as varints, strings and vectors with
// their lengths. Only the last field of a message may be optional.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/coding.h"

namespace ashlar::cluster {

// Is specialised with `static void visit(auto& object, auto& each)`, which calls each(fields…).
template <typename Struct>
struct Fields;

class FieldWriter {
 public:
  void operator()(const auto&... fields) { (write(fields), ...); }

  std::string bytes;

 private:
  template <typename Value>
  void write(const Value& value) {
    if constexpr (std::is_integral_v<Value> || std::is_enum_v<Value>) {
      append_varint(&bytes, static_cast<uint64_t>(value));
    } else if constexpr (std::is_convertible_v<Value, std::string_view>) {
      append_prefixed(&bytes, value);
    } else {
      Fields<Value>::visit(value, *this);
    }
  }
  template <typename Value>
  void write(const std::vector<Value>& values) {
    append_varint(&bytes, values.size());
    for (const Value& value : values) write(value);
  }
  template <typename Value>
  void write(const std::optional<Value>& value) {
    if (value) write(*value);
  }
};

// An enumerator may come out as any value of its underlying type.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : in_(bytes) {}

  void operator()(auto&... fields) { (read(fields), ...); }
  bool is_complete() const { return in_.ok() && in_.left() == 0; }

 private:
  template <typename Value>
  void read(Value& value) {
    if constexpr (std::is_integral_v<Value> || std::is_enum_v<Value>) {
      value = static_cast<Value>(in_.varint());
    } else if constexpr (std::is_convertible_v<Value, std::string_view>) {
      value = in_.prefixed();
    } else {
      Fields<Value>::visit(value, *this);
    }
  }
  template <typename Value>
  void read(std::vector<Value>& values) {
    for (uint64_t left = in_.varint(); left > 0 && in_.ok(); --left) read(values.emplace_back());
  }
  template <typename Value>
  void read(std::optional<Value>& value) {
    if (in_.ok() && in_.left() > 0) read(value.emplace());
  }

  ByteReader in_;
};

template <typename Struct>
std::string encode_fields(const Struct& object) {
  FieldWriter writer;
  writer(object);
  return std::move(writer.bytes);
}

// Fields that are views point into `bytes`.
template <typename Struct>
std::optional<Struct> decode_fields(std::string_view bytes) {
  std::optional<Struct> object(std::in_place);
  FieldReader reader(bytes);
  reader(*object);
  if (!reader.is_complete()) object.reset();
  return object;
}

}  // namespace ashlar::cluster
