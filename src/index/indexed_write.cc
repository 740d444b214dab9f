#include "index/indexed_write.h"

#include <optional>
#include <vector>

#include "ashlar/snapshot.h"
#include "base/byte_arena.h"
#include "base/epoch.h"
#include "base/hash.h"
#include "base/mutants.h"
#include "base/try.h"
#include "db/begun_commit.h"
#include "index/replaced_value.h"
#include "txn/read_set.h"

namespace ashlar {
namespace {

// [IDX-4] What was seen, and must still be so.
class SeenGate : public CommitGate {
 public:
  // `found`: null if there was nothing. The key's bytes must outlive the gate.
  void add(std::string_view key, const FoundEntry* found) {
    if (found == nullptr) {
      seen_.push_back({key, false, {}, 0});
    } else {
      seen_.push_back({key, true, bytes_.keep(found->value), found->expires_at_ms});
    }
  }
  // A large value, seen in a snapshot that is held until the commit is done: everybody else would
  // wait while it is read again.
  void add_large(std::string_view key, SequenceNumber since) { large_ = {key, since}; }

  Status pass(const LatestState& latest, Commit*) override {
    if (ASHLAR_MUTANT("seen-documents-not-compared")) return {};
    if (large_) {
      ASHLAR_TRY(check_unchanged(latest, large_->key, hash_key(large_->key), large_->since));
    }
    for (const Seen& seen : seen_) {
      FoundEntry found;
      found.wants_head = true;
      const Status status = latest.find(seen.key, &found);
      if (!status.ok() && !status.is(StatusCode::kNotFound)) return status;
      const bool same = status.ok() == seen.present &&
                        (!seen.present ||
                         (found.value == seen.value && found.expires_at_ms == seen.expires_at_ms));
      if (!same) return Status::conflict("another commit changed the document meanwhile");
    }
    return {};
  }

 private:
  struct Seen {
    std::string_view key;
    bool present;
    std::string_view value;
    uint64_t expires_at_ms;
  };
  struct Large {
    std::string_view key;
    SequenceNumber since;
  };
  ByteArena bytes_;
  std::vector<Seen> seen_;
  std::optional<Large> large_;
};

class IndexedWrite {
 public:
  IndexedWrite(Engine& engine, const IndexSet& set, std::string_view key)
      : engine_(engine), set_(set), key_(key) {}

  Status write(const StoredValue* after, std::optional<Durability> durability) {
    ASHLAR_TRY(look(after));
    BegunCommit begun(engine_, set_.rules());
    Commit& commit = *begun;
    ASHLAR_TRY(add_entries(&commit));
    if (after == nullptr) {
      commit.del(key_);
    } else {
      ASHLAR_TRY(engine_.add_set(key_, after->text, after->expires_at_ms, &commit));
    }
    return engine_.write_through(&gate_, &commit, durability);
  }

 private:
  // Reads what is stored, and tells what changes.
  Status look(const StoredValue* after) {
    const EpochGuard guard;
    FoundEntry found;
    found.wants_value = false;
    found.wants_head = true;
    Status status = engine_.find(key_, nullptr, &found);
    if (status.ok() && (found.is_large || is_chunked_head(found.value, found.expires_at_ms))) {
      snapshot_.emplace(engine_.take_snapshot());
      status = find_replaced(engine_, key_, *snapshot_, &found);
    }
    if (!status.ok() && !status.is(StatusCode::kNotFound)) return status;
    if (snapshot_) {
      gate_.add_large(key_, snapshot_->sequence());
    } else {
      gate_.add(key_, status.ok() ? &found : nullptr);
    }
    const StoredValue before{found.value, found.expires_at_ms};
    return set_.upkeep().collect(key_, status.ok() ? &before : nullptr, after, &changes_);
  }

  Status add_entries(Commit* commit) {
    for (const EntryChange& change : changes_.changes()) {
      if (change.exclusive) {
        ASHLAR_TRY_ASSIGN(const EntryTurn turn, judge(change));
        if (turn == EntryTurn::kPassOver) continue;
      }
      add_change(change, commit);
    }
    return add_traits(changes_, engine_, commit);
  }

  Result<EntryTurn> judge(const EntryChange& change) {
    const EpochGuard guard;
    FoundEntry found;
    const Status status = engine_.find(change.key, nullptr, &found);
    if (!status.ok() && !status.is(StatusCode::kNotFound)) return status;
    gate_.add(change.key, status.ok() ? &found : nullptr);
    return judge_exclusive(change, status.ok() ? &found.value : nullptr);
  }

  Engine& engine_;
  const IndexSet& set_;
  const std::string_view key_;
  std::optional<Snapshot> snapshot_;  // if the document is large
  SeenGate gate_;
  EntryChanges changes_;
};

}  // namespace

Status write_indexed(Engine& engine, const IndexSet& set, std::string_view key,
                     const StoredValue* after, std::optional<Durability> durability) {
  return IndexedWrite(engine, set, key).write(after, durability);
}

}  // namespace ashlar
