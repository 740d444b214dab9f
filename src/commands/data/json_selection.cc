#include "commands/data/json_selection.h"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>

#include "base/try.h"
#include "commands/core/errors.h"
#include "document/path_evaluation.h"
#include "document/path_parser.h"

namespace ashlar::redis::json_commands {
namespace {

constexpr std::size_t kAllocatedBytesPerStep = 128;
// A selector takes about 150 bytes, and can be written in two.
constexpr std::size_t kMemoryPerPathByte = 128;
// The pointer, its entry in a hash table, and the command's result for it.
constexpr std::size_t kMemoryPerMatch = 128;
// RE2 compiles up to PathPattern::kRe2MemoryBytes.
constexpr uint64_t kStepsPerPattern = 100'000;

using MatchSet = std::unordered_set<const JsonValue*>;

// Before they are compiled. An operator inside a string counts too.
Status pay_for_patterns(std::string_view text, Budget* budget) {
  for (std::size_t at = 0; (at = text.find("=~", at)) != std::string_view::npos; ++at) {
    ASHLAR_TRY(budget->spend(kStepsPerPattern));
    ASHLAR_TRY(budget->allowance().charge(PathPattern::kRe2MemoryBytes));
  }
  return {};
}

template <typename Value, typename Visit>
void for_each_child(Value& value, const Visit& visit) {
  if (value.is_array()) {
    for (auto& element : value.as_array()) visit(element);
  } else if (value.is_object()) {
    for (auto& member : value.as_object()) visit(member.value);
  }
}

void rank_children_first(const JsonValue& value, std::size_t* next_rank,
                         std::unordered_map<const JsonValue*, std::size_t>* ranks) {
  for_each_child(value,
                 [&](const JsonValue& child) { rank_children_first(child, next_rank, ranks); });
  if (const auto found = ranks->find(&value); found != ranks->end()) found->second = (*next_rank)++;
}

void collect_outermost(JsonValue& value, const MatchSet& matches, Matches* found) {
  if (matches.contains(&value)) {
    found->push_back(&value);
  } else {
    for_each_child(value, [&](JsonValue& child) { collect_outermost(child, matches, found); });
  }
}

// Children first, because erasing moves values to the addresses of others.
void remove_from(JsonValue& value, const MatchSet& matches) {
  for_each_child(value, [&](JsonValue& child) { remove_from(child, matches); });
  if (value.is_array()) {
    std::erase_if(value.as_array(), [&](const JsonValue& each) { return matches.contains(&each); });
  } else if (value.is_object()) {
    std::erase_if(value.as_object(),
                  [&](const JsonValue::Member& each) { return matches.contains(&each.value); });
  }
}

}  // namespace

Status Budget::spend(uint64_t steps) {
  if (steps > steps_left_) {
    return Status::too_large("the JSON path takes too many steps on this document; simplify it");
  }
  steps_left_ -= steps;
  return allowance_.spend(steps);
}

Status Budget::allocate(std::size_t bytes) {
  ASHLAR_TRY(allowance_.charge(bytes));
  return spend(bytes / kAllocatedBytesPerStep);
}

Result<Path> Path::parse(std::string_view text, Budget* budget) {
  if (text.size() > kMaximumBytes) return command_error("ERR the JSON path is longer than 64 KiB");
  ASHLAR_TRY(budget->allocate(kMemoryPerPathByte * text.size()));
  ASHLAR_TRY(pay_for_patterns(text, budget));
  Path path;
  path.original = text;
  path.is_legacy = text != "$" && !text.starts_with("$.") && !text.starts_with("$[");
  if (path.is_legacy) path.rooted = text.starts_with('.') ? "$" : "$.";
  if (text != ".") path.rooted += text;
  auto query = PathParser(path.rooted, PathDialect::kRedisJson).parse();
  if (!query.ok()) {
    return command_error("ERR '" + excerpt(path.rooted) + "' is not a valid JSON " +
                         excerpt(query.status().message()));
  }
  path.query = std::move(query).value();
  return path;
}

WantedParts::Node Path::wanted_parts() const {
  const bool may_refer_to_root = rooted.find('$', 1) != std::string::npos;
  WantedParts::Node root;
  WantedParts::Node* last = &root;
  for (const PathSegment& segment : query.segments) {
    const PathSelector& first = segment.selectors.front();
    const bool is_name = segment.selectors.size() == 1 && first.kind == PathSelector::Kind::kName;
    if (may_refer_to_root || segment.descendant || !is_name) break;
    last = &last->members.emplace_back();
    last->name = first.name;
  }
  last->whole = true;
  return root;
}

Result<Matches> Path::select(JsonValue* root, Budget* budget) const {
  Matches matches;
  Status status;
  const PathMeter meter = [&](uint64_t steps) {
    if (status.ok()) status = budget->spend(steps);
    return status.ok();
  };
  visit_path(query, {root, root, &meter}, [&](const JsonValue& value) {
    matches.push_back(const_cast<JsonValue*>(&value));  // a part of *root
    if (status.ok()) status = budget->allowance().charge(kMemoryPerMatch);
    return status.ok();
  });
  if (!status.ok()) return status;
  return matches;
}

std::vector<std::size_t> innermost_first(const JsonValue& root, const Matches& matches) {
  std::vector<std::size_t> order(matches.size());
  if (matches.size() <= 1) return order;
  std::unordered_map<const JsonValue*, std::size_t> ranks;
  for (const JsonValue* match : matches) ranks.emplace(match, 0);
  std::size_t next_rank = 0;
  rank_children_first(root, &next_rank, &ranks);
  std::vector<std::pair<std::size_t, std::size_t>> ranked;
  ranked.reserve(matches.size());
  for (const JsonValue* match : matches) ranked.emplace_back(ranks[match], ranked.size());
  std::sort(ranked.begin(), ranked.end());
  std::transform(ranked.begin(), ranked.end(), order.begin(),
                 [](const auto& each) { return each.second; });
  return order;
}

Matches outermost(JsonValue* root, const Matches& matches) {
  if (matches.size() <= 1) return matches;
  Matches found;
  collect_outermost(*root, MatchSet(matches.begin(), matches.end()), &found);
  return found;
}

void remove_matches(JsonValue* root, const Matches& matches) {
  remove_from(*root, MatchSet(matches.begin(), matches.end()));
}

}  // namespace ashlar::redis::json_commands
