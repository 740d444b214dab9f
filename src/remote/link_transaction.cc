// The open transaction of a Link: its connection, its queued writes, and its begin and end.
#include <algorithm>
#include <iterator>
#include <thread>
#include <utility>

#include "api/back_off.h"
#include "api/retry_policy.h"
#include "base/mutants.h"
#include "base/try.h"
#include "base/wait_limit.h"
#include "env/posix/posix_env.h"
#include "remote/link.h"
#include "remote/server_errors.h"
#include "remote/write_queue.h"

namespace ashlar::remote {
namespace {

constexpr int kMostNodesTried = 5;
// On a folder these calls never fail with a conflict, so the limit is far beyond a busy key's.
constexpr int kMostConflicts = 1000;

Status no_open_transaction() {
  return Status::invalid_argument("this thread has no transaction open");
}

}  // namespace

// A node's port refuses the keys of other slots, which programs rely on.
bool Link::can_queue(const OpenTransaction& open, std::span<const Request> requests) const {
  return open.may_queue && open.failure.ok() &&
         std::ranges::all_of(requests, [&](const Request& request) {
           return request.followers.empty() &&
                  (!is_cluster() || (open.has_key && request.slot == open.slot));
         });
}

Result<std::vector<Reply>> Link::enqueue(OpenTransaction& open, std::vector<Request> requests) {
  // Times to live count from ASH.BEGIN.
  const auto has_ttl = [](const Request& set) {
    return set.words.size() == 5 && set.words[3] == "PX";
  };
  if (std::ranges::any_of(requests, has_ttl)) ASHLAR_TRY(begin_late(open));
  open.has_written = open.has_written || has_write(requests);
  std::ranges::move(requests, std::back_inserter(open.queue));
  return std::vector<Reply>(requests.size(), {Reply::Kind::kInteger, 1, {}, {}});
}

// A request's followers need no MULTI here.
void Link::post(std::span<const Request> requests) {
  for (const Request& request : requests) {
    pinned_->send(request.words);
    for (const Words& words : request.followers) pinned_->send(words);
  }
}

// A request's reply is the first error of its commands, or else the last reply.
Result<std::vector<Reply>> Link::receive(std::span<const Request> requests) {
  std::vector<Reply> replies;
  for (const Request& request : requests) {
    Reply& reply = replies.emplace_back();
    for (std::size_t i = 0; i <= request.followers.size(); ++i) {
      ASHLAR_TRY_ASSIGN(Reply next, pinned_->receive(request.is_slow));
      if (!client::is_error(reply)) reply = std::move(next);
    }
  }
  return replies;
}

Result<std::vector<Reply>> Link::send_pinned(std::span<const Request> requests) {
  post(requests);
  return receive(requests);
}

// The next attempt begins at once, and then waits for the server or reports its refusal.
Status Link::check_late_begin(OpenTransaction& open, const Result<Reply>& reply) {
  open.has_begun = true;
  const Status status = reply.ok() ? status_of(*reply) : reply.status();
  if (status.ok()) return {};
  leave_gateway(reply.status(), {}, pinned_.get());
  note_queue_failure();
  const bool is_final = status.is(StatusCode::kAborted) || WaitLimit::left().count() <= 0;
  return lose(open, is_final ? status.code() : StatusCode::kConflict, status.message());
}

Status Link::begin_late(OpenTransaction& open) {
  return open.has_begun ? Status() : check_late_begin(open, send_begin(open.preamble.front()));
}

// [QUEUE-1]
Status Link::receive_queued(OpenTransaction& open) {
  for (const Request& request : open.queue) {
    ASHLAR_TRY_ASSIGN(const Reply reply, pinned_->receive(request.is_slow));
    if (!client::is_error(reply)) continue;
    const Status status = status_of(reply);
    if (client::error_kind(reply) == client::ErrorKind::kTransactionExpired)
      return lose(open, status.code(), status.message());
    if (!status.is(StatusCode::kConflict)) note_queue_failure();
    return lose(open, StatusCode::kConflict, status.message());
  }
  open.queue.clear();
  return {};
}

// Only reads travel with ASH.BEGIN. If it failed, writes would commit one by one.
Result<std::vector<Reply>> Link::send_after_queue(OpenTransaction& open,
                                                  std::span<const Request> requests) {
  if (!open.has_begun && open.queue.empty() && !has_write(requests)) {
    pinned_->send(open.preamble.front());
    post(requests);
    may_leave_ = true;
    const Result<Reply> begun = pinned_->receive(requests.front().is_slow);
    may_leave_ = false;
    ASHLAR_TRY(check_late_begin(open, begun));
    return receive(requests);
  }
  ASHLAR_TRY(begin_late(open));
  post(open.queue);
  post(requests);
  ASHLAR_TRY(receive_queued(open));
  return receive(requests);
}

// Waits for a failover if need be.
Status Link::find_leader_for(const Request& request) {
  const Request probe = request.slot < 0 ? long_read({"ASH.PREFIX", "", "LIMIT", "1", "KEYSONLY"})
                                         : key_read({"EXISTS", request.words[1]});
  ASHLAR_TRY_ASSIGN(const Reply reply, router_->call(probe));
  return client::is_worth_retrying(reply) ? status_of_reply(reply, settings_.url.place())
                                          : Status();
}

Status Link::move_to_node_of(const Request& request, const OpenTransaction& open) {
  if (pinned_ != nullptr) {
    const Result<Reply> ended = pinned_->call({"ASH.ROLLBACK"});
    if (ended.ok() && !client::is_error(*ended)) router_->give_back(std::move(pinned_));
  }
  ASHLAR_TRY_ASSIGN(pinned_, router_->take_connection(request.slot));
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, pinned_->pipeline(open.preamble));
  return status_of(replies.front());
}

