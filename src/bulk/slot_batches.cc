#include "bulk/slot_batches.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <utility>

#include "api/database_internals.h"
#include "base/try.h"
#include "bulk/job_record.h"
#include "resp/hash_slot.h"

namespace ashlar::bulk {
namespace {

constexpr std::size_t kSlotThreads = 32;
constexpr std::chrono::milliseconds kSlotStepTime{200};
constexpr uint64_t kRecordsRemovedAtOnce = 1024;

// Calls work(0) to work(count - 1) on several threads. A thread stops when its call returns false.
void work_in_parallel(std::size_t count, const std::function<bool(std::size_t)>& work) {
  std::atomic<std::size_t> next = 0;
  const auto take_turns = [&] {
    for (std::size_t number = next++; number < count && work(number);) number = next++;
  };
  std::vector<std::future<void>> threads;
  while (threads.size() < std::min(count, kSlotThreads))
    threads.push_back(std::async(std::launch::async, take_turns));
  for (std::future<void>& thread : threads) thread.get();
}

}  // namespace

Result<bool> needs_slot_batches(Database& database) {
  if (!DatabaseInternals::is_connected(database)) return false;
  Transaction probe = DatabaseInternals::begin(database, {}, {0});
  if (const Status first = probe.exists(job_key("{a}")).status(); !first.ok()) {
    if (!first.is(StatusCode::kInvalidArgument)) return first;
    return Status::invalid_argument(std::string(first.message()) + "; a job needs the keys " +
                                    job_key("*"));
  }
  const Status second = probe.exists(job_key("{b}")).status();
  if (second.ok()) return false;
  if (second.is(StatusCode::kInvalidArgument)) return true;
  return second;
}

// A range deletion would end the change feeds on a node's port.
Result<bool> remove_slot_records(Database& database, std::string_view prefix) {
  const KeyRange found = database.keys(prefix, {.limit = kRecordsRemovedAtOnce});
  std::vector<std::string> keys;
  for (const std::string_view key : found) keys.emplace_back(key);
  ASHLAR_TRY(found.status());
  std::vector<Status> outcomes(keys.size());
  work_in_parallel(keys.size(),
                   [&](std::size_t i) { return (outcomes[i] = database.del(keys[i])).ok(); });
  for (const Status& outcome : outcomes) ASHLAR_TRY(outcome);
  return keys.empty();
}

SlotBatches::SlotBatches(const JobChange& change, std::string_view record_prefix,
                         std::vector<std::string> keys)
    : change_(change), record_prefix_(record_prefix), slots_(redis::kHashSlots) {
  for (std::string& key : keys) {
    const int number = redis::hash_slot(key);
    Slot& slot = slots_[static_cast<std::size_t>(number)];
    slot.number = number;
    slot.keys.push_back(std::move(key));
  }
  std::erase_if(slots_, [](const Slot& slot) { return slot.keys.empty(); });
}

Status SlotBatches::advance(Database& database, const IsRunning& is_running, uint64_t* changed,
                            std::string* failed_key) {
  const Clock::time_point end = Clock::now() + kSlotStepTime;
  work_in_parallel(slots_.size(), [&](std::size_t i) {
    Slot& slot = slots_[i];
    do {
      std::size_t tried = 0;
      const Status status = commit_batch(database, is_running, &slot, &tried);
      if (status.ok()) {
        slot.attempts.note_success();
      } else {
        slot.failure = slot.attempts.note_failure(database, status, tried);
      }
      if (!slot.failure.ok() || Clock::now() >= end) return false;
    } while (slot.done < slot.keys.size());
    return true;
  });
  Status failure;
  for (Slot& slot : slots_) {
    *changed += std::exchange(slot.changed, 0);
    if (slot.failure.ok() || !failure.ok()) continue;
    failure = slot.failure;
    *failed_key = slot.keys[slot.done];
  }
  std::erase_if(slots_, [](const Slot& slot) { return slot.done == slot.keys.size(); });
  return failure;
}

Status SlotBatches::commit_batch(Database& database, const IsRunning& is_running, Slot* slot,
                                 std::size_t* tried) const {
  const std::string key = slot_key(record_prefix_, slot->number);
  Transaction transaction =
      DatabaseInternals::begin(database, {.owner = "in_batches"}, {slot->attempts.conflicts()});
  ASHLAR_TRY_ASSIGN(const std::optional<JobRecord> stored, read_record(transaction, key));
  // The slots' records are removed after the job has ended. So if the job is running after that
  // read, a missing record means that the slot has not begun.
  if (!stored) {
    ASHLAR_TRY_ASSIGN(const bool may_begin, is_running());
    if (!may_begin) slot->done = slot->keys.size();
    if (!may_begin) return {};
  }
  JobRecord record = stored.value_or(JobRecord());
  const Keys left = keys_after(slot->keys, record.position);
  slot->done = slot->keys.size() - left.size();
  if (left.empty()) return {};
  const Keys batch = left.first(*tried = std::min(left.size(), slot->attempts.batch_size()));
  ASHLAR_TRY_ASSIGN(const uint64_t changed, change_.apply(transaction, batch));
  record.position = batch.back();
  record.changed += changed;
  ASHLAR_TRY(transaction.set(key, record.to_text()));
  ASHLAR_TRY(transaction.commit());
  slot->done += batch.size();
  slot->changed += changed;
  return {};
}

}  // namespace ashlar::bulk
