// ASH.BEGIN on a gateway. It reads at a cut and holds no lock. Its commit locks what it has read
// and written, and fails if another commit has changed that since the cut.
#pragma once

#include <cstdint>
#include <memory>

#include "cluster/span/span_job.h"
#include "commands/core/session.h"

namespace ashlar::cluster {

// Threads: one at a time.
class GatewayTransaction final : public redis::SpanTransaction {
 public:
  struct Parts {
    Coordinator& coordinator;
    Lanes& lanes;
    std::function<bool()> is_stopping;
    std::size_t memory_limit = 0;
    uint64_t age_limit_ms = 0;                                        // 0: none
    std::function<std::unique_ptr<CommitObserver>()> new_observer{};  // may be empty
  };

  GatewayTransaction(Parts parts, const redis::OpenTransaction& options,
                     std::unique_ptr<CutAccess> access);

  SpanBackend& backend() { return *backend_; }
  const Cut& cut() const { return access_->cut(); }
  // After each command. An error undoes the command.
  Status check_writes(std::size_t count_before);

  bool is_too_old() const override;
  bool has_writes() const override { return backend_->write_count() > 0; }
  uint64_t changes() const override { return backend_->writes().changes(); }
  std::size_t memory_bytes() const override {
    return backend_->memory_bytes() + access_->memory_bytes();
  }
  uint64_t sequence() const override { return access_->cut().sequence; }
  void savepoint(std::string_view name) override { backend_->writes().mark(name); }
  void rollback_to(std::string_view name) override { backend_->writes().rollback_to(name); }
  void stop_scans(const ScanStops& stops) override {
    access_->stop_scans(stops);
    backend_->expiring_reads().stop_scans(stops);
  }
  Status commit() override;

 private:
  // kBackdated locks all shards, and checks that none has had a write since the cut [TXN-7].
  enum class CommitMode : unsigned char { kPlain, kSharedPrefixes, kBackdated };

  void add_checks(const LockedAccess& locked, CommitMode mode, ByShard<Request>* requests) const;
  void add_footprints(ByShard<Request>* requests) const;
  int choose_anchor() const;
  Status run_commit(CommitMode mode);
  Status fetch_scanned_deadlines();
  Status check_cut(const LockedAccess& locked, CommitMode mode);
  Status check_unexpired(const std::vector<std::string_view>& keys, uint64_t now_ms) const;

  const Parts parts_;
  const bool is_serializable_;
  const bool is_read_only_;
  const bool has_immediate_uniqueness_;
  const bool may_backdate_;
  const uint64_t begun_ns_;
  const std::unique_ptr<CutAccess> access_;
  const std::shared_ptr<SpanBackend> backend_;
  bool has_expired_reads_ = false;  // a commit has failed only because of [TXN-6]
};

}  // namespace ashlar::cluster
