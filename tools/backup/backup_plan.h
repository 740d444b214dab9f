// What `backup --follow`, --every, --keep, --after and --metrics ask for.
#pragma once

#include <chrono>
#include <string>

#include "care/backup_pruning.h"
#include "tools/output/output.h"
#include "tools/remote/target.h"

namespace ashlar::tools {

struct BackupPlan {
  bool repeats() const { return every.count() > 0; }

  std::string folder{};  // absolute; may be empty for a cluster
  bool follows = false;
  std::chrono::seconds every{0};  // set if it follows
  BackupRetention retention{};
  std::string after{};
  std::string metrics_file{};
};

// Waits until a replica's folder has heard from its primary. kBusy if it is behind, or cut off.
Status await_primary(Env& env, const std::string& database);

// If the plan repeats, these run until they are interrupted, and try again after most errors.

// With `is_read_only` it writes nothing to the database's folder.
Status back_up_folder(Env& env, const std::string& database, bool is_read_only,
                      const BackupPlan& plan, const Output& out);
Status back_up_cluster(Env& env, const Target& cluster, const BackupPlan& plan, const Output& out);

}  // namespace ashlar::tools
