// Removing the backups that are no longer to be kept.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "env/env.h"

namespace ashlar {

// At most one of the two is set. With neither, everything is kept.
struct BackupRetention {
  bool keeps_all() const { return count == 0 && period_us == 0; }
  // How many of the oldest backups can go, given their times in the order taken. The newest stays,
  // and so does the one from which the start of the period is restored.
  std::size_t count_expired(std::span<const uint64_t> times_us, uint64_t now_us) const;

  uint64_t count = 0;
  uint64_t period_us = 0;
};

// Removes expired base backups of that database, and then the commit files that no other needs.
// Backups of other databases stay, so that an empty or restored one never erases its predecessor.
// A backup also stays while the next one is damaged or reaches less far; `check_bytes` is for
// check_backup(). It may be killed and repeated. Returns the number of base backups removed.
Result<std::size_t> prune_backups(Env& env, const std::string& folder, uint64_t database_id,
                                  const BackupRetention& retention,
                                  uint64_t check_bytes = UINT64_MAX);

}  // namespace ashlar
