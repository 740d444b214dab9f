// A job's batches on a cluster node's port, where a transaction has only one hash slot.
//
// Each slot has its own record, so its position commits with its documents. The job's record moves
// on when all slots have finished a page. Concurrent transactions share their Raft rounds.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "bulk/batch_policy.h"
#include "bulk/job_change.h"

namespace ashlar::bulk {

// Whether the database refuses a transaction over several slots.
Result<bool> needs_slot_batches(Database& database);

// Deletes some of the records with this prefix. Returns true if there were none.
Result<bool> remove_slot_records(Database& database, std::string_view prefix);

// The batches of one page.
//
// Ownership: the change must outlive it.
// Threads:   one at a time; advance() starts others and waits for them.
class SlotBatches {
 public:
  // Says whether the job still exists and is unfinished. Any thread may call it.
  using IsRunning = std::function<Result<bool>()>;

  SlotBatches(const JobChange& change, std::string_view record_prefix,
              std::vector<std::string> keys);

  bool is_done() const { return slots_.empty(); }
  // Works for a moment. Adds to `*changed`, and after an error sets `*failed_key`.
  Status advance(Database& database, const IsRunning& is_running, uint64_t* changed,
                 std::string* failed_key);

 private:
  struct Slot {
    int number = 0;
    std::vector<std::string> keys{};
    std::size_t done = 0;  // of those
    Attempts attempts{};
    uint64_t changed = 0;  // in this call of advance()
    Status failure{};
  };

  Status commit_batch(Database& database, const IsRunning& is_running, Slot* slot,
                      std::size_t* tried) const;

  const JobChange& change_;
  const std::string record_prefix_;
  std::vector<Slot> slots_;  // with keys left, ascending, so that neighbours share a leader
};

}  // namespace ashlar::bulk
