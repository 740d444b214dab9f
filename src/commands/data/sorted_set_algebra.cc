// Unions, intersections and differences of sorted sets and sets.
#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "commands/core/probes.h"
#include "commands/data/member_walks.h"
#include "commands/data/sorted_set_commands.h"

namespace ashlar::redis::sorted_set_commands {
namespace {

enum class Operation : unsigned char { kUnion, kIntersection, kDifference };
enum class Output : unsigned char { kList, kStore, kCount };
enum class Aggregate : unsigned char { kSum, kMin, kMax };

// A union is computed in parts of about so many members, or fewer if memory is short.
constexpr uint64_t kMembersPerUnionPart = 8192;
constexpr std::size_t kMemoryPerUnionMember = 4096;

// A sorted set, or a set whose members count as having the score 1.
struct Operand {
  Collection members;
  bool has_scores = false;
  double weight = 1;

  Result<double> score_of(std::string_view value) const {
    return has_scores ? SortedSet::decode_score(value) : Result<double>(1.0);
  }
};

struct Formula {
  Operation operation = Operation::kUnion;
  std::vector<Operand> operands{};
  Aggregate aggregate = Aggregate::kSum;
  bool with_scores = false;
  int64_t limit = 0;  // of the members to find; 0: none
};

Result<Operand> open_operand(Call& call, std::string_view name) {
  const Key key{call.database, name};
  Object object;
  ASHLAR_TRY(call.store.describe(key, &object));
  const bool has_scores = object.type == KeyType::kSortedSet;
  if (object.exists() && !has_scores && object.type != KeyType::kSet) return wrong_type();
  ASHLAR_TRY(call.allowance().charge(sizeof(Operand) + object.value.size()));
  ASHLAR_TRY_ASSIGN(Collection members, object.exists()
                                            ? Collection::open(call.store, key, object)
                                            : Collection::open(call.store, key, KeyType::kSet));
  return Operand{std::move(members), has_scores};
}

Result<Aggregate> parse_aggregate(std::string_view word) {
  if (is_word(word, "sum")) return Aggregate::kSum;
  if (is_word(word, "min")) return Aggregate::kMin;
  if (is_word(word, "max")) return Aggregate::kMax;
  return syntax_error();
}

Status parse_formula_options(Arguments rest, Output output, Formula* formula) {
  const bool has_arithmetic =
      formula->operation != Operation::kDifference && output != Output::kCount;
  for (std::size_t at = 0; at < rest.size(); ++at) {
    const std::size_t following = rest.size() - at - 1;
    if (has_arithmetic && following >= formula->operands.size() && is_word(rest[at], "weights")) {
      for (Operand& operand : formula->operands) {
        ASHLAR_TRY_ASSIGN(operand.weight,
                          double_argument(rest[++at], "ERR weight value is not a float"));
      }
    } else if (has_arithmetic && following > 0 && is_word(rest[at], "aggregate")) {
      ASHLAR_TRY_ASSIGN(formula->aggregate, parse_aggregate(rest[++at]));
    } else if (output == Output::kList && is_word(rest[at], "withscores")) {
      formula->with_scores = true;
    } else if (output == Output::kCount && following > 0 && is_word(rest[at], "limit")) {
      ASHLAR_TRY_ASSIGN(formula->limit, count_argument(rest[++at], "ERR LIMIT can't be negative"));
    } else {
      return syntax_error();
    }
  }
  return {};
}

// numkeys key… [option…]. As in Redis, a wrong type is reported before a wrong option.
Result<Formula> parse_formula(Call& call, Operation operation, Output output) {
  const Arguments arguments = call.args.subspan(output == Output::kStore ? 2 : 1);
  ASHLAR_TRY_ASSIGN(const int64_t numkeys, integer_argument(arguments[0]));
  if (numkeys < 1) {
    return command_error("ERR at least 1 input key is needed for '" +
                         std::string(call.command.name) + "' command");
  }
  const auto key_count = static_cast<std::size_t>(numkeys);
  if (key_count >= arguments.size()) return syntax_error();
  Formula formula{operation};
  auto ahead = keys_ahead(call, arguments.subspan(1, key_count), false);
  for (const std::string_view name : arguments.subspan(1, key_count)) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(Operand operand, open_operand(call, name));
    formula.operands.push_back(std::move(operand));
  }
  ASHLAR_TRY(parse_formula_options(arguments.subspan(1 + key_count), output, &formula));
  if (operation != Operation::kDifference) {
    // Redis adds in this order too, so sums round alike.
    std::ranges::stable_sort(formula.operands, {},
                             [](const Operand& operand) { return operand.members.size(); });
  }
  return formula;
}

double zero_if_nan(double score) {
  return std::isnan(score) ? 0 : score;
}

double aggregate_scores(Aggregate aggregate, double so_far, double next) {
  if (aggregate == Aggregate::kSum) return zero_if_nan(so_far + next);
  return aggregate == Aggregate::kMin ? std::min(so_far, next) : std::max(so_far, next);
}

Status visit_union_part(Call& call, Formula& formula, uint64_t part, uint64_t parts,
                        const SortedSet::Visit& visit) {
  std::unordered_map<std::string, double> scores;
  const std::size_t memory_used = call.allowance().memory_used();
  for (Operand& operand : formula.operands) {
    const auto merge = [&](std::string_view name, std::string_view value) -> Status {
      ASHLAR_TRY(call.keep_going());
      ASHLAR_TRY_ASSIGN(const double score, operand.score_of(value));
      const double weighted = zero_if_nan(score * operand.weight);
      const auto [entry, is_new] = scores.try_emplace(std::string(name), weighted);
      if (is_new) return member_walks::charge_string(call, name.size());
      entry->second = aggregate_scores(formula.aggregate, entry->second, weighted);
      return {};
    };
    ASHLAR_TRY(operand.members.visit_part(part, parts, merge));
  }
  call.allowance().restore_memory_used(memory_used);
  while (!scores.empty()) {
    const auto entry = scores.extract(scores.begin());
    ASHLAR_TRY(visit(entry.key(), entry.mapped()));
  }
  return {};
}

Status visit_union(Call& call, Formula& formula, const SortedSet::Visit& visit) {
  // Each part reads inline operands whole, so these do not add parts.
  uint64_t members = 0;
  for (const Operand& operand : formula.operands) {
    members += operand.members.is_inline() ? 0 : operand.members.size();
  }
  const uint64_t parts =
      1 + members / std::clamp<uint64_t>(call.allowance().memory_limit() / kMemoryPerUnionMember, 1,
                                         kMembersPerUnionPart);
  for (uint64_t part = 0; part < parts; ++part) {
    ASHLAR_TRY(visit_union_part(call, formula, part, parts, visit));
  }
  return {};
}

// Whether a member of the first operand is in the intersection or difference. Aggregates *score.
Result<bool> passes_other_operands(Formula& formula, std::string_view name, double* score) {
  const bool must_be_found = formula.operation == Operation::kIntersection;
  std::string value;
  for (Operand& operand : std::span(formula.operands).subspan(1)) {
    ASHLAR_TRY(operand.members.store().allowance().spend());
    ASHLAR_TRY_ASSIGN(const bool found, operand.members.get_member(name, &value));
    if (found != must_be_found) return false;
    if (!found) continue;
    ASHLAR_TRY_ASSIGN(const double other, operand.score_of(value));
    *score = aggregate_scores(formula.aggregate, *score, other * operand.weight);
  }
  return true;
}

// In no particular order.
Status visit_result(Call& call, Formula& formula, const SortedSet::Visit& visit) {
  if (formula.operation == Operation::kUnion) return visit_union(call, formula, visit);
  Operand& first = formula.operands.front();
  int64_t found = 0;
  std::vector<Collection*> probed;
  for (Operand& other : std::span(formula.operands).subspan(1)) {
    if (!other.members.is_inline()) probed.push_back(&other.members);
  }
  const auto filter = [&](std::string_view name, std::string_view value) -> Result<bool> {
    ASHLAR_TRY_ASSIGN(double score, first.score_of(value));
    score = zero_if_nan(score * first.weight);
    ASHLAR_TRY_ASSIGN(const bool passes, passes_other_operands(formula, name, &score));
    if (!passes) return true;
    ASHLAR_TRY(visit(name, score));
    return ++found != formula.limit;
  };
  return member_walks::visit_for_lookups(first.members, probed, filter);
}

template <Operation kOperation>
Status list_formula(Call& call) {
  ASHLAR_TRY_ASSIGN(Formula formula, parse_formula(call, kOperation, Output::kList));
  std::vector<std::pair<double, std::string>> result;
  ASHLAR_TRY(visit_result(call, formula, [&](std::string_view name, double score) {
    result.emplace_back(score, name);
    return member_walks::charge_string(call, name.size());
  }));
  std::ranges::sort(result);
  ScoredReply members(call, ScoredReply::shape_of(call, formula.with_scores));
  for (const auto& [score, name] : result) ASHLAR_TRY(members.add(name, score));
  members.finish();
  return {};
}

template <Operation kOperation>
Status store_formula(Call& call) {
  ASHLAR_TRY_ASSIGN(Formula formula, parse_formula(call, kOperation, Output::kStore));
  return store_members(call, call.key(1), call.command.name, [&](const SortedSet::Visit& add) {
    return visit_result(call, formula, add);
  });
}

Status zintercard(Call& call) {
  ASHLAR_TRY_ASSIGN(Formula formula, parse_formula(call, Operation::kIntersection, Output::kCount));
  int64_t count = 0;
  ASHLAR_TRY(visit_result(call, formula, [&](std::string_view, double) {
    ++count;
    return Status();
  }));
  call.reply.integer(count);
  return {};
}

}  // namespace

