// A shared folder as seen by a process that does not hold it.
#pragma once

#include <memory>
#include <utility>

#include "connect/current_lease.h"
#include "connect/guest_calls.h"
#include "connect/holder_link.h"

namespace ashlar::sharing {

// Calls fail with remote::unreachable() once the holder has ended, unless they have committed. Its
// own reads go to the holder, and a scan with many rows gives a null cursor; lease() is the
// alternative.
//
// Ownership: the options, the slots and `current` must outlive it, and the slots its transactions.
// Threads:   any.
class Guest final : public GuestCalls {
 public:
  Guest(std::shared_ptr<HolderLink> link, const Options& options, ReceiptSlots& slots,
        CurrentLease& current)
      : link_(std::move(link)), options_(options), slots_(slots), current_(current) {}

  // Enters the current lease, or takes a new one.
  Result<Lease::Use> lease();
  Status reach() override { return perform(greeting()); }
  Result<Answer> run(const Call& call) override;
  Result<std::shared_ptr<TransactionBackend>> begin(const TransactionOptions& options,
                                                    const Attempt& attempt) override;
  Result<Snapshot> snapshot() override;
  Result<Commits> commits_after(Bytes prefix, Bytes token,
                                std::chrono::milliseconds wait) override {
    return ask<Commits>(
        {.method = Method::kChanges, .key = prefix, .value = token, .number = wait.count()});
  }
  Status create_index(Bytes name, const IndexOptions& options) override {
    return perform({.method = Method::kCreateIndex, .key = name, .index = &options});
  }
  Status drop_index(Bytes name) override { return perform({Method::kDropIndex, name}); }
  Status rebuild_index(Bytes name) override { return perform({Method::kRebuildIndex, name}); }
  Result<std::vector<IndexInfo>> indexes() override {
    return ask<std::vector<IndexInfo>>({Method::kIndexes});
  }
  Status flush() override { return perform({Method::kFlush}); }
  Status sync() override { return perform({Method::kSync}); }
  Status compact() override { return perform({Method::kCompact}); }
  Status wait_for_background() override { return perform({Method::kWaitForBackground}); }
  Result<VerifyReport> verify(const Progress& progress) override {
    return ask<VerifyReport>({.method = Method::kVerify, .progress = &progress});
  }
  Result<Statistics> statistics() override { return ask<Statistics>({Method::kStatistics}); }
  Result<uint64_t> approximate_size(Bytes from, Bytes to) override {
    return ask<uint64_t>({Method::kApproximateSize, from, to});
  }
  // A guest makes its copies itself, with its own permissions.
  Status checkpoint(Bytes /*destination*/) override { return mismatched_call(); }
  Result<BackupInfo> backup(Bytes /*folder*/) override { return mismatched_call(); }

 private:
  Scan scan(const Call& call) override;

  const std::shared_ptr<HolderLink> link_;
  const Options& options_;
  ReceiptSlots& slots_;
  CurrentLease& current_;
  Mutex mutex_;
  std::weak_ptr<Borrowings> borrowings_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::sharing
