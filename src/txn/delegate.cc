#include "txn/delegate.h"

#include "base/coding.h"
#include "base/key_space.h"
#include "txn/transaction_state.h"

namespace ashlar::rpc {
namespace {

// The delegate of a Transaction that was moved from, or of a nested one that has ended.
class MovedTransaction final : public TransactionDelegate {
 public:
  Result<Answer> run(const Call& call) override {
    return answer_of(call.method == Method::kConfirm ? Status() : refusal());
  }
  Scan scan(const Call& /*call*/) override { return refusal(); }
  bool is_open() const override { return false; }

 private:
  static Status refusal() {
    return Status::invalid_argument("the transaction has ended, or was moved from");
  }
};

}  // namespace

Result<Answer> answer_of(Status status) {
  if (!status.ok()) return status;
  return Answer();
}

Status mismatched_call() {
  return Status::unsupported("the call or its answer is not understood");
}

Status Delegate::perform(const Call& call) {
  return run(call).status();
}

Transaction delegating_transaction(std::shared_ptr<TransactionDelegate> delegate) {
  Transaction transaction(nullptr);
  TransactionAccess::delegate(transaction) = std::move(delegate);
  return transaction;
}

TransactionDelegate& delegate_of(const Transaction& transaction) {
  if (const auto& delegate = TransactionAccess::delegate(transaction)) return *delegate;
  static auto* const kMoved = new MovedTransaction;  // static destructors may need it
  return *kMoved;
}

TransactionUsage& usage_of(const Transaction& transaction) {
  const auto& state = TransactionAccess::state(transaction);
  return state != nullptr ? state->usage() : delegate_of(transaction).usage;
}

Updated updated_one(const Document& document) {
  Updated updated{1};
  append_prefixed(&updated.upserted_key, document.key);
  updated.upserted_key += document.value;
  return updated;
}

Status change_key(TransactionState& state, std::string_view user_key,
                  const std::function<Status(Transaction&)>& change) {
  // A Transaction's destructor would roll the state back. This one owns nothing, and needs none.
  union Borrowed {
    ~Borrowed() {}
    Transaction transaction;
  };
  const auto run = [&change](TransactionState& on) {
    Borrowed borrowed{Transaction({std::shared_ptr<void>(), &on})};
    return change(borrowed.transaction);
  };
  return state.change_key(StoredKey(user_key), [&] { return run(state); }, run);
}

int64_t milliseconds_of(std::chrono::system_clock::time_point time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

}  // namespace ashlar::rpc
