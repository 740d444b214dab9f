// Decides whether a user may run a command.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "commands/core/command.h"
#include "commands/core/key_filter.h"
#include "server/access/user.h"

namespace ashlar::redis {

struct Denial {
  // In the order in which they are checked. kKeys: a prefix, a range, or all keys.
  enum class Reason : unsigned char { kCommand, kKey, kKeys, kChannel };

  Reason reason = Reason::kCommand;
  std::string object;        // the command, key or channel, shortened
  std::size_t position = 0;  // among the arguments
};

// Nullopt if it is permitted.
std::optional<Denial> find_denial(const User& user, const Command& command, Arguments arguments);

// The keys that the user may read with this command.
KeyFilter readable_keys(const User& user, const Command& command, Arguments arguments);
// The keys that the user may read with any command.
KeyFilter readable_keys(const User& user);
// By the rules outside parentheses.
bool may_read_all_keys(const User& user);
// A subscription to a pattern needs a rule with the same text.
bool may_use_channel(const User& user, std::string_view name, bool is_pattern);

}  // namespace ashlar::redis