Result<std::vector<Reply>> Link::run_in(OpenTransaction& open, std::span<const Request> requests) {
  ASHLAR_TRY(open.failure);
  open.has_written = open.has_written || has_write(requests);
  Result<std::vector<Reply>> replies = send_after_queue(open, requests);
  ASHLAR_TRY(open.failure);
  for (int tried = 1; !open.has_key && tried < kMostNodesTried && is_cluster(); ++tried) {
    const bool is_elsewhere = replies.ok() ? client::is_worth_retrying(replies->front())
                                           : replies.status().is(StatusCode::kIoError);
    if (!is_elsewhere) break;
    // As a conflict, a cluster that is down would be waited for again in each attempt.
    if (const Status found = find_leader_for(requests.front()); !found.ok())
      return lose(open, found.code(), found.message());
    const Status moved = move_to_node_of(requests.front(), open);
    replies = moved.ok() ? send_pinned(requests) : moved;
  }
  if (replies.ok() && leave_replica(*replies, pinned_.get()))
    return lose(open, StatusCode::kConflict, "the primary has changed");
  if (replies.ok() && is_gateway_ && std::ranges::any_of(*replies, is_stop_notice)) {
    avoid_server(pinned_.get());
    return lose(open, code_of_lost(open), "the gateway is stopping");
  }
  if (replies.ok() && leave_gateway({}, *replies, pinned_.get()))
    return lose(open, StatusCode::kConflict, "the gateway is cut off");
  if (replies.ok()) {
    if (open.has_key || requests.empty()) return replies;
    const std::string& command = requests.front().words.front();
    open.has_key = command != "ASH.SAVEPOINT" && command != "ASH.ROLLBACK";
    open.slot = requests.front().slot;
    return replies;
  }
  const bool is_lost = replies.status().is(StatusCode::kIoError);
  return lose(open, is_lost ? code_of_lost(open) : replies.status().code(),
              replies.status().message());
}

Status Link::lose(OpenTransaction& open, StatusCode code, std::string_view cause) {
  pinned_.reset();
  open.failure = {code,
                  std::string(cause) + "; the transaction is lost, and none of it is written"};
  return open.failure;
}

