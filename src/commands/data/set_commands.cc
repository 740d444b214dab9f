// The set commands. A set's members have empty values.
#include <algorithm>
#include <functional>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "commands/core/call.h"
#include "commands/core/key_events.h"
#include "commands/core/probes.h"
#include "commands/data/families.h"
#include "commands/data/member_walks.h"
#include "types/collection.h"

namespace ashlar::redis::set_commands {
namespace {

using member_walks::charge_string;
using member_walks::MemberList;
using member_walks::visit_all;

// An estimate of the memory of an open set, whose members may be inline.
constexpr std::size_t kOpenSetBytes = 1024;

Result<Collection> open_set(const Call& call, std::size_t position = 1) {
  return Collection::open(call.store, call.key(position), KeyType::kSet);
}

// --- One set ---

Status sadd(Call& call) {
  ASHLAR_TRY_ASSIGN(Collection set, open_set(call));
  int64_t added = 0;
  auto ahead = members_ahead(set, call.args.subspan(2));
  for (const std::string_view member : call.args.subspan(2)) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool is_new, set.put_member(member, {}));
    added += is_new ? 1 : 0;
  }
  call.reply.integer(added);
  if (added > 0) notify(call, kSetEvent, "sadd");
  return added > 0 ? set.save() : Status();
}

Status smismember(Call& call) {
  ASHLAR_TRY_ASSIGN(Collection set, open_set(call));
  call.reply.array(call.args.size() - 2);
  auto ahead = members_ahead(set, call.args.subspan(2));
  for (const std::string_view member : call.args.subspan(2)) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool found, set.get_member(member, nullptr));
    call.reply.integer(found ? 1 : 0);
  }
  return {};
}

// Replies with the members, without a header.
Status list_members(const Call& call, Collection& set) {
  MemberList list(&call.reply);
  ASHLAR_TRY(visit_all(call, set, [&](std::string_view member, std::string_view) {
    list.add(member);
    return Status();
  }));
  list.finish();
  return {};
}

Status smembers(Call& call) {
  ASHLAR_TRY_ASSIGN(Collection set, open_set(call));
  call.reply.set(set.size());
  return list_members(call, set);
}

Status srandmember(Call& call) {
  if (call.args.size() == 2) return member_walks::pick_member(call, KeyType::kSet);
  if (call.args.size() > 3) return syntax_error();
  ASHLAR_TRY_ASSIGN(const int64_t count, member_walks::sample_count_argument(call.args[2]));
  ASHLAR_TRY_ASSIGN(Collection set, open_set(call));
  call.reply.array(member_walks::sample_size(set, count));
  if (std::cmp_greater_equal(count, set.size())) return list_members(call, set);
  const auto reply_member = [&](std::string_view member, std::string_view) {
    call.reply.bulk(member);
    return Status();
  };
  return member_walks::visit_sample(call, set, count, false, reply_member);
}

// Removes up to `count` random members and replies with them, without a header.
Status pop_members(const Call& call, Collection& set, int64_t count) {
  if (count == 0 || !set.exists()) return {};
  notify_removal(call, kSetEvent, "spop", call.key(1),
                 set.size() - member_walks::sample_size(set, count));
  if (std::cmp_greater_equal(count, set.size())) {
    ASHLAR_TRY(list_members(call, set));
    return set.destroy();
  }
  std::vector<std::string> chosen;
  const auto choose = [&](std::string_view member, std::string_view) {
    call.reply.bulk(member);
    chosen.emplace_back(member);
    return charge_string(call, member.size());
  };
  ASHLAR_TRY(member_walks::visit_sample(call, set, count, false, choose));
  for (const std::string& member : chosen) ASHLAR_TRY(set.erase_present_member(member));
  return set.save();
}

Status spop(Call& call) {
  if (call.args.size() > 3) return syntax_error();
  const bool has_count = call.args.size() == 3;
  ASHLAR_TRY_ASSIGN(const int64_t count, has_count ? count_argument(call.args[2]) : 1);
  ASHLAR_TRY_ASSIGN(Collection set, open_set(call));
  if (has_count) {
    call.reply.set(member_walks::sample_size(set, count));
  } else if (!set.exists()) {
    call.reply.null();
  }
  return pop_members(call, set, count);
}

Result<bool> move_member(const Call& call, std::string_view member) {
  ASHLAR_TRY_ASSIGN(Collection source, open_set(call));
  // Without a source, the destination's type is not checked.
  if (!source.exists() || call.args[1] == call.args[2]) return source.get_member(member, nullptr);
  ASHLAR_TRY_ASSIGN(Collection destination, open_set(call, 2));
  ASHLAR_TRY_ASSIGN(const bool found, source.erase_member(member));
  if (!found) return false;
  notify_removal(call, kSetEvent, "srem", call.key(1), source.size());
  ASHLAR_TRY(source.save());
  ASHLAR_TRY_ASSIGN(const bool is_new, destination.put_member(member, {}));
  if (!is_new) return true;
  notify(call, kSetEvent, "sadd", call.key(2));
  ASHLAR_TRY(destination.save());
  return true;
}

