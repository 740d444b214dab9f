#include "cluster/gateway/admission.h"

#include <algorithm>
#include <utility>

namespace ashlar::cluster {
namespace {

std::size_t wide_slots_of(const AdmissionQueue::Demand& demand) {
  return demand.writes && demand.slots.size() > AdmissionQueue::kNarrowSlots ? demand.slots.size()
                                                                             : 0;
}

}  // namespace

void AdmissionQueue::SlotSet::add(const Demand& demand) {
  for (const LockId slot : demand.slots) {
    used.set(slot);
    if (demand.writes) written.set(slot);
  }
}

bool AdmissionQueue::SlotSet::conflicts_with(const Demand& demand) const {
  return std::ranges::any_of(
      demand.slots, [&](LockId slot) { return (demand.writes ? used : written).test(slot); });
}

uint64_t AdmissionQueue::finish_delay_ms(std::size_t units, uint64_t duration_ns) {
  constexpr uint64_t kMaximumDelayMs = 5;
  if (units == 1 || units > kMaximumBatchUnits / 2) return 0;
  return std::min(kMaximumDelayMs, duration_ns / 8 / 1'000'000);
}

void AdmissionQueue::add(Ticket ticket, Demand demand) {
  waiting_.emplace(ticket, std::move(demand));
  if (ticket <= scanned_) scan_ends_ns_ = 0;
}

void AdmissionQueue::remove(Ticket ticket) {
  waiting_.erase(ticket);
  scan_ends_ns_ = 0;
}

void AdmissionQueue::finish(Ticket first_of_batch) {
  running_.erase(first_of_batch);
  scan_ends_ns_ = 0;
}

void AdmissionQueue::restart_scan(uint64_t now_ns) {
  scan_ends_ns_ = UINT64_MAX;
  scanned_ = batches_ = wide_slots_ = 0;
  taken_ = {};
  stalled_.clear();
  for (const auto& [ticket, batch] : running_) {
    if (now_ns < batch.begun_ns + kStallNs) {
      count(batch);
      continue;
    }
    taken_.add(batch.demand);
    scan_ends_ns_ = std::min(scan_ends_ns_, now_ns + kStallNs);
    for (const LockId slot : batch.demand.slots) {
      uint64_t& begun_ns = stalled_.try_emplace(slot, batch.begun_ns).first->second;
      begun_ns = std::min(begun_ns, batch.begun_ns);
    }
  }
}

// [ADMIT-3]
bool AdmissionQueue::may_be_passed(const Demand& demand, uint64_t now_ns) const {
  return !stalled_.empty() && std::ranges::any_of(demand.slots, [&](LockId slot) {
    const auto found = stalled_.find(slot);
    return found != stalled_.end() && demand.arrival_ns + (now_ns - found->second) >= found->second;
  });
}

void AdmissionQueue::count(const Running& batch) {
  taken_.add(batch.demand);
  ++batches_;
  wide_slots_ += batch.wide_slots;
  scan_ends_ns_ = std::min(scan_ends_ns_, batch.begun_ns + kStallNs);
}

bool AdmissionQueue::has_room_for(const Demand& demand) const {
  return wide_slots_of(demand) == 0 || wide_slots_ < kWideSlotBudget;
}

// A read joins only a batch that it would otherwise wait for, since it then takes exclusive locks.
AdmissionQueue::Batch AdmissionQueue::start_batch(Ticket first, uint64_t now_ns) {
  Running& running = running_[first] = {std::move(waiting_.extract(first).mapped()), now_ns};
  Demand& all = running.demand;
  running.wide_slots = wide_slots_of(all);
  Batch batch{first};
  SlotSet ahead = taken_;
  SlotSet own;
  own.add(all);
  for (auto next = waiting_.upper_bound(first);
       next != waiting_.end() && all.writes && batch.size() < all.batch_units;) {
    const auto& [ticket, demand] = *next++;
    if (all.slots.size() + demand.slots.size() > kMaximumBatchSlots ||
        all.bytes + demand.bytes > kMaximumBatchBytes)
      break;
    const auto is_unused = [&used = demand.shards](int shard) {
      return !std::ranges::binary_search(used, shard);
    };
    if (batch.size() >= demand.batch_units || std::ranges::all_of(all.shards, is_unused) ||
        ahead.conflicts_with(demand) || (!demand.writes && !own.conflicts_with(demand))) {
      if (!may_be_passed(demand, now_ns)) ahead.add(demand);
      continue;
    }
    own.add(demand);
    std::erase_if(all.shards, is_unused);  // [ADMIT-4]
    all.slots.insert(all.slots.end(), demand.slots.begin(), demand.slots.end());
    all.bytes += demand.bytes;
    all.batch_units = std::min(all.batch_units, demand.batch_units);
    running.wide_slots += wide_slots_of(demand);
    waiting_.erase(batch.emplace_back(ticket));
  }
  count(running);
  return batch;
}

std::vector<AdmissionQueue::Batch> AdmissionQueue::admit(uint64_t now_ns) {
  std::vector<Batch> batches;
  if (waiting_.empty()) return batches;
  if (now_ns >= scan_ends_ns_) restart_scan(now_ns);
  for (auto next = waiting_.upper_bound(scanned_);
       next != waiting_.end() && batches_ < kMaximumBatches;) {
    const auto& [ticket, demand] = *next++;
    scanned_ = ticket;
    if (taken_.conflicts_with(demand) || !has_room_for(demand) || running_.contains(ticket)) {
      if (!may_be_passed(demand, now_ns)) taken_.add(demand);
    } else {
      batches.push_back(start_batch(ticket, now_ns));
      next = waiting_.upper_bound(scanned_);
    }
  }
  return batches;
}

}  // namespace ashlar::cluster
