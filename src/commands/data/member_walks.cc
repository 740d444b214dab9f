#include "commands/data/member_walks.h"

#include <algorithm>
#include <string>
#include <type_traits>
#include <unordered_set>
#include <utility>

#include "commands/core/key_events.h"
#include "commands/core/probes.h"
#include "resp/numbers.h"
#include "types/hash.h"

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

template <typename Members>
Status visit_with_repeats(const Call& call, Members& collection, uint64_t count, bool needs_values,
                          const Visit& visit) {
  if (count > call.reply.remaining() / kSmallestElementBytes) return refuse_count();
  if (count < collection.size()) {
    for (; count > 0; --count) {
      ASHLAR_TRY(collection.random_member(call.session.random(), visit));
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
    const auto& [name, value] = members[call.session.random() % members.size()];
    ASHLAR_TRY(visit(name, value));
    ASHLAR_TRY(call.keep_going());
  }
  return {};
}

// `count` is at most the size.
template <typename Members>
Status visit_distinct(const Call& call, Members& collection, uint64_t count, const Visit& visit) {
  if (count == 1) return collection.random_member(call.session.random(), visit);
  std::unordered_set<std::string> drawn;
  const Visit visit_if_new = [&](std::string_view name, std::string_view value) -> Status {
    if (!drawn.emplace(name).second) return {};
    ASHLAR_TRY(charge_string(call, name.size()));
    return visit(name, value);
  };
  if (count <= collection.size() / kScannedPerDraw) {
    for (uint64_t draws = count * kDrawsPerMember; draws > 0 && drawn.size() < count; --draws) {
      ASHLAR_TRY(collection.random_member(call.session.random(), visit_if_new));
      ASHLAR_TRY(call.keep_going());
    }
  }
  uint64_t wanted = count - drawn.size();
  if (wanted == 0) return {};
  // Selection sampling: each candidate is taken with the probability wanted / candidates.
  uint64_t candidates = collection.size() - drawn.size();
  return visit_all(call, collection, [&](std::string_view name, std::string_view value) -> Status {
    if (wanted == 0 || (!drawn.empty() && drawn.contains(std::string(name)))) return {};
    if (call.session.random() % candidates-- >= wanted) return {};
    --wanted;
    return visit(name, value);
  });
}

template <typename Members>
Status reply_page(Call& call, Members& collection, Arguments options, bool with_values) {
  constexpr bool kIsSet = std::is_same_v<Members, Collection>;
  std::string page;
  Reply elements(&page, call.reply.protocol(), call.reply.remaining());
  MemberList set_members(&elements);
  std::size_t texts = 0;
  uint64_t next = 0;
  if (collection.exists()) {
    ASHLAR_TRY_ASSIGN(const ScanArguments scan, scan_arguments(options, false));
    const Visit visit = [&](std::string_view name, std::string_view value) -> Status {
      ASHLAR_TRY_ASSIGN(const bool matches, scan.matches(name, call.allowance()));
      if (!matches) return {};
      kIsSet ? set_members.add(name) : elements.bulk(name);
      if (with_values) elements.bulk(value);
      texts += with_values ? 2 : 1;
      return elements.overflowed() ? refuse_count() : call.keep_going();
    };
    ASHLAR_TRY_ASSIGN(next, collection.scan_members(scan.cursor, scan.count, visit));
  }
  call.reply.array(2);
  call.reply.bulk(std::to_string(next));
  call.reply.array(kIsSet ? set_members.finish() : texts);
  if (elements.overflowed()) return refuse_count();
  call.reply.raw(page);
  return {};
}

}  // namespace

Status charge_string(const Call& call, std::size_t bytes) {
  return call.allowance().charge(bytes + kStringOverheadBytes);
}

