#include "care/restore.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "ashlar/backup.h"
#include "ashlar/path.h"
#include "base/key_space.h"
#include "base/operation.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "care/backup_index.h"
#include "care/commit_log.h"
#include "care/restore_choice.h"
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

// So many commits that are too young, less those behind them that are not, prove that a moment is
// past, and no clock that was wrong for a while. They are read in half a minute.
constexpr int64_t kProof = 10'000'000;

constexpr char kShortArchive[] =
    "the archived log may end before the time asked for. If the original database is open or has "
    "crashed, close it, or open and close it with its log archive, and restore again";

// Visits the commits after the backup, in order, and returns the first error.
using ReadLog = std::function<Status(const VisitCommit& visit)>;

Status stopped_restore() {
  return Status::aborted("the restore was stopped");
}

Result<ReadLog> archived_log(Env& env, const std::string& archive, const BackupIndex& index,
                             SequenceNumber known) {
  ASHLAR_TRY_ASSIGN(const SegmentListing archived, list_segments(env, archive));
  // The backup may be younger than the last segment that was finished.
  const bool has_more =
      std::any_of(archived.segments.begin(), archived.segments.end(),
                  [&](const SegmentInfo& info) { return info.end() > index.log_position; });
  return ReadLog([=, &env, from = index.log_position](const VisitCommit& visit) -> Status {
    if (!has_more) return {};
    const auto take = [&](const LogFrame& frame) {
      return visit(frame.sequence, frame.operations, {});
    };
    return replay_log(env, archive, from, take, {.known_before = known}).status();
  });
}

// `progress` must outlive it.
ReadLog followed_log(Env& env, const std::string& folder, const BackupReach& reach, uint64_t to_us,
                     const BackupProgress& progress) {
  return [=, &env, &progress](const VisitCommit& visit) -> Status {
    bool goes_on = true;
    uint64_t until_us = reach.base.taken_us;
    const CommitLog log(env, folder, reach.base.database_id);
    Status read = log.read_chain(reach, visit, [&](const CommitFile& file) {
      until_us = file.until_us;
      return goes_on = progress(std::min(file.number, reach.last.number) - reach.first_number,
                                reach.last.number - reach.first_number);
    });
    if (!goes_on) return stopped_restore();
    return read.is(StatusCode::kCorruption) && until_us >= to_us ? Status() : read;
  };
}

// Brings a restored database forward by the log of the one that it is a copy of.
class Replayer {
 public:
  // Huge values are read from `archive` if there is one, and else come with their commits.
  Replayer(Engine* engine, ReadLog log, const std::optional<std::string>& archive, uint64_t to_us,
           RestoreReport* report)
      : engine_(*engine), log_(std::move(log)), to_us_(to_us), report_(*report) {
    if (archive) values_.emplace(engine_.env(), *archive);
  }

  Status run() {
    SequenceNumber last = kMaximumSequence;
    if (to_us_ != UINT64_MAX || values_) {
      ASHLAR_TRY_ASSIGN(last, find_last());
    }
    if (last == 0) return {};
    bool reached = false;
    Status applied;
    const Status replayed = log_([&](SequenceNumber sequence, auto... commit) {
      applied = apply(commit...);
      reached = applied.ok() && sequence == last;
      return reached ? Status::aborted("far enough") : applied;
    });
    ASHLAR_TRY(applied);
    if (!reached) ASHLAR_TRY(replayed);
    return engine_.flush();
  }

  // Whether run() saw a commit at or after the moment. Nothing else proves that no earlier one is
  // missing: even a database that was closed may have been opened again.
  bool has_passed_moment() const { return has_passed_moment_; }
  // If run() has failed at a gap or damage in the log: the time of the last commit before it, or 0.
  std::optional<uint64_t> broken_after_us() const { return broken_after_us_; }

