// Causes of a failure that a caller inside Ashlar must tell apart without reading the message.
#pragma once

#include "ashlar/status.h"

namespace ashlar {

enum class StatusSubcode : unsigned char {
  kNone = 0,
  kErrorReply,  // the message is the wire text of an error reply; see resp/error.h
};

}  // namespace ashlar
