#include "commands/core/command.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <utility>

#include "base/check.h"
#include "commands/core/call.h"
#include "resp/numbers.h"

namespace ashlar::redis {
namespace {

// A power of two, and several times the number of commands.
constexpr std::size_t kCommandSlots = 2048;
constexpr std::size_t kLongestCommandName = 64;

std::string_view subcommand_name(const Command& command) {
  return command.name.substr(command.name.find('|') + 1);
}

std::string upper_case(std::string_view text) {
  std::string upper(text);
  for (char& c : upper) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return upper;
}

void reply_help(const Command& container, Reply* reply) {
  reply->array(1 + 2 * container.subcommands.size());
  reply->status(upper_case(container.name) +
                " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  for (const Command* subcommand : container.subcommands) {
    reply->status(upper_case(subcommand_name(*subcommand)));
    reply->status("    " + std::string(subcommand->summary));
  }
}

}  // namespace

bool Command::accepts_count(std::size_t arguments) const {
  return arity < 0 ? std::cmp_greater_equal(arguments, -arity) : std::cmp_equal(arguments, arity);
}

std::vector<std::size_t> Command::key_positions(Arguments arguments) const {
  std::vector<std::size_t> positions;
  const auto size = static_cast<int64_t>(arguments.size());
  const auto add = [&](int64_t first, int64_t last, int64_t step) {
    for (int64_t at = first; at <= last && at < size; at += step) {
      positions.push_back(static_cast<std::size_t>(at));
    }
  };
  if (keys.first > 0) add(keys.first, keys.last < 0 ? size + keys.last : keys.last, keys.step);
  if (keys.count_at > 0 && keys.count_at < size) {
    const int64_t count = parse_integer(arguments[keys.count_at]).value_or(0);
    if (count < size - keys.count_at) add(keys.count_at + 1, keys.count_at + count, 1);
  }
  for (int64_t at = 1; !keys.keyword.empty() && at < size; ++at) {
    if (!is_word(arguments[at], to_lower(keys.keyword))) continue;
    add(at + 1, at + (size - at - 1) / 2, 1);
    break;
  }
  const std::size_t option = keys.find_option_key == nullptr ? 0 : keys.find_option_key(arguments);
  if (option != 0) positions.push_back(option);
  return positions;
}

CommandTable::CommandTable() : slots_(kCommandSlots) {}

// The slot that has the name, or the free one where it belongs.
std::size_t CommandTable::slot_of(std::string_view name) const {
  std::size_t hash = 0;
  for (const char c : name) hash = hash * 31 + (static_cast<unsigned char>(c) | 0x20U);
  for (;; ++hash) {
    const Command* const command = slots_[hash % kCommandSlots];
    if (command == nullptr || is_word(name, command->name)) return hash % kCommandSlots;
  }
}

Command& CommandTable::find_or_add(std::string_view name, std::string_view group) {
  if (Command* const known = slots_[slot_of(name)]) return *known;
  ASHLAR_CHECK(all_.size() < kCommandSlots / 2 && name.size() <= kLongestCommandName);
  Command& command = all_.emplace_back();
  command.name = name;
  command.arity = -2;
  command.group = group;
  if (const CatalogueEntry* const entry = find_in_catalogue(name)) command.access = entry;
  slots_[slot_of(name)] = &command;
  const std::size_t bar = name.find('|');
  if (bar == std::string_view::npos) {
    top_level_.push_back(&command);
    return command;
  }
  Command& container = find_or_add(name.substr(0, bar), group);
  container.subcommands.push_back(&command);
  if (container.subcommands.size() == 1) {
    Command& help =
        find_or_add(help_names_.emplace_back(std::string(container.name) + "|help"), group);
    help.arity = 2;
    help.summary = "Lists the subcommands.";
    help.handler = [&container](Call& call) {
      reply_help(container, &call.reply);
      return Status();
    };
  }
  return command;
}

void CommandTable::add(std::string_view group, std::vector<CommandSpec> specs) {
  for (CommandSpec& spec : specs) {
    if ((spec.flags & (kLoopThread | kOwnCommit)) != 0) spec.flags |= kNoMulti | kNoScript;
    Command& command = find_or_add(spec.name, group);
    static_cast<CommandSpec&>(command) = std::move(spec);
  }
}

const Command* CommandTable::find(std::string_view name) const {
  return name.size() <= kLongestCommandName ? slots_[slot_of(name)] : nullptr;
}

const Command* CommandTable::resolve(Arguments arguments) const {
  const Command* const command = find(arguments[0]);
  if (command == nullptr || command->name.find('|') != std::string_view::npos) return nullptr;
  if (command->subcommands.empty() || arguments.size() == 1) {
    return command->handler ? command : nullptr;
  }
  const auto found = std::ranges::find_if(command->subcommands, [&](const Command* subcommand) {
    return is_word(arguments[1], subcommand_name(*subcommand));
  });
  return found == command->subcommands.end() ? nullptr : *found;
}

Status CommandTable::refuse_unknown(Arguments arguments) const {
  const Command* const container = find(arguments[0]);
  if (container != nullptr && !container->subcommands.empty()) {
    if (arguments.size() == 1) return arity_error(container->name);
    return command_error("ERR unknown subcommand '" + excerpt(arguments[1]) + "'. Try " +
                         upper_case(container->name) + " HELP.");
  }
  constexpr std::size_t kQuotedBytes = 128;
  std::string quoted;
  for (const std::string_view argument : arguments.subspan(1)) {
    if (quoted.size() >= kQuotedBytes) break;
    quoted += "'" + std::string(argument.substr(0, kQuotedBytes - quoted.size())) + "' ";
  }
  return command_error("ERR unknown command '" + excerpt(arguments[0]) +
                       "', with args beginning with: " + quoted);
}

}  // namespace ashlar::redis
