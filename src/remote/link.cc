#include "remote/link.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "base/release.h"
#include "base/try.h"
#include "base/wait_limit.h"
#include "client/address_book.h"
#include "remote/remote_transaction.h"
#include "remote/server_errors.h"

namespace ashlar::remote {
namespace {

using std::chrono::milliseconds;

// A short wait is seen through after Control-C, so that the outcome of a write is known.
constexpr milliseconds kInterruptGrace{1000};
constexpr milliseconds kFailoverPoll{50};

Request keyed_request(Words words, bool is_read) {
  const int slot = redis::hash_slot(words[1]);
  return {.words = std::move(words), .slot = slot, .is_repeatable = is_read};
}

Request select_request(int database) {
  return {.words = {"SELECT", std::to_string(database)}, .is_repeatable = true};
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

bool has_write(std::span<const Request> requests) {
  return !std::ranges::all_of(requests, &Request::is_repeatable);
}

Link::Link(Settings settings) : settings_(std::move(settings)), selected_(database()) {
  options_.tls = settings_.tls.get();
  options_.is_cancelled = [this](milliseconds waited) { return is_cancelled(waited); };
  options_.probes_server = !settings_.is_for_cli;
  options_.check_server = settings_.check_server;
  options_.may_leave = [this] { return may_leave_; };
  options_.addresses = settings_.addresses;
  if (options_.addresses == nullptr) options_.addresses = std::make_shared<client::AddressBook>();
  if (settings_.timeout == milliseconds(0)) {
    options_.reply_timeout = net::Stream::kNoTimeout;
  } else if (settings_.timeout) {
    options_.reply_timeout = options_.connect_timeout = *settings_.timeout;
  }
  options_.connect_timeout =
      settings_.url.options.connect_timeout.value_or(options_.connect_timeout);
}

Result<std::unique_ptr<Link>> Link::open(Settings settings) {
  std::unique_ptr<Link> link(new Link(std::move(settings)));
  ASHLAR_TRY(link->connect());
  return link;
}

Status Link::connect() {
  const milliseconds timeout = settings_.timeout.value_or(milliseconds(0));
  const bool limits_failover = !settings_.is_for_cli && timeout.count() > 0;
  auto router = client::Router::open(settings_.url, options_,
                                     limits_failover ? timeout : client::Router::kPatience);
  ASHLAR_TRY(without_effect(router.status()));
  router_ = *std::move(router);
  return without_effect(check_server());
}

bool Link::is_cancelled(milliseconds waited) const {
  return (waited >= kInterruptGrace && is_interrupted()) ||
         (progress_ != nullptr && !(*progress_)(0));
}

// `used` is null for the router's connection.
void Link::avoid_server(const client::Connection* used) {
  used != nullptr ? used->avoid_address() : router_->avoid_server();
}

// True if a replica has refused a write, and the URL leads to a primary now. A proxy or a name may
// follow a failover with some delay.
bool Link::leave_replica(std::span<const Reply> replies, const client::Connection* used) {
  if (std::ranges::count(replies, client::ErrorKind::kReplica, client::error_kind) == 0)
    return false;
  const auto end = std::chrono::steady_clock::now() + settings_.patience;
  std::atomic<bool>& expects_primary = options_.addresses->expects_primary;
  for (;; used = nullptr) {
    avoid_server(used);
    if (router_->find_primary()) return true;
    if (std::chrono::steady_clock::now() >= end) expects_primary = false;
    if (!expects_primary || CallScope::is_interrupted()) return false;
    std::this_thread::sleep_for(kFailoverPoll);
  }
}

// If the gateway has failed, stops or is cut off from its cluster, later requests go to another of
// the URL's addresses. Returns whether this one has time left for that.
bool Link::leave_gateway(const Status& status, std::span<const Reply> replies,
                         const client::Connection* used) {
  const auto is_unserved = [](const Reply& reply) {
    const client::ErrorKind kind = client::error_kind(reply);
    return kind == client::ErrorKind::kUncertain || kind == client::ErrorKind::kClusterDown ||
           is_stop_notice(reply);
  };
  // The addresses of one name may all lead to the same gateway, so this request stays.
  const bool has_other_hosts = !settings_.url.fallbacks.empty();
  if (!is_gateway_ ||
      (!status.is(StatusCode::kIoError) && std::ranges::none_of(replies, is_unserved)))
    return false;
  avoid_server(used);
  return has_other_hosts && WaitLimit::left().count() > 0;
}

StatusCode Link::code_of_lost(const OpenTransaction& open) const {
  if (!settings_.is_for_cli) return code_of_loss(open.options);
  return is_gateway_ && open.options.read_only ? StatusCode::kConflict : StatusCode::kIoError;
}

Status Link::check_server() {
  ASHLAR_TRY_ASSIGN(const Reply info,
                    router_->call({.words = {"INFO", "server", "cluster"}, .is_repeatable = true}));
  if (client::error_kind(info) == client::ErrorKind::kNoPermission)
    return check_server_without_info();
  const std::optional<std::string_view> release = release_in_info(info.text);
  if (!release) {
    return Status::unsupported(settings_.url.place() + " is not ashlar-server; 'ashlar DB import " +
                               settings_.url.to_string() + "' copies the data of a Redis server");
  }
  is_gateway_ = info.text.contains("ashlar_gateway:1");
  return check_peer_release(settings_.url.place(), *release);
}

// A server reports an unknown command whatever the user's rules are. ASH.PATCH came with 0.6.0.
Status Link::check_server_without_info() {
  const Request probes[] = {{.words = {"ASH.PATCH"}, .is_repeatable = true},
                            {.words = {"SENTINEL", "MYID"}, .is_repeatable = true}};
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, router_->pipeline(probes));
  if (client::error_kind(replies[0]) == client::ErrorKind::kUnknownCommand)
    return check_peer_release(settings_.url.place() + " is not ashlar-server, or", {});
  is_gateway_ = !client::is_error(replies[1]);
  return {};
}

Status Link::check_writable() const {
  if (transaction_ && transaction_->options.read_only) {
    return Status::invalid_argument("the transaction is read-only");
  }
  return settings_.is_read_only
             ? Status::read_only(settings_.url.to_string() + " was opened read-only")
             : Status();
}

Status Link::status_of(const Reply& reply) const {
  // A gateway has waited for the new leader itself.
  if (transaction_ && !is_gateway_ && client::is_worth_retrying(reply)) return shard_has_moved();
  if (is_gateway_ && transaction_ && transaction_->options.read_only &&
      client::error_kind(reply) == client::ErrorKind::kTransactionAborted)
    return {code_of_lost(*transaction_), StatusSubcode::kUnreachable,  // a first page runs again
            "a node that had a part of the snapshot has failed, or its shard was split or moved"};
  return status_of_reply(reply, settings_.url.place());
}

Status Link::prepare(std::vector<Request>* requests) {
  if (has_write(*requests)) ASHLAR_TRY(check_writable());
  for (Request& request : *requests) {
    if (settings_.timeout && settings_.is_for_cli) request.is_slow = false;
    if (request.followers.empty() || may_use_multi_ || transaction_) continue;
    // If MULTI were refused, the commands after it would run one by one.
    const Request probe[] = {{.words = {"MULTI"}, .is_repeatable = true},
                             {.words = {"DISCARD"}, .is_repeatable = true}};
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

Result<std::vector<Reply>> Link::run_outside(std::span<const Request> requests) {
  may_leave_ = !has_write(requests);
  Result<std::vector<Reply>> replies = router_->pipeline(requests);
  for (std::size_t tried = 0; tried <= settings_.url.fallbacks.size(); ++tried) {
    const auto received =
        replies.ok() ? std::span<const Reply>(*replies) : std::span<const Reply>();
    if (!leave_gateway(replies.status(), received) || has_write(requests)) break;
    replies = router_->pipeline(requests);
  }
  may_leave_ = false;
  if (!replies.ok() || !leave_replica(*replies)) return replies;
  if (!transaction_) pinned_.reset();
  // Of several requests, some may have been executed before the server became a replica.
  if (requests.size() > 1) return replies;
  return router_->pipeline(requests);
}

Result<std::vector<Reply>> Link::exchange(std::vector<Request> requests, Scope scope) {
  if (requests.empty()) return std::vector<Reply>();
  ASHLAR_TRY(without_effect(prepare(&requests)));
  const bool is_inside = transaction_ && scope == Scope::kTransaction;
  if (is_inside && is_queuing_ && can_queue(*transaction_, requests))
    return enqueue(*transaction_, std::move(requests));
  auto replies = is_inside ? run_in(*transaction_, requests) : run_outside(requests);
  if (replies.status().is(StatusCode::kAborted) && !is_inside && has_write(requests)) {
    if (!settings_.is_for_cli) return uncertain(replies.status().message());
    note("warning: the server may still carry out the interrupted write");
  }
  ASHLAR_TRY(without_effect(replies.status()));
  if (!is_gateway_ && !is_cluster() &&  // these answer TRYAGAIN when they stop
      std::ranges::count(*replies, client::ErrorKind::kAborted, client::error_kind) > 0) {
    // Only a stop aborts a read outside a transaction. Inside one, a stop also ends the connection.
    if (!is_inside && !has_write(requests))
      return unreachable(settings_.url.place() + " is stopping");
    if (is_inside && transaction_)
      ASHLAR_TRY(run_in(*transaction_, {{long_read({"PING"})}}).status());
  }
  if (selected_ != database()) {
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

std::optional<Result<Reply>> Link::try_shortcut(Request request) {
  std::string command = request.words.front();
  if (refused_shortcuts_.contains(command)) return std::nullopt;
  Result<Reply> reply = call(std::move(request));
  using enum StatusCode;
  const StatusCode code = reply.status().code();
  if (code != kUnsupported && code != kInvalidArgument && code != kWrongType && code != kTooLarge &&
      code != kReadOnly && code != kNoSpace && (code != kBusy || WaitLimit::left().count() <= 0))
    return reply;
  if (refuses_command(reply.status())) refused_shortcuts_.insert(std::move(command));
  return std::nullopt;
}

Result<std::vector<Reply>> Link::run_queries(std::vector<Request> requests,
                                             const QueryProgress& progress) {
  const auto forget = [](Link* link) { link->progress_ = nullptr; };
  const std::unique_ptr<Link, decltype(forget)> watched(this);
  if (progress && !settings_.is_for_cli) progress_ = &progress;
  return pipeline(std::move(requests));
}

Result<Reply> Link::query(Request request, const QueryProgress& progress) {
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, run_queries({std::move(request)}, progress));
  return std::move(replies.front());
}

Result<Reply> Link::query_at_snapshot(Request request, const QueryProgress& progress) {
  const bool has_tag =
      request.words[0] != "ASH.RANGE" &&
      redis::hash_slot(request.words[1] + 'a') == redis::hash_slot(request.words[1] + 'b');
  if (!is_gateway_ || has_tag) return query(std::move(request), progress);
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies,
                    run_queries({long_read({"ASH.BEGIN", "SNAPSHOT", "READONLY", "NOFEED"}),
                                 std::move(request), long_read({"ASH.ROLLBACK"})},
                                progress));
  return std::move(replies[1]);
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

}  // namespace ashlar::remote
