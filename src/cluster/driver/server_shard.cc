#include "cluster/driver/server_shard.h"

#include <atomic>
#include <utility>

#include "server/run/sweeper.h"
#include "server/run/writer.h"

namespace ashlar::cluster {
namespace {

class ServerShard final : public ShardService {
 public:
  ServerShard(const redis::ServerParts& parts, redis::Shard* shard)
      : server_(parts.server), parking_(parts.parking), shard_(*shard) {
    shard_.writer =
        std::make_shared<redis::Writer>(&server_, shard, &parts.executor, &parts.pubsub, &parking_);
    keys().set_owner_check(
        [slots = slots_](std::string_view name) { return slots->load().contains(slot_of(name)); });
  }

  void open(std::unique_ptr<Database> database) override {
    shard_.writer->run_exclusively([&] {
      shard_.open(std::move(database));
      keys().open();
    });
    sweeper_ = std::make_unique<redis::Sweeper>(&server_, &shard_);
  }

  Status swap(const redis::SwapRequest& request) override {
    return redis::swap_database(server_, shard_, request).status();
  }

  void close() override {
    sweeper_.reset();
    redirect_clients();
    shard_.writer->stop();
    redis::close_shard(server_, shard_, [](auto /*waited*/) { return true; });
    keys().invalidate_all();
    wake_clients();
  }

  void redirect_clients() override { shard_.writer->redirect_clients(); }
  void wake_clients() override { parking_.poke(); }
  void note_applied(const Commit& commit, uint64_t time_ms, SlotRange slots) override {
    slots_->store(slots, std::memory_order_relaxed);
    if (!slots.empty()) keys().note_copy(commit, time_ms);  // the meta group has no clients' keys
  }
  void wake_writer() override { shard_.writer->wake(); }

 private:
  redis::KeyObserver& keys() { return shard_.writer->state().keys; }

  redis::ServerState& server_;
  redis::Parking& parking_;
  redis::Shard& shard_;
  // As of the last applied entry. A replica applies one before it leads.
  const std::shared_ptr<std::atomic<SlotRange>> slots_ = std::make_shared<std::atomic<SlotRange>>();
  std::unique_ptr<redis::Sweeper> sweeper_;
};

}  // namespace

std::unique_ptr<ShardService> serve_shard(const redis::ServerParts& parts, redis::Shard* shard) {
  return std::make_unique<ServerShard>(parts, shard);
}

}  // namespace ashlar::cluster
