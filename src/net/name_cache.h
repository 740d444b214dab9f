// The IP addresses of host names, which outlast an outage of the name server.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "ashlar/result.h"
#include "base/mutex.h"

namespace ashlar::net {

// Every use starts a lookup, unless one is under way. A known name waits for it only briefly, so a
// new address is found at once, and a silent name server delays nobody.
//
// Threads: any.
class NameCache {
 public:
  // An IP address gives itself. kIoError if the name has never been resolved.
  Result<std::vector<std::string>> resolve(const std::string& host,
                                           const std::function<bool()>& is_cancelled);

 private:
  struct Name;

  Mutex mutex_;
  std::map<std::string, std::shared_ptr<Name>> names_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::net
