#include "ashlar/status.h"

#include <array>
#include <cstddef>
#include <new>

#include "base/status_subcode.h"

namespace ashlar {

std::string_view to_string(StatusCode code) {
  switch (code) {
    case StatusCode::kOk:
      return "ok";
    case StatusCode::kNotFound:
      return "not found";
    case StatusCode::kInvalidArgument:
      return "invalid argument";
    case StatusCode::kTooLarge:
      return "too large";
    case StatusCode::kConflict:
      return "conflict";
    case StatusCode::kBusy:
      return "busy";
    case StatusCode::kNoSpace:
      return "no space";
    case StatusCode::kReadOnly:
      return "read-only";
    case StatusCode::kIoError:
      return "i/o error";
    case StatusCode::kCorruption:
      return "corruption";
    case StatusCode::kUnsupported:
      return "unsupported";
    case StatusCode::kOutOfMemory:
      return "out of memory";
    case StatusCode::kAborted:
      return "aborted";
    case StatusCode::kWrongType:
      return "wrong type";
    case StatusCode::kDuplicate:
      return "duplicate";
    case StatusCode::kUncertain:
      return "uncertain";
  }
  return "unknown";
}

Status::Status(StatusCode code, std::string message)
    : state_(code == StatusCode::kOk ? nullptr : new State{code, std::move(message)}) {}

Status::Status(StatusCode code, StatusSubcode subcode, std::string message, std::string subject)
    : state_(code == StatusCode::kOk
                 ? nullptr
                 : new State{code, std::move(message), false, subcode, std::move(subject)}) {}

Status Status::with_message(std::string message) const {
  return {code(), subcode(), std::move(message), std::string(subject())};
}

// Out of the way of those who pass success on, in whose code it would take more room than the rest.
void Status::Deleter::operator()(const State* state) const noexcept {
  if (!state->shared) delete state;
}

Status::StatePointer Status::copy(const State& state) {
  return StatePointer(state.shared ? &state : new State(state));
}

Status Status::no_such_key() noexcept {
  // Never destroyed, as a Status may be looked at until the very end. So short a text is in the
  // string itself.
  alignas(State) static std::array<std::byte, sizeof(State)> memory;
  static const State* const state =
      new (memory.data()) State{StatusCode::kNotFound, "no such key", true};
  return Status(StatePointer(state));
}

std::string Status::to_string() const {
  std::string text(ashlar::to_string(code()));
  if (!message().empty()) text.append(": ").append(message());
  return text;
}

bool is_locked_out(const Status& status) {
  return status.subcode() == StatusSubcode::kLockedOut;
}

}  // namespace ashlar
