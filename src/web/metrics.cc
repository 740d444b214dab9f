#include "web/metrics.h"

namespace ashlar::web {

std::string metrics_text(const redis::ServerState&) {
  return "";
}

Status check_readiness(const redis::ServerState&) {
  return Status::busy("this build has no readiness check");
}

}  // namespace ashlar::web
