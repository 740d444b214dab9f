#include "server/run/expiry_watch.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "base/hash.h"
#include "base/head_mark.h"
#include "base/range_tombstones.h"
#include "base/try.h"
#include "db/engine.h"
#include "server/run/request_hooks.h"
#include "txn/transaction_state.h"
#include "types/hash.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kSampledDeadlines = 1024;
constexpr std::size_t kSampledDeadlineBytes = std::size_t{1} << 20;
constexpr unsigned kMaximumSampleShift = 48;
// The complete index may take this fraction of the shard's memory budget, in addition to it.
constexpr std::size_t kDeadlineMemoryDivisor = 8;
constexpr std::size_t kExpiriesPerStep = 1024;
constexpr std::size_t kScannedKeysPerStep = 2048;
// Beyond this, a key that is written and expires during one scan may be reported twice.
constexpr std::size_t kMaximumReportedAhead = 100'000;
// Beyond this, a new key that has expired before its commit may not be reported.
constexpr std::size_t kMaximumRecentExpiries = 16'384;
constexpr uint64_t kShortestWatchPauseMs = 10;
constexpr uint64_t kLongestWatchPauseMs = 500;
constexpr uint64_t kScanLeadMs = 2000;
// The index stays complete for so long, so that clients that reconnect do not cause scans.
constexpr uint64_t kCompletenessLingerNs = 60'000'000'000;

// Database 0 lies on both sides of the system keys, and the other databases among them.
constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kClientKeyRanges{
    {{"", kSystemKeysBegin}, {kDatabasePrefix, "\xff\xff\x06"}, {kSystemKeysEnd, ""}}};

// In the index, this and a hash's stored key stand for its fields. No client's key begins so.
constexpr std::string_view kFieldsMark = "\xff\xff\x1a";

// For an entry with this expiry field; UINT64_MAX if it is no hash with expiring fields.
uint64_t fields_deadline_of(std::string_view value, uint64_t expiry) {
  return marks_head(expiry) ? first_field_deadline(value) : UINT64_MAX;
}

uint32_t last_fields_of(std::string_view value, uint64_t expiry) {
  if (!marks_head(expiry)) return 0;
  return static_cast<uint32_t>(fields_ending_with(value, deadline_of(expiry)));
}

// 0 if there is none.
Result<uint64_t> next_field_deadline(Store& store, std::string_view stored) {
  const std::optional<Key> key = key_of_stored(stored);
  if (!key) return uint64_t{0};
  ASHLAR_TRY_ASSIGN(Hash hash, Hash::open(store, *key));
  return hash.first_deadline();
}

struct ScannedDeadlines {
  std::vector<DeadlineIndex::Entry> entries;
  std::vector<DeadlineIndex::Entry> hashes;
  std::string next_key;  // empty at the end
};

// One step's worth of the keys from `first_key` on that expire at `from_ms` or later.
Result<ScannedDeadlines> scan_deadlines(const Engine& engine, std::string_view first_key,
                                        uint64_t from_ms) {
  ScannedDeadlines found;
  std::size_t passed = 0;
  for (const auto& [from, to] : kClientKeyRanges) {
    if (!before_end(first_key, to)) continue;
    const auto cursor = engine.new_cursor(
        {.from = std::max(from, first_key), .to = to, .keys_only = true, .heads = true}, nullptr,
        from_ms - 1);
    for (; cursor->valid(); cursor->next()) {
      const std::string_view key = cursor->entry().key;
      if (passed >= kScannedKeysPerStep) {
        found.next_key = key;
        return found;
      }
      passed += 1 + key.size() / 256;
      const uint64_t deadline_ms = deadline_of(cursor->expires_at_ms());
      if (deadline_ms != 0) {
        found.entries.push_back({deadline_ms, std::string(key), 0,
                                 last_fields_of(cursor->entry().value, cursor->expires_at_ms())});
      }
      const uint64_t fields_ms = fields_deadline_of(cursor->entry().value, cursor->expires_at_ms());
      if (fields_ms != UINT64_MAX) found.hashes.push_back({fields_ms, std::string(key)});
    }
    ASHLAR_TRY(cursor->status());
  }
  return found;
}

}  // namespace

