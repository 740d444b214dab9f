#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>

#include "ashlar/backup.h"
#include "ashlar/path.h"
#include "base/key_space.h"
#include "base/operation.h"
#include "base/try.h"
#include "care/backup_index.h"
#include "care/value_salvage.h"
#include "db/begun_commit.h"
#include "db/engine.h"
#include "db/log/log_archive.h"
#include "env/new_folder.h"
#include "env/posix/posix_env.h"
#include "wal/log_reader.h"
#include "wal/log_segment.h"

namespace ashlar {
namespace {

constexpr char kArchiveFolderName[] = "log";
// So many commits that are too young, less those behind them that are not, prove that a moment is
// past, and no clock that was wrong for a while. They are read in half a minute.
constexpr int64_t kProof = 10'000'000;

constexpr char kShortLogWarning[] =
    "the archived log may end before the time asked for, so the last commits up to that time may "
    "be missing. If the original database is open or has crashed, close it, or open and close it "
    "with its log archive, and restore again";
constexpr char kUnusedLogWarning[] =
    "the archived log was not replayed, because no time was given; commits after the backup are "
    "missing";

// Brings a restored database forward by the archived log of the one that it is a copy of.
class Replayer {
 public:
  Replayer(Engine* engine, Env& env, const std::string& archive, uint64_t to_us,
           RestoreReport* report)
      : engine_(*engine),
        env_(env),
        archive_(archive),
        to_us_(to_us),
        report_(*report),
        values_(env, archive) {}

  Status run(const BackupIndex& index) {
    ASHLAR_TRY_ASSIGN(const SegmentListing archived, list_segments(env_, archive_));
    // The backup may be younger than the last segment that was finished.
    const bool has_more =
        std::any_of(archived.segments.begin(), archived.segments.end(),
                    [&](const SegmentInfo& info) { return info.end() > index.log_position; });
    if (!has_more) return {};
    const SequenceNumber known = engine_.statistics().sequence;
    ASHLAR_TRY_ASSIGN(const SequenceNumber last, find_last(index.log_position, known));
    if (last == 0) return {};
    bool reached = false;
    Status applied;
    const auto replayed = replay_log(env_, archive_, index.log_position,
                                     [&](const LogFrame& frame) -> Status {
                                       applied = apply(frame);
                                       reached = applied.ok() && frame.sequence == last;
                                       return reached ? Status::aborted("far enough") : applied;
                                     },
                                     {.known_before = known});
    ASHLAR_TRY(applied);
    if (!reached) ASHLAR_TRY(replayed.status());
    return engine_.flush();
  }

  // Whether run() saw a commit after the moment. Nothing else proves that no earlier one is
  // missing: even a database that was closed may have been opened again.
  bool has_passed_moment() const { return has_passed_moment_; }

 private:
  // The last commit before the moment; 0 if there is none. The clock may have been ahead or behind
  // for a while, so that a single commit's time proves nothing. Of all places where the log can be
  // cut, it is the one that the fewest commits contradict, younger ones before it and older ones
  // behind it; the first, if there are several.
  Result<SequenceNumber> find_last(uint64_t from, SequenceNumber known) {
    SequenceNumber last = 0;
    int64_t balance = 0;  // commits that are old enough, less those that are too young
    int64_t best = 0;
    const auto replayed = replay_log(env_, archive_, from,
                                     [&](const LogFrame& frame) -> Status {
                                       if (frame.operations.empty()) return {};
                                       std::size_t used = 0;
                                       ASHLAR_TRY_ASSIGN(const Operation first,
                                                         decode_operation(frame.operations, &used));
                                       balance += first.timestamp_us > to_us_ ? -1 : 1;
                                       if (best - balance >= kProof)
                                         return Status::aborted("far enough");
                                       if (balance <= best) return {};
                                       best = balance;
                                       last = frame.sequence;
                                       return {};
                                     },
                                     {.known_before = known});
    has_passed_moment_ = balance < best;
    // What is missing or damaged behind the moment is in nobody's way.
    if (!has_passed_moment_) ASHLAR_TRY(replayed.status());
    return last;
  }

  // One commit as one commit.
  Status apply(const LogFrame& frame) {
    std::vector<Operation> operations;
    for (std::string_view rest = frame.operations; !rest.empty();) {
      std::size_t used = 0;
      ASHLAR_TRY_ASSIGN(const Operation operation, decode_operation(rest, &used));
      operations.push_back(operation);
      rest.remove_prefix(used);
    }
    if (operations.empty()) return {};
    std::vector<std::unique_ptr<std::string>> kept;  // what the commit's views point into
    BegunCommit begun(engine_, engine_.write_rules());
    Commit& commit = *begun;
    for (const Operation& operation : operations) ASHLAR_TRY(add(operation, &commit, &kept));
    ASHLAR_TRY(engine_.write(&commit, Durability::kProcess));
    ++report_.commits_replayed;
    report_.reached_us = operations.front().timestamp_us;
    return {};
  }

