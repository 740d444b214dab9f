#include "care/restore_choice.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include "base/operation.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "care/backup.h"

namespace ashlar {
namespace {

constexpr char kArchiveFolderName[] = "log";

bool is_scheduled(Env& env, const std::string& folder) {
  return env.is_name_taken(join_path(folder, kScheduleFileName)) ||
         env.is_name_taken(join_path(folder, kCommitsFolderName));
}

bool uses_commit_files(Env& env, const std::string& folder, const RestoreOptions& options,
                       uint64_t database_id) {
  if (!options.log_archive.empty() || (options.number != 0 && !options.to_us)) return false;
  const CommitLog log(env, folder, database_id);
  return env.is_name_taken(log.path()) || log.was_followed() ||
         (is_scheduled(env, folder) && !env.is_name_taken(archive_of(folder, options)));
}

// Unlike read_base_backups() it reads no manifest, so that a damaged one hides no database. The
// positions lack their epochs.
Result<std::vector<BaseBackup>> indexed_backups(Env& env, const std::string& folder,
                                                std::vector<uint64_t>* unreadable) {
  ASHLAR_TRY_ASSIGN(const auto numbers, backup_numbers(env, folder));
  std::vector<BaseBackup> bases;
  for (const uint64_t number : numbers) {
    if (const auto index = read_backup_index(env, folder, number); index.ok()) {
      bases.push_back({number, index->taken_us, index->database_id, {0, index->last_sequence}});
    } else {
      unreadable->push_back(number);
    }
  }
  return bases;
}

struct NewestCommit {
  uint64_t time_us = 0;  // 0 if the database has none
  SequenceNumber sequence = 0;
};

// In the commit files, up to that time. Damage is left for the restore to report.
Result<NewestCommit> newest_followed_commit(Env& env, const CommitLog& log, uint64_t to_us) {
  std::vector<CommitFile> last;  // the file that reaches the time, and the one before it
  ASHLAR_TRY(log.for_each_file(0, [&](const CommitFile& file) {
    if (last.size() == 2 && !file.starts_chain()) last.erase(last.begin());
    if (!file.starts_chain()) last.push_back(file);
    return file.until_us < to_us;
  }));
  NewestCommit newest;
  for (const CommitFile& file : last) {
    const auto note = [&](SequenceNumber sequence, std::string_view operations, auto) -> Status {
      std::size_t used = 0;
      ASHLAR_TRY_ASSIGN(const Operation first, decode_operation(operations, &used));
      if (first.timestamp_us <= to_us) newest = {first.timestamp_us, sequence};
      return {};
    };
    const bool is_read = read_commit_file(env, log.path_of(file), file, note).ok();
    if (!is_read && file.until_us <= to_us) newest = {file.until_us, file.to.sequence};
  }
  return newest;
}

// A commit that only base backups have counts from the time of the first of them.
Result<uint64_t> choose_database(Env& env, const std::string& folder, uint64_t to_us,
                                 std::span<const BaseBackup> bases, RestoreChoice* choice) {
  std::map<uint64_t, NewestCommit> databases;
  for (const BaseBackup& base : bases) {
    if (!databases.contains(base.database_id)) {
      const CommitLog log(env, folder, base.database_id);
      ASHLAR_TRY_ASSIGN(databases[base.database_id], newest_followed_commit(env, log, to_us));
    }
    NewestCommit& newest = databases[base.database_id];
    if (base.taken_us > newest.time_us && base.position.sequence != newest.sequence) {
      newest = {base.taken_us, base.position.sequence};
    }
  }
  uint64_t chosen = bases.front().database_id;
  for (const BaseBackup& base : bases) {
    if (databases[base.database_id].time_us >= databases[chosen].time_us) chosen = base.database_id;
  }
  const auto described = [&](uint64_t id) {
    const uint64_t time_us = databases[id].time_us;
    return database_name(id) + (time_us == 0 ? " (empty)" : " (" + utc_text(time_us) + ")");
  };
  std::string others;
  for (const uint64_t id : std::views::keys(databases)) {
    if (id != chosen) others += (others.empty() ? "" : ", ") + described(id);
  }
  choice->doubt = folder + " has backups of several databases";
  choice->warnings.push_back(choice->doubt + ". The one with the newest commit was restored, " +
                             described(chosen) +
                             ". 'ashlar restore --database ID' chooses another: " + others);
  return chosen;
}

// The chain of the chosen backup, or that of an older one if it comes closer to the time.
Status choose_chain(Env& env, const std::string& folder, const RestoreOptions& options,
                    RestoreChoice* choice) {
  const BackupInfo chosen = choice->index.info(choice->number);
  const uint64_t to_us = options.to_us.value_or(UINT64_MAX);
  ASHLAR_TRY_ASSIGN(const auto bases, read_base_backups(env, folder));
  ASHLAR_TRY_ASSIGN(const CommitSurvey survey,
                    CommitLog(env, folder, chosen.database_id).survey(bases));
  const BackupReach* best = nullptr;
  for (const BackupReach& reach : survey.reaches) {
    if (reach.base.number > chosen.number || reach.base.taken_us > to_us) continue;
    if (options.number != 0 && reach.base.number != chosen.number) continue;
    if (best == nullptr || reach.until_us >= std::min(best->until_us, to_us)) best = &reach;
  }
  if (best == nullptr || best->until_us < chosen.taken_us) {
    return Status::corruption(backup_path(folder, chosen.number) + ": its manifest is damaged");
  }
  const bool has_gap =
      !best->gap.empty() || (survey.newest && survey.newest->until_us > best->until_us);
  if (options.to_us ? best->until_us < to_us : has_gap) {
    choice->short_chain_warning =
        "the backup ends at " + utc_text(best->until_us) +
        (options.to_us ? ", before the time asked for" : ", before a gap") +
        "; any later commits are missing. 'ashlar backups' lists what can be restored";
  }
  choice->chain = *best;
  choice->number = best->base.number;
  ASHLAR_TRY_ASSIGN(choice->index, read_backup_index(env, folder, choice->number));
  return {};
}

// The backup that the options ask for. *skipped: the newest one that was passed for lack of an
// index.
Status choose_base(Env& env, const std::string& folder, const RestoreOptions& options,
                   std::optional<uint64_t> database_id, RestoreChoice* choice, uint64_t* skipped) {
  ASHLAR_TRY_ASSIGN(const auto numbers, backup_numbers(env, folder));
  for (const uint64_t number : std::views::reverse(numbers)) {
    if (options.number != 0 && number != options.number) continue;
    // An upload sends a backup's index last.
    if (options.number == 0 && is_scheduled(env, folder) &&
        !env.is_name_taken(join_path(backup_path(folder, number), kBackupIndexName))) {
      *skipped = std::max(*skipped, number);
      continue;
    }
    ASHLAR_TRY_ASSIGN(BackupIndex index, read_backup_index(env, folder, number));
    if (options.to_us && index.taken_us > *options.to_us) continue;
    if (database_id && index.database_id != *database_id) continue;
    choice->number = number;
    choice->index = std::move(index);
    return {};
  }
  return Status::not_found(
      folder + (options.to_us ? " has no backup that is old enough" : " has no such backup") +
      (database_id ? " of database " + database_name(*database_id) : ""));
}

}  // namespace

std::string archive_of(const std::string& folder, const RestoreOptions& options) {
  return options.log_archive.empty() ? join_path(folder, kArchiveFolderName) : options.log_archive;
}

Result<RestoreChoice> choose_restore(Env& env, const std::string& folder,
                                     const RestoreOptions& options,
                                     std::optional<uint64_t> database_id) {
  RestoreChoice choice;
  std::vector<uint64_t> unreadable;
  if (!database_id && options.number == 0) {
    const uint64_t to_us = options.to_us.value_or(UINT64_MAX);
    ASHLAR_TRY_ASSIGN(auto bases, indexed_backups(env, folder, &unreadable));
    std::erase_if(bases, [&](const BaseBackup& base) { return base.taken_us > to_us; });
    if (std::ranges::adjacent_find(bases, std::not_equal_to(), &BaseBackup::database_id) !=
        bases.end()) {
      ASHLAR_TRY_ASSIGN(database_id, choose_database(env, folder, to_us, bases, &choice));
    }
  }
  uint64_t skipped = 0;
  ASHLAR_TRY(choose_base(env, folder, options, database_id, &choice, &skipped));
  if (uses_commit_files(env, folder, options, choice.index.database_id)) {
    ASHLAR_TRY(choose_chain(env, folder, options, &choice));
  }
  if (skipped != 0 && !options.to_us && (!choice.chain || choice.chain->first_number == 0)) {
    choice.doubt = backup_path(folder, skipped) + " is incomplete";
    choice.warnings.push_back(choice.doubt + ", so the older " + backup_name(choice.number) +
                              " was restored");
  }
  for (const uint64_t number : unreadable) {
    // An upload or a deletion in a bucket leaves a folder without an index.
    const std::string index = join_path(backup_path(folder, number), kBackupIndexName);
    if (!env.is_name_taken(index) && choice.index.last_sequence != 0) continue;
    choice.doubt = index + " cannot be read";
    choice.warnings.push_back(choice.doubt + "; that backup may be of another database");
  }
  return choice;
}

std::string advise_sound_backup(Env& env, const std::string& folder, const RestoreOptions& options,
                                std::optional<uint64_t> database_id) {
  const uint64_t to_us = options.to_us.value_or(UINT64_MAX);
  const auto bases = read_base_backups(env, folder).value_or(std::vector<BaseBackup>());
  for (const BaseBackup& base : std::views::reverse(bases)) {
    if (base.taken_us > to_us || base.database_id != database_id.value_or(base.database_id) ||
        !check_backup(env, folder, base.number, UINT64_MAX).ok()) {
      continue;
    }
    const CommitLog log(env, folder, base.database_id);
    const auto survey = log.survey({&base, 1});
    uint64_t until_us = 0;
    const auto note = [&](const CommitFile& file) {
      until_us = std::min(file.until_us, to_us);
      return until_us < to_us;
    };
    // The chain is of use up to its first error.
    if (survey.ok()) static_cast<void>(log.read_chain(survey->reaches.front(), {}, note).ok());
    return "backup " + backup_name(base.number) + " is intact: restore it with --backup " +
           std::to_string(base.number) +
           (until_us > base.taken_us ? " --to " + utc_text(until_us, 6) : "");
  }
  return {};
}

}  // namespace ashlar
