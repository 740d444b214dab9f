// The server's log: one line for each event.
#pragma once

#include <functional>
#include <initializer_list>
#include <string>
#include <string_view>

#include "ashlar/options.h"

namespace ashlar::redis {

struct LogField {
  std::string_view name;
  std::string value;  // any bytes: whoever writes the line quotes them
};

// `event` is a constant phrase, such as "client closed". Called from any thread.
using Log = std::function<void(LogLevel level, std::string_view event,
                               std::initializer_list<LogField> fields)>;

}  // namespace ashlar::redis
