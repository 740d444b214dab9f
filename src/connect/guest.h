// A shared folder as seen by a process that does not hold it.
#pragma once

#include <memory>
#include <utility>

#include "connect/holder_link.h"

namespace ashlar::sharing {

// Calls fail with remote::unreachable() once the holder has ended, unless they have committed.
//
// Ownership: the slots must outlive it and its transactions.
// Threads:   any.
class Guest final : public Endpoint {
 public:
  // `durability` is for writes that name none.
  Guest(std::shared_ptr<HolderLink> link, ReceiptSlots& slots, Durability durability)
      : link_(std::move(link)), slots_(slots), durability_(durability) {}

  Status reach() override { return perform(greeting()); }
  Result<Answer> run(const Call& call) override;
  rpc::Scan scan(const Call& call) override;
  Result<Transaction> begin(const TransactionOptions& options,
                            const rpc::Attempt& attempt) override;
  Result<Snapshot> snapshot() override;

 private:
  const std::shared_ptr<HolderLink> link_;
  ReceiptSlots& slots_;
  const Durability durability_;
};

}  // namespace ashlar::sharing
