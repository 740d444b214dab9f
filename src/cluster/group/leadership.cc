#include "cluster/group/leadership.h"

#include <chrono>

#include "base/mutants.h"
#include "commands/core/errors.h"

namespace ashlar::cluster {
namespace {

// How long a deposed leader waits to learn from its successor what became of its proposal.
constexpr std::chrono::milliseconds kFateTime{2500};

Status not_leader() {
  return redis::try_again("the shard's leader is changing");
}

}  // namespace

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
  outcome_ = std::move(outcome);
  changed_.notify_all();
}

// [RAFT-3]
void Leadership::abandon(std::string_view reason) {
  is_abandoned_ = true;
  answer(ASHLAR_MUTANT("unknown-fate-denied") ? not_leader() : redis::uncertain_error(reason));
  update();
}

Status Leadership::propose(Proposed kind, uint64_t nonce, std::string_view body) {
  std::string data = EntryData{kind, nonce, body}.encode();
  UniqueLock lock(mutex_);
  if (!serves()) return not_leader();
  phase_ = Phase::kQueued;
  data_ = std::move(data);
  nonce_ = nonce;
  term_ = serving_term();
  lock.unlock();
  hooks_.has_proposal();
  lock.lock();
  const auto is_answered = [this]() ASHLAR_REQUIRES(mutex_) { return phase_ == Phase::kNone; };
  while (!is_answered()) {
    changed_.wait(lock.native(), [&]() ASHLAR_REQUIRES(mutex_) {
      return is_answered() || granted_term_ != term_;
    });
    if (!changed_.wait_for(lock.native(), kFateTime, is_answered) && phase_ == Phase::kAppended &&
        granted_term_ != term_) {
      abandon("this node stopped leading the shard before a majority had confirmed it");
    }
  }
  return std::exchange(outcome_, {});
}

void Leadership::grant(uint64_t term) {
  const Locked lock(mutex_);
  if (granted_term_.exchange(term) == term) return;
  update();
  changed_.notify_all();
}

std::optional<std::string> Leadership::take_proposal() {
  const Locked lock(mutex_);
  if (phase_ != Phase::kQueued) return std::nullopt;
  phase_ = Phase::kAppended;
  if (ASHLAR_MUTANT("reply-before-majority")) {
    is_abandoned_ = true;
    answer({});
    update();
  }
  return std::exchange(data_, {});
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

void Leadership::note_applied(uint64_t term, uint64_t nonce) {
  const Locked lock(mutex_);
  applied_term_ = term;
  if (term > term_ || nonce == nonce_) is_abandoned_ = false;
  if (phase_ == Phase::kClaimed) answer({});
  update();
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
