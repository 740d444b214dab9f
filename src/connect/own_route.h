// A call of the holder's own handle, and the transaction, snapshot or cursor that it opens.
#pragma once

#include <memory>
#include <utility>

#include "connect/execute.h"

namespace ashlar::sharing {

// What it opens keeps the engine open, so a holder gives its folder up only after those have ended.
//
// Threads: one, for one call.
class OwnRoute final : public Endpoint {
 public:
  OwnRoute(const std::shared_ptr<rpc::DirectGate>& gate, rpc::DirectGate::Use use)
      : gate_(gate), use_(std::move(use)) {}

  Result<Answer> run(const Call& call) override { return gate_->holder().run(call); }
  rpc::Scan scan(const Call& call) override;
  Result<Transaction> begin(const TransactionOptions& options,
                            const rpc::Attempt& attempt) override;
  Result<Snapshot> snapshot() override;

 private:
  const std::shared_ptr<rpc::DirectGate>& gate_;
  rpc::DirectGate::Use use_;
};

}  // namespace ashlar::sharing
