#include "cluster/gateway/gateway_router.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "base/try.h"
#include "cluster/front/lock_checks.h"
#include "cluster/gateway/gateway_commands.h"
#include "cluster/span/unique_values.h"

namespace ashlar::cluster {
namespace {

using redis::Client;
using redis::Command;

RequestContext context_of(const Client& client) {
  RequestContext context{.port = client.route.port,
                         .is_in_transaction = client.transaction != nullptr,
                         .has_chosen_shard = route_of(client).group.has_value()};
  if (!client.is_in_multi()) return context;
  const redis::CommandFlags watches =
      client.watches.empty() ? redis::CommandFlags{0} : redis::kWatches;
  context.queued = client.queue_has_error ? 0 : client.queued_flags | watches;
  return context;
}

bool hand_to_gateway(Client& client) {
  client.destination = redis::Place::kGateway;
  return false;
}

Status check_forwarded_nested(Client& client, const Command& command, redis::Arguments arguments) {
  ClientRoute::Running& running = route_of(client).running;
  ClientRoute::Findings& found = route_of(client).found;
  const std::vector<std::size_t> positions = command.key_positions(arguments);
  if (command.has(redis::kPublishes)) as_forwarded(client).details.has_published = true;
  LockSet added;
  for (const std::size_t position : positions) {
    const int slot = slot_of(arguments[position]);
    if (!route_of(client).add_slot(slot)) continue;
    added.add(static_cast<LockId>(slot));
    if (slot < running.first_slot || slot > running.last_slot) running.is_interrupted = true;
  }
  if (positions.empty() && covers_all_keys(command) &&
      !std::exchange(found.uses_whole_shard, true)) {
    added.covers_shard = true;
    if (!running.has_all) running.is_interrupted = true;
  }
  if (has_hidden_keys(command, arguments)) found.spans_shards = running.is_interrupted = true;
  return check_nested_locks(client, std::move(added));
}

Status return_to_gateway(Client& client) {
  route_of(client).found.spans_shards = route_of(client).running.is_interrupted = true;
  return Status::busy("the command must run across shards");
}

// A write that takes a unique value has to ask all shards.
Status send_to_all_shards(Client& client) {
  if (route_of(client).group || client.request().command->has(redis::kOwnCommit)) {
    return redis::command_error(redis::ErrorKind::kCrossShard,
                                "a new value of a unique index concerns all shards; use the "
                                "gateway port for this command");
  }
  return return_to_gateway(client);
}

// One run of a command in the batch of a shard that has a unique index, or for a gateway.
class WrappedRun {
 public:
  WrappedRun(redis::Call& call, const std::function<bool()>& was_cut_short)
      : call_(call), client_(redis::client_of(call)), was_cut_short_(was_cut_short) {}

  Status run(const ClusterView& view) {
    if (client_.route.is_forwarded()) {
      const ForwardedRequest& request = as_forwarded(client_).forwarded;
      id_ = &request.id;
      ASHLAR_TRY_ASSIGN(const bool has_run, replay());
      if (has_run) return {};
      ASHLAR_TRY_ASSIGN(const bool are_intact, check_watches(view, request));
      if (!are_intact) {
        ++view.context.coordinator.counters.conflicts;
        call_.reply.null_array();
        return {};
      }
    }
    first_write_ = call_.store.transaction().writes().size();
    const std::size_t reply_begin = client_.output.size();
    Status own;
    const Status status = redis::run_atomically(call_, [&] {
      if (!was_cut_short_()) own = complete(reply_begin);
      return !own.ok() || was_cut_short_();
    });
    if (status.is(StatusCode::kDuplicate) && route_of(client_).running.checks_unique_values &&
        !route_of(client_).group && !call_.command.has(redis::kOwnCommit)) {
      return send_to_all_shards(client_);  // the other document may be about to go
    }
    return own.ok() ? status : own;
  }

 private:
  // One that must give way returns to its gateway, which tries again.
  Result<bool> check_watches(const ClusterView& view, const ForwardedRequest& request) const {
    if (request.watches.empty()) return true;
    const std::shared_ptr<Replica> replica = view.find(request.group);
    if (replica == nullptr) return false;
    const Watchers& watchers = replica->participant.watchers();
    if (!watchers.are_unchanged(request.watches, call_.store.now_ms())) return false;
    if (!watchers.must_give_way(request.watches, view.context.env.monotonic_ns())) return true;
    return return_to_gateway(client_);
  }

  Status store_receipt(std::optional<std::string_view> reply) const {
    return call_.store.transaction().set_until(id_->receipt_key(),
                                               id_->make_receipt(reply, client_.database),
                                               call_.store.now_ms() + Receipt::kLifetimeMs);
  }

  // True if an earlier attempt has run. Otherwise none can do so any more.
  Result<bool> replay() const {
    std::string stored;
    ASHLAR_TRY(call_.store.read(id_->receipt_key(), &stored).status());
    ASHLAR_TRY_ASSIGN(const std::optional<Receipt> receipt, id_->find_receipt(stored));
    if (!receipt && id_->attempt > 0) ASHLAR_TRY(store_receipt(std::nullopt));
    if (!receipt) return false;
    client_.database = receipt->database;
    call_.reply.raw(receipt->reply);
    return true;
  }

