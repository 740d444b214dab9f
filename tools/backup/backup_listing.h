// How backups, restorable periods and the backups of a cluster are shown.
#pragma once

#include <string>
#include <vector>

#include "ashlar/backup.h"
#include "care/backup.h"
#include "care/cut_marks.h"
#include "tools/output/output.h"

namespace ashlar::tools {

std::string json_of(const BackupInfo& backup, bool fresh);
std::string line_of(const BackupInfo& backup);
std::string line_of_new(const BackupInfo& backup);

// Prints nothing for a folder that has never been followed.
Status print_periods(Env& env, const std::string& folder, const Output& out);

void print_cuts(const MarkedCuts& cuts, const Output& out);
// Reads every shard's backups. Returns one line for each problem.
Result<std::vector<std::string>> verify_cuts(Env& env, const MarkedCuts& cuts,
                                             const BackupProgress& progress);

}  // namespace ashlar::tools
