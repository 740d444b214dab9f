// The flushes and compactions that are running, and the last ones that finished.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/mutex.h"
#include "compaction/merge_job.h"

namespace ashlar {

// Recording allocates nothing, so it cannot make a job fail.
//
// Threads: any; one flush and one compaction at a time.
class JobLog {
 public:
  static constexpr std::size_t kFinishedJobs = 32;

  struct Job {
    uint64_t id = 0;  // rises in the order in which jobs start
    bool is_flush = false;
    std::array<char, 56> reason{};  // of a compaction; ends with a zero byte
    uint64_t started_ns = 0;        // by Env::monotonic_ns()
    // These three are 0 while it runs.
    uint64_t duration_ns = 0;
    uint64_t bytes_read = 0;
    uint64_t bytes_written = 0;
  };

  struct Contents {
    std::vector<Job> running;
    std::vector<Job> finished;  // newest first
    // The file numbers of the SSTables that the running compaction reads.
    std::vector<uint64_t> input_tables;
    // Of all finished jobs.
    uint64_t flush_ns = 0;
    uint64_t compaction_ns = 0;
  };

  // A job is listed as running while this lives.
  class Running {
   public:
    // `plan` is null for a flush, and must outlive this object.
    Running(JobLog& log, uint64_t started_ns, const MergePlan* plan);
    ~Running();
    Running(const Running&) = delete;
    Running& operator=(const Running&) = delete;

    // Lists the job as finished. One that fails leaves no trace.
    void succeed(uint64_t duration_ns, uint64_t bytes_read, uint64_t bytes_written);

   private:
    friend class JobLog;

    JobLog& log_;
    const MergePlan* const plan_;
    Job job_;
  };

  Contents contents() const;

 private:
  mutable Mutex mutex_;
  uint64_t started_count_ ASHLAR_GUARDED_BY(mutex_) = 0;
  uint64_t finished_count_ ASHLAR_GUARDED_BY(mutex_) = 0;
  // The next two are indexed by Job::is_flush.
  std::array<const Running*, 2> running_ ASHLAR_GUARDED_BY(mutex_){};
  std::array<uint64_t, 2> total_ns_ ASHLAR_GUARDED_BY(mutex_){};
  std::array<Job, kFinishedJobs> finished_ ASHLAR_GUARDED_BY(mutex_){};  // a ring
};

}  // namespace ashlar
