#include "remote/server.h"

#include <exception>
#include <thread>
#include <utility>

#include "base/best_effort.h"
#include "client/address_book.h"
#include "remote/link_backend.h"
#include "remote/process_owned.h"
#include "remote/remote_transaction.h"
#include "remote/write_queue.h"

namespace ashlar::remote {
namespace {

constexpr std::size_t kMaximumIdleLinks = 32;
constexpr std::chrono::milliseconds kReconnectPause{50};
constexpr std::chrono::milliseconds kRollbackTime{500};

// The server applies its own durability, which may be the weaker one.
Status make_durable(LinkBackend backend, std::optional<Durability> durability) {
  if (durability != Durability::kDisk) return {};
  const Status synced = backend.sync();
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
class ServerTransaction final : public Forwarder<Counterpart, LinkBackend>,
                                public std::enable_shared_from_this<ServerTransaction> {
 public:
  explicit ServerTransaction(std::shared_ptr<Link> link,
                             const TransactionOptions& options = snapshot_options())
      : durability_(options.durability),
        paging_{validates_reads(options), link->is_gateway(),
                validates_reads(options) ? std::make_shared<UsedRows>() : nullptr},
        link_(std::move(link)) {}
  ~ServerTransaction() override {
    // Dropping the connection rolls back too, so a silent server is not worth a long wait.
    const CallScope scope(
        [] { return std::chrono::steady_clock::now() - CallScope::queued_at() < kRollbackTime; },
        std::chrono::steady_clock::now());
    if (Link* const link = link_.get()) best_effort([link] { (void)link->rollback(); });
  }

  Scan range(const RangeCall& call) override { return scan(call); }
  Scan query(const QueryCall& call) override { return scan(call); }
  Scan scan(const auto& call) {
    return scan_with(std::bind_front(&ServerTransaction::fetch, shared_from_this()), call, paging_);
  }
  Status replace(Bytes key, Bytes value) override {
    return read(&LinkBackend::replace, key, value);
  }
  Status savepoint(Bytes name) override {
    return on_link([&](auto& link) { return link->savepoint(name); });
  }
  Status rollback_to(Bytes name) override {
    return on_link([&](auto& link) { return link->rollback_to(name); });
  }
  Status send_queue() override {
    return on_link([](auto& link) { return link->send_queue(); });
  }
  Status commit(bool needs_disk) override {
    return on_link([&](auto& own) -> Status {
      const std::shared_ptr<Link> link = std::move(own);
      if (paging_.used != nullptr) report_stopped_scans(*link, paging_.used->unfinished);
      ASHLAR_TRY(
          link->commit(paging_.used != nullptr ? stop_clauses(paging_.used->stops) : Words()));
      return make_durable(LinkBackend(link), needs_disk ? Durability::kDisk : durability_);
    });
  }
  void rollback() override {
    (void)on_link([](auto& link) { return std::exchange(link, nullptr)->rollback(); });
  }

  std::shared_ptr<Link> link() {
    const Locked lock(mutex_);
    return link_;
  }

 private:
  Status on_link(const std::function<Status(std::shared_ptr<Link>&)>& use) {
    const Locked lock(mutex_);
    const std::shared_ptr<Link> kept = link_;
    const WaitLimit limit(kept->call_timeout(), std::chrono::steady_clock::now());
    const Link::Queuing queuing(*kept, may_queue_call);
    return use(link_);
  }
  Status via(const WriteOptions* /*write*/, const Use& use) override {
    return on_link([&](auto& link) {
      LinkBackend backend(link);
      return use(backend);
    });
  }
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
template <typename Call>
auto Server::with_link(const Call& use) -> decltype(use(std::shared_ptr<Link>())) {
  using Outcome = decltype(use(std::shared_ptr<Link>()));
  return timer_.run([&](CallScope::Time since) -> Outcome {
    while (true) {
      Result<std::shared_ptr<Link>> link = lease();
      Outcome outcome = link.ok() ? use(*std::move(link)) : Outcome(link.status());
      if (!is_unreachable(status_of(outcome)) ||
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

Result<std::shared_ptr<Link>> Server::link_of(TransactionBackend& transaction) {
  auto* const open = dynamic_cast<ServerTransaction*>(counterpart_of(transaction));
  if (open == nullptr) return mismatched_call();
  return open->link();
}

Status Server::via(const WriteOptions* write, const Use& use) {
  return with_link([&](std::shared_ptr<Link> link) -> Status {
    LinkBackend backend(std::move(link), this);
    ASHLAR_TRY(use(backend));
    return write != nullptr ? make_durable(backend, write->durability) : Status();
  });
}

Scan Server::via_scan(const Open& open) {
  return owned(Forwarder::via_scan(open));
}

Result<Snapshot> Server::snapshot() {
  return settings_.is_for_cli ? make_snapshot(shared_from_this(), 0)
                              : DatabaseForwarder::snapshot();
}

Scan LinkBackend::scan(Bytes prefix, const auto& call) {
  std::shared_ptr<Link> link = std::move(link_);
  if (link->takes_snapshots()) {
    Scan page = scan_at_once(*link, call);
    if (!page.ok() || *page != nullptr) return page;
    // A prefix with a hash tag needs only its shard.
    if (link->is_gateway() && prefix.contains('}')) {
      ASHLAR_TRY(link->begin(snapshot_options(), Link::Reads::kDeferred));
      Scan rows = std::make_shared<ServerTransaction>(link)->scan(call);
      if (!rows.status().is(StatusCode::kConflict)) return rows;
    }
    ASHLAR_TRY(link->begin(snapshot_options(), Link::Reads::kAtCut));
    return std::make_shared<ServerTransaction>(std::move(link))->scan(call);
  }
  link.reset();
  const auto fetch = [pool = pool_->shared_from_this()](const Request& request,
                                                        const QueryProgress& progress) {
    return pool->with_link(
        [&](const std::shared_ptr<Link>& any) { return any->query(request, progress); });
  };
  return scan_with(fetch, call, {});
}

Scan LinkBackend::range(const RangeCall& call) {
  return scan(call.from, call);
}

Scan LinkBackend::query(const QueryCall& call) {
  return scan(call.prefix, call);
}

Result<std::shared_ptr<TransactionBackend>> LinkBackend::begin(const TransactionOptions& options,
                                                               const Attempt& given) {
  const Attempt attempt =
      pool_->settings_.is_for_cli ? Attempt{given.conflicts} : without_failing_queue(given);
  ASHLAR_TRY(link_->begin_attempt(attempt, options));
  return make_transaction(std::make_shared<ServerTransaction>(std::move(link_), options), options,
                          attempt.may_queue);
}

Result<Snapshot> LinkBackend::snapshot() {
  if (link_->is_cluster())
    return Status::unsupported("a cluster has no snapshot of all its shards");
  uint64_t sequence = 0;
  ASHLAR_TRY(link_->begin(snapshot_options(), Link::Reads::kWithFeed, &sequence));
  return make_snapshot(std::make_shared<ServerTransaction>(std::move(link_)), sequence);
}

}  // namespace ashlar::remote
