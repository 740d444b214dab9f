#include "cluster/commit/lock_set.h"

#include <algorithm>
#include <functional>
#include <iterator>

#include "base/hash.h"
#include "base/mutants.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kUniqueValueLocks = uint64_t{1} << 30;
// What a binary search costs, in steps of a merge.
constexpr std::size_t kSearchSteps = 8;
// Beyond these, a set stands for more keys than it needs.
constexpr std::size_t kMaximumLockedNames = 1024;
constexpr std::size_t kMaximumLockedPrefixes = 32;
constexpr std::size_t kLockedNameBytes = 256;

template <typename Value>
void insert_sorted(std::vector<Value>* values, const auto& value) {
  const auto at = std::lower_bound(values->begin(), values->end(), value);
  if (at == values->end() || *at != value) values->emplace(at, value);
}

void unlist_names(LockedNames* names) {
  names->is_listed = false;
  names->keys.clear();
}

void list_name(LockedNames* names, std::string_view name) {
  if (names->keys.size() == kMaximumLockedNames || name.size() > kLockedNameBytes)
    unlist_names(names);
  if (names->is_listed) insert_sorted(&names->keys, name);
}

bool is_under_prefix(std::string_view name, const LockSet& locks) {
  return locks.covers_shard ||
         std::ranges::any_of(locks.names.prefixes,
                             [name](const auto& prefix) { return name.starts_with(prefix); });
}

bool meets_prefixes(const LockSet& one, const LockSet& other) {
  if (other.names.prefixes.empty() || ASHLAR_MUTANT("prefix-locks-nothing")) return false;
  const auto is_under = [&](const std::string& name) { return is_under_prefix(name, other); };
  return (one.has_slots() && !one.names.is_listed) ||
         std::ranges::any_of(one.names.keys, is_under) ||
         std::ranges::any_of(one.names.prefixes, is_under);
}

bool have_common_id(const std::vector<LockId>& fewer, const std::vector<LockId>& more) {
  if (fewer.size() < more.size() / kSearchSteps)
    return std::ranges::any_of(fewer,
                               [&](LockId id) { return std::ranges::binary_search(more, id); });
  for (auto a = fewer.begin(), b = more.begin(); a != fewer.end() && b != more.end();) {
    if (*a == *b) return true;
    *a < *b ? ++a : ++b;
  }
  return false;
}

}  // namespace

LockId lock_of_unique_value(std::string_view values) {
  return static_cast<LockId>(kSlotCount + hash_key(values) % kUniqueValueLocks);
}

void LockSet::add(LockId id) {
  if (id < kSlotCount) unlist_names(&names);
  insert_sorted(&ids, id);
}

void LockSet::add_anchor(LockId slot) {
  if (!has_slots()) names.is_listed = true;
  insert_sorted(&ids, slot);
}

void LockSet::add_key(std::string_view name) {
  add_anchor(static_cast<LockId>(slot_of(name)));
  list_name(&names, name);
}

void LockSet::add_prefix(std::string_view prefix) {
  if (const SlotRange slots = slots_of_prefix(prefix); slots.size() == 1)
    return add(static_cast<LockId>(slots.first));
  if (is_under_prefix(prefix, *this)) return;
  covers_shard = prefix.empty() || names.prefixes.size() == kMaximumLockedPrefixes;
  if (!covers_shard) names.prefixes.emplace_back(prefix.substr(0, kLockedNameBytes));
}

void LockSet::merge(const LockSet& other) {
  covers_shard = covers_shard || other.covers_shard;
  for (const std::string& prefix : other.names.prefixes) add_prefix(prefix);
  if (other.has_slots() && !has_slots()) names.is_listed = true;
  if (other.has_slots() && !other.names.is_listed) unlist_names(&names);
  for (const std::string& name : other.names.keys) list_name(&names, name);
  for (const LockId id : other.ids) insert_sorted(&ids, id);
}

void LockSet::widen_for(const LockSet& held) {
  if (names.prefixes.size() + held.names.prefixes.size() > kMaximumLockedPrefixes)
    covers_shard = true;
  if (has_slots() && names.keys.size() + held.names.keys.size() > kMaximumLockedNames)
    unlist_names(&names);
}

LockSet LockSet::part_for(const SlotRange& slots) const {
  LockSet part{mode, covers_shard, {}, {names.prefixes, names.is_listed, {}}};
  const auto from = [this](int id) {
    return std::ranges::lower_bound(ids, static_cast<LockId>(id));
  };
  part.ids.assign(from(slots.first), from(slots.last + 1));
  if (!part.ids.empty()) {
    std::ranges::copy_if(names.keys, std::back_inserter(part.names.keys),
                         [&](const std::string& name) { return slots.contains(slot_of(name)); });
  }
  part.ids.insert(part.ids.end(), from(kSlotCount), ids.end());
  return part;
}

void LockSet::forget_names() {
  covers_shard = needs_all_slots();
  names = {};
}

bool LockSet::has_key(std::string_view name) const {
  if (is_under_prefix(name, *this)) return true;
  return names.is_listed ? std::binary_search(names.keys.begin(), names.keys.end(), name)
                         : std::ranges::binary_search(ids, static_cast<LockId>(slot_of(name)));
}

// A unique value has to be named, also under a lock of the whole shard; see LockTable::is_named().
bool LockSet::includes(const LockSet& other) const {
  const auto has_id = [&](LockId id) {
    if (id < kSlotCount && (covers_shard || !other.names.keys.empty())) return true;
    if (id < kSlotCount && names.is_listed && !other.names.is_listed) return false;
    return std::ranges::binary_search(ids, id);
  };
  return (covers_shard || !other.covers_shard) && std::ranges::all_of(other.ids, has_id) &&
         std::ranges::all_of(other.names.keys, std::bind_front(&LockSet::has_key, this)) &&
         std::ranges::all_of(other.names.prefixes, [this](const std::string& prefix) {
           return is_under_prefix(prefix, *this);
         });
}

bool LockSet::overlaps(const LockSet& other) const {
  return covers_shard || other.covers_shard || meets_prefixes(*this, other) ||
         meets_prefixes(other, *this) || shares_id(other);
}

bool LockSet::shares_id(const LockSet& other) const {
  return ids.size() < other.ids.size() ? have_common_id(ids, other.ids)
                                       : have_common_id(other.ids, ids);
}

}  // namespace ashlar::cluster
