#include "db/write/joined_deletions.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/key_space.h"
#include "base/try.h"

namespace ashlar {
namespace {

constexpr std::size_t kShortestJoinedRun = 8;
constexpr std::size_t kMostJoinedRuns = 1000;

// The users' keys or the index entries that the commit deletes and does not set, in order.
std::vector<std::string_view> joinable_keys(const Commit& commit, bool of_indexes) {
  std::set<std::string_view> keys;
  for (const Commit::Item& item : commit.items()) {
    const std::string_view key = item.operation.key;
    const bool is_wanted = of_indexes ? key.starts_with("\xff\xff\x01") : !begins_with_escape(key);
    if (is_wanted && item.operation.kind == EntryKind::kDelete) keys.insert(key);
  }
  for (const Commit::Item& item : commit.items()) {
    if (item.operation.kind == EntryKind::kSet) keys.erase(item.operation.key);
  }
  return {keys.begin(), keys.end()};
}

}  // namespace

Status JoinedDeletions::pass(const LatestState& latest, Commit* commit) {
  commit->clear();
  if (gate_ != nullptr) ASHLAR_TRY(gate_->pass(latest, original_));
  commit->set_rules(original_->rules());
  const std::size_t shortest = std::max(kShortestJoinedRun, original_->count() / kMostJoinedRuns);
  std::set<std::string_view> joined;
  for (const bool of_indexes : {false, true}) {
    const std::vector<std::string_view> keys = joinable_keys(*original_, of_indexes);
    if (keys.size() < shortest) continue;
    for (auto first = keys.begin(); first != keys.end();) {
      // A run ends at the first stored key that stays, and at the head of a collection.
      const std::unique_ptr<UserCursor> stored = latest.keys_from(*first);
      auto end = first;
      while (end != keys.end() && stored->valid() && stored->entry().key == *end &&
             !marks_head(stored->expires_at_ms())) {
        ++end;
        stored->next();
      }
      ASHLAR_TRY(stored->status());
      if (std::cmp_greater_equal(end - first, shortest)) {
        commit->del_range(*first, range_ends_.emplace_back(end[-1]) += '\0');
        joined.insert(first, end);
      }
      first = std::max(end, first + 1);
    }
  }
  for (const Commit::Item& item : original_->items()) {
    const Operation& each = item.operation;
    if (each.kind == EntryKind::kSet) {
      commit->set(each.key, each.value, each.expires_at_ms, each.value_is_pointer);
    } else if (each.kind == EntryKind::kDeleteRange) {
      commit->del_range(each.key, each.value);
    } else if (!joined.contains(each.key)) {
      commit->del(each.key);
    }
  }
  return {};
}

}  // namespace ashlar
