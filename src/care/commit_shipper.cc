#include "care/commit_shipper.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/operation.h"
#include "base/try.h"
#include "care/logged_operations.h"
#include "care/replica_progress.h"
#include "env/privacy.h"

namespace ashlar {
namespace {

constexpr uint64_t kMaximumCommitFileBytes = uint64_t{64} << 20;
constexpr uint64_t kMaximumPassNs = 500'000'000;
constexpr char kUnfinishedCommitFileName[] = "next.new";
// With any other end than UINT64_MAX, a LogFollower that finds no frame reads again past the OS
// page cache, which may hold what was there before a direct write.
constexpr uint64_t kUnknownLogEnd = UINT64_MAX - 1;

Status create_synced_folder(Env& env, const std::string& path, const Privacy& privacy) {
  ASHLAR_TRY(privacy.create_folder(env, path));
  return env.sync_folder(std::string(parent_folder(path)));
}

// The time up to which the commits up to `last` are all, if they ended the WAL at `now_us`. 0 if
// that is not known. `replica` was read before the WAL. [SHIP-3]
uint64_t complete_until_us(const std::optional<ReplicaProgress>& replica, const History& history,
                           SequenceNumber last, uint64_t now_us) {
  if (!replica) return now_us;
  const bool applies = replica->sequence <= last && replica->describes(history, last);
  return applies ? std::min(replica->time_us, now_us) : 0;
}

}  // namespace

CommitShipper::CommitShipper(Env& env, const std::string& database, std::string folder)
    : env_(env), database_(database), folder_(std::move(folder)) {}

Status CommitShipper::resume() {
  HistoryWatch watch(env_, database_);
  ASHLAR_TRY_ASSIGN(const History history, watch.current());
  // Without epochs, nothing shows whether the database has lost commits since.
  if (history.epochs.empty()) return {};
  database_id_ = watch.database_id();
  ASHLAR_TRY_ASSIGN(const auto bases, read_base_backups(env_, folder_));
  const CommitLog log(env_, folder_, database_id_);
  ASHLAR_TRY_ASSIGN(const CommitSurvey survey, log.survey(bases));
  for (const BackupReach& reach : survey.reaches) {
    if (!survey.newest || reach.last.number != survey.newest->number) continue;
    log_.emplace(log);
    newest_ = reach.last;
    newest_.until_us = std::max(newest_.until_us, reach.until_us);
    is_newest_synced_ = false;
  }
  // Release 0.4.0 has left no such note. A full disk is reported by the next pass.
  if (log_) static_cast<void>(log.note_followed().ok());
  return {};
}

Status CommitShipper::start_chain(uint64_t database_id, const Position& state) {
  const CommitLog log(env_, folder_, database_id);
  const Privacy privacy = Privacy::of(env_, database_);
  ASHLAR_TRY(create_synced_folder(env_, join_path(folder_, kCommitsFolderName), privacy));
  ASHLAR_TRY(create_synced_folder(env_, log.path(), privacy));
  ASHLAR_TRY_ASSIGN(const CommitSurvey survey, log.survey({}));
  ASHLAR_TRY_ASSIGN(const History history, HistoryWatch(env_, database_).current());
  const uint64_t until_us = complete_until_us(ReplicaProgress::read(env_, database_), history,
                                              state.sequence, env_.wall_clock_us());
  const CommitFile file{survey.highest_number + 1, until_us, state, state};
  ASHLAR_TRY_ASSIGN(CommitFileWriter writer, begin_file(log, file));
  ASHLAR_TRY(publish(log, &writer, file));
  ASHLAR_TRY(log.note_followed());
  database_id_ = database_id;
  log_.emplace(log);
  reader_.reset();
  return {};
}

Result<CommitShipper::Shipped> CommitShipper::ship() {
  if (!log_) return Status::not_found("no chain has been started");
  const CommitLog log = *log_;
  Result<Shipped> shipped = ship_from(log);
  if (shipped.status().is(StatusCode::kNotFound)) {
    // A reader that starts afresh also finds a WAL whose files were replaced.
    reader_.reset();
    shipped = ship_from(log);
  }
  if (!shipped.ok()) reader_.reset();
  if (shipped.status().is(StatusCode::kNotFound)) log_.reset();
  return shipped;
}

Result<CommitShipper::Shipped> CommitShipper::ship_from(const CommitLog& log) {
  if (!is_newest_synced_) {
    const std::string subfolder(parent_folder(log.path_of(newest_)));
    ASHLAR_TRY(env_.sync_folder(subfolder));
    is_newest_synced_ = true;
  }
  // A watch that was kept could miss that a copy has replaced the folder's files.
  HistoryWatch watch(env_, database_);
  ASHLAR_TRY_ASSIGN(const History before, checked_history(watch));
  if (std::exchange(reader_history_, before) != before) reader_.reset();
  CommitFile file{newest_.number + 1, 0, newest_.to, newest_.to};
  std::optional<CommitFileWriter> writer;
  const uint64_t begun_us = env_.wall_clock_us();
  const std::optional<ReplicaProgress> replica = ReplicaProgress::read(env_, database_);
  ASHLAR_TRY_ASSIGN(const bool has_more, copy_commits(log, before, &file, &writer));
  if (!has_more) {
    const uint64_t known_us = replica ? std::max(file.until_us, newest_.until_us) : 0;
    file.until_us =
        std::max(known_us, complete_until_us(replica, before, file.to.sequence, begun_us));
  }
  ASHLAR_TRY_ASSIGN(const History after, checked_history(watch));
  if (!writer) {
    newest_.until_us = file.until_us;
    ASHLAR_TRY(log.note_idle(newest_));
    return Shipped();
  }
  file.to = after.position_of(file.to.sequence);
  if (after.position_of(file.from.sequence + 1).epoch != file.to.epoch) {
    reader_.reset();  // an epoch has begun meanwhile
    return Shipped{.has_more = true};
  }
  ASHLAR_TRY(publish(log, &*writer, file));
  return Shipped{log.path_of(file), has_more};
}

// [SHIP-2]
Result<History> CommitShipper::checked_history(HistoryWatch& watch) const {
  Result<History> history = watch.current();
  if (history.status().is(StatusCode::kNotFound)) return Status::busy(database_ + " is missing");
  ASHLAR_TRY(history.status());
  if (watch.database_id() != database_id_) return Status::not_found("the database was replaced");
  if (history->includes(newest_.to, kMaximumSequence)) return history;
  return Status::not_found("the database has lost its last commits, or was set back");
}

// Returns whether it stopped before the end of the WAL.
Result<bool> CommitShipper::copy_commits(const CommitLog& log, const History& history,
                                         CommitFile* file,
                                         std::optional<CommitFileWriter>* writer) {
  LogFollower& reader = reader_ ? *reader_ : reader_.emplace(env_, database_, file->from.sequence);
  const uint64_t epoch = history.position_of(file->from.sequence + 1).epoch;
  const uint64_t deadline_ns = env_.last_monotonic_tick_ns() + kMaximumPassNs;
  while (true) {
    const Result<std::optional<LogFrame>> next = reader.next(kUnknownLogEnd);
    ASHLAR_TRY(next.status());
    const std::optional<LogFrame>& frame = *next;
    if (!frame) return false;
    if (!*writer) {
      ASHLAR_TRY_ASSIGN(*writer, begin_file(log, *file));
    }
    ASHLAR_TRY(copy_commit(*frame, &**writer, &file->until_us));
    file->to.sequence = frame->sequence;
    if (history.position_of(frame->sequence + 1).epoch != epoch ||
        (*writer)->bytes() >= kMaximumCommitFileBytes ||
        env_.last_monotonic_tick_ns() >= deadline_ns) {
      return true;
    }
  }
}

Status CommitShipper::copy_commit(const LogFrame& frame, CommitFileWriter* writer,
                                  uint64_t* timestamp_us) const {
  for (std::string_view rest = frame.operations; !rest.empty();) {
    const Operation operation = take_operation(&rest);
    *timestamp_us = operation.timestamp_us;
    if (!operation.value_is_pointer) continue;
    std::string value;
    ASHLAR_TRY(read_logged_value(env_, database_, operation, &value));
    ASHLAR_TRY(writer->add_value(value));
  }
  return writer->add_commit(frame.operations);
}

Result<CommitFileWriter> CommitShipper::begin_file(const CommitLog& log,
                                                   const CommitFile& file) const {
  const std::string subfolder(parent_folder(log.path_of(file)));
  const Privacy privacy = Privacy::of(env_, database_);
  if (file.starts_chain() || parent_folder(log.path_of(newest_)) != subfolder) {
    ASHLAR_TRY(create_synced_folder(env_, subfolder, privacy));
  }
  const std::string path = join_path(subfolder, kUnfinishedCommitFileName);
  remove_if_possible(env_, path);
  ASHLAR_TRY_ASSIGN(auto created, env_.open_file(path, {.mode = OpenMode::kCreate}));
  privacy.apply(path);
  return CommitFileWriter(std::move(created), file.from);
}

// [SHIP-1]
Status CommitShipper::publish(const CommitLog& log, CommitFileWriter* writer,
                              const CommitFile& file) {
  ASHLAR_TRY(writer->finish(file));
  const std::string path = log.path_of(file);
  const std::string subfolder(parent_folder(path));
  ASHLAR_TRY(env_.rename(join_path(subfolder, kUnfinishedCommitFileName), path));
  newest_ = file;
  is_newest_synced_ = env_.sync_folder(subfolder).ok();  // else the next call reports the error
  return {};
}

}  // namespace ashlar