  Status complete(std::size_t reply_begin) const {
    TransactionState& batch = call_.store.transaction();
    if (batch.writes().size() == first_write_ || call_.reply.overflowed()) return {};
    if (route_of(client_).running.checks_unique_values) {
      const auto indexes = DatabaseInternals::indexes(client_.shard->database()).shared_set();
      ASHLAR_TRY_ASSIGN(const bool takes_value, takes_unique_value(batch, first_write_, *indexes));
      if (takes_value) return send_to_all_shards(client_);
    }
    if (id_ == nullptr || !client_.wait.keys.empty()) return {};
    return store_receipt(std::string_view(client_.output).substr(reply_begin));
  }

  redis::Call& call_;
  Client& client_;
  const std::function<bool()>& was_cut_short_;
  const WriteId* id_ = nullptr;
  std::size_t first_write_ = 0;
};

}  // namespace

Result<bool> GatewayRouter::route(Client& client, redis::Venue& venue) {
  route_of(client).running = {};
  client.own_slots = {};
  client.route.is_wrapped = false;
  client.route.coordinator = nullptr;
  Result<bool> runs_here = follow_plan(client, venue);
  if (!runs_here.ok() && !client.route.is_gateway()) note_refusal(client, runs_here.status());
  return runs_here;
}

Result<bool> GatewayRouter::follow_plan(Client& client, redis::Venue& venue) {
  RequestPlan& plan = route_of(client).plan;
  const redis::Request& request = client.request();
  ASHLAR_TRY_ASSIGN(
      plan, plan_request(*request.command, client.arguments_of(request), context_of(client)));
  if (client.route.is_forwarded()) return route_forwarded(client, venue);
  if (route_of(client).found.spans_shards)
    plan = {RequestPlan::Way::kTransaction};  // see send_to_all_shards()
  if (plan.is_for_gateway()) return hand_to_gateway(client);
  if (plan.way == RequestPlan::Way::kOnShard) return route_by_slot(client, venue);
  client.route.coordinator = plan.handler;
  return run_on_node(client, venue);
}

bool GatewayRouter::route_forwarded(Client& client, redis::Venue& venue) {
  const ForwardedRequest& request = as_forwarded(client).forwarded;
  ClientRoute::Findings& found = route_of(client).found;
  // A request that runs again, because its batch has failed, has lost its findings.
  if (found.slots.empty()) {
    found.slots = request.slots;
    found.uses_whole_shard = request.scans_cluster;
  }
  found.has_remote_watches = !request.watches.empty();
  client.monitor_lines.clear();  // of an attempt that was undone
  const std::shared_ptr<Replica> replica = view().find(request.group);
  if (replica == nullptr || replica->shard->is_closed() || !replica->leadership.serves() ||
      found.spans_shards || !replica->owns(found.slots.front()) ||
      !replica->owns(found.slots.back())) {
    return hand_to_gateway(client);
  }
  const Need need{.slot = found.slots.front(),
                  .group = request.scans_shard ? std::optional(request.group) : std::nullopt,
                  .reads_all = request.scans_shard || found.uses_whole_shard,
                  .flags = client.request().command->flags | client.queued_flags};
  const Result<bool> runs_here = run_on(client, venue, need, *replica, false);
  as_forwarded(client).details.is_busy = !runs_here.ok();
  if (!runs_here.ok()) return hand_to_gateway(client);
  if (request.id.lane != 0) client.route.is_wrapped = true;
  return *runs_here;
}

Status GatewayRouter::check_nested(redis::Session& session, const Command& command,
                                   redis::Arguments arguments) const {
  auto& client = static_cast<Client&>(session);
  const redis::Route& route = client.route;
  if (route_of(client).found.only_slot ||
      (!route.is_gateway() && !route.is_forwarded() && !route_of(client).running.spans_shards))
    return SlotRouter::check_nested(session, command, arguments);
  ASHLAR_TRY(check_port(command, arguments, redis::Port::kGateway));
  if (route.is_forwarded()) return check_forwarded_nested(client, command, arguments);
  return command.has(redis::kWholeShard | redis::kFiltersSlots) ? refuse_on_gateway(command)
                                                                : Status();
}

bool GatewayRouter::has_copy_of(std::string_view name) const {
  const int slot = slot_of(name);
  return std::ranges::any_of(view().replicas(), [&](const std::shared_ptr<Replica>& replica) {
    return replica->group != kMetaGroup && !replica->shard->is_closed() && replica->owns(slot);
  });
}

void GatewayRouter::probe(const Client& client, redis::Store& store) const {
  if (!client.route.is_forwarded() || !client.route.is_wrapped) return;
  store.probe_record(static_cast<const ForwardedClient&>(client).forwarded.id.receipt_key());
}

Status GatewayRouter::run(redis::Call& call, const std::function<bool()>& was_cut_short) {
  return WrappedRun(call, was_cut_short).run(view());
}

}  // namespace ashlar::cluster
