// Notices when keys expire. The engine does not: it only hides such keys, and drops them later.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/snapshot.h"
#include "env/serial_queue.h"
#include "server/run/deadline_index.h"
#include "server/state/server_state.h"
#include "txn/write_set.h"

namespace ashlar::redis {

// Whether a range of stored keys may hold keys that clients can name. An empty `to` means no end.
bool covers_client_keys(std::string_view from, std::string_view to);

// Keeps deadlines in memory, and stores nothing. Every commit updates them.
//
// While only INFO needs it, the index is a sample, by hash, of the keys that were written since the
// database was opened. While notifications or tracking need every key, it is *complete*: a scan
// fills it. If memory does not suffice, it keeps the deadlines before a *horizon*, and scans again
// as that approaches.
//
// The complete index also has an entry for each hash whose fields expire. At its time the hash is
// read for the next deadline, and reported as changed.
//
// [EXPIRY-1] A key is not reported while a batch is open that still sees it, and may extend it.
// [EXPIRY-2] A key is reported before the events of the write that replaces it.
// [EXPIRY-3] A snapshot keeps compactions from dropping expired keys that a scan has yet to find.
// [EXPIRY-4] Keys that expire during CLIENT PAUSE are reported after it.
// [EXPIRY-5] A long write may store a key again with a deadline that has been reported meanwhile.
//            That is no second expiry.
//
// Threads: any.
class ExpiryWatch {
 public:
  using Expired = std::span<const DeadlineIndex::Entry>;
  using Writes = std::span<const WriteSet::Write>;
  // They are called with the watch's lock held.
  struct Hooks {
    std::function<bool()> needs_all_keys;
    std::function<void(Expired expired)> report;
    // Fields of the hash with this stored key may have expired by `time_ms`.
    std::function<void(std::string_view key, uint64_t time_ms)> report_fields;
  };

  ExpiryWatch(ServerState* server, Shard* shard, Hooks hooks);
  ~ExpiryWatch() { stop(); }
  void stop();

  // The callers of the following functions have a lease, or the writer's role.
  // After the database was opened or replaced.
  void open();
  // Makes the index complete if that is needed now, with the keys that lived `age_ms` ago.
  void update_mode(uint64_t age_ms);
  // If so, only writes with a deadline concern it.
  bool is_idle() const { return is_idle_; }
  // After a commit has become visible, whose writer saw the keys as of `time_ms`.
  void note_writes(Writes writes, uint64_t time_ms);

 private:
  struct Scan {
    std::string position;  // the first stored key that it has not passed
    uint64_t begun_ms = 0;
    std::optional<Snapshot> next_pin;
    // Keys of which the index knows better than the scan's cursor.
    std::set<std::string, std::less<>> written;   // during the present step
    std::set<std::string, std::less<>> reported;  // from `position` on
  };

  void step();
  // Returns false if more are due.
  bool report_due(uint64_t until_ms) ASHLAR_REQUIRES(mutex_);
  void report(Expired expired) ASHLAR_REQUIRES(mutex_);
  void note_write(const WriteSet::Write& write, uint64_t time_ms) ASHLAR_REQUIRES(mutex_);
  bool was_reported(std::string_view key, uint64_t deadline_ms) const ASHLAR_REQUIRES(mutex_);
  // Keeps an earlier time that the hash has.
  void watch_fields(std::string_view key, uint64_t at_ms) ASHLAR_REQUIRES(mutex_);
  void check_fields(const std::vector<std::string>& keys);
  bool is_sampled(std::string_view key) const ASHLAR_REQUIRES(mutex_);
  std::size_t memory_limit() const;
  void trim() ASHLAR_REQUIRES(mutex_);
  void plan(uint64_t now_ms) ASHLAR_REQUIRES(mutex_);
  void begin_scan(uint64_t from_ms) ASHLAR_REQUIRES(mutex_);
  void end_completeness() ASHLAR_REQUIRES(mutex_);
  // Returns whether the scan should go on at once.
  bool advance_scan();
  void schedule() ASHLAR_REQUIRES(mutex_);

  ServerState& server_;
  Shard& shard_;
  const Hooks hooks_;
  std::atomic<bool> is_idle_{true};

  Mutex mutex_;
  DeadlineIndex index_ ASHLAR_GUARDED_BY(mutex_);
  std::vector<std::string> due_hashes_ ASHLAR_GUARDED_BY(mutex_);
  bool is_complete_ ASHLAR_GUARDED_BY(mutex_) = false;
  unsigned sample_shift_ ASHLAR_GUARDED_BY(mutex_) = 0;  // for new entries; 0 while complete
  uint64_t needed_ns_ ASHLAR_GUARDED_BY(mutex_) = 0;     // when all keys were last needed
  uint64_t horizon_ms_ ASHLAR_GUARDED_BY(mutex_) = UINT64_MAX;
  uint64_t reported_ms_ ASHLAR_GUARDED_BY(mutex_) = 0;  // later deadlines were not reported
  // [EXPIRY-5] The latest expiries that were reported: each deadline, and the hash of its key.
  std::set<std::pair<uint64_t, uint64_t>> recent_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t wake_ms_ ASHLAR_GUARDED_BY(mutex_) = UINT64_MAX;
  std::optional<Snapshot> pin_ ASHLAR_GUARDED_BY(mutex_);  // [EXPIRY-3]
  std::optional<Scan> scan_ ASHLAR_GUARDED_BY(mutex_);
  // Of the present or last scan: the earliest deadline that it looks for.
  uint64_t scanned_from_ms_ ASHLAR_GUARDED_BY(mutex_) = 0;
  uint64_t scan_duration_ms_ ASHLAR_GUARDED_BY(mutex_) = 0;
  // Rises when the scan's present step becomes useless.
  uint64_t scan_version_ ASHLAR_GUARDED_BY(mutex_) = 0;

  SerialQueue queue_;
  Timer timer_;
};

}  // namespace ashlar::redis
