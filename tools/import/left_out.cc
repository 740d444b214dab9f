#include "tools/import/left_out.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "tools/format/units.h"
#include "types/server_keys.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kMostGroups = 32;
constexpr std::size_t kMostExamples = 5;

}  // namespace

void LeftOut::add_key(const std::string& what, redis::Key key) {
  if (on_key_) on_key_(key);
  if (seen_.add(key.name, key.database)) return;
  ++key_count_;
  add_other(what, redis::key_text(key));
}

void LeftOut::add_part(const std::string& what, redis::Key key, uint64_t count) {
  if (on_key_) on_key_(key);
  has_parts_ = true;
  add_other(what, redis::key_text(key), count);
}

void LeftOut::clear() {
  seen_ = {};
  key_count_ = 0;
  has_parts_ = false;
  groups_.clear();
}

void LeftOut::add_refused_key(redis::Key key, const Status& problem) {
  add_key(problem.is(StatusCode::kDuplicate) ? "keys that a unique index refuses"
                                             : "keys too large for an index or for a commit",
          key);
}

void LeftOut::add_keys(const std::string& what, const std::string& where, uint64_t keys) {
  key_count_ += keys;
  add_other(what, where, keys);
}

void LeftOut::add_other(const std::string& what, const std::string& example, uint64_t count) {
  const bool is_listed = groups_.size() < kMostGroups || groups_.contains(what);
  Group& group = groups_[is_listed ? what : "items for other reasons"];
  group.count += count;
  if (group.examples.size() < kMostExamples && std::ranges::count(group.examples, example) == 0) {
    group.examples.push_back(example);
  }
}

std::vector<std::string> LeftOut::lines() const {
  std::vector<std::string> lines;
  lines.reserve(groups_.size());
  for (const auto& [what, group] : groups_) {
    const bool has_more = group.examples.size() == kMostExamples && group.count > kMostExamples;
    lines.push_back(fmt::format("left out, {}: {} ({}{})", what, human_count(group.count),
                                fmt::join(group.examples, ", "), has_more ? ", ..." : ""));
  }
  return lines;
}

}  // namespace ashlar::tools
