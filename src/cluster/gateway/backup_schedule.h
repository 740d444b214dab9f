// The options of ASH.CLUSTER BACKUP: pruning on every node, and the status for their metrics.
#pragma once

#include <cstdint>

#include "care/backup_pruning.h"
#include "cluster/front/cluster_view.h"
#include "commands/core/command_table.h"

namespace ashlar::cluster {

struct BackupSchedule {
  // ASH.CLUSTER BACKUP [KEEP count | KEEPFOR seconds] [EVERY seconds]
  static Result<BackupSchedule> parse(const redis::Call& call);
  bool is_set() const { return !retention.keeps_all() || interval_s != 0; }

  BackupRetention retention;
  uint64_t interval_s = 0;
};

// After the backup `cut` has succeeded. Only cuts that are known to be complete count as kept, so a
// node that is down makes it remove less. Failures are logged, and the next backup tries again.
void apply_backup_schedule(const ClusterView& view, const BackupSchedule& schedule, uint64_t cut);

// After a backup has failed: prunes as if the newest sound one had just been made. Returns whether
// any had expired.
bool make_room(const ClusterView& view, const BackupSchedule& schedule);

void add_backup_schedule_commands(redis::CommandTable* table);

}  // namespace ashlar::cluster
