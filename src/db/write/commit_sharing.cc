// The active memtable and the visible sequence, between the process that commits and its readers.
#include <algorithm>
#include <utility>

#include "base/immediate.h"
#include "base/mutants.h"
#include "base/try.h"
#include "db/write/commit_pipeline.h"

namespace ashlar {

void CommitPipeline::share_sequence(HugeBuffer page) {
  const Locked lock(mutex_);
  views_.share(std::move(page));
}

// A copy needs no flush, and so also works on a full disk.
Status CommitPipeline::share_memtable() {
  if (views_.active_memtable()->is_shared()) return {};
  const Locked lock(mutex_);
  if (active_->is_shared()) return {};
  DeadMarker hidden;
  hidden.take(views_.pointer(), &unmarked_);
  hidden.mark();
  ASHLAR_TRY_ASSIGN(std::shared_ptr<Memtable> copy, active_->copy_to_shared_memory());
  views_.publish_memtable(copy, false);
  huge_values_.note_copied(active_.get(), copy.get());
  active_ = std::move(copy);
  active_->show_buckets_to(&active_buckets_);
  return {};
}

void CommitPipeline::begin_following(std::shared_ptr<const Version> version,
                                     std::vector<std::shared_ptr<Memtable>> memtables) {
  for (const auto& memtable : memtables) memtable->follow_writer();
  const Locked lock(mutex_);
  active_ = memtables.front();
  memtables.erase(memtables.begin());
  views_.publish_first(std::move(version), active_, std::move(memtables));
}

void CommitPipeline::follow(SequenceNumber visible) {
  const Locked lock(mutex_);
  Memtable& active = *active_;
  active.follow_writer();
  const std::size_t end = active.complete_end();
  // [EMPTY-2]
  if (empty_stretches_.has_any() && !ASHLAR_MUTANT("guest-keeps-empty-stretches")) {
    EntryView entry;
    for (RecordNumber at = active.first_record_from(followed_end_, end);
         at != 0 && empty_stretches_.has_any(); at = active.record_behind(at, end)) {
      active.read_entry_at(at, &entry);
      if (entry.kind == EntryKind::kSet) empty_stretches_.note_set(entry.key);
    }
  }
  followed_end_ = end;
  last_sequence_ = std::max({last_sequence_, visible, active.largest_sequence()});
  views_.make_visible(visible);
  if (!active.has_runs_to_merge() || immediate::is_active()) return;
  const Unlocked unlocked(mutex_);
  active.sort_ahead();
}

}  // namespace ashlar
