#include "remote/handles.h"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "api/database_internals.h"
#include "base/best_effort.h"
#include "base/immediate.h"
#include "base/key_prefix.h"
#include "remote/open_query.h"
#include "remote/write_queue.h"

namespace ashlar::remote {
namespace {

class FailedCounterpart final : public rpc::Delegate {
 public:
  explicit FailedCounterpart(Status failure) : failure_(std::move(failure)) {}

  Result<Answer> run(const Call& /*call*/) override { return failure_; }
  rpc::Scan scan(const Call& /*call*/) override { return failure_; }

 private:
  const Status failure_;
};

// The part of a transaction's range that its reader has not reached.
struct UnreadRange {
  bool contains(std::string_view key) const { return key >= from && (to.empty() || key < to); }

  std::string from;
  std::string to;
  bool is_stale = false;  // the transaction may have written there since the rows were fetched
};

bool may_change(const Call& write, const UnreadRange& range) {
  if (write.query != nullptr || write.method == Method::kRollbackTo) return true;
  if (write.batch == nullptr) return range.contains(write.key);
  bool changes = false;
  write.batch->for_each_write([&](const Batch::Write& each) {
    changes =
        changes || each.operation == Batch::Operation::kDeleteRange || range.contains(each.key);
  });
  return changes;
}

// Threads: one at a time, together with its cursors.
class RemoteTransaction final : public rpc::TransactionDelegate,
                                public std::enable_shared_from_this<RemoteTransaction> {
 public:
  RemoteTransaction(Counterpart counterpart, const TransactionOptions& options, bool may_queue)
      : counterpart_(std::move(counterpart)),
        queue_(may_queue ? std::make_shared<WriteQueue>() : nullptr),
        is_read_only_(options.read_only),
        age_limit_(options.age_limit) {
    usage.note_options(options);
  }

  Result<Answer> run(const Call& call) override;
  rpc::Scan scan(const Call& call) override;
  bool is_open() const override { return is_open_; }

  const Counterpart& counterpart() const { return *counterpart_; }
  rpc::Scan fetch(const Call& call) {
    ASHLAR_TRY(immediate::check_wait());
    ASHLAR_TRY(check(call));
    return counterpart_->scan(call);
  }

 private:
  Status check(const Call& call) const;
  void roll_back();
  void note_write(const Call& call);
  rpc::Scan follow_writes(const Call& call);

  ProcessOwned<Counterpart> counterpart_;
  const std::shared_ptr<WriteQueue> queue_;  // may be null
  const bool is_read_only_;
  const std::chrono::milliseconds age_limit_;
  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  bool is_open_ = true;
  Status confirmed_;  // the outcome of the writes that were queued at the rollback
  std::vector<std::weak_ptr<UnreadRange>> ranges_;
  std::vector<std::weak_ptr<OpenQuery>> queries_;
};

// Rows arrive in pages. To show the transaction's writes ahead of it, the cursor fetches the rest
// of its range again after such a write. It starts small then, since another may follow.
class RefreshingCursor final : public OwnedCursor {
 public:
  RefreshingCursor(std::unique_ptr<DocumentCursor> rows, const Call& call,
                   std::shared_ptr<RemoteTransaction> transaction)
      : OwnedCursor(std::move(rows)),
        transaction_(std::move(transaction)),
        reverse_(call.reverse),
        rows_left_(call.limit) {
    unread_->from = call.key;
    unread_->to = call.method == Method::kKeys ? end_of_prefix(call.key) : std::string(call.value);
    pass_row();
  }

  const std::shared_ptr<UnreadRange>& unread() const { return unread_; }

  void next() override {
    if (std::exchange(unread_->is_stale, false)) {
      continue_with(transaction_->fetch({.method = Method::kRange,
                                         .key = unread_->from,
                                         .value = unread_->to,
                                         .number = 1,
                                         .reverse = reverse_,
                                         .limit = rows_left_}));
    } else {
      OwnedCursor::next();
    }
    pass_row();
  }

 private:
  void pass_row() {
    if (!valid_) return;
    --rows_left_;
    if (reverse_) {
      unread_->to = entry_.key;
    } else {
      unread_->from.assign(entry_.key).push_back('\0');
    }
  }

