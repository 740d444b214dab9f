#include "web/key_tree.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/key_prefix.h"
#include "base/try.h"
#include "env/read_buffer.h"
#include "read/entry_estimate.h"
#include "txn/transaction_state.h"

namespace ashlar::web::key_tree {
namespace {

constexpr std::size_t kMaximumSeparatedBranches = 100;
// A name ends this far after the prefix, as if there were a separator.
constexpr std::size_t kMaximumSegmentBytes = 256;
// The branches of a level share the first number of each pair, but each gets at least the second.
constexpr uint64_t kCountedKeys = 50'000;
constexpr uint64_t kMinimumCountedKeys = 1000;
constexpr uint64_t kSamples = 1024;
constexpr uint64_t kMinimumSamples = 16;
// After so many disk reads, each branch gets only its minimum.
constexpr uint64_t kMissesOfCounting = 64;

std::size_t shared_bytes(std::string_view first, std::string_view second) {
  return common_prefix_bytes(first, second, first.size());
}

class LevelReader {
 public:
  LevelReader(const redis::Call& call, const KeyTreePlace& place)
      : call_(call), place_(place), filter_(call.visible_keys()) {}

  Result<KeyLevel> read() {
    ASHLAR_TRY(list());
    if (level_.branches.size() > kMaximumSeparatedBranches) {
      level_ = {.is_by_byte = true};
      ASHLAR_TRY(list());
    }
    for (KeyBranch& branch : level_.branches) ASHLAR_TRY(count(&branch));
    return std::move(level_);
  }

 private:
  Status for_each_visible(const StoredRange& within, const redis::Store::VisitKey& visit) const {
    bool goes_on = true;
    const auto visit_if_shown = [&](std::string_view key) -> Result<bool> {
      if (!filter_.shows(key)) return true;
      ASHLAR_TRY_ASSIGN(goes_on, visit(key));
      return goes_on;
    };
    for (const StoredRange& range : filter_.ranges(within)) {
      ASHLAR_TRY(call_.store.for_each_key(call_.database, range.from, range.to, visit_if_shown));
      if (!goes_on) break;
    }
    return {};
  }

  // The first key of the range, up to its separator.
  Result<std::optional<std::string>> first_name(const StoredRange& range) const {
    std::optional<std::string> name;
    const std::size_t start = place_.prefix.size();
    ASHLAR_TRY(for_each_visible(range, [&](std::string_view key) {
      key = key.substr(0, start + kMaximumSegmentBytes);
      name = key.substr(0, std::min(key.find(place_.separator, start), key.size()) + 1);
      return false;
    }));
    return name;
  }

  bool is_single_key(std::string_view name) const {
    const std::size_t length = name.size() - place_.prefix.size();
    return length == 0 ||
           (!level_.is_by_byte && length < kMaximumSegmentBytes && name.back() != place_.separator);
  }

  // Seeks from each branch to the next.
  Status list() {
    const std::size_t start = place_.prefix.size();
    std::vector<KeyBranch>& branches = level_.branches;
    StoredRange rest{std::string(place_.prefix), end_of_prefix(place_.prefix)};
    while (level_.is_by_byte || branches.size() <= kMaximumSeparatedBranches) {
      ASHLAR_TRY_ASSIGN(std::optional<std::string> name, first_name(rest));
      if (!name) break;
      const std::size_t shared = branches.empty() ? 0 : shared_bytes(branches.back().name, *name);
      if (level_.is_by_byte && shared > start) {
        branches.back().name.resize(shared);
      } else {
        branches.push_back({std::move(*name)});
      }
      const std::string& last = branches.back().name;
      rest.from = is_single_key(last) ? last + '\0' : end_of_prefix(last);
      if (rest.from.empty() || !before_end(rest.from, rest.to)) break;
    }
    return {};
  }

  Status count(KeyBranch* branch) const {
    if (is_single_key(branch->name)) {
      branch->keys = 1;
      return {};
    }
    for (const StoredRange& range : filter_.ranges({branch->name, end_of_prefix(branch->name)}))
      ASHLAR_TRY(count_range(range, branch));
    return {};
  }

  Status count_range(const StoredRange& names, KeyBranch* branch) const {
    // An estimate would include the keys that the user may not read.
    const bool shows_all =
        filter_.shows_prefix(branch->name) ||
        (filter_.shows_prefix(names.from) && names.to == end_of_prefix(names.from));
    const bool may_estimate = call_.store.is_local() && shows_all;
    const uint64_t limit = std::max(kCountedKeys / level_.branches.size(), kMinimumCountedKeys);
    std::string rest;
    ASHLAR_TRY(for_each_visible(names, [&](std::string_view key) {
      branch->is_nested |= key.find(place_.separator, branch->name.size()) != std::string::npos;
      const bool is_slow = ReadBuffer::thread_misses() > first_miss_ + kMissesOfCounting;
      if (++branch->keys <= (is_slow ? kMinimumCountedKeys : limit) || !may_estimate) return true;
      branch->is_exact = false;
      rest.assign(key).push_back('\0');
      return false;
    }));
    if (rest.empty()) return {};
    const auto view = call_.store.transaction().engine().current_view();
    const uint64_t samples = std::max(kSamples / level_.branches.size(), kMinimumSamples);
    for (const StoredRange& range : redis::stored_ranges_of(call_.database, rest, names.to)) {
      ASHLAR_TRY_ASSIGN(const uint64_t keys, estimate_live_keys_in(*view, range.from, range.to,
                                                                   call_.store.now_ms(), samples));
      branch->keys += keys;
    }
    return {};
  }

  const redis::Call& call_;
  const KeyTreePlace place_;
  const redis::KeyFilter filter_;
  const uint64_t first_miss_ = ReadBuffer::thread_misses();
  KeyLevel level_;
};

// Joins neighbours with equal names or, in a level by byte, with the same byte after the prefix.
void join_neighbours(KeyLevel* level, const KeyTreePlace& place) {
  std::vector<KeyBranch> joined;
  for (KeyBranch& next : level->branches) {
    const std::size_t shared = joined.empty() ? 0 : shared_bytes(joined.back().name, next.name);
    if (joined.empty() ||
        (level->is_by_byte ? shared <= place.prefix.size() : joined.back().name != next.name)) {
      joined.push_back(std::move(next));
      continue;
    }
    const auto is_nested = [&](const KeyBranch& part) {
      return part.is_nested || part.name.find(place.separator, shared) != std::string::npos;
    };
    KeyBranch& last = joined.back();
    last = {next.name.substr(0, shared), last.keys + next.keys, last.is_exact && next.is_exact,
            is_nested(last) || is_nested(next)};
  }
  level->branches = std::move(joined);
}

}  // namespace
}  // namespace ashlar::web::key_tree

namespace ashlar::web {

Result<KeyLevel> read_key_level(const redis::Call& call, const KeyTreePlace& place) {
  return key_tree::LevelReader(call, place).read();
}

KeyLevel merge_key_levels(std::vector<KeyLevel> levels, const KeyTreePlace& place) {
  KeyLevel all;
  for (KeyLevel& level : levels) {
    all.is_by_byte |= level.is_by_byte;
    std::ranges::move(level.branches, std::back_inserter(all.branches));
  }
  std::ranges::sort(all.branches, {}, &KeyBranch::name);
  key_tree::join_neighbours(&all, place);
  if (!all.is_by_byte && all.branches.size() > key_tree::kMaximumSeparatedBranches) {
    all.is_by_byte = true;
    key_tree::join_neighbours(&all, place);
  }
  return all;
}

}  // namespace ashlar::web
