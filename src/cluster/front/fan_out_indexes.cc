// ASH.INDEX for the whole cluster. A change is stored in the meta group, and the command then waits
// until the IndexKeeper has taken it to every shard.
#include <algorithm>
#include <chrono>
#include <utility>

#include "api/database_internals.h"
#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "cluster/front/index_records.h"
#include "commands/data/query_steps.h"
#include "index/index.h"
#include "server/run/client.h"

namespace ashlar::cluster::fan_out_indexes {
namespace {

using redis::Call;
using redis::command_error;
using Action = IndexRecord::Action;
namespace steps = redis::query_commands;

constexpr std::chrono::milliseconds kPoll{50};
// How long a command waits for shards or a meta group without a leader. A build may take any time.
constexpr std::chrono::seconds kPatience{20};

void add_shard(const IndexInfo& part, IndexInfo* whole) {
  whole->entries += part.entries;
  whole->documents_done += part.documents_done;
  whole->documents_total += part.documents_total;
  if (whole->state == IndexState::kFailed || part.state == IndexState::kReady) return;
  whole->state = part.state;
  whole->message = part.message;
}

// An index is ready once it is ready on every shard, and failed if it has failed on any.
Result<std::vector<IndexInfo>> list_indexes(const FanOut& fan_out) {
  ASHLAR_TRY_ASSIGN(const auto answers, fan_out.read({SlotRange::all()}, {"ASH.INDEX", "LIST"}));
  std::vector<IndexInfo> indexes;
  std::map<std::string, std::size_t> shards_with;
  for (const FanOut::Answer& answer : answers) {
    fan_out.release(answer);
    ASHLAR_TRY_ASSIGN(const std::vector<IndexInfo> parts, parse_index_list(answer.reply));
    for (const IndexInfo& part : parts) {
      const auto known = std::ranges::find(indexes, part.name, &IndexInfo::name);
      known == indexes.end() ? indexes.push_back(part) : add_shard(part, &*known);
      ++shards_with[part.name];
    }
  }
  for (IndexInfo& index : indexes) {
    if (index.state == IndexState::kReady && shards_with[index.name] < answers.size())
      index.state = IndexState::kBuilding;
  }
  return indexes;
}

// The shards do not keep a unique index that has failed; only its record does.
Status list(const ClusterView& view, Call& call) {
  const FanOut fan_out(&view, &call);
  ASHLAR_TRY_ASSIGN(std::vector<IndexInfo> indexes, list_indexes(fan_out));
  CallOptions options = fan_out.repeatable_options();
  options.patience = {};
  const auto records = IndexRecords(&view.client, options).all();
  for (const auto& [name, record] :
       records.ok() ? *records : std::map<std::string, IndexRecord>()) {
    if (record.action == Action::kDrop || !record.options.unique) continue;
    auto listed = std::ranges::find(indexes, name, &IndexInfo::name);
    if (listed == indexes.end() && !record.failure.empty()) listed = indexes.emplace(listed);
    if (listed == indexes.end()) continue;
    if (!record.is_done && listed->state == IndexState::kReady)
      listed->state = IndexState::kBuilding;
    if (record.failure.empty()) continue;
    listed->name = name;
    listed->options = record.options;
    listed->state = IndexState::kFailed;
    listed->message = redis::read_error(record.failure).message;
  }
  steps::reply_indexes(call, indexes);
  return {};
}

// Refuses what a shard would refuse.
Status check_definition(const IndexRecord& record, std::size_t other_indexes) {
  if (other_indexes >= kMaximumIndexes) {
    return Status::too_large("a database has at most " + std::to_string(kMaximumIndexes) +
                             " indexes");
  }
  IndexDefinition definition;
  definition.id = 1;
  definition.name = record.name;
  definition.options = record.options;
  if (!record.options.collation.empty())
    ASHLAR_TRY(Collation::open(record.options.collation).status());
  ASHLAR_TRY(Index::make(std::move(definition)).status());
  const Status reread = IndexRecord::decode(record.encode()).status();
  return reread.ok() ? Status()
                     : Status::invalid_argument("the index can't be stored: " +
                                                std::string(reread.message()));
}

Status check_filter_for_older_nodes(std::string_view where) {
  const Result<Filter> filter = Filter::parse(where);
  if (!filter.ok() || with_old_operators(filter->shared_root()) == filter->shared_root()) return {};
  return Status::unsupported(
      "a node runs release 0.6.0, where `is null` and `contains` mean something else; finish the "
      "upgrade first, or write `= null` or `=` in the index's filter");
}

// One CREATE, REBUILD or DROP.
class IndexChange {
 public:
  IndexChange(const ClusterView& view, const Call& call, Action action, IndexOptions options)
      : call_(call),
        fan_out_(&view, &call),
        records_(&view.client, fan_out_.repeatable_options()),
        record_(IndexRecord::make(action, call.args[2], std::move(options))) {}

