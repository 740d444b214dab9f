#include "commands/core/errors.h"

namespace ashlar::redis {
namespace {

// Begins the message of a command_error(). No message of the engine has a control character.
constexpr char kVerbatimMark = '\x01';
constexpr std::string_view kTryAgainCode = "TRYAGAIN ";
constexpr std::string_view kUncertainCode = "UNCERTAIN ";
constexpr std::size_t kExcerptBytes = 128;

std::string_view code_of(StatusCode code) {
  switch (code) {
    case StatusCode::kWrongType:
      return "WRONGTYPE ";
    case StatusCode::kConflict:
      return "TXCONFLICT ";
    case StatusCode::kDuplicate:
      return "DUPLICATE ";
    case StatusCode::kNoSpace:
      return "NOSPACE ";
    case StatusCode::kOutOfMemory:
      return "OOM ";
    case StatusCode::kReadOnly:
      return "MISCONF ";
    case StatusCode::kIoError:
    case StatusCode::kCorruption:
      return "IOERR ";
    default:
      return "ERR ";
  }
}

}  // namespace

Status command_error(std::string_view text) {
  return Status::invalid_argument(kVerbatimMark + std::string(text));
}

Status syntax_error() {
  return command_error("ERR syntax error");
}

Status arity_error(std::string_view name) {
  return command_error("ERR wrong number of arguments for '" + std::string(name) + "' command");
}

Status replica_refusal() {
  return command_error("READONLY You can't write against a read only replica.");
}

Status try_again(std::string_view reason) {
  return command_error(std::string(kTryAgainCode).append(reason));
}

bool is_try_again(const Status& status) {
  return !status.ok() && error_text(status).starts_with(kTryAgainCode);
}

Status uncertain_error(std::string_view reason) {
  return command_error(std::string(kUncertainCode) +
                       "the write may or may not have taken effect: " + std::string(reason));
}

bool is_uncertain(const Status& status) {
  return !status.ok() && error_text(status).starts_with(kUncertainCode);
}

Status aborted_exec(const Status& reason) {
  std::string text = error_text(reason);
  if (text.starts_with("ERR ")) text.erase(0, 4);
  return command_error("EXECABORT Transaction discarded because of: " + text);
}

std::string error_text(const Status& status) {
  const std::string_view message = status.message();
  if (message.starts_with(kVerbatimMark)) return std::string(message.substr(1));
  return std::string(code_of(status.code())).append(message);
}

bool is_command_error(const Status& status) {
  return status.is(StatusCode::kInvalidArgument) || status.is(StatusCode::kWrongType) ||
         status.is(StatusCode::kNotFound) || status.is(StatusCode::kDuplicate);
}

std::string excerpt(std::string_view argument) {
  return std::string(argument.substr(0, kExcerptBytes));
}

}  // namespace ashlar::redis
