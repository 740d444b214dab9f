// [TXN-9] The changes of a transaction that its commit can make again instead of conflicting.
#include <algorithm>
#include <utility>

#include "base/immediate.h"
#include "base/limits.h"
#include "base/mutants.h"
#include "base/try.h"
#include "txn/transaction_state.h"

namespace ashlar {
namespace {

// Each may run under the commit lock. Further changes are validated as reads and writes are.
constexpr std::size_t kMaximumRebasableChanges = 256;

}  // namespace

Result<uint64_t> TransactionState::expiry_of(std::chrono::milliseconds ttl) const {
  // The engine may commit in order to correct its clock.
  if (!has_commit_lock_ || ttl.count() <= 0) return engine_.expiry_of(ttl);
  return now_ms() + static_cast<uint64_t>(ttl.count());
}

bool TransactionState::has_rebasable(std::string_view key) const {
  return std::ranges::find(rebasable_, key, &Rebasable::key) != rebasable_.end();
}

Status TransactionState::change_key(std::string_view key, const std::function<Status()>& change,
                                    KeyChange again) {
  const WriteSet::Write* own = nullptr;
  if (!may_rebase_ || !changing_key_.empty() || rebasable_.size() == kMaximumRebasableChanges ||
      reads_.has_key(key) || (has_written(key, &own) && !has_rebasable(key)))
    return change();
  const bool follows_pinned = std::ranges::any_of(
      rebasable_, [key](const Rebasable& each) { return each.is_pinned && each.key == key; });
  rebasable_.push_back({std::string(key), std::move(again), writes_.size(), writes_.size()});
  const auto forget_key = [](TransactionState* state) { state->changing_key_ = {}; };
  const std::unique_ptr<TransactionState, decltype(forget_key)> changing(this);
  changing_key_ = key;
  has_read_changing_key_ = own != nullptr;
  Status status = change();
  // A blind write conflicts with nothing, and a refused call has told its caller nothing.
  if (!has_read_changing_key_ || immediate::is_refusal(status)) {
    rebasable_.pop_back();
    return status;
  }
  rebasable_.back().end = writes_.size();
  rebasable_.back().is_pinned = follows_pinned || !status.ok();
  return status;
}

void TransactionState::pin_changes(std::size_t first_write, std::size_t end) {
  for (Rebasable& change : rebasable_)
    change.is_pinned = change.is_pinned || (change.begin < end && change.end > first_write);
}

void TransactionState::note_own_read(std::string_view key) {
  const WriteSet::Write* const write = key == changing_key_ ? nullptr : writes_.find(key);
  if (write == nullptr || ASHLAR_MUTANT("rebased-after-own-read")) return;
  const auto at = static_cast<std::size_t>(write - writes_.journal().data());
  pin_changes(at, at + 1);
}

void TransactionState::undo_writes_after(std::size_t size) {
  writes_.truncate(size);
  pin_changes(size, SIZE_MAX);
}

Status TransactionState::find_outdated(const std::function<Status(std::string_view)>& check) {
  for (Rebasable& change : rebasable_) {
    Status status = check(change.key);
    if (status.ok()) continue;
    const bool is_pinned = std::ranges::any_of(rebasable_, [&](const Rebasable& each) {
      return each.is_pinned && each.key == change.key;
    });
    if (!status.is(StatusCode::kConflict) || is_pinned) return status;
    change.is_outdated = true;
  }
  return {};
}

bool TransactionState::is_outdated(const WriteSet::Write& write) const {
  const auto at = static_cast<std::size_t>(&write - writes_.journal().data());
  return std::ranges::any_of(rebasable_, [at](const Rebasable& change) {
    return change.is_outdated && at >= change.begin && at < change.end;
  });
}

Status TransactionState::rebase_onto(TransactionState* target) {
  WriteSet kept;
  for (const WriteSet::Write& write : writes_.journal()) {
    if (!is_outdated(write)) kept.borrow(write);
  }
  const KeyRanges scanned = reads_.joined_ranges();
  const auto is_replaceable = [&](const WriteSet::Write& write) {
    const bool was_read = reads_.has_key(write.key) || scanned.around(write.key);
    return write.kind != EntryKind::kDeleteRange && write.value.size() < kHugeValueBytes &&
           (!was_read || ASHLAR_MUTANT("rebased-after-scan")) &&
           check_unwritten(kept, write.key).ok();
  };
  return target->all_or_nothing([&]() -> Status {
    for (const Rebasable& change : rebasable_) {
      if (!change.is_outdated) continue;
      const std::size_t first = target->writes_.size();
      const auto earlier = writes_.journal().subspan(change.begin, change.end - change.begin);
      // The next attempt gets any error at its call.
      if (!std::ranges::all_of(earlier, is_replaceable) || !change.again(*target).ok() ||
          !target->settle_contested().ok() ||
          !std::ranges::all_of(target->writes_.journal().subspan(first), is_replaceable))
        return conflict_on(change.key);
    }
    target->writes_.borrow_all(kept);
    return {};
  });
}

// Under the commit lock, no compaction can drop the newest version of a key.
Status TransactionState::rebase_commit(const LatestState& latest, Commit* commit) {
  // Value files are not written again under the lock.
  if (commit->has_value_files())
    return conflict_on(std::ranges::find(rebasable_, true, &Rebasable::is_outdated)->key);
  commit->clear();
  rebased_ = std::make_unique<TransactionState>(
      engine_, TransactionOptions{.isolation = Isolation::kSnapshot}, source_);
  rebased_->read_like({.sequence = latest.last_sequence(), .clock_ms = engine_.now_ms()});
  rebased_->has_commit_lock_ = true;
  rebased_->rules_ = rules_;
  rebased_->companion_ = companion_;
  ASHLAR_TRY(rebase_onto(rebased_.get()));
  return rebased_->writes_.fill(engine_, commit);
}

}  // namespace ashlar
