#include "cluster/span/span_job.h"

#include <utility>

#include "base/mutants.h"
#include "base/try.h"
#include "cluster/commit/operations.h"
#include "cluster/span/unique_values.h"

namespace ashlar::cluster {
namespace {

// After so many races lost for locks that it had not known of, a job locks everything.
constexpr int kRacesBeforeAllLocks = 6;
// Two jobs with so many slots nearly always have one in common.
constexpr std::size_t kManySlots = 256;

class SpanAttempt {
 public:
  SpanAttempt(const Patience& patience, SpanJob* job, WriteId* id)
      : job_(*job),
        id_(*id),
        span_(patience.new_span(job->locks.mode, job->observer != nullptr)),
        access_(span_.get(), &job->locks) {}

  // With kOk, `status` and `work` are the result.
  Outcome run(bool in_order, bool* is_fenced);

  std::optional<Span::Blocker> blocker() const { return span_->blocker(); }

  Status status;
  SpanWork work;
  bool has_run_body = false;

 private:
  bool writes() const { return job_.locks.mode == LockMode::kExclusive; }
  Status lock(bool in_order);
  Outcome ended();
  Result<bool> replay();
  Outcome commit(ByShard<std::string> operations);

  SpanJob& job_;
  WriteId& id_;
  std::unique_ptr<Span> span_;
  LockedAccess access_;
};

// Jobs with many slots line up at their first shard, and then find the others free or about to be.
// Those with a hot anchor line up there.
Status SpanAttempt::lock(bool in_order) {
  ByShard<Request> requests = access_.plan(job_.locks, job_.keys);
  if (job_.locks_whole_slots) {
    for (auto& [shard, request] : requests)
      request.locks.names = {request.locks.names.prefixes, false, {}};
  }
  if (job_.add_checks) job_.add_checks(access_, &requests);
  if (!in_order && (job_.has_hot_anchor || job_.locks.ids.size() >= kManySlots) &&
      requests.size() > 1 && span_->has_leaders(requests)) {
    ByShard<Request> first;
    first.insert(requests.extract(job_.has_hot_anchor ? access_.shard_of(job_.anchor)
                                                      : requests.begin()->first));
    ASHLAR_TRY(access_.lock(std::move(first), true));
  }
  return access_.lock(std::move(requests), in_order);
}

// After a failure of the access.
Outcome SpanAttempt::ended() {
  if (access_.outcome() != Outcome::kFailed)
    return access_.outcome() == Outcome::kBusy ? Outcome::kBusy : Outcome::kLost;
  status = redis::error_status(redis::read_error(access_.failure().message()));
  return Outcome::kFailed;
}

// True if an earlier attempt has committed.
Result<bool> SpanAttempt::replay() {
  if (id_.attempt == 0 || !writes() || ASHLAR_MUTANT("receipt-ignored")) return false;
  const int home = access_.shard_of(job_.anchor);
  ByShard<Request> requests;
  requests[home] = {.verb = Verb::kGet, .keys = {id_.receipt_key()}};
  ASHLAR_TRY_ASSIGN(ByShard<Response> stored, access_.read(std::move(requests)));
  ASHLAR_TRY_ASSIGN(const std::optional<Receipt> receipt,
                    id_.find_receipt(stored[home].rows.at(0).value));
  if (receipt) work = {std::string(receipt->reply), receipt->database};
  return receipt.has_value();
}

Outcome SpanAttempt::run(bool in_order, bool* is_fenced) {
  if (!span_->topology()->is_complete()) return Outcome::kLost;
  const Result<bool> has_committed = lock(in_order).ok() ? replay() : false;
  if (!access_.failure().ok()) return ended();
  status = has_committed.status();
  if (has_committed.value_or(true)) return Outcome::kOk;

  has_run_body = true;
  status = job_.body(access_, &work);
  if (status.ok() && work.backend != nullptr) status = work.backend->claim_written();
  ByShard<std::string> operations;
  if (status.ok() && work.backend != nullptr) operations = work.backend->operations();
  if (!operations.empty()) {
    status = writes() ? check_unique_values(access_, work.backend->writes(), job_.is_pipeline,
                                            &operations)
                      : Status::unsupported("a command that only reads has written");
  }
  if (!access_.failure().ok()) return ended();
  if (!status.ok()) operations.clear();
  const bool waits = status.ok() && !work.awaited.empty();
  if (waits && (id_.attempt == 0 || *is_fenced)) {
    work.span = std::move(span_);
    return Outcome::kOk;
  }
  const Outcome outcome = commit(std::move(operations));
  *is_fenced = outcome == Outcome::kOk;
  return waits && *is_fenced ? Outcome::kBusy : outcome;
}

Outcome SpanAttempt::commit(ByShard<std::string> operations) {
  const int home = access_.shard_of(job_.anchor);
  const bool has_writes = !operations.empty();
  if (has_writes || (writes() && id_.attempt > 0)) {
    const std::string receipt = id_.make_receipt(
        has_writes ? std::optional<std::string_view>(work.reply) : std::nullopt, work.database);
    append_operation(&operations[home], {EntryKind::kSet, id_.receipt_key(), receipt,
                                         access_.now_ms() + Receipt::kLifetimeMs});
  }
  std::size_t bytes = access_.received_bytes() + work.reply.size();
  for (const auto& [shard, own] : operations) bytes += own.size();
  CommitObserver* const observer = has_writes ? job_.observer.get() : nullptr;
  if (observer != nullptr) observer->before_commit(work.backend->writes());
  const auto send = [&](TakeResponses done) {
    span_->commit(std::move(operations), home, std::move(done));
  };
  const Response result = wait_for(span_->coordinator(), send, wait_holding(bytes)).worst;
  if (observer != nullptr) observer->after_commit(result.outcome);
  if (result.outcome == Outcome::kUnknown) ++id_.attempt;
  if (result.outcome == Outcome::kFailed)
    status = redis::error_status(redis::read_error(result.error));
  return result.outcome;
}

}  // namespace

Result<SpanWork> run_span_job(SpanJob* job, WriteId* id, Patience patience) {
  bool in_order = false;
  bool is_fenced = false;
  if (job->deferral != nullptr) patience.set_old_branch_ms(job->deferral->old_branch_ms);
  for (int races = 0;; ++patience.coordinator().counters.restarts) {
    Outcome outcome = Outcome::kBusy;
    std::optional<Span::Blocker> blocker;
    if (const auto turn = job->take_turn ? job->take_turn() : std::unique_lock<std::timed_mutex>();
        turn || !job->take_turn) {
      SpanAttempt attempt(patience, job, id);
      outcome = attempt.run(in_order, &is_fenced);
      attempt.work.backend.reset();
      if (outcome == Outcome::kFailed && id->attempt > 0)
        return redis::uncertain_error(redis::error_text(attempt.status));
      if (outcome == Outcome::kOk || outcome == Outcome::kFailed) {
        ASHLAR_TRY(attempt.status);
        return std::move(attempt.work);
      }
      blocker = attempt.blocker();
      if (outcome == Outcome::kBusy && !blocker && attempt.has_run_body &&
          ++races >= kRacesBeforeAllLocks)
        job->locks.covers_shard = true;
    }
    if (blocker && std::exchange(job->locks_whole_slots, false)) blocker.reset();
    if (job->deferral != nullptr && id->attempt == 0 && (blocker || outcome != Outcome::kBusy)) {
      ++patience.coordinator().counters.restarts;
      *job->deferral = {.is_needed = true, .blocker = blocker, .locks = job->locks};
      return Patience::failure(outcome);
    }
    in_order = in_order || outcome == Outcome::kBusy;
    if (patience.try_again(outcome, blocker)) continue;
    return id->attempt == 0 ? Patience::failure(outcome)
                            : redis::uncertain_error("a shard has stayed without a leader");
  }
}

}  // namespace ashlar::cluster
