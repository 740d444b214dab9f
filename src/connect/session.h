// What the holder keeps for one guest: its open transactions, snapshots and cursors.
#pragma once

#include <map>
#include <memory>

#include "base/mutex.h"
#include "connect/holder_backend.h"
#include "connect/rendezvous.h"
#include "connect/wire.h"

namespace ashlar::sharing {

// Any connection of the guest may use any of its objects, so the holder needs a thread for each
// concurrent call, but none for an open transaction.
//
// Ownership: shared by the guest's connections. The database and the receipts must outlive it.
// Threads:   any.
class Session {
 public:
  Session(Database& database, ReceiptStore& receipts) : database_(database, receipts) {}

  // `progress` is valid during the call.
  Reply serve(const Request& request, const Progress& progress);
  void release(uint64_t object);
  // Not counting the cursors that are saved.
  bool has_objects() const;
  // Saves one more page of each cursor up to `last` that could outlast this holder; see SavedRows.
  // Returns the bytes written, and 0 when nothing is left.
  uint64_t save_pages(const Rendezvous& place, uint64_t session, const Progress& goes_on,
                      uint64_t last);
  uint64_t last_object() const;

 private:
  struct Source;
  struct Object;
  class Prefetching;

  // `number` 0: the next one.
  uint64_t add(std::shared_ptr<Object> object, uint64_t number = 0);
  std::shared_ptr<Object> find(uint64_t object) const;
  Result<Answer> run(const Request& request, const std::shared_ptr<Object>& object,
                     const Progress& progress);
  bool run_queued(std::string_view requests, const Progress& progress);
  Result<Answer> open(const Call& call, uint64_t number = 0);
  Result<Answer> run_on(Source& source, const Call& call, uint64_t scan);
  Result<Answer> scan(const std::shared_ptr<Source>& source, const Call& call, uint64_t number,
                      const Progress& progress);

  HolderBackend database_;
  mutable Mutex mutex_;
  // Starts at random, so that a number from an earlier session finds nothing.
  uint64_t last_object_ ASHLAR_GUARDED_BY(mutex_) = random_id() / 2;
  std::map<uint64_t, std::shared_ptr<Object>> objects_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::sharing
