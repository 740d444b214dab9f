// The engine of a shared folder, as its holder and its guests call it.
#pragma once

#include "api/database_internals.h"
#include "api/engine_backend.h"
#include "connect/receipts.h"

namespace ashlar::sharing {

// Ownership: as for EngineBackend.
class HolderBackend final : public EngineBackend {
 public:
  // The database must come from open().
  HolderBackend(const Database& database, ReceiptStore& receipts,
                const Snapshot* snapshot = nullptr)
      : EngineBackend(DatabaseInternals::engine(database), DatabaseInternals::indexes(database),
                      snapshot),
        database_(database),
        receipts_(receipts) {}

  HolderBackend at(const Snapshot* snapshot) const { return {database_, receipts_, snapshot}; }
  ReceiptStore& receipts() const { return receipts_; }
  Result<std::string> feed_token(Bytes prefix) override;
  // That of a guest's snapshot.
  Result<std::string> feed_token_at(SequenceNumber sequence);
  Result<Commits> commits_after(Bytes prefix, Bytes token, std::chrono::milliseconds wait) override;

 private:
  Result<ChangeFeed> open_feed(const ChangeOptions& options, std::optional<uint64_t> sequence = {});

  const Database& database_;
  ReceiptStore& receipts_;
};

}  // namespace ashlar::sharing
