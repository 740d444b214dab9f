#include "care/cut_marks.h"

#include <set>
#include <sstream>
#include <utility>

#include "base/try.h"
#include "care/backup.h"
#include "version/file_names.h"

namespace ashlar {
namespace {

constexpr std::string_view kMarkPrefix = "cut-";
constexpr std::string_view kShardFolderPrefix = "shard-";
constexpr int kLastSlot = 16383;
constexpr uint64_t kMaximumMarkBytes = 256;
// A backup that has just ended has no mark yet, and the clock of its node may be behind.
constexpr uint64_t kUnmarkedGraceUs = uint64_t{3600} * 1'000'000;

std::optional<uint64_t> number_after(std::string_view prefix, const std::string& name) {
  if (!name.starts_with(prefix)) return std::nullopt;
  uint64_t number = 0;
  std::istringstream(name.substr(prefix.size())) >> number;
  return name.substr(prefix.size()) == std::to_string(number) ? std::optional(number)
                                                              : std::nullopt;
}

Status read_shard_marks(Env& env, const std::string& folder, const std::string& shard,
                        MarkedCuts* cuts) {
  const std::string marks = join_path(folder, shard);
  ASHLAR_TRY_ASSIGN(const auto entries, env.list(marks));
  for (const DirectoryEntry& entry : entries) {
    const std::optional<uint64_t> cut = number_after(kMarkPrefix, entry.name);
    if (!cut) continue;
    const auto text = read_file(env, mark_of_cut(marks, *cut), kMaximumMarkBytes);
    if (text.status().is(StatusCode::kNotFound)) continue;  // it has just been pruned
    ASHLAR_TRY(text.status());
    MarkedBackup backup{folder, shard};
    std::istringstream fields(*text);
    if (!(fields >> backup.first_slot >> backup.last_slot >> backup.number) ||
        backup.last_slot > kLastSlot) {
      return Status::corruption(mark_of_cut(marks, *cut) + " is malformed");
    }
    fields >> backup.cluster_id;
    (*cuts)[*cut][backup.first_slot] = std::move(backup);
  }
  return {};
}

// The marks go first, so that none names a backup that is gone.
Status prune_shard(Env& env, const std::string& folder, const std::string& shard,
                   uint64_t cluster_id, uint64_t oldest_kept) {
  MarkedCuts cuts;
  ASHLAR_TRY(read_shard_marks(env, folder, shard, &cuts));
  const std::string path = join_path(folder, shard);
  // While a backup runs, the marks stay too: a later attempt needs them to find what has expired.
  ASHLAR_TRY(env.lock(join_path(path, kLockFileName)).status());
  std::set<uint64_t> kept;
  std::set<uint64_t> expired;
  for (const auto& [cut, backups] : cuts) {
    const MarkedBackup& backup = backups.begin()->second;
    const bool is_expired = backup.cluster_id == cluster_id && cut < oldest_kept;
    (is_expired ? expired : kept).insert(backup.number);
    if (!is_expired) continue;
    const Status removed = env.remove(mark_of_cut(path, cut));
    if (!removed.is(StatusCode::kNotFound)) ASHLAR_TRY(removed);
    remove_if_possible(env, settings_of_cut(path, cut));
  }
  ASHLAR_TRY(env.sync_folder(path));
  return remove_backups(env, path, [&](const BackupInfo& backup) {
    return !kept.contains(backup.number) &&
           (expired.contains(backup.number) || backup.taken_us + kUnmarkedGraceUs < oldest_kept);
  });
}

}  // namespace

std::string MarkedBackup::encode() const {
  return std::to_string(first_slot) + " " + std::to_string(last_slot) + " " +
         std::to_string(number) + " " + std::to_string(cluster_id) + "\n";
}

std::string mark_of_cut(const std::string& shard_folder, uint64_t cut) {
  return join_path(shard_folder, std::string(kMarkPrefix) + std::to_string(cut));
}

std::string settings_of_cut(const std::string& shard_folder, uint64_t cut) {
  return mark_of_cut(shard_folder, cut) + ".settings";
}

Status read_marks(Env& env, const std::string& folder, MarkedCuts* cuts) {
  ASHLAR_TRY_ASSIGN(const auto shards, env.list(folder));
  for (const DirectoryEntry& shard : shards) {
    if (!number_after(kShardFolderPrefix, shard.name)) continue;
    ASHLAR_TRY(read_shard_marks(env, folder, shard.name, cuts));
  }
  return {};
}

std::optional<int> first_missing_slot(const MarkedBackups& backups) {
  int next = 0;
  for (const auto& [first, backup] : backups) {
    if (first == next) next = backup.last_slot + 1;
  }
  return next > kLastSlot ? std::nullopt : std::optional(next);
}

Status prune_cuts(Env& env, const std::string& folder, uint64_t cluster_id, uint64_t oldest_kept) {
  ASHLAR_TRY_ASSIGN(const auto shards, env.list(folder));
  for (const DirectoryEntry& shard : shards) {
    if (!number_after(kShardFolderPrefix, shard.name)) continue;
    ASHLAR_TRY(prune_shard(env, folder, shard.name, cluster_id, oldest_kept));
  }
  return {};
}

}  // namespace ashlar
