#include "care/commit_log.h"

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>
#include <map>
#include <tuple>

#include "base/try.h"
#include "base/utc_time.h"
#include "care/backup_index.h"
#include "version/history_watch.h"

namespace ashlar {
namespace {

constexpr uint64_t kFilesPerSubfolder = 1000;
constexpr char kIdleFileName[] = "IDLE";
constexpr uint64_t kMaximumIdleFileBytes = 256;
constexpr char kFollowedPrefix[] = "followed-";
// A file that is merged between being listed and being opened is found by the next listing.
constexpr int kChainListings = 3;

// By database.
Result<std::map<uint64_t, CommitSurvey>> survey_all(Env& env, const std::string& folder) {
  std::map<uint64_t, CommitSurvey> surveys;
  const bool has_files = env.is_name_taken(join_path(folder, kCommitsFolderName));
  ASHLAR_TRY_ASSIGN(const auto entries, env.list(folder));
  const auto is_note = [](const auto& entry) { return entry.name.starts_with(kFollowedPrefix); };
  if (!has_files && std::ranges::none_of(entries, is_note)) return surveys;
  ASHLAR_TRY_ASSIGN(const auto bases, read_base_backups(env, folder));
  for (const BaseBackup& base : bases) {
    if (surveys.contains(base.database_id)) continue;
    ASHLAR_TRY_ASSIGN(surveys[base.database_id],
                      CommitLog(env, folder, base.database_id).survey(bases));
  }
  return surveys;
}

}  // namespace

std::string database_name(uint64_t database_id) {
  std::array<char, 17> digits{};
  std::snprintf(digits.data(), digits.size(), "%016" PRIx64, database_id);
  return digits.data();
}

Result<std::vector<BaseBackup>> read_base_backups(Env& env, const std::string& folder) {
  ASHLAR_TRY_ASSIGN(const auto numbers, backup_numbers(env, folder));
  std::vector<BaseBackup> bases;
  for (const uint64_t number : numbers) {
    const auto index = read_backup_index(env, folder, number);
    if (index.status().is(StatusCode::kCorruption)) continue;
    ASHLAR_TRY(index.status());
    auto history = HistoryWatch(env, backup_path(folder, number)).current();
    if (!history.ok()) continue;
    if (history->epochs.empty()) history->origin = index->database_id;  // not the copy's own
    bases.push_back(
        {number, index->taken_us, index->database_id, history->position_of(index->last_sequence)});
  }
  return bases;
}

CommitLog::CommitLog(Env& env, const std::string& folder, uint64_t database_id)
    : env_(env),
      database_id_(database_id),
      path_(join_path(join_path(folder, kCommitsFolderName), database_name(database_id))),
      followed_path_(join_path(folder, kFollowedPrefix + database_name(database_id))) {}

std::string CommitLog::path_of(const CommitFile& file) const {
  return join_path(backup_path(path_, 1 + file.number / kFilesPerSubfolder), file.name());
}

uint64_t CommitLog::end_of_subfolder(uint64_t number) {
  return number - number % kFilesPerSubfolder + kFilesPerSubfolder;
}

Status CommitLog::add_listing(const std::string& subfolder, std::vector<CommitFile>* files) const {
  const auto entries = env_.list(subfolder);
  if (!entries.ok() && !env_.is_name_taken(subfolder)) return {};
  ASHLAR_TRY(entries.status());
  for (const DirectoryEntry& entry : *entries) {
    const std::optional<CommitFile> file = CommitFile::parse(entry.name);
    if (file && parent_folder(path_of(*file)) == subfolder) files->push_back(*file);
  }
  return {};
}

// A listing may show a new file and miss the one before it, or miss both a merged file and its
// parts. Together with a second listing it has all files up to its highest number.
Result<std::vector<CommitFile>> CommitLog::files_beside(uint64_t number) const {
  const std::string subfolder = backup_path(path_, 1 + number / kFilesPerSubfolder);
  std::vector<CommitFile> files;
  ASHLAR_TRY(add_listing(subfolder, &files));
  uint64_t highest = 0;
  for (const CommitFile& file : files) highest = std::max(highest, file.number);
  ASHLAR_TRY(add_listing(subfolder, &files));
  std::erase_if(files, [&](const CommitFile& file) {
    return file.number > highest && file.merged_from == 0;
  });
  const auto order = [](const CommitFile& file) {
    return std::tuple(file.first_number(), ~file.number, file.until_us);
  };
  std::ranges::sort(files, {}, order);
  files.erase(std::ranges::unique(files, {}, order).begin(), files.end());
  return files;
}

void CommitLog::drop_covered(std::vector<CommitFile>* files) {
  std::size_t kept = 0;
  for (const CommitFile& file : *files) {
    if (kept == 0 || !(*files)[kept - 1].covers(file)) (*files)[kept++] = file;
  }
  files->resize(kept);
}

Status CommitLog::for_each_file(uint64_t first_number,
                                const std::function<Result<bool>(const CommitFile&)>& visit) const {
  const auto subfolders = backup_numbers(env_, path_);
  if (subfolders.status().is(StatusCode::kNotFound)) return {};
  ASHLAR_TRY(subfolders.status());
  for (const uint64_t subfolder : *subfolders) {
    if (subfolder <= first_number / kFilesPerSubfolder) continue;
    ASHLAR_TRY_ASSIGN(auto files, files_beside((subfolder - 1) * kFilesPerSubfolder));
    drop_covered(&files);
    for (const CommitFile& file : files) {
      if (file.number < first_number) continue;
      ASHLAR_TRY_ASSIGN(const bool goes_on, visit(file));
      if (!goes_on) return {};
    }
  }
  return {};
}

Result<CommitSurvey> CommitLog::survey(std::span<const BaseBackup> bases) const {
  CommitSurvey found;
  for (const BaseBackup& base : bases) {
    if (base.database_id == database_id_) found.reaches.push_back({.base = base});
  }
  const std::optional<CommitFile> idle = CommitFile::parse(
      read_file(env_, join_path(path_, kIdleFileName), kMaximumIdleFileBytes).value_or(""));
  CommitFile previous;
  // Files that no base backup needs have been pruned.
  const auto note_gap = [&](const std::string& gap, SequenceNumber after, uint64_t until_us) {
    bool matters = false;
    for (BackupReach& reach : found.reaches) {
      if (reach.base.position.sequence >= after || reach.base.taken_us > until_us) continue;
      matters = true;
      if (reach.gap.empty()) reach.gap = gap;
    }
    if (matters) found.gaps.push_back(gap);
  };
  const auto check_gap_before = [&](uint64_t number, SequenceNumber after, uint64_t until_us) {
    if (number <= previous.number + 1) return;
    note_gap(path_ + ": files " + std::to_string(previous.number + 1) + " to " +
                 std::to_string(number - 1) + " are missing, with commits before " +
                 utc_text(until_us),
             after, until_us);
  };
  const bool had_files = was_followed();
  ASHLAR_TRY(for_each_file(0, [&](const CommitFile& file) {
    check_gap_before(file.first_number(), file.from.sequence, file.until_us);
    const bool continues = file.continues(previous);
    for (BackupReach& reach : found.reaches) {
      if (file.holds(reach.base.position)) {
        reach.first_number = file.number;
        reach.last = file;
      } else if (continues && reach.first_number != 0 && reach.last.number == previous.number) {
        reach.last = file;
      }
    }
    found.newest = previous = file;
    return true;
  }));
  if (idle) check_gap_before(idle->number + 1, idle->to.sequence, idle->until_us);
  found.highest_number = std::max(previous.number, idle ? idle->number : 0);
  if (had_files && !found.newest && found.gaps.empty()) {
    note_gap(path_ + ": all commit files are missing", UINT64_MAX, UINT64_MAX);
  }
  for (BackupReach& reach : found.reaches) {
    const bool is_idle = idle && idle->number == reach.last.number && idle->to == reach.last.to;
    reach.until_us =
        std::max({reach.base.taken_us, reach.last.until_us, is_idle ? idle->until_us : 0});
  }
  return found;
}

Status CommitLog::read_chain(const BackupReach& reach, const VisitCommit& visit,
                             const std::function<bool(const CommitFile&)>& after_file) const {
  SequenceNumber last = reach.base.position.sequence;
  const auto take = [&](SequenceNumber sequence, auto... commit) {
    if (sequence <= last || !visit) return Status();
    return visit(last = sequence, commit...);
  };
  uint64_t next = reach.first_number;
  bool is_done = next == 0;
  for (int listing = 0; !is_done && listing < kChainListings; ++listing) {
    ASHLAR_TRY(for_each_file(next, [&](const CommitFile& file) -> Result<bool> {
      if (file.first_number() > next) return false;
      const Status read = read_commit_file(env_, path_of(file), file, take);
      if (read.is(StatusCode::kNotFound)) return false;
      ASHLAR_TRY(read);
      listing = 0;
      next = file.number + 1;
      is_done = !after_file(file) || next > reach.last.number;
      return !is_done;
    }));
  }
  if (is_done) return {};
  return Status::busy(path_ + ": file " + std::to_string(next) + " was removed meanwhile");
}

Status CommitLog::note_followed() const {
  if (was_followed()) return {};
  return env_.open_file(followed_path_, {.mode = OpenMode::kCreate}).status();
}

Status CommitLog::forget_loss() const {
  if (!was_followed()) return {};
  bool has_files = false;
  ASHLAR_TRY(for_each_file(0, [&](const CommitFile&) { return !(has_files = true); }));
  return has_files ? Status() : env_.remove(followed_path_);
}

Status CommitLog::note_idle(const CommitFile& newest) const {
  const std::string path = join_path(path_, kIdleFileName);
  const std::string unfinished = path + ".new";
  remove_if_possible(env_, unfinished);
  ASHLAR_TRY_ASSIGN(const auto file, env_.open_file(unfinished, {.mode = OpenMode::kCreate}));
  ASHLAR_TRY(file->write(0, newest.name()));
  return env_.rename(unfinished, path);
}

Result<std::vector<RestorablePeriod>> restorable_periods(Env& env, const std::string& folder) {
  ASHLAR_TRY_ASSIGN(const auto surveys, survey_all(env, folder));
  std::vector<RestorablePeriod> periods;
  for (const auto& [id, survey] : surveys) {
    for (const BackupReach& reach : survey.reaches) {
      if (periods.empty() || periods.back().database_id != id ||
          periods.back().until_us < reach.base.taken_us) {
        periods.push_back({id, reach.base.taken_us, reach.until_us});
      }
      periods.back().until_us = std::max(periods.back().until_us, reach.until_us);
    }
  }
  std::ranges::sort(periods, {}, &RestorablePeriod::from_us);
  return periods;
}

Result<std::vector<std::string>> verify_commit_files(
    Env& env, const std::string& folder, const std::function<bool(uint64_t, uint64_t)>& progress) {
  ASHLAR_TRY_ASSIGN(const auto surveys, survey_all(env, folder));
  std::vector<std::string> problems;
  for (const auto& [id, survey] : surveys) {
    problems.insert(problems.end(), survey.gaps.begin(), survey.gaps.end());
    const uint64_t last = survey.newest ? survey.newest->number : 0;
    uint64_t first = 0;
    const CommitLog log(env, folder, id);
    ASHLAR_TRY(log.for_each_file(0, [&](const CommitFile& file) -> Result<bool> {
      if (first == 0) first = file.number;
      if (file.first_number() > last) return false;
      const Status read = check_commit_file(env, log.path_of(file), file);
      // A file that was listed and is gone has just been pruned, or checked and merged.
      if (!read.ok() && !read.is(StatusCode::kNotFound)) problems.push_back(read.to_string());
      if (progress(std::min(file.number, last) - first, last - first)) return true;
      return Status::aborted("verification was stopped");
    }));
  }
  return problems;
}

}  // namespace ashlar
