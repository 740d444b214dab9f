// How every call of Ashlar reports failure: a code for the program, a message for the person.
#pragma once

#include <iosfwd>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "ashlar/compiler.h"

#pragma GCC visibility push(default)
namespace ashlar {

// Tells the caller what can be done about a failure, not where it arose.
enum class StatusCode : unsigned char {
  kOk = 0,
  kNotFound,         // no such key, file or database; nothing is wrong
  kInvalidArgument,  // the call is at fault: fix it; repeating it cannot help
  kTooLarge,         // a documented limit was exceeded; nothing was written
  kConflict,         // another commit got there first: run the transaction again
  kBusy,             // not now: another process has the database open, a writer changed files while
                     // they were read, or file descriptors or threads have run out
  kNoSpace,          // the disk is full; reads go on, and writes do again once there is room
  kReadOnly,         // opened read-only, or a write failed earlier: open the database anew
  kIoError,          // the operating system reported an error; the message has its name and file
  kCorruption,       // stored bytes are not what was written; the message has file and offset
  kUnsupported,      // written by a newer version, or by a build with other libraries
  kOutOfMemory,      // an allocation failed; nothing was changed
  kAborted,          // ended before it was done: a transaction was older than its age limit, or
                     // `progress` returned false
  kDuplicate,        // a unique index has the values already; the message has both keys
  kWrongType,        // the key holds one of the server's collections, not a plain value
  kUncertain,        // a connection failed during a write, which may or may not have taken effect
};

// The code's name as printed: "not found", "invalid argument", …
std::string_view to_string(StatusCode code);

namespace print_internal {
// Reached by a conversion, so that any operator of the program comes first.
template <typename Enum>
struct Named {
  Named(Enum given) : value(given) {}  // NOLINT(google-explicit-constructor)
  Enum value;
};
}  // namespace print_internal
template <typename Traits>
auto& operator<<(std::basic_ostream<char, Traits>& out, print_internal::Named<StatusCode> code) {
  return out << to_string(code.value);
}

// Refines a code for Ashlar's own layers. Its values are not part of the API.
enum class StatusSubcode : unsigned char;

// Success, or a code with a message. One pointer wide; null means success, so passing it is free.
//
// Threads: a Status is a value; distinct objects may be used freely from distinct threads.
class [[nodiscard]] Status {
 public:
  Status() noexcept = default;
  Status(StatusCode code, std::string message);
  Status(StatusCode code, StatusSubcode subcode, std::string message, std::string subject = {});
  Status(const Status& other) : state_(other.state_ == nullptr ? nullptr : copy(*other.state_)) {}
  Status& operator=(const Status& other) { return *this = Status(other); }
  Status(Status&&) noexcept = default;
  Status& operator=(Status&&) noexcept = default;
  ~Status() = default;

  // What a read of an absent key says: kNotFound, made without taking memory.
  static Status no_such_key() noexcept;
  static Status not_found(std::string m) { return {StatusCode::kNotFound, std::move(m)}; }
  static Status invalid_argument(std::string m) {
    return {StatusCode::kInvalidArgument, std::move(m)};
  }
  static Status too_large(std::string m) { return {StatusCode::kTooLarge, std::move(m)}; }
  static Status conflict(std::string m) { return {StatusCode::kConflict, std::move(m)}; }
  static Status busy(std::string m) { return {StatusCode::kBusy, std::move(m)}; }
  static Status no_space(std::string m) { return {StatusCode::kNoSpace, std::move(m)}; }
  static Status read_only(std::string m) { return {StatusCode::kReadOnly, std::move(m)}; }
  static Status io_error(std::string m) { return {StatusCode::kIoError, std::move(m)}; }
  static Status corruption(std::string m) { return {StatusCode::kCorruption, std::move(m)}; }
  static Status unsupported(std::string m) { return {StatusCode::kUnsupported, std::move(m)}; }
  static Status out_of_memory(std::string m) { return {StatusCode::kOutOfMemory, std::move(m)}; }
  static Status aborted(std::string m) { return {StatusCode::kAborted, std::move(m)}; }
  static Status duplicate(std::string m) { return {StatusCode::kDuplicate, std::move(m)}; }

  bool ok() const noexcept { return state_ == nullptr; }
  explicit operator bool() const noexcept { return ok(); }
  StatusCode code() const noexcept { return state_ ? state_->code : StatusCode::kOk; }
  bool is(StatusCode code) const noexcept { return this->code() == code; }
  StatusSubcode subcode() const noexcept { return state_ ? state_->subcode : StatusSubcode{}; }
  // What went wrong and where; empty on success.
  std::string_view message() const noexcept {
    return state_ ? std::string_view(state_->message) : std::string_view();
  }
  // The name of the unique index for kDuplicate, and the key for kConflict and kWrongType. Empty if
  // the failure has no such subject. A server names only the index.
  std::string_view subject() const noexcept {
    return state_ ? std::string_view(state_->subject) : std::string_view();
  }
  // The same failure in other words.
  Status with_message(std::string message) const;
  // "corruption: 000007.table: page 3: checksum does not match"; "ok" on success.
  std::string to_string() const;
  // A template, so that a program's own operator comes first.
  template <typename Traits>
  friend auto& operator<<(std::basic_ostream<char, Traits>& out, const Status& status) {
    return out << status.to_string();
  }

 private:
  struct State {
    StatusCode code;
    std::string message;
    bool shared = false;  // by all who have it, and never deleted
    StatusSubcode subcode{};
    std::string subject{};
  };
  struct Deleter {
    void operator()(const State* state) const noexcept;
  };
  using StatePointer = std::unique_ptr<const State, Deleter>;

  explicit Status(StatePointer state) noexcept : state_(std::move(state)) {}
  static StatePointer copy(const State& state);

  StatePointer state_;
};

// Whether the failure is the kBusy of a folder whose lock another process or handle holds.
bool is_locked_out(const Status& status);

}  // namespace ashlar
#pragma GCC visibility pop
