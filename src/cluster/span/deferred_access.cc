#include "cluster/span/deferred_access.h"

#include <algorithm>
#include <utility>

#include "base/key_prefix.h"
#include "base/mutants.h"
#include "base/try.h"
#include "commands/core/errors.h"
#include "types/key.h"

namespace ashlar::cluster {
namespace {

// The checks grow quadratically, so a cut is cheaper after 64 calls, or as many keys as this.
constexpr std::size_t kMaximumDeferredEffort = 4096;
constexpr std::size_t kEffortOfPeek = 64;

}  // namespace

DeferredAccess::DeferredAccess(Parts parts, std::shared_ptr<const Topology> topology)
    : CutAccess(nullptr, &parts.coordinator, !parts.is_read_only),
      parts_(std::move(parts)),
      now_ms_(parts_.now_ms),
      pinned_(std::make_shared<Cut>(Cut{std::move(topology)})) {
  cut_ = pinned_;
}

Status DeferredAccess::fail_on(const Status& status) {
  if (failure_.ok()) failure_ = status;
  return failure_;
}

LockSet DeferredAccess::locks_on(int shard) const {
  LockSet locks = claimed().part_for(topology().of_slot(shard)->shape.slots);
  locks.mode = LockMode::kShared;
  return locks;
}

// [DEFER-3]
Result<ByShard<Response>> DeferredAccess::peek(ByShard<Request> requests) {
  Coordinator& coordinator = parts_.coordinator;
  ByShard<Response> answers;
  for (Patience patience(&coordinator, parts_.is_cancelled); !requests.empty();) {
    const auto present = coordinator.topology();
    ShardCalls calls;
    for (auto& [shard, request] : requests) {
      const ShardView* const view = present->of_slot(shard);
      if (view == nullptr || view->shape.slots != topology().of_slot(shard)->shape.slots)
        return Status::conflict("a shard was split or moved; run the transaction again");
      request.verb = Verb::kPeek;
      request.may_wait = true;
      request.locks = locks_on(shard);
      request.timeout_ns = patience.time_left_ns();
      if (pinned_->snapshots.contains(shard))
        request.snapshot = pinned_->snapshots.at(shard)->token;
      calls.emplace_back(Target::leader_of(*view), request);
    }
    Responses responses = ask_shards(coordinator, std::move(calls));
    for (auto& [shard, response] : responses.of_shard) {
      if (response.has_changed) ++coordinator.counters.conflicts;
      if (response.has_changed) return Status::conflict(redis::read_error(response.error).message);
      if (response.outcome == Outcome::kFailed)
        return redis::error_status(redis::read_error(response.error));
      if (response.outcome != Outcome::kOk) continue;
      if (pinned_->snapshots.empty()) now_ms_ = std::max(now_ms_, response.now_ms);
      if (response.token != 0)
        pinned_->add(&coordinator, Target::leader_of(*present->of_slot(shard)), response);
      effort_ += kEffortOfPeek;
      answers[shard] = std::move(response);
      requests.erase(shard);
    }
    if (!responses.ok() && !patience.try_again(responses.worst.outcome))
      return Patience::failure(responses.worst.outcome);
  }
  return answers;
}

// [DEFER-1]
Status DeferredAccess::check_earlier_reads() {
  ByShard<Request> checks = earlier_;
  checks.erase(newest_);
  for (auto& [shard, check] : checks) check.keys_only = true;
  return peek(std::move(checks)).status();
}

Status DeferredAccess::move_to_cut() {
  const Patience patience(&parts_.coordinator, parts_.is_cancelled);
  ASHLAR_TRY_ASSIGN(auto whole, parts_.is_read_only ? parts_.cuts.take_for_reading(patience)
                                                    : parts_.cuts.take_for_writing(patience));
  if (whole->topology->shards.size() != topology().shards.size())
    return Status::conflict("a shard was split; run the transaction again");
  newest_ = -1;
  if (!ASHLAR_MUTANT("move-to-cut-unchecked")) ASHLAR_TRY(check_earlier_reads());
  cut_ = std::move(whole);
  pinned_.reset();
  earlier_.clear();
  return {};
}

Result<ByShard<Response>> DeferredAccess::admit(const ByShard<Request>& reads) {
  if (pinned_ != nullptr && effort_ > kMaximumDeferredEffort) ASHLAR_TRY(move_to_cut());
  return pin_or_check(reads);
}

Result<ByShard<Response>> DeferredAccess::pin_or_check(const ByShard<Request>& reads) {
  if (pinned_ == nullptr) return ByShard<Response>();
  ByShard<Request> first;
  ByShard<Request> later;
  for (const auto& [shard, read] : reads) {
    Request& earlier = earlier_[shard];
    earlier.keys.insert(earlier.keys.end(), read.keys.begin(), read.keys.end());
    effort_ += read.keys.size();
    for (const KeyRange& range : read.ranges) {
      const auto covers = [&](const KeyRange& old) {
        return old.from <= range.from &&
               (old.to == range.to || (!range.to.empty() && range.to < old.to));
      };
      if (std::ranges::any_of(earlier.ranges, covers)) continue;
      earlier.ranges.push_back(range);
      ++effort_;
    }
    if (!pinned_->snapshots.contains(shard)) {
      first[shard].keys = read.keys;
    } else if (shard != newest_ || !passed_.includes(locks_on(shard))) {
      later[shard] = {.keys = read.keys, .ranges = read.ranges};  // [DEFER-2]
    }
  }
  if (first.empty()) return peek(ASHLAR_MUTANT("old-pin-unchecked") ? first : later);
  newest_ = first.size() == 1 ? first.begin()->first : -1;
  if (newest_ >= 0) passed_ = locks_on(newest_);
  if (ASHLAR_MUTANT("check-before-pin") && newest_ >= 0) {
    ASHLAR_TRY(check_earlier_reads());
    return peek(std::move(first));
  }
  ASHLAR_TRY_ASSIGN(ByShard<Response> answers, peek(std::move(first)));
  ASHLAR_TRY(check_earlier_reads());
  return answers;
}

Status DeferredAccess::claim(const LockSet& locks, const std::vector<std::string>& keys) {
  if (failure_.ok() && pinned_ != nullptr && locks.needs_all_slots())
    ASHLAR_TRY(fail_on(move_to_cut()));
  return CutAccess::claim(locks, keys);
}

Result<const Cut*> DeferredAccess::cut_for_query(std::string_view prefix) {
  ASHLAR_TRY(CutAccess::cut_for_query(prefix).status());
  ByShard<Request> reads;
  Request& read = reads[shard_of(slot_of(prefix))];
  for (int database = 0; database < redis::kDatabaseCount && !records_reads(); ++database) {
    for (StoredRange& range : redis::stored_ranges_of(database, prefix, end_of_prefix(prefix)))
      read.ranges.push_back({std::move(range.from), std::move(range.to)});
  }
  ASHLAR_TRY(fail_on(admit(reads).status()));
  return cut_.get();
}

Status DeferredAccess::note_query(std::string_view prefix, QueryReads* reads) {
  ASHLAR_TRY(CutAccess::note_query(prefix, reads));
  ByShard<Request> checks;
  for (const auto& [shard, ranges] : reads->ranges) checks[shard].ranges = ranges;
  return fail_on(pin_or_check(checks).status());
}

Responses DeferredAccess::send(ByShard<Request> requests) {
  Result<ByShard<Response>> peeked = admit(requests);
  if (!fail_on(peeked.status()).ok()) return {{Outcome::kFailed}, {}};
  for (const auto& [shard, response] : *peeked) {
    const Request& read = requests.at(shard);
    if (read.verb == Verb::kGet && response.rows.size() == read.keys.size())
      record(shard, std::move(requests.extract(shard).mapped()), response);
  }
  Responses responses = CutAccess::send(std::move(requests));
  responses.of_shard.merge(*peeked);
  return responses;
}

}  // namespace ashlar::cluster
