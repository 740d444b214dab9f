// The program's settings. One table defines the flags, the variables and the keys of the file.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/result.h"
#include "server/admin/tunable_specs.h"
#include "server/state/settings.h"
#include "tools/server/event_log.h"

namespace ashlar::redis {

struct Configuration {
  Settings settings;
  std::vector<std::pair<const TunableSpec*, int64_t>> tunables;
  LogFormat log_format = LogFormat::kText;
  LogLevel log_level = LogLevel::kInfo;
  std::map<std::string, std::string> texts;    // of the settings that were given, by name
  std::vector<std::string> ignored_variables;  // those that are links to a service
};

struct SettingSpec {
  std::string name;        // "client-memory": the flag without its dashes, and the key in the file
  std::string value_name;  // for the help; empty for a switch, whose flag takes no value
  std::string help;
  std::function<Status(const std::string& text, Configuration& configuration)> apply;
  bool is_list = false;      // several values are joined with commas
  bool is_reloaded = false;  // by SIGHUP
};

const std::vector<SettingSpec>& setting_specs();

struct SettingValue {
  std::string text;
  std::string origin;  // for messages: "--port", "ASHLAR_PORT" or "ashlar.toml:3: port"
};

// By the names of the settings.
using SettingValues = std::map<std::string, SettingValue>;

// The value of the variable ASHLAR_NAME; empty if it is not set.
SettingValue variable_for(std::string_view name);

// Refuses to listen beyond loopback without a password.
Status check_exposure(const Settings& settings);

// Takes each setting from its flag, else from its variable, else from the file, and checks them
// together. Reads the password file, and opens nothing else. Fails with kInvalidArgument.
Result<Configuration> configure(const SettingValues& flags, const SettingValues& file);

}  // namespace ashlar::redis
