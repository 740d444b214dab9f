// The participant's events, branches and locks. participant_commit.cc has its commit protocol.
#include "cluster/commit/participant.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "base/mutants.h"
#include "base/no_wait.h"
#include "base/try.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/commit/coordinator.h"
#include "cluster/commit/records.h"
#include "commands/core/errors.h"
#include "read/value_size_limit.h"

namespace ashlar::cluster {
namespace {

// A grant returns cached keys up to this size. The coordinator asks for the others when it needs
// them.
constexpr std::size_t kPrefetchedBytes = std::size_t{256} << 10;

bool conflict(const LockSet& first, const LockSet& second) {
  return (first.mode == LockMode::kExclusive || second.mode == LockMode::kExclusive) &&
         first.overlaps(second);
}

bool is_true(const std::shared_ptr<const std::atomic<bool>>& flag) {
  return flag != nullptr && *flag;
}

void prefetch_rows(const Request& request, TransactionState& transaction, Response* response) {
  const NoWaitScope no_wait;
  const ValueSizeLimit limit(0);
  std::size_t bytes = 0;
  for (const std::string& key : request.keys) {
    Result<StoredRow> row = read_row(transaction, key, true);
    if (!row.ok()) continue;
    bytes += row->key.size() + row->value.size();
    if (bytes > kPrefetchedBytes) return;
    response->rows.push_back(std::move(*row));
  }
}

}  // namespace

bool Participant::Inbox::post(Event event, bool is_urgent) {
  const Locked outer(wake_mutex);
  if (!wake_writer) return false;
  {
    const Locked lock(mutex);
    events.push_back(std::move(event));
    due_ns = 0;
  }
  if (is_urgent && !has_work.exchange(true)) wake_writer();
  return true;
}

void Participant::Inbox::wake() {
  const Locked lock(wake_mutex);
  if (wake_writer && !has_work.exchange(true)) wake_writer();
}

Participant::Participant(Env& env, redis::Shard* shard, Coordinator* coordinator, Hooks hooks)
    : env_(env),
      shard_(*shard),
      coordinator_(*coordinator),
      slots_(std::move(hooks.slots)),
      pass_mark_(std::move(hooks.pass_mark)),
      locks([inbox = inbox_] { inbox->wake(); }) {
  const Locked lock(inbox_->wake_mutex);
  inbox_->wake_writer = std::move(hooks.wake_writer);
}

void Participant::receive(Request request, Respond respond, std::shared_ptr<ReadBuffer> reads,
                          SequenceNumber validated) {
  // [CUT-3]
  if (waits_for_locks(request.verb) && !request.details && !ASHLAR_MUTANT("lock-without-details"))
    return respond({Outcome::kLost});
  if (request.verb == Verb::kMark || request.verb == Verb::kSeal)
    return pass_mark_(std::move(request), std::move(respond));
  if (request.verb == Verb::kRenew) snapshots.renew(request.tokens, env_.monotonic_ns());
  if (request.verb == Verb::kRelease) snapshots.release(request.tokens);
  const bool is_urgent =
      request.verb != Verb::kRenew && !(request.verb == Verb::kRelease && request.may_wait);
  if (request.verb == Verb::kRenew || request.verb == Verb::kRelease)
    std::exchange(respond, [](const Response& /*response*/) {})({});
  const auto call = std::make_shared<Call>(
      Call{std::move(request), std::move(respond), std::move(reads), validated});
  if (!serves_ || !inbox_->post([this, call] { take(std::move(*call)); }, is_urgent))
    call->respond({Outcome::kLost});
}

SequenceNumber Participant::probe(const Request& request) const {
  const redis::Shard::Lease lease = shard_.try_lease();
  if (!lease) return 0;
  const std::shared_ptr<const PinnedSnapshot> pinned = find_validating(request.snapshot);
  if (pinned == nullptr || !request.operations.empty()) {
    const TransactionState latest(shard_.engine(), {.read_only = true},
                                  &DatabaseInternals::indexes(shard_.database()));
    probe_keys_and_writes(request, latest);
  }
  return pinned != nullptr ? check_flushed_reads(request, shard_.engine(), pinned->sequence()) : 0;
}

Response Participant::read(const Request& request) const {
  const redis::Shard::Lease lease = shard_.try_lease();
  const std::shared_ptr<const PinnedSnapshot> pinned = snapshots.find(request.snapshot);
  if (!lease) return {pinned != nullptr ? Outcome::kBusy : Outcome::kLost};
  if (request.snapshot != 0 && (pinned == nullptr || !pinned->is_in(shard_.engine())))
    return {Outcome::kLost};
  const IndexCatalogue& indexes = DatabaseInternals::indexes(shard_.database());
  TransactionState transaction(shard_.engine(), {.isolation = Isolation::kSnapshot}, &indexes);
  const Status shown = pinned != nullptr ? pinned->show({request.tokens}, &transaction) : Status();
  Result<Response> response =
      shown.ok() ? serve_read(request, transaction, *indexes.shared_set()) : shown;
  if (pinned == nullptr && !locks.holds(request.branch)) return {Outcome::kLost};
  if (response.ok()) return std::move(*response);
  if (shard_.note_error) shard_.note_error(response.status());
  return Response::failure(response.status());
}

// [PIN-1]
std::shared_ptr<const PinnedSnapshot> Participant::find_validating(Token token) const {
  std::shared_ptr<const PinnedSnapshot> pinned = snapshots.find(token);
  if (pinned == nullptr || !pinned->is_in(shard_.engine())) return nullptr;
  return pinned->slots() == slots_() || ASHLAR_MUTANT("pin-validates-after-split") ? pinned
                                                                                   : nullptr;
}

Response Participant::take_snapshot(uint64_t now_ns) {
  const auto pinned = std::make_shared<PinnedSnapshot>(shard_.engine(), slots_());
  const Token token = new_token();
  snapshots.add(token, pinned, now_ns);
  return {.token = token,
          .now_ms = pinned->now_ms(),
          .sequence = pinned->sequence(),
          .has_unique_indexes =
              has_unique_index(*DatabaseInternals::indexes(shard_.database()).shared_set())};
}

// Every read at the snapshot repeats the prepared writes, so large ones get a barrier instead.
Response Participant::mark(const Request& request) {
  constexpr uint64_t kMaximumOverlayBytes = uint64_t{256} << 10;
  const redis::Shard::Lease lease = shard_.try_lease();
  const std::optional<std::vector<PreparedBranch>> prepared = locks.prepared();
  if (!lease || !serves_ || !prepared || slots_() != request.slots) return {Outcome::kLost};
  uint64_t bytes = 0;
  for (const PreparedBranch& branch : *prepared) bytes += branch.bytes;
  if (bytes > kMaximumOverlayBytes) return {Outcome::kBusy};
  Response response = take_snapshot(env_.monotonic_ns());
  for (const PreparedBranch& branch : *prepared)
    response.rows.push_back({.value = encode_fields(branch)});
  return response;
}

// [CUT-1]
Outcome Participant::check_mark(const Request& request) const {
  const redis::Shard::Lease lease = shard_.try_lease();
  const auto pinned = lease ? find_validating(request.snapshot) : nullptr;
  const bool is_current =
      pinned != nullptr &&
      (pinned->sequence() == shard_.engine().last_visible() || ASHLAR_MUTANT("late-seal-accepted"));
  return is_current ? Outcome::kOk : Outcome::kLost;
}

// [2PC-1]
void Participant::note_serving(bool serves) {
  serves_ = serves;
  locks.suspend();
  oldest_prepared_ns_ = 0;
  inbox_->wake();
}

void Participant::tick() {
  const uint64_t now_ns = env_.monotonic_ns();
  snapshots.release_expired(now_ns);
  if (now_ns >= inbox_->due_ns) inbox_->wake();
}

// Calls that the writer no longer takes end by their timeouts.
void Participant::close() {
  snapshots.close();
  const Locked lock(inbox_->wake_mutex);
  inbox_->wake_writer = nullptr;
}

// [LOCK-2]
void Participant::restart(TransactionState& transaction) {
  suspension_ = locks.suspensions();
  for (const auto& [token, branch] : std::exchange(branches_, {})) locks.release(token, 0);
  decisions_.clear();
  watchers_.release_expired(UINT64_MAX);
  for (const Call& call : std::exchange(waiting_, {})) call.respond({Outcome::kLost});
  for (const auto& [token, call] : std::exchange(followers_, {})) call.respond({Outcome::kLost});
  for (const Step& step : std::exchange(queued_steps_, {})) step.respond({Outcome::kLost});
  const Status loaded = serves_ ? load_records(transaction) : redis::try_again("no leader");
  is_loaded_ = loaded.ok();
  if (is_loaded_) return locks.open(suspension_, transaction.sequence());
  if (shard_.note_error) shard_.note_error(loaded);
}

redis::BatchPartner::Share Participant::begin_batch(TransactionState& transaction,
                                                    redis::WatchTable& watches) {
  inbox_->has_work = false;
  std::vector<Event> events;
  {
    const Locked lock(inbox_->mutex);
    events.swap(inbox_->events);
    inbox_->due_ns = UINT64_MAX;
  }
  transaction_ = &transaction;
  watches_ = &watches;
  now_ns_ = env_.monotonic_ns();
  if (!is_loaded_ || suspension_ != locks.suspensions()) restart(transaction);
  for (const Event& event : events) event();
  if (!is_loaded_) return {};
  attend_to_branches();
  locks.call_turns(now_ns_);
  watchers_.wake_sleepers(transaction, locks);
  begin_steps();
  grant_waiting();
  return {.needs_confirmation = !steps_.empty() && !ASHLAR_MUTANT("answer-without-quorum"),
          .excludes_commands = is_alone_};
}

void Participant::take(Call call) {
  const Request& request = call.request;
  const SlotRange slots = slots_();
  const bool names_shard = request.verb == Verb::kApply || request.verb == Verb::kAsk
                               ? slots.contains(request.slots.first)
                               : slots == request.slots;
  if (!is_loaded_ || !names_shard) return call.respond({Outcome::kLost});
  switch (request.verb) {
    case Verb::kLock:
    case Verb::kWatch:
    case Verb::kPeek:
      call.arrival = locks.next_arrival();
      waiting_.push_back(std::move(call));
      return;
    case Verb::kPin:
      return call.respond(pin(request));
    case Verb::kAwait:
      if (request.branch == 0) return await_end(std::move(call));
      if (open_branch(request.branch) == nullptr) return call.respond({Outcome::kLost});
      watchers_.sleep(request, std::move(call.respond), *watches_, now_ns_);
      return end_branch(request.branch);
    case Verb::kRenew:
      for (const Token token : request.tokens) {
        watchers_.renew(token, now_ns_);
        const auto found = branches_.find(token);
        if (found == branches_.end() || found->second.expires_ns == UINT64_MAX) continue;
        found->second.expires_ns = std::min(now_ns_ + kBranchLeaseNs, found->second.limit_ns);
      }
      return;
    case Verb::kRelease:
      for (const Token token : request.tokens) release(token);
      return;
    case Verb::kPrepare:
    case Verb::kDecide:
    case Verb::kApply:
    case Verb::kAsk:
      queued_steps_.push_back(std::move(call));
      return;
    default:
      call.respond({Outcome::kLost});
  }
}

// [2PC-3] A prepared branch only asks sooner.
void Participant::release(Token token) {
  const auto found = branches_.find(token);
  if (found == branches_.end()) return watchers_.release(token);
  if (found->second.expires_ns != UINT64_MAX) found->second.expires_ns = 0;
  found->second.limit_ns = 0;
}

void Participant::end_branch(Token token, SequenceNumber written) {
  branches_.erase(token);
  locks.release(token, written);
  has_released_ = true;
  while (const auto follower = followers_.extract(token)) end_wait(follower.mapped(), {});
}

void Participant::await_end(Call call) {
  const Token token = call.request.tokens.empty() ? 0 : call.request.tokens[0];
  if (!branches_.contains(token)) return call.respond({});
  call.arrival_ns = now_ns_;
  ++coordinator_.counters.lock_waits;
  followers_.emplace(token, std::move(call));
}

Participant::Branch* Participant::open_branch(Token token) {
  const auto found = branches_.find(token);
  const bool is_open = found != branches_.end() && found->second.state == Branch::State::kOpen;
  return is_open ? &found->second : nullptr;
}

// A call that must not wait does so all the same for what cannot be part of a deadlock.
std::optional<Response> Participant::try_grant(std::list<Call>::iterator call) {
  using Obstacle = LockTable::Obstacle;
  constexpr uint64_t kOldBranchForWatchMs = 1000;
  const Request& request = call->request;
  if (is_true(request.is_caller_gone)) return Response{Outcome::kLost};
  const Branch* const branch = open_branch(request.branch);
  if (branch != nullptr && !ASHLAR_MUTANT("wider-lock-unchecked"))
    call->request.locks.widen_for(branch->locks);
  const auto is_ahead = [&](const Call& other) {
    return !other.is_passed && conflict(other.request.locks, request.locks);
  };
  const ReadBuffer::Scope buffered(call->reads.get(), ReadBuffer::Waits::kCountedForWriter);
  Obstacle obstacle = Obstacle::kLasting;
  std::optional<Footprint> footprint;
  if (request.branch != 0 || std::none_of(waiting_.begin(), call, is_ahead)) {
    // Each time anew, because the old index entries of its documents may have changed.
    footprint = find_footprint(request, *transaction_);
    obstacle =
        locks.find_obstacle(request.branch, request.locks, footprint, call->arrival, now_ns_);
  }
  if (request.locks.mode == LockMode::kBarrier && ASHLAR_MUTANT("cut-skips-wait"))
    obstacle = Obstacle::kNone;
  if (request.verb == Verb::kPeek && ASHLAR_MUTANT("peek-passes-locks")) obstacle = Obstacle::kNone;
  if (obstacle == Obstacle::kNone) {
    Result<Response> granted = grant(request, call->validated);
    if (granted.ok() && footprint) locks.set_footprint(granted->token, std::move(*footprint));
    return granted.ok() ? std::move(*granted) : Response::failure(granted.status());
  }
  if (request.verb != Verb::kLock) {
    call->is_passed = locks.find_old_branch(0, request.locks, kOldBranchForWatchMs, now_ns_) != 0;
  } else if (request.limit != 0) {  // [2PC-7]
    const Token old = locks.find_old_branch(request.branch, request.locks, request.limit, now_ns_);
    if (old != 0) return Response{.outcome = Outcome::kBusy, .token = old};
  }
  if (obstacle == Obstacle::kLasting && !request.may_wait) return Response{Outcome::kBusy};
  if (call->arrival_ns == 0) {
    call->arrival_ns = now_ns_;
    ++coordinator_.counters.lock_waits;
  }
  const uint64_t waited_ns = now_ns_ - call->arrival_ns;
  const uint64_t wait_ms = request.details ? request.details->wait_ms : 0;
  if (waited_ns < kLongestLockWaitNs && waited_ns / 1'000'000 < wait_ms) return std::nullopt;
  ++coordinator_.counters.lock_timeouts;
  return Response{Outcome::kBusy};
}

void Participant::end_wait(const Call& call, Response response) const {
  if (call.arrival_ns != 0) coordinator_.counters.lock_wait_ns += now_ns_ - call.arrival_ns;
  call.respond(std::move(response));
}

// [2PC-5]
void Participant::answer_when_confirmed(Call call, Response response) {
  if (call.arrival_ns != 0) coordinator_.counters.lock_wait_ns += now_ns_ - call.arrival_ns;
  steps_.push_back(
      {{.verb = Verb::kPeek},
       [respond = std::move(call.respond), response = std::move(response)](const Response& batch) {
         respond(batch.outcome == Outcome::kOk ? response : Response{Outcome::kLost});
       }});
}

void Participant::grant_waiting() {
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    std::optional<Response> response = try_grant(next);
    if (response && next->request.verb == Verb::kPeek && !ASHLAR_MUTANT("peek-not-confirmed")) {
      answer_when_confirmed(std::move(*next), std::move(*response));
    } else if (response) {
      end_wait(*next, std::move(*response));
    }
    next = response ? waiting_.erase(next) : std::next(next);
  }
}

