// One shard's part in transactions across shards: two-phase locking, and two-phase commit with
// presumed abort (docs/internals/decisions/0061-transactions-across-shards.md).
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <vector>

#include "cluster/commit/messages.h"
#include "cluster/commit/pinned_snapshots.h"
#include "cluster/commit/watchers.h"
#include "env/env.h"
#include "env/read_buffer.h"
#include "server/state/batch_partner.h"
#include "server/state/shard.h"

namespace ashlar::cluster {

class Coordinator;

// A *branch* is a transaction's locks on this shard. One written shard is the transaction's *home*.
//
// [2PC-1] An unprepared branch lives in the leader's memory. It ends with the leadership or with
//         its lease, and its token is never given again.
// [2PC-2] A transaction is committed exactly if its home has stored the decision. Home does so only
//         while its branch lives, and ends that branch before it tells anyone "abort".
// [2PC-3] A prepared branch keeps its locks on every leader until home has answered. Nothing that
//         could refuse its writes changes meanwhile.
// [2PC-4] Home keeps the decision until every prepared branch is applied.
// [2PC-5] Whatever an answer claims about the shard's state rests on a batch that a quorum has
//         confirmed. A grant of locks is the exception: a later step confirms it.
//
// It is a state machine whose steps run in the batches of the shard's writer.
//
// Threads: as each section says.
class Participant final : public redis::BatchPartner {
 public:
  // For a branch that its coordinator no longer renews.
  static constexpr uint64_t kBranchLeaseNs = 2'000'000'000;
  static constexpr uint64_t kLongestLockWaitNs = 5'000'000'000;
  static constexpr std::size_t kMaximumOperationBytes = std::size_t{32} << 20;

  // None may wait.
  struct Hooks {
    std::function<SlotRange()> slots;
    std::function<void()> wake_writer;
    std::function<void(Request, Respond)> pass_mark;  // gives a kMark or kSeal to the state machine
  };

  Participant(Env& env, redis::Shard* shard, Coordinator* coordinator, Hooks hooks);

  // --- Any thread ---
  // Does not wait. For the verbs that neither read nor back up.
  // After probe(), `reads` has its pages, and `validated` is its result.
  void receive(Request request, Respond respond, std::shared_ptr<ReadBuffer> reads = {},
               SequenceNumber validated = 0);
  // Makes the reads that the writer will need for the request. May wait for the disk.
  // Returns a commit up to which the reads that it names are unchanged, or 0.
  SequenceNumber probe(const Request& request) const;
  // For the verbs that read. May wait for the disk.
  Response read(const Request& request) const;
  // For kMark, while no entry is being applied, and for kSeal, without the confirmation.
  Response mark(const Request& request);
  Outcome check_mark(const Request& request) const;
  void note_serving(bool serves);
  // A few times a second.
  void tick();
  // Before the database is closed for good.
  void close();
  // Since when the oldest prepared branch has been prepared here; 0 if there is none.
  uint64_t oldest_prepared_ns() const { return oldest_prepared_ns_; }
  bool has_work() const override { return inbox_->has_work; }

  // --- The writer ---
  Share begin_batch(TransactionState& transaction, redis::WatchTable& watches) override;
  void end_batch(const Status& outcome, bool has_writes) override;
  const Watchers& watchers() const { return watchers_; }

 private:
  using Event = std::function<void()>;
  struct Call {
    Request request;
    Respond respond;
    std::shared_ptr<ReadBuffer> reads{};
    SequenceNumber validated = 0;
    uint64_t arrival = 0;  // of a call that waits for locks
    uint64_t arrival_ns = 0;
    bool is_passed = false;  // later calls do not wait for it
  };
  // Callbacks and turns may outlive the participant.
  struct Inbox {
    // False once it is closed. Without `is_urgent`, the event may wait for the next tick.
    bool post(Event event, bool is_urgent);
    void wake();

