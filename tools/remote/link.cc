#include "tools/remote/link.h"

#include <fmt/format.h>

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

#include "base/try.h"
#include "tools/io/interrupt.h"
#include "tools/remote/server_errors.h"

namespace ashlar::tools::remote {
namespace {

using std::chrono::milliseconds;

// A short wait is seen through after Control-C, so that the outcome of a write is known.
constexpr milliseconds kInterruptGrace{1000};
constexpr int kMostNodesTried = 5;
constexpr int kMostConflicts = 100;
constexpr unsigned kLongestConflictPauseMs = 20;

Request keyed_request(Words words, bool is_read) {
  const int slot = redis::hash_slot(words[1]);
  return {.words = std::move(words), .slot = slot, .is_repeatable = is_read};
}

Request select_request(int database) {
  return {.words = {"SELECT", std::to_string(database)}, .is_repeatable = true};
}

bool has_write(std::span<const Request> requests) {
  return !std::ranges::all_of(requests, &Request::is_repeatable);
}

Status no_open_transaction() {
  return Status::invalid_argument("this thread has no transaction open");
}

Status shard_has_moved() {
  return Status::conflict("the shard's leader has changed; run the transaction again");
}

}  // namespace

Request key_read(Words words) {
  return keyed_request(std::move(words), true);
}

Request key_write(Words words) {
  return keyed_request(std::move(words), false);
}

Request atomic_write(std::vector<Words> commands) {
  Request request = key_write(std::move(commands.front()));
  commands.erase(commands.begin());
  request.followers = std::move(commands);
  return request;
}

Request long_read(Words words) {
  return {.words = std::move(words), .is_repeatable = true, .is_slow = true};
}

Request long_write(Words words) {
  return {.words = std::move(words), .is_slow = true};
}

Link::Link(Target target, bool is_read_only, OnNote on_note)
    : target_(std::move(target)),
      is_read_only_(is_read_only),
      on_note_(std::move(on_note)),
      selected_(database()) {
  options_.tls = target_.tls.get();
  options_.is_cancelled = [](milliseconds waited) {
    return waited >= kInterruptGrace && interrupted();
  };
  if (target_.timeout == milliseconds(0)) {
    options_.reply_timeout = net::Stream::kNoTimeout;
  } else if (target_.timeout) {
    options_.reply_timeout = options_.connect_timeout = *target_.timeout;
  }
}

Result<std::unique_ptr<Link>> Link::open(Target target, bool is_read_only, OnNote on_note) {
  std::unique_ptr<Link> link(new Link(std::move(target), is_read_only, std::move(on_note)));
  ASHLAR_TRY_ASSIGN(link->router_, client::Router::open(link->target_.url, link->options_));
  ASHLAR_TRY(link->check_server());
  return link;
}

// A user who may not run INFO learns it from the first unknown command.
Status Link::check_server() {
  ASHLAR_TRY_ASSIGN(const Reply info,
                    router_->call({.words = {"INFO", "server"}, .is_repeatable = true}));
  if (client::error_kind(info) == client::ErrorKind::kNoPermission ||
      info.text.find("ashlar_version:") != std::string::npos)
    return {};
  return Status::unsupported(fmt::format(
      "{} is not ashlar-server; 'ashlar DB import {}' copies the data of a Redis server",
      target_.url.place(), target_.url.to_string()));
}

Status Link::check_writable() const {
  if (transaction_ && transaction_->options.read_only) {
    return Status::invalid_argument("the transaction is read-only");
  }
  return is_read_only_ ? Status::read_only(target_.url.to_string() + " was opened read-only")
                       : Status();
}

Status Link::status_of(const Reply& reply) const {
  if (transaction_ && client::is_worth_retrying(reply)) return shard_has_moved();
  return status_of_reply(reply, target_.url.place());
}

Status Link::prepare(std::vector<Request>* requests) {
  if (has_write(*requests)) ASHLAR_TRY(check_writable());
  for (Request& request : *requests) {
    if (target_.timeout) request.is_slow = false;
    if (request.followers.empty() || may_use_multi_ || transaction_) continue;
    // If MULTI were refused, the commands after it would run one by one.
    const Request probe[] = {{.words = {"MULTI"}}, {.words = {"DISCARD"}}};
    ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, router_->pipeline(probe));
    ASHLAR_TRY(status_of(replies.front()));
    may_use_multi_ = true;
  }
  if (selected_ != database()) {
    requests->insert(requests->begin(), select_request(selected_));
    requests->push_back(select_request(database()));
  }
  return {};
}

