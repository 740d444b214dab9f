#include "document/json_changes.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <ranges>
#include <set>
#include <utility>
#include <vector>

#include "base/try.h"
#include "document/json_text.h"

namespace ashlar {
namespace {

using Elements = JsonValue::Array;
// For each element of a new array, the position that it had in the old one.
using Origins = std::vector<std::size_t>;

constexpr std::size_t kNoOrigin = SIZE_MAX;
// So many members of an element are tried as its identifier.
constexpr std::size_t kIdentifierCandidates = 16;

std::string identity_of(const JsonValue& value) {
  return to_json(value, KeptSpelling::kNone);
}

bool is_container(const JsonValue& value) {
  return value.is_array() || value.is_object();
}

std::size_t count_paired(const Origins& origins) {
  return origins.size() - static_cast<std::size_t>(std::ranges::count(origins, kNoOrigin));
}

// A map's pair is an array, which its first element identifies.
const JsonValue* part_of(const JsonValue& element, std::string_view name) {
  if (element.is_array() && element.as_array().size() == 2) return element.as_array().data();
  return element.find(name);
}

// Lower for a member that is more likely to identify its element.
int rank_of(const JsonValue::Member& member) {
  const std::string& name = member.name;
  if (name == "id" || name == "key" || name.ends_with("_id") || name.ends_with("Id")) return 0;
  return member.value.is_string() ? 1 : 2;
}

// Pairs nothing if two elements of either array have one value in that member.
Origins pair_by_member(const Elements& from, const Elements& to, std::string_view name) {
  const auto none = [&] { return Origins(to.size(), kNoOrigin); };
  std::map<std::string, std::size_t> positions;
  for (std::size_t at = 0; at < from.size(); ++at) {
    const JsonValue* const member = part_of(from[at], name);
    if (member != nullptr && !positions.emplace(identity_of(*member), at).second) return none();
  }
  Origins origins = none();
  for (std::size_t at = 0; at < to.size(); ++at) {
    const JsonValue* const member = part_of(to[at], name);
    const auto found = member != nullptr ? positions.find(identity_of(*member)) : positions.end();
    if (found == positions.end()) continue;
    if (found->second == kNoOrigin) return none();
    origins[at] = std::exchange(found->second, kNoOrigin);
  }
  return origins;
}

Origins pair_by_identifier(const Elements& from, const Elements& to) {
  Origins best(to.size(), kNoOrigin);
  if (from.empty() || !is_container(from[0])) return best;
  if (from[0].is_array()) return pair_by_member(from, to, {});
  int best_rank = 0;
  std::vector<const JsonValue::Member*> candidates;
  for (const JsonValue::Member& member : from[0].as_object()) candidates.push_back(&member);
  std::ranges::stable_sort(candidates, {}, [](const auto* member) { return rank_of(*member); });
  for (const auto* const member : candidates | std::views::take(kIdentifierCandidates)) {
    // A position or count may pair more elements than an id that works, but by chance.
    if (count_paired(best) == std::min(from.size(), to.size()) ||
        (count_paired(best) > 0 && rank_of(*member) > best_rank))
      break;
    Origins origins = pair_by_member(from, to, member->name);
    if (count_paired(origins) <= count_paired(best)) continue;
    best = std::move(origins);
    best_rank = rank_of(*member);
  }
  return best;
}

// Whether they are equal but for one member at most, which is unlikely to identify them.
bool differ_in_one_count(const JsonValue& a, const JsonValue& b) {
  if (!a.is_object() || !b.is_object() || a.as_object().size() != b.as_object().size())
    return false;
  int differences = 0;
  for (const auto& [first, second] : std::views::zip(a.as_object(), b.as_object())) {
    if (identity_of(first.value) != identity_of(second.value))
      differences += rank_of(first) < 2 ? 2 : 1;
  }
  return differences <= 1;
}

// An object that has nothing in common with another has replaced it.
bool may_be_edited(const JsonValue& before, const JsonValue& after) {
  if (!before.is_object() || !after.is_object()) return is_container(after);
  const auto is_kept = [&](const JsonValue::Member& member) {
    const JsonValue* const now = after.find(member.name);
    return now != nullptr && (is_container(*now) || identity_of(*now) == identity_of(member.value));
  };
  const auto members = before.as_object() | std::views::take(kIdentifierCandidates);
  return members.size() <= 1 || std::ranges::any_of(members, is_kept);
}

// Elements are told by a member that identifies them, then by their whole value, and last by their
// neighbours. With `is_reading`, none has been replaced.
Origins pair_elements(const Elements& from, const Elements& to, bool is_reading) {
  Origins origins = pair_by_identifier(from, to);
  if (count_paired(origins) == to.size()) return origins;
  // After adding 1 to each count, a count may equal its neighbour's old one.
  if (std::ranges::equal(from, to, differ_in_one_count)) {
    std::iota(origins.begin(), origins.end(), 0);
    return origins;
  }
  std::vector<bool> is_taken(from.size());
  const auto pair = [&](std::size_t at, std::size_t origin) {
    origins[at] = origin;
    is_taken[origin] = true;
  };
  for (std::size_t at = 0; at < to.size(); ++at) {
    if (origins[at] != kNoOrigin) pair(at, origins[at]);
  }
  for (std::size_t at = 0; from.size() == to.size() && at < to.size(); ++at) {
    if (origins[at] == kNoOrigin && !is_taken[at] && identity_of(from[at]) == identity_of(to[at]))
      pair(at, at);
  }
  std::multimap<std::string, std::size_t> others;
  for (std::size_t at = 0; at < from.size(); ++at) {
    if (!is_taken[at]) others.emplace(identity_of(from[at]), at);
  }
  for (std::size_t at = 0; at < to.size(); ++at) {
    if (origins[at] != kNoOrigin) continue;
    const auto [first, end] = others.equal_range(identity_of(to[at]));
    if (first != end) pair(at, others.extract(first).mapped());
  }
  // One that is left has been edited if it follows the same element as before.
  for (std::size_t at = 0, next = 0; at < to.size(); ++at) {
    if (origins[at] == kNoOrigin && next < from.size() && !is_taken[next] &&
        (is_reading ? is_container(to[at]) : may_be_edited(from[next], to[at])))
      pair(at, next);
    if (origins[at] != kNoOrigin) next = origins[at] + 1;
  }
  return origins;
}

// Ownership: it refers to the names in the stored document.
struct Merge {
  JsonValue merge_arrays(const Elements& stored, const Elements& before, const Elements& after);
  JsonValue merge_objects(const JsonValue::Object& stored, const JsonValue::Object& before,
                          const JsonValue::Object& after);
  JsonValue merge_values(const JsonValue& stored, const JsonValue& before, const JsonValue& after);

