#include "cluster/group/leadership.h"

#include "base/mutants.h"
#include "commands/core/errors.h"

namespace ashlar::cluster {
namespace {

// How long a deposed leader waits to learn from its successor what became of its proposal.
constexpr int kFateTicks = 25;

}  // namespace

Status not_leader() {
  return redis::try_again("the shard's leader is changing");
}

void Leadership::update() {
  const bool is_current = granted_term_ == applied_term_;
  const uint64_t term = is_current && !is_suspended_ && !is_abandoned_ ? granted_term_.load() : 0;
  const uint64_t before = serving_term_.exchange(term);
  if (before != term && before != 0) hooks_.changed(false);
  if (before != term && term != 0) hooks_.changed(true);
  if (before != term && phase_ == Phase::kQueued) answer(not_leader());
}

void Leadership::answer(Status outcome) {
  phase_ = Phase::kNone;
  entry_ = {};
  hooks_.defer(std::bind_front(std::exchange(done_, nullptr), std::move(outcome)));
}

// [RAFT-3]
void Leadership::abandon(std::string_view reason) {
  is_abandoned_ = true;
  answer(ASHLAR_MUTANT("unknown-fate-denied") ? not_leader() : redis::uncertain_error(reason));
  update();
}

Status Leadership::propose(raft::LogEntry entry, Done done) {
  {
    const Locked lock(mutex_);
    if (!serves() || entry.term != serving_term() || phase_ != Phase::kNone) return not_leader();
    phase_ = Phase::kQueued;
    nonce_ = EntryData::decode(entry.data).nonce;
    term_ = entry.term;
    entry_ = std::move(entry);
    done_ = std::move(done);
    deposed_ticks_ = 0;
  }
  hooks_.has_proposal();
  return {};
}

void Leadership::tick() {
  const Locked lock(mutex_);
  if (phase_ == Phase::kNone || granted_term_ == term_) {
    deposed_ticks_ = 0;
  } else if (++deposed_ticks_ > kFateTicks) {
    // A claimed entry is being applied without the commit turn, which resume() makes up for.
    if (phase_ == Phase::kClaimed) is_suspended_ = true;
    abandon("this node stopped leading the shard before a majority had confirmed it");
  }
}

void Leadership::grant(uint64_t term) {
  const Locked lock(mutex_);
  if (granted_term_.exchange(term) == term) return;
  update();
}

std::optional<raft::LogEntry> Leadership::take_proposal() {
  const Locked lock(mutex_);
  if (phase_ != Phase::kQueued) return std::nullopt;
  phase_ = Phase::kAppended;
  raft::LogEntry entry = std::exchange(entry_, {});
  if (ASHLAR_MUTANT("reply-before-majority")) {
    is_abandoned_ = true;
    answer({});
    update();
  }
  return entry;
}

void Leadership::refuse_proposal() {
  const Locked lock(mutex_);
  if (phase_ == Phase::kAppended) answer(not_leader());
  is_abandoned_ = false;
  update();
}

bool Leadership::claim(uint64_t term, uint64_t nonce) {
  const Locked lock(mutex_);
  if (phase_ != Phase::kAppended) return false;
  if (term == term_ && nonce == nonce_) {
    phase_ = Phase::kClaimed;
    return true;
  }
  // Terms never go down in a log, so the proposal can no longer be committed.
  if (term > term_) answer(not_leader());
  return false;
}

Leadership::Done Leadership::note_applied(uint64_t term, uint64_t nonce) {
  const Locked lock(mutex_);
  applied_term_ = term;
  if (term > term_ || nonce == nonce_) is_abandoned_ = false;
  update();
  if (phase_ != Phase::kClaimed) return nullptr;
  phase_ = Phase::kNone;
  return std::exchange(done_, nullptr);
}

void Leadership::suspend(const Status& reason) {
  const Locked lock(mutex_);
  is_suspended_ = true;
  if (phase_ == Phase::kAppended || phase_ == Phase::kClaimed) abandon(reason.message());
  update();
}

void Leadership::suspend_after_proposal() {
  const Locked lock(mutex_);
  is_suspended_ = true;
  update();
}

void Leadership::resume(uint64_t applied_term) {
  const Locked lock(mutex_);
  is_suspended_ = false;
  applied_term_ = applied_term;
  if (applied_term > term_) is_abandoned_ = false;
  update();
}

}  // namespace ashlar::cluster
