// Follows each request's plan, and leaves the search for a client port's shard to SlotRouter.
#pragma once

#include "cluster/front/slot_router.h"
#include "cluster/gateway/gateway.h"
#include "cluster/gateway/sentinel.h"
#include "cluster/gateway/transaction_queries.h"

namespace ashlar::cluster {

// Threads: any, each with a client that it holds.
class GatewayRouter final : public SlotRouter {
 public:
  GatewayRouter(const ClusterView* view, CallService* calls)
      : SlotRouter(view), gateway_(view, calls), sentinel_(view) {}

  Sentinel& sentinel() const { return sentinel_; }

  void stop() { gateway_.stop(); }

  Result<bool> route(redis::Client& client, redis::Venue& venue) override;
  Status check_nested(redis::Session& session, const redis::Command& command,
                      redis::Arguments arguments) const override;
  Status run(redis::Call& call, const std::function<bool()>& was_cut_short) override;
  void probe(const redis::Client& client, redis::Store& store) const override;
  bool has_copy_of(std::string_view name) const override;
  void serve(redis::ClientPointer client, std::size_t loop) override {
    gateway_.serve(std::move(client), loop);
  }
  void note_new_rules() override { gateway_.check_waiting_clients(); }
  void end_wait(uint64_t client_id, bool with_error) override {
    gateway_.end_wait(client_id, with_error);
  }
  Result<std::unique_ptr<redis::SpanTransaction>> begin(
      const redis::Client& client, const redis::OpenTransaction& options) override {
    return gateway_.runner().begin(client, options);
  }
  Result<std::vector<std::string>> find_matches(const redis::Call& call) const override {
    return find_matches_on_shards(call);
  }

 private:
  Result<bool> follow_plan(redis::Client& client, redis::Venue& venue);
  bool route_forwarded(redis::Client& client, redis::Venue& venue);

  mutable Gateway gateway_;
  mutable Sentinel sentinel_;
};

}  // namespace ashlar::cluster
