#include "cluster/gateway/transaction_queries.h"

#include "base/try.h"
#include "cluster/front/command_families.h"
#include "cluster/span/span_backend.h"
#include "commands/data/query_steps.h"

namespace ashlar::cluster {
namespace {

Status query_shards(const redis::Call& call, std::string_view prefix,
                    const std::function<Status()>& query) {
  SpanBackend& backend = *route_of(call).running.backend;
  ShardAccess& access = backend.access();
  ASHLAR_TRY_ASSIGN(const Cut* const pinned, access.cut_for_query(prefix));
  Cut cut = *pinned;
  for (auto& [shard, operations] : backend.operations_under(prefix)) {
    if (cut.snapshots.contains(shard)) cut.overlays[shard].operations = std::move(operations);
  }
  QueryReads reads;
  if (access.records_reads()) cut.reads = &reads;
  const AtCut at_cut(redis::client_of(call), &cut);
  const Status status = query();
  ASHLAR_TRY(access.note_query(prefix, &reads));
  const redis::ErrorKind kind = redis::kind_of(status);
  return redis::is_retryable(kind) || kind == redis::ErrorKind::kTransactionAborted
             ? access.note_loss()
             : status;
}

// A range in a writing ASH.BEGIN reads through the backend, which notes how far it has got. A count
// with a limit asks the shards for its keys [TXN-6].
bool suits_shards(const redis::Call& call) {
  if (is_word(call.args[0], "ash.count") && call.store.expiring_reads().is_enabled()) {
    const auto count = redis::query_commands::parse_query(call.args);
    if (count.ok() && count->has_limit()) return false;
  }
  if (redis::query_commands::is_query(call.args)) return call.database == 0;
  if (call.session.transaction != nullptr) return call.session.transaction->is_read_only;
  const auto range = redis::query_commands::parse_range(call.args);
  return range.ok() && range->counts_only;
}

Status run_transaction_query(const redis::Handler& own, redis::Call& call) {
  if (call.store.is_local() || !suits_shards(call)) return own(call);
  return query_shards(call, call.command.keys[0].find_prefix(call.args).value_or(""),
                      [&] { return call.command.in_cluster->coordinator(call); });
}

}  // namespace

void add_transaction_queries(redis::CommandTable* table) {
  for (const ClusterRole role :
       {ClusterRole::kRange, ClusterRole::kFind, ClusterRole::kCount, ClusterRole::kGroup,
        ClusterRole::kDistinct, ClusterRole::kExplain})
    table->handlers_of(role).wrapper = run_transaction_query;
}

Result<std::vector<std::string>> find_matches_on_shards(const redis::Call& call) {
  std::vector<std::string> names;
  const auto choose = [&]() -> Status {
    ASHLAR_TRY_ASSIGN(names, choose_matches(view_of(call), call));
    return {};
  };
  ASHLAR_TRY(query_shards(call, call.args[1], choose));
  return names;
}

}  // namespace ashlar::cluster
