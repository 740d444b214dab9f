#include "remote/server.h"

#include <exception>
#include <thread>
#include <utility>

#include "base/best_effort.h"
#include "client/address_book.h"
#include "remote/calls.h"
#include "remote/handles.h"
#include "remote/write_queue.h"

namespace ashlar::remote {
namespace {

constexpr std::size_t kMaximumIdleLinks = 32;
constexpr std::chrono::milliseconds kReconnectPause{50};
constexpr std::chrono::milliseconds kRollbackTime{500};

// The server applies its own durability, which may be the weaker one.
Status make_durable(Link& link, std::optional<Durability> durability) {
  if (durability != Durability::kDisk) return {};
  const Status synced = sync_log(link);
  return synced.ok() ? Status() : uncertain(synced.message());
}

TransactionOptions snapshot_options() {
  return {.isolation = Isolation::kSnapshot, .read_only = true};
}

// [TXN-10]
Words stop_clauses(const ScanStops& stops) {
  Words words;
  for (const auto& [scan, stop] : stops) {
    words.insert(words.end(),
                 {stop.is_reverse ? "STOPREV" : "STOP", std::to_string(scan), stop.last_key});
  }
  return words;
}

// [TXN-6] The replies do not matter, because a lost connection fails the commit.
void report_stopped_scans(Link& link, const std::multiset<Words>& scans) {
  for (Words words : std::set<Words>(scans.begin(), scans.end())) {
    words.insert(words.end(), {"LIMIT", "1", "STOPPED"});
    static_cast<void>(link.call(long_read(std::move(words))).ok());
  }
}

// An open ASH.BEGIN.
//
// Ownership: shared with its cursors.
// Threads:   any, since it may stand for a snapshot.
class ServerTransaction final : public rpc::Delegate,
                                public std::enable_shared_from_this<ServerTransaction> {
 public:
  explicit ServerTransaction(std::shared_ptr<Link> link,
                             const TransactionOptions& options = snapshot_options())
      : durability_(options.durability),
        paging_{link->takes_snapshots(), validates_reads(options), link->is_gateway(),
                validates_reads(options) ? std::make_shared<UsedRows>() : nullptr},
        link_(std::move(link)) {}
  ~ServerTransaction() override {
    // Dropping the connection rolls back too, so a silent server is not worth a long wait.
    const CallScope scope(
        [] { return std::chrono::steady_clock::now() - CallScope::queued_at() < kRollbackTime; },
        std::chrono::steady_clock::now());
    if (Link* const link = link_.get()) best_effort([link] { (void)link->rollback(); });
  }

  Result<Answer> run(const Call& call) override {
    const Locked lock(mutex_);
    const WaitLimit limit(link_->call_timeout(), std::chrono::steady_clock::now());
    if (call.method != Method::kCommit && call.method != Method::kRollback) {
      const Link::Queuing queuing(*link_, call.is_queued);
      return run_on(*link_, call);
    }
    const std::shared_ptr<Link> link = std::move(link_);
    if (call.method == Method::kRollback) return answer_of(link->rollback());
    if (paging_.used != nullptr) report_stopped_scans(*link, paging_.used->unfinished);
    ASHLAR_TRY(link->commit(paging_.used != nullptr ? stop_clauses(paging_.used->stops) : Words()));
    return answer_of(
        make_durable(*link, call.write.durability ? call.write.durability : durability_));
  }

  rpc::Scan scan(const Call& call) override {
    return scan_with(std::bind_front(&ServerTransaction::fetch, shared_from_this()), call, paging_);
  }

  std::shared_ptr<Link> link() {
    const Locked lock(mutex_);
    return link_;
  }

 private:
  Result<Reply> fetch(Request request, const QueryProgress& progress) {
    const Locked lock(mutex_);
    if (link_ == nullptr) return Status::invalid_argument("the transaction has ended");
    const WaitLimit limit(link_->call_timeout(), std::chrono::steady_clock::now());
    return link_->query(std::move(request), progress);
  }

  const std::optional<Durability> durability_;
  const Paging paging_;
  Mutex mutex_;
  std::shared_ptr<Link> link_ ASHLAR_GUARDED_BY(mutex_);  // null after the end
};

}  // namespace

Server::Server(Settings settings) : settings_(std::move(settings)) {
  settings_.addresses = std::make_shared<client::AddressBook>();
  idle_.reserve(kMaximumIdleLinks);
}

Status Server::reach() {
  return timer_.run([this](CallScope::Time /*since*/) { return lease(); }).status();
}

// Runs `use` again while it has had no effect because the server cannot be reached.
template <typename Use>
auto Server::with_link(const Use& use) -> decltype(use(std::shared_ptr<Link>())) {
  using Outcome = decltype(use(std::shared_ptr<Link>()));
  return timer_.run([&](CallScope::Time since) -> Outcome {
    while (true) {
      Result<std::shared_ptr<Link>> link = lease();
      Outcome outcome = link.ok() ? use(*std::move(link)) : Outcome(link.status());
      if (!is_unreachable(outcome.status()) ||
          std::chrono::steady_clock::now() + 2 * kReconnectPause >= since + settings_.patience)
        return outcome;
      if (CallScope::is_interrupted()) return Status::aborted("the wait was interrupted");
      std::this_thread::sleep_for(kReconnectPause);
    }
  });
}

Result<std::shared_ptr<Link>> Server::lease() {
  std::unique_ptr<Link> link;
  if (const Locked lock(mutex_); !idle_.empty()) {
    link = std::move(idle_.back());
    idle_.pop_back();
  }
  if (link == nullptr) {
    ASHLAR_TRY_ASSIGN(link, Link::open(settings_));
  }
  return std::shared_ptr<Link>(link.release(), [pool = shared_from_this()](Link* used) {
    pool->take_back(std::unique_ptr<Link>(used));
  });
}

void Server::take_back(std::unique_ptr<Link> link) {
  // After an exception, a reply may be unread.
  if (link->in_transaction() || std::uncaught_exceptions() > 0) return;
  const Locked lock(mutex_);
  if (idle_.size() < kMaximumIdleLinks) idle_.push_back(std::move(link));
}

Result<std::shared_ptr<Link>> Server::link_of(const Transaction& transaction) {
  const auto open = std::dynamic_pointer_cast<ServerTransaction>(counterpart_of(transaction));
  if (open == nullptr) return rpc::mismatched_call();
  return open->link();
}

Result<Answer> Server::run(const Call& call) {
  return with_link([&](const std::shared_ptr<Link>& link) -> Result<Answer> {
    Result<Answer> answer = run_on(*link, call);
    if (answer.ok()) ASHLAR_TRY(make_durable(*link, call.write.durability));
    // With time left the server has not fallen silent, so another attempt may get an answer.
    if (changes_indexes(call.method) && answer.status().is(StatusCode::kUncertain) &&
        WaitLimit::left().count() > 0 && !CallScope::is_interrupted()) {
      return Status(StatusCode::kUncertain, StatusSubcode::kReplyLost,
                    std::string(answer.status().message()));
    }
    return answer;
  });
}

rpc::Scan Server::scan(const Call& call) {
  return with_link([&](std::shared_ptr<Link> link) { return scan_on(std::move(link), call); });
}

rpc::Scan Server::scan_on(std::shared_ptr<Link> link, const Call& call) {
  if (link->takes_snapshots()) {
    rpc::Scan page = scan_at_once(*link, call);
    if (!page.ok() || *page != nullptr) return page;
  }
  // A prefix with a hash tag needs only its shard.
  if (link->takes_snapshots() && link->is_gateway() &&
      call.key.find('}') != std::string_view::npos) {
    ASHLAR_TRY(link->begin(snapshot_options(), Link::Reads::kDeferred));
    rpc::Scan rows = std::make_shared<ServerTransaction>(link)->scan(call);
    if (!rows.status().is(StatusCode::kConflict)) return rows;
  }
  if (link->takes_snapshots()) {
    ASHLAR_TRY(link->begin(snapshot_options(), Link::Reads::kAtCut));
    return std::make_shared<ServerTransaction>(std::move(link))->scan(call);
  }
  link.reset();
  const auto fetch = [pool = shared_from_this()](const Request& request,
                                                 const QueryProgress& progress) {
    return pool->with_link(
        [&](const std::shared_ptr<Link>& any) { return any->query(request, progress); });
  };
  return scan_with(fetch, call, {});
}

Result<Transaction> Server::begin(const TransactionOptions& options, const rpc::Attempt& given) {
  const rpc::Attempt attempt = settings_.is_for_cli ? rpc::Attempt{given.conflicts} : given;
  return with_link([&](std::shared_ptr<Link> link) -> Result<Transaction> {
    ASHLAR_TRY(link->begin_attempt(attempt, options));
    return make_transaction(std::make_shared<ServerTransaction>(std::move(link), options), options,
                            attempt.may_queue);
  });
}

Result<Snapshot> Server::snapshot() {
  if (settings_.is_for_cli) return make_snapshot(shared_from_this(), 0);
  return with_link([](std::shared_ptr<Link> link) -> Result<Snapshot> {
    if (link->is_cluster())
      return Status::unsupported("a cluster has no snapshot of all its shards");
    uint64_t sequence = 0;
    ASHLAR_TRY(link->begin(snapshot_options(), Link::Reads::kWithFeed, &sequence));
    return make_snapshot(std::make_shared<ServerTransaction>(std::move(link)), sequence);
  });
}

}  // namespace ashlar::remote
