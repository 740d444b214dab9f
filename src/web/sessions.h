// The console's sessions.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "web/api_json.h"

namespace ashlar::web {

// [WEB-4] A token grants nothing by itself. It stands for a user and a password, with which each
//         request authenticates again, so it stops working when they do.
//
// Threads: any.
class Sessions {
 public:
  // Returns the token. If the user has too many sessions, or the server has, the least recently
  // used one ends. kIoError if there is no randomness.
  Result<std::string> open(Credentials credentials);
  // Nullopt if the session is unknown or has expired. Counts as a use.
  std::optional<Credentials> find(std::string_view token);
  void close(std::string_view token);

 private:
  using Time = std::chrono::steady_clock::time_point;

  struct Entry {
    Credentials credentials;
    Time opened;
    Time used;
  };

  void remove_expired(Time now) ASHLAR_REQUIRES(mutex_);
  void make_room_for(const std::string& user) ASHLAR_REQUIRES(mutex_);

  Mutex mutex_;
  // By the token's SHA-256, so that the time of a lookup tells nothing about a token.
  std::map<std::string, Entry> entries_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::web
