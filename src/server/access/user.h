// A user, with the rules that say what it may do.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/core/command.h"

namespace ashlar::redis {

inline constexpr std::string_view kDefaultUser = "default";

using PasswordHash = std::array<unsigned char, 32>;
// SHA-256.
PasswordHash hash_password(std::string_view password);

// A set of two bits. A command that only learns a key's existence, type or size needs either.
enum KeyAccess : unsigned char { kAnyAccess, kReadAccess, kWriteAccess, kFullAccess };

struct KeyPattern {
  bool operator==(const KeyPattern&) const = default;

  std::string pattern;
  KeyAccess access = kFullAccess;
};

// One set of permissions. A command needs a single selector that permits all of it.
struct Selector {
  bool operator==(const Selector&) const = default;
  bool has_all_keys() const;

  // In the form of rules.
  std::string describe_commands() const;
  std::string describe_keys() const;
  std::string describe_channels() const;
  std::string describe() const;

  std::bitset<kMaximumCommands> commands;  // by Command::index
  // Those of `commands` that are denied with a command of Redis whose work they can do.
  std::bitset<kMaximumCommands> denied_counterparts;
  // Further commands that are permitted with this first argument, which is in lower case.
  std::vector<std::pair<std::size_t, std::string>> first_arguments;
  // The rules that gave those three, beginning with "+@all" or "-@all".
  std::vector<std::string> command_rules{"-@all"};
  std::vector<KeyPattern> keys;
  std::vector<std::string> channels;
  bool has_all_channels = false;
};

// Threads: any. One that is shared never changes.
struct User {
  // Whether it is enabled and needs no password.
  bool is_open() const { return is_enabled && needs_no_password; }
  // Whether it may run every command, on all keys and channels.
  bool is_unrestricted() const;
  // Takes the same time wherever the hashes differ.
  bool has_password(const PasswordHash& offered) const;
  std::vector<std::string_view> flags() const;
  // Its line in the users file.
  std::string describe() const;

  std::string name;
  // Changes whenever the user's connections must log in again.
  uint64_t serial = 0;
  bool is_enabled = false;
  bool needs_no_password = false;
  std::string_view payload_flag{};  // concerns RESTORE in Redis, and is only kept
  std::vector<PasswordHash> passwords{};
  std::vector<Selector> selectors{Selector()};  // the first has the rules outside parentheses
};

using UserPointer = std::shared_ptr<const User>;
using UserMap = std::map<std::string, UserPointer, std::less<>>;

}  // namespace ashlar::redis
