#include "care/restore_choice.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <ranges>
#include <utility>
#include <vector>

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

// The only database that is not empty; if all are, that of the last backup. A commit that only base
// backups have counts from the time of the first of them.
Result<uint64_t> choose_database(Env& env, const std::string& folder, const RestoreOptions& options,
                                 std::span<const BaseBackup> bases, const SpellAdvice& spell) {
  std::map<uint64_t, NewestCommit> databases;
  std::map<uint64_t, const BaseBackup*> last_bases;
  for (const BaseBackup& base : bases) {
    if (!databases.contains(base.database_id)) {
      const CommitLog log(env, folder, base.database_id);
      ASHLAR_TRY_ASSIGN(databases[base.database_id],
                        newest_followed_commit(env, log, options.to_us.value_or(UINT64_MAX)));
    }
    NewestCommit& newest = databases[base.database_id];
    if (base.taken_us > newest.time_us && base.position.sequence != newest.sequence) {
      newest = {base.taken_us, base.position.sequence};
    }
    last_bases[base.database_id] = &base;
  }
  std::erase_if(databases, [](const auto& database) { return database.second.time_us == 0; });
  if (databases.empty()) return bases.back().database_id;
  if (databases.size() == 1) return databases.begin()->first;
  std::string message = folder + " has backups of several databases; choose one:";
  std::vector<std::pair<uint64_t, NewestCommit>> by_age(databases.begin(), databases.end());
  std::ranges::sort(by_age, {}, [](const auto& database) { return database.second.time_us; });
  for (const auto& [id, newest] : by_age) {
    RestoreAdvice advice{last_bases[id]->number, options.to_us, id};
    if (!advice.to_us && newest.time_us > last_bases[id]->taken_us) advice.to_us = newest.time_us;
    message += "\n  " + database_name(id) + ", last in backup " + backup_name(advice.number) +
               ", up to commit " + std::to_string(newest.sequence) + " of " +
               utc_text(newest.time_us) + ": " + spell(advice);
  }
  return Status::invalid_argument(message);
}

// Names a database that has commits after the chosen backup but no base backup; else empty.
Result<std::string> describe_lost_base(Env& env, const std::string& folder, uint64_t to_us,
                                       std::span<const BaseBackup> bases, uint64_t chosen_us) {
  const auto entries = env.list(join_path(folder, kCommitsFolderName));
  for (const DirectoryEntry& entry : entries.value_or(std::vector<DirectoryEntry>())) {
    uint64_t id = 0;
    std::from_chars(entry.name.data(), entry.name.data() + entry.name.size(), id, 16);
    if (std::ranges::contains(bases, id, &BaseBackup::database_id)) continue;
    const CommitLog log(env, folder, id);
    ASHLAR_TRY_ASSIGN(const NewestCommit newest, newest_followed_commit(env, log, to_us));
    if (newest.time_us > chosen_us) return log.path() + " has newer commits, but no base backup";
  }
  return std::string();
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
  if (to_us != UINT64_MAX ? best->until_us < to_us : has_gap) {
    choice->shortfall = "the backup ends at " + utc_text(best->until_us) +
                        (to_us != UINT64_MAX ? ", before the time asked for" : ", before a gap");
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
                                     std::optional<uint64_t> database_id,
                                     const SpellAdvice& spell) {
  const uint64_t to_us = options.to_us.value_or(UINT64_MAX);
  const bool is_open_choice = !database_id && options.number == 0;
  std::vector<uint64_t> unreadable;
  std::vector<BaseBackup> bases;
  if (is_open_choice) {
    ASHLAR_TRY_ASSIGN(bases, indexed_backups(env, folder, &unreadable));
    std::erase_if(bases, [&](const BaseBackup& base) { return base.taken_us > to_us; });
    if (std::ranges::adjacent_find(bases, std::not_equal_to(), &BaseBackup::database_id) !=
        bases.end()) {
      ASHLAR_TRY_ASSIGN(database_id, choose_database(env, folder, options, bases, spell));
    }
  }
  RestoreChoice choice;
  uint64_t skipped = 0;
  ASHLAR_TRY(choose_base(env, folder, options, database_id, &choice, &skipped));
  if (uses_commit_files(env, folder, options, choice.index.database_id)) {
    ASHLAR_TRY(choose_chain(env, folder, options, &choice));
  }
  RestoreAdvice advice{choice.number, options.to_us};
  const bool is_followed = choice.chain && choice.chain->first_number != 0;
  if (choice.chain) advice.to_us = std::min(to_us, choice.chain->until_us);
  std::string doubt;
  if (is_open_choice) {
    ASHLAR_TRY_ASSIGN(doubt, describe_lost_base(env, folder, to_us, bases, choice.index.taken_us));
  }
  if (skipped != 0 && !options.to_us && !is_followed)
    doubt = "the newer " + backup_path(folder, skipped) + " is incomplete";
  for (const uint64_t number : unreadable) {
    // An upload or a deletion in a bucket leaves a folder without an index.
    const std::string index = join_path(backup_path(folder, number), kBackupIndexName);
    if (env.is_name_taken(index) || choice.index.last_sequence == 0)
      doubt = index + " cannot be read, and may be of another database";
  }
  if (doubt.empty()) return choice;
  return Status::invalid_argument(doubt + ". To restore what there is, " + spell(advice));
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
