#include "cluster/control/recovery.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "api/database_internals.h"
#include "base/utc_time.h"
#include "cluster/commit/records.h"
#include "cluster/control/redundancy.h"
#include "cluster/control/set_up.h"
#include "cluster/control/shared_record.h"
#include "cluster/control/survivor.h"
#include "cluster/control/transaction_audit.h"
#include "cluster/group/host.h"
#include "version/file_names.h"

namespace ashlar::cluster {
namespace {

constexpr char kStagingFolderName[] = "recovery.new";
constexpr char kOldContentFolderName[] = "before-recovery";
constexpr char kReportFileName[] = "RECOVERY.txt";

// Builds the new content of the node's folder in the staging folder.
class RecoveryBuilder {
 public:
  RecoveryBuilder(const RecoveryRequest& request, const Options& options, Identity old)
      : request_(request),
        options_(options),
        env_(*options.env),
        staging_(join_path(request.folder, kStagingFolderName)),
        old_(std::move(old)) {}

  // The folders stay locked as long as the builder lives.
  Status open_survivors() {
    std::set<std::string> others(request_.other_folders.begin(), request_.other_folders.end());
    others.erase(request_.folder);
    ASHLAR_TRY(open_survivor(request_.folder));
    for (const std::string& folder : others) ASHLAR_TRY(open_survivor(folder));
    return {};
  }

  // Returns the report.
  Result<std::string> build() {
    ASHLAR_TRY(env_.remove_tree(staging_));
    ASHLAR_TRY(env_.create_folder(staging_));
    // A child has higher slots than its parent, so its own copy replaces one from a split.
    std::multimap<int, GroupId> groups;
    for (const auto& [group, sources] : sources_)
      groups.emplace(sources.front().copy->state.shape.slots.first, group);
    for (const auto& [first_slot, group] : groups) ASHLAR_TRY(extract(sources_[group]));
    ASHLAR_TRY(cover_all_slots());
    ASHLAR_TRY(audit_transactions());
    ASHLAR_TRY(write_node());
    std::string text = report();
    ASHLAR_TRY(env_.create_folder(join_path(staging_, kOldContentFolderName)));
    ASHLAR_TRY(replace_file(env_, join_path(staging_, kReportFileName), text));
    return text;
  }

 private:
  struct Source {
    // Raft's order of logs. A backup may be from an earlier cluster, so it comes last.
    auto rank() const { return std::tuple(copy->replica != 0, copy->last_term, copy->last_index); }

    const Survivor* survivor = nullptr;
    const ShardCopy* copy = nullptr;
  };

  struct NewShard {
    GroupId group = 0;
    ShardState state{};
    std::string note{};
    const Source* source = nullptr;  // null if it has no log of its own
  };

  std::string folder_of(GroupId group) const { return join_path(staging_, folder_name_of(group)); }

  Status open_survivor(const std::string& folder) {
    ASHLAR_TRY_ASSIGN(auto survivor, Survivor::open(folder, options_));
    const std::optional<Identity>& identity = survivor->identity();
    if (identity && identity->cluster != old_.cluster)
      return Status::invalid_argument(folder + " belongs to another cluster");
    if (!identity && survivor->copies().empty())
      return Status::invalid_argument(folder + " holds neither a node nor a sound folder shard-N");
    for (const ShardCopy& copy : survivor->copies())
      sources_[copy.group].push_back({survivor.get(), &copy});
    format_version_ = std::max(format_version_, survivor->format_version());
    survivors_.push_back(std::move(survivor));
    return {};
  }

  // Every acknowledged write is on a quorum, so none is lost unless a whole quorum is missing.
  static bool is_complete(const ShardCopy& newest, const std::vector<Source>& sources) {
    const std::vector<ReplicaId>& voters = newest.state.shape.members.voters;
    const auto missing =
        static_cast<std::size_t>(std::ranges::count_if(voters, [&](ReplicaId voter) {
          return std::ranges::none_of(
              sources, [&](const Source& each) { return each.copy->replica == voter; });
        }));
    return newest.replica != 0 && missing < quorum_of(voters.size()) && !newest.has_pending_members;
  }

  static std::string describe_loss(const ShardCopy& newest, const std::vector<Source>& sources) {
    if (is_complete(newest, sources)) return "has every acknowledged write";
    if (newest.last_commit_us == 0) return "later writes may be lost";
    return "writes after " + utc_text(newest.last_commit_us) + " may be lost";
  }