Status smove(Call& call) {
  ASHLAR_TRY_ASSIGN(const bool moved, move_member(call, call.args[3]));
  call.reply.integer(moved ? 1 : 0);
  return {};
}

// --- Several sets ---

// Takes a member of a result, and returns whether it wants more.
using Emit = std::function<Result<bool>(std::string_view member)>;
// Emits the result of an operation on the sets at `keys`.
using Operation = Status (*)(const Call& call, Arguments keys, const Emit& emit);

struct Operands {
  std::vector<Collection> sets;  // those that exist, each once, the smallest first
  bool has_absent = false;
};

Result<Operands> open_operands(const Call& call, Arguments keys) {
  std::vector<std::string_view> names(keys.begin(), keys.end());
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  Operands operands;
  auto ahead = keys_ahead(call, names, false);
  for (const std::string_view name : names) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(Collection set,
                      Collection::open(call.store, {call.database, name}, KeyType::kSet));
    operands.has_absent |= !set.exists();
    if (!set.exists()) continue;
    ASHLAR_TRY(call.allowance().charge(kOpenSetBytes));
    operands.sets.push_back(std::move(set));
  }
  std::ranges::sort(operands.sets, {}, &Collection::size);
  return operands;
}

// Emits the members of `set` that are in all of `others` or, unless `are_in`, in none of them.
Status emit_filtered(const Call& call, Collection& set, std::span<Collection> others, bool are_in,
                     const Emit& emit) {
  std::vector<Collection*> probed;
  for (Collection& other : others) {
    if (!other.is_inline()) probed.push_back(&other);
  }
  const auto filter = [&](std::string_view member, std::string_view) -> Result<bool> {
    ASHLAR_TRY(call.keep_going());
    for (Collection& other : others) {
      ASHLAR_TRY(call.allowance().spend());
      ASHLAR_TRY_ASSIGN(const bool found, other.get_member(member, nullptr));
      if (found != are_in) return true;
    }
    return emit(member);
  };
  return member_walks::visit_for_lookups(set, probed, filter);
}

Status intersect(const Call& call, Arguments keys, const Emit& emit) {
  ASHLAR_TRY_ASSIGN(Operands operands, open_operands(call, keys));
  if (operands.has_absent) return {};
  return emit_filtered(call, operands.sets[0], std::span(operands.sets).subspan(1), true, emit);
}

Status subtract(const Call& call, Arguments keys, const Emit& emit) {
  ASHLAR_TRY_ASSIGN(Collection first,
                    Collection::open(call.store, {call.database, keys[0]}, KeyType::kSet));
  ASHLAR_TRY_ASSIGN(Operands operands, open_operands(call, keys.subspan(1)));
  // Inline sets are merged, so that a thousand of them cost one probe for each member.
  std::unordered_set<std::string> excluded;
  const auto exclude = [&](std::string_view member, std::string_view) {
    return excluded.emplace(member).second ? charge_string(call, member.size()) : Status();
  };
  for (Collection& set : operands.sets) {
    if (set.is_inline()) ASHLAR_TRY(visit_all(call, set, exclude));
  }
  std::erase_if(operands.sets, std::mem_fn(&Collection::is_inline));
  std::ranges::reverse(operands.sets);  // the largest is the most likely to have a member
  return emit_filtered(call, first, operands.sets, false, [&](std::string_view member) {
    return excluded.contains(std::string(member)) ? true : emit(member);
  });
}

// The union with repeats, which is enough for a destination that is a set.
Status concatenate(const Call& call, Arguments keys, const Emit& emit) {
  ASHLAR_TRY_ASSIGN(Operands operands, open_operands(call, keys));
  for (Collection& set : operands.sets) ASHLAR_TRY(emit_filtered(call, set, {}, true, emit));
  return {};
}

Status unite(const Call& call, Arguments keys, const Emit& emit) {
  ASHLAR_TRY_ASSIGN(Operands operands, open_operands(call, keys));
  std::unordered_set<std::string> seen;
  for (Collection& set : operands.sets) {
    // The largest set comes last, and its members need not be remembered.
    const bool is_last = &set == &operands.sets.back();
    const auto emit_if_new = [&](std::string_view member) -> Result<bool> {
      if (is_last) return seen.contains(std::string(member)) ? true : emit(member);
      if (!seen.emplace(member).second) return true;
      ASHLAR_TRY(charge_string(call, member.size()));
      return emit(member);
    };
    ASHLAR_TRY(emit_filtered(call, set, {}, true, emit_if_new));
  }
  return {};
}

template <Operation Compute>
Status reply_result(Call& call) {
  const std::size_t start = call.reply.position();
  MemberList list(&call.reply);
  ASHLAR_TRY(Compute(call, call.args.subspan(1), [&](std::string_view member) -> Result<bool> {
    list.add(member);
    return true;
  }));
  call.reply.insert_set(start, list.finish());
  return {};
}

