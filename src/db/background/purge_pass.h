// One pass over the tree that purges whatever has enough garbage.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "compaction/garbage_survey.h"
#include "db/background/job_runner.h"
#include "db/background/scheduler.h"

namespace ashlar {

// A purge that fails is skipped: a smaller one may still find space.
//
// Threads: the compaction thread.
class PurgePass {
 public:
  struct Parts {
    const EngineContext& context;
    const VersionSet& versions;
    MemoryManager& memory;
    LogWriter& log;
    JobRunner& jobs;
    Scheduler& scheduler;
  };
  struct Goal {
    // The share of a file that must be garbage. Asked before each purge; above 1 the pass ends.
    std::function<double()> least_share;
    // Less garbage than this, in all files together, is left alone.
    double least_bytes = 0;
    // Called whenever files have been removed.
    std::function<void()> on_progress;
  };

  PurgePass(const Parts& parts, Goal goal) : parts_(parts), goal_(std::move(goal)) {}

  void drop_deleted_tables();
  void purge_tables();
  void empty_value_files();

  bool has_purged() const { return has_purged_; }
  // Of the last step that failed.
  const Status& error() const { return error_; }
  // The time spent on looking for garbage.
  uint64_t survey_ns() const { return survey_ns_; }

 private:
  struct Candidate {
    double share() const { return garbage.bytes / (garbage.bytes + garbage.kept_bytes); }

    uint64_t table = 0;
    TableGarbage garbage;
  };

  std::vector<Candidate> find_candidates(std::set<uint64_t>* unsurveyed);
  void purge_candidates(const std::vector<Candidate>& candidates);
  bool purge(const std::vector<PurgeRequest>& requests);

  const Parts parts_;
  const Goal goal_;
  bool has_purged_ = false;
  Status error_;
  uint64_t survey_ns_ = 0;
};

}  // namespace ashlar