Result<Reply> Link::try_begin(const Words& words) {
  if (pinned_ != nullptr && pinned_->is_usable() && !pinned_->is_outdated()) {
    Result<Reply> reply = pinned_->call(words);
    const bool has_others = is_cluster() || (!settings_.url.fallbacks.empty() && !is_gateway_);
    if (!reply.status().is(StatusCode::kIoError) || !has_others) return reply;
  }
  pinned_.reset();
  has_pinned_begun_ = false;
  refused_shortcuts_.clear();
  ASHLAR_TRY_ASSIGN(pinned_, router_->connect_for({.words = {"PING"}, .is_repeatable = true}));
  return pinned_->call(words);
}

Result<Reply> Link::send_begin(const Words& words) {
  for (std::size_t tried = 0;; ++tried) {
    may_leave_ = true;
    Result<Reply> reply = try_begin(words);
    may_leave_ = false;
    const auto received =
        reply.ok() ? std::span<const Reply>(&*reply, 1) : std::span<const Reply>();
    if (tried > settings_.url.fallbacks.size() ||
        !leave_gateway(reply.status(), received, pinned_.get()))
      return reply;
    pinned_.reset();
  }
}

Words Link::begin_command(const TransactionOptions& options, Reads reads,
                          bool wants_sequence) const {
  Words words = {"ASH.BEGIN"};
  if (options.isolation == Isolation::kSnapshot) words.emplace_back("SNAPSHOT");
  if (options.immediate_uniqueness) words.emplace_back("IMMEDIATE");
  if (!turn_id_.empty()) words.insert(words.end(), {"TURN", turn_id_});
  if (options.read_only && !is_cluster()) words.emplace_back("READONLY");
  if (wants_sequence) words.emplace_back("SEQUENCE");
  if (is_gateway_ && reads != Reads::kWithFeed)
    words.emplace_back(reads == Reads::kDeferred ? "DEFERRED" : "NOFEED");
  return words;
}

Status Link::begin(const TransactionOptions& options, Reads reads, uint64_t* sequence) {
  return begin_now(begin_command(options, reads, sequence != nullptr), options, sequence);
}

Status Link::begin_now(Words words, const TransactionOptions& options, uint64_t* sequence) {
  const Result<Reply> reply = send_begin(words);
  ASHLAR_TRY(without_effect(reply.status()));
  ASHLAR_TRY(status_of(*reply));
  if (sequence != nullptr) *sequence = static_cast<uint64_t>(reply->number);
  has_pinned_begun_ = true;
  transaction_ = {options, {std::move(words)}};
  return {};
}

// A user may lack the permission.
bool Link::request_turn(std::chrono::milliseconds time) {
  const Result<Reply> reply = router_->call(
      {.words = {"ASH.TURN", turn_id_, std::to_string(time.count())}, .is_repeatable = true});
  return reply.ok() && reply->number == 1;
}

void Link::end_turn() {
  if (std::exchange(has_turn_, false)) request_turn({});
  turn_id_.clear();
}

Status Link::begin_attempt(const api::Attempt& attempt, const TransactionOptions& options) {
  const std::chrono::milliseconds turn = turn_after(attempt.conflicts);
  if (turn.count() > 0) {
    turn_id_ = std::to_string(1 + real_env()->random() % INT64_MAX);
    has_turn_ = request_turn(turn);  // ASH.BEGIN names it in any case [TXN-7]
  }
  // The reads of a deferred transaction can conflict, so it might never get to its end.
  const bool is_deferred = attempt.conflicts == 0 || attempt.conflicts == 1;
  Words words = begin_command(options, is_deferred ? Reads::kDeferred : Reads::kAtCut, false);
  if (attempt.rebases) words.emplace_back("REBASE");
  const bool may_wait = attempt.may_queue && turn.count() == 0 && !is_cluster() &&
                        has_pinned_begun_ && pinned_ != nullptr && pinned_->is_usable() &&
                        !pinned_->is_outdated();
  if (may_wait) {
    transaction_ = {.options = options, .preamble = {std::move(words)}, .has_begun = false};
  } else if (Status status = begin_now(std::move(words), options, nullptr); !status.ok()) {
    end_turn();
    return status;
  }
  if (!transaction_) return no_open_transaction();
  transaction_->may_queue = attempt.may_queue;
  transaction_->rebases = attempt.rebases;
  return {};
}