Status Participant::check_unchanged(const Request& request, SequenceNumber validated,
                                    Response* response) const {
  const auto pinned = find_validating(request.snapshot);
  Status unchanged =
      pinned != nullptr
          ? check_reads(request, shard_.engine(), std::max(validated, pinned->sequence()))
          : Status::conflict("a shard's leader has changed; run the transaction again");
  if (unchanged.ok() && request.verb == Verb::kPeek) {  // [DEFER-4]
    TransactionState earlier(shard_.engine(), {.isolation = Isolation::kSnapshot});
    ASHLAR_TRY(pinned->show({}, &earlier));
    unchanged = check_unexpired(request, earlier, transaction_->now_ms());
  }
  response->has_changed = unchanged.is(StatusCode::kConflict);
  if (!response->has_changed) return unchanged;
  response->error = redis::error_text(unchanged);
  return {};
}

Result<Response> Participant::grant(const Request& request, SequenceNumber validated) {
  if (request.verb == Verb::kPeek) {
    Response peeked = request.snapshot == 0 ? take_snapshot(now_ns_) : Response();
    if (request.snapshot != 0) ASHLAR_TRY(check_unchanged(request, validated, &peeked));
    if (!request.keys_only) prefetch_rows(request, *transaction_, &peeked);
    return peeked;
  }
  const auto indexes = DatabaseInternals::indexes(shard_.database()).shared_set();
  Response response{.token = request.branch != 0 ? request.branch : new_token(),
                    .now_ms = transaction_->now_ms(),
                    .has_unique_indexes = has_unique_index(*indexes)};
  if (request.verb == Verb::kWatch) {
    ASHLAR_TRY(watchers_.watch(response.token, request, *transaction_, *watches_, now_ns_));
    return response;
  }
  if (request.branch != 0 && open_branch(request.branch) == nullptr)
    return Response{Outcome::kLost};
  // The caller still needs the locks to learn whether an earlier attempt has made the change.
  response.has_changed = !watchers_.are_unchanged(request.tokens, response.now_ms);
  if (!response.has_changed && watchers_.must_give_way(request.tokens, now_ns_))
    return Response{Outcome::kLost};
  if (request.snapshot == 0) {
    prefetch_rows(request, *transaction_, &response);
  } else {
    ASHLAR_TRY(check_unchanged(request, validated, &response));
  }
  Branch& branch = branches_[response.token];
  branch.locks.mode = request.locks.mode;
  branch.locks.merge(request.locks);
  branch.expires_ns = std::min(now_ns_ + kBranchLeaseNs, branch.limit_ns);
  branch.is_caller_gone = request.is_caller_gone;
  if (!request.ends_with_key) branch.last_phase = LockTable::Phase::kEnding;
  locks.hold(response.token, branch.locks, LockTable::Phase::kOpen, now_ns_);
  return response;
}

