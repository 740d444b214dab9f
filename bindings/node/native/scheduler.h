// Runs the asynchronous calls of one database on Node's thread pool, or on a connection's workers.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <shared_mutex>
#include <span>
#include <thread>
#include <vector>

#include "ashlar/call_scope.h"
#include "ashlar/database.h"
#include "completions.h"
#include "js.h"
#include "workers.h"

namespace ashlar::node {

// Converts a result on the JavaScript thread. An empty one gives undefined.
using Reply = std::function<napi_value(Js)>;
// Runs on a pool thread.
using Work = std::function<Reply()>;

// A positive number is the queue of the transaction with that handle, which runs in order.
using QueueId = int64_t;
inline constexpr QueueId kWriteQueue = 0;  // in order
inline constexpr QueueId kGetQueue = -1;   // point reads, in parallel
inline constexpr QueueId kSlowQueue = -2;  // each task is a job of its own
// Each task has a thread of its own, since four idle change feeds would occupy the whole pool.
inline constexpr QueueId kWaitingQueue = -3;
// The gets of one turn of the event loop make one job; see GetRound.
inline constexpr QueueId kRoundQueue = -5;
// Added to the queue of a retried transaction, whose jobs then get threads of their own. It may
// hold the write turn, while commits that wait for it occupy the whole pool.
inline constexpr QueueId kRetryQueues = QueueId{1} << 62;

// A read without a snapshot. The first thread that waits for it runs it, so a write can wait for
// earlier reads even if the pool has no free thread.
using PendingRead = std::shared_future<Reply>;

// An atomic write that may share a commit with its neighbours in the write queue.
struct Write {
  Database* database = nullptr;
  Batch batch;
  std::size_t bytes = 0;
  std::optional<Durability> durability;
};

// Each call is a task with a promise. Tasks that wait in a queue go to the pool together as one
// job, which saves thread switches, and lets any number of concurrent writes share one sync.
//
// Ownership: shared by its Store and its running jobs. The JavaScript thread destroys the tasks.
// Threads:   all public functions are for the JavaScript thread.
class Scheduler : public std::enable_shared_from_this<Scheduler> {
 public:
  explicit Scheduler(napi_env env) : js_{env} {}

  // For a connection, before its first call.
  // To a server, even the first get waits for the others of its turn, which saves a connection.
  void use_own_workers(bool is_server) {
    workers_ = std::make_unique<Workers>();
    is_server_ = is_server;
  }

  // These return a promise.
  napi_value submit(QueueId queue, Work work);
  napi_value submit(Write write);
  // For a read without a snapshot: later tasks of the write queue start after it has ended.
  napi_value submit_before_writes(QueueId queue, Work work);
  // Runs `work` once all other tasks have ended and been destroyed.
  napi_value submit_last(Work work);

  // A write outside the write queue must first wait for these reads, or call finish_reads().
  std::vector<PendingRead> pending_reads() const { return {reads_.begin(), reads_.end()}; }
  void finish_reads();

  bool is_idle(QueueId queue) const { return !queues_.contains(queue); }
  bool has_waiting(QueueId queue) const {
    return !is_idle(queue) && !queues_.at(queue).waiting.empty();
  }

  // Waits for running jobs and drops all tasks, whose promises never settle. For the end of the
  // thread or process.
  void abandon();

 private:
  struct Task {
    Work work{};
    Write write{};                // used if there is no `work`
    CallScope::Time queued_at{};  // of `write`, on a connection
    napi_deferred deferred = nullptr;
    Reply reply{};
    Status status{};
  };
  struct Queue {
    std::deque<Task> waiting;
    std::size_t running_jobs = 0;
  };
  struct Job {
    std::shared_ptr<Scheduler> scheduler;
    QueueId queue = 0;
    std::vector<Task> tasks{};
    std::vector<PendingRead> earlier_reads{};
    napi_async_work handle = nullptr;  // on the pool
    std::thread thread{};              // if it needs one of its own
    std::list<Job>::iterator position{};
  };

  napi_value enqueue(QueueId queue, Task task);
  void dispatch(QueueId id);
  void start(Job job);
  void start_thread(Job& job);
  static void execute(napi_env env, void* job);
  static void complete(napi_env env, napi_status status, void* job);
  void finish(Job& job);
  void settle(const Task& task) const;
  static void run(std::span<Task> tasks);
  std::size_t job_limit(QueueId queue) const;
  Work timed(Work work) const;
  static void commit(const Task& task, const Batch& batch);
  static void commit_together(std::span<Task> tasks);

  Js js_;
  std::map<QueueId, Queue> queues_;  // only those with tasks
  std::list<Job> jobs_;
  std::deque<PendingRead> reads_;  // oldest first
  std::shared_mutex running_;      // shared by jobs while they run
  bool abandoned_ = false;         // written under the exclusive lock
  bool is_gathering_ = false;      // an empty job of kRoundQueue marks the end of this turn
  bool is_server_ = false;
  std::optional<Completions> completions_;  // of the jobs outside the pool
  std::unique_ptr<Workers> workers_;
};

}  // namespace ashlar::node
