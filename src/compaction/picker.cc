#include "compaction/picker.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <iterator>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "base/limits.h"
#include "compaction/garbage.h"
#include "compaction/incoming.h"
#include "compaction/metadata_limits.h"
#include "compaction/value_references.h"

namespace ashlar {
namespace {

// Fragments of this share of the bottom are merged with it: about what overwriting can cost in
// space. An idle database is tidier.
constexpr double kFragmentShareBeforeMerge = 0.5;
constexpr double kFragmentShareWhenIdle = 0.08;
// Where ranges pay: of fragments that are there, and with what runs would add to them.
constexpr double kFragmentShareWhenRangesPay = 0.02;
constexpr double kIncomingShareWhenRangesPay = 0.15;
// Many fragments that are less than this share are merged with each other, not with the bottom: a
// few entries in each of them would have all of it written anew.
constexpr double kFragmentShareJoined = 0.05;
// So is a partition in which this share of the entries or bytes is known to be garbage.
constexpr double kGarbageShareBeforeMerge = 0.2;
constexpr double kGarbageShareWhenIdle = 0.04;
// Beside writers, a partition waits for its turn until it has so many times the fragments that make
// it due.
constexpr double kRipenessThatCannotWait = 2;
// However small a distribution is, it may settle bottoms of the size of so many full tables.
constexpr uint64_t kTablesSettledAtOnce = 4;
// An idle database distributes runs once they are this share of the partitions.
constexpr double kRunShareWhenIdle = 0.05;
constexpr double kRunShareWhenRangesPay = 0.02;
// A value file is emptied when this share of it is not referenced any more.
constexpr double kValueGarbageShare = 0.4;
// Beside writers, who make garbage of most of the rest before long, of this share.
constexpr double kValueGarbageShareWhenBusy = 0.8;
// Where runs point to so many times the bytes that there are in tables, merging them costs next to
// nothing, and shows which values are garbage: their memory and their room on the disk are for
// others.
constexpr uint64_t kValuesPerTableByte = 8;
// Files smaller than this are not worth a merge for their garbage alone.
constexpr uint64_t kMinimumValueFileBytes = 256 << 10;
// But each flush may leave one, and once there are so many, and so many for each partition, merges
// that settle partitions take their values along.
constexpr std::size_t kSmallValueFilesBeforeMerge = 64;
constexpr std::size_t kSmallValueFilesForPartition = 4;
// Bringing together what flushes and small merges left costs a partition its tables once more: it
// pays if its values lie in so many files, and are this share of all that it has there.
constexpr std::size_t kLeastScatteredFiles = 4;
constexpr double kLeastScatteredShare = 0.25;
// Raw ones cost the disk more, and ranges: they wait for less, of the bytes that the tables have.
constexpr double kLeastRawShare = 0.25;
// With so many files a smaller share does.
constexpr std::size_t kMostScatteredFiles = 16;
constexpr uint64_t kSmallValueFileBytes = 8 << 20;
// Longer values are read as fast wherever they lie.
constexpr uint64_t kLongestScatteredValue = 16 << 10;
// Neighbouring partitions of about the same size, within a factor of eight, that are joined once
// there are so many, up to a share of a table: flushes of keys that only ascend leave one each,
// however few they are.
constexpr std::size_t kNeighboursBeforeJoining = 8;
constexpr uint64_t kLargestShareJoined = 8;
// What is brought into order at once, about: writers may come back meanwhile.
constexpr uint64_t kOrderedBytesAtOnce = uint64_t{256} << 20;
// The same of the tables that point to values.
constexpr uint64_t kTableBytesAtOnce = uint64_t{16} << 20;

uint64_t bytes_of(const std::shared_ptr<StoredTable>& table) {
  return table ? table->summary.file_bytes : 0;
}

bool is_damaged(const std::shared_ptr<StoredTable>& table) {
  return table != nullptr && table->is_damaged();
}

bool has_damaged_fragment(const Partition& partition) {
  return std::any_of(partition.fragments.begin(), partition.fragments.end(), is_damaged);
}

bool is_damaged(const Partition& partition) {
  return is_damaged(partition.bottom) || has_damaged_fragment(partition);
}

uint64_t bytes_of(const Run& run) {
  uint64_t bytes = 0;
  for (const auto& table : run.tables) bytes += table->summary.file_bytes;
  return bytes;
}

uint64_t run_bytes(const Version& version) {
  uint64_t bytes = 0;
  for (const auto& run : version.runs) bytes += bytes_of(*run);
  return bytes;
}

uint64_t partition_bytes(const Version& version) {
  uint64_t bytes = 0;
  for (const auto& partition : version.partitions) {
    bytes += partition->fragment_bytes() + bytes_of(partition->bottom);
  }
  return bytes;
}

// That the table points to.
uint64_t value_bytes_of(const std::shared_ptr<StoredTable>& table) {
  if (table == nullptr) return 0;
  uint64_t bytes = 0;
  for (const ValueReference& reference : table->summary.value_references) bytes += reference.bytes;
  return bytes;
}

uint64_t value_bytes_of(const std::vector<std::shared_ptr<StoredTable>>& tables) {
  uint64_t bytes = 0;
  for (const auto& table : tables) bytes += value_bytes_of(table);
  return bytes;
}

uint64_t value_bytes_of_runs(const Version& version) {
  uint64_t bytes = 0;
  for (const auto& run : version.runs) bytes += value_bytes_of(run->tables);
  return bytes;
}

bool values_outweigh_tables(const Version& version) {
  return version.runs.size() > 1 &&
         value_bytes_of_runs(version) >=
             kValuesPerTableByte * (run_bytes(version) + partition_bytes(version));
}

template <typename Tables>
Garbage garbage_of(const Tables& tables, const PickerState& state) {
  Garbage garbage(state.now_ms, state.oldest_snapshot);
  for (const auto& table : tables) garbage.add(*table);
  return garbage;
}

Garbage garbage_of(const std::shared_ptr<StoredTable>& table, const PickerState& state) {
  return garbage_of(std::span(&table, 1), state);
}

Garbage garbage_of(const Partition& partition, const PickerState& state) {
  Garbage garbage = garbage_of(partition.fragments, state);
  if (partition.bottom) garbage.add(*partition.bottom);
  return garbage;
}

// Whether newer tables point to this share of what the older ones stand for: a few large values
// that were set again leave as much garbage as many small ones.
bool values_may_replace(uint64_t newer, uint64_t older, double share) {
  return newer >= kHugeValueBytes &&
         static_cast<double>(newer) > share * static_cast<double>(older);
}

double fragment_share(double incoming, const PickerState& state) {
  if (!state.idle) return kFragmentShareBeforeMerge;
  if (!state.ranges_pay) return kFragmentShareWhenIdle;
  return incoming > 0 ? kIncomingShareWhenRangesPay : kFragmentShareWhenRangesPay;
}

// What fragments, which are not compressed, are compared with. Long keys often compress so well
// that by the size of its file every distribution would rewrite every bottom.
uint64_t weight_of_bottom(const Partition& partition, const PickerState& state) {
  const uint64_t bytes = bytes_of(partition.bottom);
  if (!state.has_long_keys || state.idle || partition.bottom == nullptr) return bytes;
  return std::max<uint64_t>(bytes, partition.bottom->reader->data_bytes());
}

// How far its fragments are, with the bytes that come, on their way to a merge with the bottom: due
// from 1 on, by their size or by their number.
double ripeness(const Partition& partition, double incoming, const PickerState& state) {
  const double fragments = static_cast<double>(partition.fragment_bytes()) + incoming;
  const auto bottom = static_cast<double>(weight_of_bottom(partition, state));
  const double by_size = fragments / (fragment_share(incoming, state) * bottom + 1);
  if (fragments < kFragmentShareJoined * bottom) return by_size;
  return std::max(by_size, static_cast<double>(partition.fragments.size()) / kFragmentsBeforeMerge);
}

bool has_much_garbage(const Partition& partition, double incoming, const PickerState& state) {
  const double share = fragment_share(incoming, state);
  const Garbage garbage = garbage_of(partition, state);
  // Deletions that are still in a memtable free nothing, and would mark the new bottom again.
  const bool has_deletions =
      incoming > 0 || std::ranges::any_of(partition.fragments, [](const auto& fragment) {
        return fragment->summary.tombstone_count > 0;
      });
  const bool frees_values = has_deletions && garbage.deleted_values_exceed(kGarbageShareWhenIdle);
  const uint64_t below = bytes_of(partition.bottom) + value_bytes_of(partition.bottom);
  if (state.idle &&
      (frees_values || values_may_replace(value_bytes_of(partition.fragments), below, share))) {
    return true;
  }
  // A range tombstone may have emptied everything below it.
  const bool range_deleted = std::any_of(
      partition.fragments.begin(), partition.fragments.end(), [&](const auto& fragment) {
        return has_droppable_tombstones(*fragment, state.oldest_snapshot);
      });
  const double garbage_share = state.idle ? kGarbageShareWhenIdle : kGarbageShareBeforeMerge;
  return range_deleted || garbage.exceeds(garbage_share);
}

bool wants_settling(const Partition& partition, double incoming, const PickerState& state) {
  return !is_damaged(partition) && (ripeness(partition, incoming, state) >= 1 ||
                                    has_much_garbage(partition, incoming, state));
}

bool has_something_to_settle(const Partition& partition, const PickerState& state) {
  if (is_damaged(partition)) return false;
  if (!partition.fragments.empty()) return true;
  if (!partition.bottom) return false;
  // Only what a snapshot kept apart has sequences there.
  const SequenceNumber newest = partition.bottom->summary.largest_sequence;
  const bool was_kept = newest > 0 && newest <= state.oldest_snapshot;
  return was_kept || garbage_of(partition.bottom, state).exceeds(0);
}

std::set<uint64_t> garbage_value_files(const Version& version, double garbage_share) {
  std::set<uint64_t> files;
  if (version.value_files.empty()) return files;
  const auto live = referenced_bytes(version);
  for (const auto& [number, file] : version.value_files) {
    const auto found = live.find(number);
    if (found == live.end() || file->summary.value_bytes < kMinimumValueFileBytes) continue;
    if (file->is_damaged()) continue;
    const auto total = static_cast<double>(file->summary.value_bytes);
    if (total - static_cast<double>(found->second) > garbage_share * total) {
      files.insert(number);
    }
  }
  return files;
}

// Merges free these files only when the last partition has moved its values. Without room for all
// of those they would fill the disk, so purges do the work instead.
std::set<uint64_t> collectable_value_files(const Version& version, double garbage_share,
                                           const PickerState& state) {
  std::set<uint64_t> files = garbage_value_files(version, garbage_share);
  if (state.room_bytes == UINT64_MAX) return files;
  uint64_t moved = 0;
  for (const auto& [number, bytes] : referenced_bytes(version)) {
    if (files.contains(number)) moved += bytes;
  }
  if (moved > state.room_bytes / 2) files.clear();
  return files;
}

// What the partition has in each value file.
std::map<uint64_t, uint64_t> bytes_in_value_files(const Partition& partition) {
  std::map<uint64_t, uint64_t> bytes;
  const auto add = [&](const StoredTable& table) {
    for (const ValueReference& reference : table.summary.value_references) {
      bytes[reference.file_number] += reference.bytes;
    }
  };
  for (const auto& fragment : partition.fragments) add(*fragment);
  if (partition.bottom) add(*partition.bottom);
  return bytes;
}

// Garbage, and small files once they are many, that the merge empties as far as it settles
// partitions: where merges are always behind, there are no others that would. The oldest first, and
// no more than one new file can hold.
std::set<uint64_t> value_files_to_take_along(const MergePlan& plan, const PickerState& state) {
  const Version& version = *plan.base;
  if (state.lacks_room) return {};
  std::set<uint64_t> wanted = garbage_value_files(version, kValueGarbageShareWhenBusy);
  std::set<uint64_t> small;
  for (const auto& [number, file] : version.value_files) {
    if (file->summary.value_bytes < kMinimumValueFileBytes && !file->is_damaged()) {
      small.insert(number);
    }
  }
  if (small.size() >= std::max(kSmallValueFilesBeforeMerge,
                               kSmallValueFilesForPartition * version.partitions.size())) {
    wanted.merge(small);
  }
  std::map<uint64_t, uint64_t> moved;
  for (const MergePlan::Target& target : plan.targets) {
    if (!target.settle) continue;
    for (const auto& [number, bytes] :
         bytes_in_value_files(*version.partitions[target.partition])) {
      if (wanted.contains(number)) moved[number] += bytes;
    }
  }
  std::set<uint64_t> files;
  uint64_t all = 0;
  for (const auto& [number, bytes] : moved) {
    all += bytes;
    if (all > kMaximumValueFileBytes) break;
    files.insert(number);
  }
  return files;
}

// Keys in no order make all partitions due at once, and writers would have to wait until all of the
// database is written anew. So a distribution settles, the ripest first, as much as one of its size
// makes due in the long run (docs/internals/ALGORITHMS.md).
std::vector<MergePlan::Target> distribution_targets(const Version& version,
                                                    const PickerState& state) {
  std::vector<MergePlan::Target> targets;
  std::multimap<double, std::size_t, std::greater<>> waiting;  // places in `targets`, by ripeness
  double quota = 0;                                            // bytes of bottoms
  double settled = 0;
  for (const auto& [i, incoming] : incoming_bytes(version)) {
    const Partition& partition = *version.partitions[i];
    const auto bottom = static_cast<double>(bytes_of(partition.bottom));
    quota +=
        std::clamp(incoming / kFragmentShareBeforeMerge, bottom / kFragmentsBeforeMerge, bottom);
    targets.push_back({i, wants_settling(partition, incoming, state)});
    if (!targets.back().settle || state.idle || state.lacks_room) continue;
    const double ripe = ripeness(partition, incoming, state);
    if (ripe >= kRipenessThatCannotWait || has_much_garbage(partition, incoming, state)) {
      settled += bottom;
    } else {
      waiting.emplace(ripe, targets.size() - 1);
    }
  }
  quota = std::max(quota, static_cast<double>(kTablesSettledAtOnce * state.table_bytes));
  for (const auto& [ripe, place] : waiting) {
    MergePlan::Target& target = targets[place];
    target.settle = settled < quota;
    settled += static_cast<double>(bytes_of(version.partitions[target.partition]->bottom));
  }
  return targets;
}

MergePlan plan_distribution(std::shared_ptr<const Version> version, const PickerState& state) {
  MergePlan plan;
  plan.runs = version->runs;
  plan.reason = "distribute " + std::to_string(plan.runs.size()) + " runs";
  plan.targets = distribution_targets(*version, state);
  if (bounds_exceed_share(*version, state.memory_budget)) {
    for (MergePlan::Target& target : plan.targets) {
      const Partition& partition = *version->partitions[target.partition];
      target.join_fragments =
          !target.settle && partition.fragments.size() > 1 && !has_damaged_fragment(partition);
    }
  }
  plan.base = std::move(version);
  plan.relocated_value_files = value_files_to_take_along(plan, state);
  return plan;
}

// Of the partitions that are wanted, the one with the most in fragments.
template <typename IsWanted>
std::optional<MergePlan> plan_settling(const std::shared_ptr<const Version>& version,
                                       const PickerState& state, const IsWanted& is_wanted) {
  std::size_t chosen = SIZE_MAX;
  uint64_t most = 0;
  for (std::size_t i = 0; i < version->partitions.size(); ++i) {
    const Partition& partition = *version->partitions[i];
    if (!has_something_to_settle(partition, state) || !is_wanted(partition)) continue;
    const uint64_t bytes = partition.fragment_bytes() + 1;
    if (bytes > most) {
      most = bytes;
      chosen = i;
    }
  }
  if (chosen == SIZE_MAX) return std::nullopt;
  MergePlan plan;
  plan.base = version;
  plan.targets.push_back({chosen, true});
  plan.relocated_value_files = value_files_to_take_along(plan, state);
  plan.reason = "settle partition " + std::to_string(version->partitions[chosen]->number);
  return plan;
}

// Leaves the plan the oldest runs that have at most `bytes`, and at least those of one flush, whose
// range tombstones are the next newer run.
void keep_oldest_runs(MergePlan* plan, uint64_t bytes) {
  auto first = std::prev(plan->runs.end());
  for (uint64_t taken = bytes_of(**first); first != plan->runs.begin(); --first) {
    const Run& newer = **std::prev(first);
    taken += bytes_of(newer);
    if (taken > bytes && newer.tables.front()->summary.range_tombstone_count == 0) break;
  }
  plan->runs.erase(plan->runs.begin(), first);
  plan->reason = "distribute " + std::to_string(plan->runs.size()) + " runs";
}

// The distribution, or the next small step towards it if it may not fit on the disk.
MergePlan fit_into_room(MergePlan plan, const PickerState& state) {
  const std::shared_ptr<const Version> version = plan.base;
  const uint64_t room = state.room_bytes / 2;
  if (state.room_bytes == UINT64_MAX || input_bytes_of(plan) <= room) return plan;
  const uint64_t overhead = plan.targets.size() * kFileOverheadBytes;
  // A partition has to be compacted before its fragments outgrow the room.
  auto settling = plan_settling(version, state, [&](const Partition& partition) {
    return partition.fragment_bytes() + bytes_of(partition.bottom) <= state.room_bytes &&
           !partition.fragments.empty() &&
           (overhead >= room || wants_settling(partition, 0, state));
  });
  if (settling) return std::move(*settling);
  // Tiny fragments would take more space than their runs, and leave none for purges.
  const bool adds_fragments = overhead < room;
  for (MergePlan::Target& target : plan.targets) {
    const Partition& partition = *version->partitions[target.partition];
    const bool is_empty = !partition.bottom && partition.fragments.empty();
    target = {target.partition, is_empty || (!adds_fragments && !is_damaged(partition))};
  }
  keep_oldest_runs(&plan, room - std::min(room, overhead));
  return plan;
}

// Range tombstones are dropped once they take half of their limit, so that writers seldom reach it.
// That takes two steps: runs are distributed, then partitions are compacted one at a time.
std::optional<MergePlan> plan_dropping_tombstones(const std::shared_ptr<const Version>& version,
                                                  const PickerState& state) {
  const std::size_t limit = range_tombstone_limit(state.memory_budget);
  if (version->range_tombstone_bytes() <= limit / 2) return std::nullopt;
  const std::size_t least = version->range_tombstone_bytes() > limit ? 0 : limit / 4;
  if (droppable_tombstone_bytes(*version, state.oldest_snapshot) <= least) return std::nullopt;
  const auto has_some = [&](const std::shared_ptr<StoredTable>& table) {
    return table != nullptr && has_droppable_tombstones(*table, state.oldest_snapshot);
  };
  auto plan = plan_settling(version, state, [&](const Partition& partition) {
    return has_some(partition.bottom) || std::ranges::any_of(partition.fragments, has_some);
  });
  if (plan || version->runs.empty() || has_damaged_run(*version)) return plan;
  return fit_into_room(plan_distribution(version, state), state);
}

// However little a fragment has, ranges have one more place to seek in.
std::optional<MergePlan> plan_settling_with_savings(const std::shared_ptr<const Version>& version,
                                                    const PickerState& state) {
  auto plan = plan_settling(version, state, [&](const Partition& partition) {
    return !partition.fragments.empty() && bytes_of(partition.bottom) < state.saved_bytes;
  });
  if (plan) plan->optional = true;
  return plan;
}

// Those that are as large as tables get stay as many.
bool joining_leaves_fewer(const Partition& partition, const PickerState& state) {
  const uint64_t table_bytes = std::max<uint64_t>(state.table_bytes, 1);
  return state.table_bytes == 0 ||
         partition.fragments.size() > 2 * (partition.fragment_bytes() / table_bytes + 1);
}

// Deletions on a full disk leave fragments that are little more than a file's overhead. Joining
// those takes next to no room.
std::size_t count_newest_tiny_fragments(const Partition& partition) {
  const auto large = std::ranges::find_if(partition.fragments, [](const auto& table) {
    return table->summary.file_bytes > 3 * kFileOverheadBytes;
  });
  return static_cast<std::size_t>(large - partition.fragments.begin());
}

// `count_joined` says how many of a partition's newest fragments are due.
template <typename CountJoined>
std::optional<MergePlan> plan_joining_fragments(const std::shared_ptr<const Version>& version,
                                                const CountJoined& count_joined) {
  for (std::size_t i = 0; i < version->partitions.size(); ++i) {
    const Partition& partition = *version->partitions[i];
    const std::size_t count = count_joined(partition);
    if (count < 2 || has_damaged_fragment(partition)) continue;
    MergePlan plan;
    plan.base = version;
    plan.targets.push_back(
        {.partition = i, .settle = false, .join_fragments = true, .newest_fragments = count});
    plan.reason = "join fragments of partition " + std::to_string(partition.number);
    return plan;
  }
  return std::nullopt;
}

// What the partition's entries take before they are compressed, and their large values.
uint64_t plain_bytes(const Partition& partition) {
  uint64_t bytes = 0;
  const auto add = [&](const TableSummary& table) {
    bytes += std::max(table.file_bytes, table.user_bytes);
  };
  for (const auto& fragment : partition.fragments) add(fragment->summary);
  if (partition.bottom) add(partition.bottom->summary);
  return bytes;
}

bool is_small(const Partition& partition, const PickerState& state) {
  return !is_damaged(partition) &&
         plain_bytes(partition) <= state.table_bytes / kLargestShareJoined;
}

// The first of so many neighbours as are to be joined.
std::optional<std::size_t> find_small_neighbours(const Version& version, const PickerState& state) {
  constexpr int kBitsOfAClass = 3;
  std::size_t alike = 0;
  int last_class = 0;
  for (std::size_t i = 0; i < version.partitions.size(); ++i) {
    const Partition& partition = *version.partitions[i];
    const int size_class = std::bit_width(plain_bytes(partition)) / kBitsOfAClass;
    if (size_class != last_class) alike = 0;
    last_class = size_class;
    alike = is_small(partition, state) ? alike + 1 : 0;
    if (alike == kNeighboursBeforeJoining) return i + 1 - alike;
  }
  return std::nullopt;
}

std::optional<MergePlan> plan_joining_neighbours(const std::shared_ptr<const Version>& version,
                                                 const PickerState& state) {
  const auto first = find_small_neighbours(*version, state);
  if (!first) return std::nullopt;
  MergePlan plan;
  plan.base = version;
  for (std::size_t i = 0; i < kNeighboursBeforeJoining; ++i) plan.targets.push_back({*first + i});
  plan.reason = "join small partitions";
  return plan;
}

// All that have a small neighbour and are small themselves.
std::vector<MergePlan::Target> small_neighbours(const Version& version, const PickerState& state) {
  std::vector<MergePlan::Target> targets;
  bool last_is_small = false;
  for (std::size_t i = 0; i < version.partitions.size(); ++i) {
    const bool small = is_small(*version.partitions[i], state);
    if (!std::exchange(last_is_small, small) || !small) continue;
    if (targets.empty() || targets.back().partition != i - 1) targets.push_back({i - 1});
    targets.push_back({i});
  }
  return targets;
}

enum class ValuesAre : unsigned char {
  kAtRest,
  kScattered,  // in order, but for neighbours that lie in other files
  kRaw,        // as a writer left them
};

// A huge value has had a file of its own since its commit, and stays there as it is.
ValuesAre condition_of(const ValueFileSummary& file, const PickerState& state) {
  const bool is_one_huge_value = file.record_count == 1 && file.value_bytes >= kHugeValueBytes;
  if (is_one_huge_value) return ValuesAre::kAtRest;
  if (state.compress_values && file.kind != ValueFileKind::kCompressed) return ValuesAre::kRaw;
  if (!file.in_key_order && file.kind == ValueFileKind::kSegment) return ValuesAre::kRaw;
  if (file.value_bytes < kSmallValueFileBytes) return ValuesAre::kScattered;
  const bool are_long = file.value_bytes > kLongestScatteredValue * file.record_count;
  return file.in_key_order || are_long ? ValuesAre::kAtRest : ValuesAre::kScattered;
}

struct FilesToEmpty {
  std::set<uint64_t> files;
  uint64_t bytes = 0;  // of the partition, in these and in others of their kind
};

// Those files with values of the partition that are worth a merge of it: raw ones, or else
// scattered ones; no more than are worth kOrderedBytesAtOnce to it.
FilesToEmpty files_to_order(const Version& version, const Partition& partition,
                            const PickerState& state) {
  FilesToEmpty raw;
  FilesToEmpty scattered;
  uint64_t all = 0;
  for (const auto& [number, bytes] : bytes_in_value_files(partition)) {
    all += bytes;
    const auto file = version.value_files.find(number);
    if (file == version.value_files.end() || file->second->is_damaged()) continue;
    const ValuesAre condition = condition_of(file->second->summary, state);
    if (condition == ValuesAre::kAtRest) continue;
    FilesToEmpty& group = condition == ValuesAre::kRaw ? raw : scattered;
    if (group.bytes < kOrderedBytesAtOnce) group.files.insert(number);
    group.bytes += bytes;
  }
  const uint64_t tables = partition.fragment_bytes() + bytes_of(partition.bottom);
  const bool are_raw_worth_it =
      raw.files.size() >= kMostScatteredFiles ||
      static_cast<double>(raw.bytes) >= kLeastRawShare * static_cast<double>(tables);
  if (!raw.files.empty() && are_raw_worth_it) return raw;
  const bool are_many = scattered.files.size() >= kMostScatteredFiles;
  const bool are_worth_it = scattered.files.size() >= kLeastScatteredFiles &&
                            scattered.bytes >= tables &&
                            (are_many || static_cast<double>(scattered.bytes) >=
                                             kLeastScatteredShare * static_cast<double>(all));
  return are_worth_it ? scattered : FilesToEmpty{};
}

// Settles the first partitions that have values in such files, as `files_of` tells, and empties
// these. As each merge leaves a value file that is not full, it takes partitions until they have
// `enough` bytes there, but only a few large tables: writers may come back meanwhile. One partition
// where there is no room for more.
template <typename FilesOf>
std::optional<MergePlan> plan_emptying(const std::shared_ptr<const Version>& version,
                                       const PickerState& state, uint64_t enough,
                                       const FilesOf& files_of) {
  MergePlan plan;
  uint64_t moved = 0;
  uint64_t tables = 0;
  const std::size_t most = state.lacks_room ? 1 : version->partitions.size();
  for (std::size_t i = 0; i < version->partitions.size(); ++i) {
    if (plan.targets.size() == most || moved >= enough || tables >= kTableBytesAtOnce) break;
    const Partition& partition = *version->partitions[i];
    if (is_damaged(partition)) continue;
    FilesToEmpty found = files_of(partition);
    if (found.files.empty()) continue;
    plan.targets.push_back({i, true});
    plan.relocated_value_files.merge(found.files);
    moved += found.bytes;
    tables += partition.fragment_bytes() + bytes_of(partition.bottom);
  }
  if (plan.targets.empty()) return std::nullopt;
  plan.base = version;
  return plan;
}

// What the partition has in those files.
FilesToEmpty values_in(const std::set<uint64_t>& files, const Partition& partition) {
  FilesToEmpty found;
  for (const auto& [number, bytes] : bytes_in_value_files(partition)) {
    if (!files.contains(number)) continue;
    found.files.insert(number);
    found.bytes += bytes;
  }
  return found;
}

// What is garbage in value files goes with them, when all that is live has moved. Each merge goes
// on where the oldest such file is still needed: writers make new ones meanwhile, in which all
// partitions have values, and the later partitions would never have their turn.
std::optional<MergePlan> plan_value_collection(const std::shared_ptr<const Version>& version,
                                               const PickerState& state) {
  const std::set<uint64_t> garbage = collectable_value_files(
      *version, state.idle ? kValueGarbageShare : kValueGarbageShareWhenBusy, state);
  for (const uint64_t oldest : garbage) {
    bool reached = false;
    auto plan =
        plan_emptying(version, state, kMaximumValueFileBytes, [&](const Partition& partition) {
          FilesToEmpty found = values_in(garbage, partition);
          reached = reached || found.files.contains(oldest);
          return reached ? found : FilesToEmpty{};
        });
    if (!plan) continue;
    plan->reason = "collect garbage of value files";
    return plan;
  }
  return std::nullopt;
}

// A range is several times as fast where values lie in the order of their keys, and compressed they
// take less of the disk.
std::optional<MergePlan> plan_value_order(const std::shared_ptr<const Version>& version,
                                          const PickerState& state) {
  auto plan = plan_emptying(version, state, kOrderedBytesAtOnce, [&](const Partition& partition) {
    return files_to_order(*version, partition, state);
  });
  if (!plan) return std::nullopt;
  plan->optional = true;
  plan->reason = "order values";
  return plan;
}

bool run_is_garbage(const Run& run, const PickerState& state) {
  return std::any_of(run.tables.begin(), run.tables.end(), [&](const auto& table) {
    return table->summary.range_tombstone_count > 0 ||
           garbage_of(table, state).exceeds(kGarbageShareBeforeMerge);
  });
}

bool idle_distribution_pays(const Version& version, const PickerState& state) {
  if (version.runs.empty()) return false;
  const auto runs = static_cast<double>(run_bytes(version));
  const double share = state.ranges_pay ? kRunShareWhenRangesPay : kRunShareWhenIdle;
  const uint64_t below = partition_bytes(version);
  if (version.runs.size() > 1 || runs > share * static_cast<double>(below)) return true;
  if (state.may_order_values && state.saved_bytes > below / 2) return true;
  const uint64_t newer = value_bytes_of_runs(version);
  const uint64_t older = value_bytes_of(version.all_tables()) - newer;
  return run_is_garbage(*version.runs.front(), state) || has_deleted_values(version, state) ||
         values_may_replace(newer, below + older, share);
}

}  // namespace

bool has_damaged_run(const Version& version) {
  return std::any_of(version.runs.begin(), version.runs.end(), [](const auto& run) {
    return std::any_of(run->tables.begin(), run->tables.end(),
                       [](const auto& table) { return table->is_damaged(); });
  });
}

bool distribution_is_due(const Version& version, const PickerState& state) {
  const bool is_wanted =
      std::ssize(version.runs) >= state.runs_before_distribution ||
      (state.scanned && version.runs.size() > 1) || values_outweigh_tables(version) ||
      (state.idle && !state.runs_can_wait && idle_distribution_pays(version, state));
  return is_wanted && !has_damaged_run(version);
}

std::optional<MergePlan> pick_merge(std::shared_ptr<const Version> version,
                                    const PickerState& state) {
  if (state.lacks_room) {
    if (auto plan = plan_joining_fragments(version, count_newest_tiny_fragments)) return plan;
  }
  if (auto plan = plan_dropping_tombstones(version, state)) return plan;
  if (distribution_is_due(*version, state)) {
    return fit_into_room(plan_distribution(std::move(version), state), state);
  }
  const auto is_due = [&](const Partition& partition) {
    return wants_settling(partition, 0, state);
  };
  if (auto plan = plan_settling(version, state, is_due)) return plan;
  const auto all_if_many = [&](const Partition& partition) {
    const std::size_t count = partition.fragments.size();
    return count >= kFragmentsBeforeMerge && joining_leaves_fewer(partition, state) ? count : 0;
  };
  if (auto plan = plan_joining_fragments(version, all_if_many)) return plan;
  if (auto plan = plan_joining_neighbours(version, state)) return plan;
  if (auto plan = plan_value_collection(version, state)) return plan;
  if (!state.may_order_values) return std::nullopt;
  if (auto plan = plan_value_order(version, state)) return plan;
  return plan_settling_with_savings(version, state);
}

uint64_t next_expiry_ms(const Version& version) {
  uint64_t next = 0;
  for (const auto& table : version.all_tables()) {
    const TableSummary& summary = table->summary;
    if (summary.expiring_count == 0) continue;
    next = next == 0 ? summary.latest_expiry_ms : std::min(next, summary.latest_expiry_ms);
  }
  return next;
}

bool has_expired_garbage(const Version& version, uint64_t now_ms) {
  const auto tables = version.all_tables();
  return std::any_of(tables.begin(), tables.end(), [&](const auto& table) {
    const PickerState unwatched{.now_ms = now_ms, .oldest_snapshot = kMaximumSequence};
    return garbage_of(table, unwatched).expired_exceeds(kGarbageShareWhenIdle);
  });
}

bool has_deleted_values(const Version& version, const PickerState& state) {
  const auto has_many = [&](const auto& tables) {
    return garbage_of(tables, state).deleted_values_exceed(kGarbageShareWhenIdle);
  };
  return std::ranges::any_of(version.runs,
                             [&](const auto& run) { return has_many(run->tables); }) ||
         std::ranges::any_of(version.partitions, [&](const auto& partition) {
           return !is_damaged(*partition) && has_many(*partition);
         });
}

std::optional<MergePlan> plan_full_merge(std::shared_ptr<const Version> version,
                                         const PickerState& state) {
  MergePlan plan;
  if (!has_damaged_run(*version)) plan.runs = version->runs;
  plan.relocated_value_files = collectable_value_files(*version, kValueGarbageShare, state);
  plan.reason = "full merge";
  bool useful = !plan.runs.empty() || !plan.relocated_value_files.empty();
  for (std::size_t i = 0; i < version->partitions.size(); ++i) {
    plan.targets.push_back({i, !is_damaged(*version->partitions[i])});
    useful = useful || has_something_to_settle(*version->partitions[i], state);
  }
  if (!useful) plan.targets = small_neighbours(*version, state);
  if (!useful && plan.targets.empty()) return std::nullopt;
  plan.base = std::move(version);
  return plan;
}

}  // namespace ashlar
