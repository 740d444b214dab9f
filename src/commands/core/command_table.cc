#include "commands/core/command_table.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "commands/core/call.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kCommandSlots = 2 * kMaximumCommands;  // a power of two
constexpr std::size_t kLongestCommandName = 64;

std::string_view subcommand_name(const Command& command) {
  return command.name.substr(command.name.find('|') + 1);
}

CommandFlags with_implied_flags(CommandFlags flags, bool is_cluster) {
  if ((flags & (kLoopThread | kOwnCommit)) != 0) flags |= kNoMulti;
  if ((flags & kNoMulti) != 0) flags |= kNoScript;
  if ((flags & (kPeersOnly | kGatewayOnly)) != 0) flags |= kClusterOnly;
  if ((flags & (is_cluster ? kStandaloneOnly : kClusterOnly)) != 0) flags |= kUnsupported;
  return flags;
}

Categories with_implied_categories(const Command& command) {
  Categories categories = parse_categories(command.acl_categories);
  const auto add_if = [&](bool applies, std::string_view names) {
    if (applies) categories |= parse_categories(names);
  };
  // The commands that a script calls are checked one by one.
  add_if(command.has(kRead) && !command.has(kScript), "@read");
  add_if(command.has(kWrite) && !command.has(kScript), "@write");
  add_if(command.has(kBlocking), "@blocking");
  add_if(command.has(kPubSub), "@pubsub");
  add_if(command.has(kAdmin), "@admin @dangerous");
  add_if((categories & parse_categories("@fast")) == 0, "@slow");
  return categories;
}

Status reply_help(const Command* container, Call& call) {
  const std::vector<const Command*> listed = container->listed_subcommands();
  call.reply.array(1 + 2 * listed.size());
  call.reply.status(to_upper(container->name) +
                    " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  for (const Command* subcommand : listed) {
    call.reply.status(to_upper(subcommand_name(*subcommand)));
    call.reply.status("    " + std::string(subcommand->summary));
  }
  return {};
}

// A container and its HELP work once one of its subcommands does.
void enable_container(const Command& first, Command* container, Command* help) {
  help->arity = 2;
  help->flags = first.flags & (kPeersOnly | kGatewayOnly);
  // As in Redis, HELP has the categories that name the subject, such as @stream.
  help->categories |=
      parse_categories(first.acl_categories) & ~parse_categories("@write @fast @dangerous");
  help->handler = std::bind_front(reply_help, container);
  help->summary = "Lists the subcommands.";
  help->group = container->group = first.group;
  if (!container->handler) container->flags = help->flags;
}

}  // namespace

CommandTable::CommandTable(Mode mode) : mode_(mode), slots_(kCommandSlots) {}

// The slot that has the name, or the free one where it belongs.
std::size_t CommandTable::slot_of(std::string_view name) const {
  std::size_t hash = 0;
  for (const char c : name) hash = hash * 31 + (static_cast<unsigned char>(c) | 0x20U);
  for (;; ++hash) {
    const Command* const command = slots_[hash % kCommandSlots];
    if (command == nullptr || is_word(name, command->name)) return hash % kCommandSlots;
  }
}

// The new entry is only a reserved name.
Command& CommandTable::insert(std::string_view name) {
  ASHLAR_CHECK(all_.size() < kMaximumCommands && name.size() <= kLongestCommandName);
  ASHLAR_CHECK(find(name) == nullptr);
  Command& command = all_.emplace_back();
  command.name = name;
  command.in_cluster = &handlers_of(ClusterRole::kNone);
  command.arity = -2;
  command.flags = kUnsupported;
  command.index = all_.size() - 1;
  command.categories = parse_categories("@slow");
  command.is_subcommand = name.find('|') != std::string_view::npos;
  slots_[slot_of(name)] = &command;
  return command;
}

Command& CommandTable::declared(std::string_view name) {
  Command* const command = slots_[slot_of(name)];
  ASHLAR_CHECK(command != nullptr);
  return *command;
}

