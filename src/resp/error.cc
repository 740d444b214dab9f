#include "resp/error.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/status_subcode.h"

namespace ashlar::redis {
namespace {

constexpr std::string_view kGenericWord = "ERR ";
constexpr std::string_view kExecAbortPrefix = "EXECABORT Transaction discarded because of: ";

struct ErrorSpec {
  // Redis leaves ERR out after EXECABORT.
  std::string_view prefix(bool aborts_exec) const {
    return aborts_exec && word == kGenericWord ? std::string_view() : word;
  }

  ErrorKind kind;
  StatusCode code;
  std::string_view word;
  std::string_view tag;
  std::string_view opening = {};  // of the message, where Redis fixes it
};

// A code, and a word without a tag, stand for the first row that has them.
constexpr ErrorSpec kErrorSpecs[] = {
    {ErrorKind::kInvalidArgument, StatusCode::kInvalidArgument, "ERR ", " [invalid-argument]"},
    {ErrorKind::kNotFound, StatusCode::kNotFound, "ERR ", " [not-found]"},
    {ErrorKind::kTooLarge, StatusCode::kTooLarge, "ERR ", " [too-large]"},
    {ErrorKind::kBusy, StatusCode::kBusy, "ERR ", " [busy]"},
    {ErrorKind::kUnsupported, StatusCode::kUnsupported, "ERR ", " [unsupported]"},
    {ErrorKind::kAborted, StatusCode::kAborted, "ERR ", " [aborted]"},
    {ErrorKind::kConflict, StatusCode::kConflict, "TXCONFLICT ", " [conflict]"},
    {ErrorKind::kNoSpace, StatusCode::kNoSpace, "NOSPACE ", " [no-space]"},
    {ErrorKind::kReadOnly, StatusCode::kReadOnly, "MISCONF ", " [read-only]"},
    {ErrorKind::kIoError, StatusCode::kIoError, "IOERR ", " [io-error]"},
    {ErrorKind::kCorruption, StatusCode::kCorruption, "IOERR ", " [corruption]"},
    {ErrorKind::kOutOfMemory, StatusCode::kOutOfMemory, "OOM ", " [out-of-memory]"},
    {ErrorKind::kDuplicate, StatusCode::kDuplicate, "DUPLICATE ", " [duplicate]"},
    {ErrorKind::kWrongType, StatusCode::kWrongType, "WRONGTYPE ", " [wrong-type]"},
    {ErrorKind::kUnknownCommand, StatusCode::kUnsupported, "ERR ", " [unknown-command]",
     "unknown command"},
    {ErrorKind::kProtocol, StatusCode::kInvalidArgument, "ERR ", " [protocol]", "Protocol error"},
    {ErrorKind::kNoPasswordSet, StatusCode::kInvalidArgument, "ERR ", " [no-password-set]",
     "AUTH <password>"},
    {ErrorKind::kNoAuth, StatusCode::kInvalidArgument, "NOAUTH ", " [no-auth]"},
    {ErrorKind::kWrongPassword, StatusCode::kInvalidArgument, "WRONGPASS ", " [wrong-password]"},
    {ErrorKind::kNoPermission, StatusCode::kInvalidArgument, "NOPERM ", " [no-permission]"},
    {ErrorKind::kLoading, StatusCode::kBusy, "LOADING ", " [loading]"},
    {ErrorKind::kReplica, StatusCode::kReadOnly, "READONLY ", " [replica]"},
    {ErrorKind::kMasterDown, StatusCode::kBusy, "MASTERDOWN ", " [master-down]"},
    {ErrorKind::kNoReplicas, StatusCode::kBusy, "NOREPLICAS ", " [no-replicas]"},
    {ErrorKind::kUncertain, StatusCode::kUncertain, "UNCERTAIN ", " [uncertain]"},
    {ErrorKind::kTooOld, StatusCode::kNotFound, "TOOOLD ", " [too-old]"},
    {ErrorKind::kTransactionAborted, StatusCode::kConflict, "TXABORTED ", " [restart]"},
    {ErrorKind::kTransactionExpired, StatusCode::kAborted, "TXABORTED ", " [expired]"},
    {ErrorKind::kMoved, StatusCode::kBusy, "MOVED ", " [moved]"},
    {ErrorKind::kAsk, StatusCode::kBusy, "ASK ", " [ask]"},
    {ErrorKind::kTryAgain, StatusCode::kBusy, "TRYAGAIN ", " [try-again]"},
    {ErrorKind::kClusterDown, StatusCode::kBusy, "CLUSTERDOWN ", " [cluster-down]"},
    {ErrorKind::kCrossSlot, StatusCode::kInvalidArgument, "CROSSSLOT ", " [cross-slot]"},
    {ErrorKind::kCrossShard, StatusCode::kInvalidArgument, "ERR ", " [cross-shard]"},
    {ErrorKind::kOther, StatusCode::kInvalidArgument, "", " [other-error]"}};
static_assert(std::size(kErrorSpecs) == static_cast<std::size_t>(ErrorKind::kOther));

template <typename Predicate>
const ErrorSpec& first_error_spec(Predicate matches) {
  const ErrorSpec* const spec = std::ranges::find_if(kErrorSpecs, matches);
  ASHLAR_CHECK(spec != std::end(kErrorSpecs));
  return *spec;
}

const ErrorSpec& error_spec_of(ErrorKind kind) {
  return first_error_spec([kind](const ErrorSpec& spec) { return spec.kind == kind; });
}

}  // namespace

std::string write_error(Error error) {
  std::ranges::replace_if(error.message, [](char c) { return c == '\r' || c == '\n'; }, ' ');
  const ErrorSpec& spec = error_spec_of(error.kind);
  std::string text(error.aborts_exec ? kExecAbortPrefix : std::string_view());
  text.append(spec.prefix(error.aborts_exec)).append(error.message);
  if (read_error(text) != error) text.append(spec.tag);
  return text;
}

Error read_error(std::string_view text) {
  const bool aborts_exec = text.starts_with(kExecAbortPrefix);
  if (aborts_exec) text.remove_prefix(kExecAbortPrefix.size());
  // Without a tag, the longest match at the beginning decides.
  ErrorKind kind = aborts_exec ? ErrorKind::kInvalidArgument : ErrorKind::kOther;
  std::string_view message = text;
  std::size_t longest = 0;
  for (const ErrorSpec& spec : kErrorSpecs) {
    const std::string_view prefix = spec.prefix(aborts_exec);
    const bool is_bare_word = text == prefix.substr(0, prefix.size() - 1);
    if (!text.starts_with(prefix) && !is_bare_word) continue;
    const std::string_view rest = text.substr(std::min(prefix.size(), text.size()));
    if (rest.ends_with(spec.tag)) {
      return {spec.kind, std::string(rest.substr(0, rest.size() - spec.tag.size())), aborts_exec};
    }
    if (rest.starts_with(spec.opening) && prefix.size() + spec.opening.size() > longest) {
      longest = prefix.size() + spec.opening.size();
      kind = spec.kind;
      message = rest;
    }
  }
  return {kind, std::string(message), aborts_exec};
}

Error error_by_first_word(std::string_view text) {
  const ErrorSpec& spec =
      first_error_spec([text](const ErrorSpec& row) { return text.starts_with(row.word); });
  return {spec.kind, std::string(text.substr(spec.word.size()))};
}

std::string_view index_of(const Error& error) {
  constexpr std::string_view kStart = "unique index '";
  const std::string_view message = error.message;
  const std::size_t start = message.find(kStart);
  const std::size_t end = message.find("': the values ", start);
  if (error.kind != ErrorKind::kDuplicate || end == message.npos || message.starts_with("upsert: "))
    return {};
  return message.substr(0, end).substr(start + kStart.size());
}

bool forbids_command(const Error& error) {
  return error.message.contains("no permissions to run");
}

StatusCode status_code_of(ErrorKind kind) {
  return kind == ErrorKind::kNone ? StatusCode::kOk : error_spec_of(kind).code;
}

bool is_generic(ErrorKind kind) {
  return kind != ErrorKind::kNone && error_spec_of(kind).word == kGenericWord;
}

bool is_retryable(ErrorKind kind) {
  return kind == ErrorKind::kMoved || kind == ErrorKind::kAsk || kind == ErrorKind::kTryAgain ||
         kind == ErrorKind::kClusterDown;
}

Status error_status(Error error) {
  return {StatusCode::kInvalidArgument, StatusSubcode::kErrorReply, write_error(std::move(error))};
}

Error error_of(const Status& failure) {
  if (failure.subcode() == StatusSubcode::kErrorReply) return read_error(failure.message());
  return {first_error_spec([&](const ErrorSpec& spec) { return failure.is(spec.code); }).kind,
          std::string(failure.message())};
}

ErrorKind kind_of(const Status& status) {
  return status.ok() ? ErrorKind::kNone : error_of(status).kind;
}

}  // namespace ashlar::redis