  Status extract(const std::vector<Source>& sources) {
    const Source& newest = *std::ranges::max_element(sources, {}, &Source::rank);
    const ShardCopy& copy = *newest.copy;
    ASHLAR_TRY(env_.remove_tree(folder_of(copy.group)));
    ASHLAR_TRY_ASSIGN(const auto states, newest.survivor->extract(copy, staging_));
    for (const auto& [group, state] : states) {
      std::string note = "from " + newest.survivor->folder();
      note += group == copy.group
                  ? " up to entry " + std::to_string(copy.last_index) + "; " +
                        describe_loss(copy, sources)
                  : "; writes after its split from " + folder_name_of(copy.group) + " may be lost";
      last_group_ = std::max(last_group_, group);
      ASHLAR_TRY(add({group, state, std::move(note), group == copy.group ? &newest : nullptr}));
    }
    return {};
  }

  // Two groups begin at the same slot only if the first is from a split that was never committed.
  Status add(NewShard shard) {
    NewShard& kept = shards_[shard.state.shape.slots.first];
    std::swap(kept, shard);
    if (shard.group == 0 || shard.group == kept.group) return {};
    return env_.remove_tree(folder_of(shard.group));
  }

  // A copy from before a split gives up the slots of the later shard. Returns the gaps.
  std::vector<SlotRange> trim_overlaps() {
    std::vector<SlotRange> gaps;
    int end = kSlotCount;
    for (auto shard = shards_.rbegin(); shard != shards_.rend(); ++shard) {
      Shape& shape = shard->second.state.shape;
      if (shape.slots.last >= end) {
        shape.slots.last = end - 1;
        shape.has_foreign_keys = true;
      }
      if (shape.slots.last + 1 < end) gaps.push_back({shape.slots.last + 1, end - 1});
      end = shape.slots.first;
    }
    if (end > 0) gaps.push_back({0, end - 1});
    std::ranges::reverse(gaps);
    return gaps;
  }

  Status cover_all_slots() {
    std::string lost;
    for (const SlotRange& gap : trim_overlaps()) {
      lost.append(lost.empty() ? "" : ", ").append(gap.to_string());
      shards_[gap.first] = {.group = ++last_group_, .note = "no copy; ALL ITS KEYS ARE LOST"};
      shards_[gap.first].state.shape.slots = gap;
    }
    if (lost.empty() || request_.accepts_lost_slots || request_.is_dry_run) return {};
    return Status::invalid_argument(
        "there is no sound copy of the slots " + lost +
        ". Name other survivors' folders or restored backups with --from, or give those keys up "
        "with --accept-lost-slots; --dry-run shows the details");
  }

  Status audit_transactions() {
    for (const auto& [first_slot, shard] : shards_) {
      const ShardCopy* const copy = shard.source != nullptr ? shard.source->copy : nullptr;
      if (copy != nullptr)
        ASHLAR_TRY(shard.source->survivor->for_each_commit(
            *copy, std::bind_front(&TransactionAudit::add_commit, &audit_, first_slot)));
      const bool has_log = copy != nullptr && copy->replica != 0;
      ASHLAR_TRY_ASSIGN(auto database,
                        DatabaseInternals::open_follower(folder_of(shard.group), options_));
      ASHLAR_TRY(audit_.add_shard(first_slot, *database,
                                  has_log && is_complete(*copy, sources_.at(shard.group)),
                                  has_log && copy->base_index <= kFirstIndex));
      ASHLAR_TRY(Database::close(std::move(database)));
    }
    return {};
  }

  Status copy_newest_settings() {
    uint64_t version = 0;
    for (const auto& survivor : survivors_) {
      const std::string path = join_path(survivor->folder(), kSharedSettingsFileName);
      ASHLAR_TRY_ASSIGN(const SharedRecord record, read_shared_record(env_, path));
      if (record.version <= version) continue;
      version = record.version;
      ASHLAR_TRY(copy_shared_settings(env_, path, join_path(staging_, kSharedSettingsFileName)));
    }
    return {};
  }

  // The node's first start then sets the shards up like restored backups.
  Status write_node() {
    ASHLAR_TRY(copy_newest_settings());
    Founder founder{old_.address, env_.random() | 1, {}};
    for (const auto& [first_slot, shard] : shards_) {
      ASHLAR_TRY_ASSIGN(auto database,
                        DatabaseInternals::open_follower(folder_of(shard.group), options_));
      ASHLAR_TRY(audit_.restore_decisions(first_slot, *database));
      ASHLAR_TRY(shard.state.store(*database));
      format_version_ =
          std::max(format_version_, DatabaseInternals::engine(*database).format_version());
      ASHLAR_TRY(Database::close(std::move(database)));
      founder.seeds.push_back({shard.group, shard.state.shape.slots});
    }
    ASHLAR_TRY_ASSIGN(auto log, DatabaseInternals::open_follower(
                                    join_path(staging_, kRaftLogFolderName), options_));
    ASHLAR_TRY(DatabaseInternals::engine(*log).require_format(format_version_));
    ASHLAR_TRY(Database::close(std::move(log)));
    const Result<NodeTable> table = survivors_.front()->node_table();
    const Founding founding{1, {founder}, table.ok() ? table->replicas : old_.founding.replicas};
    Identity identity{founder.instance, founding.cluster_id(), 1, founder.address, false,
                      founding,         old_.former_clusters};
    identity.former_clusters.push_back(old_.cluster);
    return identity.store(env_, staging_);
  }

