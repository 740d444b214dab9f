// Takes snapshots of the newest visible sequence.
#pragma once

#include <cstdint>
#include <memory>

#include "ashlar/snapshot.h"
#include "env/env.h"
#include "read/expiry_clock.h"
#include "read/snapshot_registry.h"
#include "read/view_publisher.h"

namespace ashlar {

// Ownership: a Snapshot may outlive it, and shares the registry for that reason.
// Threads:   any.
class Snapshots {
 public:
  // `earlier` is the registry of the database's last opening, or null.
  Snapshots(Env& env, const ViewPublisher& views, ExpiryClock& clock,
            const std::shared_ptr<SnapshotRegistry>& earlier = nullptr)
      : env_(env),
        views_(views),
        clock_(clock),
        registry_(earlier != nullptr ? earlier : std::make_shared<SnapshotRegistry>()) {}

  Snapshot take() const;
  // The same for who keeps the registration himself. After `lifetime_ns` (UINT64_MAX: never) it
  // holds nothing any more: who reads at its sequence must then ask the clock after each read, and
  // forget what was read too late. *hold gets the clocks' readings; its owner is filled in already.
  void hold_newest(uint64_t lifetime_ns, SnapshotRegistry::Hold* hold) const;
  bool has_taken(const Snapshot& snapshot) const;
  SnapshotRegistry& registry() const { return *registry_; }
  const std::shared_ptr<SnapshotRegistry>& shared_registry() const { return registry_; }

 private:
  Env& env_;
  const ViewPublisher& views_;
  ExpiryClock& clock_;
  const std::shared_ptr<SnapshotRegistry> registry_;
};

}  // namespace ashlar
