// The participant's commit protocol: its records, the steps that write them, and recovery.
#include <algorithm>
#include <utility>

#include "base/key_prefix.h"
#include "base/mutants.h"
#include "base/try.h"
#include "cluster/commit/coordinator.h"
#include "cluster/commit/operations.h"
#include "cluster/commit/participant.h"
#include "cluster/commit/records.h"
#include "commands/core/errors.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kResolutionPauseNs = 100'000'000;
// As for commands, a batch takes no further step once it has this share of a commit's limit.
constexpr std::size_t kStepShareOfCommit = 8;
constexpr std::size_t kMaximumStepBytes = std::size_t{1} << 20;

Status for_each_record(TransactionState& transaction, std::string_view prefix,
                       const std::function<bool(Token, std::string_view)>& take) {
  const auto cursor =
      transaction.new_cursor({.from = std::string(prefix), .to = end_of_prefix(prefix)});
  for (; cursor->valid(); cursor->next()) {
    ByteReader key(cursor->entry().key.substr(prefix.size()));
    if (!take(key.fixed<Token>(), cursor->entry().value))
      return Status::corruption("the record of a transaction across shards is malformed");
  }
  return cursor->status();
}

// A record's locks have no prefixes and cover the whole shard instead. So each prefix is stored as
// a write: the deletion of a key that never exists.
std::string encode_prepared(const BranchName& home, LockSet locks, std::string_view operations) {
  std::string marked;
  if (!locks.covers_shard) {
    for (const std::string& prefix : locks.names.prefixes)
      append_operation(&marked, {EntryKind::kDelete, record_key(kReceiptPrefix, 0) + prefix, {}});
  }
  if (!marked.empty()) operations = marked.append(operations);
  locks.forget_names();
  return encode_fields(PrepareRecord{home, std::move(locks), operations});
}

Status restore_prefixes(PrepareRecord* record) {
  const std::string mark = record_key(kReceiptPrefix, 0);
  return for_each_write(record->operations, [&](const WriteSet::Write& write) {
    if (write.key.starts_with(mark) && write.key != mark) {
      record->locks.covers_shard = false;
      record->locks.names.prefixes.emplace_back(write.key.substr(mark.size()));
    }
    return Status();
  });
}

Status branch_is_lost() {
  return redis::try_again("the transaction has lost its locks");
}

void ignore_response(const Response& /*response*/) {}

}  // namespace

// [2PC-3] [2PC-4]
Status Participant::load_records(TransactionState& transaction) {
  ASHLAR_TRY(for_each_record(transaction, kPreparePrefix, [&](Token token, std::string_view bytes) {
    auto record = decode_fields<PrepareRecord>(bytes);
    if (!record || !restore_prefixes(&*record).ok()) return false;
    branches_[token] = {.locks = record->locks,
                        .state = Branch::State::kPrepared,
                        .prepared_ns = now_ns_,
                        .home = record->home};
    if (!ASHLAR_MUTANT("locks-not-rebuilt"))
      locks.hold(token, record->locks, LockTable::Phase::kCommitting, now_ns_);
    locks.note_prepared({token, record->home, record->operations.size()});
    return true;
  }));
  return for_each_record(transaction, kDecisionPrefix, [&](Token token, std::string_view bytes) {
    auto names = decode_fields<std::vector<BranchName>>(bytes);
    if (names) decisions_[token].unapplied = std::move(*names);
    return names.has_value();
  });
}

void Participant::begin_steps() {
  const std::size_t room =
      std::min(kMaximumStepBytes, transaction_->commit_limit() / kStepShareOfCommit);
  is_alone_ = single_steps_ > 0 && !queued_steps_.empty();
  single_steps_ = is_alone_ ? single_steps_ - 1 : 0;
  while (!queued_steps_.empty() && transaction_->held_bytes() <= room) {
    Step step = std::move(queued_steps_.front());
    queued_steps_.pop_front();
    share_reads(&step);
    const ReadBuffer::Scope buffered(step.reads.get(), ReadBuffer::Waits::kCountedForWriter);
    const Status begun = transaction_->all_or_nothing([&] { return begin_step(step.request); });
    begun.ok() ? steps_.push_back(std::move(step)) : step.respond(Response::failure(begun));
    if (is_alone_) return;
  }
}

