// Decides when the units of a gateway begin, and which of them share a transaction.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "cluster/commit/lock_set.h"

namespace ashlar::cluster {

// A *batch* is the units that run as one transaction. The queue only saves threads and lost races
// for locks. Isolation comes from the shards' locks.
//
// [ADMIT-1] A unit begins only when no running batch and no older unit conflicts with its slots,
//           except for the older units of its own batch.
// [ADMIT-2] At most kMaximumBatches run. Wide ones also share a budget of slots, because they would
//           otherwise keep meeting those of other gateways.
// [ADMIT-3] A batch that has run for kStallNs delays only the units that need its slots. It counts
//           for no limit, and younger units pass those that wait for it. If a unit was already
//           waiting when the batch began, the batch must first run as long as that wait. So a
//           series of slow batches starves no unit.
// [ADMIT-4] The units of a batch have a shard in common, which becomes its home. A home that fails
//           during the commit thus keeps no key of a unit locked that did not need that shard.
//
// It has no thread or clock.
//
// Threads: one at a time.
class AdmissionQueue {
 public:
  static constexpr std::size_t kMaximumBatches = 128;
  static constexpr std::size_t kMaximumBatchUnits = 128;
  static constexpr std::size_t kMaximumBatchSlots = 1024;
  static constexpr std::size_t kMaximumBatchBytes = std::size_t{256} << 10;
  static constexpr std::size_t kNarrowSlots = 4;  // a unit that writes more is wide
  static constexpr std::size_t kWideSlotBudget = 256;
  static constexpr uint64_t kStallNs = 500'000'000;

  using Ticket = uint64_t;  // above 0; an older unit has a lower one
  using Batch = std::vector<Ticket>;
  struct Demand {
    std::vector<LockId> slots;
    bool writes = false;
    std::size_t batch_units = 1;  // the size of the largest batch that it may be in
    std::size_t bytes = 0;
    uint64_t arrival_ns = 0;
    std::vector<int> shards{0};  // of its slots, ascending
  };

  // A small batch keeps its slots a little longer than it has run, so that the clients that it has
  // just answered can join the next one.
  static uint64_t finish_delay_ms(std::size_t units, uint64_t duration_ns);

  // A unit may come again with its ticket, even before its batch has finished.
  void add(Ticket ticket, Demand demand);
  void remove(Ticket ticket);
  void finish(Ticket first_of_batch);
  // The batches that begin now. Call it after each change, and from time to time while units wait.
  std::vector<Batch> admit(uint64_t now_ns);

 private:
  struct SlotSet {
    void add(const Demand& demand);
    bool conflicts_with(const Demand& demand) const;

    std::bitset<kSlotCount> used;
    std::bitset<kSlotCount> written;
  };
  struct Running {
    Demand demand;  // of all its units
    uint64_t begun_ns = 0;
    std::size_t wide_slots = 0;
  };

  void restart_scan(uint64_t now_ns);
  void count(const Running& batch);
  bool may_be_passed(const Demand& demand, uint64_t now_ns) const;
  bool has_room_for(const Demand& demand) const;
  Batch start_batch(Ticket first, uint64_t now_ns);

  std::map<Ticket, Demand> waiting_;
  std::map<Ticket, Running> running_;
  // A new unit continues the last scan of the queue, so its cost does not grow with the backlog.
  uint64_t scan_ends_ns_ = 0;  // when the fields below become stale
  Ticket scanned_ = 0;
  SlotSet taken_;                       // by running batches, and by the scanned units
  std::map<LockId, uint64_t> stalled_;  // when the oldest stalled batch of a slot began
  std::size_t batches_ = 0;
  std::size_t wide_slots_ = 0;
};

// Whether a request that has not begun is in a backlog, where it is dropped if its client has left.
// `waiting_requests` includes the request itself.
constexpr bool is_in_backlog(uint64_t waited_ns, uint64_t waiting_requests) {
  return waited_ns >= 1'000'000'000 && waiting_requests >= 16;
}

}  // namespace ashlar::cluster
