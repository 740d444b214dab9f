// The commands that a replica sends before the stream begins.
#pragma once

#include <memory>

#include "client/connection.h"
#include "net/stream.h"

namespace ashlar::redis {

// Sends a command and reads its one-line reply, and no byte more.
//   kInvalidArgument  the server answered with an error, which kind_of() reads.
//   kUnsupported      the answer is not one of an Ashlar server.
Status send_command(const std::shared_ptr<net::Stream>& stream, const client::Words& arguments,
                    net::Stream::Timeout timeout);

// The errors of check_peer_release(), or kIoError. A server that is no Ashlar server, or that wants
// a login, passes; the next command reports that.
Status check_primary_release(const std::shared_ptr<net::Stream>& stream,
                             net::Stream::Timeout timeout);

}  // namespace ashlar::redis
