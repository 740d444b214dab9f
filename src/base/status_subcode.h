// Causes of a failure that a caller inside Ashlar must tell apart without reading the message.
#pragma once

#include "ashlar/status.h"

namespace ashlar {

enum class StatusSubcode : unsigned char {
  kNone = 0,
  kErrorReply,            // the message is the wire text of an error reply; see resp/error.h
  kDamagedFile,           // a check of the bytes of an SSTable or a value file has failed
  kLockedOut,             // another process holds the folder's lock
  kUntrustedCertificate,  // the peer's TLS certificate does not verify
  kPasswordRequired,      // the server wants a password, and the client has none
  kUntaggedError,         // the server has answered ERR without naming a kind
  kUnreachable,           // a server or a folder's holder is gone, and the call had no effect
  kReplyLost,             // a folder's holder or a server ended after it was sent the call
  kForbiddenCommand,      // a server's user may not run the command with any arguments
  kMisreadPrefix,         // a query's prefix was meant as its filter
};

}  // namespace ashlar
