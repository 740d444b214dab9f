#include "txn/delegate.h"

#include "base/coding.h"
#include "base/key_space.h"
#include "txn/transaction_state.h"

namespace ashlar::rpc {
namespace {

struct DelegateOwner {
  void operator()(TransactionState* /*null*/) { delegate.reset(); }

  std::shared_ptr<TransactionDelegate> delegate;
};

// Stands in for the state of a Transaction that was moved from.
class MovedTransaction final : public TransactionDelegate {
 public:
  Result<Answer> run(const Call& call) override {
    return answer_of(call.method == Method::kConfirm ? Status() : refusal());
  }
  Scan scan(const Call& /*call*/) override { return refusal(); }
  bool is_open() const override { return false; }

 private:
  static Status refusal() { return Status::invalid_argument("the transaction was moved from"); }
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
  return Transaction(
      std::shared_ptr<TransactionState>(nullptr, DelegateOwner{std::move(delegate)}));
}

TransactionDelegate* delegate_of(const std::shared_ptr<TransactionState>& state) {
  const auto* const owner = std::get_deleter<DelegateOwner>(state);
  if (owner != nullptr) return owner->delegate.get();
  if (state != nullptr) return nullptr;
  static auto* const kMoved = new MovedTransaction;  // static destructors may need it
  return kMoved;
}

TransactionUsage& usage_of(const std::shared_ptr<TransactionState>& state) {
  return state != nullptr ? state->usage() : delegate_of(state)->usage;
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
