// A view of the holder's engine, which a guest reads in its own process; see read/shared_page.h.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "api/engine_backend.h"
#include "connect/holder_link.h"
#include "db/borrowed_files.h"

namespace ashlar::sharing {

// What the leases from one holder have in common.
struct Borrowings {
  Borrowings(const std::string& folder, const Options& options);

  BorrowedFiles files;
  std::atomic<uint64_t> tenure{0};  // of the first grant
  Mutex mutex;
  // The latest, and what it was made of; it may be null.
  std::shared_ptr<const IndexSet> indexes ASHLAR_GUARDED_BY(mutex);
  std::vector<Grant::Index> listed ASHLAR_GUARDED_BY(mutex);
};

// Only for reads and transactions, which cannot commit by themselves.
class LeaseBackend final : public EngineBackend {
 public:
  LeaseBackend(Engine& engine, IndexCatalogue& indexes, HolderLink& link,
               const Snapshot* snapshot = nullptr)
      : EngineBackend(engine, indexes, snapshot), link_(link) {}

  LeaseBackend at(const Snapshot* snapshot) const {
    return {engine(), catalogue(), link_, snapshot};
  }
  // Only at a snapshot.
  Result<std::string> feed_token(Bytes prefix) override;

 private:
  HolderLink& link_;
};

// Threads: any.
class Lease {
 public:
  // Counts as a reader, unless it is false, and so keeps the view, also after the holder's end.
  class Use {
   public:
    Use() = default;
    Use(Use&&) noexcept = default;
    Use& operator=(Use other) noexcept {
      lease_.swap(other.lease_);
      return *this;
    }
    ~Use() {
      if (lease_ != nullptr) --lease_->slot().readers;
    }

    explicit operator bool() const { return lease_ != nullptr; }
    LeaseBackend& operator*() const { return *lease_->backend_; }
    LeaseBackend* operator->() const { return &**this; }
    const std::shared_ptr<Lease>& lease() const { return lease_; }
    Use share() const { return Use(lease_); }

   private:
    friend Lease;
    explicit Use(std::shared_ptr<Lease> lease) : lease_(std::move(lease)) {
      ++lease_->slot().readers;
    }

    std::shared_ptr<Lease> lease_;
  };

  // One trip. The use sees all commits that were acknowledged before the call. kConflict if the
  // view has changed meanwhile.
  static Result<Use> take(std::shared_ptr<HolderLink> link, const Options& options,
                          std::shared_ptr<Borrowings> borrowings);
  // The same without a trip; false if that needs another lease.
  static Use enter(std::shared_ptr<Lease> lease);
  ~Lease();

  uint64_t id() const { return id_; }
  HolderLink& link() const { return *link_; }

 private:
  Lease(std::shared_ptr<HolderLink> link, std::shared_ptr<Borrowings> borrowings,
        const Grant& grant)
      : link_(std::move(link)),
        borrowings_(std::move(borrowings)),
        id_(grant.lease),
        view_number_(grant.view.number) {}

  const SharedPage& page() const { return *reinterpret_cast<const SharedPage*>(page_.data()); }
  LeaseSlot& slot() { return *reinterpret_cast<LeaseSlot*>(slot_.data()); }
  bool is_current() const;
  void report_expired(uint64_t deadline_ms);

  const std::shared_ptr<HolderLink> link_;  // its mark tells the holder that this guest is alive
  const std::shared_ptr<Borrowings> borrowings_;
  const uint64_t id_;
  const uint64_t view_number_;
  HugeBuffer page_;
  HugeBuffer slot_;
  std::atomic<uint64_t> reported_ms_{0};
  std::atomic<uint64_t> reported_at_ns_{0};
  std::atomic<uint64_t> report_lead_ms_{0};
  std::unique_ptr<Engine> engine_;
  std::unique_ptr<IndexCatalogue> indexes_;
  std::unique_ptr<LeaseBackend> backend_;
};

}  // namespace ashlar::sharing
