#include "compaction/merge_parts.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "compaction/run_borders.h"

namespace ashlar {
namespace {

// Of the input, that a part has at least.
constexpr uint64_t kLeastShareOfInput = 12;

using BytesByKey = std::vector<std::pair<std::string_view, uint64_t>>;

// What the merge reads, by where it begins.
BytesByKey inputs_of(const MergePlan& plan) {
  BytesByKey inputs;
  for (const auto& run : plan.runs) {
    for (const auto& table : run->tables) {
      inputs.emplace_back(table->summary.smallest_key, table->summary.file_bytes);
    }
  }
  for (const MergePlan::Target& target : plan.targets) {
    const Partition& partition = *plan.base->partitions[target.partition];
    if (!target.settle) continue;
    const uint64_t bottom = partition.bottom ? partition.bottom->summary.file_bytes : 0;
    inputs.emplace_back(partition.lower, partition.fragment_bytes() + bottom);
  }
  std::sort(inputs.begin(), inputs.end());
  return inputs;
}

// At the bottom an entry loses the sequence that tells it from range tombstones in other parts.
bool has_range_tombstones(const std::vector<std::shared_ptr<const Run>>& runs) {
  return std::any_of(runs.begin(), runs.end(), [](const auto& run) {
    return std::any_of(run->tables.begin(), run->tables.end(),
                       [](const auto& table) { return table->summary.range_tombstone_count > 0; });
  });
}

// Where the merge can be cut.
std::vector<std::string> borders_of(const MergePlan& plan) {
  if (!plan.runs.empty()) return common_borders(*plan.base, plan.runs);
  std::vector<std::string> borders;
  for (std::size_t i = 1; i < plan.targets.size(); ++i) {
    borders.emplace_back(plan.base->partitions[plan.targets[i].partition]->lower);
  }
  return borders;
}

bool lies_in(std::string_view key, std::string_view lower, std::string_view upper) {
  return key >= lower && before_end(key, upper);
}

}  // namespace

MergePlan MergeParts::begin(MergePlan plan) {
  parts_.clear();
  if (has_range_tombstones(plan.runs)) return plan;
  const BytesByKey inputs = inputs_of(plan);
  uint64_t left = 0;
  for (const auto& [key, bytes] : inputs) left += bytes;
  const uint64_t least = std::max(left / kLeastShareOfInput, least_bytes_);

  std::string lower;
  uint64_t bytes = 0;
  auto input = inputs.begin();
  for (std::string& border : borders_of(plan)) {
    for (; input != inputs.end() && input->first < border; ++input) bytes += input->second;
    if (bytes < least || left - bytes < least) continue;
    left -= std::exchange(bytes, 0);
    parts_.push_back({std::exchange(lower, border), border});
  }
  if (parts_.empty()) return plan;
  parts_.push_back({std::move(lower), {}});

  const auto base = std::move(plan.base);
  newest_run_ = plan.runs.empty() ? 0 : plan.runs.front()->number;
  newest_table_ = 0;
  for (const auto& table : base->all_tables()) {
    newest_table_ = std::max(newest_table_, table->summary.file_number);
  }
  others_settle_ = plan.targets.size() == base->partitions.size();
  targets_.clear();
  for (const MergePlan::Target& target : plan.targets) {
    targets_[base->partitions[target.partition]->number] = target;
    others_settle_ = others_settle_ && target.settle;
  }
  // Nothing that keeps files in memory until the last part is done.
  plan.runs.clear();
  plan.targets.clear();
  common_ = std::move(plan);
  return next(base).value();
}

std::optional<MergePlan> MergeParts::next(const std::shared_ptr<const Version>& version) {
  while (!parts_.empty()) {
    const Part part = std::move(parts_.front());
    parts_.pop_front();
    // The part before this one made a partition begin here, unless it failed.
    if (!version->partitions.empty() &&
        version->partitions[version->partition_of(part.lower)]->lower != part.lower) {
      break;
    }
    MergePlan plan = common_;
    plan.base = version;
    plan.end = part.upper;
    for (const auto& run : version->runs) {
      if (run->number > newest_run_) continue;
      auto here = std::make_shared<Run>();
      here->number = run->number;
      for (const auto& table : run->tables) {
        if (lies_in(table->summary.smallest_key, part.lower, part.upper)) {
          here->tables.push_back(table);
        }
      }
      if (!here->tables.empty()) plan.runs.push_back(std::move(here));
    }
    for (std::size_t i = 0; i < version->partitions.size(); ++i) {
      const Partition& partition = *version->partitions[i];
      if (!lies_in(partition.lower, part.lower, part.upper)) continue;
      const auto known = targets_.find(partition.number);
      if (known != targets_.end()) {
        plan.targets.push_back({i, known->second.settle, known->second.join_fragments});
      } else if (others_settle_) {
        const bool is_new =
            partition.bottom && partition.bottom->summary.file_number > newest_table_;
        plan.targets.push_back({i, !is_new});
      }
    }
    if (!plan.runs.empty() || !plan.targets.empty()) return plan;
  }
  parts_.clear();
  return std::nullopt;
}

}  // namespace ashlar
