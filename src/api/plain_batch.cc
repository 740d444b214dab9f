#include "api/plain_batch.h"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "base/job_keys.h"
#include "base/key_space.h"
#include "base/try.h"
#include "db/begun_commit.h"
#include "index/indexed_batch.h"
#include "txn/batch_replay.h"

namespace ashlar {
namespace {

// The commit looks at the keys until it is written: escaped ones are kept.
std::string_view stored_key(std::string_view key, std::deque<std::string>* kept) {
  return begins_with_escape(key) ? kept->emplace_back(StoredKey(key).view()) : key;
}

// Puts writes into a commit, after checking them.
class CommitFiller {
 public:
  CommitFiller(Engine& engine, Commit* commit) : engine_(engine), commit_(commit) {}

  Status set_until(std::string_view key, std::string_view value, uint64_t expires_at_ms) {
    return engine_.add_set(stored(key), value, expires_at_ms, commit_);
  }
  Status del(std::string_view key) {
    ASHLAR_TRY(check_key(key));
    commit_->del(stored(key));
    return {};
  }
  Status del_range(std::string_view from, std::string_view to) {
    ASHLAR_TRY(check_range(from, to));
    if (from == to && !to.empty()) return {};
    if (!to.empty() && to <= kSystemKeysBegin && !spares_job_keys(from, to)) {
      commit_->del_range(from, to);
      return {};
    }
    for (const StoredRange& part : engine_.deleted_parts(from, to)) {
      StoredRanges ranges = stored_ranges(part.from, part.to);
      if (ranges.has_below) del_stored_range(std::move(ranges.below));
      if (ranges.has_behind) del_stored_range(std::move(ranges.behind));
    }
    return {};
  }

 private:
  std::string_view stored(std::string_view key) { return stored_key(key, &kept_); }
  std::string_view keep(std::string bytes) { return kept_.emplace_back(std::move(bytes)); }
  void del_stored_range(StoredRange range) {
    if (!range.to.empty() && range.from >= range.to) return;
    const std::string_view from = keep(std::move(range.from));
    commit_->del_range(from, keep(std::move(range.to)));
  }

  Engine& engine_;
  Commit* const commit_;
  std::deque<std::string> kept_;
};

// The same with the entries of indexes.
class IndexedFiller {
 public:
  explicit IndexedFiller(IndexedBatch* batch) : batch_(batch) {}

  Status set_until(std::string_view key, std::string_view value, uint64_t expires_at_ms) {
    const StoredValue after{value, expires_at_ms};
    return batch_->add(stored_key(key, &kept_), &after);
  }
  Status del(std::string_view key) {
    ASHLAR_TRY(check_key(key));
    return batch_->add(stored_key(key, &kept_), nullptr);
  }
  Status del_range(std::string_view, std::string_view) {
    return Status::invalid_argument("a range among points");
  }

 private:
  IndexedBatch* const batch_;
  std::deque<std::string> kept_;
};

}  // namespace

bool PlainBatch::is_covered_by(const IndexSet& set) const {
  bool covered = false;
  batch_.for_each([&](Batch::Operation operation, std::string_view key, std::string_view end,
                      std::chrono::milliseconds) {
    if (covered) return;
    if (operation != Batch::Operation::kDeleteRange) {
      covered = set.covers(StoredKey(key));
      return;
    }
    const StoredRanges ranges = stored_ranges(key, end);
    covered = (ranges.has_below && set.covers_some_of(ranges.below.from, ranges.below.to)) ||
              (ranges.has_behind && set.covers_some_of(ranges.behind.from, ranges.behind.to));
  });
  return covered;
}

Status PlainBatch::write(Engine& engine, uint64_t rules,
                         std::optional<Durability> durability) const {
  BegunCommit begun(engine, rules);
  Commit& commit = *begun;
  CommitFiller filler(engine, &commit);
  ASHLAR_TRY(replay_batch(batch_, default_ttl_, engine, &filler));
  return engine.write(&commit, durability);
}

bool PlainBatch::has_distinct_points() const {
  bool points = true;
  bool ascending = true;
  std::vector<std::string_view> keys;
  keys.reserve(batch_.size());
  batch_.for_each([&](Batch::Operation operation, std::string_view key, std::string_view,
                      std::chrono::milliseconds) {
    points = points && operation != Batch::Operation::kDeleteRange;
    ascending = ascending && (keys.empty() || keys.back() < key);
    keys.push_back(key);
  });
  if (!points || ascending) return points;
  std::sort(keys.begin(), keys.end());
  return std::adjacent_find(keys.begin(), keys.end()) == keys.end();
}

Result<bool> PlainBatch::write_with_entries(Engine& engine, const IndexSet& set,
                                            std::optional<Durability> durability) const {
  if (!has_distinct_points()) return false;
  IndexedBatch batch(engine, set);
  IndexedFiller filler(&batch);
  ASHLAR_TRY(replay_batch(batch_, default_ttl_, engine, &filler));
  if (batch.changes_unique_entries()) return false;
  ASHLAR_TRY(batch.write(durability));
  return true;
}

}  // namespace ashlar
