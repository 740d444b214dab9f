// Whether a replica may serve clients, and its one proposal in flight.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "ashlar/status.h"
#include "base/mutex.h"
#include "cluster/group/entry.h"

namespace ashlar::cluster {

// The TRYAGAIN of a replica that does not serve.
Status not_leader();

// [RAFT-1] A replica serves only while Raft says that it leads, it has applied an entry of that
//          term, and the fate of each of its proposals is known. Its database then has every
//          commit.
// [RAFT-2] A proposer holds the commit turn from its first read until it is answered, and every
//          entry but its own is applied with that turn. So what it has computed is still true when
//          the entry is applied, and nothing speculative exists.
// [RAFT-3] A proposal that may still be committed ends in UNCERTAIN, never in TRYAGAIN.
//
// Threads: any, as each call says.
class Leadership {
 public:
  using Done = std::function<void(Status)>;
  // None may wait.
  struct Hooks {
    // Is called with the lock when serves() changes.
    std::function<void(bool serves)> changed;
    // Makes the state machine call take_proposal() soon.
    std::function<void()> has_proposal;
    // Runs the function soon, outside the state machine.
    std::function<void(std::function<void()>)> defer;
  };

  explicit Leadership(Hooks hooks) : hooks_(std::move(hooks)) {}

  bool serves() const { return serving_term() != 0; }
  uint64_t serving_term() const { return serving_term_.load(); }

  // Whether Raft says that it leads, which comes before serves().
  bool is_granted() const { return granted_term_ != 0; }
  bool is_suspended() const { return is_suspended_; }

  // Queues an entry of the serving term. Unless this fails, `done` is called once: with ok when the
  // entry is applied here, or with TRYAGAIN or UNCERTAIN.
  Status propose(raft::LogEntry entry, Done done);

  // --- The state machine ---
  void tick();
  // The term in which it leads; 0 if it does not, or is handing over.
  void grant(uint64_t term);
  std::optional<raft::LogEntry> take_proposal();
  // Raft has not appended what was taken.
  void refuse_proposal();

  // --- The applier ---
  // Before an entry: whether it is the waiting proposer's. Tells one whose entry was replaced.
  bool claim(uint64_t term, uint64_t nonce);
  // After it, with the commit turn unless it was claimed. Returns the callback of a claimed
  // proposal, or null.
  Done note_applied(uint64_t term, uint64_t nonce);
  // While it is suspended it does not serve, and a waiting proposer gets UNCERTAIN.
  void suspend(const Status& reason);
  // The same, but a claimed proposal stays so.
  void suspend_after_proposal();
  // The caller holds the commit turn. `applied_term` is that of the database.
  void resume(uint64_t applied_term);

 private:
  enum class Phase : unsigned char { kNone, kQueued, kAppended, kClaimed };

  void update() ASHLAR_REQUIRES(mutex_);
  void answer(Status outcome) ASHLAR_REQUIRES(mutex_);
  void abandon(std::string_view reason) ASHLAR_REQUIRES(mutex_);

  const Hooks hooks_;
  std::atomic<uint64_t> serving_term_{0};

  Mutex mutex_;
  std::atomic<uint64_t> granted_term_{0};
  uint64_t applied_term_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::atomic<bool> is_suspended_{false};
  // Of the last proposal.
  Phase phase_ ASHLAR_GUARDED_BY(mutex_) = Phase::kNone;
  raft::LogEntry entry_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t nonce_ ASHLAR_GUARDED_BY(mutex_) = 0;
  uint64_t term_ ASHLAR_GUARDED_BY(mutex_) = 0;
  Done done_ ASHLAR_GUARDED_BY(mutex_);
  int deposed_ticks_ ASHLAR_GUARDED_BY(mutex_) = 0;
  // Its proposer has left, and its fate is open.
  bool is_abandoned_ ASHLAR_GUARDED_BY(mutex_) = false;
};

}  // namespace ashlar::cluster