Response Participant::pin(const Request& request) {
  Branch* const branch = open_branch(request.branch);
  if (branch == nullptr) return {Outcome::kLost};
  if (branch->locks.mode == LockMode::kBarrier && !ASHLAR_MUTANT("cut-skips-pause")) {
    branch->locks.mode = LockMode::kShared;
    if (request.limit != 0) branch->limit_ns = now_ns_ + request.limit * 1'000'000;
    branch->expires_ns = std::min(branch->expires_ns, branch->limit_ns);
    locks.hold(request.branch, branch->locks, LockTable::Phase::kCommitting, now_ns_);
  }
  return take_snapshot(now_ns_);
}

// A step that has arrived in time counts, also if the writer comes to it late.
void Participant::attend_to_branches() {
  for (auto next = branches_.begin(); next != branches_.end();) {
    auto& [token, branch] = *next++;
    const bool is_orphan = branch.state == Branch::State::kOpen && is_true(branch.is_caller_gone);
    if (now_ns_ < branch.expires_ns && !is_orphan) continue;
    if (branch.state == Branch::State::kPrepared) {
      ask_home(token, &branch);
    } else if (branch.limit_ns == 0 ||
               std::ranges::count(queued_steps_, token,
                                  [](const Step& step) { return step.request.branch; }) == 0) {
      end_branch(token);
    }
  }
  std::erase_if(followers_, [this](const auto& each) {
    const Call& call = each.second;
    const bool is_late = (now_ns_ - call.arrival_ns) / 1'000'000 >= call.request.limit;
    if (is_late) ++coordinator_.counters.lock_timeouts;
    if (is_late) end_wait(call, {Outcome::kBusy});
    return is_late;
  });
  for (auto& [token, decision] : decisions_) {
    if (decision.calls == 0 && now_ns_ >= decision.retry_ns) announce(token, &decision);
  }
}