bool covers_client_keys(std::string_view from, std::string_view to) {
  return std::ranges::any_of(kClientKeyRanges, [&](const auto& range) {
    return before_end(from, range.second) && before_end(range.first, to);
  });
}

ExpiryWatch::ExpiryWatch(ServerState* server, Shard* shard, Hooks hooks)
    : server_(*server),
      shard_(*shard),
      hooks_(std::move(hooks)),
      queue_(&server->threads.foreground),
      timer_(&server->threads.timers, [this] { queue_.submit([this] { step(); }); }) {}

void ExpiryWatch::stop() {
  timer_.stop();
  queue_.stop();
  const Locked lock(mutex_);
  end_completeness();
}

void ExpiryWatch::open() {
  {
    const Locked lock(mutex_);
    end_completeness();
    index_ = {};
  }
  update_mode(0);
}

void ExpiryWatch::update_mode(uint64_t age_ms) {
  const Locked lock(mutex_);
  if (!hooks_.needs_all_keys()) return;
  needed_ns_ = steady_ns();
  if (is_complete_) return;
  is_idle_ = false;  // before the scan reads, so that it or note_writes() sees each commit
  pin_ = shard_.engine().take_snapshot();
  const uint64_t since_ms =
      std::min(shard_.engine().now_ms() - age_ms, shard_.batch_begun_ms.load());
  report_due(since_ms);
  index_ = {};
  is_complete_ = true;
  sample_shift_ = 0;
  begin_scan(since_ms + 1);
  timer_.set(Timer::Clock::now());
}

void ExpiryWatch::end_completeness() {
  is_complete_ = false;
  horizon_ms_ = UINT64_MAX;
  scan_.reset();
  pin_.reset();
  ++scan_version_;
}

void ExpiryWatch::note_writes(Writes writes, uint64_t time_ms) {
  const Locked lock(mutex_);
  for (const WriteSet::Write& write : writes) {
    if (write.kind == EntryKind::kDeleteRange || is_sampled(write.key)) note_write(write, time_ms);
  }
  trim();
  if (is_idle_ || index_.first_ms() < wake_ms_) schedule();
}

void ExpiryWatch::note_write(const WriteSet::Write& write, uint64_t time_ms) {
  if (write.kind == EntryKind::kDeleteRange) {
    if (!covers_client_keys(write.key, write.value)) return;
    ++scan_version_;
    return index_.filter([&](const DeadlineIndex::Entry& entry) {
      return entry.key < write.key || !before_end(entry.key, write.value) ||
             entry.deadline_ms <= time_ms;
    });
  }
  if (!key_of_stored(write.key)) return;
  DeadlineIndex::Entry entry = index_.take(write.key);
  if (entry.deadline_ms != 0 && entry.deadline_ms <= time_ms) report({&entry, 1});  // [EXPIRY-2]
  if (scan_ && write.key >= scan_->position) scan_->written.emplace(write.key);
  if (is_complete_) watch_fields(write.key, fields_deadline_of(write.value, write.expires_at_ms));
  const uint64_t deadline_ms = deadline_of(write.expires_at_ms);
  if (deadline_ms == 0 || deadline_ms >= horizon_ms_) return;
  if (deadline_ms <= std::max(time_ms, reported_ms_) && was_reported(write.key, deadline_ms))
    return;
  if (entry.deadline_ms == 0) entry.key = write.key;
  index_.add({deadline_ms, std::move(entry.key), sample_shift_,
              last_fields_of(write.value, write.expires_at_ms)});
}

// [EXPIRY-5]
bool ExpiryWatch::was_reported(std::string_view key, uint64_t deadline_ms) const {
  const bool is_forgotten =
      recent_.size() == kMaximumRecentExpiries && deadline_ms <= recent_.begin()->first;
  return is_forgotten || recent_.contains({deadline_ms, hash_key(key)});
}

