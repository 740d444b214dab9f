#include "commands/core/command.h"

#include <utility>

namespace ashlar::redis {

bool Command::accepts_count(std::size_t arguments) const {
  return arity < 0 ? std::cmp_greater_equal(arguments, -arity) : std::cmp_equal(arguments, arity);
}

std::vector<std::size_t> Command::key_positions(Arguments arguments) const {
  std::vector<std::size_t> positions;
  for (const KeySpec& spec : keys) {
    if (spec.resource != KeySpec::Resource::kKey) continue;
    for (auto [at, end, step] = spec.positions(arguments); at < end; at += step) {
      positions.push_back(at);
    }
  }
  return positions;
}

std::vector<const Command*> Command::listed_subcommands() const {
  std::vector<const Command*> listed = subcommands;
  std::erase_if(listed, [](const Command* subcommand) { return !subcommand->is_listed(); });
  return listed;
}

}  // namespace ashlar::redis
