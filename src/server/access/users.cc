#include "server/access/users.h"

namespace ashlar::redis {

Result<std::shared_ptr<Users>> Users::load(const Settings& settings) {
  if (!settings.users_file.empty()) return Status::invalid_argument("this build has no users");
  return std::make_shared<Users>();
}

Status Users::reload(const Settings& settings) {
  return load(settings).status();
}

}  // namespace ashlar::redis
