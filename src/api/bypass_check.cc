#include "api/bypass_check.h"

#include <memory>

#include "api/usage_warning.h"
#include "base/recycled.h"

namespace ashlar {

class BypassCheck::CheckedTransaction final : public TransactionState {
 public:
  CheckedTransaction(BypassCheck& check, Engine& target, const TransactionOptions& options,
                     const WriteCompanionSource* indexes)
      : TransactionState(target, options, indexes),
        check_(check),
        is_read_only_(options.read_only) {
    set_validates_expiry(true);
  }

  // GCC would inline it on speculation for a plain TransactionState, and warn of its size.
  [[gnu::noinline]] Status commit() override {
    if (was_bypassed() && !check_.has_warned_.exchange(true)) {
      warn_of_usage(
          check_.logger_,
          "a transaction was committed unused while its thread wrote through the database. Those "
          "writes were not part of it: make the calls on the transaction");
    }
    return TransactionState::commit();
  }

 private:
  bool was_bypassed() const {
    if (is_read_only_ || !is_open() || changes() != 0 || read_bytes() != 0) return false;
    return thread_ == &last_write_ && last_write_.database == &check_ &&
           last_write_.number != earlier_writes_;
  }

  BypassCheck& check_;
  const bool is_read_only_;
  const void* const thread_ = &last_write_;  // identifies the thread that began it
  const uint64_t earlier_writes_ = last_write_.number;
};

Transaction BypassCheck::begin(Engine& engine, const TransactionOptions& options,
                               const WriteCompanionSource* indexes) {
  if (!options.read_only) engine.clock_keeper().rewind_if_ahead();
  return Transaction(std::allocate_shared<CheckedTransaction>(
      RecyclingAllocator<CheckedTransaction>(), *this, engine, options, indexes));
}

}  // namespace ashlar