  Status add(const Operation& operation, Commit* commit,
             std::vector<std::unique_ptr<std::string>>* kept) {
    if (operation.kind == EntryKind::kDelete) {
      commit->del(operation.key);
    } else if (operation.kind == EntryKind::kDeleteRange) {
      commit->del_range(operation.key, operation.value);
    } else {
      std::string_view value = operation.value;
      if (operation.value_is_pointer) {
        ValueSalvage::Place place;
        kept->push_back(std::make_unique<std::string>());
        const Status read = values_.read(operation.key, value, kept->back().get(), &place);
        if (read.is(StatusCode::kCorruption)) {
          return Status::corruption(place.file + ": offset " + std::to_string(place.offset) + ": " +
                                    std::string(read.message()));
        }
        ASHLAR_TRY(read);
        value = *kept->back();
      }
      ASHLAR_TRY(engine_.require_format_for(operation.key, value, operation.expires_at_ms));
      return engine_.add_set(operation.key, value, operation.expires_at_ms, commit);
    }
    return {};
  }

  Engine& engine_;
  Env& env_;
  const std::string archive_;
  const uint64_t to_us_;
  RestoreReport& report_;
  ValueSalvage values_;
  bool has_passed_moment_ = false;
};

std::string archive_of(const std::string& folder, const RestoreOptions& options) {
  return options.log_archive.empty() ? join_path(folder, kArchiveFolderName) : options.log_archive;
}

// Whether the archived log goes on behind the backup.
Status check_archive(Env& env, const std::string& archive, const std::string& backup,
                     const BackupIndex& index) {
  const auto owner = read_archive_owner(env, archive);
  if (owner.status().is(StatusCode::kNotFound)) {
    return Status::not_found("there is no archived log in " + archive);
  }
  ASHLAR_TRY(owner.status());
  if (*owner == index.database_id) return {};
  return Status::invalid_argument(archive + " is the log archive of another database than " +
                                  backup + ": name another backup, or its own archive");
}

// The backup that the options ask for.
Result<BackupIndex> choose(Env& env, const std::string& folder, const RestoreOptions& options,
                           uint64_t* chosen) {
  ASHLAR_TRY_ASSIGN(const auto numbers, backup_numbers(env, folder));
  std::optional<BackupIndex> found;
  for (auto number = numbers.rbegin(); number != numbers.rend() && !found; ++number) {
    if (options.number != 0 && *number != options.number) continue;
    ASHLAR_TRY_ASSIGN(BackupIndex index, read_backup_index(env, folder, *number));
    if (options.to_us && index.taken_us > *options.to_us) continue;
    *chosen = *number;
    found = std::move(index);
  }
  if (found) return std::move(*found);
  return Status::not_found(options.to_us ? folder + " has no backup that is old enough"
                                         : folder + " has no such backup");
}

Status copy_files(Env& env, const std::string& folder, uint64_t number, const BackupIndex& index,
                  const std::string& to) {
  for (const BackupFile& file : index.files) {
    const std::string from = stored_path(folder, number, file);
    auto copied = copy_file(env, from, join_path(to, file.name));
    if (copied.status().is(StatusCode::kNotFound)) {
      return Status::corruption(from + ": is missing from the backup");
    }
    ASHLAR_TRY(copied.status());
    if (*copied != file.digest) {
      return Status::corruption(from + ": offset 0: the bytes are not those that were written");
    }
  }
  return {};
}

Status verify(const Engine& engine) {
  VerifyFindings findings;
  ASHLAR_TRY(engine.verify({}, &findings));
  if (findings.problems.empty()) return {};
  return Status::corruption("the restored database does not verify: " + findings.problems.front());
}

}  // namespace

Result<RestoreReport> restore_backup(std::string_view folder, std::string_view destination,
                                     const RestoreOptions& options) {
  return restore_backup_with_logger(
      folder, destination, options, [](LogLevel, std::string_view message) {
        std::fprintf(stderr, "ashlar: warning: %s\n", std::string(message).c_str());
      });
}

Result<RestoreReport> restore_backup_with_logger(std::string_view folder,
                                                 std::string_view destination,
                                                 const RestoreOptions& options,
                                                 const Logger& logger) {
  Env& env = options.env != nullptr ? *options.env : *real_env();
  ASHLAR_TRY(check_folder_path(destination, &env).status());
  const std::string from(folder);
  RestoreReport report;
  uint64_t number = 0;
  ASHLAR_TRY_ASSIGN(const BackupIndex index, choose(env, from, options, &number));
  report.backup = index.info(number);
  report.reached_us = index.taken_us;
  const std::string archive = archive_of(from, options);
  if (options.to_us) ASHLAR_TRY(check_archive(env, archive, backup_path(from, number), index));

  ASHLAR_TRY_ASSIGN(const auto made, NewFolder::create(env, std::string(destination)));
  ASHLAR_TRY(copy_files(env, from, number, index, made->path()));
  Options opening;
  opening.memory_budget = options.memory_budget;
  opening.create_if_missing = false;
  opening.scrub_bytes_per_second = 0;
  opening.env = &env;
  std::string_view warning;
  {
    ASHLAR_TRY_ASSIGN(const auto engine, Engine::open(made->path(), opening));
    if (options.to_us) {
      Replayer replayer(engine.get(), env, archive, *options.to_us, &report);
      ASHLAR_TRY(replayer.run(index));
      if (!replayer.has_passed_moment() && index.taken_us < *options.to_us)
        warning = kShortLogWarning;
    } else if (!options.log_archive.empty()) {
      warning = kUnusedLogWarning;
    }
    ASHLAR_TRY(verify(*engine));
    ASHLAR_TRY(engine->become_another_database());
  }
  ASHLAR_TRY(made->publish());
  if (logger && !warning.empty()) logger(LogLevel::kWarning, warning);
  return report;
}

}  // namespace ashlar