std::vector<CommandSpec> algebra_specs() {
  using enum Operation;
  return {
      {"zunion", -3, kRead, "@sortedset", keys_counted_at(1, use::kRead), list_formula<kUnion>,
       "Lists a union."},
      {"zinter", -3, kRead, "@sortedset", keys_counted_at(1, use::kRead),
       list_formula<kIntersection>, "Lists an intersection."},
      {"zdiff", -3, kRead, "@sortedset", keys_counted_at(1, use::kRead), list_formula<kDifference>,
       "Lists a difference."},
      {"zintercard", -3, kRead, "@sortedset", keys_counted_at(1, use::kRead), zintercard,
       "Counts an intersection's members."},
      {"zunionstore", -4, kWrite, "@sortedset",
       key_at(1, use::kOverwrite) + keys_counted_at(2, use::kRead), store_formula<kUnion>,
       "Stores a union."},
      {"zinterstore", -4, kWrite, "@sortedset",
       key_at(1, use::kOverwrite) + keys_counted_at(2, use::kRead), store_formula<kIntersection>,
       "Stores an intersection."},
      {"zdiffstore", -4, kWrite, "@sortedset",
       key_at(1, use::kOverwrite) + keys_counted_at(2, use::kRead), store_formula<kDifference>,
       "Stores a difference."},
  };
}

}  // namespace ashlar::redis::sorted_set_commands
