// Conversions between JavaScript values and C++, over Node-API.
//
// Inside the addon, errors travel as the exception Failure. The entry points in addon.cc and
// scheduler.cc turn it into a JavaScript error, so no exception reaches Node.
#pragma once

#include <node_api.h>

#include <array>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/result.h"

namespace ashlar::node {

struct Failure {
  Status status;
};

inline void require(Status status) {
  if (!status.ok()) throw Failure{std::move(status)};
}

template <typename T>
T require(Result<T> result) {
  if (!result.ok()) throw Failure{std::move(result).status()};
  return std::move(result).value();
}

// Returns false for kNotFound, and throws any other error.
inline bool found(Status status) {
  if (status.is(StatusCode::kNotFound)) return false;
  require(std::move(status));
  return true;
}

// Throws unless a Node-API call succeeded.
void check(napi_status status);

// Describes the exception that is being handled.
Status current_failure();

template <typename Function>
Status status_of_call(Function function) {
  try {
    function();
    return {};
  } catch (...) {
    return current_failure();
  }
}

bool is_ascii(std::string_view bytes);

// A JavaScript value, valid until the current callback returns.
class Value {
 public:
  Value(napi_env env, napi_value value) : env_(env), value_(value) {}

  bool is_undefined() const;
  bool is_string() const;
  bool boolean() const;
  int64_t integer() const;
  int64_t bigint() const;
  // A copy of a Uint8Array's bytes, or a string as UTF-8.
  std::string bytes() const;
  // The memory of a Uint8Array.
  std::span<char> memory() const;
  std::vector<Value> elements() const;
  std::vector<std::string> byte_strings() const;
  Value operator[](const char* name) const;

 private:
  friend class Bytes;

  napi_env env_;
  napi_value value_;
};

// Like Value::bytes(), but without an allocation for a Uint8Array or a short string.
class Bytes {
 public:
  explicit Bytes(const Value& value);
  Bytes(const Bytes&) = delete;
  Bytes& operator=(const Bytes&) = delete;

  std::string_view view() const { return view_; }

 private:
  std::array<char, 256> short_text_;
  std::string long_text_;
  std::string_view view_;
};

// Creates JavaScript values.
struct Js {
  napi_value undefined() const;
  napi_value boolean(bool value) const;
  napi_value number(double value) const;
  napi_value count(uint64_t value) const { return number(static_cast<double>(value)); }
  napi_value bigint(int64_t value) const;
  napi_value text(std::string_view utf8) const;
  napi_value ascii(std::string_view characters) const;
  napi_value buffer(std::string_view bytes) const;
  // A Buffer also with `as_text`, if the bytes are not UTF-8.
  napi_value value(std::string_view bytes, bool as_text) const;
  // An array, which costs less than an object.
  napi_value tuple(std::initializer_list<napi_value> elements) const {
    return array(elements, std::identity());
  }
  napi_value object(std::initializer_list<std::pair<const char*, napi_value>> members) const;
  // An Error whose `code` names the status.
  napi_value error(const Status& status) const;

  template <typename Items, typename Convert>
  napi_value array(const Items& items, Convert convert) const {
    napi_value result = nullptr;
    check(napi_create_array_with_length(env, items.size(), &result));
    uint32_t index = 0;
    for (const auto& item : items) check(napi_set_element(env, result, index++, convert(item)));
    return result;
  }

  napi_env env;
};

}  // namespace ashlar::node
