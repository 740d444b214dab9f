// Reads the consumer groups of a stream from a running Redis or ashlar-server.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "types/elements.h"

namespace ashlar::redis {
struct ReplyValue;
}

namespace ashlar::tools {

// Sends a read of the stream's key. An error reply is a result, not a failure.
using AskServer = std::function<Result<redis::ReplyValue>(std::vector<std::string> words)>;

// Visits them as redis::for_each_group_element() does, with times by this machine's clock. A
// group's position is read before its pending entries, so an entry that is delivered meanwhile is
// not lost.
//   kUnsupported  the server has refused a command; the message has its error.
Status read_server_groups(const AskServer& ask, const std::string& key,
                          const redis::VisitElement& visit);

}  // namespace ashlar::tools
