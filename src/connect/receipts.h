// Receipts let a guest learn whether a holder that has ended committed its write.
//
// [SHARE-2] A guest's write and its receipt are one commit. The receipt holds the write's number
//           and answer, under the key of a slot that has one write at a time.
// [SHARE-3] A guest looks for a receipt only when the write can no longer commit: the holder has
//           closed the connection, and a closing holder answers no further call.
// [SHARE-4] A write is sent again only if its receipt is missing and cannot have expired.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "api/engine_transaction.h"
#include "base/mutex.h"
#include "connect/call.h"

namespace ashlar::sharing {

// The holder's side.
//
// Ownership: the database must outlive it.
// Threads:   any.
class ReceiptStore {
 public:
  explicit ReceiptStore(Database& database) : database_(database) {}

  // Raises the format version for receipts.
  Status enable();
  // Runs a write that belongs to no transaction.
  Result<Answer> write(const Call& call);
  Status commit(EngineTransaction& transaction, const Receipt& receipt, const Answer& answer);
  // kNotFound proves that the write had no effect.
  Result<Answer> find(const Receipt& receipt);

 private:
  Status add_receipt(EngineTransaction& transaction, const Receipt& receipt,
                     const Answer& answer) const;
  Result<Answer> attempt(const Call& call);

  Database& database_;
  std::atomic<bool> is_enabled_{false};
};

// The guest's side.
//
// Threads: any.
class ReceiptSlots {
 public:
  using Send = std::function<Result<Answer>(const Call& call)>;

  // `find` asks whichever process is the folder's holder.
  explicit ReceiptSlots(Send find) : find_(std::move(find)) {}

  Receipt take();
  void give_back(const Receipt& slot);
  // Sends a write or a commit with the slot's next number, and resolves a lost reply. Gives the
  // slot back unless the outcome is kUncertain. remote::unreachable() if the write had no effect.
  Result<Answer> send_once(Call call, Receipt slot, const Send& send);

 private:
  const Send find_;
  Mutex mutex_;
  std::vector<Receipt> free_ ASHLAR_GUARDED_BY(mutex_);
};

// Never 0, and independent of the parent's numbers in a forked child.
uint64_t random_id();

}  // namespace ashlar::sharing
