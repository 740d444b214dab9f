#include "connect/connected_database.h"

#include <atomic>
#include <utility>

#include "api/database_internals.h"
#include "base/immediate.h"
#include "connect/execute.h"
#include "connect/polling_feed.h"
#include "remote/handles.h"
#include "remote/write_queue.h"

namespace ashlar::sharing {
namespace {

// [SHARE-5] A forked child never touches its parent's endpoint, whose threads it lacks and whose
//           locks may be held. It leaks that one, and makes its own at its first call.
class ConnectedDatabase final : public rpc::DatabaseDelegate {
 public:
  ConnectedDatabase(MakeEndpoint make_endpoint, std::string path, const Options& options)
      : make_endpoint_(std::move(make_endpoint)),
        path_(std::move(path)),
        logger_(options.logger),
        is_read_only_(options.read_only),
        process_(new Process(*this)) {}
  ~ConnectedDatabase() override { take_process(); }

  Status reach() { return process().endpoint->reach(); }

  Result<Answer> run(const Call& call) override;
  rpc::Scan scan(const Call& call) override;
  rpc::DirectGate::Use direct_reader(const Snapshot* snapshot) override {
    Process& own = process();
    if (snapshot != nullptr || own.bound.mine() != nullptr) return {};
    return own.endpoint->local();
  }
  rpc::DirectGate::Use direct_scanner(const Snapshot* snapshot) override {
    if (is_read_only_) return {};  // see SharedFolder::scan()
    return direct_reader(snapshot);
  }
  rpc::DirectGate::Use direct_writer() override {
    if (is_read_only_) return {};
    return direct_reader(nullptr);
  }
  ThreadTransactions& bound() override { return process().bound; }
  Transaction begin(const TransactionOptions& options, const rpc::Attempt& attempt) override;
  Result<Transaction> try_begin(const TransactionOptions& options,
                                const rpc::Attempt& attempt) override;
  Snapshot snapshot() override;
  Result<ChangeFeed> changes(const ChangeOptions& options) override {
    return open_polling_feed(*this, options);
  }
  const std::string& path() const override { return path_; }
  Status close() override;

 private:
  struct Process {
    explicit Process(const ConnectedDatabase& database)
        : endpoint(database.make_endpoint_()), bound(database.logger_) {}

    const unsigned forks = watch_forks();
    const std::shared_ptr<Endpoint> endpoint;
    ThreadTransactions bound;
  };

  Process& process() {
    Process* const known = process_.load(std::memory_order_acquire);
    return known->forks == fork_count() ? *known : replace_process(known);
  }
  Process& replace_process(Process* inherited);
  std::unique_ptr<Process> take_process();
  Transaction* transaction_for(const Call& call);
  Result<rpc::Delegate*> receiver_of(const Call& call);

  const MakeEndpoint make_endpoint_;
  const std::string path_;
  const Logger logger_;
  const bool is_read_only_;
  const std::shared_ptr<const void> identity_ = std::make_shared<char>();
  std::atomic<Process*> process_;  // owned; null after close()
};

ConnectedDatabase::Process& ConnectedDatabase::replace_process(Process* inherited) {
  auto own = std::make_unique<Process>(*this);
  return process_.compare_exchange_strong(inherited, own.get()) ? *own.release() : *inherited;
}

std::unique_ptr<ConnectedDatabase::Process> ConnectedDatabase::take_process() {
  Process* const known = process_.exchange(nullptr);
  return std::unique_ptr<Process>(known != nullptr && known->forks == fork_count() ? known
                                                                                   : nullptr);
}

Status ConnectedDatabase::close() {
  std::unique_ptr<Process> own = take_process();
  if (own == nullptr) return {};
  const std::shared_ptr<Endpoint> endpoint = own->endpoint;
  own.reset();  // transactions end before the engine does
  return endpoint->close();
}

Transaction* ConnectedDatabase::transaction_for(const Call& call) {
  if (call.snapshot != nullptr || !joins_transaction(call.method)) return nullptr;
  return is_write(call.method) ? bound().mine_for_write(call.write.durability) : bound().mine();
}

Result<rpc::Delegate*> ConnectedDatabase::receiver_of(const Call& call) {
  Process& own = process();
  if (is_read_only_ && needs_write_access(call.method))
    return Status::read_only(path_ + " was opened read-only");
  if (call.snapshot == nullptr) return own.endpoint.get();
  const remote::RemoteSnapshot* const part = remote::remote_part(*call.snapshot);
  if (part != nullptr && part->database == identity_) {
    ASHLAR_TRY(part->counterpart.check_process());
    if (!own.endpoint->local()) ASHLAR_TRY(immediate::check_wait());
    return (*part->counterpart).get();
  }
  return Status::invalid_argument("the snapshot is not one of " + path_);
}

Result<Answer> ConnectedDatabase::run(const Call& call) {
  if (Transaction* const transaction = transaction_for(call)) return execute(*transaction, call);
  ASHLAR_TRY_ASSIGN(rpc::Delegate* const receiver, receiver_of(call));
  return receiver->run(call);
}

rpc::Scan ConnectedDatabase::scan(const Call& call) {
  if (Transaction* const transaction = transaction_for(call))
    return open_cursor(*transaction, call);
  ASHLAR_TRY_ASSIGN(rpc::Delegate* const receiver, receiver_of(call));
  ASHLAR_TRY_ASSIGN(auto rows, receiver->scan(call));
  return {std::make_unique<remote::OwnedCursor>(std::move(rows))};
}

Result<Transaction> ConnectedDatabase::try_begin(const TransactionOptions& options,
                                                 const rpc::Attempt& attempt) {
  if (!is_read_only_)
    return process().endpoint->begin(options, remote::without_failing_queue(attempt));
  TransactionOptions reading = options;
  reading.read_only = true;
  return process().endpoint->begin(reading, {});
}

Transaction ConnectedDatabase::begin(const TransactionOptions& options,
                                     const rpc::Attempt& attempt) {
  Result<Transaction> begun = try_begin(options, attempt);
  if (begun.ok()) return *std::move(begun);
  return remote::make_transaction(remote::failed_counterpart(begun.status()), options);
}

Snapshot ConnectedDatabase::snapshot() {
  Result<Snapshot> taken = process().endpoint->snapshot();
  if (!taken.ok())
    taken = remote::make_snapshot(remote::failed_counterpart(taken.status()), UINT64_MAX);
  if (remote::RemoteSnapshot* const part = remote::remote_part(*taken)) part->database = identity_;
  return *std::move(taken);
}

}  // namespace

Result<std::unique_ptr<Database>> connect_through(MakeEndpoint make_endpoint, std::string path,
                                                  const Options& options) {
  auto delegate =
      std::make_unique<ConnectedDatabase>(std::move(make_endpoint), std::move(path), options);
  ASHLAR_TRY(delegate->reach());
  return DatabaseInternals::with_delegate(std::move(delegate), options.logger);
}

}  // namespace ashlar::sharing
