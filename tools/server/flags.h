// The command line of ashlar-server.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/control/recovery.h"
#include "tools/server/configuration.h"

namespace ashlar::redis {

struct Flags {
  SettingValues values;
  std::string config_file;  // empty: none
  bool only_checks = false;
  bool recovers = false;
  cluster::RecoveryRequest recovery;          // without the node's folder, which is a setting
  std::vector<std::string> restored_folders;  // of the command `restore`
  uint64_t restored_cut = 0;
  // The text for --help or --version. If there is one, it is all that the program prints.
  std::string answer;
};

// Fails with kInvalidArgument.
Result<Flags> parse_flags(int argc, const char* const* argv);

}  // namespace ashlar::redis
