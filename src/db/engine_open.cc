// Connects the engine's parts, and opens and closes the folder.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <new>
#include <system_error>
#include <utility>

#include "base/best_effort.h"
#include "base/try.h"
#include "compaction/picker.h"
#include "db/engine.h"
#include "db/folder_swap.h"
#include "db/free_folder.h"
#include "db/log/ballast_plan.h"
#include "db/log/follow_request.h"
#include "db/recovery.h"
#include "env/posix/posix_env.h"
#include "env/shared_threads.h"
#include "version/file_names.h"

namespace ashlar {
namespace {

// Beside a live writer, files may vanish between being named and being opened; a few attempts
// always find a moment at which all are there.
constexpr int kReadOnlyAttempts = 20;
constexpr std::chrono::milliseconds kReadOnlyPause{5};
// [ENG-10] After this time a database starts its WAL and its background work.
constexpr std::chrono::seconds kMaximumDeferral{1};
// Closing waits for the loading of tables, which a brief visit does not need.
constexpr std::chrono::milliseconds kDeferredLoadingDelay{10};
// A longer WAL is worth an opening that may remove or flush it.
constexpr uint64_t kMaximumDeferredLogBytes = 512 << 10;

// Each start takes a thread and descriptors, so those that no call waits for run one at a time in a
// process. Nobody blocks on the turn, and it lapses if its holder's disk stalls.
class StartTurn {
 public:
  StartTurn() {
    Clock::time_point previous = taken_until.load();
    is_held_ = previous + kLapse <= end_ && taken_until.compare_exchange_strong(previous, end_);
  }
  ~StartTurn() {
    if (is_held_) taken_until.compare_exchange_strong(end_, {});
  }
  StartTurn(const StartTurn&) = delete;
  StartTurn& operator=(const StartTurn&) = delete;

