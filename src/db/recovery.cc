#include "db/recovery.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/mutants.h"
#include "base/try.h"
#include "version/file_names.h"
#include "wal/log_segment.h"

namespace ashlar {
namespace {

// So much of the log is replayed between two looks whether memory has to be taken ahead.
constexpr uint64_t kReplayedBetweenLooks = 1 << 20;
// The index of so much is made by another thread.
constexpr std::size_t kReplayedWorthAThread = 1 << 20;
// Each opening begins one: a log of more goes to tables, so that the next one does not replay it.
constexpr std::size_t kMaximumReplayedGenerations = 8;

std::size_t count_generations(const std::vector<SegmentInfo>& segments) {
  std::set<uint64_t> generations;
  for (const SegmentInfo& info : segments) generations.insert(info.generation);
  return generations.size();
}

}  // namespace

Recovery::Recovery(const Parts& parts, uint64_t log_limit)
    : context_(parts.context),
      health_(parts.health),
      tasks_(parts.tasks),
      pools_(parts.pools),
      versions_(parts.versions),
      views_(parts.views),
      memory_(parts.memory),
      memtables_(parts.memtables),
      log_(parts.log),
      huge_values_(parts.huge_values),
      commits_(parts.commits),
      jobs_(parts.jobs),
      log_maintenance_(parts.log_maintenance),
      log_limit_(log_limit) {}

// CURRENT comes last: from then on the folder is a database, and has a log.
Status Recovery::create_database() {
  ASHLAR_TRY(start_log(LogEnd{}));
  const Status created = versions_.create();
  // Closing the log writes to it, and half of that would look like the remains of a commit.
  if (!created.ok()) health_.fail_creation();
  ASHLAR_TRY(created);
  ASHLAR_TRY(log_.open_archive());
  commits_.attach_log(log_);
  return {};
}

Result<LogEnd> Recovery::recover_log() {
  const LogBounds bounds = versions_.log_bounds();
  log_limit_ = std::max(log_limit_, bounds.synced);  // [PURGE-2]
  ASHLAR_TRY_ASSIGN(LogEnd end, replay());
  if (end.position < bounds.synced) {
    return Status::corruption(
        context_.path + ": the log ends at position " + std::to_string(end.position) +
        ", though the manifest says that it was on disk up to " + std::to_string(bounds.synced));
  }
  ASHLAR_TRY(check_ring(end));
  if (end.dropped) context_.log(LogLevel::kWarning, end.dropped->warning());
  commits_.raise_last_sequence(end.last_sequence);
  log_.set_replayed(
      {.end = std::min(end.position, log_limit_), .generation = end.segments.back().generation});
  if (!context_.options.read_only) return end;
  views_.active_memtable()->end_appending();
  ASHLAR_TRY(check_value_files_of_log());
  return end;
}

bool Recovery::is_clean(const LogEnd& end) {
  return end.ended && !end.dropped && end.leftovers.size() == end.finished.size() &&
         count_generations(end.segments) <= kMaximumReplayedGenerations;
}

Result<LogEnd> Recovery::replay() {
  const uint64_t start = versions_.log_bounds().start;
  uint64_t next_look = start + kReplayedBetweenLooks;
  const auto take = [&](const LogFrame& frame) {
    if (frame.position >= next_look) {
      memtables_.work_ahead_of_writers(true);
      next_look = frame.position + kReplayedBetweenLooks;
    }
    return frame.position < log_limit_ ? replay_commit(frame) : Status();
  };
  const bool is_writer = !context_.options.read_only;
  const auto tail =
      is_writer ? ReplayOptions::Tail::kWithoutWriter : ReplayOptions::Tail::kBesideWriter;
  Result<LogEnd> replayed =
      replay_log(context_.env, context_.path, start, take, {.read_once = is_writer, .tail = tail});
  // Also if opening ends here: the next who tries would take as much again.
  const Status given_back =
      room_for_log_ == 0 ? Status()
                         : context_.env.remove(versions_.path_of(FileType::kLog, room_for_log_));
  ASHLAR_TRY(replayed.status());
  ASHLAR_TRY(given_back);
  return replayed;
}

// Its operations have been verified.
Status Recovery::replay_commit(const LogFrame& frame) {
  if (ASHLAR_MUTANT("replay-skips-commits") && frame.sequence % 100 == 0) return {};
  if (commits_.try_replay(frame)) return {};
  ASHLAR_TRY_ASSIGN(const bool in_tables, try_to_flush_active(frame.position));
  return commits_.replay_in_new_memtable(frame, !in_tables);
}

// False if the active memtable has to stay in memory.
Result<bool> Recovery::try_to_flush_active(uint64_t log_position) {
  if (views_.active_memtable()->empty()) return true;
  // Those behind one that stays must not be flushed before it.
  if (context_.options.read_only || views_.immutable_count() > 0) return false;
  Status flushed = keep_room_for_log();
  if (flushed.ok()) flushed = jobs_.flush_while_recovering(log_position);
  // A full disk does not keep anybody from reading; it is flushed when there is room.
  if (flushed.is(StatusCode::kNoSpace)) return false;
  ASHLAR_TRY(flushed);
  return true;
}

// On a disk that is nearly full, flushes would take what the log needs to go on.
Status Recovery::keep_room_for_log() {
  if (room_for_log_ != 0) return {};
  const uint64_t number = versions_.new_file_number();
  const uint64_t bytes =
      pools_.plan.ring_bytes + std::min(pools_.plan.segment_bytes, kShortLogSegmentBytes);
  ASHLAR_TRY(create_blank_segment(context_.env, context_.path, number, bytes));
  room_for_log_ = number;
  return {};
}

// What only the ring had is lost with it. Who ends a log says so in it, and then removes the ring.
Status Recovery::check_ring(const LogEnd& end) const {
  if (end.ended) return {};
  ASHLAR_TRY_ASSIGN(const bool there, context_.env.exists(join_path(context_.path, kLogRingName)));
  if (there) return {};
  return Status::corruption(join_path(context_.path, kLogRingName) +
                            ": missing, though the log was not ended");
}

// [RO-1] A live writer may have written a huge value, and the commit that points to it, since the
// manifest was read. The next attempt reads it behind all that was seen of the log now, and looks
// no further: what is missing then is missing.
Status Recovery::check_value_files_of_log() const {
  if (log_limit_ != UINT64_MAX || huge_values_.missing_value_files().empty()) return {};
  return Status::busy(context_.path + ": was written to while it was opened");
}

Status Recovery::resume_log(const LogEnd& end) {
  // Beside what follows, which waits for the disk about as long.
  if (auto active = views_.active_memtable(); active->used_bytes() > kReplayedWorthAThread) {
    tasks_.submit(Lane::kFlush, {}, [active] { active->end_appending(); });
  }
  ASHLAR_TRY(complete_newest_generation(context_.env, context_.path, end));
  ASHLAR_TRY(log_.open_archive());
  ASHLAR_TRY(start_log(end));
  commits_.attach_log(log_);
  LogWriter& writer = *log_.writer();
  ASHLAR_TRY(writer.mark_start());
  views_.active_memtable()->end_appending();
  if (count_generations(end.segments) > kMaximumReplayedGenerations) {
    ASHLAR_TRY(flush_replayed(writer.durable()));
  }
  return note_start_of_log(writer.durable());
}

Status Recovery::start_log(const LogEnd& end) {
  const uint64_t ballast_bytes =
      log_maintenance_.plans_ballast() ? log_maintenance_.ballast_plan().table_job_bytes : 0;
  ASHLAR_TRY(log_.start(end, commits_.last_sequence() + 1, log_maintenance_.small_log_bytes(),
                        ballast_bytes));
  log_maintenance_.attach();
  return {};
}

Status Recovery::flush_replayed(uint64_t log_position) {
  // Those that a full disk has kept in memory come first.
  if (views_.active_memtable()->empty() || views_.immutable_count() > 0) return {};
  const Status flushed = jobs_.flush_while_recovering(log_position);
  if (flushed.is(StatusCode::kNoSpace)) return {};
  ASHLAR_TRY(flushed);
  return commits_.drop_flushed_memtable(log_position);
}

// Nobody reads the log before `start` again if all of it is in tables: the next opening removes it,
// or a flush before that. It would grow by a segment with every opening otherwise.
Status Recovery::note_start_of_log(uint64_t start) {
  VersionEdit edit;
  edit.log_synced = start;
  if (views_.active_memtable()->empty() && views_.immutable_count() == 0) {
    views_.active_memtable()->begin_log_at(start);
    edit.log_start = start;
    edit.last_sequence = commits_.last_sequence();
  }
  // Without space or a descriptor, the next flush records later positions.
  const Status noted = versions_.apply(std::move(edit), {}, memory_.publisher());
  return noted.is(StatusCode::kNoSpace) || noted.is(StatusCode::kBusy) ? Status() : noted;
}

}  // namespace ashlar
