#include "cluster/span/shard_access.h"

#include <algorithm>
#include <utility>

#include "base/key_prefix.h"
#include "base/try.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/commit/operations.h"
#include "commands/core/errors.h"
#include "types/key.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kFirstBatchRows = 16;
constexpr uint64_t kLargestBatchRows = 4096;
constexpr std::size_t kBytesPerRecordedRead = 96;

// What is left of a scan's range after its batch.
void pass_batch(const Response& batch, Request* scan) {
  const std::string& last = batch.rows.back().key;
  KeyRange& range = scan->ranges[0];
  scan->reverse ? range.to = last : range.from = last + '\0';
}

// A script may look at one end of a collection again and again.
Result<ByShard<Response>> read_batches(ShardAccess& access, ByShard<Request> scans) {
  constexpr uint64_t kLargestKeptBatch = 1024;
  constexpr std::size_t kMaximumKeptBytes = std::size_t{1} << 20;
  const auto& [shard, scan] = *scans.begin();
  if (!scan.keys.empty() || !is_collection_record(scan.ranges[0].from) ||
      scan.limit > kLargestKeptBatch)
    return access.read(std::move(scans));
  if (const Response* const kept = access.fetched.find_batch(shard, scan))
    return ByShard<Response>{{shard, *kept}};
  ASHLAR_TRY_ASSIGN(ByShard<Response> responses, access.read(scans));
  if (access.fetched.bytes() < kMaximumKeptBytes)
    access.fetched.add_batch(shard, scan, responses[shard]);
  return responses;
}

}  // namespace

std::vector<int> ShardAccess::shards_of(SlotRange slots) const {
  std::vector<int> shards;
  for (const ShardView& shard : topology().shards) {
    if (shard.shape.slots.overlaps(slots)) shards.push_back(shard.shape.slots.first);
  }
  return shards;
}

const FetchedRows::Row* ShardAccess::find_fetched(std::string_view key) const {
  return is_collection_record(key) ? nullptr : fetched.find(shard_of(slot_of_stored(key)), key);
}

Status ShardAccess::note(const Responses& responses) {
  for (const auto& [shard, response] : responses.of_shard) {
    for (const StoredRow& row : response.rows) received_bytes_ += row.key.size() + row.value.size();
  }
  if (outcome_ == Outcome::kOk) outcome_ = responses.worst.outcome;
  if (failure_.ok() && !responses.ok()) failure_ = describe(responses.worst);
  return failure_;
}

Result<ByShard<Response>> ShardAccess::read(ByShard<Request> requests) {
  ASHLAR_TRY(failure_);
  Responses responses = send(std::move(requests));
  ASHLAR_TRY(note(responses));
  return std::move(responses.of_shard);
}

Status ShardAccess::claim_prefix(std::string_view prefix) {
  LockSet locks;
  locks.add_prefix(prefix);
  return claim(locks);
}

// --- LockedAccess ---

ByShard<Request> LockedAccess::plan(const LockSet& locks,
                                    const std::vector<std::string>& keys) const {
  ByShard<Request> requests;
  for (const ShardView& shard : topology().shards) {
    LockSet part = locks.part_for(shard.shape.slots);
    const LockSet* const held = span_.locks_on(shard.shape.slots.first);
    if (held == nullptr ? !part.empty() : !held->includes(part))
      requests[shard.shape.slots.first].locks = std::move(part);
  }
  for (const std::string& key : keys) {
    if (const auto found = requests.find(shard_of(slot_of_stored(key))); found != requests.end())
      found->second.keys.push_back(key);
  }
  return requests;
}

Responses LockedAccess::wait(const std::function<void(TakeResponses)>& begin) {
  return wait_for(span_.coordinator(), begin, wait_holding(received_bytes_));
}

