// SIGINT, which Control-C sends, and SIGTERM: they end what is running, cleanly, at its next step.
#pragma once

#include "ashlar/status.h"

namespace ashlar::tools {

// Whether one of them came. What never asks has no such step, and is ended by them as any process
// is; from the first question on they set a flag, and only a second one ends the process.
bool interrupted();
// Before each command of a script: as if nobody had asked yet. What came remains known.
void release_interrupts();

// The shell outlives its commands: from now on SIGINT only sets the flag, however often it comes,
// and so does the first SIGTERM.
void catch_interrupts();
// Forgets SIGINT, before a new line of the shell.
void forget_interrupt();
// Whether SIGTERM came, which ends the shell as well.
bool terminated();

// While it lives, the first SIGINT only asks the command to finish its work. The next one
// interrupts it as usual. Only one may exist at a time.
class FinishRequest {
 public:
  FinishRequest();
  ~FinishRequest();
  FinishRequest(const FinishRequest&) = delete;
  FinishRequest& operator=(const FinishRequest&) = delete;

  static bool has_come();
};

inline Status interrupted_error() {
  return Status::aborted("interrupted");
}
// The same for what the engine says of a call that an interrupt ended; other errors as they are.
inline Status name_interrupt(const Status& status) {
  return interrupted() && status.is(StatusCode::kAborted) ? interrupted_error() : status;
}

}  // namespace ashlar::tools