 private:
  // The last commit before the moment; 0 if there is none. The clock may have been ahead or behind
  // for a while, so that a single commit's time proves nothing. Of all places where the log can be
  // cut, it is the one that the fewest commits contradict, younger ones before it and older ones
  // behind it; the first, if there are several.
  Result<SequenceNumber> find_last() {
    SequenceNumber last = 0;
    int64_t balance = 0;  // commits that are old enough, less those that are too young
    int64_t best = 0;
    uint64_t last_us = 0;
    const Status replayed =
        log_([&](SequenceNumber sequence, std::string_view operations, auto) -> Status {
          if (operations.empty()) return {};
          std::size_t used = 0;
          ASHLAR_TRY_ASSIGN(const Operation first, decode_operation(operations, &used));
          balance += first.timestamp_us > to_us_ ? -1 : 1;
          if (best - balance >= kProof) return Status::aborted("far enough");
          if (balance <= best) return {};
          best = balance;
          last = sequence;
          last_us = first.timestamp_us;
          return {};
        });
    has_passed_moment_ = balance < best || last_us == to_us_;
    // What is missing or damaged behind the moment is in nobody's way.
    if (has_passed_moment_ || replayed.ok()) return last;
    if (replayed.is(StatusCode::kCorruption)) broken_after_us_ = last_us;
    return replayed;
  }

