#include "tools/server/config_file.h"

#include <toml++/toml.h>

#include <algorithm>
#include <optional>

#include "base/try.h"
#include "tools/server/redis_hints.h"
#include "tools/server/small_file.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kMaximumConfigFileBytes = std::size_t{32} << 10;
// The redis.conf that Redis ships has over 100 KiB of comments.
constexpr std::size_t kMaximumRecognisedBytes = std::size_t{256} << 10;

// The value as a flag would have it.
std::optional<std::string> text_of(const toml::node& node, bool allows_list) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* truth = node.as_boolean()) return truth->get() ? "true" : "false";
  if (!allows_list || !node.is_array()) return std::nullopt;
  std::string joined;
  for (const toml::node& element : *node.as_array()) {
    const std::optional<std::string> text = text_of(element, false);
    if (!text) return std::nullopt;
    joined += (joined.empty() ? "" : ",") + *text;
  }
  return joined;
}

Status add_value(std::string name, const toml::node& node, const std::string& origin,
                 SettingValues* values) {
  std::replace(name.begin(), name.end(), '_', '-');
  const auto& specs = setting_specs();
  const auto spec = std::find_if(specs.begin(), specs.end(),
                                 [&](const SettingSpec& each) { return each.name == name; });
  if (spec == specs.end())
    return Status::invalid_argument(origin + ": unknown key" + hint_for_setting(name));
  const std::optional<std::string> text = text_of(node, spec->is_list);
  if (!text) {
    return Status::invalid_argument(origin + ": expected a string, an integer or a boolean");
  }
  if (values->emplace(name, SettingValue{*text, origin}).second) return {};
  return Status::invalid_argument(origin + ": is set twice");
}

}  // namespace

Result<SettingValues> read_config_file(const std::string& path) {
  ASHLAR_TRY_ASSIGN(const std::string content, read_small_file(path, kMaximumRecognisedBytes));
  if (content.size() > kMaximumConfigFileBytes) {
    return Status::invalid_argument("'" + path + "' has more than " +
                                    std::to_string(kMaximumConfigFileBytes) + " bytes" +
                                    hint_for_config_file(content));
  }
  const auto place = [&](const toml::source_region& source) {
    return path + ":" + std::to_string(source.begin.line) + ": ";
  };
  try {
    const toml::table table = toml::parse(content);
    SettingValues values;
    for (const auto& [key, node] : table) {
      const std::string name(key.str());
      ASHLAR_TRY(add_value(name, node, place(key.source()) + name, &values));
    }
    return values;
  } catch (const toml::parse_error& error) {
    return Status::invalid_argument(place(error.source()).append(error.description()) +
                                    hint_for_config_file(content));
  }
}

}  // namespace ashlar::redis
