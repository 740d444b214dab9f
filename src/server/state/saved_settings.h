// The file with the role and settings that commands have changed (docs/internals/FORMAT.md).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "server/state/settings.h"

namespace ashlar::redis {

// It applies only while the configuration still gives the setting the value `configured`. No text
// has a tab or a line break.
struct SettingChange {
  friend bool operator==(const SettingChange&, const SettingChange&) = default;

  std::string configured;
  std::string value;
};
using SettingChanges = std::map<std::string, SettingChange, std::less<>>;  // by name

std::string encode_setting_changes(const SettingChanges& changes);
// kCorruption gives the number of the line.
Result<SettingChanges> parse_setting_changes(std::string_view text);

// Empty if the server's folder has no such file.
Result<SettingChanges> load_setting_changes(const Settings& settings);
// Replaces the file atomically and durably. Without changes it removes the file.
Status store_setting_changes(const Settings& settings, const SettingChanges& changes);

}  // namespace ashlar::redis
