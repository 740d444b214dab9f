#include "cluster/commit/lock_table.h"

#include <algorithm>
#include <utility>

#include "base/mutants.h"
#include "cluster/model/slots.h"

namespace ashlar::cluster {
namespace {

// A command that has not used its turn by then no longer holds up branches.
constexpr uint64_t kTurnLifetimeNs = 100'000'000;
bool holds_up_command(const LockSet& branch, const LockSet& command) {
  const bool conflicts = branch.mode == LockMode::kExclusive ||
                         (branch.mode == LockMode::kShared && command.mode == LockMode::kExclusive);
  return conflicts && branch.overlaps(command);
}

}  // namespace

bool LockTable::blocks(const LockSet& locks, bool is_in_batch) const {
  return !is_open_ || std::ranges::any_of(holders_, [&](const auto& holder) {
    return !(is_in_batch && holder.second.phase == Phase::kEnding) &&
           holds_up_command(holder.second.locks, locks);
  });
}

// [LOCK-1]
LockTable::Verdict LockTable::check(const LockSet& locks, SequenceNumber snapshot,
                                    bool is_in_batch) const {
  const Locked lock(mutex_);
  const bool passes = locks.mode == LockMode::kShared && ASHLAR_MUTANT("read-passes-lock");
  if (!passes && blocks(locks, is_in_batch)) return Verdict::kLocked;
  if (ASHLAR_MUTANT("read-keeps-old-snapshot")) return Verdict::kFree;
  bool is_old = locks.covers_shard && snapshot < last_release_;
  for (const LockId id : locks.ids) is_old = is_old || snapshot < releases_[id % kStripes];
  return is_old ? Verdict::kOldSnapshot : Verdict::kFree;
}

std::shared_ptr<LockTable::Turn> LockTable::line_up(const LockSet& locks,
                                                    std::shared_ptr<Turn> turn) {
  const Locked lock(mutex_);
  if (std::ranges::none_of(turns_, [&](const auto& each) { return each.first == turn; })) {
    const auto kept = std::make_shared<Turn>();
    kept->arrival = next_arrival();
    // The earlier turn ends after the lock is released.
    std::shared_ptr<Turn> given(kept.get(), [kept, ended = turn_ended_](Turn*) { ended(); });
    turns_.emplace_back(kept, given);
    given->locks = locks;
    given->free_since_ns = blocks(locks, false) ? 0 : 1;
    return given;
  }
  turn->locks = locks;
  turn->free_since_ns = blocks(locks, false) ? 0 : 1;
  return turn;
}

bool LockTable::is_locked(const LockSet& locks) const {
  const Locked lock(mutex_);
  return blocks(locks, true);
}

bool LockTable::is_named(const LockSet& locks) const {
  const Locked lock(mutex_);
  return !is_open_ || std::ranges::any_of(holders_, [&](const auto& holder) {
    return holder.second.locks.shares_id(locks);
  });
}

bool LockTable::holds(Token branch) const {
  const Locked lock(mutex_);
  return is_open_ && holders_.contains(branch);
}

bool LockTable::has_committing() const {
  const Locked lock(mutex_);
  return !is_open_ || std::ranges::any_of(holders_, [](const auto& holder) {
    return holder.second.phase != Phase::kOpen && holder.second.locks.mode == LockMode::kExclusive;
  });
}

LockTable::Obstacle LockTable::find_obstacle(Token branch, const LockSet& locks,
                                             const std::optional<Footprint>& footprint,
                                             uint64_t arrival, uint64_t now_ns) const {
  const Locked lock(mutex_);
  Obstacle found = Obstacle::kNone;
  for (const auto& [token, holder] : holders_) {
    const bool conflicts =
        locks.mode == LockMode::kExclusive || holder.locks.mode == LockMode::kExclusive;
    if (token == branch || !conflicts || !holder.locks.overlaps(locks)) continue;
    if (footprint && holder.footprint && !holder.locks.shares_id(locks) &&
        !footprint->conflicts_with(*holder.footprint))
      continue;  // [LOCK-4]
    if (holder.phase == Phase::kOpen) return Obstacle::kLasting;
    found = Obstacle::kPassing;
  }
  for (const auto& [turn, given] : turns_) {
    if (given.expired() || !holds_up_command(locks, turn->locks)) continue;
    if (const uint64_t free_ns = turn->free_since_ns; free_ns != 0) {
      if (now_ns < free_ns + kTurnLifetimeNs) found = Obstacle::kPassing;
    } else if (branch == 0 && turn->arrival < arrival && turn->blocker == 0) {
      return Obstacle::kLasting;
    }
  }
  return found;
}

Token LockTable::old_branch(Token branch, const LockSet& locks, uint64_t age_ms,
                            uint64_t now_ns) const {
  for (const auto& [token, holder] : holders_) {
    const bool conflicts =
        locks.mode == LockMode::kExclusive || holder.locks.mode == LockMode::kExclusive;
    if (token != branch && conflicts && (now_ns - holder.since_ns) / 1'000'000 >= age_ms &&
        holder.locks.overlaps(locks))
      return token;
  }
  return 0;
}

Token LockTable::find_old_branch(Token branch, const LockSet& locks, uint64_t age_ms,
                                 uint64_t now_ns) const {
  const Locked lock(mutex_);
  return old_branch(branch, locks, age_ms, now_ns);
}

void LockTable::hold(Token branch, const LockSet& locks, Phase phase, uint64_t now_ns) {
  const Locked lock(mutex_);
  Holder& holder = holders_[branch];
  holder.locks = locks;
  holder.phase = phase;
  if (holder.since_ns == 0) holder.since_ns = now_ns;
  count_obstacles();
}

void LockTable::set_phase(Token branch, Phase phase) {
  const Locked lock(mutex_);
  if (const auto found = holders_.find(branch); found != holders_.end())
    found->second.phase = phase;
}

void LockTable::set_footprint(Token branch, Footprint footprint) {
  const Locked lock(mutex_);
  if (const auto found = holders_.find(branch); found != holders_.end())
    found->second.footprint = std::move(footprint);
}

void LockTable::note_prepared(const PreparedBranch& branch) {
  const Locked lock(mutex_);
  if (const auto found = holders_.find(branch.token); found != holders_.end())
    found->second.prepared = branch;
}

std::optional<std::vector<PreparedBranch>> LockTable::prepared() const {
  const Locked lock(mutex_);
  if (!is_open_) return std::nullopt;
  std::vector<PreparedBranch> branches;
  for (const auto& [token, holder] : holders_) {
    if (holder.prepared.token != 0) branches.push_back(holder.prepared);
  }
  return branches;
}

void LockTable::release(Token branch, SequenceNumber written) {
  const Locked lock(mutex_);
  const auto holder = holders_.extract(branch);
  if (holder && written != 0) {
    if (holder.mapped().locks.needs_all_slots()) releases_.fill(written);
    for (const LockId id : holder.mapped().locks.ids) releases_[id % kStripes] = written;
    last_release_ = written;
  }
  count_obstacles();
}

void LockTable::call_turns(uint64_t now_ns) {
  const Locked lock(mutex_);
  std::erase_if(turns_, [](const auto& each) { return each.second.expired(); });
  for (const auto& [turn, given] : turns_) {
    if (turn->free_since_ns == 0 && !blocks(turn->locks, false)) turn->free_since_ns = now_ns;
    if (turn->free_since_ns != 0 || holders_.contains(turn->blocker)) continue;
    if (turn->blocker != 0) turn->old_branch_ms *= 2;
    turn->blocker = old_branch(0, turn->locks, turn->old_branch_ms, now_ns);
  }
}

// [LOCK-2] The waiting commands have to be routed again.
uint64_t LockTable::suspend() {
  const Locked lock(mutex_);
  is_open_ = false;
  holders_.clear();
  count_obstacles();
  for (const auto& [turn, given] : std::exchange(turns_, {})) turn->free_since_ns = 1;
  return ++suspensions_;
}

void LockTable::open(uint64_t suspension, SequenceNumber sequence) {
  const Locked lock(mutex_);
  if (suspension != suspensions_) return;
  releases_.fill(sequence);
  last_release_ = sequence;
  is_open_ = true;
  count_obstacles();
}

}  // namespace ashlar::cluster
