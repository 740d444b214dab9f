#include "tools/server/reload.h"

#include <algorithm>
#include <utility>

#include "base/try.h"

namespace ashlar::redis {
namespace {

int64_t configured_value(const Configuration& configuration, const TunableSpec& tunable) {
  for (const auto& [spec, value] : configuration.tunables) {
    if (spec == &tunable) return value;
  }
  return tunable.get(Tunables());
}

std::string text_of(const Configuration& configuration, const std::string& name) {
  const auto found = configuration.texts.find(name);
  return found == configuration.texts.end() ? "" : found->second;
}

const std::string& link_password(const Settings& settings) {
  return settings.primary_password.empty() ? settings.password : settings.primary_password;
}

}  // namespace

Status reload_configuration(Server& server, const Configuration& started, Configuration next,
                            Configuration* current) {
  // Whether a password is needed depends on the addresses that are in use.
  next.settings.bind = started.settings.bind;
  next.settings.admin = started.settings.admin;
  ASHLAR_TRY(check_exposure(next.settings));
  ASHLAR_TRY(server.reload(next.settings, [&](Tunables& tunables) {
    for (const TunableSpec& tunable : tunable_specs()) {
      const int64_t value = configured_value(next, tunable);
      if (value != configured_value(*current, tunable)) tunable.set(tunables, value);
    }
    if (link_password(next.settings) == link_password(current->settings)) return;
    const Locked lock(tunables.mutex);
    tunables.primary_password = link_password(next.settings);
  }));
  for (const SettingSpec& spec : setting_specs()) {
    if (spec.is_reloaded || text_of(next, spec.name) == text_of(started, spec.name)) continue;
    server.state().log(LogLevel::kWarning, "a changed setting needs a restart",
                       {{"setting", spec.name}});
  }
  *current = std::move(next);
  return {};
}

}  // namespace ashlar::redis
