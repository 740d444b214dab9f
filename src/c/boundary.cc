#include "c/boundary.h"

#include <algorithm>
#include <cstdlib>
#include <exception>
#include <new>
#include <stdexcept>
#include <string>

#include "base/release.h"
#include "index/index_definition.h"

namespace ashlar::c {
namespace {

// The C codes are the values of StatusCode, which may only grow at its end.
static_assert(ASHLAR_NOT_FOUND == static_cast<int>(StatusCode::kNotFound));
static_assert(ASHLAR_UNCERTAIN == static_cast<int>(StatusCode::kUncertain));

constexpr std::size_t kMaximumMessageBytes = 2047;

// It has no destructor, so that atexit handlers and thread destructors can still call the library.
struct LastFailure {
  ashlar_status code;
  char message[kMaximumMessageBytes + 1];
  char index[kMaximumIndexNameBytes + 1];
};
constinit thread_local LastFailure last_failure{};

bool is_status_code(ashlar_status code) {
  return code >= ASHLAR_OK && code <= ASHLAR_UNCERTAIN;
}

bool is_utf8_continuation(char byte) {
  return (static_cast<unsigned char>(byte) & 0xC0) == 0x80;
}

}  // namespace

ashlar_status fail(ashlar_status code, std::string_view message, std::string_view index) noexcept {
  if (message.empty()) message = ashlar_status_name(code);
  std::size_t size = std::min(message.size(), kMaximumMessageBytes);
  while (size > 0 && size < message.size() && is_utf8_continuation(message[size])) --size;
  // A zero byte from a key would cut the message short.
  *std::ranges::replace_copy(message.substr(0, size), last_failure.message, '\0', '?').out = '\0';
  last_failure.index[index.copy(last_failure.index, kMaximumIndexNameBytes)] = '\0';
  last_failure.code = code;
  return code;
}

std::string_view failed_index() {
  return last_failure.index;
}

ashlar_status fail_with_exception() noexcept {
  try {
    throw;
  } catch (const std::bad_alloc&) {
    return fail(ASHLAR_OUT_OF_MEMORY, "an allocation failed");
  } catch (const std::length_error& error) {
    return fail(ASHLAR_TOO_LARGE, error.what());
  } catch (const std::exception& error) {
    return fail(ASHLAR_ABORTED, error.what());
  } catch (...) {
    return fail(ASHLAR_ABORTED, "a callback threw an exception");
  }
}

Status status_of_callback(const std::function<ashlar_status()>& callback) {
  last_failure.code = ASHLAR_OK;
  const ashlar_status code = callback();
  if (code == ASHLAR_OK) return {};
  if (!is_status_code(code))
    return Status::aborted("the callback returned " + std::to_string(code));
  if (code == last_failure.code)
    return {static_cast<StatusCode>(code), {}, last_failure.message, last_failure.index};
  return {static_cast<StatusCode>(code),
          std::string("the callback returned: ") + ashlar_status_name(code)};
}

char* copy_for_caller(std::string_view bytes) {
  auto* const copy = static_cast<char*>(std::malloc(bytes.size() + 1));
  if (copy == nullptr) throw std::bad_alloc();
  *std::ranges::copy(bytes, copy).out = '\0';
  return copy;
}

}  // namespace ashlar::c

const char* ashlar_status_name(ashlar_status status) {
  if (status == ASHLAR_END) return "end";
  if (!ashlar::c::is_status_code(status)) return "unknown status";
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the names are string literals.
  return ashlar::to_string(static_cast<ashlar::StatusCode>(status)).data();
}

const char* ashlar_error_message() {
  return ashlar::c::last_failure.message;
}

const char* ashlar_version() {
  return ashlar::release_name().data();
}

void ashlar_free(void* buffer) {
  std::free(buffer);
}