void Participant::end_batch(const Status& outcome, bool has_writes) {
  if (std::exchange(transaction_, nullptr) == nullptr) {
    if (has_writes && watchers_.has_sleeper_to_wake()) inbox_->wake();
    return;
  }
  now_ns_ = env_.monotonic_ns();
  std::vector<Step> steps = std::exchange(steps_, {});
  const bool may_repeat = !std::exchange(is_alone_, false) && !redis::is_try_again(outcome) &&
                          !redis::is_uncertain(outcome);
  for (Step& step : steps)
    outcome.ok() ? complete_step(step) : fail_step(std::move(step), outcome, may_repeat);
  locks.call_turns(now_ns_);
  schedule(std::exchange(has_released_, false) || has_writes);
}

void Participant::schedule(bool has_changed) {
  const bool has_waiting = !waiting_.empty() || (watchers_.has_sleeper_to_wake() &&
                                                 !ASHLAR_MUTANT("apply-wakes-no-client"));
  uint64_t due_ns = watchers_.release_expired(now_ns_);
  uint64_t prepared_ns = UINT64_MAX;
  for (const auto& [token, branch] : branches_) {
    due_ns = std::min(due_ns, branch.expires_ns);
    if (branch.prepared_ns != 0) prepared_ns = std::min(prepared_ns, branch.prepared_ns);
  }
  oldest_prepared_ns_ = prepared_ns == UINT64_MAX ? 0 : prepared_ns;
  if (has_waiting || !followers_.empty() || !decisions_.empty() || (serves_ && !is_loaded_))
    due_ns = 0;
  {
    const Locked lock(inbox_->mutex);
    inbox_->due_ns = std::min(inbox_->due_ns.load(), due_ns);
  }
  if (!queued_steps_.empty() || (has_changed && has_waiting)) inbox_->wake();
}

}  // namespace ashlar::cluster
