#include "cluster/control/set_up.h"

#include <algorithm>
#include <map>
#include <utility>

#include "api/database_internals.h"
#include "cluster/control/redundancy.h"
#include "cluster/group/host.h"
#include "db/log/log_backlog.h"
#include "types/function_libraries.h"
#include "version/file_names.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kFirstTerm = 1;
constexpr GroupId kFirstShard = 1;
constexpr char kAdoptionFolderName[] = "standalone.moving";
constexpr char kDiscardMarkerName[] = "standalone.empty";

// A new shard, and where its first replicas are.
struct Placement {
  SlotRange slots;
  std::vector<NodeId> nodes;  // the first one leads
};

// The other founders must be able to read a seed.
Status require_format_of(const GroupContext& context, const Database& seed) {
  return context.require_format(DatabaseInternals::engine(seed).format_version());
}

Result<bool> has_keys(const Database& database, int number) {
  for (const StoredRange& range : redis::stored_ranges_of(number, {}, {})) {
    const auto cursor = DatabaseInternals::engine(database).new_cursor(
        {.from = range.from, .to = range.to, .keys_only = true, .heads = true}, nullptr);
    ASHLAR_TRY(cursor->status());
    if (cursor->valid()) return true;
  }
  return false;
}

Result<bool> has_functions(const Database& database) {
  const std::string key(redis::kFunctionStampKey);
  const auto cursor = DatabaseInternals::engine(database).new_cursor(
      {.from = key, .to = key + '\0', .keys_only = true}, nullptr);
  ASHLAR_TRY(cursor->status());
  return cursor->valid();
}

// Returns whether the database has a key, an index or functions.
Result<bool> check_standalone(const GroupContext& context, const std::string& folder) {
  Options options = context.options_for({});
  options.create_if_missing = false;
  ASHLAR_TRY_ASSIGN(const auto database, DatabaseInternals::open_follower(folder, options));
  ASHLAR_TRY_ASSIGN(const std::vector<IndexInfo> indexes, database->indexes());
  bool is_used = false;
  for (int number = 0; number < redis::kDatabaseCount && !is_used; ++number) {
    ASHLAR_TRY_ASSIGN(is_used, has_keys(*database, number));
  }
  ASHLAR_TRY_ASSIGN(const bool has_libraries, has_functions(*database));
  if (!is_used && !has_libraries && indexes.empty()) return false;
  ASHLAR_TRY(require_format_of(context, *database));
  return true;
}

bool is_database_file(const std::string& name) {
  return parse_file_name(name) || is_unnumbered_log_file(name);
}

// Returns whether the node's folder holds a standalone database with data. An empty one is deleted:
// CURRENT first becomes a marker, so that the deletion can be finished after a crash.
Result<bool> find_standalone(const GroupContext& context) {
  Env& env = context.env;
  const std::string& folder = context.server.settings.dir;
  const std::string current = join_path(folder, kCurrentFileName);
  const std::string marker = join_path(folder, kDiscardMarkerName);
  ASHLAR_TRY_ASSIGN(const bool exists, env.exists(current));
  if (exists) {
    ASHLAR_TRY_ASSIGN(const bool has_data, check_standalone(context, folder));
    if (has_data) return true;
    ASHLAR_TRY(env.rename(current, marker));
  }
  if (!env.is_name_taken(marker)) return false;
  ASHLAR_TRY(env.sync_folder(folder));
  ASHLAR_TRY(env.remove_tree(join_path(folder, kRetainedFolderName)));
  ASHLAR_TRY_ASSIGN(const auto entries, env.list(folder));
  for (const DirectoryEntry& entry : entries) {
    if (is_database_file(entry.name)) ASHLAR_TRY(env.remove(join_path(folder, entry.name)));
  }
  ASHLAR_TRY(env.sync_folder(folder));
  ASHLAR_TRY(env.remove(marker));
  return false;
}

