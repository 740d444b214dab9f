#include "server/replica/replication_commands.h"

#include <functional>
#include <utility>

#include "base/release.h"
#include "feed/token.h"
#include "net/socket.h"
#include "txn/transaction_state.h"
#include "types/format_record.h"

namespace ashlar::redis::replication_commands {
namespace {

constexpr std::size_t kLongestReplicaId = 64;

// A change of the role waits for the writer's batch.
Status check_outside_batch(const Call& call) {
  if (call.concurrency != Concurrency::kWriter) return {};
  return Status::unsupported("the role cannot change in a transaction that writes or watches");
}

Status replicaof(Replication* replication, Call& call) {
  ASHLAR_TRY(check_outside_batch(call));
  if (is_word(call.args[1], "no") && is_word(call.args[2], "one")) {
    ASHLAR_TRY(replication->promote());
    call.reply.ok();
    return {};
  }
  ASHLAR_TRY_ASSIGN(const net::Address primary, net::Address::make(call.args[1], call.args[2]));
  ASHLAR_TRY_ASSIGN(const bool has_changed, replication->follow(primary));
  call.reply.status(has_changed ? "OK" : "OK Already connected to specified master");
  return {};
}

Result<FailoverRequest> parse_failover(Arguments options) {
  FailoverRequest request;
  for (std::size_t i = 0; i < options.size(); ++i) {
    if (is_word(options[i], "to") && i + 2 < options.size() && !request.target) {
      ASHLAR_TRY_ASSIGN(request.target, net::Address::make(options[i + 1], options[i + 2]));
      if (request.target->host == "localhost") request.target->host = "127.0.0.1";
      i += 2;
    } else if (is_word(options[i], "timeout") && i + 1 < options.size() && !request.timeout) {
      ASHLAR_TRY_ASSIGN(const int64_t ms,
                        integer_argument(options[++i], 1, INT64_MAX,
                                         "ERR FAILOVER timeout must be greater than 0"));
      request.timeout.emplace(ms);
    } else if (is_word(options[i], "force") && !request.is_forced) {
      request.is_forced = true;
    } else {
      return syntax_error();
    }
  }
  if (request.is_forced && (!request.timeout || !request.target)) {
    return command_error(
        "ERR FAILOVER with force option requires both a timeout and target HOST and IP.");
  }
  return request;
}

Status failover(Replication* replication, Call& call) {
  ASHLAR_TRY(check_outside_batch(call));
  if (call.args.size() == 2 && is_word(call.args[1], "abort")) {
    ASHLAR_TRY(replication->abort_failover());
  } else {
    ASHLAR_TRY_ASSIGN(const FailoverRequest request, parse_failover(call.args.subspan(1)));
    ASHLAR_TRY(replication->start_failover(request));
  }
  call.reply.ok();
  return {};
}

// Returns how many replicas have the client's writes; nullopt if the client is suspended instead.
Result<std::optional<int64_t>> count_replicas(Replication* replication, Call& call,
                                              bool is_durable) {
  const std::size_t last = call.args.size() - 1;
  ASHLAR_TRY_ASSIGN(const int64_t wanted, integer_argument(call.args[last - 1]));
  ASHLAR_TRY_ASSIGN(const uint64_t timeout_ms, timeout_in_milliseconds(call.args[last]));
  Client& client = client_of(call);
  if (client.shard->is_following) {
    return command_error(std::string(is_durable ? "ERR WAITAOF" : "ERR WAIT") +
                         " cannot be used with replica instances.");
  }
  const auto count = [replication, is_durable, sequence = client.written_sequence] {
    return static_cast<int64_t>(replication->replicas().count(sequence, is_durable));
  };
  const int64_t reached = call.follows_script_writes() ? 0 : count();
  if (reached >= wanted || !may_suspend(call) || client.suspension.has_timed_out()) {
    return std::optional(reached);
  }
  if (is_durable) replication->replicas().want_durable(client.written_sequence);
  client.suspension.begin(timeout_ms);
  client.suspension.is_over = [count, wanted, shard = client.shard] {
    return count() >= wanted || shard->is_following;
  };
  return std::optional<int64_t>();
}

Status wait(Replication* replication, Call& call) {
  ASHLAR_TRY_ASSIGN(const std::optional<int64_t> count, count_replicas(replication, call, false));
  if (count) call.reply.integer(*count);
  return {};
}

// The server always has a WAL, and syncs it at once.
Status waitaof(Replication* replication, Call& call) {
  ASHLAR_TRY(integer_argument(call.args[1], 0, 1).status());
  ASHLAR_TRY_ASSIGN(const std::optional<int64_t> count, count_replicas(replication, call, true));
  ASHLAR_TRY(call.store.transaction().engine().sync());
  if (!count) return {};
  call.reply.array(2);
  call.reply.integer(call.follows_script_writes() ? 0 : 1);
  call.reply.integer(*count);
  return {};
}

Status role(Replication* replication, Call& call) {
  Reply& reply = call.reply;
  const auto last = static_cast<int64_t>(call.store.transaction().engine().last_visible());
  if (const std::optional<LinkStatus> link = replication->link_status()) {
    constexpr std::string_view kPhases[] = {"connect", "sync", "sync", "connected"};
    reply.array(5);
    reply.bulk("slave");
    reply.bulk(link->primary.host);
    reply.integer(link->primary.port);
    reply.bulk(kPhases[static_cast<std::size_t>(link->phase)]);
    reply.integer(last);
    return {};
  }
  std::vector<ReplicaStatus> replicas = replication->replicas().list();
  std::erase_if(replicas, [](const ReplicaStatus& replica) { return !replica.is_streaming; });
  reply.array(3);
  reply.bulk("master");
  reply.integer(last);
  reply.array(replicas.size());
  for (const ReplicaStatus& replica : replicas) {
    reply.array(3);
    reply.bulk(replica.address.host);
    reply.bulk(std::to_string(replica.address.port));
    reply.bulk(std::to_string(replica.ack.applied));
  }
  return {};
}

// See Replication::id(). Releases from 0.3.0 to 0.6.0 name no release and cannot be told apart.
Result<replication::Versions> replica_versions(const Call& call) {
  const std::string_view id = call.args[2];
  const std::size_t plus = id.find('+');
  if (plus == std::string_view::npos) return check_peer_release("the replica", {});
  if (const std::size_t at = id.find('@'); at < plus)
    ASHLAR_TRY(check_peer_release("the replica", id.substr(at + 1, plus - at - 1)));
  ASHLAR_TRY_ASSIGN(const int64_t newest_format,
                    integer_argument(id.substr(plus + 1), 0, UINT8_MAX));
  return replication::Versions::parse(call.args[1], static_cast<uint64_t>(newest_format));
}

Result<SyncRequest> parse_sync(const Replication& replication, const Call& call) {
  if (call.args.size() < 6 || call.args.size() > 7 || call.args[2].size() > kLongestReplicaId)
    return syntax_error();
  ASHLAR_TRY_ASSIGN(replication::Versions versions, replica_versions(call));
  ASHLAR_TRY(check_replica_versions(client_of(call).shard->database(), versions));
  if (call.args[2] == replication.id()) return command_error("ERR a server cannot follow itself");
  const ClientRecord& record = *client_of(call).record;
  SyncRequest request;
  request.versions = std::move(versions);
  request.id = call.args[2];
  request.address = net::Address::parse(record.address).value_or(net::Address{"localhost"});
  if (call.args.size() == 7) {
    ASHLAR_TRY(net::Address::check_host(call.args[6]));
    request.address.host = call.args[6];
  }
  ASHLAR_TRY_ASSIGN(const int64_t port, integer_argument(call.args[3], 0, UINT16_MAX));
  request.address.port = static_cast<uint16_t>(port);
  ASHLAR_TRY_ASSIGN(request.position, parse_token(call.args[4]));
  request.wants_copy = is_word(call.args[5], "copy");
  request.user = client_of(call).user;
  request.users_version = client_of(call).users_version;
  return request;
}

// The socket leaves the event loop, and the session answers.
Status sync(Replication* replication, Call& call) {
  ASHLAR_TRY_ASSIGN(const SyncRequest request, parse_sync(*replication, call));
  Client& client = client_of(call);
  Result<std::unique_ptr<net::Stream>> stream = client.socket->share();
  if (!stream.ok()) return command_error("ERR " + std::string(stream.status().message()));
  ASHLAR_TRY(replication->replicas().add(std::move(*stream), request));
  client.is_closing = client.is_handed_over = true;
  return {};
}

Status takeover(Replication* replication, Call& call) {
  ASHLAR_TRY_ASSIGN(const Position position, parse_token(call.args[1]));
  ASHLAR_TRY(replication->take_over(position, is_word(call.args[2], "force")));
  call.reply.ok();
  return {};
}

Status upgrade_status(Replication* replication, Call& call) {
  ASHLAR_TRY_ASSIGN(const uint64_t version, read_format_version(call.store.transaction()));
  reply_upgrade_status(call.reply, version, replication->replicas().upgrade_members());
  return {};
}

// An older replica that connects after the check is never sent the commit.
Status upgrade_raise(Replication* replication, Call& call) {
  ASHLAR_TRY_ASSIGN(const uint64_t current, read_format_version(call.store.transaction()));
  ASHLAR_TRY_ASSIGN(const uint64_t version, raise_argument(call, current));
  ASHLAR_TRY(check_raise(replication->replicas().upgrade_members(), version));
  ASHLAR_TRY(replication->raise_format(version));
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::redis::replication_commands

namespace ashlar::redis {

void add_replication_commands(ServerState* state, const std::unique_ptr<Replication>* replication) {
  namespace run = replication_commands;
  const auto bound = [replication](Status (*handler)(Replication*, Call&)) -> Handler {
    return [replication, handler](Call& call) { return handler(replication->get(), call); };
  };
  constexpr CommandFlags kChange = kAdmin | kSlow | kNoScript | kNoTransaction | kStandaloneOnly;
  // Sentinel sends REPLICAOF and FAILOVER inside MULTI.
  constexpr CommandFlags kFollow = kChange | kChangesRole;
  state->commands->add(
      "server",
      {{"replicaof", 3, kFollow, "", all_keys(use::kReadUpdate), bound(run::replicaof),
        "Makes this server a replica, or with NO ONE a primary."},
       {"slaveof", 3, kFollow, "", all_keys(use::kReadUpdate), bound(run::replicaof),
        "The old name of REPLICAOF."},
       {"failover", -1, kFollow, "", all_keys(use::kReadUpdate), bound(run::failover),
        "Swaps roles with a replica, without losing a write."},
       {"role", 1, kNoScript, "@admin @fast @dangerous", kNoKeys, bound(run::role),
        "Tells the role and the replicas.", cluster_role(ClusterRole::kReplicationRole)},
       {"wait", 3, kAfterBatch, "@connection", kNoKeys, bound(run::wait),
        "Waits until replicas have applied this client's writes.",
        cluster_role(ClusterRole::kWaitForReplicas, RequestPolicy::kAllShards,
                     ResponsePolicy::kMinimum)},
       {"waitaof", 4, kSlow, "@connection", kNoKeys, bound(run::waitaof),
        "Waits until this client's writes are on disk here and on replicas.",
        cluster_role(ClusterRole::kWaitForDisks, RequestPolicy::kAllShards,
                     ResponsePolicy::kMinimum)},
       {"ash.sync", -2,
        kAdmin | kLoopThread | kNoMulti | kNoScript | kNoTransaction | kNeedsConnection |
            kStandaloneOnly | kIgnoresPause,
        "@ashlar", all_keys(use::kRead) + kAllChannels, bound(run::sync),
        "Internal: a replica asks for the stream of commits."},
       {"ash.takeover", 3, kChange | kNoMulti | kIgnoresPause, "@ashlar", all_keys(use::kRead),
        bound(run::takeover), "Internal: a primary hands its role over."}});
  constexpr CommandFlags kUpgrade = kAdmin | kNoMulti | kNoTransaction;
  state->commands->add(
      "server", {{"ash.upgrade|status", 2, kUpgrade, "@ashlar", kNoKeys, bound(run::upgrade_status),
                  "Shows the format version, and the versions of each replica or node.",
                  cluster_role(ClusterRole::kUpgradeStatus)},
                 {"ash.upgrade|raise", -2, kUpgrade | kSlow | kCommitsAside, "@ashlar",
                  all_keys(use::kReadUpdate), bound(run::upgrade_raise),
                  "Raises the format version; older releases are then refused.",
                  cluster_role(ClusterRole::kUpgradeRaise)}});
  state->replica_command = state->commands->find("ash.sync");
}

}  // namespace ashlar::redis
