// The life of the active memtable: WAL replay fills the first, and a new one replaces it when it is
// full or when ending it early pays.
#include <algorithm>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "base/try.h"
#include "compaction/metadata_limits.h"
#include "db/write/commit_pipeline.h"
#include "db/write/commit_size.h"

namespace ashlar {

Status CommitPipeline::replace_full(const Commit& commit) {
  const std::size_t bytes = commit.bytes().size();
  const std::size_t count = commit.count();
  wait_for_distribution();
  while (!active_->fits(bytes, count)) {
    if (views_.immutable_count() < kMaximumImmutableMemtables) {
      ASHLAR_TRY(replace_active(log_->end(), bytes, count, true));
      hooks_.schedule_flush();
      continue;
    }
    const Status waited = wait_for_flush();
    ASHLAR_TRY(health_.writable());
    // [ENG-5]
    const std::size_t most = kMaximumImmutableMemtables + (commit.deletes_ranges() ? 1 : 0);
    const bool may_use_reserve =
        waited.is(StatusCode::kNoSpace) && commit.frees_space() && views_.immutable_count() <= most;
    if (!may_use_reserve) ASHLAR_TRY(waited);
    if (may_use_reserve && !active_->fits(bytes, count)) {
      ASHLAR_TRY(replace_active(log_->end(), bytes, count, true));
    }
  }
  return {};
}

// The throttle delays a write by 5 ms at most, which does not hold back a writer of long keys.
// Gives up the commit lock while it waits.
void CommitPipeline::wait_for_distribution() {
  while (has_too_many_runs(*views_.current()->version, plan_.runs_before_distribution,
                           memory_budget_)) {
    const Unlocked unlocked(mutex_);
    if (!hooks_.wait_for_job()) return;
  }
}

// Unless another flush runs, or flushes leave runs: of these fewer and larger ones are better.
Status CommitPipeline::end_in_order(std::size_t bytes, std::size_t count) {
  if (!flushes_settle_.load(std::memory_order_relaxed) || views_.immutable_count() > 0) {
    return {};
  }
  return end_early(log_->end(), bytes, count);
}

// Unless writers would be slowed down for it, or flushes have to write the values all the same. One
// of a single segment is nearly full anyway, and has no values stay in the log unless it ends here.
Status CommitPipeline::end_with_segment(std::size_t bytes, std::size_t count) {
  const std::size_t waiting = views_.immutable_count();
  const bool pays =
      wants_single_segment(plan_.memtable_bytes) ||
      (flushes_share_.load(std::memory_order_relaxed) && waiting + 1 < kMaximumImmutableMemtables);
  if (!pays || waiting >= kMaximumImmutableMemtables) return {};
  const std::optional<uint64_t> start = log_->begin_segment_for(bytes);
  return start ? end_early(*start, bytes, count) : Status();
}

// Nothing has to be done here, so that a lack of memory is no error.
Status CommitPipeline::end_early(uint64_t log_position, std::size_t bytes, std::size_t count) {
  const Status replaced = replace_active(log_position, bytes, count, true);
  if (replaced.is(StatusCode::kOutOfMemory)) return {};
  ASHLAR_TRY(replaced);
  hooks_.schedule_flush();
  return {};
}

// Many small commits that waited for the disk, or huge values: their log, or the values' files, are
// much larger than their memtable, and all of them would be kept until that is full, the log read
// by a recovery and the files overwritten long since.
Status CommitPipeline::end_for_its_files() {
  if (active_->empty() || views_.immutable_count() > 0) return {};
  ASHLAR_TRY(replace_active(log_->end(), 0, 0, true));
  hooks_.schedule_flush();
  return {};
}

void CommitPipeline::note_flush(bool settled, bool shared_segments) {
  flushes_settle_.store(settled, std::memory_order_relaxed);
  flushes_share_.store(shared_segments, std::memory_order_relaxed);
}

// Only where pacing could not keep writers slow enough, or flushing fails. Gives up the commit
// lock meanwhile.
Status CommitPipeline::wait_for_flush() {
  const uint64_t begun = memtables_begun_.load();
  // The first writer who wakes takes the place that a flush has left, for all of them.
  const auto has_room = [&] {
    return views_.immutable_count() < kMaximumImmutableMemtables ||
           memtables_begun_.load() != begun;
  };
  Status waited;
  {
    const Unlocked unlocked(mutex_);
    const uint64_t start = context_.env.monotonic_ns();
    waited = hooks_.wait_for_flush([&] { return has_room() || context_.stopping.load(); });
    throttle_.add_wait_us((context_.env.monotonic_ns() - start) / 1000);
  }
  return has_room() ? Status() : waited;
}

Status CommitPipeline::replace_active(uint64_t log_position, std::size_t bytes, std::size_t count,
                                      bool keep_old) {
  DeadMarker hidden;
  hidden.take(views_.pointer(), &unmarked_);
  hidden.mark();
  const std::size_t least = (bytes + count * kMemtableBytesPerRecord) * 5 / 4 + (64 << 10);
  ASHLAR_TRY_ASSIGN(std::shared_ptr<Memtable> fresh,
                    memtables_.take(least, log_position, count > 0 ? active_.get() : nullptr));
  memtables_begun_.fetch_add(1);
  views_.publish_memtable(fresh, keep_old);
  active_ = std::move(fresh);
  huge_value_bytes_ = 0;
  active_->show_buckets_to(&active_buckets_);
  return {};
}

Result<SequenceNumber> CommitPipeline::seal_memtable() {
  const Locked lock(mutex_);
  const SequenceNumber newest_sequence = last_sequence_;
  const std::shared_ptr<const Memtable> last = active_;
  while (active_ == last && !last->empty()) {
    if (views_.immutable_count() < kMaximumImmutableMemtables) {
      ASHLAR_TRY(replace_active(log_->end(), 0, 0, true));
      break;
    }
    ASHLAR_TRY(wait_for_flush());
    ASHLAR_TRY(health_.writable());
  }
  return newest_sequence;
}

bool CommitPipeline::rotate_memtable(uint64_t least_entries) {
  const Locked lock(mutex_);
  // What a log that failed never made visible can't be flushed.
  if (health_.has_failed()) return false;
  const bool deletes_ranges = !active_->range_tombstones().empty();
  if (active_->entry_count() < least_entries && !deletes_ranges) return false;
  // Writers may be slowed, but must not have to stop for this.
  if (views_.immutable_count() + 1 >= kMaximumImmutableMemtables) return false;
  const Status replaced = replace_active(log_->end(), 0, 0, true);
  if (!replaced.ok()) context_.log(LogLevel::kWarning, replaced.to_string());
  return replaced.ok();
}

// Those that wait for more to come: a single one may have deleted most of the database's bytes.
void CommitPipeline::mark_last_deletions() {
  DeadMarker hidden;
  {
    const Locked lock(mutex_);
    hidden.take(views_.pointer(), &unmarked_);
  }
  hidden.mark();
}

bool CommitPipeline::memtables_are_empty() const {
  return active_->empty() && views_.immutable_count() == 0;
}

bool CommitPipeline::is_all_in_tables() const {
  const Locked lock(mutex_);
  return memtables_are_empty();
}

Result<std::optional<VersionEdit>> CommitPipeline::restart_at_log_end(uint64_t old_end) {
  std::optional<VersionEdit> edit;
  const Locked lock(mutex_);
  const uint64_t start = log_->end();
  if (!memtables_are_empty() || start == old_end) return edit;
  ASHLAR_TRY(replace_active(start, 0, 0, false));
  edit.emplace();
  edit->last_sequence = last_sequence_;
  edit->log_start = start;
  return edit;
}

Status CommitPipeline::begin(const VersionSet& versions) {
  versions_ = &versions;
  ASHLAR_TRY_ASSIGN(std::shared_ptr<Memtable> first,
                    memtables_.take(0, versions.log_bounds().start, nullptr));
  views_.publish_first(versions.current(), first);
  const Locked lock(mutex_);
  last_sequence_ = versions.last_sequence();
  active_ = std::move(first);
  active_->show_buckets_to(&active_buckets_);
  return {};
}

bool CommitPipeline::try_replay(const LogFrame& frame) {
  const std::size_t bytes = frame.operations.size();
  const std::size_t count = count_trusted_operations(frame.operations);
  const Locked lock(mutex_);
  // With its index a memtable knows how many keys it has, and may have room for more.
  if (!active_->fits(bytes, count)) active_->end_appending();
  if (!active_->fits(bytes, count)) return false;
  append_replayed(frame);
  return true;
}

Status CommitPipeline::replay_in_new_memtable(const LogFrame& frame, bool keep_old) {
  const Locked lock(mutex_);
  ASHLAR_TRY(replace_active(frame.position, frame.operations.size(),
                            count_trusted_operations(frame.operations), keep_old));
  append_replayed(frame);
  return {};
}

void CommitPipeline::append_replayed(const LogFrame& frame) {
  std::string_view operations = frame.operations;
  while (!operations.empty()) {
    const char* const encoded = &operations.front();
    const Operation operation = decode_trusted_operation(encoded);
    const std::size_t bytes = trusted_operation_bytes(encoded);
    active_->append(frame.sequence, operations.substr(0, bytes), operation);
    if (operation.value_is_pointer) note_value_file(operation);
    if (operation.expires_at_ms != 0) context_.clock.note_deadline();
    operations.remove_prefix(bytes);
  }
  active_->end_commit();
  last_sequence_ = std::max(last_sequence_, frame.sequence);
}

Status CommitPipeline::drop_flushed_memtable(uint64_t log_position) {
  const Locked lock(mutex_);
  return replace_active(log_position, 0, 0, false);
}

SequenceNumber CommitPipeline::last_sequence() const {
  const Locked lock(mutex_);
  return last_sequence_;
}

void CommitPipeline::raise_last_sequence(SequenceNumber sequence) {
  const Locked lock(mutex_);
  last_sequence_ = std::max(last_sequence_, sequence);
}

}  // namespace ashlar
