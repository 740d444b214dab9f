#include "care/backup.h"

#include <algorithm>
#include <cstdio>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <vector>

#include "base/checksum.h"
#include "base/try.h"
#include "care/backup_index.h"
#include "care/commit_log.h"
#include "care/replica_progress.h"
#include "env/file_copy.h"
#include "env/new_folder.h"
#include "env/posix/posix_env.h"
#include "version/file_names.h"
#include "version/history_watch.h"

namespace ashlar {
namespace {

constexpr char kUnfinishedSuffix[] = ".new";
constexpr char kRemovedFolderName[] = "removed.ashlar-partial";
// An empty file beside one in the shared folder which verify_backups() found damaged: the next
// backup reads that one, too, before it relies on it.
constexpr char kDoubtSuffix[] = ".damaged";
// In a backup's folder: an empty file for each damaged shared file that the backup has replaced.
constexpr char kReplacedPrefix[] = "replaced-";
// What earlier backups have is read again, if it is no more than this; else about as much of it,
// each file in its turn, but at least one of so many files.
constexpr uint64_t kReadAgainBytes = uint64_t{1} << 30;
constexpr uint64_t kMostTurns = 32;

// The same for the same bytes of the same file of the same database.
std::string stored_name(const CheckpointFile& file, uint64_t database_id) {
  const std::size_t dot = file.name.find('.');
  char identity[32];
  std::snprintf(identity, sizeof(identity), "-%016llx-%08x",
                static_cast<unsigned long long>(database_id), file.checksum);
  return file.name.substr(0, dot) + identity + file.name.substr(dot);
}

std::string_view without_suffix(std::string_view name, std::string_view suffix) {
  if (name.ends_with(suffix)) name.remove_suffix(suffix.size());
  return name;
}

// Whether stored_name() may have made the name, or that of a file that is being copied there.
bool is_stored_name(std::string_view name) {
  constexpr std::size_t kIdentityBytes = 1 + 16 + 1 + 8;
  name = without_suffix(name, kUnfinishedSuffix);
  const std::size_t dot = name.find('.');
  if (dot == std::string_view::npos || dot < kIdentityBytes) return false;
  const std::string_view identity = name.substr(dot - kIdentityBytes, kIdentityBytes);
  if (identity.find_first_not_of("-0123456789abcdef") != std::string_view::npos) return false;
  return parse_file_name(std::string(name.substr(0, dot - kIdentityBytes)).append(name.substr(dot)))
      .has_value();
}

// A replica whose link is cut has the state of an earlier time. [KNOWN-1]
// Call it right after the WAL has been copied.
uint64_t time_of_state(Env& env, const std::string& database, const CheckpointInfo& info) {
  constexpr uint64_t kUsualLagUs = 2'000'000;
  const std::optional<ReplicaProgress> replica = ReplicaProgress::read(env, database);
  if (!replica || replica->time_us + kUsualLagUs > info.taken_us) return info.taken_us;
  const Result<History> history = HistoryWatch(env, database).current();
  return history.ok() && replica->describes(*history, info.last_sequence)
             ? replica->time_us + ReplicaProgress::kIntervalUs
             : info.taken_us;
}

// One backup being taken.
class BackupRun {
 public:
  BackupRun(Env& env, const std::string& folder)
      : env_(env), folder_(folder), shared_(join_path(folder, kSharedFolderName)) {}

  // Instead of run().
  Status remove(const std::function<bool(const BackupInfo&)>& is_expired) {
    ASHLAR_TRY_ASSIGN(const auto lock, env_.lock(join_path(folder_, kLockFileName)));
    const std::string removed = join_path(folder_, kRemovedFolderName);
    ASHLAR_TRY(env_.remove_tree(removed));
    ASHLAR_TRY_ASSIGN(const auto numbers, backup_numbers(env_, folder_));
    std::map<uint64_t, uint64_t> newest_removed;  // by database
    for (const uint64_t number : numbers) {
      const auto index = read_backup_index(env_, folder_, number);
      if (!index.ok() || !is_expired(index->info(number))) continue;
      ASHLAR_TRY(env_.rename(backup_path(folder_, number), removed));
      ASHLAR_TRY(env_.sync_folder(folder_));
      ASHLAR_TRY(env_.remove_tree(removed));
      newest_removed[index->database_id] = number;
    }
    for (const auto& [id, number] : newest_removed) {
      ASHLAR_TRY(note_pruned(env_, folder_, "backups-" + std::to_string(id), number));
    }
    if (!env_.is_name_taken(shared_)) return {};  // a copy from a bucket has no empty folders
    ASHLAR_TRY(read_earlier());
    return remove_unnamed();
  }

