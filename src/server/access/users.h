// The users of a server, and what each may do.
#pragma once

#include <memory>

#include "ashlar/result.h"
#include "server/state/settings.h"

namespace ashlar::redis {

// Threads: any.
class Users {
 public:
  // From the password and the users file. Fails with kInvalidArgument, naming the line.
  static Result<std::shared_ptr<Users>> load(const Settings& settings);
  // After a failure nothing has changed.
  Status reload(const Settings& settings);
};

}  // namespace ashlar::redis