// Moves a standalone database into the first shard's folder. CURRENT goes last, so wherever it is,
// the move can be finished.
Status adopt_standalone(const GroupContext& context) {
  Env& env = context.env;
  const std::string& folder = context.server.settings.dir;
  const std::string moving = join_path(folder, kAdoptionFolderName);
  ASHLAR_TRY_ASSIGN(const bool is_on_top, env.exists(join_path(folder, kCurrentFileName)));
  if (is_on_top) {
    ASHLAR_TRY_ASSIGN(const auto lock, env.lock(join_path(folder, kLockFileName)));
    ASHLAR_TRY(env.create_folder(moving));
    ASHLAR_TRY(env.remove_tree(join_path(folder, kRetainedFolderName)));
    ASHLAR_TRY_ASSIGN(const auto entries, env.list(folder));
    for (const DirectoryEntry& entry : entries) {
      if (!is_database_file(entry.name)) continue;
      ASHLAR_TRY(env.rename(join_path(folder, entry.name), join_path(moving, entry.name)));
    }
    ASHLAR_TRY(env.sync_folder(moving));
    ASHLAR_TRY(env.sync_folder(folder));
    ASHLAR_TRY(
        env.rename(join_path(folder, kCurrentFileName), join_path(moving, kCurrentFileName)));
    ASHLAR_TRY(env.sync_folder(moving));
  }
  ASHLAR_TRY_ASSIGN(const bool is_moved, env.exists(moving));
  if (is_moved) ASHLAR_TRY(env.rename(moving, context.folder_of(kFirstShard)));
  return env.sync_folder(folder);
}

// The founders for one group's voters. Without zones they are consecutive from the index `first`
// on, which founders of every release must agree on. `load` counts each founder's replicas.
std::vector<NodeId> choose_founders(const Founding& founding, std::size_t first,
                                    std::map<NodeId, int>* load) {
  const std::size_t count = founding.founders.size();
  const std::size_t replicas = std::min(count, founding.replicas);
  std::vector<NodeId> unused(count);
  for (std::size_t i = 0; i < count; ++i) unused[i] = static_cast<NodeId>(1 + (first + i) % count);
  ZoneCount zones(replicas);
  std::vector<NodeId> chosen;
  while (chosen.size() < replicas) {
    const auto best = std::ranges::min_element(unused, {}, [&](NodeId node) {
      return std::pair(zones.excess(founding.founders[node - 1].zone, 1), (*load)[node]);
    });
    zones.add(founding.founders[*best - 1].zone);
    ++(*load)[*best];
    chosen.push_back(*best);
    unused.erase(best);
  }
  return chosen;
}

// Of a shard that several founders have restored, the first one's copy counts.
std::map<GroupId, Placement> place_shards(const Founding& founding) {
  std::map<GroupId, Placement> shards;
  const auto count = static_cast<NodeId>(founding.founders.size());
  for (NodeId node = 1; node <= count; ++node) {
    for (const Seed& seed : founding.founders[node - 1].seeds)
      shards.emplace(seed.group, Placement{seed.slots, {node}});
  }
  if (!shards.empty()) return shards;
  std::map<NodeId, int> load;
  // With three founders a step of three would give one of them all leaders.
  const std::size_t step = count > founding.replicas ? founding.replicas : 1;
  for (int i = 0; i < founding.shards; ++i) {
    Placement& shard = shards[kFirstShard + static_cast<GroupId>(i)];
    shard.slots = {i * kSlotCount / founding.shards, (i + 1) * kSlotCount / founding.shards - 1};
    shard.nodes = choose_founders(founding, static_cast<std::size_t>(i) * step, &load);
  }
  return shards;
}

ShardState first_state(const SlotRange& slots, Members members) {
  std::ranges::sort(members.voters);
  return {kFirstIndex, kFirstTerm, {slots, kFirstIndex, std::move(members), kFirstIndex}};
}

Status set_up_meta(const GroupContext& context, GroupId last_group) {
  const Founding& founding = context.identity.founding;
  NodeTable table{.next_group = last_group + 1,
                  .least_shards = founding.shards,
                  .nodes = {},
                  .replicas = founding.replicas};
  std::map<NodeId, int> load;
  const std::vector<NodeId> voters = choose_founders(founding, 0, &load);
  Members members;
  for (const Founder& founder : founding.founders) {
    (std::ranges::count(voters, table.next_node) > 0 ? members.voters : members.learners)
        .push_back(table.next_node);
    table.nodes[table.next_node++] = {
        .address = founder.address, .instance = founder.instance, .zone = founder.zone};
  }
  // From nothing, so that every founder's copy has the same commits.
  const std::string folder = context.folder_of(kMetaGroup);
  ASHLAR_TRY(context.env.remove_tree(folder));
  ASHLAR_TRY_ASSIGN(auto database, Database::open(folder, context.options_for({})));
  ASHLAR_TRY(database->set(kNodeTableKey, table.encode()));
  ASHLAR_TRY(first_state({}, std::move(members)).store(*database, context.required_format()));
  return Database::close(std::move(database));
}