  Status run() {
    const bool awaits_build = record_.action != Action::kDrop && record_.options.wait;
    for (bool is_stored = false; !is_stored;) {
      ASHLAR_TRY(call_.allowance().spend(0));
      ASHLAR_TRY_ASSIGN(is_stored, store());
    }
    // The record of a unique index is done only when the index is built and checked.
    if (record_.options.unique && record_.action != Action::kDrop)
      return awaits_build ? await(&IndexChange::is_done, true)
                          : await(&IndexChange::is_listed, false);
    ASHLAR_TRY(await(&IndexChange::is_done, false));
    return awaits_build ? await(&IndexChange::is_built, true) : Status();
  }

 private:
  // False if another change came between.
  Result<bool> store() {
    // The shards come first, so that an index that they have without a record is an adopted one.
    ASHLAR_TRY_ASSIGN(const std::vector<IndexInfo> indexes, list_indexes(fan_out_));
    ASHLAR_TRY_ASSIGN(const std::optional<IndexRecord> old, records_.find(record_.name));
    const auto listed = std::ranges::find(indexes, record_.name, &IndexInfo::name);
    const bool exists = old ? old->action != Action::kDrop : listed != indexes.end();
    const bool repeats_drop = old && !old->is_done && record_.action == Action::kDrop;
    if (record_.action == Action::kCreate) {
      if (exists)
        return Status::invalid_argument("there is an index '" + record_.name + "' already");
      ASHLAR_TRY(check_definition(record_, indexes.size()));
    } else if (!exists && !repeats_drop) {
      return Status::not_found("no index '" + record_.name + "'");
    } else if (record_.action == Action::kRebuild) {
      record_.options = old ? old->options : listed->options;
    }
    Result<bool> stored = records_.replace(old ? old->stamp : 0, record_);
    // The call repeats itself, so an earlier attempt may have been stored.
    if (!stored.ok() && !redis::is_uncertain(stored.status()))
      return redis::uncertain_error(redis::error_text(stored.status()));
    return stored;
  }

  // Also if a later change has taken its place.
  Result<bool> is_done() {
    ASHLAR_TRY_ASSIGN(const std::optional<IndexRecord> stored, records_.find(record_.name));
    if (!stored || stored->stamp != record_.stamp) return true;
    if (stored->is_done && !stored->failure.empty())
      return redis::error_status(redis::read_error(stored->failure));
    return stored->is_done;
  }

  Result<bool> is_listed() {
    ASHLAR_TRY_ASSIGN(const std::vector<IndexInfo> indexes, list_indexes(fan_out_));
    if (std::ranges::count(indexes, record_.name, &IndexInfo::name) > 0) return true;
    return is_done().value_or(true);
  }

  // The error always begins with ERR. Only the leader that ran the build knows a finer kind.
  Status failure_of(const IndexInfo& index) const {
    const redis::ErrorKind kind = redis::kind_of(
        fan_out_.read({SlotRange::all()}, {"ASH.PART", "FAILURE", index.name}).status());
    return command_error(redis::is_generic(kind) ? kind : redis::ErrorKind::kInvalidArgument,
                         index.message);
  }

