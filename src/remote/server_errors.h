// A server's error replies, as the statuses that the same failures have on a folder.
#pragma once

#include <string_view>

#include "client/connection.h"

namespace ashlar::remote {

// Ok unless the reply is an error, or is that of an EXEC and holds one. `server` is for messages.
Status status_of_reply(const client::Reply& reply, std::string_view server);

// Whether the server has answered a plain ERR.
bool is_untagged(const Status& failure);
// Whether the user may not run the command with any arguments.
bool refuses_command(const Status& failure);
// A gateway's answer to the requests that its stop has cancelled, before it closes the connection.
bool is_stop_notice(const client::Reply& reply);
// For a failure of the router, which reports a write that may have been executed as a reply.
Status without_effect(const Status& status);
Status shard_has_moved();
// For a reply that has not the form which its command promises.
Status unexpected_reply();

}  // namespace ashlar::remote
