// The configuration file, in TOML.
#pragma once

#include <string>

#include "tools/server/configuration.h"

namespace ashlar::redis {

// A key is the name of a setting, in which "_" may stand for "-". kInvalidArgument names the line
// of an unknown key or of a syntax error.
Result<SettingValues> read_config_file(const std::string& path);

}  // namespace ashlar::redis
