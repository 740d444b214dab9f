#include "cluster/span/span_transaction.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/head_mark.h"
#include "base/key_prefix.h"
#include "base/mutants.h"
#include "base/try.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/commit/operations.h"
#include "cluster/span/unique_values.h"
#include "txn/read_set.h"

namespace ashlar::cluster {

GatewayTransaction::GatewayTransaction(Parts parts, const redis::OpenTransaction& options,
                                       std::unique_ptr<CutAccess> access)
    : parts_(std::move(parts)),
      is_serializable_(options.is_serializable),
      is_read_only_(options.is_read_only),
      has_immediate_uniqueness_(options.has_immediate_uniqueness),
      may_backdate_(options.turn_id != 0 && !options.is_deferred),
      begun_ns_(parts_.coordinator.now_ns()),
      access_(std::move(access)),
      backend_(std::make_shared<SpanBackend>(access_.get(), 0, parts_.memory_limit)) {
  backend_->expiring_reads().set_enabled(is_serializable_ && !is_read_only_);
}

bool GatewayTransaction::is_too_old() const {
  return parts_.age_limit_ms != 0 &&
         (parts_.coordinator.now_ns() - begun_ns_) / 1'000'000 >= parts_.age_limit_ms;
}

Status GatewayTransaction::check_writes(std::size_t count_before) {
  if (access_->memory_bytes() > parts_.memory_limit)
    return Status::too_large("the transaction has read too many keys for half of client-memory");
  if (backend_->write_count() == count_before) return {};
  if (is_read_only_) return Status::invalid_argument("the transaction is read-only");
  if (!has_immediate_uniqueness_ || !access_->has_unique_indexes()) return {};
  ByShard<std::string> operations = backend_->operations();
  return check_unique_values(*access_, backend_->writes(), false, &operations);
}

void GatewayTransaction::add_checks(const LockedAccess& locked, CommitMode mode,
                                    ByShard<Request>* requests) const {
  if (locked.all_shards() != access_->all_shards()) return;  // check_cut() fails
  const auto check_on = [&](int shard) -> Request& {
    Request& request = (*requests)[shard];
    request.snapshot = access_->cut().snapshots.at(shard)->token;
    return request;
  };
  for (const auto& [shard, reads] : access_->reads()) {
    check_on(shard).keys.assign(reads.keys.begin(), reads.keys.end());
    check_on(shard).ranges = join_ranges(reads.ranges);
  }
  for (const auto& [scan, slots, number] : access_->scans()) {
    for (const int shard : access_->shards_of(slots)) check_on(shard).ranges.push_back(*scan);
  }
  if (mode == CommitMode::kBackdated && !ASHLAR_MUTANT("backdated-past-commits")) {
    for (const int shard : access_->all_shards()) {
      std::vector<KeyRange>& ranges = check_on(shard).ranges;
      ranges.push_back({"", std::string(kSystemKeysBegin)});
      ranges.push_back({std::string(redis::kMemberPrefix), end_of_prefix(redis::kDatabasePrefix)});
      ranges.push_back({std::string(kSystemKeysEnd), ""});
    }
  }
  if (is_serializable_) return;
  backend_->for_each_operation([&](int shard, const WriteSet::Write& write) {
    if (write.kind != EntryKind::kDeleteRange)
      return check_on(shard).keys.push_back(std::string(write.key));
    check_on(shard).ranges.push_back({std::string(write.key), std::string(write.value)});
  });
}

// [LOCK-4] A shard's writer tries the operations out, so they have to be few.
void GatewayTransaction::add_footprints(ByShard<Request>* requests) const {
  constexpr std::size_t kMaximumFootprintBytes = std::size_t{64} << 10;
  if (std::ranges::count(backend_->writes().journal(), EntryKind::kDeleteRange,
                         &WriteSet::Write::kind) > 0)
    return;
  ByShard<std::string> operations = backend_->operations();
  for (auto& [shard, request] : *requests) {
    if (std::string& own = operations[shard]; own.size() <= kMaximumFootprintBytes)
      request.operations = own.empty() ? placeholder_operations() : std::move(own);
  }
}

// The keys under a claimed prefix have no slots among the locks. A fixed anchor would make all such
// transactions wait for each other.
int GatewayTransaction::choose_anchor() const {
  if (access_->claimed().has_slots()) return static_cast<int>(access_->claimed().ids.front());
  for (const WriteSet::Write& write : backend_->writes().journal()) {
    if (redis::key_of_stored(write.key)) return static_cast<int>(slot_of_stored(write.key));
  }
  return 0;
}

// Ranges and queries do not record deadlines, which check_cut() needs for the keys written there,
// and for the rows of partial scans.
Status GatewayTransaction::fetch_scanned_deadlines() {
  std::vector<StoredRange> queried;
  for (const std::string& prefix : access_->queried_prefixes()) {
    std::ranges::move(redis::stored_ranges_of(0, prefix, end_of_prefix(prefix)),
                      std::back_inserter(queried));
  }
  KeyRanges scanned;
  for (const StoredRange& range : queried) scanned.add(range.from, range.to);
  for (const auto& [scan, slots, number] : access_->scans()) scanned.add(scan->from, scan->to);
  for (const auto& [shard, reads] : access_->reads()) {
    for (const KeyRange& range : reads.ranges) scanned.add(range.from, range.to);
  }
  if (scanned.empty()) return {};
  const std::vector<std::string_view> rows = backend_->expiring_reads().partial_rows();
  std::vector<std::string> keys(rows.begin(), rows.end());
  for (const std::string_view key : backend_->writes().keys_alive_at(access_->now_ms())) {
    if (redis::key_of_stored(key) && scanned.around(key)) keys.emplace_back(key);
  }
  return backend_->prefetch(keys, false);
}

Status GatewayTransaction::check_unexpired(const std::vector<std::string_view>& keys,
                                           uint64_t now_ms) const {
  for (const std::string_view key : keys) {
    const StoredRow* const read = access_->find_fetched(key);
    if (read != nullptr && read->exists && has_expired(read->expiry, now_ms))
      return expiry_conflict(key);
  }
  return {};
}

// [TXN-5] [TXN-6] [TXN-7]
Status GatewayTransaction::check_cut(const LockedAccess& locked, CommitMode mode) {
  if (locked.all_shards() != access_->all_shards())
    return Status::conflict("a shard was split; run the transaction again");
  if (!ASHLAR_MUTANT("cut-reads-not-checked")) ASHLAR_TRY(locked.change());
  const uint64_t now_ms = locked.now_ms();
  ASHLAR_TRY(check_unexpired(backend_->writes().keys_alive_at(now_ms), now_ms));
  if (mode == CommitMode::kBackdated) return {};
  const ExpiringReads& reads = backend_->expiring_reads();
  Status status = reads.check_named(now_ms);
  if (status.ok()) status = check_unexpired(reads.partial_rows(), now_ms);
  has_expired_reads_ = !status.ok();
  return status;
}

// Reads alone are those of the cut.
Status GatewayTransaction::commit() {
  ASHLAR_TRY(access_->failure());
  if (!has_writes()) return {};
  ASHLAR_TRY(fetch_scanned_deadlines());
  ASHLAR_TRY(backend_->claim_written());
  const bool shares_prefixes = access_->claimed().needs_all_slots();
  Status status = run_commit(shares_prefixes ? CommitMode::kSharedPrefixes : CommitMode::kPlain);
  // The value's owner is in no footprint, so its deletion may have committed already.
  if (shares_prefixes && status.is(StatusCode::kDuplicate)) status = run_commit(CommitMode::kPlain);
  const bool backdates = may_backdate_ && has_expired_reads_ && status.is(StatusCode::kConflict);
  return backdates ? run_commit(CommitMode::kBackdated) : status;
}

Status GatewayTransaction::run_commit(CommitMode mode) {
  bool shares_prefixes = mode == CommitMode::kSharedPrefixes;
  SpanJob job{.locks = access_->claimed(), .anchor = choose_anchor()};
  job.locks.add_anchor(job.anchor);
  if (mode == CommitMode::kBackdated) job.locks.covers_shard = true;
  job.add_checks = [&](const LockedAccess& locked, ByShard<Request>* requests) {
    add_checks(locked, mode, requests);
    if (shares_prefixes) add_footprints(requests);
  };
  job.body = [&](const LockedAccess& locked, SpanWork* work) {
    shares_prefixes = false;  // or two attempts might keep each other from further locks for ever
    *work = {"+OK\r\n", 0, backend_};
    return check_cut(locked, mode);
  };
  if (parts_.new_observer) job.observer = parts_.new_observer();
  WriteId id = parts_.lanes.take();
  Status status =
      run_span_job(&job, &id, Patience(&parts_.coordinator, parts_.is_stopping)).status();
  if (!redis::is_uncertain(status)) parts_.lanes.give_back(id);
  if (status.is(StatusCode::kConflict)) ++parts_.coordinator.counters.conflicts;
  return status;
}

}  // namespace ashlar::cluster
