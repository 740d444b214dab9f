// ASH.VERIFY and ASH.COMPACT for all replicas on this node, and ASH.CLUSTER BACKUP.
#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "commands/data/query_steps.h"

namespace ashlar::cluster::wide_maintenance {
namespace {

using redis::Call;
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

// The numbers are those of the shards. The meta group adds only its problems.
Status verify(const ClusterView& view, Call& call) {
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
  steps::reply_verified(call.reply, sum);
  return {};
}

Status compact(const ClusterView& view, Call& call) {
  for (const auto& replica : view.replicas()) {
    if (!replica->is_damaged()) ASHLAR_TRY(with_database(call, *replica, steps::compact_database));
  }
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::wide_maintenance

namespace ashlar::cluster {

void add_wide_maintenance(redis::CommandTable* table) {
  namespace run = wide_maintenance;
  table->set_coordinator("ash.verify", with_view(run::verify));
  table->set_coordinator("ash.compact", with_view(run::compact));
}

void reply_shard_backup(redis::Reply& reply, GroupId group, const SlotRange& slots,
                        std::string_view node, std::string_view folder, int64_t number) {
  reply.map(5);
  reply.bulk("shard");
  reply.integer(group);
  reply.bulk("slots");
  reply.bulk(slots.to_string());
  reply.bulk("node");
  reply.bulk(node);
  reply.bulk("folder");
  reply.bulk(folder);
  reply.bulk("number");
  reply.integer(number);
}

Status back_up_each_shard(const ClusterView& view, redis::Call& call) {
  ASHLAR_TRY_ASSIGN(const auto answers,
                    FanOut(&view, &call).read({SlotRange::all()}, {"ASH.PART", "BACKUP"}));
  call.reply.array(answers.size());
  for (const FanOut::Answer& answer : answers) {
    const std::vector<redis::ReplyValue>& items = answer.reply.items;
    if (items.size() != 3) return unexpected_reply();
    reply_shard_backup(call.reply, answer.group, answer.slots, items[0].text, items[1].text,
                       items[2].number);
  }
  return {};
}

}  // namespace ashlar::cluster
