// Runs one transaction across shards to its end: it locks, runs the body, commits, and begins again
// after a lost race for a lock or a change of leader.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/span/receipts.h"
#include "cluster/span/span_backend.h"

namespace ashlar::cluster {

// What a body has come to.
struct SpanWork {
  std::string reply;
  int database = 0;
  std::shared_ptr<SpanBackend> backend{};  // null: it writes nothing
  // A blocking command has found nothing, and waits for these stored keys.
  std::vector<std::string> awaited{};
  std::unique_ptr<Span> span{};  // then this still has its locks
};

// Is told of each attempt to commit writes. No later write of their keys shares such a commit.
class CommitObserver {
 public:
  virtual ~CommitObserver() = default;
  // The keys are locked.
  virtual void before_commit(const WriteSet& writes) = 0;
  virtual void after_commit(Outcome outcome) = 0;
};

// Lets the caller wait for an old branch or for a leader, so that the job's thread need not.
struct Deferral {
  uint64_t old_branch_ms = kOldBranchMs;
  // The job sets the rest.
  bool is_needed = false;  // it has failed without any effect, and should run again later
  std::optional<Span::Blocker> blocker{};
  LockSet locks{};  // that it has turned out to need
};

struct SpanJob {
  // Of all shards. The job adds those that it turns out to need.
  LockSet locks;
  int anchor = 0;            // a slot among them; its shard is the home
  bool is_pipeline = false;  // after an error its commands run one at a time
  // Saves a call for each further key of its slots. The job gives that up when it meets an old
  // branch, whose prefix has keys in every slot [LOCK-3].
  bool locks_whole_slots = false;
  std::vector<std::string> keys{};  // that the body is likely to read
  // May add watches or reads to be checked when the first locks are granted.
  std::function<void(const LockedAccess&, ByShard<Request>*)> add_checks{};
  // May run several times. An error ends the job, but leaves no writes.
  std::function<Status(LockedAccess&, SpanWork*)> body{};
  std::unique_ptr<CommitObserver> observer{};  // may be null
  // If set, each attempt holds the lock that it returns. Without that lock the attempt counts as
  // busy.
  std::function<std::unique_lock<std::timed_mutex>()> take_turn{};
  bool has_hot_anchor = false;   // other jobs are likely to hold that slot
  Deferral* deferral = nullptr;  // null: the job waits
};

// `id` is used unless the locks are shared. The error is UNCERTAIN only if the job may have
// committed.
Result<SpanWork> run_span_job(SpanJob* job, WriteId* id, Patience patience);

}  // namespace ashlar::cluster
