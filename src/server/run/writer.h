// The one writer of a database: it turns the queued commands into batches, and commits them.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "server/run/command_batch.h"
#include "server/run/parking.h"
#include "server/run/pubsub.h"

namespace ashlar::redis {

// "The writer" is a role. Its own thread has it, except that an event loop borrows it for a batch
// that need not wait, which saves two thread switches. What arrives during a sync is the next
// batch.
//
// Threads: any.
class Writer {
 public:
  Writer(ServerState* server, Shard* shard, Executor* executor, PubSub* pubsub, Parking* parking);
  ~Writer() { stop(); }
  // Finishes the queued commands and ends the thread. Clients that wait stay as they are.
  void stop();

  // For the handlers of commands that run in the writer.
  WriterState& state() { return state_; }

  // Takes the clients, and leaves `clients` empty. Each comes back through its mailbox.
  // `may_sync`: the calling event loop has no other client, so it can wait for the disk itself.
  void submit(std::vector<ClientPointer>* clients, bool may_sync);
  // Ends a client's wait, if it waits: as its timeout does, or with an error.
  void unblock(uint64_t client_id, bool with_error);

  // Runs the task on the calling thread with the role, between two batches.
  void run_exclusively(const std::function<void()>& task);
  // With the role: answers the waiting clients whose commands have one of these flags.
  void end_waits(CommandFlags flags, const Status& error);
  // For a shard that this node has stopped leading, or that was split: before the next batch, every
  // WATCH is violated and the waiting clients are routed anew. Does not wait.
  void redirect_clients();
  // With the role, after the database was replaced: any key may have changed.
  void note_new_database();

 private:
  using Queue = std::deque<ClientPointer>;
  struct Unblocking {
    uint64_t client_id;
    bool with_error;
  };

  bool may_run_on_loop(bool may_sync) const;
  void work();
  void give_up_role() ASHLAR_REQUIRES(mutex_);
  bool thread_has_work() const ASHLAR_REQUIRES(mutex_) {
    return !queue_.empty() || !unblockings_.empty() || is_overdue_;
  }
  // With the role.
  void note_commits();
  void redirect_if_due();
  // To their event loops, where their requests are routed anew.
  void send_back(const std::vector<ClientPointer>& clients) const;
  void run_alone(const ClientPointer& client);
  void run_batch(Queue* queue, Place place);
  void prefetch(const Queue& queue);
  void recover(const CommandBatch& batch, const Status& failure,
               std::vector<ClientPointer>* clients, Queue* queue);
  void fail_waiters(const std::vector<ClientPointer>& clients, const Status& failure);
  void end_wait(const ClientPointer& client, bool with_error);
  // Returns the next deadline; UINT64_MAX for none.
  uint64_t expire_waits();
  void hand_back(const std::vector<ClientPointer>& clients);

  ServerState& server_;
  Executor& executor_;
  PubSub& pubsub_;
  Parking& parking_;
  Shard& shard_;

  // Of the thread that has the role.
  WriterState state_;
  std::size_t single_requests_ = 0;  // so many batches take one request each
  std::vector<std::string_view> prefetched_keys_;
  std::size_t counted_waiters_ = 0;  // in the server's gauge

  std::atomic<bool> must_redirect_{false};

  Mutex mutex_;
  std::condition_variable has_work_;
  std::condition_variable role_is_free_;
  std::size_t role_seekers_ ASHLAR_GUARDED_BY(mutex_) = 0;  // in run_exclusively()
  bool seeker_was_last_ ASHLAR_GUARDED_BY(mutex_) =
      false;  // then the thread goes next, if it has work
  Queue queue_ ASHLAR_GUARDED_BY(mutex_);
  std::vector<Unblocking> unblockings_ ASHLAR_GUARDED_BY(mutex_);
  bool is_taken_ ASHLAR_GUARDED_BY(mutex_) = false;  // the role
  bool is_overdue_ ASHLAR_GUARDED_BY(mutex_) =
      false;  // the thread has timed work, and waits for the role
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;

  std::thread thread_;
};

}  // namespace ashlar::redis
