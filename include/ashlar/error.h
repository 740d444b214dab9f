// The exception of ashlar/ashlar.h.
//
//   try {
//     db.set("user:2", {{"mail", mail}});
//   } catch (const ashlar::Error& error) {
//     if (!error.is(ashlar::StatusCode::kDuplicate)) throw;
//     std::cout << "taken: " << error.index() << '\n';
//   }
#pragma once

#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

#include "ashlar/index.h"
#include "ashlar/result.h"

#ifndef __cpp_exceptions
#include "This header of Ashlar needs exceptions: without them, use ashlar/database.h"
#endif

namespace ashlar {

// A failed call. what() is Status::to_string().
class Error : public std::runtime_error {
 public:
  explicit Error(Status status)
      : std::runtime_error(status.to_string()),
        status_(std::make_shared<const Status>(std::move(status))) {}

  const Status& status() const noexcept { return *status_; }
  StatusCode code() const noexcept { return status_->code(); }
  bool is(StatusCode wanted) const noexcept { return status_->is(wanted); }
  // For kDuplicate, the name of the unique index; otherwise empty.
  std::string index() const { return duplicate_index(*status_); }

 private:
  std::shared_ptr<const Status> status_;  // shared, so that a copy cannot throw
};

// These turn the outcome of a call on Database into a value or an Error.
inline void or_throw(const Status& status) {
  if (!status.ok()) throw Error(status);
}
template <typename T>
T or_throw(Result<T> result) {
  or_throw(result.status());
  return *std::move(result);
}

}  // namespace ashlar
