// Reads a source's notices also while the import is busy with a large key or a slow target.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "base/mutex.h"
#include "tools/migrate/change_watch.h"

namespace ashlar::tools::migrate {

// Redis closes a link whose notices are not read, and Ashlar's WAL retention is limited. The names
// wait here for the next poll(). The functions mean the same as in ChangeWatch.
//
// Threads: one caller, and a thread of its own. Both hold the lock while they wait for the source,
//          for at most the connection's timeout.
class ChangeCollector {
 public:
  explicit ChangeCollector(std::unique_ptr<ChangeWatch> watch);
  ~ChangeCollector();
  ChangeCollector(const ChangeCollector&) = delete;
  ChangeCollector& operator=(const ChangeCollector&) = delete;

  Status add_database(int database);
  Result<bool> poll(bool is_exact, const OnChange& on_change);
  std::string loss();
  // True only if the next poll() will name the key, or report a loss.
  bool has_pending_change(redis::Key key);

 private:
  void run() ASHLAR_UNCHECKED_LOCKING;

  Mutex mutex_;
  std::condition_variable wakeup_;
  const std::unique_ptr<ChangeWatch> watch_ ASHLAR_GUARDED_BY(mutex_);
  std::set<std::pair<std::optional<int>, std::string>> names_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t name_bytes_ ASHLAR_GUARDED_BY(mutex_) = 0;
  bool was_polled_ ASHLAR_GUARDED_BY(mutex_) = false;  // since the thread last woke
  bool is_ending_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace ashlar::tools::migrate
