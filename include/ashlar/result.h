// A value, or the Status that says why there is none.
#pragma once

#include <optional>
#include <type_traits>
#include <utility>

#include "ashlar/status.h"

#pragma GCC visibility push(default)
namespace ashlar {

// Ends the process: what reading the value of a failed Result does.
[[noreturn]] void end_for_missing_value(const Status& status) noexcept;

// Holds either a T or a Status that is not ok.
//
// Reading the value of a failed Result is a programming error and ends the process with the
// status on standard error; test ok() first.
template <typename T>
class [[nodiscard]] Result {
 public:
  Result(T value) : value_(std::move(value)) {}         // NOLINT(google-explicit-constructor)
  Result(Status status) : status_(std::move(status)) {  // NOLINT(google-explicit-constructor)
    if (status_.ok()) status_ = Status::invalid_argument("Result made of an ok Status");
  }

  bool ok() const noexcept { return value_.has_value(); }
  // Whether the call succeeded, whatever its value is. It does not compile where it would be taken
  // for the answer: on a Result<bool>, or on a number or an optional that is not kept.
  explicit operator bool() const& noexcept { return ok(); }
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"  // the reason of a deleted function
  explicit operator bool() const&
    requires std::is_same_v<T, bool>
  = delete ("write .value() for the answer, or .ok() for the call's success");
  explicit operator bool() const&&
    requires(std::is_arithmetic_v<T> || requires(T value) { value.has_value(); })
  = delete ("write .value() for the answer, or .ok() for the call's success");
#pragma GCC diagnostic pop
  const Status& status() const& noexcept { return status_; }
  Status status() && noexcept { return std::move(status_); }

  T& value() & {
    require();
    return *value_;
  }
  const T& value() const& {
    require();
    return *value_;
  }
  T value() && {
    require();
    return std::move(*value_);
  }
  // It returns `otherwise` after any failure, so it takes an I/O error or corruption for absence.
  template <typename U>
  T value_or(U&& otherwise) const& {
    return value_ ? *value_ : static_cast<T>(std::forward<U>(otherwise));
  }

  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T operator*() && { return std::move(*this).value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

 private:
  void require() const {
    if (!value_) [[unlikely]]
      end_for_missing_value(status_);
  }

  Status status_;
  std::optional<T> value_;
};

// How a call ended that returned either of the two. Refers to its argument.
inline const Status& status_of(const Status& status) noexcept {
  return status;
}
template <typename T>
const Status& status_of(const Result<T>& result) noexcept {
  return result.status();
}

namespace argument_internal {
template <typename T>
concept HasStatus = requires(const T& outcome) { status_of(outcome); };
}  // namespace argument_internal

}  // namespace ashlar
#pragma GCC visibility pop
