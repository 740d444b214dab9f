#include "server/access/permissions.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "base/key_prefix.h"
#include "base/limits.h"
#include "commands/core/errors.h"
#include "commands/data/query_clauses.h"

namespace ashlar::redis {
namespace {

bool permits_command(const Selector& selector, const Command& command, Arguments arguments) {
  if (selector.commands[command.access->index] || command.has(kNoAuth)) return true;
  return arguments.size() > 1 &&
         std::ranges::any_of(selector.first_arguments, [&](const auto& first) {
           return first.first == command.access->index && is_word(arguments[1], first.second);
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

// The longest prefix that all keys in [from, to) have. An empty `to` means no end.
std::string_view prefix_of_range(std::string_view from, std::string_view to) {
  from = from.substr(0, kMaximumKeyBytes);
  std::size_t length = common_prefix_bytes(from, to, from.size());
  if (length < from.size() && end_of_prefix(from.substr(0, length + 1)) == to) {
    length = from.find_first_not_of('\xff', length + 1);
  }
  return from.substr(0, length);
}

// The last PREFIX counts, as in the handler.
std::string_view prefix_of_feed(Arguments arguments) {
  std::string_view prefix;
  for (std::size_t i = 1; i + 1 < arguments.size(); i += 2) {
    if (is_word(arguments[i], "prefix")) prefix = arguments[i + 1];
  }
  return prefix;
}

// Of the keys that a command covers without naming them. Nullopt if there are none, or if the
// handler will refuse the arguments.
std::optional<std::string> covered_prefix(AccessScope scope, Arguments arguments) {
  namespace query = query_commands;
  if (scope == AccessScope::kAll || scope == AccessScope::kAllAndChannels) return "";
  if (scope == AccessScope::kFeedPrefix) {
    return std::string(prefix_of_feed(arguments).substr(0, kMaximumKeyBytes));
  }
  if (scope == AccessScope::kPrefix && arguments.size() > 1) {
    return std::string(arguments[1].substr(0, kMaximumKeyBytes));
  }
  if (scope == AccessScope::kRange && arguments.size() > 2) {
    return std::string(prefix_of_range(arguments[1], arguments[2]));
  }
  if (scope == AccessScope::kIndexPrefix && arguments.size() > 2) {
    const auto clauses =
        query::parse_clauses(arguments.subspan(3), {query::kIndex | query::kNoWait, ""});
    if (clauses.ok()) return clauses->index.prefix;
  }
  return std::nullopt;
}

// SET with GET also reads. The value of another option that is spelled "get" is an error anyway.
bool returns_old_value(const Command& command, Arguments arguments) {
  return command.name == "set" && arguments.size() > 3 &&
         std::ranges::any_of(arguments.subspan(3),
                             [](auto option) { return is_word(option, "get"); });
}

std::optional<Denial> check_keys(const Selector& selector, const Command& command,
                                 Arguments arguments) {
  const CatalogueEntry& entry = *command.access;
  if (const std::optional<std::string> prefix = covered_prefix(entry.scope, arguments)) {
    if (permits_prefix(selector, *prefix, entry.first_key)) return std::nullopt;
    return Denial{Denial::Reason::kKeys, excerpt(*prefix) + "*"};
  }
  if (command.has(kPubSub)) return std::nullopt;  // its "keys" are shard channels
  KeyAccess access = returns_old_value(command, arguments) ? kFullAccess : entry.first_key;
  for (const std::size_t position : command.key_positions(arguments)) {
    if (!permits_key(selector, arguments[position], std::exchange(access, entry.other_keys))) {
      return Denial{Denial::Reason::kKey, excerpt(arguments[position]), position};
    }
  }
  return std::nullopt;
}

std::optional<Denial> check_channels(const Selector& selector, AccessScope scope,
                                     Arguments arguments) {
  if (scope == AccessScope::kAllAndChannels && !selector.has_all_channels) {
    return Denial{Denial::Reason::kChannel, "*"};
  }
  const bool has_patterns = scope == AccessScope::kChannelPatterns;
  if (scope != AccessScope::kChannel && scope != AccessScope::kChannels && !has_patterns) {
    return std::nullopt;
  }
  for (std::size_t i = 1; i < (scope == AccessScope::kChannel ? 2 : arguments.size()); ++i) {
    if (!permits_channel(selector, arguments[i], has_patterns)) {
      return Denial{Denial::Reason::kChannel, excerpt(arguments[i]), i};
    }
  }
  return std::nullopt;
}

std::optional<Denial> check_selector(const Selector& selector, const Command& command,
                                     Arguments arguments) {
  if (!permits_command(selector, command, arguments)) {
    return Denial{Denial::Reason::kCommand, std::string(command.name)};
  }
  if (std::optional<Denial> denial = check_keys(selector, command, arguments)) return denial;
  return check_channels(selector, command.access->scope, arguments);
}

}  // namespace

std::optional<Denial> find_denial(const User& user, const Command& command, Arguments arguments) {
  // That of the selector that came closest.
  std::optional<Denial> closest;
  for (const Selector& selector : user.selectors) {
    std::optional<Denial> denial = check_selector(selector, command, arguments);
    if (!denial) return std::nullopt;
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
    if (!permits_command(selector, command, arguments)) continue;
    for (const KeyPattern& key : selector.keys) {
      if ((key.access & kReadAccess) != 0) patterns.push_back(key.pattern);
    }
  }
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