template <typename Members>
Status visit_all(const Call& call, Members& collection, const Visit& visit) {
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

template <typename Members>
uint64_t sample_size(const Members& collection, int64_t count) {
  if (collection.size() == 0) return 0;
  if (count < 0) return static_cast<uint64_t>(-count);
  return std::min(static_cast<uint64_t>(count), collection.size());
}

template <typename Members>
Status visit_sample(const Call& call, Members& collection, int64_t count, bool needs_values,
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

Status visit_for_lookups(Collection& set, std::span<Collection* const> others,
                         const VisitWhile& visit) {
  constexpr std::size_t kProbedSets = 4;  // few members get further
  constexpr std::size_t kFirstChunk = 128;
  constexpr std::size_t kMaximumChunkBytes = std::size_t{256} << 10;
  const EntryRange members = set.members();
  std::vector<std::pair<std::string, std::string>> chunk;
  auto at = members.begin();
  for (std::size_t count = kFirstChunk; at != members.end();) {
    if (others.empty() || !(ReadBuffer::is_cold() || RemoteReads::is_active())) {
      ASHLAR_TRY_ASSIGN(const bool goes_on, visit((*at).key, (*at).value));
      if (!goes_on) return {};
      ++at;
      continue;
    }
    chunk.clear();
    for (std::size_t bytes = 0;
         at != members.end() && chunk.size() < count && bytes < kMaximumChunkBytes; ++at) {
      chunk.emplace_back((*at).key, (*at).value);
      bytes += sizeof(chunk[0]) + (*at).key.size();
    }
    count = 4 * chunk.size();
    ReadAhead ahead(chunk.size(), [&](std::size_t i) {
      for (Collection* const other : others.first(std::min(others.size(), kProbedSets)))
        other->probe_member(chunk[i].first);
    });
    for (const auto& [name, value] : chunk) {
      ahead.next();
      ASHLAR_TRY_ASSIGN(const bool goes_on, visit(name, value));
      if (!goes_on) return {};
    }
  }
  return members.status();
}

Status remove_members(Call& call, KeyType type) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(call.store, call.key(1), type));
  int64_t removed = 0;
  auto ahead = members_ahead(collection, call.args.subspan(2));
  for (const std::string_view name : call.args.subspan(2)) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool existed, collection.erase_member(name));
    removed += existed ? 1 : 0;
  }
  call.reply.integer(removed);
  if (removed == 0) return {};
  notify_removal(call, kSetEvent, call.command.name, call.key(1), collection.size());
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

template <typename Members>
Status reply_random_member(const Call& call, Members& collection) {
  if (collection.size() == 0) {
    call.reply.null();
    return {};
  }
  return collection.random_member(call.session.random(),
                                  [&](std::string_view name, std::string_view) {
                                    call.reply.bulk(name);
                                    return Status();
                                  });
}

Status pick_member(Call& call, KeyType type) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(call.store, call.key(1), type));
  return reply_random_member(call, collection);
}

Status scan_page(Call& call, KeyType type) {
  // Redis checks the cursor first, and the options only if the key exists.
  ASHLAR_TRY(cursor_argument(call.args[2]).status());
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(call.store, call.key(1), type));
  if (type != KeyType::kHash) return reply_page(call, collection, call.args.subspan(2), false);
  ASHLAR_TRY_ASSIGN(Hash hash, Hash::open(std::move(collection)));
  std::vector<std::string_view> options;
  for (const std::string_view word : call.args.subspan(2)) {
    // The cursor is followed by pairs of an option and its value.
    if (options.size() % 2 == 0 || !is_word(word, "novalues")) options.push_back(word);
  }
  return reply_page(call, hash, options, options.size() == call.args.size() - 2);
}

template Status visit_all(const Call&, Collection&, const Visit&);
template Status visit_all(const Call&, Hash&, const Visit&);
template uint64_t sample_size(const Collection&, int64_t);
template uint64_t sample_size(const Hash&, int64_t);
template Status visit_sample(const Call&, Collection&, int64_t, bool, const Visit&);
template Status visit_sample(const Call&, Hash&, int64_t, bool, const Visit&);
template Status reply_random_member(const Call&, Hash&);

}  // namespace ashlar::redis::member_walks
