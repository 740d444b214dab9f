#include "connect/own_route.h"

#include "api/database_internals.h"
#include "base/immediate.h"
#include "remote/handles.h"

namespace ashlar::sharing {
namespace {

// An object of the engine, which ends before the use does.
template <typename Object>
struct Held {
  std::shared_ptr<rpc::DirectGate> gate;
  rpc::DirectGate::Use use;
  Object object;
};

template <typename Object>
auto hold(Object object, const std::shared_ptr<rpc::DirectGate>& gate, rpc::DirectGate::Use* use) {
  Held<Object> held{gate, std::move(*use), std::move(object)};
  return std::make_shared<Held<Object>>(std::move(held));
}

rpc::Scan keeping(std::shared_ptr<void> source, rpc::Scan rows) {
  ASHLAR_TRY(rows.status());
  const auto both =
      std::make_shared<std::pair<std::shared_ptr<void>, std::unique_ptr<DocumentCursor>>>(
          std::move(source), *std::move(rows));
  return {std::make_unique<remote::OwnedCursor>(
      std::shared_ptr<DocumentCursor>(both, both->second.get()))};
}

class OwnSnapshot final : public rpc::Delegate {
 public:
  explicit OwnSnapshot(std::shared_ptr<Held<Snapshot>> held) : held_(std::move(held)) {}

  Result<Answer> run(const Call& call) override {
    QueryOptions query;
    return held_->gate->holder().run(at_snapshot(call, &query));
  }
  rpc::Scan scan(const Call& call) override {
    QueryOptions query;
    return keeping(held_, held_->gate->holder().scan(at_snapshot(call, &query)));
  }

 private:
  Call at_snapshot(Call call, QueryOptions* query) const {
    if (call.query != nullptr) *query = *std::exchange(call.query, query);
    call.snapshot = query->snapshot = &held_->object;
    return call;
  }

  const std::shared_ptr<Held<Snapshot>> held_;
};

// A program may keep it long after its end, so it leaves the engine at that end.
class OwnTransaction final : public rpc::TransactionDelegate {
 public:
  OwnTransaction(std::shared_ptr<Held<Transaction>> held, const TransactionOptions& options)
      : held_(std::move(held)) {
    usage.note_options(options);
  }

  Result<Answer> run(const Call& call) override {
    if (call.method == Method::kRollback) {
      if (is_open_here()) std::exchange(*held_, nullptr)->object.rollback();
      return Answer();
    }
    if (call.method == Method::kConfirm) return Answer();
    ASHLAR_TRY(check());
    if (call.method != Method::kCommit) return execute(held_->object, call);
    if (!DatabaseInternals::state(held_->object)->writes().empty())
      ASHLAR_TRY(immediate::check_wait());
    held_->object.require_durability(call.write.durability);
    return answer_of(std::exchange(*held_, nullptr)->object.commit());
  }
  rpc::Scan scan(const Call& call) override {
    ASHLAR_TRY(check());
    return keeping(*held_, open_cursor(held_->object, call));
  }
  bool is_open() const override { return *held_ != nullptr && held_->object.is_open(); }

 private:
  bool is_open_here() const { return *held_ != nullptr && held_.check_process().ok(); }
  Status check() const {
    if (*held_ == nullptr) return Status::invalid_argument("the transaction has ended");
    return held_.check_process();
  }

  remote::ProcessOwned<std::shared_ptr<Held<Transaction>>> held_;
};

}  // namespace

rpc::Scan OwnRoute::scan(const Call& call) {
  const auto held = hold(nullptr, gate_, &use_);
  return keeping(held, gate_->holder().scan(call));
}

Result<Transaction> OwnRoute::begin(const TransactionOptions& options,
                                    const rpc::Attempt& attempt) {
  return rpc::delegating_transaction(std::make_shared<OwnTransaction>(
      hold(DatabaseInternals::begin(*use_, options, attempt), gate_, &use_), options));
}

Result<Snapshot> OwnRoute::snapshot() {
  const auto held = hold(use_->snapshot(), gate_, &use_);
  return remote::make_snapshot(std::make_shared<OwnSnapshot>(held), held->object.sequence());
}

}  // namespace ashlar::sharing