void CommandTable::add_to_container(const Command& subcommand) {
  const std::string_view name = subcommand.name.substr(0, subcommand.name.find('|'));
  const std::string help_name = std::string(name) + "|help";
  Command& container = find(name) == nullptr ? insert(name) : declared(name);
  container.subcommands.push_back(&subcommand);
  if (container.subcommands.size() == 1) {
    container.subcommands.push_back(&insert(help_names_.emplace_back(help_name)));
  }
  Command& help = declared(help_name);
  if (!help.is_listed() && !subcommand.has(kUnsupported)) {
    enable_container(subcommand, &container, &help);
  }
}

void CommandTable::declare(std::string_view group, CommandSpec spec) {
  Command& command = insert(spec.name);
  static_cast<CommandSpec&>(command) = std::move(spec);
  command.flags = with_implied_flags(command.flags, is_for_cluster());
  if (command.has(kClusterOnly) && !is_for_cluster()) command.handler = nullptr;
  command.in_cluster = &handlers_of(is_for_cluster() ? command.cluster.role : ClusterRole::kNone);
  if (command.cluster.role != ClusterRole::kNone && is_for_cluster()) {
    command.handler = [role = command.in_cluster, own = std::move(command.handler)](Call& call) {
      return role->wrapper ? role->wrapper(own, call) : own(call);
    };
  }
  command.group = group;
  command.categories = with_implied_categories(command);
  const auto& [leading, further] = command.keys;
  command.begins_with_key = leading.resource == KeySpec::Resource::kKey &&
                            leading.search == KeySpec::Search::kRange && leading.first == 1;
  command.has_single_key =
      command.begins_with_key && leading.last == 1 && further.search == KeySpec::Search::kNone;
  command.uses_only_store =
      leading.resource == KeySpec::Resource::kKey && leading.search != KeySpec::Search::kPrefix &&
      command.has(kRead | kWrite) &&
      !command.has(kScript | kSlow | kAdmin | kWriterThread | kOffLoop | kUnsupported);
  if (command.is_subcommand) add_to_container(command);
}

void CommandTable::add(std::string_view group, std::vector<CommandSpec> specs) {
  for (CommandSpec& spec : specs) declare(group, std::move(spec));
}

void CommandTable::reserve(std::string_view names) {
  for (const std::string_view name : split_words(names)) declare("", {name, -1, kUnsupported});
}

void CommandTable::set_refusal(std::string_view name, Handler refusal) {
  Command& command = declared(name);
  ASHLAR_CHECK(command.has(kUnsupported));
  command.arity = -1;
  // kNoMulti makes EXEC fail as a whole, as it does after an unknown command.
  command.flags = kUnsupported | kNoMulti | kNoScript | kSecret;
  command.handler = std::move(refusal);
}

const Command* CommandTable::find(std::string_view name) const {
  return name.size() <= kLongestCommandName ? slots_[slot_of(name)] : nullptr;
}

const Command* CommandTable::resolve(Arguments arguments) const {
  const Command* const command = find(arguments[0]);
  if (command == nullptr || command->is_subcommand) return nullptr;
  if (command->subcommands.empty() || arguments.size() == 1 || command->has(kUnsupported)) {
    return command->handler ? command : nullptr;
  }
  const auto found = std::ranges::find_if(command->subcommands, [&](const Command* subcommand) {
    return subcommand->handler && is_word(arguments[1], subcommand_name(*subcommand));
  });
  return found == command->subcommands.end() ? nullptr : *found;
}

Status CommandTable::refuse_unknown(Arguments arguments) const {
  const Command* const container = find(arguments[0]);
  if (container != nullptr && !container->subcommands.empty() && !container->has(kUnsupported)) {
    if (arguments.size() == 1) return arity_error(container->name);
    return command_error("ERR unknown subcommand '" + excerpt(arguments[1]) + "'. Try " +
                         to_upper(container->name) + " HELP.");
  }
  constexpr std::size_t kQuotedBytes = 128;
  std::string quoted;
  for (const std::string_view argument : arguments.subspan(1)) {
    if (quoted.size() >= kQuotedBytes) break;
    quoted += "'" + std::string(argument.substr(0, kQuotedBytes - quoted.size())) + "' ";
  }
  return unknown_command(arguments[0], "with args beginning with: " + quoted);
}

}  // namespace ashlar::redis