void ExpiryWatch::watch_fields(std::string_view key, uint64_t at_ms) {
  if (at_ms == 0 || at_ms >= horizon_ms_) return;
  std::string marked = std::string(kFieldsMark).append(key);
  const uint64_t earlier_ms = index_.take(marked).deadline_ms;
  index_.add({earlier_ms == 0 ? at_ms : std::min(at_ms, earlier_ms), std::move(marked)});
}

void ExpiryWatch::check_fields(const std::vector<std::string>& keys) {
  for (const std::string& key : keys) {
    TransactionState snapshot(shard_.engine(), {.read_only = true});
    Store store(snapshot, shard_.ids);
    // The key may have another type by now. If it cannot be read, no client caches it either.
    const uint64_t next_ms = next_field_deadline(store, key).value_or(0);
    const Locked lock(mutex_);
    hooks_.report_fields(key, store.now_ms());
    if (is_complete_) watch_fields(key, next_ms);
  }
}

bool ExpiryWatch::is_sampled(std::string_view key) const {
  return sample_shift_ == 0 || hash_key(key) >> (64 - sample_shift_) == 0;
}

std::size_t ExpiryWatch::memory_limit() const {
  return shard_.engine().memory_budget().total() / kDeadlineMemoryDivisor;
}

void ExpiryWatch::trim() {
  while (!is_complete_ && sample_shift_ < kMaximumSampleShift &&
         (index_.size() > kSampledDeadlines || index_.memory_bytes() > kSampledDeadlineBytes)) {
    ++sample_shift_;
    index_.filter([this](DeadlineIndex::Entry& entry) ASHLAR_UNCHECKED_LOCKING {
      entry.sample_shift = std::max(entry.sample_shift, sample_shift_);
      return is_sampled(entry.key);
    });
  }
  // A horizon among the reported deadlines would make the next scan find those keys again.
  while (is_complete_ && index_.memory_bytes() > memory_limit() &&
         index_.last_ms() > reported_ms_) {
    horizon_ms_ = index_.last_ms();
    while (index_.last_ms() == horizon_ms_) index_.take_last();
  }
}

void ExpiryWatch::step() {
  const auto begun = Timer::Clock::now();
  const Shard::Lease lease = shard_.try_lease();
  if (!lease) return timer_.set(begun + std::chrono::milliseconds(kLongestWatchPauseMs));
  UniqueLock lock(mutex_);
  // [EXPIRY-1] In this order: a batch that is not open yet begins after `now_ms`.
  const uint64_t now_ms = shard_.engine().now_ms();
  bool has_more =
      !server_.hooks->is_paused() && !report_due(std::min(now_ms, shard_.batch_begun_ms.load()));
  if (!has_more) plan(now_ms);
  const std::vector<std::string> hashes = std::exchange(due_hashes_, {});
  lock.unlock();
  check_fields(hashes);
  has_more = has_more || advance_scan();
  lock.lock();
  wake_ms_ = UINT64_MAX;
  schedule();
  // It takes at most half of a core.
  const auto ended = Timer::Clock::now();
  if (has_more) timer_.set(ended + (ended - begun));
}

bool ExpiryWatch::report_due(uint64_t until_ms) {
  reported_ms_ = until_ms;
  std::vector<DeadlineIndex::Entry> expired;
  for (std::size_t i = 0; i < kExpiriesPerStep && index_.first_ms() <= until_ms; ++i) {
    DeadlineIndex::Entry entry = index_.take_first();
    if (entry.key.starts_with(kFieldsMark)) {
      due_hashes_.push_back(entry.key.substr(kFieldsMark.size()));
    } else {
      expired.push_back(std::move(entry));
    }
  }
  if (!expired.empty()) report(expired);
  return index_.first_ms() > until_ms;
}

