#include "read/dead_marker.h"

#include <memory>
#include <new>
#include <span>
#include <utility>

#include "base/hash.h"
#include "version/key_search.h"

namespace ashlar {
namespace {

// Deletions of a large commit behind which what others have retired may be freed.
constexpr std::size_t kDeletionsUnderOneGuard = 256;

// Deletions whose keys are looked for side by side, under one EpochGuard.
class DeletionGroup {
 public:
  explicit DeletionGroup(const Version& version) : version_(version) {}

  bool is_full() const { return count_ == searches_.size(); }
  void add(std::string_view key, SequenceNumber sequence) {
    sequences_[count_] = sequence;
    searches_[count_++].begin(version_, key, hash_key(key));
  }
  // Leaves it empty.
  void mark() {
    const std::span searches(searches_.data(), std::exchange(count_, 0));
    for (KeySearch& search : searches) search.go_on(1);
    for (const KeySearch& search : searches) search.prefetch_to_mark();
    for (std::size_t i = 0; i < searches.size(); ++i) searches[i].mark_dead(sequences_[i]);
  }

 private:
  const Version& version_;
  std::array<KeySearch, UnmarkedCommits::kOperations> searches_;
  std::array<SequenceNumber, UnmarkedCommits::kOperations> sequences_;
  std::size_t count_ = 0;
};

static_assert(kDeletionsUnderOneGuard % UnmarkedCommits::kOperations == 0);

}  // namespace

void DeadMarker::take(const std::atomic<const ReadView*>& view, UnmarkedCommits* commits) noexcept {
  if (commits->count_ == 0) return;
  commits_ = *commits;
  commits->count_ = commits->operations_ = 0;
  try {
    guard_.emplace();
    view_ = view.load(std::memory_order_acquire);
  } catch (const std::bad_alloc&) {
  }
}

void DeadMarker::mark_and_leave() noexcept {
  try {
    mark_all();
  } catch (const std::bad_alloc&) {
  }
  guard_.reset();
}

void DeadMarker::mark_all() {
  std::shared_ptr<const ReadView> pin;
  if (commits_.operations_ >= kDeletionsUnderOneGuard) pin = view_->shared_from_this();
  const Memtable& memtable = *view_->active;
  DeletionGroup group(*view_->version);
  std::size_t deletions = 0;
  EntryView entry;
  for (const auto [begin, end] : std::span(commits_.extents_.data(), commits_.count_)) {
    for (RecordNumber at = memtable.first_record_from(begin, end); at != 0;
         at = memtable.record_behind(at, end)) {
      memtable.read_entry_at(at, &entry);
      if (entry.kind != EntryKind::kDelete) continue;
      group.add(entry.key, entry.sequence);
      if (group.is_full()) group.mark();
      if (++deletions % kDeletionsUnderOneGuard == 0) guard_.emplace();
    }
  }
  group.mark();
}

}  // namespace ashlar
