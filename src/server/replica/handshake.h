// The commands that a replica sends before the stream begins.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "net/stream.h"

namespace ashlar::redis {

// Sends a command and reads its one-line reply, and no byte more.
//   kInvalidArgument  the server answered with an error, which is the message.
//   kUnsupported      the answer is not one of an Ashlar server.
Status send_command(net::Stream& stream, std::initializer_list<std::string_view> arguments,
                    net::Stream::Timeout timeout);

}  // namespace ashlar::redis
