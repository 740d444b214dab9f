// Tells systemd about the server's state; see sd_notify(3).
#pragma once

#include <string_view>

namespace ashlar::redis {

// Sends a line such as "READY=1". Does nothing unless NOTIFY_SOCKET is set.
void notify_service_manager(std::string_view message);

}  // namespace ashlar::redis