void ExpiryWatch::report(Expired expired) {
  hooks_.report(expired);
  for (const DeadlineIndex::Entry& entry : expired) {
    recent_.emplace(entry.deadline_ms, hash_key(entry.key));
    if (recent_.size() > kMaximumRecentExpiries) recent_.erase(recent_.begin());
    if (scan_ && entry.key >= scan_->position && scan_->reported.size() < kMaximumReportedAhead) {
      scan_->reported.insert(entry.key);
    }
  }
}

void ExpiryWatch::plan(uint64_t now_ms) {
  if (hooks_.needs_all_keys()) needed_ns_ = steady_ns();
  if (is_complete_ && steady_ns() - needed_ns_ > kCompletenessLingerNs) end_completeness();
  if (index_.size() < kSampledDeadlines / 4 && sample_shift_ > 0) --sample_shift_;
  if (index_.empty()) sample_shift_ = 0;
  trim();
  if (!is_complete_ || scan_) return;
  if (horizon_ms_ > now_ms + kScanLeadMs + 2 * scan_duration_ms_) return pin_.reset();
  Snapshot pin = shard_.engine().take_snapshot();
  if (!pin_ || shard_.engine().now_ms() < horizon_ms_) pin_ = std::move(pin);
  // Keys of one deadline that do not fit are reported by a scan at that time, as it finds them.
  const bool has_room =
      index_.memory_bytes() < memory_limit() / 2 && horizon_ms_ != scanned_from_ms_;
  if (has_room || horizon_ms_ <= reported_ms_) begin_scan(horizon_ms_);
}

void ExpiryWatch::begin_scan(uint64_t from_ms) {
  scanned_from_ms_ = from_ms;
  horizon_ms_ = UINT64_MAX;
  scan_ = Scan();
  scan_->next_pin = shard_.engine().take_snapshot();
  scan_->begun_ms = shard_.engine().now_ms();
  ++scan_version_;
}

bool ExpiryWatch::advance_scan() {
  UniqueLock lock(mutex_);
  if (!scan_) return false;
  scan_->written.clear();
  const std::string position = scan_->position;
  const uint64_t version = scan_version_;
  const uint64_t from_ms = scanned_from_ms_;
  lock.unlock();
  Result<ScannedDeadlines> found = scan_deadlines(shard_.engine(), position, from_ms);
  lock.lock();
  if (!scan_ || version != scan_version_) return true;
  Scan& scan = *scan_;
  if (!found.ok()) {
    // The scan is tried again, but must not keep disk space from being freed meanwhile.
    if (scan.next_pin) {
      server_.log(LogLevel::kWarning, "the search for expiring keys failed",
                  {{"error", found.status().to_string()}});
    }
    pin_.reset();
    scan.next_pin.reset();
    return false;
  }
  for (DeadlineIndex::Entry& entry : found->entries) {
    if (entry.deadline_ms >= horizon_ms_ || scan.written.contains(entry.key) ||
        scan.reported.contains(entry.key)) {
      continue;
    }
    index_.take(entry.key);
    index_.add(std::move(entry));
  }
  for (const DeadlineIndex::Entry& hash : found->hashes) watch_fields(hash.key, hash.deadline_ms);
  scan.position = std::move(found->next_key);
  scan.reported.erase(scan.reported.begin(), scan.reported.lower_bound(scan.position));
  if (scan.position.empty()) {
    scan_duration_ms_ = std::max(shard_.engine().now_ms(), scan.begun_ms) - scan.begun_ms;
    pin_ = std::move(scan.next_pin);
    scan_.reset();
  }
  return true;
}

void ExpiryWatch::schedule() {
  is_idle_ = !is_complete_ && index_.empty();
  if (is_idle_ && sample_shift_ == 0) return;
  const uint64_t now_ms = shard_.engine().now_ms();
  const uint64_t due_ms = std::clamp(std::min(index_.first_ms(), horizon_ms_),
                                     now_ms + kShortestWatchPauseMs, now_ms + kLongestWatchPauseMs);
  if (due_ms >= wake_ms_) return;
  wake_ms_ = due_ms;
  timer_.set(Timer::Clock::now() + std::chrono::milliseconds(due_ms - now_ms));
}

}  // namespace ashlar::redis