    std::atomic<bool> has_work{false};
    std::atomic<uint64_t> due_ns{UINT64_MAX};
    Mutex mutex;
    std::vector<Event> events ASHLAR_GUARDED_BY(mutex);
    Mutex wake_mutex;
    std::function<void()> wake_writer ASHLAR_GUARDED_BY(wake_mutex);  // null once it is closed
  };
  struct Branch {
    enum class State : unsigned char { kOpen, kInBatch, kPrepared };

    LockSet locks;
    State state = State::kOpen;
    uint64_t expires_ns = 0;
    uint64_t limit_ns = UINT64_MAX;  // that renewals do not extend
    uint64_t prepared_ns = 0;
    BranchName home{};
    std::shared_ptr<ReadBuffer> reads{};  // of its prepare, which its apply repeats
    std::shared_ptr<const std::atomic<bool>> is_caller_gone{};
    // During its last batch. A prepare record does not tell, and so gets the stricter one.
    LockTable::Phase last_phase = LockTable::Phase::kCommitting;
  };
  struct Decision {
    std::vector<BranchName> unapplied;
    std::size_t calls = 0;  // that are not answered yet
    uint64_t retry_ns = 0;
  };
  // A call whose answer depends on the outcome of a batch.
  using Step = Call;

  // participant.cc
  void restart(TransactionState& transaction);
  void take(Call call);
  void release(Token token);
  void end_branch(Token token, SequenceNumber written = 0);
  Branch* open_branch(Token token);
  void end_wait(const Call& call, Response response) const;
  void await_end(Call call);
  // Nullopt if the call has to wait.
  std::optional<Response> try_grant(std::list<Call>::iterator call);
  void grant_waiting();
  Result<Response> grant(const Request& request, SequenceNumber validated);
  Status check_unchanged(const Request& request, SequenceNumber validated,
                         Response* response) const;
  void answer_when_confirmed(Call call, Response response);
  // Null unless the snapshot can validate reads. The caller may use the database.
  std::shared_ptr<const PinnedSnapshot> find_validating(Token token) const;
  Response take_snapshot(uint64_t now_ns);
  Response pin(const Request& request);
  void attend_to_branches();
  void schedule(bool has_changed);
  Token new_token() const { return env_.random() | 1; }

  // participant_commit.cc
  Status load_records(TransactionState& transaction);
  void begin_steps();
  void share_reads(Step* step);
  Status begin_step(const Request& request);
  Status prepare(const Request& request, Branch* branch);
  Status decide(const Request& request);
  Status finish_prepared(const Request& request);
  Status apply_checked(std::string_view operations, bool is_trial);
  void complete_step(const Step& step);
  void fail_step(Step step, const Status& failure, bool may_repeat);
  void ask_home(Token token, Branch* branch);
  void announce(Token token, Decision* decision);
  // Sends to the shard's leader, and runs `take` as an event unless the leadership changes first.
  void call(int first_slot, Verb verb, Token branch, bool is_urgent, Respond take);

  Env& env_;
  redis::Shard& shard_;
  Coordinator& coordinator_;
  const std::function<SlotRange()> slots_;
  const std::function<void(Request, Respond)> pass_mark_;
  const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
  std::atomic<bool> serves_{false};
  std::atomic<uint64_t> oldest_prepared_ns_{0};

 public:
  LockTable locks;
  PinnedSnapshots snapshots;

 private:
  // The writer's.
  uint64_t suspension_ = 0;  // of `locks`, after which the state below began
  bool is_loaded_ = false;
  std::map<Token, Branch> branches_;
  std::map<Token, Decision> decisions_;
  Watchers watchers_;
  std::list<Call> waiting_;               // for locks, in the order of their arrival
  std::multimap<Token, Call> followers_;  // that wait for the end of a branch
  std::deque<Step> queued_steps_;         // for a batch with room
  std::size_t single_steps_ = 0;          // so many batches take one step and nothing else
  // Of the open batch.
  TransactionState* transaction_ = nullptr;
  redis::WatchTable* watches_ = nullptr;
  uint64_t now_ns_ = 0;
  std::vector<Step> steps_;
  bool is_alone_ = false;
  bool has_released_ = false;
};

}  // namespace ashlar::cluster
