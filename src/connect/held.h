// Transactions, snapshots and ranges on an engine of this process: the holder's, or a lease's. Each
// has a `Use` of that engine, with which it keeps it readable; see DirectGate::Use and Lease::Use.
#pragma once

#include <memory>
#include <utility>

#include "api/database_internals.h"
#include "api/forwarder.h"
#include "base/recycled.h"
#include "remote/process_owned.h"

namespace ashlar::sharing {

// An object of the engine, which ends before the use does.
template <typename EngineUse, typename Pointer>
struct Held {
  auto* operator->() const { return object.get(); }

  EngineUse use;
  Pointer object;
};

template <typename EngineUse>
class HeldCursor final : public remote::BasicOwnedCursor<Held<EngineUse, std::unique_ptr<Cursor>>>,
                         public Recycled<HeldCursor<EngineUse>> {
  using remote::BasicOwnedCursor<Held<EngineUse, std::unique_ptr<Cursor>>>::BasicOwnedCursor;
};

template <typename EngineUse>
api::Scan hold_rows(EngineUse use, api::Scan rows) {
  ASHLAR_TRY(rows.status());
  return {std::make_unique<HeldCursor<EngineUse>>(
      Held<EngineUse, std::unique_ptr<Cursor>>{std::move(use), *std::move(rows)})};
}

template <typename EngineUse, typename Interface>
class HeldBackend : public api::Forwarder<Interface, Interface> {
 public:
  HeldBackend(EngineUse use, std::shared_ptr<Interface> object)
      : held_({std::move(use), std::move(object)}) {}

 protected:
  Status via(const WriteOptions* /*write*/, const typename HeldBackend::Use& use) final {
    if ((*held_).object == nullptr) return Status::invalid_argument("the transaction has ended");
    ASHLAR_TRY(held_.check_process());
    return use(*(*held_).object);
  }
  api::Scan via_scan(const typename HeldBackend::Open& open) final {
    ASHLAR_TRY_ASSIGN(auto rows, this->read(open));
    return hold_rows((*held_).use.share(), std::move(rows));
  }

  remote::ProcessOwned<Held<EngineUse, std::shared_ptr<Interface>>> held_;
};

// A program may keep it long after its end, so it leaves the engine at that end.
template <typename EngineUse>
class HeldTransaction : public HeldBackend<EngineUse, api::TransactionBackend> {
  using Target = api::TransactionBackend;

 public:
  using HeldBackend<EngineUse, Target>::HeldBackend;

  Status savepoint(api::Bytes name) final { return this->read(&Target::savepoint, name); }
  Status rollback_to(api::Bytes name) final { return this->read(&Target::rollback_to, name); }
  Status commit(bool needs_disk) override {
    Status done = this->read(&Target::commit, needs_disk);
    if (!is_open()) rollback();
    return done;
  }
  void rollback() override {
    auto& held = this->held_;
    if ((*held).object != nullptr && held.is_own()) std::exchange(*held, {})->rollback();
  }
  bool is_open() const final { return (*this->held_).object != nullptr && this->held_->is_open(); }
  void lend_turn() final { this->held_->lend_turn(); }
};

// A Snapshot may outlive its Database, so it also keeps what `use` refers to.
template <typename EngineUse>
Snapshot hold_snapshot(EngineUse use, std::shared_ptr<void> owner_of_use = nullptr) {
  using EngineBackend = std::remove_cvref_t<decltype(*use)>;
  struct Reader {
    explicit Reader(const EngineBackend& all)
        : snapshot(all.engine().take_snapshot()), backend(all.at(&snapshot)) {}

    const Snapshot snapshot;
    EngineBackend backend;
  };
  struct Kept {
    std::shared_ptr<void> owner;
    HeldBackend<EngineUse, api::Backend> backend;
  };
  const auto reader = std::make_shared<Reader>(*use);
  const std::shared_ptr<Kept> kept(
      new Kept{std::move(owner_of_use), {std::move(use), {reader, &reader->backend}}});
  return DatabaseInternals::snapshot_on({kept, &kept->backend}, reader->snapshot.sequence());
}

}  // namespace ashlar::sharing
