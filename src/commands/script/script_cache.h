// The scripts that EVALSHA can run.
#pragma once

#include <array>
#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/mutex.h"
#include "commands/script/script.h"

namespace ashlar::redis::script_commands {

// The subject of the failure of a script that was killed.
inline constexpr char kScriptKill[] = "SCRIPT KILL";

enum class Origin : unsigned char { kEval, kLoad };

// Evicts the least recently used scripts, first those that came by EVAL. A script that comes by
// EVAL never displaces a loaded one.
//
// Threads: any.
class ScriptCache {
 public:
  static constexpr std::size_t kCapacityBytes = std::size_t{16} << 20;

  struct Totals {
    std::size_t count = 0;
    std::size_t bytes = 0;
  };

  // Copies the script. False if it does not fit.
  bool add(const Script& script, Origin origin);
  // `digest` may be in any case. Null if there is none. The script outlives its eviction.
  std::shared_ptr<const Script> use(std::string_view digest);
  bool contains(std::string_view digest) const;
  Totals totals() const;
  void clear();

 private:
  struct Entry {
    std::shared_ptr<const Script> script;  // owns its code
    Origin origin;
  };
  // The most recently used is last.
  struct Queue {
    std::list<Entry> entries;
    std::size_t bytes = 0;
  };
  using Position = std::list<Entry>::iterator;

  Queue& queue(Origin origin) ASHLAR_REQUIRES(mutex_) {
    return queues_[static_cast<std::size_t>(origin)];
  }
  void move_to_end(Position entry, Origin origin) ASHLAR_REQUIRES(mutex_);
  void evict_one() ASHLAR_REQUIRES(mutex_);

  mutable Mutex mutex_;
  std::array<Queue, 2> queues_ ASHLAR_GUARDED_BY(mutex_);
  std::unordered_map<std::string_view, Position> by_digest_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::redis::script_commands
