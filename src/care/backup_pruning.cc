#include "care/backup_pruning.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/try.h"
#include "care/backup.h"
#include "care/commit_log.h"

namespace ashlar {
namespace {

// The last file before the oldest backup stays: a survey then knows that nothing is missing, and
// the numbering goes on. Returns the number of the last file that is not needed.
Result<uint64_t> prune_commit_files(Env& env, const CommitLog& log,
                                    std::span<const BaseBackup> kept) {
  std::optional<CommitFile> previous;
  ASHLAR_TRY(log.for_each_file(0, [&](const CommitFile& file) -> Result<bool> {
    const auto is_needed_by = [&](const BaseBackup& base) {
      return file.until_us >= base.taken_us || (previous && previous->holds(base.position));
    };
    if (std::ranges::any_of(kept, is_needed_by)) return false;
    if (previous) {
      const std::string path = log.path_of(*previous);
      ASHLAR_TRY(env.remove(path));
      const std::string subfolder(parent_folder(path));
      if (parent_folder(log.path_of(file)) != subfolder) {
        static_cast<void>(env.remove_folder(subfolder).ok());  // a user's file may be in it
      }
    }
    previous = file;
    return true;
  }));
  return previous ? previous->first_number() - 1 : 0;
}

}  // namespace

std::size_t BackupRetention::count_expired(std::span<const uint64_t> times_us,
                                           uint64_t now_us) const {
  if (count > 0) return times_us.size() - std::min<uint64_t>(count, times_us.size());
  std::size_t expired = 0;
  while (period_us > 0 && period_us < now_us && expired + 1 < times_us.size() &&
         times_us[expired + 1] <= now_us - period_us) {
    ++expired;
  }
  return expired;
}

Result<std::size_t> prune_backups(Env& env, const std::string& folder, uint64_t database_id,
                                  const BackupRetention& retention, uint64_t check_bytes) {
  if (retention.keeps_all()) return std::size_t{0};
  ASHLAR_TRY_ASSIGN(auto bases, read_base_backups(env, folder));
  std::erase_if(bases, [&](const BaseBackup& base) { return base.database_id != database_id; });
  if (bases.empty()) return std::size_t{0};
  std::vector<uint64_t> times_us(bases.size());
  std::ranges::transform(bases, times_us.begin(), &BaseBackup::taken_us);
  std::size_t expired = retention.count_expired(times_us, env.wall_clock_us());
  const CommitLog log(env, folder, database_id);
  if (expired > 0) {
    ASHLAR_TRY_ASSIGN(const CommitSurvey survey, log.survey(bases));
    const auto replaces_previous = [&](std::size_t index) {
      const BackupReach& reach = survey.reaches[index];
      const BackupReach& previous = survey.reaches[index - 1];
      const bool ends_earlier = reach.until_us < previous.until_us &&
                                previous.last.to.sequence > reach.base.position.sequence;
      return !ends_earlier && check_backup(env, folder, reach.base.number, check_bytes).ok();
    };
    while (expired > 0 && !replaces_previous(expired)) --expired;
  }
  ASHLAR_TRY(remove_backups(env, folder, [&](const BackupInfo& backup) {
    // A damaged backup goes only with a later one that has expired: a bucket may have it intact.
    return expired > 0 && backup.database_id == database_id &&
           backup.number < bases[expired].number;
  }));
  ASHLAR_TRY_ASSIGN(const uint64_t last,
                    prune_commit_files(env, log, std::span(bases).subspan(expired)));
  // Otherwise the files were those of a backup that is missing, and a bucket may still have it.
  if (expired > 0 && last > 0) {
    ASHLAR_TRY(note_pruned(env, folder, "commits-" + database_name(database_id), last));
  }
  return expired;
}

}  // namespace ashlar
