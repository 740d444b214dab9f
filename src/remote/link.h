// One caller's connections to a server or a cluster, and the transaction that is open on them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/backend.h"
#include "client/router.h"
#include "remote/settings.h"

namespace ashlar::remote {

using client::Reply;
using client::Request;
using client::Words;
using QueryProgress = std::function<bool(uint64_t looked_at)>;

// For a command whose first argument is its key.
Request key_read(Words words);
Request key_write(Words words);
// For one or more such writes in one slot, which make one commit.
Request atomic_write(std::vector<Words> commands);
// For a command without a key, which may take long.
Request long_read(Words words);
Request long_write(Words words);
bool has_write(std::span<const Request> requests);

// Errors are those of status_of_reply() and client::Router.
// Requests that are not repeatable count as writes.
//
// Threads: one at a time.
class Link {
 public:
  enum class Scope : unsigned char { kTransaction, kOutside };
  // What a gateway has to provide: ASH.BEGIN without an option, with NOFEED, or with DEFERRED.
  enum class Reads : unsigned char { kWithFeed, kAtCut, kDeferred };

  // While it exists, requests may be queued in a transaction that allows it [QUEUE-1]. Their reply
  // is then the integer 1.
  class Queuing {
   public:
    Queuing(Link& link, bool is_wanted) : link_(link) { link_.is_queuing_ = is_wanted; }
    ~Queuing() { link_.is_queuing_ = false; }
    Queuing(const Queuing&) = delete;
    Queuing& operator=(const Queuing&) = delete;

   private:
    Link& link_;
  };

  // kUnsupported if the server is not ashlar-server, or its release is too old.
  static Result<std::unique_ptr<Link>> open(Settings settings);

  bool is_cluster() const { return router_->is_cluster(); }
  // Whether the server is a cluster's gateway, which the URL's other addresses can stand in for.
  bool is_gateway() const { return is_gateway_; }
  int database() const { return settings_.url.database; }
  std::chrono::milliseconds call_timeout() const { return settings_.call_timeout(); }
  bool in_transaction() const { return transaction_.has_value(); }
  void note(const std::string& message) const { settings_.on_note(message); }
  bool is_interrupted() const { return settings_.is_interrupted(); }
  // Whether the pages of a range are read in one transaction.
  bool takes_snapshots() const { return !settings_.is_for_cli && !is_cluster(); }
  bool merges_feeds() const { return !settings_.is_for_cli && is_cluster(); }
  Status check_writable() const;

  // In the open transaction, if there is one and `scope` allows it.
  Result<Reply> call(Request request, Scope scope = Scope::kTransaction);
  // Fails if one of them does. In a cluster their order must not matter, except in a transaction.
  Result<std::vector<Reply>> pipeline(std::vector<Request> requests,
                                      Scope scope = Scope::kTransaction);
  // The same with error replies, which status_of() explains.
  Result<std::vector<Reply>> exchange(std::vector<Request> requests,
                                      Scope scope = Scope::kTransaction);
  Status status_of(const Reply& reply) const;
  // As call(), for a read. While it waits, `progress` can end it with kAborted.
  Result<Reply> query(Request request, const QueryProgress& progress);
  // The same outside a transaction. A gateway reads all shards at one cut, in the same round trip.
  Result<Reply> query_at_snapshot(Request request, const QueryProgress& progress);

  // As call(), for a command that spares round trips. Nothing if the server has refused it, as the
  // user's rules may demand. The commands that it stands for then give the outcome.
  std::optional<Result<Reply>> try_shortcut(Request request);

  // Runs `use` with all requests going to another database.
  Status in_database(int database, const std::function<Status()>& use);