Status LockedAccess::lock(ByShard<Request> requests, bool in_order) {
  ASHLAR_TRY(failure_);
  Responses responses =
      wait([&](TakeResponses done) { span_.lock(std::move(requests), in_order, std::move(done)); });
  ASHLAR_TRY(note(responses));
  if (responses.worst.has_changed) {
    change_ = responses.worst.error.empty()
                  ? Status::conflict("a watched key has changed")
                  : Status::conflict(redis::read_error(responses.worst.error).message);
  }
  for (auto& [shard, response] : responses.of_shard) {
    if (locked_ns_ == 0) now_ms_ = std::min(now_ms_, response.now_ms);
    for (StoredRow& row : response.rows) fetched.add(shard, std::move(row), true);
  }
  cut_.reset();  // it may be older than the new locks
  if (locked_ns_ == 0) locked_ns_ = span_.coordinator().now_ns();
  return {};
}

Status LockedAccess::claim(const LockSet& locks, const std::vector<std::string>& keys) {
  ByShard<Request> requests = plan(locks, keys);
  if (requests.empty()) return failure_;
  wanted_.merge(locks);
  return lock(std::move(requests), false);
}

bool LockedAccess::has_claimed(std::string_view name) const {
  const LockSet* const held = span_.locks_on(shard_of(slot_of(name)));
  return held != nullptr && held->has_key(name);
}

Result<const Cut*> LockedAccess::cut_for_query(std::string_view prefix) {
  ASHLAR_TRY(claim_prefix(prefix));
  if (cut_) return &*cut_;
  Cut* const cut = &cut_.emplace();
  ASHLAR_TRY(note(wait([&](TakeResponses done) { span_.pin(0, cut, std::move(done)); })));
  return cut;
}

// The locks keep the data as it is at a query's snapshots, but not the time. Keys are read there
// too, so that a document which the query has chosen does not expire before it is changed.
Responses LockedAccess::send(ByShard<Request> requests) {
  for (auto& [shard, request] : requests) {
    if (cut_ && request.verb == Verb::kGet && cut_->snapshots.contains(shard))
      request.snapshot = cut_->snapshots.at(shard)->token;
  }
  return wait([&](TakeResponses done) {
    if (span_.coordinator().now_ns() <= locked_ns_ + kLongestHoldNs)
      return span_.call(std::move(requests), std::move(done));
    done({Response::failure(
              Status::too_large("a transaction across shards may hold its locks for 10 seconds")),
          {}});
  });
}

// It is no error of the command, so that an EXEC or a script ends.
Status LockedAccess::describe(const Response& failed) const {
  return Status::aborted(failed.error);
}

// --- CutAccess ---

Status CutAccess::claim(const LockSet& locks, const std::vector<std::string>& /*keys*/) {
  claimed_.merge(locks);
  claimed_.ids.erase(std::ranges::lower_bound(claimed_.ids, LockId{kSlotCount}),
                     claimed_.ids.end());
  return failure_;
}

Result<const Cut*> CutAccess::cut_for_query(std::string_view prefix) {
  ASHLAR_TRY(claim_prefix(prefix));
  return cut_.get();
}

Status CutAccess::note_query(std::string_view prefix, QueryReads* reads) {
  if (records_reads_ && queried_prefixes_.emplace(prefix).second)
    read_bytes_ += kBytesPerRecordedRead + prefix.size();
  for (auto& [shard, ranges] : reads->ranges) {
    if (reads->untraced.contains(shard) || read_bytes_ > QueryReads::kMaximumBytes) {
      ranges.clear();
      for (StoredRange& range : redis::stored_ranges_of(0, prefix, end_of_prefix(prefix)))
        ranges.push_back({std::move(range.from), std::move(range.to)});
    }
    for (const KeyRange& range : ranges) {
      reads_[shard].ranges.push_back(range);
      read_bytes_ += kBytesPerRecordedRead + range.from.size() + range.to.size();
    }
  }
  return {};
}

std::shared_ptr<KeyRange> CutAccess::track_scan(const CursorBounds& bounds, SlotRange slots) {
  if (!records_reads_) return nullptr;
  read_bytes_ += kBytesPerRecordedRead + bounds.from.size() + bounds.to.size();
  scans_.push_back(
      {std::make_shared<KeyRange>(KeyRange{bounds.from, bounds.to}), slots, bounds.scan});
  return scans_.back().passed;
}

