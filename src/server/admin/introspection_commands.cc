// COMMAND and its subcommands.
#include <algorithm>
#include <cstddef>
#include <vector>

#include "server/admin/admin_families.h"
#include "server/admin/command_description.h"

namespace ashlar::redis::introspection_commands {
namespace {

using Commands = std::vector<const Command*>;
namespace description = command_description;

constexpr uint64_t kStepsPerDescription = 20;

const Command* if_listed(const Command* command) {
  return command != nullptr && command->is_listed() ? command : nullptr;
}

Commands top_level_commands(const ServerState& state) {
  Commands commands;
  for (const Command& command : state.commands->all()) {
    if (command.is_listed() && !command.is_subcommand) commands.push_back(&command);
  }
  return commands;
}

// The commands that follow the subcommand, with null for an unknown one; all if none does.
Result<Commands> named_commands(const ServerState& state, const Call& call) {
  Commands commands = call.args.size() <= 2 ? top_level_commands(state) : Commands();
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    commands.push_back(if_listed(state.commands->find(call.args[i])));
  }
  ASHLAR_TRY(call.allowance().spend(commands.size() * kStepsPerDescription));
  return commands;
}

Status info(ServerState& state, Call& call) {
  ASHLAR_TRY_ASSIGN(const Commands commands, named_commands(state, call));
  call.reply.array(commands.size());
  for (const Command* command : commands) {
    ASHLAR_TRY(call.keep_going());
    command == nullptr ? call.reply.null() : description::reply_info(call.reply, *command);
  }
  return {};
}

Status docs(ServerState& state, Call& call) {
  ASHLAR_TRY_ASSIGN(Commands commands, named_commands(state, call));
  std::erase(commands, nullptr);
  call.reply.map(commands.size());
  for (const Command* command : commands) {
    ASHLAR_TRY(call.keep_going());
    description::reply_docs(call.reply, *command);
  }
  return {};
}

Status count(ServerState& state, Call& call) {
  call.reply.integer(static_cast<int64_t>(top_level_commands(state).size()));
  return {};
}

// `filter` is empty, or FILTERBY with a kind and a value.
Result<bool> passes(const Call& call, Arguments filter, const Command& command) {
  if (filter.empty()) return true;
  if (is_word(filter[1], "pattern")) return matches_name(call, filter[2], command.name);
  if (is_word(filter[1], "module")) {
    return filter[2] == kJsonModuleName && command.group == "json";
  }
  if (!is_word(filter[1], "aclcat")) return syntax_error();
  return (command.categories & find_category(filter[2]).value_or(0)) != 0;
}

Status list(ServerState& state, Call& call) {
  const Arguments filter = call.args.subspan(2);
  if (!filter.empty() && (filter.size() != 3 || !is_word(filter[0], "filterby"))) {
    return syntax_error();
  }
  const std::size_t start = call.reply.position();
  std::size_t listed = 0;
  for (const Command& command : state.commands->all()) {
    if (!command.is_listed()) continue;
    ASHLAR_TRY_ASSIGN(const bool is_wanted, passes(call, filter, command));
    if (!is_wanted) continue;
    call.reply.bulk(command.name);
    ++listed;
  }
  call.reply.insert_array(start, listed);
  return {};
}

// GETKEYS and GETKEYSANDFLAGS.
template <bool kWithFlags>
Status getkeys(ServerState& state, Call& call) {
  const Arguments args = call.args.subspan(2);
  const Command* command = if_listed(state.commands->resolve(args));
  if (command == nullptr) return command_error("ERR Invalid command specified");
  if (std::ranges::none_of(command->keys, description::is_reported)) {
    return command_error("ERR The command has no key arguments");
  }
  if (!command->accepts_count(args.size())) {
    return command_error("ERR Invalid number of arguments specified for command");
  }
  const std::size_t start = call.reply.position();
  std::size_t found = 0;
  bool has_bad_count = false;
  for (const KeySpec& spec : command->keys) {
    if (!description::is_reported(spec)) continue;
    const std::size_t before = found;
    for (auto [at, end, step] = spec.positions(args); at < end; at += step, ++found) {
      ASHLAR_TRY(call.keep_going());
      if (kWithFlags) call.reply.array(2);
      call.reply.bulk(args[at]);
      if (kWithFlags) description::reply_key_flags(call.reply, spec.flags_for(args));
    }
    has_bad_count |= spec.search == KeySpec::Search::kCounted && found == before;
  }
  if ((found == 0 || has_bad_count) && !command->has(kScript)) {
    return command_error("ERR Invalid arguments specified for command");
  }
  call.reply.insert_array(start, found);
  return {};
}

}  // namespace
}  // namespace ashlar::redis::introspection_commands

namespace ashlar::redis {

void add_introspection_commands(ServerState* state) {
  namespace run = introspection_commands;
  state->commands->add(
      "server",
      {
          {"command", -1, kUnordered, "@connection", kNoKeys, with_state(state, run::info),
           "Gives the arity, flags and key positions of every command."},
          {"command|info", -2, kUnordered, "@connection", kNoKeys, with_state(state, run::info),
           "Gives the arity, flags and key positions of commands."},
          {"command|docs", -2, kUnordered, "@connection", kNoKeys, with_state(state, run::docs),
           "Gives the summaries and groups of commands."},
          {"command|count", 2, 0, "@connection", kNoKeys, with_state(state, run::count),
           "Counts the commands."},
          {"command|list", -2, kUnordered, "@connection", kNoKeys, with_state(state, run::list),
           "Lists the names of commands."},
          {"command|getkeys", -3, 0, "@connection", kNoKeys, with_state(state, run::getkeys<false>),
           "Picks the keys out of a command."},
          {"command|getkeysandflags", -3, 0, "@connection", kNoKeys,
           with_state(state, run::getkeys<true>),
           "Picks the keys out of a command, with the access that it may need."},
      });
}

}  // namespace ashlar::redis
