// Writes the log changes of all of a node's groups, one batch and one sync at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "cluster/group/disk_health.h"
#include "cluster/group/driver.h"
#include "cluster/group/node_context.h"

namespace ashlar::cluster {

// Batches are numbered from 1. One that fails is repeated until it succeeds.
//
// Threads: the state machine's.
class LogQueue {
 public:
  // `written` is called after each batch.
  LogQueue(const GroupContext& context, GroupDriver* driver, std::function<void()> written);

  // The batch that collects changes, and its number.
  raft::LogBatch* batch() { return &open_; }
  uint64_t open_number() const { return started_ + 1; }
  // The batches up to this one are on disk.
  uint64_t written_number() const { return written_; }
  uint64_t unwritten_bytes() const { return open_.bytes() + writing_bytes_; }

  bool is_idle() const { return started_ == written_; }
  bool can_start() const { return is_idle() && !open_.empty(); }
  // Begins to write the open batch if it can.
  void start();
  void tick();

  // Why nothing reaches the disk; empty if the log works.
  std::string problem() const;
  const DiskHealth& health() const { return health_; }

 private:
  void write();
  void finish();

  const GroupContext& context_;
  GroupDriver& driver_;
  const std::function<void()> on_written_;
  raft::LogBatch open_;
  uint64_t started_ = 0;
  uint64_t written_ = 0;
  uint64_t writing_bytes_ = 0;
  DiskHealth health_;
  Status failure_;
  int retry_ticks_ = 0;

  // The job's, while it runs.
  raft::LogBatch writing_;
  Status outcome_;
};

}  // namespace ashlar::cluster