  Result<BackupInfo> run(Env& database_env, const std::string& database,
                         const BackupSource& source) {
    privacy_ = Privacy::of(database_env, database);
    ASHLAR_TRY(make_folders());
    ASHLAR_TRY_ASSIGN(const auto lock, env_.lock(join_path(folder_, kLockFileName)));
    ASHLAR_TRY(read_earlier());
    ASHLAR_TRY(remove_unnamed());
    count_turns();
    const uint64_t number = last_number_ + 1;
    ASHLAR_TRY_ASSIGN(const auto own, NewFolder::create(env_, backup_path(folder_, number),
                                                        {.is_alone = true, .privacy = privacy_}));
    CheckpointInfo info;
    std::optional<uint64_t> taken_us;
    const auto place = [&](const CheckpointFile& file) {
      if (!taken_us) taken_us = time_of_state(database_env, database, info);
      return share(file, info.database_id);
    };
    ASHLAR_TRY(source(own->path(), place, &info));
    ASHLAR_TRY(env_.sync_folder(shared_));
    // Only now does a power cut not bring what was damaged back.
    for (const std::string& path : settled_) ASHLAR_TRY(env_.remove(path + kDoubtSuffix));
    ASHLAR_TRY(add_own_files(own->path()));
    ASHLAR_TRY(privacy_.record(env_, own->path()));
    for (const std::string& name : replaced_) {
      const std::string note = join_path(own->path(), kReplacedPrefix + name);
      ASHLAR_TRY(env_.open_file(note, {.mode = OpenMode::kCreate}).status());
    }
    index_.taken_us = taken_us ? *taken_us : time_of_state(database_env, database, info);
    index_.last_sequence = info.last_sequence;
    index_.log_position = info.log_position;
    index_.database_id = info.database_id;
    ASHLAR_TRY(replace_file(env_, join_path(own->path(), kBackupIndexName), index_.encode()));
    ASHLAR_TRY(own->publish());
    // The newest state no longer depends on commit files that were removed.
    static_cast<void>(CommitLog(env_, folder_, info.database_id).forget_loss().ok());
    BackupInfo made = index_.info(number);
    made.new_bytes = new_bytes_;
    return made;
  }

 private:
  Status make_folders() {
    ASHLAR_TRY_ASSIGN(const bool is_database, env_.exists(join_path(folder_, kCurrentFileName)));
    if (is_database) return Status::invalid_argument(folder_ + " is a database's own folder");
    ASHLAR_TRY_ASSIGN(const bool there, env_.exists(folder_));
    ASHLAR_TRY(privacy_.create_folder(env_, folder_));
    ASHLAR_TRY(privacy_.create_folder(env_, shared_));
    ASHLAR_TRY(env_.sync_folder(folder_));
    return there ? Status() : env_.sync_folder(std::string(parent_folder(folder_)));
  }

  Status read_earlier() {
    ASHLAR_TRY_ASSIGN(const auto numbers, backup_numbers(env_, folder_));
    for (const uint64_t number : numbers) {
      last_number_ = number;
      const auto index = read_backup_index(env_, folder_, number);
      if (index.status().is(StatusCode::kCorruption)) {
        knows_all_ = false;
        continue;
      }
      ASHLAR_TRY(index.status());
      for (const BackupFile& file : index->files) {
        if (!file.stored.empty()) known_[file.stored] = file.digest;
      }
    }
    return {};
  }

  void count_turns() {
    uint64_t bytes = 0;
    for (const auto& [name, digest] : known_) bytes += digest.bytes;
    turns_ = std::min(1 + bytes / kReadAgainBytes, kMostTurns);
  }

  // What a backup left that did not come to its end, or that was removed. One whose index can't be
  // read may still need any of it.
  Status remove_unnamed() {
    ASHLAR_TRY_ASSIGN(const auto entries, env_.list(shared_));
    for (const DirectoryEntry& entry : entries) {
      const std::string name(without_suffix(entry.name, kDoubtSuffix));
      const bool is_ours = !entry.is_directory && is_stored_name(name);
      if (!is_ours) continue;
      if (!known_.contains(name)) {
        const bool may_go = knows_all_ || name.ends_with(kUnfinishedSuffix);
        if (may_go) ASHLAR_TRY(env_.remove(join_path(shared_, entry.name)));
      } else if (name != entry.name) {
        doubtful_.insert(name);
      }
    }
    return {};
  }

