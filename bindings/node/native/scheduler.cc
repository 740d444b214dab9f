#include "scheduler.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <mutex>
#include <utility>

namespace ashlar::node {
namespace {

constexpr QueueId kLastQueue = -4;
constexpr std::size_t kMaximumJobTasks = 1024;
// The default size of Node's thread pool.
constexpr std::size_t kParallelGetJobs = 4;
// Fits into one commit under the smallest memory budget.
constexpr std::size_t kMaximumSharedCommitBytes = std::size_t{1} << 20;

// Writes that share a commit share its timeout.
constexpr std::chrono::milliseconds kMaximumSharedCommitAge{100};

void append_writes(const Batch& from, Batch* to) {
  from.for_each_write([&](const Batch::Write& write) {
    if (write.operation == Batch::Operation::kSet) {
      to->set(write.key, write.value, write.ttl);
    } else {
      to->del(write.key);
    }
  });
}

bool needs_own_thread(QueueId queue) {
  return queue == kWaitingQueue || queue >= kRetryQueues;
}

bool has_ended(const PendingRead& read) {
  return read.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

}  // namespace

std::size_t Scheduler::job_limit(QueueId queue) const {
  if (queue == kSlowQueue || queue == kWaitingQueue) return SIZE_MAX;
  if (queue != kGetQueue && queue != kRoundQueue) return 1;
  return workers_ != nullptr ? Workers::kMaximumThreads / 2 : kParallelGetJobs;
}

napi_value Scheduler::submit(QueueId queue, Work work) {
  return enqueue(queue, {.work = timed(std::move(work))});
}

napi_value Scheduler::submit(Write write) {
  const auto now = workers_ != nullptr ? std::chrono::steady_clock::now() : CallScope::Time();
  return enqueue(kWriteQueue, {.write = std::move(write), .queued_at = now});
}

napi_value Scheduler::submit_before_writes(QueueId queue, Work work) {
  reads_.push_back(std::async(std::launch::deferred, timed(std::move(work))));
  return enqueue(queue, {.work = [read = reads_.back()]() -> Reply {
                   if (!read.get()) return {};
                   return [read](Js js) { return read.get()(js); };
                 }});
}

void Scheduler::finish_reads() {
  for (; !reads_.empty(); reads_.pop_front()) reads_.front().wait();
}

napi_value Scheduler::submit_last(Work work) {
  return submit(kLastQueue, std::move(work));
}

void Scheduler::abandon() {
  {
    const std::unique_lock lock(running_);
    abandoned_ = true;
  }
  if (workers_ != nullptr) workers_->finish();
  queues_.clear();
  reads_.clear();
  for (Job& job : jobs_) {
    if (job.thread.joinable()) job.thread.join();
    job.tasks.clear();
    job.earlier_reads.clear();
  }
  completions_.reset();
  jobs_.remove_if([](const Job& job) { return job.handle == nullptr; });
}

napi_value Scheduler::enqueue(QueueId queue, Task task) {
  napi_value promise = nullptr;
  check(napi_create_promise(js_.env, &task.deferred, &promise));
  auto& [waiting, running_jobs] = queues_[queue];
  waiting.push_back(std::move(task));
  if (queue != kRoundQueue || (running_jobs == 0 && !is_server_)) {
    dispatch(queue);
  } else if (!std::exchange(is_gathering_, true)) {
    start({shared_from_this(), queue});
    ++running_jobs;
  }
  return promise;
}

void Scheduler::dispatch(QueueId id) {
  const auto position = queues_.find(id);
  if (position == queues_.end() || (id == kLastQueue && queues_.size() > 1)) return;
  auto& [waiting, running_jobs] = position->second;
  while (!waiting.empty() && running_jobs < job_limit(id)) {
    const std::size_t jobs = id == kRoundQueue ? 1 : job_limit(id) - running_jobs;
    const std::size_t share = 1 + (waiting.size() - 1) / jobs;
    const auto end = waiting.begin() + static_cast<long>(std::min(share, kMaximumJobTasks));
    Job job{shared_from_this(), id};
    job.tasks.assign(std::make_move_iterator(waiting.begin()), std::make_move_iterator(end));
    waiting.erase(waiting.begin(), end);
    if (id == kWriteQueue) job.earlier_reads = pending_reads();
    start(std::move(job));
    ++running_jobs;
  }
  if (running_jobs == 0) queues_.erase(position);
}

void Scheduler::execute(napi_env /*env*/, void* job) {
  Job& own = *static_cast<Job*>(job);
  const std::shared_lock lock(own.scheduler->running_);
  if (own.scheduler->abandoned_) return;
  for (const PendingRead& read : own.earlier_reads) read.wait();
  own.scheduler->run(own.tasks);
}

void Scheduler::complete(napi_env /*env*/, napi_status /*status*/, void* job) {
  Job& own = *static_cast<Job*>(job);
  const std::shared_ptr<Scheduler> scheduler = own.scheduler;
  // This fails only without memory, or while the JavaScript thread is being terminated.
  static_cast<void>(status_of_call([&] { scheduler->finish(own); }));
}

void Scheduler::start_thread(Job& job) {
  if (!completions_) completions_.emplace(js_, complete);
  completions_->expect(js_.env);
  try {
    const auto body = [this, &job] {
      execute(nullptr, &job);
      completions_->post(&job);
    };
    if (job.tasks.empty()) {
      body();
    } else if (needs_own_thread(job.queue)) {
      job.thread = std::thread(body);
    } else {
      workers_->submit(body);
    }
  } catch (...) {
    for (Task& task : job.tasks) task.status = current_failure();
    completions_->post(&job);
  }
}

void Scheduler::start(Job job) {
  const auto position = jobs_.insert(jobs_.end(), std::move(job));
  position->position = position;
  if (workers_ != nullptr || needs_own_thread(position->queue)) return start_thread(*position);
  check(napi_create_async_work(js_.env, nullptr, js_.ascii("ashlar"), execute, complete, &*position,
                               &position->handle));
  check(napi_queue_async_work(js_.env, position->handle));
}

void Scheduler::finish(Job& job) {
  if (job.thread.joinable()) job.thread.join();
  const QueueId queue = job.queue;
  std::vector<Task> tasks = std::move(job.tasks);
  if (job.handle != nullptr) napi_delete_async_work(js_.env, job.handle);
  jobs_.erase(job.position);
  if (abandoned_) return;
  while (!reads_.empty() && has_ended(reads_.front())) reads_.pop_front();
  if (tasks.empty()) is_gathering_ = false;
  --queues_[queue].running_jobs;
  dispatch(queue);
  for (const Task& task : tasks) settle(task);
  tasks.clear();
  dispatch(kLastQueue);
}

void Scheduler::settle(const Task& task) const {
  napi_value result = nullptr;
  Status status = task.status;
  if (status.ok()) {
    status = status_of_call([&] { result = task.reply ? task.reply(js_) : js_.undefined(); });
  }
  if (status.ok()) {
    napi_resolve_deferred(js_.env, task.deferred, result);
  } else {
    // A conversion that failed may have left an exception, which would block the rejection.
    napi_get_and_clear_last_exception(js_.env, &result);
    napi_reject_deferred(js_.env, task.deferred, js_.error(status));
  }
}

void Scheduler::run(std::span<Task> tasks) {
  while (!tasks.empty()) {
    Task& first = tasks.front();
    std::size_t count = 1;
    if (first.work) {
      first.status = status_of_call([&] { first.reply = first.work(); });
    } else {
      for (std::size_t bytes = first.write.bytes; count < tasks.size(); ++count) {
        const Task& next = tasks[count];
        bytes += next.write.bytes;
        if (next.work || next.write.durability != first.write.durability) break;
        if (bytes > kMaximumSharedCommitBytes ||
            next.queued_at - first.queued_at > kMaximumSharedCommitAge)
          break;
      }
      commit_together(tasks.first(count));
    }
    tasks = tasks.subspan(count);
  }
}

// Without this, the hundredth call to a frozen server would fail only after many timeouts.
Work Scheduler::timed(Work work) const {
  if (workers_ == nullptr) return work;
  return [queued_at = std::chrono::steady_clock::now(), work = std::move(work)] {
    const CallScope scope(nullptr, queued_at);
    return work();
  };
}

void Scheduler::commit(const Task& task, const Batch& batch) {
  const CallScope scope(nullptr, task.queued_at);
  require(task.write.database->write(batch, {.durability = task.write.durability}));
}

void Scheduler::commit_together(std::span<Task> tasks) {
  if (tasks.size() > 1) {
    const Status status = status_of_call([&] {
      Batch all;
      for (const Task& task : tasks) append_writes(task.write.batch, &all);
      commit(tasks.front(), all);
    });
    // After an I/O error or an unknown outcome the commit may be in the WAL, and a holder that does
    // not answer would time out again. After other errors each write is tried alone, so that only
    // the one at fault fails.
    if (status.ok() || status.is(StatusCode::kIoError) || status.is(StatusCode::kUncertain) ||
        status.is(StatusCode::kBusy)) {
      for (Task& task : tasks) task.status = status;
      return;
    }
  }
  for (Task& task : tasks) {
    task.status = status_of_call([&] { commit(task, task.write.batch); });
  }
}

}  // namespace ashlar::node
