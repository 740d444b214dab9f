#include "read/snapshots.h"

#include <utility>

#include "base/recycled.h"

namespace ashlar {

// The registration that ends with the Snapshot.
class Snapshot::Pin {
 public:
  Pin(std::shared_ptr<SnapshotRegistry> registry, const Snapshots& snapshots)
      : registry_(std::move(registry)) {
    snapshots.hold_newest(UINT64_MAX, &hold_);
  }
  ~Pin() { registry_->release(&hold_); }
  Pin(const Pin&) = delete;
  Pin& operator=(const Pin&) = delete;

  SequenceNumber sequence() const { return hold_.sequence; }
  static bool is_in(const SnapshotRegistry* registry, const Snapshot& snapshot) {
    return snapshot.pin_ != nullptr && snapshot.pin_->registry_.get() == registry;
  }

 private:
  const std::shared_ptr<SnapshotRegistry> registry_;
  SnapshotRegistry::Hold hold_;
};

Snapshot::Snapshot(uint64_t sequence, std::shared_ptr<Pin> pin)
    : sequence_(sequence), pin_(std::move(pin)) {}
Snapshot::~Snapshot() = default;

Snapshot Snapshots::take() const {
  auto pin =
      std::allocate_shared<Snapshot::Pin>(RecyclingAllocator<Snapshot::Pin>(), registry_, *this);
  const SequenceNumber sequence = pin->sequence();
  return Snapshot(sequence, std::move(pin));
}

bool Snapshots::has_taken(const Snapshot& snapshot) const {
  return Snapshot::Pin::is_in(registry_.get(), snapshot);
}

void Snapshots::hold_newest(uint64_t lifetime_ns, SnapshotRegistry::Hold* hold) const {
  // Where nothing ends by it, a tick is exact enough.
  const bool ends = lifetime_ns != UINT64_MAX;
  const uint64_t now_ns = ends ? env_.monotonic_ns() : env_.last_monotonic_tick_ns();
  hold->ends_ns = ends ? now_ns + lifetime_ns : UINT64_MAX;
  registry_->take(
      hold, now_ns, [&] { return clock_.now_ms_at(hold->sequence); },
      [this] { return views_.visible(); });
}

}  // namespace ashlar
