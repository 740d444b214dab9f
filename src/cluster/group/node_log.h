// How a part of a node writes to the server's log without depending on the server.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "ashlar/options.h"

namespace ashlar::cluster {

using NodeLog = std::function<void(LogLevel level, std::string_view event, std::string detail)>;

}  // namespace ashlar::cluster