Result<std::vector<Reply>> Link::exchange(std::vector<Request> requests, Scope scope) {
  if (requests.empty()) return std::vector<Reply>();
  ASHLAR_TRY(prepare(&requests));
  const bool is_inside = transaction_ && scope == Scope::kTransaction;
  auto replies = is_inside ? run_in(*transaction_, requests) : router_->pipeline(requests);
  if (replies.status().is(StatusCode::kAborted) && !is_inside && has_write(requests)) {
    note("warning: the server may still carry out the interrupted write");
  }
  if (replies.ok() && selected_ != database()) {
    ASHLAR_TRY(status_of(replies->front()));
    replies->erase(replies->begin());
    replies->pop_back();
  }
  return replies;
}

Result<std::vector<Reply>> Link::pipeline(std::vector<Request> requests, Scope scope) {
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, exchange(std::move(requests), scope));
  // An unknown outcome is reported before any refusal, after which a caller may write again.
  const auto uncertain =
      std::ranges::find(replies, client::ErrorKind::kUncertain, client::error_kind);
  if (uncertain != replies.end()) return status_of(*uncertain);
  for (const Reply& reply : replies) ASHLAR_TRY(status_of(reply));
  return replies;
}

Result<Reply> Link::call(Request request, Scope scope) {
  std::vector<Request> requests;
  requests.push_back(std::move(request));
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, pipeline(std::move(requests), scope));
  return std::move(replies.front());
}

Result<Reply> Link::call_alone(Request request) const {
  ASHLAR_TRY(check_writable());
  if (target_.timeout) request.is_slow = false;
  ASHLAR_TRY_ASSIGN(const auto router, client::Router::open(target_.url, options_));
  ASHLAR_TRY_ASSIGN(Reply reply, router->call(request));
  ASHLAR_TRY(status_of(reply));
  return reply;
}

Status Link::in_database(int database, const std::function<Status()>& use) {
  if (database == selected_) return use();
  if (is_cluster()) return Status::invalid_argument("a cluster has only database 0");
  const int before = std::exchange(selected_, database);
  // If SELECT were refused, the requests after it would go to the wrong database.
  Status status = call(select_request(database)).status();
  if (status.ok()) status = use();
  selected_ = before;
  return status;
}

// A request's followers need no MULTI here. The reply is the first error, or else the last reply.
Result<std::vector<Reply>> Link::send_pinned(std::span<const Request> requests) {
  for (const Request& request : requests) {
    pinned_->send(request.words);
    for (const Words& words : request.followers) pinned_->send(words);
  }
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

Status Link::move_to_node_of(const Request& request, const OpenTransaction& open) {
  const Request probe = request.slot < 0 ? long_read({"ASH.PREFIX", "", "LIMIT", "1", "KEYSONLY"})
                                         : key_read({"EXISTS", request.words[1]});
  ASHLAR_TRY_ASSIGN(pinned_, router_->connect_for(probe));
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, pinned_->pipeline(open.preamble));
  return status_of(replies.front());
}

