// The boundary between C and C++: a Status or an exception becomes a code and a message, and a
// Result becomes an output argument. The body of every C function that can fail runs in guarded().
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>
#include <type_traits>

#include "ashlar/c.h"
#include "ashlar/result.h"
#include "base/try.h"

namespace ashlar::c {

// Records the calling thread's last failure, without allocating, and returns `code`.
ashlar_status fail(ashlar_status code, std::string_view message,
                   std::string_view index = {}) noexcept;
// The same for the exception that is being handled.
ashlar_status fail_with_exception() noexcept;

// The unique index that has caused that failure, or nothing.
std::string_view failed_index();

// Runs a user's callback that returns a code. The Status has the message of the call that failed in
// it with that code, if there was one.
Status status_of_callback(const std::function<ashlar_status()>& callback);

// A copy for ashlar_free(), followed by a zero byte. Throws std::bad_alloc.
char* copy_for_caller(std::string_view bytes);

template <typename Body>
ashlar_status guarded(const Body& body) noexcept {
  try {
    const Status status = body();
    return status.ok() ? ASHLAR_OK
                       : fail(static_cast<ashlar_status>(status.code()), status.message(),
                              status.is(StatusCode::kDuplicate) ? status.subject() : "");
  } catch (...) {
    return fail_with_exception();
  }
}

// Stores the Result of `body` in `*output`, or zero if it fails.
template <typename Output, typename Body>
ashlar_status produce(Output* output, const Body& body) noexcept {
  if (output == nullptr) return fail(ASHLAR_INVALID_ARGUMENT, "the output argument is NULL");
  *output = {};
  return guarded([&]() -> Status {
    ASHLAR_TRY_ASSIGN(*output, body());
    return {};
  });
}

template <typename Output, typename Body>
ashlar_status produce_optional(Output* output, const Body& body) noexcept {
  Output ignored{};
  return produce(output != nullptr ? output : &ignored, body);
}

// The same for a Result that converts to a string_view. `size` may be null.
template <typename Body>
ashlar_status produce_bytes(char** output, std::size_t* size, const Body& body) noexcept {
  if (size != nullptr) *size = 0;
  return produce(output, [&]() -> Result<char*> {
    ASHLAR_TRY_ASSIGN(const auto owner, body());
    const std::string_view bytes = owner;
    char* const copy = copy_for_caller(bytes);
    if (size != nullptr) *size = bytes.size();
    return copy;
  });
}

// Calls `function` with the values of converted arguments, or returns the error of the first that
// could not be converted. The function's return type must be constructible from a Status.
template <typename Function, typename... Values>
auto call(const Function& function, const Result<Values>&... arguments) {
  using Returned = std::invoke_result_t<const Function&, const Values&...>;
  for (const Status* status : {&arguments.status()...}) {
    if (!status->ok()) return Returned(*status);
  }
  return std::invoke(function, *arguments...);
}

// An argument of call() that needs no conversion.
template <typename Value>
Result<Value> plain(Value value) {
  return value;
}

}  // namespace ashlar::c
