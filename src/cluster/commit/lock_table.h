// The slots of one shard that transactions across shards have locked.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/entry.h"
#include "base/mutex.h"
#include "cluster/commit/footprint.h"
#include "cluster/commit/lock_set.h"

namespace ashlar::cluster {

// Names a branch, a watch or a snapshot. The shard's leader draws it at random; 0 is none.
using Token = uint64_t;
// A request does not stand in line behind a branch that is older than this. Each time, the age
// doubles for that request, so that a series of slow branches cannot starve it [2PC-7].
inline constexpr uint64_t kOldBranchMs = 100;

// A shard is named by its first slot, which it keeps when it is split.
struct BranchName {
  int first_slot = 0;
  Token token = 0;
};

struct PreparedBranch {
  Token token = 0;
  BranchName home{};
  uint64_t bytes = 0;  // of its writes
};

// Commands of one shard take no lock. They check their slots, in kShared mode if they only read.
//
// [LOCK-1] A write runs only while no branch holds one of its slots. A read runs only while none
//          holds one exclusively, and at a snapshot that has the writes of the last one that did.
// [LOCK-2] No command runs between a change of leader and the loading of the prepare records.
//
// Threads: any.
class LockTable {
 public:
  enum class Phase : unsigned char {
    kOpen,        // its transaction may wait for other locks
    kCommitting,  // its transaction waits for no lock any more
    kEnding,      // the open batch ends it, so that batch's commands may follow it
  };
  enum class Verdict : unsigned char { kFree, kLocked, kOldSnapshot };
  enum class Obstacle : unsigned char { kNone, kPassing, kLasting };
  // A command's place in line. Later branches wait for it, until it is destroyed.
  struct Turn {
    LockSet locks;
    uint64_t arrival = 0;
    std::atomic<uint64_t> free_since_ns{0};  // 0 while its slots are locked
    Token blocker = 0;                       // an old branch, until whose end later ones may pass
    uint64_t old_branch_ms = kOldBranchMs;
  };

  // `turn_ended` must not wait.
  explicit LockTable(std::function<void()> turn_ended) : turn_ended_(std::move(turn_ended)) {}

  // --- Commands ---
  // True only if every check() at that snapshot would give kFree.
  bool is_unused(SequenceNumber snapshot) const {
    return obstacles_.load() == 0 && snapshot >= last_release_.load();
  }
  Verdict check(const LockSet& locks, SequenceNumber snapshot, bool is_in_batch) const;
  // After kLocked. `turn` is the command's earlier one, or null.
  std::shared_ptr<Turn> line_up(const LockSet& locks, std::shared_ptr<Turn> turn);
  // For the holder of the commit turn: whether a branch holds one of them, or may do so.
  bool is_locked(const LockSet& locks) const;
  // The same, but a lock of the whole shard does not count.
  bool is_named(const LockSet& locks) const;
  bool holds(Token branch) const;
  bool has_committing() const;
  // Nullopt while a branch holds locks. Two results are equal only if none did between the calls.
  std::optional<uint64_t> idle_period() const {
    const Locked lock(mutex_);
    return obstacles_ == 0 ? std::optional(obstacle_changes_) : std::nullopt;
  }

  // --- Cuts ---

  // At least the branches that have prepared writes. Nullopt until those are loaded.
  std::optional<std::vector<PreparedBranch>> prepared() const;

  // --- The participant ---
  uint64_t next_arrival() { return ++arrivals_; }
  // What keeps `branch`, or a new one if that is 0, from these locks.
  Obstacle find_obstacle(Token branch, const LockSet& locks,
                         const std::optional<Footprint>& footprint, uint64_t arrival,
                         uint64_t now_ns) const;
  // Another branch that has kept these locks for `age_ms`; 0 if there is none.
  Token find_old_branch(Token branch, const LockSet& locks, uint64_t age_ms, uint64_t now_ns) const;
  void hold(Token branch, const LockSet& locks, Phase phase, uint64_t now_ns);
  void set_phase(Token branch, Phase phase);
  void set_footprint(Token branch, Footprint footprint);
  void note_prepared(const PreparedBranch& branch);
  // `written` is the commit with its writes, or 0.
  void release(Token branch, SequenceNumber written);
  // Marks the turns whose slots are free.
  void call_turns(uint64_t now_ns);
  // Drops all locks, and refuses all commands until open() is given the returned number.
  uint64_t suspend();
  uint64_t suspensions() const { return suspensions_; }
  void open(uint64_t suspension, SequenceNumber sequence);

 private:
  static constexpr std::size_t kStripes = 256;
  struct Holder {
    LockSet locks;
    Phase phase = Phase::kOpen;
    uint64_t since_ns = 0;
    PreparedBranch prepared;
    std::optional<Footprint> footprint;
  };

  Token old_branch(Token branch, const LockSet& locks, uint64_t age_ms, uint64_t now_ns) const
      ASHLAR_REQUIRES(mutex_);
  bool blocks(const LockSet& locks, bool is_in_batch) const ASHLAR_REQUIRES(mutex_);
  void count_obstacles() ASHLAR_REQUIRES(mutex_) {
    obstacles_ = holders_.size() + (is_open_ ? 0 : 1);
    ++obstacle_changes_;
  }

  const std::function<void()> turn_ended_;
  std::atomic<std::size_t> obstacles_{1};
  std::atomic<SequenceNumber> last_release_{0};
  std::atomic<uint64_t> arrivals_{0};
  std::atomic<uint64_t> suspensions_{0};

  mutable Mutex mutex_;
  bool is_open_ ASHLAR_GUARDED_BY(mutex_) = false;
  uint64_t obstacle_changes_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::map<Token, Holder> holders_ ASHLAR_GUARDED_BY(mutex_);
  // Each with the pointer that its command holds, which expires when the turn ends.
  std::vector<std::pair<std::shared_ptr<Turn>, std::weak_ptr<Turn>>> turns_
      ASHLAR_GUARDED_BY(mutex_);
  std::array<SequenceNumber, kStripes> releases_ ASHLAR_GUARDED_BY(mutex_){};  // by id
};

}  // namespace ashlar::cluster
