// How a command that spans shards reads them: under its locks, or at a cut.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/commit/span.h"
#include "cluster/span/fetched_rows.h"
#include "cluster/span/row_merger.h"
#include "cluster/span/waiting.h"
#include "read/user_cursor.h"
#include "txn/scan_stop.h"

namespace ashlar::cluster {

// The first failure stays, since a handler may swallow an error.
//
// Threads: one at a time, which may wait.
class ShardAccess {
 public:
  virtual ~ShardAccess() = default;

  virtual const Topology& topology() const = 0;
  int shard_of(LockId slot) const {
    return topology().of_slot(static_cast<int>(slot))->shape.slots.first;
  }
  std::vector<int> shards_of(SlotRange slots) const;
  std::vector<int> all_shards() const { return shards_of(SlotRange::all()); }
  virtual uint64_t now_ms() const = 0;
  virtual bool has_unique_indexes() const = 0;

  // Before a key of these slots is read or written. `keys` are likely to be read.
  virtual Status claim(const LockSet& locks, const std::vector<std::string>& keys = {}) = 0;
  Status claim_prefix(std::string_view prefix);
  virtual bool has_claimed(std::string_view name) const = 0;
  Result<ByShard<Response>> read(ByShard<Request> requests);
  // Snapshots of the shards that have keys of that prefix, without the transaction's writes.
  virtual Result<const Cut*> cut_for_query(std::string_view prefix) = 0;
  // If true, note_query() must follow each query at that cut, before its result is shown.
  virtual bool records_reads() const { return false; }
  virtual Status note_query(std::string_view /*prefix*/, QueryReads* /*reads*/) { return {}; }

  // For a cursor over these slots, which sets the range to the keys that it has passed.
  virtual std::shared_ptr<KeyRange> track_scan(const CursorBounds& /*bounds*/,
                                               SlotRange /*slots*/) {
    return nullptr;
  }

  const Status& failure() const { return failure_; }
  std::size_t received_bytes() const { return received_bytes_; }

  // A read through a cut of cut_for_query() has found a snapshot gone.
  Status note_loss() { return note({{Outcome::kLost}, {}}); }
  // Of the first failure, or kOk.
  Outcome outcome() const { return outcome_; }
  // Null unless that stored key of a client was fetched.
  const FetchedRows::Row* find_fetched(std::string_view key) const;

  FetchedRows fetched;

 protected:
  virtual Responses send(ByShard<Request> requests) = 0;
  virtual Status describe(const Response& failed) const = 0;
  Status note(const Responses& responses);

  Status failure_;
  Outcome outcome_ = Outcome::kOk;
  std::size_t received_bytes_ = 0;
};

// Takes the locks as they are needed.
class LockedAccess final : public ShardAccess {
 public:
  // A transaction is refused once it has held locks for so long.
  static constexpr uint64_t kLongestHoldNs = 10'000'000'000;

  // All locks that it asks for are added to `wanted`, for the next attempt.
  LockedAccess(Span* span, LockSet* wanted) : span_(*span), wanted_(*wanted) {}

  ByShard<Request> plan(const LockSet& locks, const std::vector<std::string>& keys) const;
  Status lock(ByShard<Request> requests, bool in_order);
  // Not ok if a watched or read key has changed.
  const Status& change() const { return change_; }

  const Topology& topology() const override { return *span_.topology(); }
  uint64_t now_ms() const override { return now_ms_; }
  bool has_unique_indexes() const override { return span_.has_unique_indexes(); }
  Status claim(const LockSet& locks, const std::vector<std::string>& keys) override;
  bool has_claimed(std::string_view name) const override;
  Result<const Cut*> cut_for_query(std::string_view prefix) override;

 private:
  Responses send(ByShard<Request> requests) override;
  Status describe(const Response& failed) const override;
  Responses wait(const std::function<void(TakeResponses)>& begin);

  Span& span_;
  LockSet& wanted_;
  uint64_t now_ms_ = UINT64_MAX;
  uint64_t locked_ns_ = 0;
  Status change_;
  std::optional<Cut> cut_;
};

// Takes no lock, and records what it has read.
class CutAccess : public ShardAccess {
 public:
  struct Reads {
    std::set<std::string> keys;
    std::vector<KeyRange> ranges;
  };
  struct Scan {
    std::shared_ptr<KeyRange> passed;
    SlotRange slots;
    uint64_t number = 0;  // CursorBounds::scan
  };

  CutAccess(std::shared_ptr<const Cut> cut, const Coordinator* coordinator, bool records_reads)
      : cut_(std::move(cut)), coordinator_(*coordinator), records_reads_(records_reads) {}

  const Cut& cut() const { return *cut_; }
  const ByShard<Reads>& reads() const { return reads_; }
  const std::vector<Scan>& scans() const { return scans_; }
  // A query that an index answers has read documents under its prefix that reads() does not name.
  const std::set<std::string>& queried_prefixes() const { return queried_prefixes_; }
  // Those that a commit needs for what was read and written.
  const LockSet& claimed() const { return claimed_; }
  std::size_t memory_bytes() const { return read_bytes_; }

  const Topology& topology() const override { return *cut_->topology; }
  uint64_t now_ms() const override { return cut_->now_ms; }
  bool has_unique_indexes() const override { return cut_->has_unique_indexes; }
  Status claim(const LockSet& locks, const std::vector<std::string>& keys) override;
  bool has_claimed(std::string_view name) const override { return claimed_.has_key(name); }
  Result<const Cut*> cut_for_query(std::string_view prefix) override;
  bool records_reads() const override { return records_reads_; }
  // Leaves the ranges that it has recorded in `reads`.
  Status note_query(std::string_view prefix, QueryReads* reads) override;
  std::shared_ptr<KeyRange> track_scan(const CursorBounds& bounds, SlotRange slots) override;
  void stop_scans(const ScanStops& stops);

 protected:
  Responses send(ByShard<Request> requests) override;
  void record(int shard, Request request, const Response& response);

  std::shared_ptr<const Cut> cut_;

 private:
  Status describe(const Response& failed) const override;

  const Coordinator& coordinator_;
  const bool records_reads_;
  ByShard<Reads> reads_;
  std::vector<Scan> scans_;
  std::set<std::string> queried_prefixes_;
  LockSet claimed_{LockMode::kExclusive};
  std::size_t read_bytes_ = 0;
};

// Rows of one shard from a kScan.
struct ScanBatch {
  std::size_t size() const { return response.rows.size(); }
  std::string_view position(std::size_t number) const { return response.rows[number].key; }
  bool is_descending() const { return rest.reverse; }
  StoredRow& row() { return response.rows[next]; }

  int shard = 0;
  Request rest{};  // asks for the next batch
  Response response{.has_more = true};
  std::size_t next = 0;
};

// Each request is a kScan. The access must outlive the result.
RowMerger<ScanBatch> scan_shards(ShardAccess* access, ByShard<Request> requests);

}  // namespace ashlar::cluster