  Status share(const CheckpointFile& file, uint64_t database_id) {
    BackupFile kept{file.name, stored_name(file, database_id), {}};
    const std::string path = join_path(shared_, kept.stored);
    const auto known = known_.find(kept.stored);
    ASHLAR_TRY_ASSIGN(const bool there, is_there(path, file.bytes));
    const bool is_doubtful = doubtful_.contains(kept.stored);
    const bool is_due = is_doubtful || crc32c(kept.stored) % turns_ == last_number_ % turns_;
    if (there && known != known_.end() && (!is_due || has_digest(path, known->second))) {
      kept.digest = known->second;
    } else {
      // A backup of damage would be found out when it is needed.
      ASHLAR_TRY(file.verify());
      const std::string unfinished = path + kUnfinishedSuffix;
      ASHLAR_TRY_ASSIGN(kept.digest, copy_file(env_, file.open, unfinished));
      privacy_.apply(unfinished);
      ASHLAR_TRY(env_.rename(unfinished, path));
      if (known != known_.end()) replaced_.push_back(kept.stored);
      new_bytes_ += kept.digest.bytes;
    }
    if (is_doubtful) settled_.push_back(path);
    index_.files.push_back(std::move(kept));
    return {};
  }

  Result<bool> is_there(const std::string& path, uint64_t bytes) const {
    ASHLAR_TRY_ASSIGN(const bool exists, env_.exists(path));
    if (!exists) return false;
    ASHLAR_TRY_ASSIGN(const auto file, env_.open_file(path, {}));
    ASHLAR_TRY_ASSIGN(const uint64_t size, file->size());
    return size == bytes;  // else somebody has cut it
  }

  // Not if it can't be read either.
  bool has_digest(const std::string& path, const FileDigest& digest) const {
    const auto found = digest_file(env_, path);
    return found.ok() && *found == digest;
  }

  // Those that write_checkpoint() made: manifest, CURRENT and log.
  Status add_own_files(const std::string& path) {
    ASHLAR_TRY_ASSIGN(auto entries, env_.list(path));
    std::sort(entries.begin(), entries.end(),
              [](const auto& a, const auto& b) { return a.name < b.name; });
    for (const DirectoryEntry& entry : entries) {
      ASHLAR_TRY_ASSIGN(const FileDigest digest, digest_file(env_, join_path(path, entry.name)));
      index_.files.push_back({entry.name, {}, digest});
      new_bytes_ += digest.bytes;
    }
    return {};
  }

