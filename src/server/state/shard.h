// One database of a server, and what its threads share about it.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "ashlar/database.h"
#include "base/mutex.h"
#include "server/state/batch_partner.h"
#include "server/state/proposer.h"
#include "types/collection_ids.h"
#include "types/erasure_counts.h"
#include "types/rank_requests.h"

namespace ashlar::redis {

class WriteFence;
class Writer;

// A standalone server has one, and a cluster's node one for each replica. A full copy replaces its
// database while clients stay connected.
//
// [SRV-4] A thread uses the database only while it has a lease, or the role of the writer.
//
// Threads: any.
class Shard {
 public:
  class Lease {
   public:
    Lease() = default;
    Lease(Lease&& other) noexcept : shard_(std::exchange(other.shard_, nullptr)) {}
    Lease& operator=(Lease&& other) noexcept {
      std::swap(shard_, other.shard_);
      return *this;
    }
    ~Lease() {
      if (shard_ != nullptr) shard_->leases_.fetch_sub(1);
    }
    explicit operator bool() const { return shard_ != nullptr; }

   private:
    friend class Shard;
    explicit Lease(Shard* shard) : shard_(shard) { shard_->leases_.fetch_add(1); }

    Shard* shard_ = nullptr;
  };

  // An empty one while the shard is closed.
  Lease try_lease() {
    Lease lease(this);
    return is_closed_ ? Lease() : std::move(lease);
  }
  // For a thread that may use the database already.
  Lease share() { return Lease(this); }
  bool is_closed() const { return is_closed_; }

  // Gives no more leases, and waits for the end of those that were given. Calls `keeps_waiting`
  // meanwhile; if that returns false, so does this, and the shard stays open.
  bool close(const std::function<bool(std::chrono::milliseconds waited)>& keeps_waiting);
  // While it is closed, or before any thread uses it.
  std::unique_ptr<Database> take_database() { return std::move(database_); }
  void open(std::unique_ptr<Database> database);

  Database& database() const { return *database_; }
  Engine& engine() const;

  // Whether background work may write.
  bool may_commit() const { return !is_following && !is_paused && !is_standby; }

  CollectionIds ids{1};
  RankRequests rank_requests;
  ErasureCounts erasure_counts;
  std::atomic<bool> sweeper_lags{false};  // no further string is split for chunk-strings
  // These four are constant once clients are served.
  std::shared_ptr<Writer> writer;
  Proposer* proposer = nullptr;     // in a cluster; valid until the writer has stopped
  BatchPartner* partner = nullptr;  // the same
  // In a cluster: is told why a command has failed, which may be a damaged file.
  std::function<void(const Status&)> note_error;
  std::atomic<uint64_t> openings{0};
  // The newest visible commit when the writer last gave up its role.
  std::atomic<uint64_t> last_commit{0};
  // When the open batch began, by the engine's clock; UINT64_MAX if there is none.
  std::atomic<uint64_t> batch_begun_ms{UINT64_MAX};
  // Its commits come from another server.
  std::atomic<bool> is_following{false};
  // Writes wait, during a FAILOVER.
  std::atomic<bool> is_paused{false};
  // In a cluster: another node leads it, and it has left this node for good.
  std::atomic<bool> is_standby{false};
  std::atomic<bool> is_retired{false};
  // The engine's time at the last promotion or election of this copy.
  std::atomic<uint64_t> promoted_ms{0};
  // A write has missed lately, so this many more are probed before they go to the writer.
  std::atomic<int> writes_to_probe{0};
  Mutex long_write_mutex;  // held by the one optimistic run that may fill a commit
  std::vector<std::shared_ptr<const WriteFence>> fences;  // guarded by the commit turn

 private:
  std::unique_ptr<Database> database_;
  std::atomic<bool> is_closed_{true};
  alignas(64) std::atomic<uint64_t> leases_{0};
};

}  // namespace ashlar::redis
