// All commands of a server, by name.
#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/core/command.h"

namespace ashlar::redis {

// The table has the same names in both modes, so one users file is valid on every server. It is
// filled before the users and the database are loaded, and also by --check-config.
//
// Ownership: all texts that it is given must outlive it.
// Threads:   one while commands are added, any afterwards.
class CommandTable {
 public:
  enum class Mode : unsigned char { kStandalone, kCluster };

  explicit CommandTable(Mode mode = Mode::kStandalone);
  CommandTable(const CommandTable&) = delete;
  CommandTable& operator=(const CommandTable&) = delete;

  bool is_for_cluster() const { return mode_ == Mode::kCluster; }

  // Declaring a name twice is a bug. A container answers HELP by itself. It has a handler only if
  // a spec of its own name precedes its subcommands; that is used without a subcommand.
  void add(std::string_view group, std::vector<CommandSpec> specs);
  // Declares names, separated by spaces, that ACL rules accept but that are unknown as commands.
  void reserve(std::string_view names);

  // A cluster fills these in before it serves clients.
  ClusterHandlers& handlers_of(ClusterRole role) { return roles_[static_cast<std::size_t>(role)]; }
  // Makes a command with kUnsupported answer this error, whatever its arguments are.
  void set_refusal(std::string_view name, Handler refusal);

  // By a name in any case, which may be "client|kill"; null if there is none.
  const Command* find(std::string_view name) const;
  // The command or subcommand that the arguments name. Null if there is none with a handler.
  const Command* resolve(Arguments arguments) const;
  // The error for arguments that resolve() finds nothing for.
  Status refuse_unknown(Arguments arguments) const;
  // With subcommands and reserved names, by Command::index.
  const std::deque<Command>& all() const { return all_; }

 private:
  void declare(std::string_view group, CommandSpec spec);
  void add_to_container(const Command& subcommand);
  Command& insert(std::string_view name);
  Command& declared(std::string_view name);
  std::size_t slot_of(std::string_view name) const;

  const Mode mode_;
  std::array<ClusterHandlers, static_cast<std::size_t>(ClusterRole::kEnd)> roles_;
  std::deque<Command> all_;
  std::deque<std::string> help_names_;
  std::vector<Command*> slots_;  // open addressing
};

}  // namespace ashlar::redis
