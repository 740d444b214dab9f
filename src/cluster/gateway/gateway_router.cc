#include "cluster/gateway/gateway_router.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "base/try.h"
#include "cluster/front/lock_checks.h"
#include "cluster/gateway/gateway_commands.h"
#include "cluster/gateway/unique_values.h"

namespace ashlar::cluster {
namespace {

using redis::Client;
using redis::Command;

constexpr redis::CommandFlags kNeedsShards = redis::kRead | redis::kWrite | redis::kWholeShard;

Status check_gateway_policy(const Command& command) {
  if (command.has(redis::kNotOnGateway))
    return redis::command_error("ERR This instance has cluster support disabled");
  if (command.has(redis::kPeersOnly))
    return redis::command_error("ERR only the cluster's nodes may send that");
  if (!command.has(redis::kStandaloneOnly)) return {};
  return redis::not_in_cluster("'" + std::string(command.name) + "'");
}

bool hand_to_gateway(Client& client) {
  client.destination = redis::Place::kGateway;
  return false;
}

Status check_forwarded_nested(Client& client, const Command& command, redis::Arguments arguments) {
  redis::Route::Running& running = client.route.running;
  redis::Route::Findings& found = client.route.findings();
  const std::vector<std::size_t> positions = command.key_positions(arguments);
  LockSet added;
  for (const std::size_t position : positions) {
    const int slot = slot_of(arguments[position]);
    const auto at = std::ranges::lower_bound(found.slots, slot);
    if (at != found.slots.end() && *at == slot) continue;
    found.slots.insert(at, slot);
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
  client.route.findings().spans_shards = client.route.running.is_interrupted = true;
  return Status::busy("the command must run across shards");
}

// A write that takes a unique value has to ask all shards.
Status send_to_all_shards(Client& client) {
  if (client.route.group || client.request().command->has(redis::kOwnCommit)) {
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
    if (client_.route.is_forwarded) {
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
    if (status.is(StatusCode::kDuplicate) && client_.route.running.checks_unique_values &&
        !client_.route.group && !call_.command.has(redis::kOwnCommit)) {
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
    if (client_.route.running.checks_unique_values) {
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
  if (client.route.is_gateway) return route_on_gateway(client, venue);
  if (client.route.is_forwarded) return route_forwarded(client, venue);
  if (client.route.found != nullptr && client.route.found->spans_shards)
    return hand_to_gateway(client);
  return SlotRouter::route(client, venue);
}

Result<bool> GatewayRouter::route_on_gateway(Client& client, redis::Venue& venue) {
  const Command& command = *client.request().command;
  client.route.running = {};
  ASHLAR_TRY(check_gateway_policy(command));
  const bool is_open = client.transaction != nullptr;
  bool leaves_loop = false;
  if (client.is_in_multi()) {
    leaves_loop = command.has(redis::kRunsQueue) && !client.queue_has_error &&
                  (!client.watches.empty() || (client.queued_flags & kNeedsShards) != 0);
  } else if (command.coordinator && !is_open &&
             (!command.has(redis::kRead | redis::kWrite) || command.has(redis::kBroadcasts))) {
    client.route.running.is_coordinator = true;
  } else {
    leaves_loop =
        command.has(kNeedsShards | redis::kWatches | redis::kOwnCommit | redis::kBegins) ||
        (is_open && command.has(redis::kWriterThread)) ||
        (command.gateway && format_version() >= kTransactionFormat &&
         !(is_open && command.has(redis::kPublishes)));
  }
  return leaves_loop ? hand_to_gateway(client) : run_on_node(client, venue);
}

bool GatewayRouter::route_forwarded(Client& client, redis::Venue& venue) {
  const ForwardedRequest& request = as_forwarded(client).forwarded;
  redis::Route::Findings& found = client.route.findings();
  // A request that runs again, because its batch has failed, has lost its findings.
  if (found.slots.empty()) {
    found.slots = request.slots;
    found.uses_whole_shard = request.scans_cluster;
  }
  client.route.running = {};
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
  if (!runs_here.ok()) return hand_to_gateway(client);
  if (request.id.lane != 0) client.route.running.is_wrapped = true;
  return *runs_here;
}

Status GatewayRouter::check_nested(redis::Session& session, const Command& command,
                                   redis::Arguments arguments) const {
  auto& client = static_cast<Client&>(session);
  const redis::Route& route = client.route;
  if (!route.is_gateway && !route.is_forwarded && !route.running.spans_shards)
    return SlotRouter::check_nested(session, command, arguments);
  ASHLAR_TRY(check_gateway_policy(command));
  if (route.is_forwarded) return check_forwarded_nested(client, command, arguments);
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
  if (!client.route.is_forwarded || !client.route.running.is_wrapped) return;
  store.probe_record(static_cast<const ForwardedClient&>(client).forwarded.id.receipt_key());
}

Status GatewayRouter::run(redis::Call& call, const std::function<bool()>& was_cut_short) {
  return WrappedRun(call, was_cut_short).run(view());
}

}  // namespace ashlar::cluster
