// How a command's declaration says that a cluster has code of its own for it.
#pragma once

#include <functional>

#include "ashlar/status.h"

namespace ashlar::redis {

struct Call;

// Commands that a cluster treats alike share a role. Most need none: they run on their keys' shard.
enum class ClusterRole : unsigned char {
  kNone,
  // The key space.
  kListKeys,
  kScanKeys,
  kRandomKey,
  kCountKeys,
  kFlushKeys,
  kKeyTree,
  kChangeFeed,
  // Queries and indexes.
  kRange,
  kFind,
  kCount,
  kGroup,
  kDistinct,
  kExplain,
  kUpdate,
  kDelete,
  kDeleteRange,
  kCreateIndex,
  kRebuildIndex,
  kDropIndex,
  kListIndexes,
  // Scripts and transactions.
  kChangeScripts,
  kChangeFunctions,
  kListFunctions,
  kFunctionStatistics,
  kWriteTurn,
  // Pub/sub.
  kPublish,
  kListChannels,
  kCountSubscribers,
  kCountPatterns,
  // Engines.
  kInfo,
  kStatistics,
  kSize,
  kLocate,
  kFlushMemtables,
  kCompact,
  kVerify,
  kSave,
  // Nodes.
  kReplicationRole,
  kWaitForReplicas,
  kWaitForDisks,
  kUpgradeStatus,
  kUpgradeRaise,
  kSetUser,
  kDeleteUsers,
  kUsersFile,
  kSetConfiguration,
  kAdoptSettings,
  kListClients,
  kEndClients,
  kEnd,  // not a role
};

// Each may be empty. cluster/front/request_plan.h decides which one runs.
struct ClusterHandlers {
  using Run = std::function<Status(Call& call)>;

  // These two run instead of the command's handler, on a thread that may wait for other nodes.
  Run coordinator;  // on both ports
  Run gateway;
  // Runs wherever the command's handler would.
  std::function<Status(const Run& handler, Call& call)> wrapper;
};

}  // namespace ashlar::redis