  std::string report() const {
    std::string text;
    for (const auto& survivor : survivors_) {
      for (const std::string& problem : survivor->problems())
        text.append("not used: ").append(problem).append("\n");
    }
    for (const auto& [first_slot, shard] : shards_) {
      text += folder_name_of(shard.group) + ", slots " + shard.state.shape.slots.to_string() +
              ": " + shard.note + "\n";
    }
    return text + "Writes that were never acknowledged may have been kept.\n" +
           (format_version_ >= kTransactionFormat ? audit_.report() : "");
  }

  const RecoveryRequest& request_;
  const Options& options_;
  Env& env_;
  const std::string staging_;
  const Identity old_;
  std::vector<std::unique_ptr<Survivor>> survivors_;
  std::map<GroupId, std::vector<Source>> sources_;
  std::map<int, NewShard> shards_;  // by their first slot
  TransactionAudit audit_;
  GroupId last_group_ = 0;
  uint64_t format_version_ = kBaselineFormat;
};

Status move_node_content(Env& env, const std::string& from, const std::string& to) {
  ASHLAR_TRY_ASSIGN(const auto entries, env.list(from));
  for (const DirectoryEntry& entry : entries) {
    const std::string& name = entry.name;
    if (group_of_folder(name) || name == kIdentityFileName || name == kRaftLogFolderName ||
        name == kReportFileName || name == kSharedSettingsFileName) {
      ASHLAR_TRY(env.rename(join_path(from, name), join_path(to, name)));
    }
  }
  ASHLAR_TRY(env.sync_folder(to));
  return env.sync_folder(from);
}

// The name of the staged folder tells whether the old content has been moved out.
Result<std::string> finish_recovery(Env& env, const std::string& folder) {
  const std::string ready = join_path(folder, kRecoveryReadyFolderName);
  const std::string moving = join_path(folder, kRecoveryMovingFolderName);
  if (env.is_name_taken(ready)) {
    ASHLAR_TRY(env.sync_folder(folder));
    ASHLAR_TRY(move_node_content(env, folder, join_path(ready, kOldContentFolderName)));
    ASHLAR_TRY(env.rename(ready, moving));
  }
  ASHLAR_TRY(env.sync_folder(folder));
  if (const std::string old = join_path(moving, kOldContentFolderName); env.is_name_taken(old)) {
    const std::string stem = join_path(folder, kOldContentFolderName) + ".";
    int number = 1;
    while (env.is_name_taken(stem + std::to_string(number))) ++number;
    ASHLAR_TRY(env.rename(old, stem + std::to_string(number)));
  }
  ASHLAR_TRY(move_node_content(env, moving, folder));
  ASHLAR_TRY(env.remove_tree(moving));
  ASHLAR_TRY(env.sync_folder(folder));
  return read_file(env, join_path(folder, kReportFileName));
}

}  // namespace

Result<std::string> recover_cluster(const RecoveryRequest& request, const Options& options) {
  Env& env = *options.env;
  const std::string& folder = request.folder;
  const bool resumes = !request.is_dry_run && has_interrupted_recovery(env, folder);
  Result<Identity> old = Identity::load(env, folder);
  if (old.status().is(StatusCode::kNotFound) || (old.ok() && old->cluster == 0))
    return Status::invalid_argument(folder + " is not the folder of a cluster's node");
  ASHLAR_TRY_ASSIGN(const auto lock, env.lock(join_path(folder, kLockFileName)));
  if (resumes) return finish_recovery(env, folder);
  ASHLAR_TRY(old.status());
  RecoveryBuilder builder(request, options, std::move(*old));
  ASHLAR_TRY(builder.open_survivors());
  Result<std::string> report = builder.build();
  const std::string staging = join_path(folder, kStagingFolderName);
  if (!report.ok() || request.is_dry_run) {
    static_cast<void>(env.remove_tree(staging).ok());  // the next recovery tries again
    return report;
  }
  ASHLAR_TRY(env.rename(staging, join_path(folder, kRecoveryReadyFolderName)));
  return finish_recovery(env, folder);
}

}  // namespace ashlar::cluster