  // As in Database. In a cluster a transaction lives on the node of its first key.
  // *sequence gets that of its snapshot.
  Status begin(const TransactionOptions& options, Reads reads, uint64_t* sequence = nullptr);
  // If the attempt may queue, ASH.BEGIN can wait for the first request too.
  Status begin_attempt(const api::Attempt& attempt, const TransactionOptions& options);
  bool rebases() const { return transaction_ && transaction_->rebases; }
  // Ok if nothing was queued.
  Status send_queue();
  Status commit(Words clauses = {});
  Status rollback();
  Status savepoint(std::string_view name);
  Status rollback_to(std::string_view name);
  // Runs `body` in the open transaction, or else in one of its own, again after a conflict.
  Status transact(const std::function<Status()>& body);

 private:
  struct OpenTransaction {
    TransactionOptions options;
    // What it has sent before its first key, to be sent again to that key's node.
    std::vector<Words> preamble{};
    std::vector<Request> queue{};
    bool may_queue = false;
    bool rebases = false;
    bool has_begun = true;  // or the server has yet to get the preamble
    bool has_key = false;
    int slot = -1;  // of its first key
    bool has_written = false;
    Status failure{};  // of its connection, which has taken the transaction with it
  };

  explicit Link(Settings settings);

  Status connect();
  Status check_server();
  Status check_server_without_info();
  bool is_cancelled(std::chrono::milliseconds waited) const;
  void avoid_server(const client::Connection* used);
  bool leave_replica(std::span<const Reply> replies, const client::Connection* used = nullptr);
  bool leave_gateway(const Status& status, std::span<const Reply> replies,
                     const client::Connection* used = nullptr);
  Result<std::vector<Reply>> run_outside(std::span<const Request> requests);
  Result<Reply> try_begin(const Words& words);
  Result<Reply> send_begin(const Words& words);
  Words begin_command(const TransactionOptions& options, Reads reads, bool wants_sequence) const;
  Status begin_now(Words words, const TransactionOptions& options, uint64_t* sequence);
  Status lose(OpenTransaction& open, StatusCode code, std::string_view cause);
  StatusCode code_of_lost(const OpenTransaction& open) const;
  Status prepare(std::vector<Request>* requests);
  Result<std::vector<Reply>> run_in(OpenTransaction& open, std::span<const Request> requests);
  bool can_queue(const OpenTransaction& open, std::span<const Request> requests) const;
  Result<std::vector<Reply>> enqueue(OpenTransaction& open, std::vector<Request> requests);
  void post(std::span<const Request> requests);
  Result<std::vector<Reply>> receive(std::span<const Request> requests);
  Result<std::vector<Reply>> send_pinned(std::span<const Request> requests);
  Status check_late_begin(OpenTransaction& open, const Result<Reply>& reply);
  Status begin_late(OpenTransaction& open);
  Status receive_queued(OpenTransaction& open);
  Result<std::vector<Reply>> send_after_queue(OpenTransaction& open,
                                              std::span<const Request> requests);
  Status find_leader_for(const Request& request);
  Status move_to_node_of(const Request& request, const OpenTransaction& open);
  Status send_commit(Words clauses);
  bool request_turn(std::chrono::milliseconds time);
  void end_turn();
  Status control(Words words);
  Result<std::vector<Reply>> run_queries(std::vector<Request> requests,
                                         const QueryProgress& progress);

  const Settings settings_;
  client::ConnectionOptions options_;
  std::unique_ptr<client::Router> router_;
  std::unique_ptr<client::Connection> pinned_;  // of the open or the last transaction
  bool has_pinned_begun_ = false;               // that connection has accepted an ASH.BEGIN
  std::optional<OpenTransaction> transaction_;
  std::string turn_id_;  // of the write turn that it has asked for, or empty
  bool has_turn_ = false;
  int selected_;
  bool is_gateway_ = false;
  bool may_leave_ = false;  // see client::ConnectionOptions
  bool may_use_multi_ = false;
  std::set<std::string> refused_shortcuts_;
  bool is_queuing_ = false;
  const QueryProgress* progress_ = nullptr;  // during query()
};

}  // namespace ashlar::remote
