#include "env/read_pool.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <new>
#include <utility>

namespace ashlar {

void ReadSource::close() {
  const std::unique_lock lock(mutex_);
  file_ = nullptr;
}

Status ReadSource::read(uint64_t offset, char* to, std::size_t bytes) const {
  const std::shared_lock lock(mutex_);
  return file_ != nullptr ? file_->read(offset, to, bytes) : Status::aborted("the file is closed");
}

ReadPool::ReadPool(TimerThread* timers)
    : threads_(timers, {.thread_name = "ashlar-fetch",
                        .concurrency = kMaximumReadsInFlight,
                        .maximum_threads = kMaximumReadsInFlight,
                        .idle_timeout = std::chrono::seconds(10)}) {}

void ReadPool::fetch(std::vector<FilePiece*> pieces, std::function<void()> done) {
  const std::size_t count = pieces.size();
  counters.pending_reads.fetch_add(count, std::memory_order_relaxed);
  {
    const Locked lock(mutex_);
    waiting_.push_back({std::move(pieces), std::move(done), ++job_count_});
  }
  for (std::size_t i = 0; i < count; ++i) threads_.submit([this] { read_next(); });
}

void ReadPool::drain() {
  UniqueLock lock(mutex_);
  const auto is_earlier = [last = job_count_](const Job& job) { return job.number <= last; };
  while (std::ranges::any_of(waiting_, is_earlier) || std::ranges::any_of(running_, is_earlier))
    job_ended_.wait(lock.native());
}

void ReadPool::read_next() {
  UniqueLock lock(mutex_);
  const auto job = waiting_.begin();
  FilePiece* const piece = job->pieces[job->begun++];
  std::list<Job>& next = job->begun < job->pieces.size() ? waiting_ : running_;
  next.splice(next.end(), waiting_, job);
  lock.unlock();
  read(piece);
  lock.lock();
  if (++job->ended < job->pieces.size()) return;
  lock.unlock();
  std::exchange(job->done, nullptr)();
  lock.lock();
  running_.erase(job);
  job_ended_.notify_all();
}

void ReadPool::read(FilePiece* piece) {
  const auto begun = std::chrono::steady_clock::now();
  try {
    piece->status = piece->source->read(piece->offset, piece->bytes.get(), piece->size);
  } catch (const std::bad_alloc&) {
    piece->status = Status::out_of_memory("out of memory");
  }
  piece->is_read = true;
  const std::chrono::nanoseconds duration = std::chrono::steady_clock::now() - begun;
  counters.reads.fetch_add(1, std::memory_order_relaxed);
  counters.nanoseconds.fetch_add(duration.count(), std::memory_order_relaxed);
  counters.pending_reads.fetch_sub(1, std::memory_order_relaxed);
}

}  // namespace ashlar
