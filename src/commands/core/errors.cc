#include "commands/core/errors.h"

#include <utility>

namespace ashlar::redis {
namespace {

constexpr std::size_t kExcerptBytes = 128;

// EXECABORT has the kind of its reason, but does not stand for it.
bool is_bare(const Status& status, ErrorKind kind) {
  return kind_of(status) == kind && !error_of(status).aborts_exec;
}

}  // namespace

Status command_error(std::string_view text) {
  return error_status(error_by_first_word(text));
}

Status command_error(ErrorKind kind, std::string_view message) {
  return error_status({kind, std::string(message)});
}

Status unknown_command(std::string_view name, std::string_view details) {
  return command_error(ErrorKind::kUnknownCommand,
                       "unknown command '" + excerpt(name) + "', " + std::string(details));
}

Status syntax_error() {
  return command_error("ERR syntax error");
}

Status arity_error(std::string_view name) {
  return command_error("ERR wrong number of arguments for '" + std::string(name) + "' command");
}

Status not_in_cluster(std::string_view what) {
  return command_error("ERR " + std::string(what) + " is not allowed in cluster mode");
}

Status replica_refusal() {
  return command_error("READONLY You can't write against a read only replica.");
}

Status try_again(std::string_view reason) {
  return command_error(ErrorKind::kTryAgain, reason);
}

bool is_try_again(const Status& status) {
  return is_bare(status, ErrorKind::kTryAgain);
}

Status uncertain_error(std::string_view reason) {
  return command_error(ErrorKind::kUncertain,
                       "the write may or may not have taken effect: " + std::string(reason));
}

bool is_uncertain(const Status& status) {
  return is_bare(status, ErrorKind::kUncertain);
}

Status aborted_exec(const Status& reason) {
  Error error = error_of(reason);
  error.aborts_exec = true;
  const Status aborted = error_status(std::move(error));
  return {aborted.code(), aborted.subcode(), std::string(aborted.message()),
          std::string(reason.subject())};
}

std::string error_text(const Status& status) {
  return write_error(error_of(status));
}

bool is_command_error(const Status& status) {
  return status.is(StatusCode::kInvalidArgument) || status.is(StatusCode::kWrongType) ||
         status.is(StatusCode::kNotFound) || status.is(StatusCode::kDuplicate);
}

std::string excerpt(std::string_view argument) {
  return std::string(argument.substr(0, kExcerptBytes));
}

}  // namespace ashlar::redis
