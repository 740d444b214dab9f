// Lets concurrent gets of a connection share a round trip.
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ashlar/call_scope.h"
#include "ashlar/database.h"
#include "js.h"

namespace ashlar::node {

// The first get that runs fetches the values of all.
//
// Threads: the JavaScript thread adds keys, and any takes values.
class GetRound {
 public:
  // Returns the key's number, or nothing once the round has begun or is full. It never waits.
  std::optional<std::size_t> add(const std::string& key) {
    constexpr std::size_t kMaximumKeys = 1024;
    const std::unique_lock lock(mutex_, std::try_to_lock);
    if (!lock.owns_lock() || has_begun_ || keys_.size() == kMaximumKeys) return std::nullopt;
    keys_.push_back(key);
    return keys_.size() - 1;
  }

  // If the round has failed, each get runs alone and has its own outcome.
  std::optional<std::string> take(const Database& database, std::size_t number) {
    if (const std::lock_guard lock(mutex_); !std::exchange(has_begun_, true) && keys_.size() > 1) {
      if (auto values = get_each(database, keys_); values.ok()) values_ = *std::move(values);
    }
    if (!values_.empty()) return std::move(values_[number]);
    std::string value;
    if (!found(database.get(keys_[number], &value))) return std::nullopt;
    return value;
  }

 private:
  std::mutex mutex_;
  bool has_begun_ = false;
  std::vector<std::string> keys_;
  std::vector<std::optional<std::string>> values_;
};

}  // namespace ashlar::node
