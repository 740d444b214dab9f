#include "db/engine.h"

#include <string>
#include <utility>

#include "base/immediate.h"
#include "base/job_keys.h"
#include "base/try.h"
#include "base/ttl.h"
#include "compaction/metadata_limits.h"
#include "db/begun_commit.h"
#include "db/write/range_deletion_limit.h"
#include "env/file_copy.h"
#include "env/new_folder.h"
#include "read/entry_estimate.h"

namespace ashlar {
namespace {

// Every how many writes of a thread one is timed.
constexpr unsigned kLatencySampling = 32;

bool sample_this_call() {
  thread_local unsigned calls = 0;
  return calls++ % kLatencySampling == 0;
}

}  // namespace

Status Engine::find(std::string_view key, const Snapshot* snapshot, FoundEntry* found,
                    uint64_t now_ms) const {
  if (snapshot != nullptr) ASHLAR_TRY(views_.check_age(snapshot->sequence()));
  const ReadPoint point = views_.read_point(snapshot);
  return reader_.find_in(*point.view, key, point.visible, found, now_ms);
}

std::unique_ptr<UserCursor> Engine::new_cursor(const CursorBoundsView& bounds,
                                               const Snapshot* snapshot, uint64_t now_ms) const {
  counters_.ranges.add(1);
  const EpochGuard guard;
  const ReadPoint point = views_.read_point(snapshot);
  return std::make_unique<UserCursor>(
      *point.view, point.visible, now_ms != 0 ? now_ms : context_.clock.now_ms_at(point.visible),
      bounds, &views_.source_pool(), triggers_.scan_listener(), &commits_.empty_stretches(),
      &context_.clock, has_collection_format(),
      snapshot != nullptr ? views_.check_age(point.visible) : Status());
}

bool Engine::may_have_job_records() const {
  const auto records =
      new_cursor({.from = kJobKeyPrefix, .to = kJobKeysEnd, .keys_only = true}, nullptr);
  return records->valid() || !records->status().ok();
}

std::vector<StoredRange> Engine::deleted_parts(std::string_view from, std::string_view to) const {
  if (spares_job_keys(from, to) && may_have_job_records()) return without_job_keys(from, to);
  return {{std::string(from), std::string(to)}};
}

Result<uint64_t> Engine::estimate_entries(std::string_view from, std::string_view to) const {
  std::shared_ptr<const ReadView> view;
  {
    const EpochGuard guard;
    view = views_.read_point(nullptr).view->shared_from_this();
  }
  return estimate_entries_in(*view, from, to);
}

Status Engine::refuse_snapshot() const {
  return Status::invalid_argument("the snapshot is not one of " + context_.path);
}

Status Engine::set(std::string_view key, std::string_view value, const WriteOptions& options,
                   uint64_t rules) {
  const bool timed = sample_this_call();
  const uint64_t start = timed ? context_.env.monotonic_ns() : 0;
  ASHLAR_TRY(check_stored_key(key));
  ASHLAR_TRY(check_value(value));
  ASHLAR_TRY_ASSIGN(const uint64_t expires_at_ms, expiry_of(options.ttl));
  BegunCommit begun(*this, rules);
  Commit& commit = *begun;
  ASHLAR_TRY(add_set(key, value, expires_at_ms, &commit));
  ASHLAR_TRY(write(&commit, options.durability));
  if (timed) counters_.set_latency.add(context_.env.monotonic_ns() - start);
  return {};
}

Result<uint64_t> Engine::expiry_of(std::chrono::milliseconds ttl) const {
  if (ttl.count() == 0) return uint64_t{0};
  if (clock_keeper_.must_rewind()) {
    ASHLAR_TRY(immediate::check_wait());
    clock_keeper_.rewind_if_ahead();
  }
  const uint64_t now_ms = context_.clock.now_ms();
  ASHLAR_TRY(check_ttl(ttl, now_ms));
  return now_ms + static_cast<uint64_t>(ttl.count());
}

Result<bool> Engine::wait_for_job() {
  const auto jobs_done = [this] { return counters_.flushes.load() + counters_.merges.load(); };
  const uint64_t before = jobs_done();
  const uint64_t start = context_.env.monotonic_ns();
  scheduler_.schedule_flush();
  scheduler_.schedule_merge();
  ASHLAR_TRY(scheduler_.wait_for_merges(1));
  throttle_.add_wait_us((context_.env.monotonic_ns() - start) / 1000);
  return jobs_done() != before;
}

Status Engine::admit_range_deletion() {
  const std::size_t budget = pools_.budget.total();
  while (pools_.budget.used(MemoryUse::kMetadata) > range_tombstone_limit(budget)) {
    const SequenceNumber oldest = snapshots_.registry().oldest(context_.env.monotonic_ns());
    ASHLAR_TRY_ASSIGN(const bool waits,
                      range_deletion_must_wait(*views_.current(), oldest, budget));
    if (!waits) break;
    ASHLAR_TRY_ASSIGN(const bool progressed, wait_for_job());
    if (!progressed) break;
  }
  return {};
}

bool Engine::shrinks_data(const Commit& commit) const {
  return ashlar::shrinks_data(commit, LatestState(views_, reader_, views_.visible()));
}

void Engine::release_space() {
  if (health_.writable().ok()) space_search_.release_all();
}

Status Engine::require_format(uint64_t version) {
  if (version <= format_version()) return {};
  return version <= kNewestFormat ? write_format(version) : unknown_format(version);
}

bool Engine::may_raise_format(uint64_t version) const {
  if (relay() != nullptr) return false;
  return !has_history() || version <= std::max(kCommonFormat, creator_format());
}

Status Engine::write_format(uint64_t version) {
  ASHLAR_TRY(health_.writable());
  VersionEdit edit;
  edit.has_collection_format = version == kCollectionFormat;
  if (version > kBaselineFormat) edit.raised_format = version;
  Status written =
      scheduler_.run_with_ballast([&] { return versions_.apply(edit, {}, memory_.publisher()); });
  if (written.is(StatusCode::kNoSpace)) health_.note_write_failure(written);
  ASHLAR_TRY(written);
  const bool is_upgrade = version > creator_format();
  context_.log(is_upgrade ? LogLevel::kWarning : LogLevel::kInfo,
               context_.path + ": the format version was raised to " + std::to_string(version) +
                   "; releases without that version no longer open the database");
  return {};
}

Status Engine::flush_and_merge_everything(const std::atomic<bool>* abandoned) {
  ASHLAR_TRY(scheduler_.flush());
  damage_.look_at_damage_again();
  return scheduler_.merge_everything(abandoned);
}

Status Engine::compact(const std::atomic<bool>* abandoned) {
  Status merged = flush_and_merge_everything(abandoned);
  if (merged.is(StatusCode::kNoSpace)) {
    // Purges need far less space. Beside writers they would always find more to do.
    const auto is_abandoned = [abandoned] { return abandoned != nullptr && abandoned->load(); };
    const std::size_t most = 4 * versions_.current()->table_count();
    std::size_t purges = 0;
    while (purges < most && reclaimer_.wait_for_space(is_abandoned)) ++purges;
    merged = flush_and_merge_everything(abandoned);
  }
  ASHLAR_TRY(merged);
  ASHLAR_TRY(health_.writable());
  if (context_.options.compression != Compression::kNone &&
      !versions_.current()->value_files.empty()) {
    scheduler_.schedule_settling(true);  // large values, a partition at a time
    ASHLAR_TRY(
        scheduler_.wait_for_merges(2 * versions_.current()->partitions.size() + 1, abandoned));
  }
  jobs_.drop_unneeded_values();
  log_maintenance_.drop_unused_segments();
  ASHLAR_TRY(health_.writable());  // a log that failed ends the wait too
  return damage_.damage_left();
}

Status Engine::wait_for_background() {
  ASHLAR_TRY(health_.writable());
  if (views_.immutable_count() > 0 || jobs_.merges_runs_when_idle()) commits_.rotate_memtable(1);
  scheduler_.schedule_flush();
  ASHLAR_TRY(scheduler_.wait_for_merges());
  scheduler_.schedule_settling(true);
  ASHLAR_TRY(scheduler_.wait_for_merges());
  triggers_.forget_merges();  // whoever waited wanted them
  log_maintenance_.drop_unused_segments();
  return damage_.damage_left();
}

// Every commit is in the log, behind what was replayed, until a manifest has it in tables [RO-2].
bool Engine::is_outdated() const {
  if (!context_.options.read_only) return false;
  const Result<bool> same_files = versions_.is_on_disk();
  if (!same_files.ok() || !*same_files) return true;
  const auto replayed =
      replay_log(context_.env, context_.path, log_.replayed().end,
                 [](const LogFrame&) { return Status::aborted("one commit is enough"); },
                 {.tail = ReplayOptions::Tail::kIgnored});
  // Another database that was put into its place may be as long.
  return !replayed.ok() || replayed->segments.back().generation != log_.replayed().generation;
}

Status Engine::checkpoint(const std::string& destination, CheckpointLog log) const {
  Env& env = context_.env.env_for_copies();
  ASHLAR_TRY_ASSIGN(
      const auto folder,
      NewFolder::create(env, destination, {.privacy = Privacy::of(context_.env, context_.path)}));
  const auto place = [&](const CheckpointFile& file) {
    const std::string to = join_path(folder->path(), file.name);
    const bool is_linked = &env == &context_.env && env.link(file.source, to).ok();
    return is_linked ? Status() : copy_file(env, file.open, to).status();
  };
  CheckpointInfo info;
  ASHLAR_TRY(write_checkpoint(folder->path(), place, &info, log));
  clock_keeper_.record_in_copy(folder->path(), info.copy_generation, info.last_sequence);
  return folder->publish();
}

Status Engine::write_checkpoint(const std::string& folder, const PlaceCheckpointFile& place,
                                CheckpointInfo* info, CheckpointLog log) const {
  ASHLAR_TRY(check_process());
  ASHLAR_TRY(health_.start_writing());
  const auto log_end = [this] { return read_only() ? log_.replayed().end : commits_.log_end(); };
  return copy_database({context_, pools_.plan, versions_, log_, log_end}, folder, place, info, log);
}

}  // namespace ashlar