  // The names of unknown members, each with whether such members are kept.
  std::map<std::string_view, bool> unknown;
};

// A set may have reordered its elements as it read them, so `stored` must be paired too.
JsonValue Merge::merge_arrays(const Elements& stored, const Elements& before,
                              const Elements& after) {
  const Origins read_from = pair_elements(stored, before, true);
  const Origins origins = pair_elements(before, after, false);
  Elements merged;
  for (const auto& [element, origin] : std::views::zip(after, origins)) {
    const bool is_new = origin == kNoOrigin || read_from[origin] == kNoOrigin;
    merged.push_back(is_new ? element
                            : merge_values(stored[read_from[origin]], before[origin], element));
  }
  return JsonValue::array(std::move(merged));
}

JsonValue Merge::merge_objects(const JsonValue::Object& stored, const JsonValue::Object& before,
                               const JsonValue::Object& after) {
  const auto by_name = [](const JsonValue::Object& members) {
    std::map<std::string_view, const JsonValue*> found;
    for (const auto& [name, value] : members) found.emplace(name, &value);
    return found;
  };
  const auto known = by_name(before);
  auto written = by_name(after);
  JsonValue::Object merged;
  for (const auto& [name, value] : stored) {
    const auto old = known.find(name);
    if (const auto now = written.extract(name)) {
      const JsonValue& changed = *now.mapped();
      merged.emplace_back(
          name, old == known.end() ? changed : merge_values(value, *old->second, changed));
    } else if (old == known.end() && unknown.emplace(name, true).first->second) {
      merged.emplace_back(name, value);
    }
  }
  for (const JsonValue::Member& member : after) {
    if (written.contains(member.name)) merged.push_back(member);
  }
  return JsonValue::object(std::move(merged));
}

JsonValue Merge::merge_values(const JsonValue& stored, const JsonValue& before,
                              const JsonValue& after) {
  if (stored.is_object() && before.is_object() && after.is_object())
    return merge_objects(stored.as_object(), before.as_object(), after.as_object());
  if (to_json(before) == to_json(after)) return stored;
  if (stored.is_array() && before.is_array() && after.is_array())
    return merge_arrays(stored.as_array(), before.as_array(), after.as_array());
  return after;
}

// A text that does not depend on the order of members or elements, which a set may change.
std::string unordered_text(const JsonValue& value) {
  if (!is_container(value)) return identity_of(value);
  std::multiset<std::string> parts;
  if (value.is_array()) {
    for (const JsonValue& element : value.as_array()) parts.insert(unordered_text(element));
  } else {
    for (const auto& [name, member] : value.as_object())
      parts.insert(json_quoted(name) + unordered_text(member));
  }
  return '[' + (parts | std::views::join_with(',') | std::ranges::to<std::string>()) + ']';
}

}  // namespace

Result<std::string> merge_changes(std::string_view stored, std::string_view before,
                                  std::string_view after, const AsRead& as_read) {
  if (stored == before) return std::string(after);
  ASHLAR_TRY_ASSIGN(const JsonValue stored_value, parse_json(stored));
  ASHLAR_TRY_ASSIGN(const JsonValue before_value, parse_json(before));
  ASHLAR_TRY_ASSIGN(const JsonValue after_value, parse_json(after));
  Merge merge;
  const auto merged = [&] {
    return to_json(merge.merge_values(stored_value, before_value, after_value), KeptSpelling::kAll);
  };
  std::string result = merged();
  if (!as_read || merge.unknown.empty()) return result;
  const std::string read = as_read(after);
  const auto reads_back = [&](const std::string& text) {
    const std::string again = as_read(text);
    return again == read || unordered_text(parse_json(again).value_or(JsonValue())) ==
                                unordered_text(parse_json(read).value_or(JsonValue()));
  };
  if (reads_back(result)) return result;
  // The program reads a member that it no longer writes, such as one from before a renaming.
  for (auto& [name, is_kept] : merge.unknown) is_kept = false;
  if (!reads_back(merged())) return result;  // what it writes varies, as the time of writing would
  for (auto& [name, is_kept] : merge.unknown) {
    is_kept = true;
    is_kept = reads_back(merged());
  }
  return merged();
}

}  // namespace ashlar