void Participant::share_reads(Step* step) {
  const auto found = branches_.find(step->request.branch);
  if (found == branches_.end()) return;
  if (step->request.verb == Verb::kPrepare) found->second.reads = step->reads;
  if (step->request.verb == Verb::kApply) step->reads = found->second.reads;
}

Status Participant::begin_step(const Request& request) {
  if (request.verb == Verb::kAsk) {
    // [2PC-2]
    if (open_branch(request.branch) != nullptr && !ASHLAR_MUTANT("abort-keeps-branch"))
      end_branch(request.branch);
    return {};
  }
  if (request.verb == Verb::kForget)
    return transaction_->del(record_key(kDecisionPrefix, request.branch));
  if (request.verb == Verb::kApply || request.verb == Verb::kAbort) return finish_prepared(request);
  Branch* const branch = open_branch(request.branch);
  if (branch == nullptr) return branch_is_lost();
  const bool prepares = request.verb == Verb::kPrepare && !request.operations.empty();
  Status status = prepares ? prepare(request, branch) : Status();
  if (request.verb == Verb::kDecide) status = decide(request);
  if (!status.ok()) {
    end_branch(request.branch);
    return status;
  }
  branch->state = Branch::State::kInBatch;
  locks.set_phase(request.branch, prepares ? LockTable::Phase::kCommitting : branch->last_phase);
  return {};
}

// The writes may take three quarters of a commit, with their index entries.
Status Participant::apply_checked(std::string_view operations, bool is_trial) {
  const std::size_t limit =
      std::min(transaction_->commit_limit() / 4 * 3, kMaximumOperationBytes / 4 * 3);
  TransactionState trial(shard_.engine(), {.isolation = Isolation::kSnapshot},
                         transaction_->source());
  TransactionState& target = is_trial ? trial : *transaction_;
  const std::size_t before = target.commit_bytes();
  if (operations.size() <= kMaximumOperationBytes) {
    ASHLAR_TRY(apply_operations(operations, &target, &shard_.ids));
    if (target.commit_bytes() <= before + limit)
      return is_trial ? trial.settle_contested() : Status();
  }
  return Status::too_large("a transaction across shards may write " + std::to_string(limit) +
                           " bytes to this shard, and 32 MiB with values of 1 MiB or more");
}

// [2PC-3]
Status Participant::prepare(const Request& request, Branch* branch) {
  if (request.branches.size() != 1) return Status::invalid_argument("the home is not named");
  if (!ASHLAR_MUTANT("apply-can-be-refused")) ASHLAR_TRY(apply_checked(request.operations, true));
  branch->home = request.branches[0];
  if (request.operations != placeholder_operations())
    locks.note_prepared({request.branch, branch->home, request.operations.size()});
  return transaction_->set_until(record_key(kPreparePrefix, request.branch),
                                 encode_prepared(branch->home, branch->locks, request.operations),
                                 0);
}

// [2PC-2]
Status Participant::decide(const Request& request) {
  ASHLAR_TRY(
      transaction_->all_or_nothing([&] { return apply_checked(request.operations, false); }));
  ASHLAR_TRY(transaction_->settle_contested());
  if (request.branches.empty()) return {};
  return transaction_->set_until(record_key(kDecisionPrefix, request.branch),
                                 encode_fields(request.branches), 0);
}

// Without the branch there is nothing left to do, once the batch is confirmed.
Status Participant::finish_prepared(const Request& request) {
  const auto found = branches_.find(request.branch);
  if (found == branches_.end()) return {};
  if (found->second.state != Branch::State::kPrepared) return branch_is_lost();
  const std::string key = record_key(kPreparePrefix, request.branch);
  if (request.verb == Verb::kApply) {
    std::string bytes;
    ASHLAR_TRY(transaction_->get(key, &bytes, nullptr));
    const auto record = decode_fields<PrepareRecord>(bytes);
    if (!record) return Status::corruption("a prepare record is malformed");
    if (!ASHLAR_MUTANT("prepared-writes-dropped"))
      ASHLAR_TRY(apply_operations(record->operations, transaction_, &shard_.ids));
    ASHLAR_TRY(transaction_->settle_contested());
  }
  ASHLAR_TRY(transaction_->del(key));
  found->second.state = Branch::State::kInBatch;
  locks.set_phase(request.branch, found->second.last_phase);
  return {};
}

