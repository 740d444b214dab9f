// COMMAND and its subcommands.
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "server/admin/admin_families.h"

namespace ashlar::redis::introspection_commands {
namespace {

using Commands = std::vector<const Command*>;
using Words = std::vector<std::string>;

constexpr uint64_t kStepsPerDescription = 20;

const Command* if_supported(const Command* command) {
  return command != nullptr && command->group != kUnsupportedGroup ? command : nullptr;
}

Commands top_level_commands(const ServerState& state) {
  Commands commands = state.commands->commands();
  std::erase_if(commands, [](const Command* command) { return if_supported(command) == nullptr; });
  return commands;
}

Words flags_of(const Command& command) {
  static constexpr std::pair<uint32_t, std::string_view> kNames[] = {
      {kWrite, "write"},       {kAdmin, "admin"},    {kPubSub, "pubsub"},   {kNoScript, "noscript"},
      {kBlocking, "blocking"}, {kNoAuth, "no_auth"}, {kNoMulti, "no_multi"}};
  Words flags;
  if (command.has(kRead) && !command.has(kWrite)) flags.emplace_back("readonly");
  for (const auto& [flag, name] : kNames) {
    if (command.has(flag)) flags.emplace_back(name);
  }
  if (command.keys.count_at != 0 || !command.keys.keyword.empty() ||
      command.keys.find_option_key != nullptr) {
    flags.emplace_back("movablekeys");
  }
  return flags;
}

// Redis's ACL categories, with their "@".
Words categories_of(const Command& command) {
  Words categories;
  for (std::size_t i = 0; i < category_names().size(); ++i) {
    if ((command.access->categories >> i & 1U) != 0)
      categories.push_back("@" + std::string(category_names()[i]));
  }
  return categories;
}

// The table does not tell a command's keys apart, so these are the widest flags of any of them.
Words key_flags_of(const Command& command) {
  return command.has(kWrite) ? Words{"RW", "access", "update"} : Words{"RO", "access"};
}

void reply_words(Reply& reply, const Words& words) {
  reply.set(words.size());
  for (const std::string& word : words) reply.status(word);
}

// --- Key specifications: where the search for keys begins, and how it goes on ---

using Numbers = std::initializer_list<std::pair<std::string_view, int>>;

void reply_step(Reply& reply, std::string_view step, std::string_view type, Numbers numbers,
                std::string_view keyword = {}) {
  reply.bulk(step);
  reply.map(2);
  reply.bulk("type");
  reply.bulk(type);
  reply.bulk("spec");
  reply.map(numbers.size() + (keyword.empty() ? 0 : 1));
  if (!keyword.empty()) {
    reply.bulk("keyword");
    reply.bulk(keyword);
  }
  for (const auto& [name, number] : numbers) {
    reply.bulk(name);
    reply.integer(number);
  }
}

void reply_key_specs(Reply& reply, const Command& command) {
  const KeyPositions& keys = command.keys;
  const std::size_t start = reply.position();
  std::size_t count = 0;
  const auto begin_spec = [&] {
    ++count;
    reply.map(3);
    reply.bulk("flags");
    reply_words(reply, key_flags_of(command));
  };
  if (keys.first != 0) {
    const int last = keys.last < 0 ? keys.last : keys.last - keys.first;
    begin_spec();
    reply_step(reply, "begin_search", "index", {{"index", keys.first}});
    reply_step(reply, "find_keys", "range",
               {{"lastkey", last}, {"keystep", keys.step}, {"limit", 0}});
  }
  if (keys.count_at != 0) {
    begin_spec();
    reply_step(reply, "begin_search", "index", {{"index", keys.count_at}});
    reply_step(reply, "find_keys", "keynum", {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", 1}});
  }
  if (!keys.keyword.empty()) {
    begin_spec();
    reply_step(reply, "begin_search", "keyword", {{"startfrom", 1}}, keys.keyword);
    reply_step(reply, "find_keys", "range", {{"lastkey", -1}, {"keystep", 1}, {"limit", 2}});
  }
  reply.insert_set(start, count);
}

// --- Descriptions ---

void reply_info(Reply& reply, const Command& command) {
  reply.array(10);
  reply.bulk(command.name);
  reply.integer(command.arity);
  reply_words(reply, flags_of(command));
  reply.integer(command.keys.first);
  reply.integer(command.keys.last);
  reply.integer(command.keys.step);
  reply_words(reply, categories_of(command));
  reply.set(0);  // tips
  reply_key_specs(reply, command);
  command.subcommands.empty() ? reply.set(0) : reply.array(command.subcommands.size());
  for (const Command* subcommand : command.subcommands) reply_info(reply, *subcommand);
}

// A name and its value in a map.
void reply_docs(Reply& reply, const Command& command) {
  reply.bulk(command.name);
  reply.map(command.subcommands.empty() ? 2 : 3);
  reply.bulk("summary");
  reply.bulk(command.summary.empty() ? "Has subcommands, which its HELP lists." : command.summary);
  reply.bulk("group");
  reply.bulk(command.group);
  if (command.subcommands.empty()) return;
  reply.bulk("subcommands");
  reply.map(command.subcommands.size());
  for (const Command* subcommand : command.subcommands) reply_docs(reply, *subcommand);
}

// The commands that follow the subcommand, with null for an unknown one; all if none does.
Result<Commands> named_commands(const ServerState& state, const Call& call) {
  Commands commands = call.args.size() <= 2 ? top_level_commands(state) : Commands();
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    commands.push_back(if_supported(state.commands->find(call.args[i])));
  }
  ASHLAR_TRY(call.allowance().spend(commands.size() * kStepsPerDescription));
  return commands;
}

Status info(ServerState& state, Call& call) {
  ASHLAR_TRY_ASSIGN(const Commands commands, named_commands(state, call));
  call.reply.array(commands.size());
  for (const Command* command : commands) {
    ASHLAR_TRY(call.keep_going());
    command == nullptr ? call.reply.null() : reply_info(call.reply, *command);
  }
  return {};
}

Status docs(ServerState& state, Call& call) {
  ASHLAR_TRY_ASSIGN(Commands commands, named_commands(state, call));
  std::erase(commands, nullptr);
  call.reply.map(commands.size());
  for (const Command* command : commands) {
    ASHLAR_TRY(call.keep_going());
    reply_docs(call.reply, *command);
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
    return filter[2] == kJsonModuleName && command.name.starts_with("json.");
  }
  if (!is_word(filter[1], "aclcat")) return syntax_error();
  for (const std::string_view category : categories_of(command)) {
    if (is_word(filter[2], category.substr(1))) return true;
  }
  return false;
}

Status list(ServerState& state, Call& call) {
  const Arguments filter = call.args.subspan(2);
  if (!filter.empty() && (filter.size() != 3 || !is_word(filter[0], "filterby"))) {
    return syntax_error();
  }
  Commands all;
  for_each_command(*state.commands, [&](const Command& command) { all.push_back(&command); });
  const std::size_t start = call.reply.position();
  std::size_t listed = 0;
  for (const Command* command : all) {
    ASHLAR_TRY_ASSIGN(const bool is_listed, passes(call, filter, *command));
    if (!is_listed) continue;
    call.reply.bulk(command->name);
    ++listed;
  }
  call.reply.insert_array(start, listed);
  return {};
}

// GETKEYS and GETKEYSANDFLAGS.
Status getkeys(ServerState& state, Call& call) {
  const Arguments args = call.args.subspan(2);
  const Command* command = if_supported(state.commands->resolve(args));
  if (command == nullptr) return command_error("ERR Invalid command specified");
  const KeyPositions& keys = command->keys;
  if (keys.first == 0 && keys.count_at == 0 && keys.keyword.empty()) {
    return command_error("ERR The command has no key arguments");
  }
  if (!command->accepts_count(args.size())) {
    return command_error("ERR Invalid number of arguments specified for command");
  }
  const std::vector<std::size_t> positions = command->key_positions(args);
  if (positions.empty() && command->group != "scripting") {
    return command_error("ERR Invalid arguments specified for command");
  }
  const bool with_flags = is_word(call.args[1], "getkeysandflags");
  call.reply.array(positions.size());
  for (const std::size_t position : positions) {
    ASHLAR_TRY(call.keep_going());
    if (with_flags) call.reply.array(2);
    call.reply.bulk(args[position]);
    if (with_flags) reply_words(call.reply, key_flags_of(*command));
  }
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
          {"command", -1, 0, kNoKeys, with_state(state, run::info),
           "Gives the arity, flags and key positions of every command."},
          {"command|info", -2, 0, kNoKeys, with_state(state, run::info),
           "Gives the arity, flags and key positions of commands."},
          {"command|docs", -2, 0, kNoKeys, with_state(state, run::docs),
           "Gives the summaries and groups of commands."},
          {"command|count", 2, 0, kNoKeys, with_state(state, run::count), "Counts the commands."},
          {"command|list", -2, 0, kNoKeys, with_state(state, run::list),
           "Lists the names of commands."},
          {"command|getkeys", -3, 0, kNoKeys, with_state(state, run::getkeys),
           "Picks the keys out of a command."},
          {"command|getkeysandflags", -3, 0, kNoKeys, with_state(state, run::getkeys),
           "Picks the keys out of a command, with the access that it may need."},
      });
}

}  // namespace ashlar::redis