  // One commit as one commit.
  Status apply(std::string_view encoded, std::span<const std::string> values) {
    std::vector<Operation> operations;
    for (std::string_view rest = encoded; !rest.empty();) {
      std::size_t used = 0;
      ASHLAR_TRY_ASSIGN(Operation operation, decode_operation(rest, &used));
      if (operation.value_is_pointer && !values.empty()) {
        operation.value = values.front();
        operation.value_is_pointer = false;
        values = values.subspan(1);
      }
      operations.push_back(operation);
      rest.remove_prefix(used);
    }
    if (operations.empty()) return {};
    std::vector<std::unique_ptr<std::string>> kept;  // what the commit's views point into
    BegunCommit begun(engine_, engine_.write_rules());
    Commit& commit = *begun;
    // The original may have had a larger memory budget, and so a higher limit for a commit.
    if (!values_) commit.mark_as_copy(operations.front().timestamp_us);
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
        if (!values_) return Status::corruption("a commit file lacks a large value");
        ValueSalvage::Place place;
        kept->push_back(std::make_unique<std::string>());
        const Status read = values_->read(operation.key, value, kept->back().get(), &place);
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
  const ReadLog log_;
  const uint64_t to_us_;
  RestoreReport& report_;
  std::optional<ValueSalvage> values_;
  bool has_passed_moment_ = false;
  std::optional<uint64_t> broken_after_us_;
};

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

Status copy_files(Env& env, const std::string& folder, uint64_t number, const BackupIndex& index,
                  const std::string& to, const BackupProgress& progress) {
  const uint64_t total = index.bytes();
  uint64_t done = 0;
  for (const BackupFile& file : index.files) {
    if (!progress(std::exchange(done, done + file.digest.bytes), total)) return stopped_restore();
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

Status verify(const Engine& engine, const BackupProgress& progress) {
  VerifyFindings findings;
  ASHLAR_TRY(engine.verify(progress, &findings));
  if (findings.problems.empty()) return {};
  return Status::corruption("the restored database does not verify: " + findings.problems.front());
}

Result<RestoreReport> restore_chosen(Env& env, const std::string& from,
                                     std::string_view destination, const RestoreOptions& options,
                                     const BackupProgress& progress, const RestoreChoice& choice,
                                     const SpellAdvice& spell) {
  const uint64_t number = choice.number;
  const BackupIndex& index = choice.index;
  const std::optional<BackupReach>& chain = choice.chain;
  const uint64_t to_us = options.to_us.value_or(UINT64_MAX);
  const auto refusal = [&](StatusCode code, std::string_view cause, uint64_t end_us) {
    return Status(
        code, std::string(cause) + ". To restore what there is, " +
                  spell({number, end_us > index.taken_us ? std::optional(end_us) : std::nullopt}));
  };
  RestoreReport report;
  report.backup = index.info(number);
  report.reached_us = index.taken_us;
  const std::string archive = archive_of(from, options);
  if (options.to_us && !chain) {
    ASHLAR_TRY(check_archive(env, archive, backup_path(from, number), index));
  }

  ASHLAR_TRY_ASSIGN(const auto made,
                    NewFolder::create(env, std::string(destination),
                                      {.may_be_empty = true,
                                       .privacy = Privacy::of(env, backup_path(from, number))}));
  ASHLAR_TRY(copy_files(env, from, number, index, made->path(), progress));
  Options opening;
  opening.memory_budget = options.memory_budget;
  opening.create_if_missing = false;
  opening.scrub_bytes_per_second = 0;
  opening.env = &env;
  {
    ASHLAR_TRY_ASSIGN(const auto engine, Engine::open(made->path(), opening));
    if (chain) {
      Replayer replayer(engine.get(), followed_log(env, from, *chain, to_us, progress),
                        std::nullopt, to_us, &report);
      ASHLAR_TRY(replayer.run());
      if (!replayer.has_passed_moment() && !choice.shortfall.empty())
        return refusal(StatusCode::kInvalidArgument, choice.shortfall, chain->until_us);
    } else if (options.to_us) {
      ASHLAR_TRY_ASSIGN(ReadLog log,
                        archived_log(env, archive, index, engine->statistics().sequence));
      Replayer replayer(engine.get(), std::move(log), archive, to_us, &report);
      const Status replayed = replayer.run();
      if (const auto end_us = replayer.broken_after_us())
        return refusal(replayed.code(), replayed.message(), *end_us);
      ASHLAR_TRY(replayed);
      const uint64_t end_us = std::max(index.taken_us, report.reached_us);
      if (!replayer.has_passed_moment() && end_us < to_us && to_us != UINT64_MAX)
        return refusal(StatusCode::kInvalidArgument, kShortArchive, end_us);
    }
    ASHLAR_TRY(verify(*engine, progress));
    ASHLAR_TRY(engine->become_another_database());
  }
  ASHLAR_TRY(made->publish());
  return report;
}

}  // namespace

Result<RestoreReport> restore_backup(argument_internal::Text folder,
                                     argument_internal::Text destination,
                                     const RestoreOptions& options) {
  const auto spell = [](const RestoreAdvice& advice) {
    const std::string text = "give the number " + std::to_string(advice.number);
    if (!advice.to_us) return text + " alone";
    if (advice.to_us == UINT64_MAX) return text;
    return text + " and the time " + utc_text(*advice.to_us, 6);
  };
  return restore_backup_with_progress(folder, destination, options, spell,
                                      [](uint64_t, uint64_t) { return true; });
}

Result<RestoreReport> restore_backup_with_logger(argument_internal::Text folder,
                                                 argument_internal::Text destination,
                                                 const RestoreOptions& options,
                                                 const Logger& /*logger*/) {
  return restore_backup(folder, destination, options);
}

Result<RestoreReport> restore_backup_with_progress(std::string_view folder,
                                                   std::string_view destination,
                                                   RestoreOptions options, const SpellAdvice& spell,
                                                   const BackupProgress& progress,
                                                   std::optional<uint64_t> database_id) {
  Env& env = options.env != nullptr ? *options.env : *real_env();
  ASHLAR_TRY(check_folder_path(destination, &env));
  if (!options.log_archive.empty() && !options.to_us) options.to_us = UINT64_MAX;
  const std::string from(folder);
  bool is_advised = false;
  const SpellAdvice advise = [&](const RestoreAdvice& advice) {
    is_advised = true;
    return spell(advice);
  };
  const auto restore = [&]() -> Result<RestoreReport> {
    ASHLAR_TRY_ASSIGN(const RestoreChoice choice,
                      choose_restore(env, from, options, database_id, advise));
    database_id = choice.index.database_id;
    return restore_chosen(env, from, destination, options, progress, choice, advise);
  };
  Result<RestoreReport> report = restore();
  if (!report.status().is(StatusCode::kCorruption) || options.number != 0 || is_advised)
    return report;
  const std::string advice = advise_sound_backup(env, from, options, database_id);
  if (advice.empty()) return report;
  return Status::corruption(std::string(report.status().message()) + "; " + advice);
}

}  // namespace ashlar
