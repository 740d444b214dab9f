// Error replies as data: their kinds, and the only code that writes and reads their wire text.
//
// The text is `WORD message`, as in Redis. Where several kinds share a word, all but one end with a
// tag: `ERR no index 'age' [not-found]`.
//
// [RESP-4] read_error(write_error(error)) has the kind of `error`, whatever its message holds. A
//          message that would be read as another kind gets the tag of its own kind.
#pragma once

#include <string>
#include <string_view>

#include "ashlar/status.h"

namespace ashlar::redis {

enum class ErrorKind : unsigned char {
  kNone,  // the kind of success; no Error has it

  // One kind for each StatusCode.
  kInvalidArgument,  // ERR
  kNotFound,         // ERR, tagged
  kTooLarge,         // ERR, tagged
  kBusy,             // ERR, tagged
  kUnsupported,      // ERR, tagged
  kAborted,          // ERR, tagged
  kConflict,         // TXCONFLICT
  kNoSpace,          // NOSPACE
  kReadOnly,         // MISCONF
  kIoError,          // IOERR
  kCorruption,       // IOERR, tagged
  kOutOfMemory,      // OOM
  kDuplicate,        // DUPLICATE
  kWrongType,        // WRONGTYPE
  kUncertain,        // UNCERTAIN

  // Redis fixes how these messages begin, so they need no tag.
  kUnknownCommand,  // ERR unknown command
  kProtocol,        // ERR Protocol error
  kNoPasswordSet,   // ERR AUTH

  kNoAuth,              // NOAUTH
  kWrongPassword,       // WRONGPASS
  kNoPermission,        // NOPERM
  kLoading,             // LOADING
  kReplica,             // READONLY
  kMasterDown,          // MASTERDOWN
  kNoReplicas,          // NOREPLICAS
  kTooOld,              // TOOOLD
  kTransactionAborted,  // TXABORTED: running the transaction again may succeed
  kTransactionExpired,  // TXABORTED, tagged: it was open for too long
  kMoved,               // MOVED
  kAsk,                 // ASK
  kTryAgain,            // TRYAGAIN
  kClusterDown,         // CLUSTERDOWN
  kCrossSlot,           // CROSSSLOT
  kCrossShard,          // ERR, tagged: the command would cover several shards

  kOther,  // any other first word, such as NOSCRIPT or a script's own; the message includes it
};

struct Error {
  bool operator==(const Error&) const = default;

  ErrorKind kind = ErrorKind::kInvalidArgument;
  std::string message;  // without the first word and the tag
  // The error is the reason why EXEC had no effect. Its wire text begins with EXECABORT.
  bool aborts_exec = false;
};

// Line breaks in the message become spaces. Nothing may be appended to the result, or cut from it.
std::string write_error(Error error);
// Accepts any text, also that of Redis and of releases that write no tags.
Error read_error(std::string_view text);

// For `WORD message` as the source code spells it. The first word alone decides the kind, so the
// rest may quote a client's input.
Error error_by_first_word(std::string_view text);

// What the wire text says in words. The unique index that a kDuplicate names, or nothing.
std::string_view index_of(const Error& error);
// Whether the user may not run the command with any arguments.
bool forbids_command(const Error& error);

// The code that the same failure has in the library.
StatusCode status_code_of(ErrorKind kind);
// Whether the first word of that kind is ERR.
bool is_generic(ErrorKind kind);
// Whether a cluster did not execute the command, and may do so later or on another node.
bool is_retryable(ErrorKind kind);

// Carries an error through code that returns Status. The status code is always kInvalidArgument, so
// that another node's IOERR is never taken for a failure of this process: ask kind_of().
Status error_status(Error error);
// The error that error_status() was given, or the one for the code of any other failure.
Error error_of(const Status& failure);
ErrorKind kind_of(const Status& status);

}  // namespace ashlar::redis