  bool is_held() const { return is_held_; }
  // Spaces the retries of all databases. In a race, two get the same time.
  static std::chrono::milliseconds next_retry_delay() {
    const Clock::time_point now = Clock::now();
    const Clock::time_point retry = std::max(now, last_retry.load()) + kRetryInterval;
    last_retry = retry;
    return std::chrono::ceil<std::chrono::milliseconds>(retry - now);
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds kLapse{250};
  static constexpr std::chrono::milliseconds kRetryInterval{2};
  static inline std::atomic<Clock::time_point> taken_until{Clock::time_point()};
  static inline std::atomic<Clock::time_point> last_retry{Clock::time_point()};

  Clock::time_point end_ = Clock::now() + kLapse;
  bool is_held_ = false;
};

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

bool is_asked_for_history(const Engine& engine) {
  return !engine.has_history() && engine.relay() == nullptr && !engine.clock().follows() &&
         !engine.hosting().has_external_log &&
         engine.env().is_name_taken(join_path(engine.path(), kFollowRequestFileName));
}

// After a failure, the next write asks again.
void begin_history_if_asked(Engine& engine) {
  if (is_asked_for_history(engine)) static_cast<void>(engine.require_history().ok());
}

}  // namespace

Engine::Engine(const std::string& path, const Options& options, Env& env,
               const EngineHosting& hosting)
    : context_(path, options, env, hosting),
      pools_(context_),
      versions_(env, context_.path, &pools_.page_cache, &pools_.budget, &pools_.value_cache),
      health_(context_, [this] { scheduler_.wake(); }),
      tasks_(hosting.threads != nullptr ? hosting.threads->new_executor() : env.new_executor(),
             task_hooks()),
      views_([this] {
        if (!context_.stopping.load()) memory_.schedule_collection();
      }),
      snapshots_(env, views_, context_.clock, hosting.snapshots),
      reader_(env, views_, context_.clock,
              hosting.threads != nullptr ? &hosting.threads->reads : nullptr),
      memory_(context_, counters_, pools_, versions_, views_, tasks_, memory_hooks()),
      memtables_(context_, pools_, views_, memory_, tasks_),
      log_(context_, counters_, pools_, versions_),
      huge_values_(context_, counters_, health_, pools_, versions_, memory_, log_,
                   huge_value_hooks()),
      throttle_(context_, counters_, pools_.plan, versions_, views_),
      commits_({context_, counters_, health_, pools_, views_, reader_, memtables_, huge_values_,
                throttle_},
               commit_hooks()),
      jobs_({context_, counters_, health_, pools_, versions_, views_, snapshots_, memory_, log_,
             huge_values_, throttle_, commits_}),
      damage_(versions_, tasks_, [this] { scheduler_.schedule_merge(); }),
      scheduler_({context_, counters_, health_, tasks_, versions_, views_, memory_, log_, throttle_,
                  commits_, jobs_, damage_},
                 [this] {
                   triggers_.schedule_expiry_check();
                   static_cast<void>(log_.writer()->restore_ballast());  // for larger SSTables
                   if (log_maintenance_.can_shrink()) triggers_.schedule_idle_check();
                 }),
      log_maintenance_({context_, health_, tasks_, pools_.plan, versions_, views_, memory_,
                        memtables_, log_, throttle_, commits_},
                       [this] {
                         triggers_.schedule_idle_check();
                         reclaimer_.schedule_check();
                         // On the lane of flushes, so that none releases the WAL first.
                         best_effort([this] {
                           if (!is_asked_for_history(*this)) return;
                           tasks_.submit(Lane::kFlush, {},
                                         [this] { begin_history_if_asked(*this); });
                         });
                       }),
      reclaimer_({context_, counters_, health_, tasks_, pools_.plan, versions_, views_, memory_,
                  log_, commits_, jobs_, damage_, scheduler_, log_maintenance_}),
      space_search_({context_, counters_, health_, tasks_, memory_, log_, jobs_, scheduler_,
                     log_maintenance_, reclaimer_}),
      shedder_({context_, health_, tasks_, versions_, views_, log_, commits_, jobs_, scheduler_,
                log_maintenance_},
               [this] { triggers_.schedule_idle_check(); }),
      triggers_({context_, counters_, health_, tasks_, pools_, versions_, views_, memory_,
                 memtables_, commits_, jobs_, scheduler_, log_maintenance_, reclaimer_, shedder_}),
      scrub_(context_, counters_, tasks_, &pools_.budget, versions_, views_) {}

TaskRunner::Hooks Engine::task_hooks() {
  return {
      .out_of_memory = [this] { scheduler_.note_out_of_memory(); },
      .resume =
          [this] {
            scheduler_.schedule_flush();
            scheduler_.schedule_merge();
          },
  };
}

MemoryManager::Hooks Engine::memory_hooks() {
  return {
      .merge_is_scheduled = [this] { return scheduler_.merge_is_scheduled(); },
      .idle_merge_is_due = [this] { return jobs_.merges_runs_when_idle(); },
      .idle_check_is_scheduled = [this] { return triggers_.idle_check_is_scheduled(); },
      .load_failed = [this](const Status& status) { scheduler_.note_load_failure(status); },
      .images_loaded =
          [this] { tasks_.submit(Lane::kCompaction, {}, [this] { jobs_.mark_what_came_late(); }); },
  };
}

HugeValues::Hooks Engine::huge_value_hooks() {
  return {
      .find_space = [this](SpaceRequest* request) { return space_search_.advance(request); },
      .drop_unneeded_values = [this] { jobs_.drop_unneeded_values(); },
      .schedule_idle_check = [this] { triggers_.schedule_idle_check(); },
  };
}

CommitPipeline::Hooks Engine::commit_hooks() {
  return {
      .schedule_flush = [this] { scheduler_.schedule_flush(); },
      .wait_for_flush = [this](const auto& done) { return scheduler_.wait_for_flush(done); },
      .find_space = [this](SpaceRequest* request) { return space_search_.advance(request); },
      .admit_range_deletion = [this] { return admit_range_deletion(); },
      .wait_for_job = [this] { return wait_for_job().value_or(false); },
  };
}

Result<std::unique_ptr<Engine>> Engine::open(const std::string& path, const Options& options,
                                             Role role, const EngineHosting& hosting) {
  ASHLAR_TRY(check_options(options));
  if (path.find('\0') != std::string::npos) {  // the system would take what is before it
    return Status::invalid_argument("the path has a NUL byte");
  }
  Env& env = options.env != nullptr ? *options.env : *real_env();
  uint64_t log_limit = UINT64_MAX;
  for (int attempt = 1;; ++attempt) {
    std::unique_ptr<Engine> engine;
    Status opened;
    try {
      engine.reset(new Engine(path, options, env, hosting));
      opened = engine->open_folder(log_limit, role);
    } catch (const std::system_error& error) {  // the executor's begin here
      return Status::busy(path + ": can't start a thread: " + error.what());
    }
    if (opened.ok()) return engine;
    const bool may_have_changed = opened.is(StatusCode::kBusy) ||
                                  opened.is(StatusCode::kCorruption) ||
                                  opened.is(StatusCode::kNotFound);
    if (!options.read_only || !may_have_changed || attempt == kReadOnlyAttempts) return opened;
    // A writer's database has this file at any time.
    ASHLAR_TRY_ASSIGN(const bool exists, env.exists(join_path(path, kCurrentFileName)));
    if (!exists) return opened;
    if (engine->log_.replayed().end > 0) log_limit = engine->log_.replayed().end;
    engine.reset();
    env.sleep(kReadOnlyPause);
  }
}

Status Engine::open_folder(uint64_t log_limit, Role role) {
  if (role == Role::kFollower) context_.clock.follow();
  if (context_.options.memory_budget.value_or(0) > pools_.budget.total()) {
    context_.log(LogLevel::kWarning,
                 "memory_budget is taken as " + std::to_string(pools_.budget.total()) +
                     " bytes, three quarters of the memory that this process may use");
  }
  ASHLAR_TRY_ASSIGN(const bool exists, claim_folder());
  if (exists) {
    ASHLAR_TRY(recover(log_limit, role));
  } else {
    ASHLAR_TRY(clear_free_folder(context_.env, context_.path));
    ASHLAR_TRY(commits_.begin(versions_));
    ASHLAR_TRY(new_recovery().create_database());
  }
  views_.make_visible(commits_.last_sequence());
  clock_keeper_.open(log_.replayed().generation);
  if (role == Role::kLeader && !read_only()) ASHLAR_TRY(begin_epoch_at_opening());
  if (!read_only()) begin_history_if_asked(*this);
  counters_.bytes_at_opening = stored_bytes_of(*views_.current());
  memory_.update_cache_capacity();
  if (health_.is_deferred()) {
    tasks_.submit(Lane::kMaintenance, kDeferredLoadingDelay,
                  [this] { memory_.schedule_loading(); });
  } else if (!hosting().is_brief) {
    memory_.schedule_loading();
  }
  if (read_only()) return {};
  log_maintenance_.share_descriptors();
  if (!hosting().is_brief) scrub_.start();
  if (health_.is_deferred()) {
    limit_deferral(kMaximumDeferral);
  } else {
    start_background_work();
    space_search_.keep_room_for_opening();
  }
  return {};
}

Recovery Engine::new_recovery(uint64_t log_limit) {
  return {{context_, health_, tasks_, pools_, versions_, views_, memory_, memtables_, log_,
           huge_values_, commits_, jobs_, log_maintenance_},
          log_limit};
}

// As far as the folder shows. Only a clean closing removes the ring.
bool Engine::may_defer_writing(Role role) const {
  return !read_only() && role == Role::kLeader &&
         !context_.env.exists(join_path(context_.path, kLogRingName)).value_or(true) &&
         log_maintenance_.may_have_small_log() &&
         log_.statistics().segment_bytes <= kMaximumDeferredLogBytes;
}

Status Engine::recover(uint64_t log_limit, Role role) {
  const bool may_defer = may_defer_writing(role);
  ASHLAR_TRY(versions_.recover(!read_only(), may_defer));
  if (next_expiry_ms(*versions_.current()) != 0 || has_collection_format())
    context_.clock.note_deadline();
  ASHLAR_TRY(commits_.begin(versions_));
  Recovery recovery = new_recovery(log_limit);
  ASHLAR_TRY_ASSIGN(LogEnd end, recovery.recover_log());
  if (read_only()) return {};
  if (may_defer && Recovery::is_clean(end) && log_maintenance_.small_log_bytes() != 0) {
    views_.active_memtable()->end_appending();
    log_.allocate_files_ahead();
    health_.defer_writing([this, last = std::move(end)] { return start_deferred_writing(last); });
    return {};
  }
  if (may_defer) ASHLAR_TRY(versions_.start_writing());
  return recovery.resume_log(end);
}

Status Engine::keep_usual_log_sizes() {
  log_maintenance_.keep_usual_sizes();
  ASHLAR_TRY(health_.start_writing());
  if (!read_only() && log_.writer()->is_small()) log_.writer()->rest();
  return {};
}

void Engine::limit_deferral(std::chrono::milliseconds delay) {
  tasks_.submit(Lane::kLogFiles, delay, [this] {
    if (!health_.is_deferred() || health_.has_failed()) return;
    const StartTurn turn;
    if (!turn.is_held()) return limit_deferral(StartTurn::next_retry_delay());
    if (!health_.start_writing().ok()) return limit_deferral(kMaximumDeferral);
    log_maintenance_.close_files();
  });
}

// A full disk or a lack of descriptors allows another attempt, unless the WAL has begun.
Status Engine::start_deferred_writing(const LogEnd& end) {
  const std::lock_guard lock(start_mutex_);
  if (!health_.is_deferred() || health_.has_failed()) return health_.refuse_write();
  Status started;
  try {
    started = versions_.start_writing();
    if (started.ok()) started = new_recovery().resume_log(end);
    if (!started.ok() && log_.writer() != nullptr)
      started = Status::io_error(std::string(started.message()));
    if (started.ok()) clock_keeper_.follow_log();
    if (started.ok()) start_background_work();
  } catch (const std::bad_alloc&) {
    if (log_.writer() != nullptr) health_.fail_for_memory();
    throw;
  }
  if (!started.ok()) {
    health_.note_write_failure(started);
    return started;
  }
  health_.end_deferral();
  scheduler_.schedule_flush();  // and then merges; neither could be scheduled before
  return {};
}

// Creates and locks the folder as the options allow. Returns whether it has a database.
Result<bool> Engine::claim_folder() {
  ASHLAR_TRY_ASSIGN(const bool folder_exists, context_.env.exists(context_.path));
  const bool may_create = context_.options.create_if_missing && !context_.options.read_only;
  if (!folder_exists) {
    if (!may_create) return Status::not_found("no database in " + context_.path);
    ASHLAR_TRY(log_.check_new_archive());
    ASHLAR_TRY(context_.env.create_folder(context_.path));
    const std::string_view parent = parent_folder(context_.path);
    ASHLAR_TRY(context_.env.sync_folder(parent.empty() ? "." : std::string(parent)));
  }
  Result<bool> exists = find_database(context_.env, context_.path);
  // Without CURRENT, a replica may have been stopped while it replaced its files.
  if (!exists.value_or(false) && folder_exists && !context_.options.read_only &&
      context_.env.is_name_taken(join_path(context_.path, kIncomingFolderName))) {
    ASHLAR_TRY(finish_swap(context_.env, context_.path));
    exists = find_database(context_.env, context_.path);
  }
  // The lock is a file, which nobody wants in a folder of something else.
  const bool is_refused =
      exists.ok() ? !*exists && !may_create : exists.status().is(StatusCode::kInvalidArgument);
  if (!context_.options.read_only && !is_refused) {
    ASHLAR_TRY_ASSIGN(lock_, context_.env.lock(join_path(context_.path, kLockFileName)));
    commits_.watch_lock(lock_.get());
    exists = find_database(context_.env, context_.path);
  }
  ASHLAR_TRY(exists.status());
  if (!*exists && !may_create) return Status::not_found("no database in " + context_.path);
  if (!*exists) ASHLAR_TRY(log_.check_new_archive());
  return exists;
}

void Engine::start_background_work() {
  if (runs_background_work_.exchange(true)) return;
  scheduler_.schedule_flush();
  if (hosting().is_brief) return;
  scheduler_.schedule_merge();
  // Nobody may write any more, and the last closing cut tidying short.
  triggers_.schedule_idle_check();
  reclaimer_.start();
}

// Whoever loses a segment behind a clean end is told. Where this fails, nothing else is lost.
void Engine::note_end_of_log() {
  if (log_.writer()->durable() <= versions_.log_bounds().synced) return;
  VersionEdit edit;
  edit.log_synced = log_.writer()->durable();
  static_cast<void>(versions_.apply(std::move(edit), {}, memory_.publisher()).ok());
}

Engine::~Engine() {
  close();
}

Status Engine::shut_down() {
  if (runs_background_work_ && !hosting().is_brief && !context_.stopping.load())
    best_effort([this] { shedder_.shed_before_closing(); });
  if (context_.stopping.exchange(true)) return {};
  reclaimer_.wake();
  tasks_.stop();
  LogWriter* const writer = log_.writer();
  clock_keeper_.close();
  if (writer == nullptr) {
    log_.remove_unused_files();
    return {};
  }
  if (health_.has_failed()) return health_.refuse_write();
  ASHLAR_TRY(writer->check_open_segments());
  ASHLAR_TRY(close_log());
  ASHLAR_TRY(writer->check_segments_from(versions_.log_bounds().start));
  return versions_.check_files_exist();
}

// Syncs the commits that only had to survive the process. A failure after that loses nothing.
Status Engine::close_log() {
  LogWriter& writer = *log_.writer();
  const Status closed = writer.close();
  if (!closed.ok()) return writer.durable() < writer.end() ? closed : Status();
  note_end_of_log();
  const uint64_t ballast = log_maintenance_.ballast_plan().file_bytes(writer.room_bytes());
  writer.leave_ballast(log_maintenance_.plans_ballast() ? ballast : 0);
  log_.archive_rest();
  return {};
}

void Engine::close() {
  try {
    const bool was_reported = health_.has_failed();
    const Status closed = shut_down();
    if (!closed.ok() && !was_reported && counters_.commits.load() > 0) {
      context_.log(LogLevel::kError, "commits may be lost: " + closed.to_string());
      context_.tell({.kind = Event::Kind::kBecameReadOnly, .message = closed.message()});
    }
  } catch (const std::bad_alloc&) {  // the ring has it, for whoever opens the database next
  }
  views_.close();
}

}  // namespace ashlar
