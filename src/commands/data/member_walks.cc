#include "commands/data/member_walks.h"

#include <algorithm>
#include <string>
#include <unordered_set>
#include <utility>

#include "commands/core/key_events.h"
#include "resp/numbers.h"

namespace ashlar::redis::member_walks {
namespace {

// The string object and its node or slot in a container.
constexpr std::size_t kStringOverheadBytes = 64;
// The frame of an empty string.
constexpr std::size_t kSmallestElementBytes = 6;
// Drawing one random member costs about as much as scanning this many.
constexpr uint64_t kScannedPerDraw = 16;
// Drawing gives way to a scan after this many draws for each member that is wanted.
constexpr uint64_t kDrawsPerMember = 4;

Status refuse_count() {
  return Status::too_large("the reply would be larger than its limit; use a smaller count");
}

Status visit_with_repeats(const Call& call, Collection& collection, uint64_t count,
                          bool needs_values, const Visit& visit) {
  if (count > call.reply.remaining() / kSmallestElementBytes) return refuse_count();
  if (count < collection.size()) {
    for (; count > 0; --count) {
      ASHLAR_TRY(collection.random_member(random_number(), visit));
      ASHLAR_TRY(call.keep_going());
    }
    return {};
  }
  std::vector<std::pair<std::string, std::string>> members;
  ASHLAR_TRY(visit_all(call, collection, [&](std::string_view name, std::string_view value) {
    members.emplace_back(name, needs_values ? value : std::string_view());
    return charge_string(call, name.size() + members.back().second.size());
  }));
  for (; count > 0; --count) {
    const auto& [name, value] = members[random_number() % members.size()];
    ASHLAR_TRY(visit(name, value));
    ASHLAR_TRY(call.keep_going());
  }
  return {};
}

// `count` is at most the size.
Status visit_distinct(const Call& call, Collection& collection, uint64_t count,
                      const Visit& visit) {
  std::unordered_set<std::string> drawn;
  const Visit visit_if_new = [&](std::string_view name, std::string_view value) -> Status {
    if (!drawn.emplace(name).second) return {};
    ASHLAR_TRY(charge_string(call, name.size()));
    return visit(name, value);
  };
  if (count == 1 || count <= collection.size() / kScannedPerDraw) {
    for (uint64_t draws = count * kDrawsPerMember; draws > 0 && drawn.size() < count; --draws) {
      ASHLAR_TRY(collection.random_member(random_number(), visit_if_new));
      ASHLAR_TRY(call.keep_going());
    }
  }
  uint64_t wanted = count - drawn.size();
  if (wanted == 0) return {};
  // Selection sampling: each candidate is taken with the probability wanted / candidates.
  uint64_t candidates = collection.size() - drawn.size();
  return visit_all(call, collection, [&](std::string_view name, std::string_view value) -> Status {
    if (wanted == 0 || (!drawn.empty() && drawn.contains(std::string(name)))) return {};
    if (random_number() % candidates-- >= wanted) return {};
    --wanted;
    return visit(name, value);
  });
}

}  // namespace

Status charge_string(const Call& call, std::size_t bytes) {
  return call.allowance().charge(bytes + kStringOverheadBytes);
}

Status visit_all(const Call& call, Collection& collection, const Visit& visit) {
  uint64_t found = 0;
  const EntryRange members = collection.members();
  for (const auto& [name, value] : members) {
    ++found;
    ASHLAR_TRY(visit(name, value));
    ASHLAR_TRY(call.keep_going());
  }
  ASHLAR_TRY(members.status());
  if (found == collection.size()) return {};
  return Status::corruption("a collection of size " + std::to_string(collection.size()) + " has " +
                            std::to_string(found) + " members; run `ashlar repair`");
}

Result<int64_t> sample_count_argument(std::string_view text) {
  return integer_argument(text, -INT64_MAX, INT64_MAX);
}

uint64_t sample_size(const Collection& collection, int64_t count) {
  if (collection.size() == 0) return 0;
  if (count < 0) return static_cast<uint64_t>(-count);
  return std::min(static_cast<uint64_t>(count), collection.size());
}

Status visit_sample(const Call& call, Collection& collection, int64_t count, bool needs_values,
                    const Visit& visit) {
  const uint64_t size = sample_size(collection, count);
  if (size == 0) return {};
  return count < 0 ? visit_with_repeats(call, collection, size, needs_values, visit)
                   : visit_distinct(call, collection, size, visit);
}

void MemberList::add(std::string_view name) {
  const bool all_are_held = integers_.size() == count_++;
  if (all_are_held) {
    const std::optional<int64_t> integer = parse_integer(name);
    if (integer && count_ <= kMaximumSorted) return integers_.push_back(*integer);
    finish();
  }
  reply_.bulk(name);
}

std::size_t MemberList::finish() {
  std::ranges::sort(integers_);
  for (const int64_t integer : integers_) reply_.bulk(std::to_string(integer));
  integers_.clear();
  return count_;
}

Status remove_members(Call& call, KeyType type) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(call.store, call.key(1), type));
  int64_t removed = 0;
  for (const std::string_view name : call.args.subspan(2)) {
    ASHLAR_TRY_ASSIGN(const bool existed, collection.erase_member(name));
    removed += existed ? 1 : 0;
  }
  call.reply.integer(removed);
  if (removed == 0) return {};
  notify_removal(call, type == KeyType::kHash ? kHashEvent : kSetEvent, call.command.name,
                 call.key(1), collection.size());
  return collection.save();
}

