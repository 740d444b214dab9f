// The calls of a transaction on the engine in this process.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "api/backend.h"
#include "txn/transaction_state.h"

namespace ashlar::api {

// Its end does not roll the state back while a cursor shares that.
class EngineTransaction final : public TransactionBackend {
 public:
  explicit EngineTransaction(std::shared_ptr<TransactionState> state) : state_(std::move(state)) {}

  TransactionState& state() const { return *state_; }
  // For one call that changes many keys and brings none back. With [TXN-5] and [TXN-6] it might
  // never commit among keys that expire steadily.
  EngineTransaction& ignoring_expiry() {
    state_->set_validates_expiry(false);
    return *this;
  }
  // As TransactionState::change_key(), after allow_rebase(). `change` must outlive the commit.
  Status change_key(Bytes key, const std::function<Status(EngineTransaction&)>& change);

  Status get(Bytes key, std::string* value) override;
  Status get_many(const std::vector<Bytes>& keys, bool is_loose, Values* values) override;
  Result<bool> exists(Bytes key) override;
  Result<CollectionValue> get_collection(Bytes key) override;
  Result<TimeLeft> ttl(Bytes key) override;
  Result<Deadline> expires_at_ms(Bytes key) override;
  Scan range(const RangeCall& call) override;
  Result<uint64_t> count_range(Bytes from, Bytes to) override;
  Scan query(const QueryCall& call) override;
  Result<uint64_t> count_where(const QueryCall& call) override;
  Result<Explanation> explain(const QueryCall& call) override;

  Status set(Bytes key, Bytes value, const WriteOptions& options) override;
  Status del(Bytes key, const WriteOptions& options) override;
  Status write(const Batch& batch, const WriteOptions& options) override;
  Result<int64_t> increment(Bytes key, int64_t delta, const WriteOptions& options) override;
  Result<bool> compare_and_set(Bytes key, std::optional<Bytes> expected,
                               std::optional<Bytes> desired, const WriteOptions& options) override;
  Status update(Bytes key, const Update& update, const WriteOptions& options) override;
  Status persist(Bytes key, const WriteOptions& options) override;
  Status expire(Bytes key, int64_t at_ms, const WriteOptions& options) override;
  Result<Changed> change_where(const QueryCall& call) override;

  Status savepoint(Bytes name) override { return state_->savepoint(name); }
  Status rollback_to(Bytes name) override { return state_->rollback_to(name); }
  Status commit(bool needs_disk) override;
  void rollback() override { state_->rollback(); }
  bool is_open() const override { return state_->is_open(); }
  void lend_turn() override { state_->lend_turn(); }

 private:
  Status check_growth() const;

  const std::shared_ptr<TransactionState> state_;
  bool has_loop_ = false;  // it has opened a range or query that shows its writes ahead
};

}  // namespace ashlar::api
