// Opening a folder: what is there, recovery of the log, and closing.
#include <algorithm>
#include <new>
#include <set>
#include <system_error>
#include <utility>

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/limits.h"
#include "base/try.h"
#include "compaction/flush_job.h"
#include "db/engine.h"
#include "db/free_folder.h"
#include "env/posix/posix_env.h"
#include "version/file_names.h"
#include "wal/log_segment.h"

namespace ashlar {
namespace {

// Beside a live writer, files may vanish between being named and being opened; a few attempts
// always find a moment at which all are there.
constexpr int kReadOnlyAttempts = 20;
constexpr std::chrono::milliseconds kReadOnlyPause{5};
// So much of the log is replayed between two looks whether memory has to be taken ahead.
constexpr uint64_t kReplayedBetweenLooks = 1 << 20;
// The index of so much is made by another thread.
constexpr std::size_t kReplayedWorthAThread = 1 << 20;
// Each opening begins one: a log of more goes to tables, so that the next one does not replay it.
constexpr std::size_t kMaximumReplayedGenerations = 8;

Status check_options(const Options& options) {
  ASHLAR_TRY(check_memory_budget(options.memory_budget));
  if (static_cast<unsigned>(options.compression) > 3) {
    return Status::invalid_argument("compression is not one of the known kinds");
  }
  if (static_cast<unsigned>(options.durability) > 1) {
    return Status::invalid_argument("durability is not one of the known kinds");
  }
  return {};
}

std::size_t count_generations(const std::vector<SegmentInfo>& segments) {
  std::set<uint64_t> generations;
  for (const SegmentInfo& info : segments) generations.insert(info.generation);
  return generations.size();
}

}  // namespace

Engine::Engine(std::string path, const Options& options, Env& env)
    : path_(env.absolute_path(path)),
      options_(options),
      env_(env),
      budget_(choose_memory_budget(options.memory_budget, env.process_memory())),
      plan_(budget_.total(), env.volume_bytes(path_)),
      page_cache_(&budget_, plan_.minimum_page_cache_bytes),
      value_cache_(&budget_),
      memtable_memory_(plan_.memtable_bytes, kMaximumImmutableMemtables + 1, &budget_),
      versions_(env, path_, &page_cache_, &budget_, &value_cache_),
      clock_(env),
      snapshots_(std::make_shared<SnapshotRegistry>()),
      pacer_(env,
             [this](uint64_t waited_us) {
               tell({.kind = Event::Kind::kWriteSlowed, .duration_us = waited_us, .message = {}});
             }),
      busy_readers_(env.processors()),
      scan_listener_([this](const UserCursor::Report& report) {
        try {
          note_scan(report);
        } catch (const std::bad_alloc&) {  // cursors end in destructors; the next one asks again
        }
      }),
      executor_(env.new_executor()),
      scrubber_(env, options.scrub_bytes_per_second, &budget_) {
  jobs_.reset(new JobContext{
      .env = env_,
      .versions = versions_,
      .budget = budget_,
      .compression = options_.compression,
      .table_bytes = plan_.table_bytes,
      .least_table_bytes = kMinimumTableBytes,
      .buffer_bytes = plan_.merge_buffer_bytes,
      .snapshots = [this] { return snapshots_->sequences(env_.monotonic_ns()); },
      // [TTL-2] A transaction's clock stands still: merges keep what it may still see.
      .now_ms =
          [this] {
            const uint64_t now = clock_.now_ms();  // first: who comes meanwhile has a later one
            return std::min(now, snapshots_->oldest_clock_ms(env_.monotonic_ns()));
          },
      .may_keep_image = [this](std::size_t bytes) { return may_keep_image(bytes); },
      .fits_system_cache = [this] { return fits_system_cache(); },
      .pending_value_files = [this] { return pending_value_files(); },
      .publish =
          [this](std::shared_ptr<const Version> v) {
            publish_version(std::move(v));
            collect_retired();
          },
      .stopping = stopping_,
      .value_cache = &value_cache_,
      .large_value_bytes = large_value_bytes(plan_.memtable_bytes),
  });
  spare_memory_error_ = Status::out_of_memory("background work of " + path_ +
                                              " found no memory; it will be tried again");
  spare_failure_ = Status::read_only("memory ran out during a commit, so that " + path_ +
                                     " takes no more writes until it is opened anew");
  flush_started_ns_ = env_.monotonic_ns();
}

Result<std::unique_ptr<Engine>> Engine::open(const std::string& path, const Options& options) {
  ASHLAR_TRY(check_options(options));
  if (path.find('\0') != std::string::npos) {  // the system would take what is before it
    return Status::invalid_argument("the path has a NUL byte");
  }
  Env& env = options.env != nullptr ? *options.env : *real_env();
  uint64_t log_limit = UINT64_MAX;
  for (int attempt = 1;; ++attempt) {
    std::unique_ptr<Engine> engine(new Engine(path, options, env));
    engine->log_limit_ = log_limit;
    Status opened;
    try {
      opened = engine->open_folder();
    } catch (const std::system_error& error) {  // the executor's begin here
      opened = Status::busy(path + ": can't start a thread: " + error.what());
    }
    if (opened.ok()) return engine;
    const bool may_have_changed = opened.is(StatusCode::kBusy) ||
                                  opened.is(StatusCode::kCorruption) ||
                                  opened.is(StatusCode::kNotFound);
    if (!options.read_only || !may_have_changed || attempt == kReadOnlyAttempts) return opened;
    // A writer's database has this file at any time.
    ASHLAR_TRY_ASSIGN(const bool exists, env.exists(join_path(path, kCurrentFileName)));
    if (!exists) return opened;
    if (engine->replayed_end_ > 0) log_limit = engine->replayed_end_;
    engine.reset();
    env.sleep(kReadOnlyPause);
  }
}

Status Engine::open_folder() {
  if (options_.memory_budget.value_or(0) > budget_.total()) {
    log(LogLevel::kWarning, "memory_budget is taken as " + std::to_string(budget_.total()) +
                                " bytes, three quarters of the memory that this process may use");
  }
  ASHLAR_TRY_ASSIGN(const bool folder_exists, env_.exists(path_));
  const bool may_create = options_.create_if_missing && !options_.read_only;
  if (!folder_exists) {
    if (!may_create) return Status::not_found("no database in " + path_);
    ASHLAR_TRY(check_new_archive());
    ASHLAR_TRY(env_.create_folder(path_));
    const std::string_view parent = parent_folder(path_);
    ASHLAR_TRY(env_.sync_folder(parent.empty() ? "." : std::string(parent)));
  }
  Result<bool> exists = find_database(env_, path_);
  // The lock is a file, which nobody wants in a folder of something else.
  const bool is_refused =
      exists.ok() ? !*exists && !may_create : exists.status().is(StatusCode::kInvalidArgument);
  if (!options_.read_only && !is_refused) {
    ASHLAR_TRY_ASSIGN(lock_, env_.lock(join_path(path_, kLockFileName)));
    exists = find_database(env_, path_);
  }
  ASHLAR_TRY(exists.status());
  if (!*exists && !may_create) return Status::not_found("no database in " + path_);
  if (!*exists) ASHLAR_TRY(check_new_archive());
  ASHLAR_TRY(*exists ? versions_.recover(!options_.read_only) : clear_free_folder(env_, path_));
  last_sequence_ = versions_.last_sequence();

  auto view = new_view(ReadView());
  view->version = versions_.current();
  view->replaced = std::make_shared<ReplacedImages>();
  ASHLAR_TRY_ASSIGN(active_, Memtable::create(plan_.memtable_bytes, versions_.log_bounds().start,
                                              &memtable_memory_));
  view->active = active_;
  active_->show_buckets_to(&active_buckets_);
  {
    const std::lock_guard lock(view_mutex_);
    publish_view(std::move(view));
  }
  ASHLAR_TRY(*exists ? recover_log() : create_database());
  visible_.store(last_sequence_, std::memory_order_release);
  update_cache_capacity();
  submit(Lane::kMaintenance, {}, [this] { load_images(); });
  if (!options_.read_only) {
    schedule_flush();
    schedule_merge();
    schedule_idle_check();  // nobody may write any more, and the last closing cut tidying short
    schedule_scrub(scrubber_.first_wait(*versions_.current()));
  }
  return {};
}

// CURRENT comes last: from then on the folder is a database, and has a log.
Status Engine::create_database() {
  ASHLAR_TRY(start_log(LogEnd{}));
  const Status created = versions_.create();
  // Closing the log writes to it, and half of that would look like the remains of a commit.
  if (!created.ok()) failed_.store(true);
  ASHLAR_TRY(created);
  return open_archive();
}

// Nothing may go to a folder that is another database's, also when the log is closed again.
Status Engine::open_archive() {
  if (options_.log_archive.empty()) return {};
  LogArchive archive = log_archive();
  ASHLAR_TRY(archive.open(versions_.database_id()));
  archive_.emplace(std::move(archive));
  is_archived_ = true;
  return {};
}

// A database that is about to be made has none yet: one that is there is another's.
Status Engine::check_new_archive() const {
  return options_.log_archive.empty() ? Status() : log_archive().check(std::nullopt);
}

LogArchive Engine::log_archive() const {
  return {env_, env_.absolute_path(options_.log_archive)};
}

Status Engine::recover_log() {
  const LogBounds bounds = versions_.log_bounds();
  uint64_t next_look = bounds.start + kReplayedBetweenLooks;
  const auto replay = [&](const LogFrame& frame) {
    if (frame.position >= next_look) {
      work_ahead_of_writers(true);
      next_look = frame.position + kReplayedBetweenLooks;
    }
    return frame.position < log_limit_ ? replay_commit(frame) : Status();
  };
  Result<LogEnd> replayed =
      replay_log(env_, path_, bounds.start, replay, {.read_once = !options_.read_only});
  // Also if opening ends here: the next who tries would take as much again.
  const Status given_back =
      room_for_log_ == 0 ? Status() : env_.remove(versions_.path_of(FileType::kLog, room_for_log_));
  ASHLAR_TRY(replayed.status());
  ASHLAR_TRY(given_back);
  const LogEnd end = std::move(replayed).value();
  if (end.position < bounds.synced) {
    return Status::corruption(path_ + ": the log ends at position " + std::to_string(end.position) +
                              ", though the manifest says that it was on disk up to " +
                              std::to_string(bounds.synced));
  }
  ASHLAR_TRY(check_ring(end));
  last_sequence_ = std::max(last_sequence_, end.last_sequence);
  replayed_end_ = std::min(end.position, log_limit_);
  replayed_generation_ = end.segments.back().generation;
  if (options_.read_only) {
    active_->end_appending();
    return check_value_files_of_log();
  }
  // Beside what follows, which waits for the disk about as long.
  if (active_->used_bytes() > kReplayedWorthAThread) {
    submit(Lane::kFlush, {}, [active = active_] { active->end_appending(); });
  }
  ASHLAR_TRY(complete_newest_generation(env_, path_, end));
  ASHLAR_TRY(open_archive());
  ASHLAR_TRY(start_log(end));
  ASHLAR_TRY(log_->mark_start());
  active_->end_appending();
  if (count_generations(end.segments) > kMaximumReplayedGenerations) {
    ASHLAR_TRY(flush_replayed(log_->durable()));
  }
  return note_start_of_log(log_->durable());
}

// Nobody reads the log before `start` again if all of it is in tables: the next opening removes it,
// or a flush before that. It would grow by a segment with every opening otherwise.
Status Engine::note_start_of_log(uint64_t start) {
  VersionEdit edit;
  edit.log_synced = start;
  if (active_->empty() && immutable_count_.load() == 0) {
    active_->begin_log_at(start);
    edit.log_start = start;
    edit.last_sequence = last_sequence_;
  }
  // On a full disk the next version says so.
  const Status noted = versions_.apply(std::move(edit), {}, jobs_->publish);
  return noted.is(StatusCode::kNoSpace) ? Status() : noted;
}

Status Engine::flush_replayed(uint64_t log_position) {
  // Those that a full disk has kept in memory come first.
  if (active_->empty() || immutable_count_.load() > 0) return {};
  const Status flushed = flush_while_recovering(log_position);
  if (flushed.is(StatusCode::kNoSpace)) return {};
  ASHLAR_TRY(flushed);
  return replace_active(log_position, 0, 0, false);
}

// What only the ring had is lost with it. Who ends a log says so in it, and then removes the ring.
Status Engine::check_ring(const LogEnd& end) const {
  if (end.ended) return {};
  ASHLAR_TRY_ASSIGN(const bool there, env_.exists(join_path(path_, kLogRingName)));
  if (there) return {};
  return Status::corruption(join_path(path_, kLogRingName) +
                            ": missing, though the log was not ended");
}

// [RO-1] A live writer may have written a huge value, and the commit that points to it, since the
// manifest was read. The next attempt reads it behind all that was seen of the log now, and looks
// no further: what is missing then is missing.
Status Engine::check_value_files_of_log() {
  if (log_limit_ != UINT64_MAX) return {};
  const auto version = versions_.current();
  const std::lock_guard lock(background_mutex_);
  for (const auto& [memtable, numbers] : unflushed_value_files_) {
    for (const uint64_t number : numbers) {
      if (version->value_files.contains(number)) continue;
      return Status::busy(path_ + ": was written to while it was opened");
    }
  }
  return {};
}

// Its operations have been verified.
Status Engine::replay_commit(const LogFrame& frame) {
  std::string_view operations = frame.operations;
  const std::size_t count = count_trusted_operations(operations);
  // With its index a memtable knows how many keys it has, and may have room for more.
  if (!active_->fits(operations.size(), count)) active_->end_appending();
  if (!active_->fits(operations.size(), count)) {
    ASHLAR_TRY_ASSIGN(const bool in_tables, try_to_flush_active(frame.position));
    ASHLAR_TRY(replace_active(frame.position, operations.size(), count, !in_tables));
  }
  while (!operations.empty()) {
    const Operation operation = decode_trusted_operation(operations.data());
    const std::size_t bytes = trusted_operation_bytes(operations.data());
    active_->append(frame.sequence, operations.substr(0, bytes), operation);
    if (operation.value_is_pointer) note_value_file(operation);
    operations.remove_prefix(bytes);
  }
  active_->end_commit();
  last_sequence_ = std::max(last_sequence_, frame.sequence);
  return {};
}

// False if the active memtable has to stay in memory.
Result<bool> Engine::try_to_flush_active(uint64_t log_position) {
  if (active_->empty()) return true;
  // Those behind one that stays must not be flushed before it.
  if (options_.read_only || immutable_count_.load() > 0) return false;
  Status flushed = keep_room_for_log();
  if (flushed.ok()) flushed = flush_while_recovering(log_position);
  // A full disk does not keep anybody from reading; it is flushed when there is room.
  if (flushed.is(StatusCode::kNoSpace)) return false;
  ASHLAR_TRY(flushed);
  return true;
}

// On a disk that is nearly full, flushes would take what the log needs to go on.
Status Engine::keep_room_for_log() {
  if (room_for_log_ != 0) return {};
  const uint64_t number = versions_.new_file_number();
  const uint64_t bytes = plan_.ring_bytes + std::min(plan_.segment_bytes, kShortLogSegmentBytes);
  ASHLAR_TRY(create_blank_segment(env_, path_, number, bytes));
  room_for_log_ = number;
  return {};
}

Status Engine::flush_while_recovering(uint64_t log_position) {
  FlushRequest request;
  request.memtable = active_;
  request.log_start = log_position;
  request.last_sequence = last_sequence_;
  JobReport report;
  ASHLAR_TRY(flush_memtable(*jobs_, request, &report));
  const std::lock_guard lock(background_mutex_);
  unflushed_value_files_.erase(active_.get());
  return {};
}

Status Engine::start_log(const LogEnd& end) {
  LogOptions log_options;
  log_options.segment_bytes = plan_.segment_bytes;
  log_options.ring_bytes = plan_.ring_bytes;
  log_options.ballast_bytes = plan_.ballast_bytes;
  log_options.prewrite = options_.durability == Durability::kDisk;
  log_options.spare_segments = plan_.spare_segments(log_options.prewrite);
  LogStart start;
  // recover_log() refuses a log that ends earlier.
  ASHLAR_CHECK(end.position >= versions_.log_bounds().synced);
  start.position = end.position;
  start.next_sequence = last_sequence_ + 1;
  // [ARCHIVE-1] A crash may have kept what is finished from the archive.
  for (const uint64_t number : end.finished) {
    if (archive_) ASHLAR_TRY(archive_->add(versions_.path_of(FileType::kLog, number)));
  }
  for (const uint64_t number : end.leftovers) {
    ASHLAR_TRY(env_.remove(versions_.path_of(FileType::kLog, number)));
  }
  ASHLAR_TRY_ASSIGN(
      log_, LogWriter::create(
                env_, path_, log_options, start, [this] { return versions_.new_file_number(); },
                end.segments, &budget_));
  if (!options_.log_archive.empty()) {
    log_->set_archive([this](const std::string& segment) { return archive_->add(segment); });
  }
  archive_finished(end.segments);
  log_->set_listener([this](LogWriter::Need need) {
    if (need != LogWriter::Need::kFiles) {
      return schedule_log_write(need == LogWriter::Need::kRoom);
    }
    try {
      schedule_log_files();
    } catch (const std::bad_alloc&) {  // who comes to the end of the segment makes the next one
    }
  });
  return {};
}

// Hands over segments that nobody writes to again, though they are not in tables yet: a backup can
// be brought forward to where the log ended when the database was closed. In order, as a gap would
// be in the way of all behind it; what fails is tried again when the log is released.
void Engine::archive_finished(const std::vector<SegmentInfo>& segments) {
  if (!archive_) return;
  for (const SegmentInfo& info : segments) {
    const Status added = archive_->add(versions_.path_of(FileType::kLog, info.number));
    if (added.ok()) continue;
    return log(LogLevel::kWarning, "the archive lacks the end of the log: " + added.to_string());
  }
}

// Whoever loses a segment behind a clean end is told. Where this fails, nothing else is lost.
void Engine::note_end_of_log() {
  if (log_->durable() <= versions_.log_bounds().synced) return;
  VersionEdit edit;
  edit.log_synced = log_->durable();
  static_cast<void>(versions_.apply(std::move(edit), {}, jobs_->publish).ok());
}

Engine::~Engine() {
  close();
}

void Engine::close() {
  stopping_.store(true);
  executor_->stop();
  // Everything acknowledged for the disk is there; this is for what only has to survive the
  // process.
  try {
    if (log_ && !failed_.load() && log_->close().ok()) {
      note_end_of_log();
      if (archive_) {
        const auto left = list_segments(env_, path_);
        if (left.ok()) archive_finished(left->segments);
      }
    }
  } catch (const std::bad_alloc&) {  // the ring has it, for whoever opens the database next
  }
  source_pool_.free(nullptr);
  view_.store(nullptr, std::memory_order_seq_cst);
  view_owner_.reset();
  retired_.collect();
  old_views_.free();
}

}  // namespace ashlar