  Result<bool> is_built() {
    ASHLAR_TRY_ASSIGN(const std::vector<IndexInfo> indexes, list_indexes(fan_out_));
    const auto index = std::ranges::find(indexes, record_.name, &IndexInfo::name);
    if (index == indexes.end())
      return command_error("ERR the index was dropped while it was built");
    if (index->state == IndexState::kFailed) return failure_of(*index);
    return index->state == IndexState::kReady;
  }

  // `is_endless`: it waits as long as the check gets answers.
  Status await(Result<bool> (IndexChange::*check)(), bool is_endless) {
    for (auto deadline = std::chrono::steady_clock::now() + kPatience;
         std::chrono::steady_clock::now() < deadline;) {
      const Result<bool> is_over = (this->*check)();
      if (!call_.allowance().spend(0).ok()) break;
      const redis::ErrorKind kind = redis::kind_of(is_over.status());
      if (is_over.ok() ? *is_over : redis::is_generic(kind) || kind == redis::ErrorKind::kDuplicate)
        return is_over.status();
      if (is_over.ok() && is_endless) deadline = std::chrono::steady_clock::now() + kPatience;
      pause_request(kPoll);
    }
    return command_error(
        "UNCERTAIN the change is stored, but has not reached every shard; it goes on in the "
        "background, see ASH.INDEX LIST");
  }

  const Call& call_;
  const FanOut fan_out_;
  const IndexRecords records_;
  IndexRecord record_;
};

Status build_on_shard(const redis::Handler& handler, Call& call) {
  DatabaseInternals::indexes(redis::client_of(call).shard->database())
      .set_shards(view_of(call).context.directory.topology()->has_older_node());
  return handler(call);
}

Status create_on_shard(const redis::Handler& handler, Call& call) {
  call.session.has_index_checked = true;
  const ClientRoute& route = route_of(call);
  if (route.running.is_meta) return handler(call);
  ASHLAR_TRY_ASSIGN(
      const auto barrier,
      close_shard_to_branches(view_of(call), {route.running.first_slot, route.running.last_slot}));
  return build_on_shard(handler, call);
}

template <Action kAction>
Status change(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(steps::Clauses clauses, steps::index_clauses(call));
  if (!clauses.index.collation.empty()) ASHLAR_TRY(check_collated_index(upgrade_members(view)));
  if (view.context.directory.topology()->has_older_node())
    ASHLAR_TRY(check_filter_for_older_nodes(clauses.index.where));
  if (kAction == Action::kCreate)
    ASHLAR_TRY(check_index_call(clauses.index, FanOut(&view, &call).probe()));
  ASHLAR_TRY(IndexChange(view, call, kAction, std::move(clauses.index)).run());
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::fan_out_indexes

namespace ashlar::cluster {

void add_fan_out_indexes(redis::CommandTable* table) {
  namespace run = fan_out_indexes;
  using redis::kNoKeys;
  table->handlers_of(ClusterRole::kCreateIndex).wrapper = run::create_on_shard;
  table->handlers_of(ClusterRole::kCreateIndex).coordinator =
      with_view(run::change<run::Action::kCreate>);
  table->handlers_of(ClusterRole::kRebuildIndex).wrapper = run::build_on_shard;
  table->handlers_of(ClusterRole::kRebuildIndex).coordinator =
      with_view(run::change<run::Action::kRebuild>);
  table->handlers_of(ClusterRole::kDropIndex).coordinator =
      with_view(run::change<run::Action::kDrop>);
  table->handlers_of(ClusterRole::kListIndexes).coordinator = with_view(run::list);
  table->add(
      "cluster",
      {{"ash.meta|index", 4, redis::kPeersOnly | redis::kAdmin | redis::kWrite | redis::kNoScript,
        "@ashlar", kNoKeys, replace_index_record, "Internal: stores a change of an index."}});
}

}  // namespace ashlar::cluster