Result<std::vector<Reply>> Link::run_in(OpenTransaction& open, std::span<const Request> requests) {
  ASHLAR_TRY(open.failure);
  Result<std::vector<Reply>> replies = send_pinned(requests);
  for (int tried = 1; !open.has_key && tried < kMostNodesTried && is_cluster(); ++tried) {
    const bool is_elsewhere = replies.ok() ? client::is_worth_retrying(replies->front())
                                           : replies.status().is(StatusCode::kIoError);
    if (!is_elsewhere) break;
    const Status moved = move_to_node_of(requests.front(), open);
    replies = moved.ok() ? send_pinned(requests) : moved;
  }
  if (replies.ok()) {
    const std::string& command = requests.front().words.front();
    open.has_key = open.has_key || (command != "ASH.SAVEPOINT" && command != "ASH.ROLLBACK");
    return replies;
  }
  pinned_.reset();
  open.failure = {interrupted() ? StatusCode::kAborted : StatusCode::kIoError,
                  fmt::format("{}; the transaction is lost, and none of it is written",
                              replies.status().message())};
  return open.failure;
}

Status Link::begin(const TransactionOptions& options) {
  if (transaction_) return Status::invalid_argument("this thread has a transaction open already");
  if (pinned_ == nullptr || !pinned_->is_usable()) {
    ASHLAR_TRY_ASSIGN(pinned_, router_->connect_for({.words = {"PING"}, .is_repeatable = true}));
  }
  Words words = {"ASH.BEGIN"};
  if (options.isolation == Isolation::kSnapshot) words.emplace_back("SNAPSHOT");
  ASHLAR_TRY_ASSIGN(const Reply reply, pinned_->call(words));
  ASHLAR_TRY(status_of(reply));
  transaction_ = {options, {std::move(words)}};
  return {};
}

Status Link::commit() {
  if (!transaction_) return no_open_transaction();
  const Status failure = transaction_->failure;
  transaction_.reset();
  ASHLAR_TRY(failure);
  if (!pinned_->is_usable()) {
    return Status::io_error(
        "the server has closed the connection; none of the transaction is written");
  }
  const Result<Reply> reply = pinned_->call({"ASH.COMMIT"});
  if (reply.ok() && !client::is_error(*reply)) return {};
  // A refused ASH.COMMIT may leave the transaction open.
  if (!reply.ok() || client::error_kind(*reply) != client::ErrorKind::kConflict) pinned_.reset();
  if (reply.ok()) return client::is_worth_retrying(*reply) ? shard_has_moved() : status_of(*reply);
  return Status::io_error(
      fmt::format("the commit may or may not have taken effect: {}", reply.status().message()));
}

Status Link::rollback() {
  if (!std::exchange(transaction_, std::nullopt)) return no_open_transaction();
  if (pinned_ == nullptr) return {};
  const Result<Reply> reply = pinned_->call({"ASH.ROLLBACK"});
  if (!reply.ok() || client::is_error(*reply)) pinned_.reset();  // which rolls back too
  return {};
}

Status Link::control(Words words) {
  if (!transaction_) return no_open_transaction();
  OpenTransaction& open = *transaction_;
  ASHLAR_TRY(call({.words = words, .is_repeatable = true}).status());
  if (!open.has_key) open.preamble.push_back(std::move(words));
  return {};
}

Status Link::savepoint(std::string_view name) {
  return control({"ASH.SAVEPOINT", std::string(name)});
}

Status Link::rollback_to(std::string_view name) {
  return untagged_as(StatusCode::kNotFound, control({"ASH.ROLLBACK", "TO", std::string(name)}));
}

Status Link::transact(const std::function<Status()>& body) {
  if (transaction_) return body();
  for (int conflicts = 0;; ++conflicts) {
    ASHLAR_TRY(begin({}));
    Status status = body();
    if (status.ok()) {
      status = commit();
    } else {
      (void)rollback();
    }
    if (!status.is(StatusCode::kConflict) || conflicts == kMostConflicts) return status;
    std::this_thread::sleep_for(milliseconds(std::random_device()() % kLongestConflictPauseMs));
  }
}

}  // namespace ashlar::tools::remote
