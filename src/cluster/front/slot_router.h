// Decides for each request on which shard it runs, or where the client has to go instead.
#pragma once

#include <optional>

#include "cluster/front/cluster_view.h"
#include "server/run/router.h"

namespace ashlar::cluster {

// [RAFT-5] A read is answered only after the leader has confirmed, later than the request arrived,
//          that it still leads. A batch that writes proves that by its commit.
//
// Threads: any, each with a client that it holds.
class SlotRouter : public redis::Router {
 public:
  explicit SlotRouter(const ClusterView* view) : view_(*view) {}

  const ClusterView& view() const { return view_; }

  ShardLocator shard_locator() const override;
  std::unique_ptr<redis::RouterSession> new_session() const override {
    return std::make_unique<ClientRoute>();
  }
  void confirm(redis::ClientPointer client) override;
  std::optional<net::Address> internal_address(const net::Address& announced) const override;
  Result<redis::ShardSlots> slots_of(const redis::Shard& shard) const override;
  uint64_t format_version() const override { return view_.context.directory.format_version(); }
  Status check_nested(redis::Session& session, const redis::Command& command,
                      redis::Arguments arguments) const override;

 protected:
  // What a request needs.
  struct Need {
    int slot = -1;
    std::optional<GroupId> group{};  // instead of a slot
    bool reads_all = false;          // of its shard's keys
    redis::CommandFlags flags = 0;
  };

  // For RequestPlan::Way::kOnShard on the client port.
  Result<bool> route_by_slot(redis::Client& client, redis::Venue& venue);
  // Keeps the open transaction of such a client from committing without the refused request.
  static void note_refusal(redis::Client& client, const Status& refusal);
  Result<bool> run_on(redis::Client& client, redis::Venue& venue, const Need& need,
                      Replica& replica, bool is_stale);
  bool run_on_node(redis::Client& client, const redis::Venue& venue) const;

 private:
  Result<bool> run_at_snapshot(redis::Client& client, redis::Venue& venue, GroupId group) const;
  Result<bool> route_without_keys(redis::Client& client, redis::Venue& venue, Need need);
  Result<bool> route_to(redis::Client& client, redis::Venue& venue, const Need& need);
  Result<bool> redirect(redis::Client& client, const Topology& topology, const ShardView* shard,
                        int slot) const;

  const ClusterView& view_;
};

Status refuse_several_shards(const redis::Command& command);

}  // namespace ashlar::cluster