Status Link::send_queue() {
  if (!transaction_) return no_open_transaction();
  if (transaction_->queue.empty()) return {};
  // The queue stays if one of its writes has failed, or may have.
  return run_in(*transaction_, {}).status();
}

Status Link::commit(Words clauses) {
  Status status = send_commit(std::move(clauses));
  end_turn();
  return status;
}

Status Link::send_commit(Words clauses) {
  if (!transaction_) return no_open_transaction();
  OpenTransaction& open = *transaction_;
  if (!open.queue.empty()) (void)begin_late(open);
  OpenTransaction ended = std::move(open);
  transaction_.reset();
  ASHLAR_TRY(ended.failure);
  if (!ended.has_begun) return {};
  if (!pinned_->is_usable()) {
    return {code_of_lost(ended),
            "the server has closed the connection; none of the transaction is written"};
  }
  clauses.insert(clauses.begin(), "ASH.COMMIT");
  if (!ended.queue.empty() && !ASHLAR_MUTANT("commit-after-failed-write"))
    clauses.insert(clauses.end(), {"IFOK", std::to_string(ended.queue.size())});
  post(ended.queue);
  pinned_->send(clauses);
  const Status received = receive_queued(ended);
  ASHLAR_TRY(ended.failure);
  const Result<Reply> reply = received.ok() ? pinned_->receive() : received;
  if (reply.ok() && !client::is_error(*reply)) return {};
  // A refused ASH.COMMIT may leave the transaction open.
  std::unique_ptr<client::Connection> used;
  if (!reply.ok() || client::error_kind(*reply) != client::ErrorKind::kConflict) used.swap(pinned_);
  if (reply.ok() && leave_replica({&*reply, 1}, used.get()))
    return Status::conflict("the primary has changed; run the transaction again");
  // Without reads, this was its first request that needed the cluster.
  if (reply.ok() && client::error_kind(*reply) == client::ErrorKind::kClusterDown)
    leave_gateway({}, {&*reply, 1}, used.get());
  if (reply.ok()) return client::is_worth_retrying(*reply) ? shard_has_moved() : status_of(*reply);
  const std::string cause(reply.status().message());
  if (!ended.has_written) return {code_of_lost(ended), cause};
  return {StatusCode::kUncertain, "the commit may or may not have taken effect: " + cause};
}

Status Link::rollback() {
  const std::optional<OpenTransaction> ended = std::exchange(transaction_, std::nullopt);
  if (!ended) return no_open_transaction();
  end_turn();
  if (pinned_ == nullptr || !ended->has_begun) return {};
  const Result<Reply> reply = pinned_->call({"ASH.ROLLBACK"});
  if (!reply.ok() || client::is_error(*reply)) pinned_.reset();  // which rolls back too
  return {};
}

Status Link::control(Words words) {
  if (!transaction_) return no_open_transaction();
  OpenTransaction& open = *transaction_;
  ASHLAR_TRY(call({.words = words, .is_repeatable = true}).status());
  if (!open.has_key && is_cluster()) open.preamble.push_back(std::move(words));
  return {};
}

Status Link::savepoint(std::string_view name) {
  return control({"ASH.SAVEPOINT", std::string(name)});
}

Status Link::rollback_to(std::string_view name) {
  return control({"ASH.ROLLBACK", "TO", std::string(name)});
}

Status Link::transact(const std::function<Status()>& body) {
  if (transaction_) return body();
  for (RetryPolicy policy(*real_env(), kMostConflicts, true, nullptr);;) {
    ASHLAR_TRY(begin_attempt({policy.begin().conflicts}, {}));
    Status status = body();
    if (status.ok()) {
      status = commit();
    } else {
      (void)rollback();
    }
    const auto pause = status.is(StatusCode::kConflict) ? policy.after_conflict() : std::nullopt;
    if (!pause) return status;
    std::this_thread::sleep_for(*pause);
  }
}

}  // namespace ashlar::remote
