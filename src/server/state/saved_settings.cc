#include "server/state/saved_settings.h"

#include <algorithm>
#include <cstdint>

#include "base/try.h"
#include "env/posix/posix_env.h"

namespace ashlar::redis {
namespace {

constexpr char kSavedSettingsFileName[] = "CONFIG";
constexpr uint64_t kMaximumSavedSettingsBytes = uint64_t{1} << 20;

Env& env_of_settings(const Settings& settings) {
  return settings.env != nullptr ? *settings.env : *real_env();
}

}  // namespace

std::string encode_setting_changes(const SettingChanges& changes) {
  std::string text;
  for (const auto& [name, change] : changes) {
    text.append(name).append("\t").append(change.configured).append("\t");
    text.append(change.value).append("\n");
  }
  return text;
}

Result<SettingChanges> parse_setting_changes(std::string_view text) {
  SettingChanges changes;
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (line.size() == text.size() || std::ranges::count(line, '\t') != 2) {
      return Status::corruption("line " + std::to_string(number) + " is malformed");
    }
    const std::size_t first = line.find('\t');
    const std::size_t second = line.rfind('\t');
    changes[std::string(line.substr(0, first))] = {
        std::string(line.substr(first + 1, second - first - 1)),
        std::string(line.substr(second + 1))};
    text.remove_prefix(line.size() + 1);
  }
  return changes;
}

Result<SettingChanges> load_setting_changes(const Settings& settings) {
  Env& env = env_of_settings(settings);
  const std::string path = join_path(settings.dir, kSavedSettingsFileName);
  if (!env.is_name_taken(path)) return SettingChanges();
  ASHLAR_TRY_ASSIGN(const std::string text, read_file(env, path, kMaximumSavedSettingsBytes));
  Result<SettingChanges> changes = parse_setting_changes(text);
  if (changes.ok()) return changes;
  return Status::corruption(path + ": " + std::string(changes.status().message()) +
                            "; delete the file to start with the configured role and settings");
}

Status store_setting_changes(const Settings& settings, const SettingChanges& changes) {
  Env& env = env_of_settings(settings);
  const std::string path = join_path(settings.dir, kSavedSettingsFileName);
  if (!changes.empty()) return replace_file(env, path, encode_setting_changes(changes));
  if (env.is_name_taken(path)) ASHLAR_TRY(env.remove(path));
  return env.sync_folder(settings.dir);
}

}  // namespace ashlar::redis
