#include "db/background/job_log.h"

#include <algorithm>

namespace ashlar {
namespace {

std::vector<uint64_t> tables_read_by(const MergePlan& plan) {
  std::vector<uint64_t> numbers;
  for (const auto& run : plan.runs) {
    for (const auto& table : run->tables) {
      if (plan.end.empty() || table->summary.smallest_key < plan.end)
        numbers.push_back(table->summary.file_number);
    }
  }
  for (const MergePlan::Target& target : plan.targets) {
    if (!target.settle && !target.join_fragments) continue;
    const Partition& partition = *plan.base->partitions[target.partition];
    for (std::size_t i = 0; i < std::min(target.newest_fragments, partition.fragments.size()); ++i)
      numbers.push_back(partition.fragments[i]->summary.file_number);
    if (target.settle && partition.bottom) numbers.push_back(partition.bottom->summary.file_number);
  }
  return numbers;
}

}  // namespace

JobLog::Running::Running(JobLog& log, uint64_t started_ns, const MergePlan* plan)
    : log_(log), plan_(plan), job_{.is_flush = plan == nullptr, .started_ns = started_ns} {
  if (plan != nullptr) plan->reason.copy(job_.reason.data(), job_.reason.size() - 1);
  const Locked lock(log_.mutex_);
  job_.id = ++log_.started_count_;
  log_.running_[job_.is_flush] = this;
}

JobLog::Running::~Running() {
  const Locked lock(log_.mutex_);
  log_.running_[job_.is_flush] = nullptr;
}

void JobLog::Running::succeed(uint64_t duration_ns, uint64_t bytes_read, uint64_t bytes_written) {
  const Locked lock(log_.mutex_);
  job_.duration_ns = duration_ns;
  job_.bytes_read = bytes_read;
  job_.bytes_written = bytes_written;
  log_.running_[job_.is_flush] = nullptr;
  log_.total_ns_[job_.is_flush] += duration_ns;
  log_.finished_[log_.finished_count_++ % kFinishedJobs] = job_;
}

JobLog::Contents JobLog::contents() const {
  Contents contents;
  const Locked lock(mutex_);
  for (const Running* const running : running_) {
    if (running == nullptr) continue;
    contents.running.push_back(running->job_);
    if (running->plan_ != nullptr) contents.input_tables = tables_read_by(*running->plan_);
  }
  for (uint64_t age = 1; age <= std::min<uint64_t>(finished_count_, kFinishedJobs); ++age) {
    contents.finished.push_back(finished_[(finished_count_ - age) % kFinishedJobs]);
  }
  contents.compaction_ns = total_ns_[0];
  contents.flush_ns = total_ns_[1];
  return contents;
}

}  // namespace ashlar
