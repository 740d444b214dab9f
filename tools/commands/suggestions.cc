#include "tools/commands/suggestions.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "base/ascii.h"
#include "tools/commands/command.h"
#include "tools/input/backslashes.h"

namespace ashlar::tools {

namespace {

// No name is nearly as long, so longer words are not compared.
constexpr std::size_t kLongestMistypedName = 40;

struct ForeignWords {
  std::string_view words;  // each between blanks
  std::string_view command;
};

// From Redis, SQL, MongoDB, LevelDB's tools and Unix.
constexpr ForeignWords kForeignWords[] = {
    {" put insert add store write mset hset ", "set KEY VALUE"},
    {" setex psetex ", "set KEY VALUE --ttl TIME"},
    {" setnx ", "cas KEY --absent VALUE"},
    {" read fetch cat mget hgetall ", "get KEY"},
    {" hget ", "getpath KEY PATH"},
    {" rm remove erase unlink ", "del KEY"},
    {" has contains ", "exists KEY"},
    {" incrby ", "increment KEY DELTA"},
    {" decr decrby decrement ", "increment KEY -1"},
    {" ls list scan dir ", "keys [PREFIX]"},
    {" show tables collections dt ", "prefixes [PREFIX]"},
    {" select query search ", "find [PREFIX] where FILTER"},
    {" dbsize size len ", "count"},
    {" flushdb flushall truncate ", R"(delrange "" "")"},
    {" multi start transaction begin_transaction ", "begin"},
    {" exec end ", "commit"},
    {" discard abort undo ", "rollback"},
    {" pttl ", "ttl KEY"},
    {" pexpire expireat ", "expire KEY WHEN"},
    {" create ", "index create"},
    {" drop ", "index drop"},
    {" indexes indices schema ", "index list"},
    {" load ", "import FILE"},
    {" dump ", "export [FILE]"},
    {" save bgsave ", "backup FOLDER"},
    {" info status ", "stats"},
    {" vacuum ", "compact"},
    {" check fsck ", "verify"},
    {" q bye close logout ", "quit"},
    {" h ? man ", "help"},
};

// Optimal string alignment: a swap of two neighbours counts as one edit.
std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::vector<std::size_t>> cost(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  std::iota(cost[0].begin(), cost[0].end(), std::size_t{0});
  for (std::size_t i = 1; i <= a.size(); ++i) {
    cost[i][0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      cost[i][j] = std::min({cost[i - 1][j] + 1, cost[i][j - 1] + 1,
                             cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
      }
    }
  }
  return cost[a.size()][b.size()];
}

// Without the signs that other shells put around a command: .tables, \q, :q, exit().
std::string_view without_signs(std::string_view word) {
  word.remove_prefix(std::min(word.find_first_not_of(".\\/:-"), word.size()));
  return word.substr(0, word.find_first_of("(; "));
}

}  // namespace

std::string_view closest_name(std::string_view typed, const std::vector<std::string_view>& names) {
  if (typed.size() > kLongestMistypedName) return {};
  const std::string word = to_lower(without_signs(typed));
  std::string_view closest;
  // In half edits, so that an abbreviation ranks between one edit and two.
  std::size_t least = 2 * std::max<std::size_t>(1, (word.size() + 1) / 3) + 2;
  for (const std::string_view name : names) {
    const std::string_view bare = without_signs(name);
    std::size_t distance = 2 * edit_distance(word, bare);
    if (word.size() > 1 && bare.starts_with(word)) distance = std::min<std::size_t>(distance, 3);
    if (distance >= least) continue;
    least = distance;
    closest = name;
  }
  return closest;
}

std::string did_you_mean(std::string_view typed, const std::vector<std::string_view>& names) {
  const std::string_view closest = closest_name(typed, names);
  return closest.empty() ? std::string() : fmt::format("; did you mean {}?", closest);
}

std::string_view suggested_command(std::string_view typed) {
  const std::string padded = fmt::format(" {} ", to_lower(without_signs(typed)));
  for (const ForeignWords& foreign : kForeignWords) {
    if (foreign.words.find(padded) != std::string_view::npos) return foreign.command;
  }
  std::vector<std::string_view> names;
  for (const Command& command : all_commands()) names.push_back(command.name);
  return closest_name(typed, names);
}

Status unknown_command(std::string_view typed) {
  const std::string_view meant = suggested_command(typed);
  return Status::invalid_argument(
      fmt::format("there is no command '{}'; did you mean {}", excerpt(typed),
                  meant.empty() ? "one of those that 'help' lists?"
                                : fmt::format("'{}'? 'help' lists all commands", meant)));
}

}  // namespace ashlar::tools
