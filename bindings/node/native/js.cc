#include "js.h"

#include <exception>
#include <new>

#include "ashlar/index.h"

namespace ashlar::node {
namespace {

// Calls a Node-API function that returns its result through its last parameter.
template <typename T, typename Function, typename... Arguments>
T result_of(Function function, Arguments... arguments) {
  T result{};
  check(function(arguments..., &result));
  return result;
}

template <typename Function>
napi_value string_of(Function create, napi_env env, std::string_view bytes) {
  napi_value result = nullptr;
  if (create(env, bytes.data(), bytes.size(), &result) != napi_ok) {
    require(Status::too_large("the value is too long for a string; use the buffer encoding"));
  }
  return result;
}

// abstract-level's code where it has one.
const char* error_code(StatusCode code) {
  switch (code) {
    case StatusCode::kIoError:
      return "LEVEL_IO_ERROR";
    case StatusCode::kCorruption:
      return "LEVEL_CORRUPTION";
    case StatusCode::kAborted:
      return "LEVEL_ABORTED";
    case StatusCode::kUnsupported:
      return "LEVEL_NOT_SUPPORTED";
    case StatusCode::kReadOnly:
      return "LEVEL_READONLY";
    case StatusCode::kNotFound:
      return "ASHLAR_NOT_FOUND";
    case StatusCode::kInvalidArgument:
      return "ASHLAR_INVALID_ARGUMENT";
    case StatusCode::kTooLarge:
      return "ASHLAR_TOO_LARGE";
    case StatusCode::kConflict:
      return "ASHLAR_CONFLICT";
    case StatusCode::kBusy:
      return "ASHLAR_BUSY";
    case StatusCode::kNoSpace:
      return "ASHLAR_NO_SPACE";
    case StatusCode::kOutOfMemory:
      return "ASHLAR_OUT_OF_MEMORY";
    case StatusCode::kDuplicate:
      return "ASHLAR_DUPLICATE";
    case StatusCode::kUncertain:
      return "ASHLAR_UNCERTAIN";
    case StatusCode::kWrongType:
      return "ASHLAR_WRONG_TYPE";
    default:
      return "ASHLAR_ERROR";
  }
}

}  // namespace

void check(napi_status status) {
  if (status == napi_ok) return;
  require(Status::invalid_argument("Node-API call failed with status " + std::to_string(status)));
}

Status current_failure() {
  try {
    throw;
  } catch (Failure& failure) {
    return std::move(failure.status);
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("out of memory");
  } catch (const std::exception& exception) {
    return Status::invalid_argument(exception.what());
  }
}

bool is_ascii(std::string_view bytes) {
  unsigned char all = 0;
  for (const char byte : bytes) all |= static_cast<unsigned char>(byte);
  return all < 0x80;
}

bool Value::is_undefined() const {
  return result_of<napi_valuetype>(napi_typeof, env_, value_) == napi_undefined;
}

bool Value::is_string() const {
  return result_of<napi_valuetype>(napi_typeof, env_, value_) == napi_string;
}

bool Value::boolean() const {
  return result_of<bool>(napi_get_value_bool, env_, value_);
}

int64_t Value::integer() const {
  return result_of<int64_t>(napi_get_value_int64, env_, value_);
}

int64_t Value::bigint() const {
  int64_t number = 0;
  bool exact = false;
  check(napi_get_value_bigint_int64(env_, value_, &number, &exact));
  if (!exact) require(Status::invalid_argument("the integer does not fit into 64 bits"));
  return number;
}

std::string Value::bytes() const {
  return std::string(Bytes(*this).view());
}

std::span<char> Value::memory() const {
  if (!result_of<bool>(napi_is_buffer, env_, value_)) {
    require(Status::invalid_argument("expected a string, Buffer or Uint8Array"));
  }
  void* data = nullptr;
  std::size_t size = 0;
  check(napi_get_buffer_info(env_, value_, &data, &size));
  return {static_cast<char*>(data), size};
}

std::vector<Value> Value::elements() const {
  const auto length = result_of<uint32_t>(napi_get_array_length, env_, value_);
  std::vector<Value> values;
  values.reserve(length);
  for (uint32_t i = 0; i < length; ++i) {
    values.emplace_back(env_, result_of<napi_value>(napi_get_element, env_, value_, i));
  }
  return values;
}

std::vector<std::string> Value::byte_strings() const {
  std::vector<std::string> strings;
  for (const Value& element : elements()) strings.push_back(element.bytes());
  return strings;
}

Value Value::operator[](const char* name) const {
  return {env_, result_of<napi_value>(napi_get_named_property, env_, value_, name)};
}

Bytes::Bytes(const Value& value) {
  const auto copy_text = [&](char* to, std::size_t capacity, std::size_t* size) {
    return napi_get_value_string_utf8(value.env_, value.value_, to, capacity, size);
  };
  std::size_t size = 0;
  if (copy_text(short_text_.data(), short_text_.size(), &size) != napi_ok) {
    const std::span<char> memory = value.memory();
    view_ = {memory.data(), memory.size()};
    return;
  }
  // Node truncates at a character boundary and appends a NUL.
  constexpr std::size_t kLongestCharacterBytes = 4;
  if (size + kLongestCharacterBytes < short_text_.size()) {
    view_ = {short_text_.data(), size};
    return;
  }
  check(copy_text(nullptr, 0, &size));
  long_text_.resize(size + 1);
  check(copy_text(long_text_.data(), long_text_.size(), &size));
  view_ = {long_text_.data(), size};
}

napi_value Js::undefined() const {
  return result_of<napi_value>(napi_get_undefined, env);
}

napi_value Js::boolean(bool value) const {
  return result_of<napi_value>(napi_get_boolean, env, value);
}

napi_value Js::number(double value) const {
  return result_of<napi_value>(napi_create_double, env, value);
}

napi_value Js::bigint(int64_t value) const {
  return result_of<napi_value>(napi_create_bigint_int64, env, value);
}

napi_value Js::text(std::string_view utf8) const {
  return string_of(napi_create_string_utf8, env, utf8);
}

napi_value Js::ascii(std::string_view characters) const {
  return string_of(napi_create_string_latin1, env, characters);
}

napi_value Js::buffer(std::string_view bytes) const {
  return result_of<napi_value>(napi_create_buffer_copy, env, bytes.size(), bytes.data(), nullptr);
}

napi_value Js::value(std::string_view bytes, bool as_text) const {
  if (!as_text) return buffer(bytes);
  if (is_ascii(bytes)) return ascii(bytes);
  napi_value result = text(bytes);
  // Decoding replaces what is not UTF-8, so such bytes do not come back from the string.
  return Bytes(Value(env, result)).view() == bytes ? result : buffer(bytes);
}

napi_value Js::object(std::initializer_list<std::pair<const char*, napi_value>> members) const {
  auto* result = result_of<napi_value>(napi_create_object, env);
  for (const auto& [name, value] : members)
    check(napi_set_named_property(env, result, name, value));
  return result;
}

napi_value Js::error(const Status& status) const {
  auto* result = result_of<napi_value>(napi_create_error, env, text(error_code(status.code())),
                                       text(status.message()));
  if (status.is(StatusCode::kAborted)) {
    check(napi_set_named_property(env, result, "name", text("AbortError")));
  }
  if (status.is(StatusCode::kDuplicate))
    check(napi_set_named_property(env, result, "index", text(duplicate_index(status))));
  if (is_locked_out(status)) check(napi_set_named_property(env, result, "locked", boolean(true)));
  return result;
}

}  // namespace ashlar::node
