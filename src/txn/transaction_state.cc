#include "txn/transaction_state.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/chunked_string.h"
#include "base/hash.h"
#include "base/head_mark.h"
#include "base/immediate.h"
#include "base/job_keys.h"
#include "base/mutants.h"
#include "base/try.h"
#include "db/begun_commit.h"
#include "env/read_ahead.h"
#include "txn/failed_cursor.h"
#include "txn/read_probes.h"
#include "txn/transaction_cursor.h"
#include "txn/user_key_cursor.h"
#include "txn/written_string.h"

namespace ashlar {
namespace {

// What a reader of plain values gets for a head that its transaction has written.
[[gnu::cold]] Status read_written_head(TransactionState& transaction, const WriteSet::Write& head,
                                       std::string* value, uint64_t* expires_at_ms) {
  if (!is_chunked_head(head.value, head.expires_at_ms)) return refuse_head(head.key);
  if (expires_at_ms != nullptr) *expires_at_ms = deadline_of(head.expires_at_ms);
  return read_written_string(transaction, head.value, value);
}

// Inside run_immediately(), a call may put this many of the transaction's writes in order, or move
// this many reads or writes to make room for its own. An indexed write makes several of each.
constexpr std::size_t kMaximumBacklog = 1024;
constexpr std::size_t kMaximumMoved = 8192;
constexpr std::size_t kUsualEntriesPerCall = 32;

// Before a read inside run_immediately(). `in_order`: of a range.
Status check_read(const ReadSet& reads, const WriteSet& writes, bool in_order) {
  const bool is_quick = writes.backlog(in_order) <= kMaximumBacklog &&
                        reads.moved_by(kUsualEntriesPerCall) <= kMaximumMoved;
  return is_quick ? Status() : immediate::check_wait();
}

// Before a write inside run_immediately(). A batch may have any number of them.
Status check_write(const WriteSet& writes, std::size_t bytes) {
  if (writes.moved_by(kUsualEntriesPerCall) > kMaximumMoved) ASHLAR_TRY(immediate::check_wait());
  ASHLAR_TRY(immediate::check_step(writes.size()));
  return immediate::check_copy(bytes);
}

}  // namespace

TransactionState::TransactionState(Engine& engine, const TransactionOptions& options,
                                   const WriteCompanionSource* source)
    : engine_(engine), options_(options), source_(source) {
  hold_.owner = &options_.owner;
  engine_.hold_newest(lifetime_ns(), &hold_);
  snapshot_.emplace(hold_.sequence, nullptr);
}

TransactionState::~TransactionState() {
  end();
}

void TransactionState::end() {
  if (!snapshot_) return;
  snapshot_.reset();
  if (has_own_hold_) engine_.release(&hold_);
  lend_turn();
  if (has_turn_) engine_.end_turn();
}

void TransactionState::adopt_turn() {
  has_turn_ = true;
  allow_backdating(true);
  engine_.write_turn().hand_over(WriteTurn::this_thread(), reinterpret_cast<uintptr_t>(this));
}

void TransactionState::lend_turn() {
  if (!has_turn_) return;
  engine_.write_turn().hand_over(reinterpret_cast<uintptr_t>(this), WriteTurn::this_thread());
}

void TransactionState::read_like(const SnapshotRegistry::Hold& other) {
  end();
  has_own_hold_ = false;
  hold_.sequence = other.sequence;
  hold_.clock_ms = other.clock_ms;
  snapshot_.emplace(hold_.sequence, nullptr);
}

uint64_t TransactionState::lifetime_ns() const {
  constexpr uint64_t kNsInMs = 1'000'000;
  // What ends in more than a hundred years does not end.
  constexpr uint64_t kLongestMs = (UINT64_MAX >> 2) / kNsInMs;
  const auto limit_ms = options_.age_limit.count();
  if (limit_ms <= 0 || static_cast<uint64_t>(limit_ms) > kLongestMs) return UINT64_MAX;
  return static_cast<uint64_t>(limit_ms) * kNsInMs;
}

// [TXN-4]
Status TransactionState::check_age() const {
  const uint64_t age_ns = engine_.env().monotonic_ns() - hold_.taken_ns;
  if (age_ns < lifetime_ns()) return {};
  return Status::aborted("the transaction is " + std::to_string(age_ns / 1'000'000) +
                         " ms old; its limit is " + std::to_string(options_.age_limit.count()));
}

Status TransactionState::usable() const {
  if (!snapshot_) return Status::invalid_argument("the transaction has ended");
  return young();
}

Status TransactionState::writable() const {
  if (is_open() && engine_.is_inherited()) [[unlikely]]
    return engine_.check_process();
  ASHLAR_TRY(usable());
  if (options_.read_only) return Status::invalid_argument("the transaction is read-only");
  return {};
}

bool TransactionState::records_reads() const {
  return !options_.read_only && options_.isolation == Isolation::kSerializable &&
         !is_recording_paused_;
}

void TransactionState::record_range(std::string_view from, std::string_view to,
                                    const std::shared_ptr<RangeFilter>& filter) {
  if (!records_reads()) return;
  const auto add = [&](const StoredRange& part) {
    *reads_.add_range(part.from.size() + part.to.size()) = {part.from, part.to, true, filter};
  };
  const StoredRanges parts = stored_ranges(from, to);
  if (parts.has_below) add(parts.below);
  if (parts.has_behind) add(parts.behind);
}

Status TransactionState::set(std::string_view key, std::string_view value,
                             std::chrono::milliseconds ttl) {
  if (ttl.count() == 0 || !is_open()) return set_until(key, value, 0);
  ASHLAR_TRY_ASSIGN(const uint64_t expires_at_ms, expiry_of(ttl));
  return set_until(key, value, expires_at_ms);
}

Status TransactionState::set_until(std::string_view key, std::string_view value,
                                   uint64_t expires_at_ms) {
  ASHLAR_TRY(writable());
  ASHLAR_TRY(check_stored_key(key));
  ASHLAR_TRY(check_value(value));
  ASHLAR_TRY(check_write(writes_, key.size() + value.size()));
  const WriteCompanion* const rules = companion();
  const ExpiringReads::Indirect indirect(expiring_reads_);
  return all_or_nothing([&]() -> Status {
    if (rules != nullptr && rules->covers(key)) {
      ASHLAR_TRY(rules->before_set(this, key, value, expires_at_ms));
    }
    writes_.set(key, value, expires_at_ms);
    return {};
  });
}

Status TransactionState::del(std::string_view key) {
  ASHLAR_TRY(writable());
  ASHLAR_TRY(check_stored_key(key));
  ASHLAR_TRY(check_write(writes_, key.size()));
  const WriteCompanion* const rules = companion();
  const ExpiringReads::Indirect indirect(expiring_reads_);
  return all_or_nothing([&]() -> Status {
    if (rules != nullptr && rules->covers(key)) ASHLAR_TRY(rules->before_del(this, key));
    writes_.del(key);
    return {};
  });
}

Status TransactionState::del_range(std::string_view from, std::string_view to) {
  ASHLAR_TRY(writable());
  if (!to.empty() && from >= to) return {};
  ASHLAR_TRY(check_write(writes_, from.size() + to.size()));
  const WriteCompanion* const rules = companion();
  const ExpiringReads::Indirect indirect(expiring_reads_);
  return all_or_nothing([&]() -> Status {
    if (rules != nullptr && rules->covers_some_of(from, to)) {
      ASHLAR_TRY(rules->before_del_range(this, from, to));
    }
    writes_.del_range(from, to);
    return {};
  });
}

const WriteCompanion* TransactionState::companion() {
  if (!rules_) {
    rules_ = engine_.write_rules();
    if (*rules_ % 2 != 0 && source_ != nullptr) {
      companion_ = source_->current();
      rules_ = companion_->rules();
    }
  }
  return companion_.get();
}

Status TransactionState::settle_contested() {
  const ExpiringReads::Indirect indirect(expiring_reads_);
  for (const auto& [key, first_owner] : contested_) {
    ASHLAR_TRY(companion_->settle(this, key, first_owner));
  }
  return {};
}

bool TransactionState::has_written(std::string_view key, const WriteSet::Write** value) const {
  *value = writes_.find(key);
  if (*value == nullptr) return writes_.deletes(key);
  const bool is_live =
      (*value)->kind == EntryKind::kSet && !has_expired((*value)->expires_at_ms, hold_.clock_ms);
  if (!is_live) *value = nullptr;
  return true;
}

[[gnu::always_inline]] inline Status TransactionState::read(std::string_view key,
                                                            std::string* plain, std::string* head,
                                                            uint64_t* expiry) {
  const auto hand_out = [&](std::string_view value, uint64_t its_expiry) {
    std::string* const to = marks_head(its_expiry) ? head : plain;
    if (to != nullptr) to->assign(value);
    if (expiry != nullptr) *expiry = its_expiry;
  };
  ASHLAR_TRY(usable());
  ASHLAR_TRY(check_stored_key(key));
  ASHLAR_TRY(check_read(reads_, writes_, false));
  if (const WriteSet::Write* own = nullptr; has_written(key, &own)) {
    if (own != nullptr && plain != nullptr) ASHLAR_TRY(immediate::check_copy(own->value.size()));
    if (!rebasable_.empty()) note_own_read(key);
    if (own == nullptr) return Status::no_such_key();
    if (marks_head(own->expires_at_ms) && plain != nullptr && head == nullptr)
      return read_written_head(*this, *own, plain, expiry);
    hand_out(own->value, own->expires_at_ms);
    return {};
  }
  if (ASHLAR_MUTANT("snapshot-retaken-by-reads")) snapshot_ = engine_.take_snapshot();
  const EpochGuard guard;
  FoundEntry found;
  found.wants_value = plain != nullptr;
  found.wants_head = head != nullptr;
  const Status sought = engine_.find(key, &*snapshot_, &found, hold_.clock_ms);
  const bool unrecorded =
      ASHLAR_MUTANT("absent-keys-not-validated") && sought.is(StatusCode::kNotFound);
  if (key == changing_key_) {
    has_read_changing_key_ = true;
  } else if (records_reads() && !unrecorded) {
    reads_.add_key(key);
  }
  if (validates_expiry_) first_expiry_.note(found.expires_at_ms);
  expiring_reads_.note_named(key, found.expires_at_ms);
  ASHLAR_TRY(young());
  ASHLAR_TRY(sought);
  hand_out(found.value, found.expires_at_ms);
  return {};
}

Status TransactionState::get(std::string_view key, std::string* value, uint64_t* expires_at_ms) {
  return read(key, value, nullptr, expires_at_ms);
}

Status TransactionState::get_entry(std::string_view key, bool wants_plain, std::string* value,
                                   uint64_t* expiry) {
  return read(key, wants_plain ? value : nullptr, value, expiry);
}

Status TransactionState::get_many(std::span<const std::string_view> keys, const VisitValue& visit) {
  ASHLAR_TRY(usable());
  ASHLAR_TRY(check_read(reads_, writes_, false));
  std::vector<std::string_view> unwritten;
  std::vector<std::size_t> indexes;  // of those, among `keys`
  for (std::size_t i = 0; i < keys.size(); ++i) {
    ASHLAR_TRY(check_stored_key(keys[i]));
    ASHLAR_TRY(immediate::check_step(i));
    const WriteSet::Write* own = nullptr;
    if (has_written(keys[i], &own)) {
      if (!rebasable_.empty()) note_own_read(keys[i]);
      if (own != nullptr && marks_head(own->expires_at_ms)) {
        std::string whole;
        uint64_t deadline_ms = 0;
        ASHLAR_TRY(read_written_head(*this, *own, &whole, &deadline_ms));
        const std::string_view value = whole;
        visit(i, &value, deadline_ms);
        continue;
      }
      const std::string_view value = own == nullptr ? std::string_view() : own->value;
      ASHLAR_TRY(immediate::check_copy(value.size()));
      own == nullptr ? visit(i, nullptr, 0) : visit(i, &value, own->expires_at_ms);
    } else {
      unwritten.push_back(keys[i]);
      indexes.push_back(i);
    }
  }
  if (records_reads()) {
    for (std::string_view key : unwritten) reads_.add_key(key);
  }
  const auto hand_out = [&](std::size_t i, const std::string_view* value, uint64_t expiry) {
    if (validates_expiry_ && value != nullptr) first_expiry_.note(expiry);
    if (value != nullptr) expiring_reads_.note_named(unwritten[i], expiry);
    visit(indexes[i], value, expiry);
  };
  ASHLAR_TRY(engine_.find_many(unwritten, &*snapshot_, hand_out, hold_.clock_ms));
  return young();
}

std::unique_ptr<Cursor> TransactionState::new_cursor(CursorBounds bounds) {
  Status status = usable();
  if (status.ok()) status = check_read(reads_, writes_, true);
  if (!status.ok()) return std::make_unique<FailedCursor>(std::move(status));
  const bool skips =
      std::exchange(bounds.skips_jobs, false) && crosses_job_keys(bounds.from, bounds.to);
  const bool maps =
      skips || (bounds.user_keys && (bounds.to.empty() || bounds.to > kSystemKeysBegin));
  if (!maps) {
    bounds.user_keys = false;
    auto base = open_whole_base(bounds);
    return new_stored_cursor(std::move(base), std::move(bounds));
  }
  // The snapshot is opened for all parts now. The cursor may reach a later one after the
  // transaction has ended, when compaction is free to drop the versions that it has to show.
  struct Part {
    CursorBounds bounds;
    std::unique_ptr<UserCursor> base;
  };
  const auto parts = std::make_shared<std::vector<Part>>();
  const auto add_part = [&](StoredRange range) {
    parts->push_back({{.from = std::move(range.from),
                       .to = std::move(range.to),
                       .reverse = bounds.reverse,
                       .keys_only = bounds.keys_only,
                       .heads = bounds.heads},
                      nullptr});
  };
  StoredRanges cut = stored_ranges(bounds.from, bounds.to);
  if (skips) {
    for (StoredRange& part : without_job_keys(cut.below.from, cut.below.to))
      add_part(std::move(part));
  } else if (cut.has_below) {
    add_part(std::move(cut.below));
  }
  if (cut.has_behind) add_part(std::move(cut.behind));
  if (bounds.reverse) std::reverse(parts->begin(), parts->end());
  for (Part& part : *parts) part.base = open_whole_base(part.bounds);
  const auto open = [this, kept = keep(), parts](std::size_t number, uint64_t limit) {
    Part& part = (*parts)[number];
    part.bounds.limit = limit;
    return new_stored_cursor(std::move(part.base), part.bounds);
  };
  return std::make_unique<UserKeyCursor>(parts->size(), bounds.limit, open);
}

uint64_t TransactionState::expiry_at(const Cursor& cursor) {
  if (const auto* const base = dynamic_cast<const UserCursor*>(&cursor))
    return base->expires_at_ms();
  return dynamic_cast<const TransactionCursor&>(cursor).expiry();
}

std::unique_ptr<UserCursor> TransactionState::open_whole_base(const CursorBounds& bounds) const {
  return open_base({.from = bounds.from,
                    .to = bounds.to,
                    .reverse = bounds.reverse,
                    .keys_only = bounds.keys_only,
                    .heads = bounds.heads,
                    .expected = bounds.expected});
}

std::unique_ptr<Cursor> TransactionState::new_stored_cursor(std::unique_ptr<UserCursor> base,
                                                            CursorBounds bounds) {
  if (base == nullptr) return std::make_unique<FailedCursor>(young());
  // Nothing has to be merged in, recorded or kept alive.
  if (options_.read_only && bounds.limit == UINT64_MAX && weak_from_this().expired()) return base;
  auto open_rest = [this, kept = keep()](const CursorBoundsView& rest) {
    return is_open() ? open_base(rest) : nullptr;
  };
  ReadRange* const read =
      records_reads() ? reads_.add_range(bounds.from.size() + bounds.to.size()) : nullptr;
  if (read != nullptr) read->scan = bounds.scan;
  return std::make_unique<TransactionCursor>(std::move(base), std::move(open_rest), &writes_, read,
                                             validates_expiry_ ? &first_expiry_ : nullptr,
                                             std::move(bounds), hold_.clock_ms);
}

std::unique_ptr<UserCursor> TransactionState::open_base(const CursorBoundsView& bounds) const {
  auto base = engine_.new_cursor(bounds, &*snapshot_, hold_.clock_ms);
  // From here on the cursor holds what it reads by itself.
  return young().ok() ? std::move(base) : nullptr;
}

Status TransactionState::savepoint(std::string_view name) {
  ASHLAR_TRY(writable());
  writes_.mark(name);
  return {};
}

Status TransactionState::rollback_to(std::string_view name) {
  ASHLAR_TRY(writable());
  if (!writes_.rollback_to(name))
    return Status::not_found("no savepoint '" + std::string(name) + "'");
  pin_changes(writes_.size(), SIZE_MAX);
  return {};
}

Status TransactionState::commit() {
  return commit_to(nullptr);
}

Status TransactionState::commit_to(CommitRelay* relay) {
  Status status = usable();
  if (status.ok()) status = settle_contested();
  // Reads alone are those of the snapshot: serialized where it was taken.
  if (status.ok() && !writes_.empty()) {
    lend_turn();
    BegunCommit begun(engine_, *rules_);
    Commit& commit = *begun;
    status = writes_.fill(engine_, &commit);
    is_committing_ = true;
    if (status.ok()) {
      status = relay != nullptr
                   ? relay->commit(this, &commit)
                   : engine_.write_through(this, &commit,
                                           needs_disk_ ? Durability::kDisk : options_.durability);
    }
    if (status.is(StatusCode::kConflict)) engine_.count_conflict();
  }
  end();
  return status;
}

void TransactionState::release_writes() {
  std::destroy_at(&writes_);
  std::construct_at(&writes_);
}

Status TransactionState::join(TransactionState* group) {
  ASHLAR_TRY(usable());
  ASHLAR_TRY(settle_contested());
  if (writes_.empty()) return {};
  ASHLAR_CHECK(&group->engine_ == &engine_);
  Status status = validate_after(group);
  if (status.ok() && has_outdated()) status = rebase_onto(group);
  if (status.is(StatusCode::kConflict)) engine_.count_conflict();
  if (status.ok() && !has_outdated()) append_to(group);
  return status;
}

Status TransactionState::validate_after(TransactionState* group) {
  if (!group->writes_.empty()) may_backdate_ = false;  // [TXN-7]
  // An empty commit runs pass() and writes nothing.
  BegunCommit empty(engine_, engine_.write_rules());
  ASHLAR_TRY(engine_.write_directly(this, &*empty));
  group->companion();
  if (rules_ && rules_ != group->rules_) {
    return Status::conflict("an index was created or dropped meanwhile; run the transaction again");
  }
  const WriteSet& earlier = group->writes_;
  ASHLAR_TRY(find_outdated([&](std::string_view key) { return check_unwritten(earlier, key); }));
  const auto passes = [&](RangeFilter& filter, std::string_view key) {
    const WriteSet::Write* const write = earlier.find(key);
    return write == nullptr || marks_head(write->expires_at_ms) ||
           passes_filter(filter, nullptr, key) ||
           (write->kind == EntryKind::kSet && filter.may_pass(user_key(key), write->value));
  };
  if (options_.isolation == Isolation::kSerializable) return reads_.validate(earlier, passes);
  for (const WriteSet::Write& write : writes_.journal()) {
    ASHLAR_TRY(write.kind == EntryKind::kDeleteRange
                   ? check_range_unwritten(earlier, write.key, write.value)
                   : check_unwritten(earlier, write.key));
  }
  return {};
}

void TransactionState::rollback() {
  end();
}

// Reads do not: after the clock is set back, a live entry is still live and an expired one deleted.
bool TransactionState::depends_on_wrong_time() const {
  if (hold_.clock_ms <= engine_.clock().latest_ms() || engine_.clock().follows()) return false;
  return has_told_time_ || std::ranges::any_of(writes_.journal(), [](const WriteSet::Write& write) {
           return deadline_of(write.expires_at_ms) != 0;
         });
}

// [TXN-2]
Status TransactionState::pass(const LatestState& latest, Commit* commit) {
  if (depends_on_wrong_time())
    return Status::conflict("the clock was set back meanwhile; run the transaction again");
  if (!rebasable_.empty() && latest.has_commits_since(sequence())) {
    ASHLAR_TRY(find_outdated([&](std::string_view key) {
      return check_unchanged(latest, key, hash_key(key), sequence());
    }));
  }
  ASHLAR_TRY(validate(latest));
  const auto passes = [&](RangeFilter& filter, std::string_view key) {
    return passes_filter(filter, &latest, key) || passes_filter(filter, nullptr, key);
  };
  const SequenceNumber validated = extent() == validated_extent_ ? filtered_validated_ : 0;
  ASHLAR_TRY(reads_.validate_filtered(latest, std::max(validated, sequence()), passes));
  const bool is_alone =
      !latest.has_commits_since(sequence()) || ASHLAR_MUTANT("backdated-past-commits");
  ASHLAR_TRY(validate_expiry(may_backdate_ && is_alone));
  if (is_committing_ && has_outdated()) ASHLAR_TRY(rebase_commit(latest, commit));
  return young();
}

Status TransactionState::validate(const LatestState& latest) const {
  if (extent() == validated_extent_) ASHLAR_TRY(validated_outcome_);
  const SequenceNumber since =
      std::max(extent() == validated_extent_ ? validated_ : 0, snapshot_->sequence());
  return options_.isolation == Isolation::kSnapshot ? validate_writes(latest, since)
                                                    : reads_.validate(latest, since);
}

Status TransactionState::find_at_snapshot(std::string_view key, FoundEntry* found) const {
  return view_ != nullptr ? engine_.find_in(*view_, key, sequence(), found, hold_.clock_ms)
                          : engine_.find(key, &*snapshot_, found, hold_.clock_ms);
}

bool TransactionState::passes_filter(RangeFilter& filter, const LatestState* latest,
                                     std::string_view key) const {
  if (is_system_key(key)) return true;
  const EpochGuard guard;
  FoundEntry found;
  const Status sought =
      latest != nullptr ? latest->find(key, &found) : find_at_snapshot(key, &found);
  if (!sought.ok()) return !sought.is(StatusCode::kNotFound);
  return filter.may_pass(user_key(key), found.value);
}

Status TransactionState::validate_flushed() {
  ASHLAR_TRY(usable());
  ASHLAR_TRY(settle_contested());
  ASHLAR_TRY_ASSIGN(std::vector<Extension> extensions, find_extensions(hold_.clock_ms));
  const std::shared_ptr<const ReadView> view = engine_.current_view();
  const LatestState flushed(*view);
  Status outcome = validate(flushed);
  if (!outcome.is(StatusCode::kConflict)) ASHLAR_TRY(outcome);
  validated_outcome_ = outcome;
  validated_ = flushed.last_sequence();
  // Only the commit can tell whether a change in a filtered range counts.
  const auto any_change = [](RangeFilter&, std::string_view) { return true; };
  filtered_validated_ =
      reads_.validate_filtered(flushed, sequence(), any_change).ok() ? validated_ : 0;
  validated_extent_ = extent();
  validated_extensions_ = std::move(extensions);
  return outcome;
}

// [TXN-5] [TXN-6] [TXN-7]
Status TransactionState::validate_expiry(bool is_backdated) const {
  if (!first_expiry_.exists() && !expiring_reads_.has_named()) return {};
  const uint64_t now_ms = engine_.now_ms();
  if (!is_backdated) ASHLAR_TRY(expiring_reads_.check_named(now_ms));
  if (now_ms < first_expiry_.deadline_ms()) return {};
  ASHLAR_TRY_ASSIGN(const std::vector<Extension> extensions, extent() == validated_extent_
                                                                 ? validated_extensions_
                                                                 : find_extensions(now_ms));
  for (const auto& [key, old_expiry, new_expiry, is_written] : extensions) {
    if (is_backdated && !is_written) continue;
    if (has_expired(old_expiry, now_ms) && !has_expired(new_expiry, now_ms))
      return expiry_conflict(key);
  }
  return {};
}

Result<std::vector<TransactionState::Extension>> TransactionState::find_extensions(
    uint64_t now_ms) const {
  std::vector<Extension> extensions;
  if (!first_expiry_.exists()) return extensions;
  const KeyRanges scanned = reads_.joined_ranges();
  std::vector<std::string_view> keys = writes_.keys_alive_at(now_ms);
  std::erase_if(keys, [&](std::string_view key) {
    return records_reads() && !reads_.has_key(key) && !scanned.around(key) && !has_rebasable(key);
  });
  const std::size_t written = keys.size();
  std::ranges::copy(expiring_reads_.partial_rows(), std::back_inserter(keys));
  ReadAhead ahead(keys.size(),
                  [&](std::size_t i) { probe_key(engine_, sequence(), keys[i], false); });
  for (std::size_t number = 0; number < keys.size(); ++number) {
    const std::string_view key = keys[number];
    ahead.next();
    const EpochGuard guard;
    FoundEntry found;
    found.wants_value = false;
    const Status sought = find_at_snapshot(key, &found);
    if (sought.is(StatusCode::kNotFound)) continue;
    ASHLAR_TRY(sought);
    const uint64_t old_deadline_ms = deadline_of(found.expires_at_ms);
    const uint64_t new_expiry = number < written ? writes_.find(key)->expires_at_ms : 0;
    if (old_deadline_ms != 0 && !has_expired(new_expiry, old_deadline_ms))
      extensions.push_back({key, found.expires_at_ms, new_expiry, number < written});
  }
  return extensions;
}

// First committer wins.
Status TransactionState::validate_writes(const LatestState& latest, SequenceNumber since) const {
  if (ASHLAR_MUTANT("writes-not-validated") || !latest.has_commits_since(since)) return {};
  for (const WriteSet::Write& write : writes_.journal()) {
    // Documents that have nothing else in common may both be the first with a trait of an index.
    if (is_index_key(write.key) && write.key[2] == '\0') continue;
    if (write.key.starts_with(kReceiptPrefix)) continue;  // its slot has one write at a time
    ASHLAR_TRY(write.kind == EntryKind::kDeleteRange
                   ? check_range_unchanged(latest, write.key, write.value, since)
                   : check_unchanged(latest, write.key, hash_key(write.key), since));
  }
  return {};
}

}  // namespace ashlar
