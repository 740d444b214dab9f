// Damaged SSTables and value files, which compactions leave out until they verify again.
#pragma once

#include <atomic>
#include <functional>

#include "db/core/task.h"
#include "version/version_set.h"

namespace ashlar {

// Threads: any.
class DamageWatch {
 public:
  // `checked` is called after each periodic check, as a compaction may be possible again.
  DamageWatch(const VersionSet& versions, TaskRunner& tasks, std::function<void()> checked);

  // Verifies the damaged files periodically, with exponential backoff, until none is left.
  void watch_damage();
  void look_at_damage_again() const;
  Status damage_left() const;

 private:
  void check();

  const VersionSet& versions_;
  const std::function<void()> checked_;
  Task check_;
  std::atomic<int> damage_looks_{0};  // in vain, since all was sound
};

}  // namespace ashlar
