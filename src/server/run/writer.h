// The one writer of a database: it turns the queued commands into batches, and commits them.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "env/timer.h"
#include "server/run/command_batch.h"
#include "server/run/commit_delay.h"
#include "server/run/parking.h"
#include "server/run/pubsub.h"
#include "server/state/gauge_share.h"

namespace ashlar::redis {

// "The writer" is a role, which is held for one turn at a time. A thread of the foreground pool
// takes it, except that a small batch that need not wait runs inline, which saves two thread
// switches: on the event loop that submits it, or on the thread that completes the batch before it.
// What arrives during a commit is the next batch.
//
// In a cluster no thread waits for the Raft round. The proposed batch keeps the role and the commit
// turn until its outcome is known.
//
// Threads: any.
class Writer {
 public:
  Writer(ServerState* server, Shard* shard, Executor* executor, PubSub* pubsub, Parking* parking);
  ~Writer() { stop(); }
  // Finishes the queued commands and takes no more. Clients that wait stay as they are.
  void stop();

  // For the handlers of commands that run in the writer.
  WriterState& state() { return state_; }

  // Takes the clients, and leaves `clients` empty. Each comes back through its mailbox.
  // `may_sync`: the calling event loop has no other client, so it can wait for the disk itself.
  void submit(std::vector<ClientPointer>* clients, bool may_sync);
  // Ends a client's wait, if it waits: as its timeout does, or with an error.
  void unblock(uint64_t client_id, bool with_error);
  // Starts a turn soon. Does not wait.
  void wake();

  // Runs the task on the calling thread with the role, between two batches.
  void run_exclusively(const std::function<void()>& task);
  // With the role: answers the waiting clients whose commands have one of these flags.
  void end_waits(CommandFlags flags, const Status& error);
  // For a shard that this node has stopped leading, or that was split: before the next batch, every
  // WATCH is violated and the waiting clients are routed anew. Does not wait.
  void redirect_clients();
  // With the role, while the shard closes: ends the queued optimistic runs, which have leases.
  void drop_optimistic_runs();
  // With the role, after the database was replaced: any key may have changed.
  void note_new_database();

 private:
  using Queue = std::deque<ClientPointer>;
  struct Unblocking {
    uint64_t client_id;
    bool with_error;
  };

  // Whether the caller still has the role after a turn.
  enum class Role : unsigned char { kKept, kPassedOn };

  bool has_work() const ASHLAR_REQUIRES(mutex_) {
    return !arrivals_.empty() || !unblockings_.empty() || is_overdue_;
  }
  bool is_pools_turn() const ASHLAR_REQUIRES(mutex_) {
    return !is_taken_ && has_work() && (role_seekers_ == 0 || seeker_was_last_) && !has_stopped_;
  }
  bool may_run_inline(bool may_sync) const ASHLAR_REQUIRES(mutex_);
  // Whether the arrivals wait for more clients. If so, the timer is set to call end_delay().
  bool delay_batch() ASHLAR_REQUIRES(mutex_);
  void end_delay();
  void take_role() ASHLAR_REQUIRES(mutex_);
  void give_up_role() ASHLAR_REQUIRES(mutex_);
  // Starts the next turn, if there is work: inline if that is allowed, or else on the pool.
  void dispatch_and_unlock(bool may_sync) ASHLAR_RELEASE(mutex_);
  void schedule_and_unlock() ASHLAR_RELEASE(mutex_);
  void work();

  // With the role.
  Role run_turn();
  void run_timed_work();
  void set_timer();
  void note_commits();
  void redirect_if_due();
  // To their event loops, where their requests are routed anew.
  void send_back(const std::vector<ClientPointer>& clients) const;
  void run_alone(const ClientPointer& client);
  Role run_batch(Place place);
  void fill_batch(Place place);
  bool has_partner_work() const {
    return shard_.partner != nullptr && shard_.partner->has_work() && !shard_.is_closed();
  }
  bool next_needs_empty_batch() const;
  void prefetch();
  Role commit_batch();
  void complete_batch();
  // Gives up the role that a batch has kept.
  void resume();
  void recover(const CommandBatch& batch, const Status& failure,
               std::vector<ClientPointer>* clients);
  void fail_waiters(const std::vector<ClientPointer>& clients, const Status& failure);
  void end_wait(const ClientPointer& client, bool with_error);
  void hand_back(const std::vector<ClientPointer>& clients);

  ServerState& server_;
  Executor& executor_;
  PubSub& pubsub_;
  Parking& parking_;
  Shard& shard_;

  // Of the thread that has the role.
  WriterState state_;
  Queue queue_;
  std::unique_ptr<CommandBatch> batch_;  // holds the commit turn
  bool batch_only_serves_ = false;       // it has waiters, and no new requests
  uint64_t commit_begun_ns_ = 0;
  uint64_t pruned_ns_ = 0;
  std::size_t single_requests_ = 0;  // so many batches take one request each
  std::vector<std::string_view> prefetched_keys_;
  GaugeShare counted_waiters_{&server_.gauges.blocked_clients};
  GaugeShare awaited_keys_{&server_.gauges.awaited_keys};
  GaugeShare required_keys_{&server_.gauges.required_keys};

  // The call that begins a commit and its callback each set the flag. The later one completes the
  // batch.
  std::atomic<bool> is_half_committed_{false};
  Status commit_outcome_;

  std::atomic<bool> must_redirect_{false};

  Mutex mutex_;
  std::condition_variable role_is_free_;
  std::size_t role_seekers_ ASHLAR_GUARDED_BY(mutex_) = 0;  // in run_exclusively()
  bool seeker_was_last_ ASHLAR_GUARDED_BY(mutex_) = false;  // then queued work goes next
  std::vector<ClientPointer> arrivals_ ASHLAR_GUARDED_BY(mutex_);
  std::vector<Unblocking> unblockings_ ASHLAR_GUARDED_BY(mutex_);
  CommitDelay delay_ ASHLAR_GUARDED_BY(mutex_);
  bool is_taken_ ASHLAR_GUARDED_BY(mutex_) = false;      // the role
  bool is_overdue_ ASHLAR_GUARDED_BY(mutex_) = false;    // there is timed or unfinished work
  bool is_scheduled_ ASHLAR_GUARDED_BY(mutex_) = false;  // work() is queued on the pool
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  bool has_stopped_ ASHLAR_GUARDED_BY(mutex_) = false;

  Timer timer_;
  Timer delay_timer_;
};

}  // namespace ashlar::redis
