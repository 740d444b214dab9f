// Parses Redis's ACL rules, such as "on", "~cache:*" and "+@read", and applies them to a user.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "commands/core/arguments.h"
#include "commands/core/command_table.h"
#include "server/access/user.h"

namespace ashlar::redis {

inline constexpr std::size_t kMostUserNameBytes = 256;
// Of the rules given at once, and of a user's line in the file.
inline constexpr std::size_t kMostRuleBytes = std::size_t{64} << 10;

struct RuleError {
  std::size_t position = 0;  // among the words
  std::string rule;          // may be a secret; empty if the problem is not one rule's
  std::string problem;       // has no secret
};

// Not empty, at most kMostUserNameBytes, and without spaces and control characters.
bool is_user_name(std::string_view name);

// A selector in parentheses may be one word or several. After an error, discard the user.
std::optional<RuleError> apply_rules(const CommandTable& table, Arguments words, User* user);

// The rule for an error message, without anything that may be a password or a hash.
std::string censor_rule(std::string_view rule);

}  // namespace ashlar::redis
