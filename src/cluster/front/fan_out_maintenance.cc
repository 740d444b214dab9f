// ASH.VERIFY and ASH.COMPACT for this node's replicas, or on a gateway for all.
#include "api/database_internals.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "cluster/front/index_records.h"
#include "cluster/span/unique_values.h"
#include "commands/data/query_steps.h"
#include "index/index_catalogue.h"

namespace ashlar::cluster::fan_out_maintenance {
namespace {

using redis::Call;
using redis::ReplyValue;
namespace steps = redis::query_commands;

// Runs `work` with a lease. It gives way to a snapshot or a removal that closes the database.
Status with_database(const Call& call, const Replica& replica,
                     const std::function<Status(Database&, const steps::KeepGoing&)>& work) {
  const Status closed =
      redis::try_again(folder_name_of(replica.group) + " is being replaced or removed");
  const redis::Shard::Lease lease = replica.shard->try_lease();
  if (!lease) return Status(closed);
  Status refusal;
  const Status status = work(replica.shard->database(), [&] {
    if (refusal.ok()) refusal = replica.shard->is_closed() ? closed : call.allowance().spend(0);
    return refusal;
  });
  return refusal.ok() ? status : refusal;
}

// One node at a time, so that the others keep their speed.
Status for_each_node(
    const Call& call,
    const std::function<Status(const NodeView&, const Result<ReplyValue>&)>& take) {
  const ClusterView& view = view_of(call);
  const auto topology = view.context.directory.topology();
  if (topology->node(view.self()) == nullptr) return Patience::failure(Outcome::kLost);
  for (const auto& [id, node] : topology->nodes) {
    if (!node.is_active()) continue;
    ASHLAR_TRY(call.allowance().spend(0));
    ASHLAR_TRY(take(node, view.client.call_node(id, with_arguments({}, call.args),
                                                FanOut(&view, &call).repeatable_options())));
  }
  return {};
}

// A node that cannot be reached is left out.
Status run_on_all_nodes(Call& call) {
  call.reply.ok();
  return for_each_node(call, [](const NodeView& node, const Result<ReplyValue>& reply) {
    return node.is_up() ? reply.status() : Status();
  });
}

Result<VerifyReport> verify_nodes(const Call& call) {
  VerifyReport sum;
  ASHLAR_TRY(for_each_node(call, [&](const NodeView& node, const Result<ReplyValue>& reply) {
    const std::string where = node.client_address() + ": ";
    if (!reply.ok()) {
      sum.problems.push_back(where + "not verified: " + std::string(reply.status().message()));
      return Status();
    }
    for (const auto& [name, total] :
         {std::pair{"files", &sum.files}, {"bytes", &sum.bytes}, {"entries", &sum.entries}}) {
      if (const ReplyValue* const part = reply->find(name))
        *total += static_cast<uint64_t>(part->number);
    }
    const ReplyValue* const problems = reply->find("problems");
    if (problems == nullptr) return unexpected_reply();
    for (const ReplyValue& problem : problems->items) sum.problems.push_back(where + problem.text);
    return Status();
  }));
  return sum;
}

// The numbers are those of the shards. The meta group adds only its problems.
Result<VerifyReport> verify_replicas(const ClusterView& view, const Call& call) {
  VerifyReport sum;
  for (const auto& replica : view.replicas()) {
    const std::string where = folder_name_of(replica->group) + ": ";
    if (replica->is_damaged()) {
      sum.problems.push_back(where + replica->problem().to_string());
      continue;
    }
    ASHLAR_TRY(
        with_database(call, *replica, [&](Database& database, const auto& keep_going) -> Status {
          ASHLAR_TRY_ASSIGN(const VerifyReport report,
                            steps::verify_database(database, keep_going));
          for (const std::string& problem : report.problems)
            sum.problems.push_back(where + problem);
          if (replica->group == kMetaGroup) return {};
          sum.files += report.files;
          sum.bytes += report.bytes;
          sum.entries += report.entries;
          return {};
        }));
  }
  return sum;
}

// Each shard's own check covers only its documents.
Status verify_unique_indexes(const ClusterView& view, const Call& call, VerifyReport* report) {
  constexpr std::size_t kReportedDuplicates = 100;  // of each index
  const auto topology = view.context.directory.topology();
  if (topology->shards.size() < 2) return {};
  const auto has_unique = [](const std::shared_ptr<Replica>& replica) {
    const redis::Shard::Lease lease = replica->shard->try_lease();
    return lease &&
           has_unique_index(*DatabaseInternals::indexes(replica->shard->database()).shared_set());
  };
  if (!topology->has_all_leaders())
    return std::ranges::any_of(view.replicas(), has_unique) ? Patience::failure(Outcome::kLost)
                                                            : Status();
  ASHLAR_TRY_ASSIGN(const auto lists, FanOut(&view, &call).read({{0, 0}}, {"ASH.INDEX", "LIST"}));
  ASHLAR_TRY_ASSIGN(const std::vector<IndexInfo> indexes, parse_index_list(lists.front().reply));
  Coordinator& coordinator = view.context.coordinator;
  for (const IndexInfo& index : indexes) {
    if (!index.options.unique || index.state != IndexState::kReady) continue;
    ASHLAR_TRY_ASSIGN(const auto cut, view.cuts.take_drained(Patience(&coordinator, [&] {
      return !call.allowance().spend(0).ok();
    })));
    ASHLAR_TRY_ASSIGN(const auto found,
                      find_duplicates(coordinator, cut, index.name, kReportedDuplicates));
    for (const Status& duplicate : found) report->problems.emplace_back(duplicate.message());
  }
  // After a recovery the shards drop such an index, and only its record tells why.
  ASHLAR_TRY_ASSIGN(const auto records,
                    IndexRecords(&view.client, FanOut(&view, &call).repeatable_options()).all());
  for (const auto& [name, record] : records) {
    if (record.is_adopted() && !record.failure.empty())
      report->problems.push_back(redis::read_error(record.failure).message +
                                 "; the index has failed");
  }
  return {};
}

Status verify(const ClusterView& view, Call& call) {
  const redis::Route& route = redis::client_of(call).route;
  ASHLAR_TRY_ASSIGN(VerifyReport sum,
                    route.is_gateway() ? verify_nodes(call) : verify_replicas(view, call));
  // On the client port the command is about this node, whatever state the others are in.
  const Status checked = route.is_peer() ? Status() : verify_unique_indexes(view, call, &sum);
  if (!checked.ok() && route.is_gateway())
    sum.problems.push_back("unique indexes are not verified across shards: " +
                           redis::error_text(checked));
  steps::reply_verified(call.reply, sum);
  return {};
}

Status compact(const ClusterView& view, Call& call) {
  if (redis::client_of(call).route.is_gateway()) return run_on_all_nodes(call);
  for (const auto& replica : view.replicas()) {
    if (!replica->is_damaged()) ASHLAR_TRY(with_database(call, *replica, steps::compact_database));
  }
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::fan_out_maintenance

namespace ashlar::cluster {

void add_fan_out_maintenance(redis::CommandTable* table) {
  namespace run = fan_out_maintenance;
  table->handlers_of(ClusterRole::kVerify).coordinator = with_view(run::verify);
  table->handlers_of(ClusterRole::kCompact).coordinator = with_view(run::compact);
  table->handlers_of(ClusterRole::kFlushMemtables).gateway = run::run_on_all_nodes;
}

}  // namespace ashlar::cluster