// The destination may be an operand too: its old members stay readable until the save.
template <Operation Compute>
Status store_result(Call& call) {
  ASHLAR_TRY_ASSIGN(Collection result, Collection::replace(call.store, call.key(1), KeyType::kSet));
  const auto add = [&](std::string_view member) -> Result<bool> {
    ASHLAR_TRY(result.put_member(member, {}).status());
    return true;
  };
  ASHLAR_TRY(Compute(call, call.args.subspan(2), add));
  call.reply.integer(static_cast<int64_t>(result.size()));
  ASHLAR_TRY(notify_replacement(call, kSetEvent, call.command.name, call.key(1), result.size()));
  return result.save();
}

Status sintercard(Call& call) {
  ASHLAR_TRY_ASSIGN(
      const int64_t key_count,
      integer_argument(call.args[1], 1, INT64_MAX, "ERR numkeys should be greater than 0"));
  if (std::cmp_greater(key_count, call.args.size() - 2)) {
    return command_error("ERR Number of keys can't be greater than number of args");
  }
  const Arguments keys = call.args.subspan(2, static_cast<std::size_t>(key_count));
  int64_t limit = 0;
  for (std::size_t at = 2 + keys.size(); at < call.args.size(); at += 2) {
    if (!is_word(call.args[at], "limit") || at + 1 == call.args.size()) return syntax_error();
    ASHLAR_TRY_ASSIGN(limit, count_argument(call.args[at + 1], "ERR LIMIT can't be negative"));
  }
  int64_t count = 0;
  ASHLAR_TRY(
      intersect(call, keys, [&](std::string_view) -> Result<bool> { return ++count != limit; }));
  call.reply.integer(count);
  return {};
}

Handler on_set(Status (*handler)(Call&, KeyType)) {
  return [handler](Call& call) { return handler(call, KeyType::kSet); };
}

std::vector<CommandSpec> specs() {
  return {
      {"sadd", -3, kWrite, "@set @fast", key_at(1, use::kInsert), sadd,
       "Adds members, and counts the new ones."},
      {"srem", -3, kWrite, "@set @fast", key_at(1, use::kDelete),
       on_set(member_walks::remove_members), "Removes members."},
      {"spop", -2, kWrite | kNondeterministic, "@set @fast", key_at(1, use::kReadDelete), spop,
       "Removes members at random, and lists them."},
      {"smove", 4, kWrite, "@set @fast", key_at(1, use::kReadDelete) + key_at(2, use::kInsert),
       smove, "Transfers a member to another set."},
      {"scard", 2, kRead, "@set @fast", key_at(1, use::kInspect),
       on_set(member_walks::count_members), "Counts the members."},
      {"sismember", 3, kRead, "@set @fast", key_at(1, use::kInspect),
       on_set(member_walks::test_member), "Tests for a member."},
      {"smismember", -3, kRead, "@set @fast", key_at(1, use::kRead), smismember,
       "Tests for several members."},
      {"smembers", 2, kRead | kUnordered, "@set", key_at(1, use::kRead), smembers,
       "Lists the members."},
      {"srandmember", -2, kRead | kNondeterministic, "@set", key_at(1, use::kRead), srandmember,
       "Picks members at random."},
      {"sscan", -3, kRead | kNondeterministic, "@set", key_at(1, use::kRead),
       on_set(member_walks::scan_page), "Lists members page by page."},
      {"sinter", -2, kRead | kUnordered, "@set", key_range(1, -1, use::kRead),
       reply_result<intersect>, "Lists an intersection."},
      {"sunion", -2, kRead | kUnordered, "@set", key_range(1, -1, use::kRead), reply_result<unite>,
       "Lists a union."},
      {"sdiff", -2, kRead | kUnordered, "@set", key_range(1, -1, use::kRead),
       reply_result<subtract>, "Lists a difference."},
      {"sintercard", -3, kRead, "@set", keys_counted_at(1, use::kRead), sintercard,
       "Counts an intersection's members."},
      {"sinterstore", -3, kWrite, "@set", key_at(1, use::kUpdate) + key_range(2, -1, use::kRead),
       store_result<intersect>, "Stores an intersection."},
      {"sunionstore", -3, kWrite, "@set", key_at(1, use::kOverwrite) + key_range(2, -1, use::kRead),
       store_result<concatenate>, "Stores a union."},
      {"sdiffstore", -3, kWrite, "@set", key_at(1, use::kOverwrite) + key_range(2, -1, use::kRead),
       store_result<subtract>, "Stores a difference."},
  };
}

}  // namespace
}  // namespace ashlar::redis::set_commands

namespace ashlar::redis {

void add_set_commands(CommandTable* table) {
  table->add("set", set_commands::specs());
}

}  // namespace ashlar::redis
