// Errors that a command answers with.
#pragma once

#include <string>
#include <string_view>

#include "ashlar/status.h"
#include "resp/error.h"

namespace ashlar::redis {

// `text` begins with the word that gives its kind: "ERR no such key". For text that came from
// another server or from a script, use error_status(read_error(text)).
Status command_error(std::string_view text);
// `message` is without the first word.
Status command_error(ErrorKind kind, std::string_view message);
// `name` is as the client sent it.
Status unknown_command(std::string_view name, std::string_view details);
Status syntax_error();
// `name` in lower case, such as "mset" or "client|kill".
Status arity_error(std::string_view name);

// `what` is a command or an option.
Status not_in_cluster(std::string_view what);
// READONLY.
Status replica_refusal();
// For a command that was not executed, and may succeed soon.
Status try_again(std::string_view reason);
bool is_try_again(const Status& status);
// For a write that may or may not have taken effect.
Status uncertain_error(std::string_view reason);
bool is_uncertain(const Status& status);

// For an EXEC of which nothing took effect. The error keeps the kind of its reason.
Status aborted_exec(const Status& reason);

// The text of the error reply for any failure, with its code.
std::string error_text(const Status& status);

// Whether the failure is the command's own, after which a transaction or script goes on, as in
// Redis. Any other is one of storage or of a limit, and undoes the whole transaction or script.
bool is_command_error(const Status& status);

// At most 128 bytes of a client's argument, for quoting in an error.
std::string excerpt(std::string_view argument);

}  // namespace ashlar::redis
