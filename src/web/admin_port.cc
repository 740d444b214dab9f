#include "web/admin_port.h"

namespace ashlar::web {

Result<std::unique_ptr<AdminPort>> AdminPort::start(redis::Server&) {
  return Status::busy("this build has no admin port");
}

}  // namespace ashlar::web
