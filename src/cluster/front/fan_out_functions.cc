// FUNCTION in a cluster. Every shard stores all libraries, so FCALL reads only its own shard, and
// splits, snapshots and backups carry them along. The shard of slot 0 orders the changes: a change
// is made there, and then its record is copied to the shards that have an older one.
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "txn/transaction_state.h"
#include "types/function_libraries.h"

namespace ashlar::cluster::fan_out_functions {
namespace {

using redis::Call;

Result<redis::ReplyValue> ask_first_shard(const FanOut& fan_out, const Words& command) {
  ASHLAR_TRY_ASSIGN(std::vector<FanOut::Answer> answers, fan_out.read({SlotRange{0, 0}}, command));
  return std::move(answers.front().reply);
}

Status forward(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const redis::ReplyValue reply,
                    ask_first_shard(FanOut(&view, &call), with_arguments({}, call.args)));
  reply.write_to(call.reply);
  return {};
}

Status send_to_all_shards(const FanOut& fan_out, std::string record) {
  return fan_out.read({SlotRange::all()}, {"ASH.PART", "SETFUNCTIONS", std::move(record)}).status();
}

Status copy_to_all_shards(const FanOut& fan_out) {
  ASHLAR_TRY_ASSIGN(redis::ReplyValue record, ask_first_shard(fan_out, {"ASH.PART", "FUNCTIONS"}));
  return send_to_all_shards(fan_out, std::move(record.text));
}

Status change(const ClusterView& view, Call& call) {
  const FanOut fan_out(&view, &call);
  // An empty record changes nothing. A shard that is down already then leaves the others unchanged.
  ASHLAR_TRY(send_to_all_shards(fan_out, ""));
  ASHLAR_TRY(forward(view, call));
  const Status copied = copy_to_all_shards(fan_out);
  if (copied.ok()) return {};
  return redis::uncertain_error("only some shards have the change, so send it again: " +
                                redis::error_text(copied));
}

Status change_one_shard(const redis::Handler& handler, Call& call) {
  const redis::Client& client = redis::client_of(call);
  const bool is_nested = client.request().command != &call.command;
  if (client.route.is_peer() && route_of(client).group && !is_nested) return handler(call);
  return redis::command_error(
      "ERR functions are the whole cluster's; change them outside MULTI and ASH.SHARD");
}

// Runs the handler on any shard that this node has.
Status read_own_shard(const redis::Handler& handler, Call& call) {
  for (const auto& shard : view_of(call).context.server.controls.shards()) {
    const redis::Shard::Lease lease = shard->try_lease();
    if (!lease) continue;
    TransactionState snapshot(shard->engine(), {.read_only = true});
    redis::Store store(snapshot, shard->ids);
    Call inner{call.command,  call.args,    call.reply,  store,
               call.database, call.session, call.effects};
    return handler(inner);
  }
  return handler(call);
}

Status get_record(Call& call) {
  std::string record;
  ASHLAR_TRY_ASSIGN(const bool exists, call.store.read(redis::kFunctionCatalogueKey, &record));
  call.reply.bulk(exists ? std::string_view(record) : "");
  return {};
}

Status set_record(Call& call) {
  call.reply.ok();
  return redis::store_newer_catalogue(call.store, call.args[2]);
}

}  // namespace
}  // namespace ashlar::cluster::fan_out_functions

namespace ashlar::cluster {

void add_fan_out_functions(redis::CommandTable* table) {
  namespace run = fan_out_functions;
  table->handlers_of(ClusterRole::kChangeFunctions) = {
      with_view(run::change), {}, run::change_one_shard};
  table->handlers_of(ClusterRole::kListFunctions).coordinator = with_view(run::forward);
  table->handlers_of(ClusterRole::kFunctionStatistics).wrapper = run::read_own_shard;
  constexpr redis::CommandFlags kPart =
      redis::kPeersOnly | redis::kAdmin | redis::kNoMulti | redis::kFiltersSlots;
  table->add("cluster",
             {{"ash.part|functions", 2, kPart | redis::kRead, "@ashlar", redis::kNoKeys,
               run::get_record, "Internal: returns the record of the functions."},
              {"ash.part|setfunctions", 3, kPart | redis::kWrite | redis::kWriterThread, "@ashlar",
               redis::kNoKeys, run::set_record, "Internal: stores that record if it is newer."}});
}

}  // namespace ashlar::cluster
