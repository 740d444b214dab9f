#include "server/access/permissions.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "commands/core/errors.h"

namespace ashlar::redis {
namespace {

bool permits_command(const Selector& selector, const Command& command, Arguments arguments) {
  if (command.has(kNoAuth)) return true;
  if (selector.commands[command.index] && !selector.denied_counterparts[command.index]) return true;
  return arguments.size() > 1 &&
         std::ranges::any_of(selector.first_arguments, [&](const auto& first) {
           return first.first == command.index && is_word(arguments[1], first.second);
         });
}

// No key or channel is longer. The limit bounds the time of matching.
bool is_matchable(std::string_view pattern, std::string_view name) {
  return name.size() <= kMaximumKeyBytes || pattern == "*";
}

bool permits_key(const Selector& selector, std::string_view name, KeyAccess access) {
  return std::ranges::any_of(selector.keys, [&](const KeyPattern& key) {
    return (key.access & access) == access && is_matchable(key.pattern, name) &&
           matches_pattern(key.pattern, name);
  });
}

bool permits_prefix(const Selector& selector, std::string_view prefix, KeyAccess access) {
  return std::ranges::any_of(selector.keys, [&](const KeyPattern& key) {
    return (key.access & access) == access &&
           matches_all_with_prefix(key.pattern, prefix.substr(0, kMaximumKeyBytes));
  });
}

bool permits_channel(const Selector& selector, std::string_view name, bool is_pattern) {
  return selector.has_all_channels ||
         std::ranges::any_of(selector.channels, [&](const std::string& pattern) {
           return is_pattern ? pattern == name
                             : is_matchable(pattern, name) && matches_pattern(pattern, name);
         });
}

KeyAccess access_for(KeyFlags flags) {
  const bool reads = (flags & kKeyAccess) != 0;
  const bool writes = (flags & (kKeyUpdate | kKeyInsert | kKeyDelete)) != 0;
  if (reads) return writes ? kFullAccess : kReadAccess;
  return writes ? kWriteAccess : kAnyAccess;
}

std::optional<Denial> check_keys(const Selector& selector, const KeySpec& spec,
                                 Arguments arguments) {
  const KeyAccess access = access_for(spec.flags_for(arguments));
  if (spec.search == KeySpec::Search::kPrefix) {
    const std::optional<std::string> prefix = spec.find_prefix(arguments);
    if (!prefix || permits_prefix(selector, *prefix, access)) return std::nullopt;
    return Denial{Denial::Reason::kKeys, excerpt(*prefix) + "*"};
  }
  for (auto [at, end, step] = spec.positions(arguments); at < end; at += step) {
    if (!permits_key(selector, arguments[at], access)) {
      return Denial{Denial::Reason::kKey, excerpt(arguments[at]), at};
    }
  }
  return std::nullopt;
}

std::optional<Denial> check_channels(const Selector& selector, const KeySpec& spec,
                                     Arguments arguments) {
  if (spec.search == KeySpec::Search::kPrefix && !selector.has_all_channels) {
    return Denial{Denial::Reason::kChannel, "*"};
  }
  const bool has_patterns = spec.resource == KeySpec::Resource::kChannelPattern;
  for (auto [at, end, step] = spec.positions(arguments); at < end; at += step) {
    if (!permits_channel(selector, arguments[at], has_patterns)) {
      return Denial{Denial::Reason::kChannel, excerpt(arguments[at]), at};
    }
  }
  return std::nullopt;
}

std::optional<Denial> check_selector(const Selector& selector, const Command& command,
                                     Arguments arguments) {
  if (!permits_command(selector, command, arguments)) {
    return Denial{Denial::Reason::kCommand, std::string(command.name)};
  }
  for (const KeySpec& spec : command.keys) {
    if (spec.resource == KeySpec::Resource::kNone) continue;
    const auto check = spec.resource == KeySpec::Resource::kKey ? check_keys : check_channels;
    if (std::optional<Denial> denial = check(selector, spec, arguments)) return denial;
  }
  return std::nullopt;
}

void add_readable_patterns(const Selector& selector, std::vector<std::string>* patterns) {
  for (const KeyPattern& key : selector.keys) {
    if ((key.access & kReadAccess) != 0) patterns->push_back(key.pattern);
  }
}

}  // namespace

std::optional<Denial> find_denial(const User& user, const Command& command, Arguments arguments) {
  const bool needs_no_keys =
      command.has(kChangesRole) &&
      std::ranges::all_of(user.selectors, [](const Selector& each) { return each.keys.empty(); });
  // That of the selector that came closest.
  std::optional<Denial> closest;
  for (const Selector& selector : user.selectors) {
    std::optional<Denial> denial = check_selector(selector, command, arguments);
    if (!denial || (needs_no_keys && denial->reason == Denial::Reason::kKeys)) return std::nullopt;
    if (!closest ||
        std::tie(denial->reason, denial->position) > std::tie(closest->reason, closest->position)) {
      closest = std::move(denial);
    }
  }
  return closest;
}

KeyFilter readable_keys(const User& user, const Command& command, Arguments arguments) {
  std::vector<std::string> patterns;
  for (const Selector& selector : user.selectors) {
    if (permits_command(selector, command, arguments)) add_readable_patterns(selector, &patterns);
  }
  return KeyFilter(std::move(patterns));
}

KeyFilter readable_keys(const User& user) {
  std::vector<std::string> patterns;
  for (const Selector& selector : user.selectors) add_readable_patterns(selector, &patterns);
  return KeyFilter(std::move(patterns));
}

bool may_read_all_keys(const User& user) {
  return permits_prefix(user.selectors.front(), "", kReadAccess);
}

bool may_use_channel(const User& user, std::string_view name, bool is_pattern) {
  return std::ranges::any_of(user.selectors, [&](const Selector& selector) {
    return permits_channel(selector, name, is_pattern);
  });
}

}  // namespace ashlar::redis
