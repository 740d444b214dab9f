#include "connect/held.h"

#include <utility>

#include "base/recycled.h"
#include "remote/process_owned.h"

namespace ashlar::sharing {
namespace {

// An object of the engine, which ends before the use does.
template <typename Pointer>
struct Held {
  auto* operator->() const { return object.get(); }

  DirectGate::Use use;
  Pointer object;
};

class HeldCursor final : public remote::BasicOwnedCursor<Held<std::unique_ptr<Cursor>>>,
                         public Recycled<HeldCursor> {
  using BasicOwnedCursor::BasicOwnedCursor;
};

template <typename Interface>
class HeldBackend : public Forwarder<Interface, Interface> {
 public:
  HeldBackend(DirectGate::Use use, std::shared_ptr<Interface> object)
      : held_({std::move(use), std::move(object)}) {}

 protected:
  Status via(const WriteOptions* /*write*/, const typename HeldBackend::Use& use) final {
    if ((*held_).object == nullptr) return Status::invalid_argument("the transaction has ended");
    ASHLAR_TRY(held_.check_process());
    return use(*(*held_).object);
  }
  Scan via_scan(const typename HeldBackend::Open& open) final {
    ASHLAR_TRY_ASSIGN(auto rows, this->read(open));
    return hold_rows((*held_).use.share(), std::move(rows));
  }

  remote::ProcessOwned<Held<std::shared_ptr<Interface>>> held_;
};

// A program may keep it long after its end, so it leaves the engine at that end.
class HeldTransaction final : public HeldBackend<TransactionBackend> {
 public:
  using HeldBackend::HeldBackend;

  Status savepoint(Bytes name) override { return read(&TransactionBackend::savepoint, name); }
  Status rollback_to(Bytes name) override { return read(&TransactionBackend::rollback_to, name); }
  Status commit(bool needs_disk) override {
    Status done = read(&TransactionBackend::commit, needs_disk);
    if (!is_open()) rollback();
    return done;
  }
  void rollback() override {
    if ((*held_).object != nullptr && held_.is_own()) std::exchange(*held_, {})->rollback();
  }
  bool is_open() const override { return (*held_).object != nullptr && held_->is_open(); }
  void lend_turn() override { held_->lend_turn(); }
};

struct SnapshotReader {
  explicit SnapshotReader(const HolderBackend& holder)
      : snapshot(holder.engine().take_snapshot()), backend(holder.at(&snapshot)) {}

  const Snapshot snapshot;
  HolderBackend backend;
};

}  // namespace

Scan hold_rows(DirectGate::Use use, Scan rows) {
  ASHLAR_TRY(rows.status());
  return {std::make_unique<HeldCursor>(Held{std::move(use), *std::move(rows)})};
}

std::shared_ptr<TransactionBackend> hold_transaction(DirectGate::Use use,
                                                     std::shared_ptr<TransactionBackend> begun) {
  return std::make_shared<HeldTransaction>(std::move(use), std::move(begun));
}

Snapshot hold_snapshot(std::shared_ptr<DirectGate> gate, DirectGate::Use use) {
  struct Kept {
    std::shared_ptr<DirectGate> gate;
    HeldBackend<Backend> backend;
  };
  const auto reader = std::make_shared<SnapshotReader>(*use);
  const std::shared_ptr<Kept> kept(
      new Kept{std::move(gate), {std::move(use), {reader, &reader->backend}}});
  return DatabaseInternals::snapshot_on({kept, &kept->backend}, reader->snapshot.sequence());
}

}  // namespace ashlar::sharing