// [2PC-5]
void Participant::complete_step(const Step& step) {
  const Request& request = step.request;
  if (request.verb == Verb::kAsk)
    return step.respond({.has_committed = decisions_.contains(request.branch)});
  if (request.verb == Verb::kForget) {
    decisions_.erase(request.branch);
  } else if (request.verb == Verb::kPrepare && !request.operations.empty()) {
    Branch& branch = branches_[request.branch];
    branch.state = Branch::State::kPrepared;
    branch.prepared_ns = now_ns_;
  } else if (request.verb != Verb::kPeek) {
    const bool has_written = request.verb == Verb::kDecide || request.verb == Verb::kApply;
    end_branch(request.branch, has_written ? shard_.engine().last_visible() : 0);
  }
  if (request.verb == Verb::kDecide && !request.branches.empty())
    announce(request.branch, &(decisions_[request.branch] = {request.branches}));
  step.respond({});
}

// In a batch of its own, a step fails only by its own fault.
void Participant::fail_step(Step step, const Status& failure, bool may_repeat) {
  const Request& request = step.request;
  const auto found = branches_.find(request.branch);
  if (found != branches_.end() && request.verb != Verb::kAsk) {
    const bool is_prepared = found->second.prepared_ns != 0;
    found->second.state = is_prepared ? Branch::State::kPrepared : Branch::State::kOpen;
    locks.set_phase(request.branch, LockTable::Phase::kCommitting);
    if (!is_prepared && !may_repeat) end_branch(request.branch);
  }
  if (may_repeat) {
    queued_steps_.push_back(std::move(step));
    single_steps_ = queued_steps_.size();
    return;
  }
  step.respond(Response::failure(failure));
}

void Participant::call(int first_slot, Verb verb, Token branch, bool is_urgent, Respond take) {
  const auto respond = [this, inbox = inbox_, suspension = suspension_, is_urgent,
                        take = std::move(take)](const Response& response) {
    inbox->post(
        [this, suspension, take, response] {
          if (is_loaded_ && suspension == suspension_) take(response);
        },
        is_urgent && response.outcome == Outcome::kOk);
  };
  coordinator_.call_leader(first_slot, {.verb = verb, .branch = branch}, respond);
}

// A prepared branch never decides alone. It expires at UINT64_MAX while it asks.
void Participant::ask_home(Token token, Branch* branch) {
  branch->expires_ns = UINT64_MAX;
  const Respond ask_again = [this, token](const Response& /*response*/) {
    if (const auto found = branches_.find(token); found != branches_.end())
      found->second.expires_ns = now_ns_ + kResolutionPauseNs;
  };
  const auto take = [this, token, ask_again](const Response& response) {
    if (response.outcome != Outcome::kOk) return ask_again(response);
    const Verb verb = response.has_committed ? Verb::kApply : Verb::kAbort;
    queued_steps_.push_back({{.verb = verb, .branch = token}, ask_again});
  };
  call(branch->home.first_slot, Verb::kAsk, branch->home.token, true, take);
}

// [2PC-4]
void Participant::announce(Token token, Decision* decision) {
  decision->retry_ns = now_ns_ + kResolutionPauseNs;
  for (const BranchName& name : decision->unapplied) {
    ++decision->calls;
    call(name.first_slot, Verb::kApply, name.token, false,
         [this, token, applied = name.token](const Response& response) {
           const auto found = decisions_.find(token);
           if (found == decisions_.end()) return;
           Decision& open = found->second;
           if (response.outcome == Outcome::kOk || ASHLAR_MUTANT("decision-deleted-early"))
             std::erase_if(open.unapplied, [&](const auto& each) { return each.token == applied; });
           if (--open.calls == 0 && open.unapplied.empty()) open.retry_ns = 0;
         });
  }
  if (decision->unapplied.empty())
    queued_steps_.push_back({{.verb = Verb::kForget, .branch = token}, ignore_response});
}

}  // namespace ashlar::cluster