  const std::shared_ptr<RemoteTransaction> transaction_;
  const std::shared_ptr<UnreadRange> unread_ = std::make_shared<UnreadRange>();
  const bool reverse_;
  uint64_t rows_left_;
};

Status RemoteTransaction::check(const Call& call) const {
  ASHLAR_TRY(counterpart_.check_process());
  if (call.snapshot != nullptr) {
    return Status::invalid_argument("a query in a transaction takes no snapshot");
  }
  if (!is_open_) return Status::invalid_argument("the transaction has ended");
  const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::steady_clock::now() - begun_);
  if (age_limit_.count() > 0 && age >= age_limit_) {
    return Status::aborted("the transaction is " + std::to_string(age.count()) +
                           " ms old; its limit is " + std::to_string(age_limit_.count()));
  }
  const bool writes = is_write(call.method) || call.method == Method::kSavepoint ||
                      call.method == Method::kRollbackTo;
  if (writes && is_read_only_) return Status::invalid_argument("the transaction is read-only");
  return {};
}

// A destructor calls this, so it must not throw.
void RemoteTransaction::roll_back() {
  if (!std::exchange(is_open_, false)) return;
  best_effort([this] {
    if (!counterpart_.check_process().ok()) return;
    if (queue_ != nullptr) confirmed_ = counterpart_->perform({.method = Method::kConfirm});
    (void)counterpart_->perform({.method = Method::kRollback});
  });
}

void RemoteTransaction::note_write(const Call& call) {
  std::erase_if(ranges_, [](const auto& range) { return range.expired(); });
  for (const auto& each : ranges_) {
    const std::shared_ptr<UnreadRange> range = each.lock();
    if (range != nullptr && may_change(call, *range)) range->is_stale = true;
  }
  for (const auto& each : queries_) {
    if (const std::shared_ptr<OpenQuery> query = each.lock()) query->before_write(call);
  }
}

Result<Answer> RemoteTransaction::run(const Call& call) {
  if (is_open_) ASHLAR_TRY(immediate::check_wait());
  if (call.method == Method::kRollback) {
    roll_back();
    return Answer();
  }
  if (call.method == Method::kConfirm && (queue_ == nullptr || !is_open_))
    return answer_of(confirmed_);
  if (Status refusal = check(call); !refusal.ok()) {
    if (call.method == Method::kCommit) roll_back();
    return refusal;
  }
  if (call.method == Method::kCommit) is_open_ = false;
  if (is_write(call.method) || call.method == Method::kRollbackTo) note_write(call);
  return queue_ != nullptr ? queue_->run(**counterpart_, call) : counterpart_->run(call);
}

rpc::Scan RemoteTransaction::scan(const Call& call) {
  ASHLAR_TRY_ASSIGN(auto rows, follow_writes(call));
  return queue_ != nullptr ? queue_->watch(std::move(rows), call) : std::move(rows);
}

rpc::Scan RemoteTransaction::follow_writes(const Call& call) {
  ASHLAR_TRY_ASSIGN(auto rows, fetch(call));
  if (is_read_only_) return {std::make_unique<OwnedCursor>(std::move(rows))};
  if (call.query != nullptr) {
    const auto query = std::make_shared<OpenQuery>(
        std::move(rows), call, std::bind_front(&RemoteTransaction::fetch, shared_from_this()));
    std::erase_if(queries_, [](const auto& each) { return each.expired(); });
    queries_.push_back(query);
    return {std::make_unique<OwnedCursor>(query)};
  }
  auto cursor = std::make_unique<RefreshingCursor>(std::move(rows), call, shared_from_this());
  ranges_.push_back(cursor->unread());
  return {std::move(cursor)};
}

// As with a Transaction, the pin is a null pointer whose deleter owns the remote part.
struct SnapshotOwner {
  void operator()(Snapshot::Pin* /*null*/) { part.reset(); }

  std::shared_ptr<RemoteSnapshot> part;
};

}  // namespace

Counterpart failed_counterpart(Status failure) {
  return std::make_shared<FailedCounterpart>(std::move(failure));
}

Transaction make_transaction(Counterpart counterpart, const TransactionOptions& options,
                             bool may_queue) {
  return rpc::delegating_transaction(
      std::make_shared<RemoteTransaction>(std::move(counterpart), options, may_queue));
}

Counterpart counterpart_of(const Transaction& transaction) {
  if (DatabaseInternals::state(transaction) != nullptr) return nullptr;
  const auto* const delegate = dynamic_cast<RemoteTransaction*>(&rpc::delegate_of(transaction));
  return delegate != nullptr ? delegate->counterpart() : nullptr;
}

StatusCode code_of_loss(const TransactionOptions& options) {
  const bool is_snapshot = options.read_only && options.isolation == Isolation::kSnapshot;
  return is_snapshot ? StatusCode::kAborted : StatusCode::kConflict;
}

Snapshot make_snapshot(Counterpart counterpart, uint64_t sequence) {
  SnapshotOwner owner{std::make_shared<RemoteSnapshot>(std::move(counterpart))};
  return {sequence, std::shared_ptr<Snapshot::Pin>(nullptr, std::move(owner))};
}

RemoteSnapshot* remote_part(const Snapshot& snapshot) {
  const auto* const owner = std::get_deleter<SnapshotOwner>(DatabaseInternals::pin(snapshot));
  return owner != nullptr ? owner->part.get() : nullptr;
}

}  // namespace ashlar::remote
