// Decides when a replica's applier runs, and which reads may go on.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "cluster/group/applier.h"
#include "cluster/group/driver.h"

namespace ashlar::cluster {

// One job runs at a time.
//
// Ownership: must outlive its job; see is_busy().
// Threads:   the state machine's.
class ApplyQueue {
 public:
  struct Parts {
    const GroupContext& context;
    GroupDriver& driver;
    Replica& replica;
    const raft::GroupLog& log;
    Applier::CreateChild create_child;
    std::function<void()> job_ended;
  };

  explicit ApplyQueue(Parts parts);

  // The members after a committed entry.
  void note_members(uint64_t index, Members members) { members_[index] = std::move(members); }
  // Swaps in the snapshot that the replica has received, in place of any entries not yet applied.
  void install(const SlotRange& slots, std::function<void(const Status&)> done);
  // Calls back once that entry is applied; with false if it will not be soon.
  void when_applied(uint64_t index, Replica::ReadCallback callback);
  void fail_readers() { release_readers(false); }
  // Starts a job if there is work. The entries up to `commit` are committed and on disk.
  void advance(uint64_t commit);
  void tick();
  // Starts no more jobs, and cuts a waiting one short.
  void stop();

  bool is_busy() const { return is_busy_; }
  // An ordinary commit has been waiting for the disk for seconds.
  bool is_stalled() const;
  uint64_t applied_index() const { return applied_; }
  // The log is needed only after this entry, even after a power failure.
  uint64_t durable_index() const { return durable_; }

 private:
  struct Installation {
    SlotRange slots;
    std::function<void(const Status&)> done;
  };

  void choose_entries(uint64_t commit);
  void finish();
  void release_readers(bool is_confirmed);

  const Parts parts_;
  uint64_t applied_;
  uint64_t durable_;
  std::map<uint64_t, Members> members_;
  std::optional<Installation> installation_;
  std::multimap<uint64_t, Replica::ReadCallback> readers_;
  bool is_busy_ = false;
  bool is_failing_ = false;
  bool is_stopped_ = false;
  bool must_wait_ = false;  // the last job has left work that is not short
  uint64_t ticks_ = 0;      // since a job began or ended
  uint64_t task_bytes_ = 0;

  // The job's, while it runs.
  Applier applier_;
  Applier::Task task_;
  Applier::Outcome outcome_;
};

}  // namespace ashlar::cluster
