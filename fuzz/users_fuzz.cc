// A users file from any bytes: refused, or written again to a file with the same meaning. What a
// user's patterns are said to cover, they match.
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "commands/core/arguments.h"
#include "commands/core/key_filter.h"
#include "commands/data/families.h"
#include "fuzz.h"
#include "server/access/users_file.h"
#include "server/admin/admin_commands.h"

namespace ashlar::users_fuzz {

// Plain commands, containers with subcommands, and reserved names.
inline const redis::CommandTable& commands() {
  static redis::ServerState state;
  if (state.commands == nullptr) {
    state.commands = std::make_unique<redis::CommandTable>();
    redis::add_string_commands(state.commands.get());
    redis::add_key_commands(state.commands.get());
    redis::add_admin_commands(&state);
  }
  return *state.commands;
}

inline void check_patterns(const redis::Selector& selector) {
  std::vector<std::string> patterns;
  patterns.reserve(selector.keys.size());
  for (const redis::KeyPattern& key : selector.keys) patterns.push_back(key.pattern);
  const redis::KeyFilter filter(patterns);
  ASHLAR_CHECK(redis::KeyFilter::decode(filter.encode()).encode() == filter.encode());
  const std::vector<StoredRange> ranges = filter.ranges({});
  for (const std::string& pattern : patterns) {
    const std::string name = redis::names_matching(pattern).from;
    ASHLAR_CHECK(!filter.shows_prefix(name) || filter.shows(name + "\xff]"));
    int holders = 0;
    for (const auto& [from, to] : ranges)
      holders += from <= name && (to.empty() || name < to) ? 1 : 0;
    ASHLAR_CHECK(holders == 1);
  }
}

}  // namespace ashlar::users_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ashlar;
  const redis::CommandTable& table = users_fuzz::commands();
  const Result<redis::UserMap> users =
      redis::parse_users(table, fuzz_input(data, size), "users", false);
  if (!users.ok()) {
    ASHLAR_CHECK(users.status().message().starts_with("users:"));
    return 0;
  }
  for (const auto& [name, user] : *users) {
    const auto again = redis::parse_users(table, user->describe(), "users", false).value().at(name);
    ASHLAR_CHECK(again->describe() == user->describe());
    for (std::size_t i = 0; i < user->selectors.size(); ++i) {
      ASHLAR_CHECK(again->selectors[i].commands == user->selectors[i].commands);
      users_fuzz::check_patterns(user->selectors[i]);
    }
  }
  return 0;
}
