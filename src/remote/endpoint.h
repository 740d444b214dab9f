// What the backends for other processes have in common.
#pragma once

#include "api/backend.h"
#include "base/status_subcode.h"

namespace ashlar::remote {

using namespace api;  // NOLINT(google-build-using-namespace): this layer implements that one

// Whether the other side is gone and the call had no effect, so that it may run elsewhere.
inline bool is_unreachable(const Status& status) {
  return status.subcode() == StatusSubcode::kUnreachable;
}
inline Status unreachable(std::string_view message) {
  return {StatusCode::kIoError, StatusSubcode::kUnreachable, std::string(message)};
}
inline Status uncertain(std::string_view cause) {
  return {StatusCode::kUncertain,
          "the write may or may not have taken effect: " + std::string(cause)};
}

// The options in a form that a holder or server of release 0.6.0 takes rightly or refuses. Neither
// protocol has an empty list of fields.
Result<QueryOptions> portable_options(const QueryCall& call);

}  // namespace ashlar::remote