  Env& env_;
  const std::string folder_;
  const std::string shared_;
  std::map<std::string, FileDigest> known_;  // by the names in the shared folder
  std::set<std::string> doubtful_;           // of those
  std::vector<std::string> settled_;         // paths of the doubtful ones that are sound now
  std::vector<std::string> replaced_;
  Privacy privacy_;
  uint64_t turns_ = 1;     // backups until each of them has been read again
  bool knows_all_ = true;  // that earlier backups name
  uint64_t last_number_ = 0;
  BackupIndex index_;
  uint64_t new_bytes_ = 0;
};

Env& env_or_real(Env* env) {
  return env != nullptr ? *env : *real_env();
}

// What is wrong with a file of a backup; empty if nothing is. Unless it `reads`, only its size is
// checked.
std::string problem_of(Env& env, const std::string& path, const BackupFile& file, bool reads) {
  const auto examine = [&]() -> Result<FileDigest> {
    if (reads) return digest_file(env, path);
    ASHLAR_TRY_ASSIGN(const auto opened, env.open_file(path, {}));
    ASHLAR_TRY_ASSIGN(const uint64_t bytes, opened->size());
    return FileDigest{bytes, file.digest.checksum};
  };
  const Result<FileDigest> digest = examine();
  if (digest.ok() && *digest == file.digest) return {};
  // The note may be there already, and the folder one that nothing can be written to.
  if (!file.stored.empty()) {
    (void)env.open_file(path + kDoubtSuffix, {.mode = OpenMode::kCreate}).ok();
  }
  return digest.ok() ? path + ": offset 0: the bytes are not those that were written"
                     : digest.status().to_string();
}

// Checks each file of a backup that was not checked before.
Status verify_one(Env& env, const std::string& folder, uint64_t number, const BackupIndex& index,
                  std::set<std::string>* checked, const std::function<Status(uint64_t)>& advance,
                  std::vector<std::string>* problems) {
  for (const BackupFile& file : index.files) {
    const std::string path = stored_path(folder, number, file);
    if (!checked->insert(path).second) continue;
    std::string problem = problem_of(env, path, file, true);
    if (!problem.empty()) problems->push_back(std::move(problem));
    ASHLAR_TRY(advance(file.digest.bytes));
  }
  return {};
}

}  // namespace

Result<BackupInfo> write_backup(const Engine& engine, const std::string& folder,
                                BackupHooks hooks) {
  return write_backup(engine.env(), engine.path(), folder,
                      [&](const std::string& own, const PlaceCheckpointFile& place,
                          CheckpointInfo* info) -> Status {
                        info->on_moment = hooks.on_moment;
                        if (hooks.before_moment) ASHLAR_TRY(hooks.before_moment());
                        return engine.write_checkpoint(own, place, info);
                      });
}

Result<BackupInfo> write_backup(Env& env, const std::string& database, const std::string& folder,
                                const BackupSource& source) {
  return BackupRun(env.env_for_copies(), folder).run(env, database, source);
}

Status remove_backups(Env& env, const std::string& folder,
                      const std::function<bool(const BackupInfo&)>& is_expired) {
  return BackupRun(env, folder).remove(is_expired);
}

Status note_pruned(Env& env, const std::string& folder, const std::string& subject,
                   uint64_t number) {
  const std::string prefix = "pruned-" + subject + "-";
  const std::string name = prefix + std::to_string(number);
  ASHLAR_TRY_ASSIGN(const auto entries, env.list(folder));
  for (const DirectoryEntry& entry : entries) {
    if (entry.name.starts_with(prefix)) remove_if_possible(env, join_path(folder, entry.name));
  }
  return env.open_file(join_path(folder, name), {.mode = OpenMode::kCreate}).status();
}

Status check_backup(Env& env, const std::string& folder, uint64_t number, uint64_t read_bytes) {
  ASHLAR_TRY_ASSIGN(const BackupIndex index, read_backup_index(env, folder, number));
  // The backup's own files are listed last, and no later backup would replace them.
  for (const BackupFile& file : std::views::reverse(index.files)) {
    const bool reads = file.digest.bytes <= read_bytes;
    if (reads) read_bytes -= file.digest.bytes;
    const std::string problem = problem_of(env, stored_path(folder, number, file), file, reads);
    if (!problem.empty()) return Status::corruption(problem);
  }
  return {};
}

Result<std::vector<BackupInfo>> list_backups(argument_internal::Text folder, Env* env,
                                             std::vector<BackupInfo>* readable) {
  Env& world = env_or_real(env);
  const std::string path(folder);
  ASHLAR_TRY_ASSIGN(const auto numbers, backup_numbers(world, path));
  std::vector<BackupInfo> backups;
  Status first;
  for (const uint64_t number : numbers) {
    const auto index = read_backup_index(world, path, number);
    if (index.ok()) backups.push_back(index->info(number));
    if (!index.ok() && first.ok()) first = index.status();
  }
  if (readable != nullptr) *readable = backups;
  if (!first.ok()) return first;
  return backups;
}

Result<std::vector<std::string>> verify_backups(
    argument_internal::Text folder, Env* env,
    const std::function<bool(uint64_t done, uint64_t total)>& progress) {
  Env& world = env_or_real(env);
  const std::string path(folder);
  ASHLAR_TRY_ASSIGN(auto problems, verify_base_backups(world, path, progress));
  const auto goes_on = [&](uint64_t done, uint64_t total) {
    return !progress || progress(done, total);
  };
  ASHLAR_TRY_ASSIGN(const auto more, verify_commit_files(world, path, goes_on));
  problems.insert(problems.end(), more.begin(), more.end());
  return problems;
}

Result<std::vector<std::string>> verify_base_backups(Env& world, const std::string& path,
                                                     const BackupProgress& progress) {
  ASHLAR_TRY_ASSIGN(const auto numbers, backup_numbers(world, path));
  std::vector<std::string> problems;
  std::map<uint64_t, BackupIndex> indexes;
  std::map<std::string, uint64_t> bytes;  // of each file once
  for (const uint64_t number : numbers) {
    auto index = read_backup_index(world, path, number);
    if (!index.ok()) {
      problems.push_back(index.status().to_string());
      continue;
    }
    for (const BackupFile& file : index->files) {
      bytes[stored_path(path, number, file)] = file.digest.bytes;
    }
    indexes[number] = std::move(*index);
  }
  uint64_t total = 0;
  for (const auto& [name, count] : bytes) total += count;
  uint64_t done = 0;
  const auto advance = [&](uint64_t count) {
    done += count;
    const bool go_on = !progress || progress(done, total);
    return go_on ? Status() : Status::aborted("verification was stopped");
  };
  std::set<std::string> checked;
  for (const auto& [number, index] : indexes) {
    ASHLAR_TRY(verify_one(world, path, number, index, &checked, advance, &problems));
  }
  return problems;
}

}  // namespace ashlar