void CutAccess::stop_scans(const ScanStops& stops) {
  std::erase_if(scans_, [&](const Scan& scan) {
    const auto stop = stops.find(scan.number);
    return stop != stops.end() && !stop->second.narrow(&scan.passed->from, &scan.passed->to);
  });
}

Responses CutAccess::send(ByShard<Request> requests) {
  std::vector<std::pair<Target, Request>> calls;
  for (auto& [shard, request] : requests) {
    const Coordinator::Lease& snapshot = *cut_->snapshots.at(shard);
    request.snapshot = snapshot.token;
    if (const auto own = cut_->overlays.find(shard); own != cut_->overlays.end())
      request.tokens = own->second.branches;
    calls.emplace_back(snapshot.target, request);
  }
  const WaitKind kind = wait_holding(received_bytes_);
  Responses responses = ask_shards(coordinator_, calls, kind);
  // A shard is busy while a split reopens its database.
  for (const uint64_t begun_ns = coordinator_.now_ns();
       responses.worst.outcome == Outcome::kBusy;) {
    const uint64_t now_ns = coordinator_.now_ns();
    if (now_ns > begun_ns + kRequestTimeoutNs) break;
    coordinator_.new_signal()->wait_until(now_ns + retry_pause_ns(now_ns - begun_ns), kind);
    responses = ask_shards(coordinator_, calls, kind);
  }
  for (auto& [shard, request] : requests) {
    if (responses.ok()) record(shard, std::move(request), responses.of_shard.at(shard));
  }
  return responses;
}

void CutAccess::record(int shard, Request request, const Response& response) {
  if (!records_reads_) return;
  if (request.verb == Verb::kGet) {
    for (const std::string& key : request.keys) {
      if (reads_[shard].keys.insert(key).second) read_bytes_ += kBytesPerRecordedRead + key.size();
    }
  } else if (request.verb == Verb::kScan &&
             (!request.keys.empty() || is_collection_record(request.ranges[0].from))) {
    // The cursors of other scans use track_scan().
    KeyRange seen = request.ranges[0];
    if (response.has_more) {
      pass_batch(response, &request);
      request.reverse ? seen.from = request.ranges[0].to : seen.to = request.ranges[0].from;
    }
    read_bytes_ += kBytesPerRecordedRead + seen.from.size() + seen.to.size();
    reads_[shard].ranges.push_back(std::move(seen));
  }
}

Status CutAccess::describe(const Response& failed) const {
  return failed.outcome == Outcome::kFailed ? redis::error_status(redis::read_error(failed.error))
                                            : snapshot_is_lost();
}

// --- Scans ---

RowMerger<ScanBatch> scan_shards(ShardAccess* access, ByShard<Request> requests) {
  RowMerger<ScanBatch> rows(
      [access](std::vector<ScanBatch> batches) -> Result<std::vector<ScanBatch>> {
        std::erase_if(batches, [](const ScanBatch& each) { return !each.response.has_more; });
        if (batches.empty()) return batches;
        ByShard<Request> scans;
        for (const ScanBatch& batch : batches) scans[batch.shard] = batch.rest;
        ASHLAR_TRY_ASSIGN(ByShard<Response> responses, read_batches(*access, std::move(scans)));
        for (ScanBatch& batch : batches) {
          Response& response = batch.response = std::move(responses[batch.shard]);
          response.has_more = response.has_more && !response.rows.empty();
          if (response.has_more) pass_batch(response, &batch.rest);
          batch.rest.limit = std::min(kLargestBatchRows, 4 * batch.rest.limit);
          batch.next = 0;
        }
        return batches;
      });
  for (auto& [shard, request] : requests) {
    request.limit = std::min(request.limit, kFirstBatchRows);
    rows.batches.push_back({shard, std::move(request)});
  }
  return rows;
}

}  // namespace ashlar::cluster