Status count_members(Call& call, KeyType type) {
  ASHLAR_TRY_ASSIGN(const Collection collection, Collection::open(call.store, call.key(1), type));
  call.reply.integer(static_cast<int64_t>(collection.size()));
  return {};
}

Status test_member(Call& call, KeyType type) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(call.store, call.key(1), type));
  ASHLAR_TRY_ASSIGN(const bool found, collection.get_member(call.args[2], nullptr));
  call.reply.integer(found ? 1 : 0);
  return {};
}

Status pick_member(Call& call, KeyType type) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(call.store, call.key(1), type));
  if (collection.size() == 0) {
    call.reply.null();
    return {};
  }
  return collection.random_member(random_number(), [&](std::string_view name, std::string_view) {
    call.reply.bulk(name);
    return Status();
  });
}

Status scan_page(Call& call, KeyType type) {
  // Redis checks the cursor first, and the options only if the key exists.
  ASHLAR_TRY(cursor_argument(call.args[2]).status());
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(call.store, call.key(1), type));
  std::string page;
  Reply elements(&page, call.reply.protocol(), call.reply.remaining());
  MemberList set_members(&elements);
  std::size_t fields = 0;
  uint64_t next = 0;
  if (collection.exists()) {
    ASHLAR_TRY_ASSIGN(const ScanArguments scan, scan_arguments(call.args.subspan(2), false));
    const Visit visit = [&](std::string_view name, std::string_view value) -> Status {
      ASHLAR_TRY_ASSIGN(const bool matches, scan.matches(name, call.allowance()));
      if (!matches) return {};
      if (type == KeyType::kSet) {
        set_members.add(name);
      } else {
        elements.bulk(name);
        elements.bulk(value);
        ++fields;
      }
      return elements.overflowed() ? refuse_count() : call.keep_going();
    };
    ASHLAR_TRY_ASSIGN(next, collection.scan_members(scan.cursor, scan.count, visit));
  }
  call.reply.array(2);
  call.reply.bulk(std::to_string(next));
  call.reply.array(type == KeyType::kSet ? set_members.finish() : 2 * fields);
  if (elements.overflowed()) return refuse_count();
  call.reply.raw(page);
  return {};
}

}  // namespace ashlar::redis::member_walks
