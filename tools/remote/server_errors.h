// A server's error replies, as the statuses that the same failures have on a folder.
#pragma once

#include <string_view>

#include "client/connection.h"

namespace ashlar::tools::remote {

// Ok unless the reply is an error, or is that of an EXEC and holds one. `server` is for messages.
Status status_of_reply(const client::Reply& reply, std::string_view server);

// For a reply that has not the form which its command promises.
Status unexpected_reply();

}  // namespace ashlar::tools::remote