Status set_up_shard(const GroupContext& context, GroupId group, const Placement& shard,
                    bool is_seed) {
  const std::string folder = context.folder_of(group);
  if (!is_seed) ASHLAR_TRY(context.env.remove_tree(folder));
  ASHLAR_TRY_ASSIGN(auto database,
                    DatabaseInternals::open_follower(folder, context.options_for({})));
  ASHLAR_TRY_ASSIGN(const ShardState old, ShardState::load(*database));
  ShardState state = first_state(shard.slots, {{shard.nodes.begin(), shard.nodes.end()}, {}});
  state.shape.has_foreign_keys = old.shape.has_foreign_keys;
  ASHLAR_TRY(state.store(*database, context.required_format()));
  return Database::close(std::move(database));
}

}  // namespace

Result<std::vector<Seed>> find_seeds(const GroupContext& context) {
  const std::string& folder = context.server.settings.dir;
  ASHLAR_TRY_ASSIGN(const bool is_standalone, find_standalone(context));
  ASHLAR_TRY_ASSIGN(const auto entries, context.env.list(folder));
  std::vector<Seed> seeds;
  for (const DirectoryEntry& entry : entries) {
    if (const auto group = group_of_folder(entry.name); group && *group != kMetaGroup) {
      Options options = context.options_for({});
      options.read_only = true;
      ASHLAR_TRY_ASSIGN(const auto database, Database::open(context.folder_of(*group), options));
      ASHLAR_TRY_ASSIGN(const ShardState state, ShardState::load(*database));
      if (state.shape.slots.empty())
        return Status::invalid_argument(context.folder_of(*group) + " is not a shard's backup");
      ASHLAR_TRY(require_format_of(context, *database));
      seeds.push_back({*group, state.shape.slots});
    }
  }
  std::ranges::sort(seeds, {}, &Seed::group);
  if (!is_standalone) return seeds;
  if (!seeds.empty()) return Status::invalid_argument(folder + " holds both a database and shards");
  seeds.push_back({kFirstShard, SlotRange::all()});
  return seeds;
}

Status check_seeds(const Founding& founding) {
  std::map<int, int> ends;  // by first slot
  const std::map<GroupId, Placement> shards = place_shards(founding);
  for (const auto& [group, shard] : shards) ends.emplace(shard.slots.first, shard.slots.last);
  int next = 0;
  for (const auto& [first, last] : ends) {
    if (first != next) break;
    next = last + 1;
  }
  const auto is_standalone = [](const Founder& founder) {
    return !founder.seeds.empty() && founder.seeds.front().slots == SlotRange::all();
  };
  if (std::ranges::count_if(founding.founders, is_standalone) > 1) {
    return Status::invalid_argument("several founders hold a whole database; only one may");
  }
  if (next == kSlotCount && ends.size() == shards.size()) return {};
  return Status::invalid_argument("the restored shards leave a gap, or overlap, at slot " +
                                  std::to_string(next));
}

Result<std::vector<GroupId>> set_up_founder(const GroupContext& context) {
  const Identity& identity = context.identity;
  const std::vector<Seed>& seeds = identity.founding.founders.at(identity.node - 1).seeds;
  if (!seeds.empty()) ASHLAR_TRY(adopt_standalone(context));
  const std::map<GroupId, Placement> shards = place_shards(identity.founding);
  ASHLAR_TRY(set_up_meta(context, shards.rbegin()->first));
  std::vector<GroupId> led;
  if (identity.node == 1) led.push_back(kMetaGroup);
  for (const auto& [group, shard] : shards) {
    const bool is_seed = std::ranges::count(seeds, group, &Seed::group) > 0;
    if (std::ranges::count(shard.nodes, identity.node) > 0) {
      ASHLAR_TRY(set_up_shard(context, group, shard, is_seed));
    } else if (is_seed && context.env.is_name_taken(context.folder_of(group))) {
      ASHLAR_TRY(
          context.env.rename(context.folder_of(group), context.folder_of(group) + ".unused"));
    }
    if (shard.nodes.front() == identity.node) led.push_back(group);
  }
  ASHLAR_TRY(context.env.sync_folder(context.server.settings.dir));
  return led;
}

}  // namespace ashlar::cluster
