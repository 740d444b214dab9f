// The marks by which the shards' backups of one cut of a cluster are found.
//
// The file shard-N/cut-CUT in a node's backup folder has the first slot, the last slot, the backup
// number and the cluster's id, separated by spaces. Releases up to 0.3.0 wrote no id.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "env/env.h"

namespace ashlar {

struct MarkedBackup {
  std::string path() const { return join_path(folder, shard); }
  std::string encode() const;

  std::string folder{};
  std::string shard{};  // the name of its folder in there
  int first_slot = 0;
  int last_slot = 0;
  uint64_t number = 0;
  uint64_t cluster_id = 0;
};
using MarkedBackups = std::map<int, MarkedBackup>;  // by first slot
// By cut, which is a time in microseconds.
using MarkedCuts = std::map<uint64_t, MarkedBackups>;

std::string mark_of_cut(const std::string& shard_folder, uint64_t cut);
std::string settings_of_cut(const std::string& shard_folder, uint64_t cut);

// Adds the marks of one node's backup folder.
Status read_marks(Env& env, const std::string& folder, MarkedCuts* cuts);
// Nullopt if the cut is complete.
std::optional<int> first_missing_slot(const MarkedBackups& backups);

// Removes that cluster's cuts before `oldest_kept`, and the older backups that no mark names.
// Nodes that share the folder may do so at once.
Status prune_cuts(Env& env, const std::string& folder, uint64_t cluster_id, uint64_t oldest_kept);

}  // namespace ashlar
