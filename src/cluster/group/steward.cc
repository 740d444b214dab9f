#include "cluster/group/steward.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "api/database_internals.h"
#include "base/mutants.h"
#include "txn/transaction_state.h"
#include "types/format_record.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kTicksPerRound = 5;
constexpr uint64_t kTicksPerSpaceRelease = 10;

// Any replica's members are committed. If they are newer than this replica and lack it, it was
// removed. But only a remaining voter's word counts: until one knows, they may need its vote.
bool was_removed(const Replica& replica, const Topology& topology) {
  return std::ranges::any_of(topology.nodes, [&](const auto& node) {
    const ReplicaReport* const report = node.second.report.find(replica.group);
    return report != nullptr &&
           (report->shape.members.has_voter(report->replica) ||
            ASHLAR_MUTANT("removed-on-its-own-word")) &&
           report->shape.members_index >= raft::birth_of(replica.id) &&
           !report->shape.members.has(replica.id);
  });
}

// A removed replica stays for the snapshots that it took as the leader, unless it is in the way.
bool may_finish_queries(const Replica& replica, const std::map<GroupId, ReplicaId>& wanted,
                        const Topology& topology) {
  const auto needs_its_place = [&](const auto& each) {
    const ShardView* const shard = topology.of_group(each.first);
    return shard != nullptr && shard->shape.slots.overlaps(replica.slots());
  };
  return !replica.participant.snapshots.empty() && !replica.is_damaged() &&
         std::ranges::none_of(wanted, needs_its_place);
}

Status advance_log_time(Replica& replica) {
  const Engine& engine = replica.shard->engine();
  if (replica.group == kMetaGroup || !replica.clock.is_entry_due(engine)) return {};
  const std::shared_ptr<void> turn = replica.take_turn();
  if (turn == nullptr || !replica.clock.is_entry_due(engine)) return {};
  return replica.propose(Proposed::kCommit, replica.clock.make_entry(engine),
                         [turn](const Status& /*outcome*/) {});
}

// Without its meta replica a node knows no other after a restart, and would not learn of its
// removal.
Status keep_members(const GroupContext& context, const Topology& topology) {
  Identity identity = context.identity;
  identity.last_members.clear();
  for (const auto& [id, node] : topology.nodes) {
    if (id != identity.node && node.is_listed && node.entry.state != NodeState::kRemoved)
      identity.last_members.push_back(node.entry.address);
  }
  return identity.store(context.env, context.server.settings.dir);
}

}  // namespace

void Steward::start(Host* host) {
  host_ = host;
  wake();
}

void Steward::wake() {
  if (host_ != nullptr && !is_woken_.exchange(true))
    host().driver().post([this] { begin_round(); });
}

void Steward::want_replica(const Envelope& envelope) {
  wanted_[envelope.group] = std::max(wanted_[envelope.group], envelope.to);
  wake();
}

void Steward::tick() {
  if (host_ == nullptr) return;
  run_job(&is_measuring_space_, [this] { context_.space.check(); });
  if (++ticks_ % kTicksPerSpaceRelease == 0 && context_.space.is_full())
    run_job(&is_releasing_space_, [this] { release_space(); });
  if (ticks_ % kTicksPerRound != 0) return;
  wake();
  for (const auto& replica : host().all()) {
    if (!is_verifying_ && !replica->is_damaged() && replica->is_suspect.exchange(false))
      run_job(&is_verifying_, [this, replica] { verify(*replica); });
  }
}

void Steward::run_job(bool* is_running, std::function<void()> work) {
  if (is_stopping_ || std::exchange(*is_running, true)) return;
  const auto guarded = [this, work = std::move(work)] {
    try {
      work();
    } catch (const std::exception& error) {
      context_.log(LogLevel::kWarning, "chores failed", kMetaGroup, {"error", error.what()});
    }
  };
  const auto done = [this, is_running] {
    *is_running = false;
    begin_round();
  };
  host().driver().run({Job::Kind::kChore, false, guarded, done});
}

void Steward::begin_round() {
  if (is_in_round_ || !is_woken_.exchange(false)) return;
  run_job(&is_in_round_, [this, wanted = std::exchange(wanted_, {})] { do_round(wanted); });
}

void Steward::note(const Status& status, std::string_view event, GroupId group) {
  if (status.ok() || redis::is_try_again(status) || status.message() == last_error_) return;
  last_error_ = status.message();
  context_.log(LogLevel::kWarning, event, group, {"error", redis::error_text(status)});
}

void Steward::do_round(const std::map<GroupId, ReplicaId>& wanted) {
  const auto topology = context_.directory.topology();
  const std::vector<std::shared_ptr<Replica>> replicas = host().all();
  std::vector<SlotRange> held(replicas.size());
  std::ranges::transform(replicas, held.begin(), &Replica::slots);
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    if (was_removed(*replicas[i], *topology)) {
      if (!context_.space.is_full() && may_finish_queries(*replicas[i], wanted, *topology))
        continue;
      const Status kept =
          replicas[i]->group == kMetaGroup ? keep_members(context_, *topology) : Status();
      note(kept, "members not stored", kMetaGroup);
      host().remove(replicas[i]);
    } else if (const redis::Shard::Lease lease = replicas[i]->shard->try_lease()) {
      attend(*replicas[i], context_.memory.extra_for(held[i], held));
    }
  }
  for (const auto& [group, id] : wanted) create(group, id, *topology);
}

// A replica here that still has the group's slots is about to split, which saves the snapshot.
void Steward::create(GroupId group, ReplicaId id, const Topology& topology) {
  const ShardView* const view = topology.of_group(group);
  if (view == nullptr || !view->shape.members.has(id)) return;
  const auto overlaps = [&](const auto& replica) {
    return replica->slots().overlaps(view->shape.slots);
  };
  if (std::ranges::none_of(host().all(), overlaps))
    note(host().create(group, id), "replica not created", group);
}

void Steward::attend(Replica& replica, std::size_t extra_bytes) {
  if (replica.group == kMetaGroup) read_meta(replica);
  Chores& chores = chores_[replica.group];
  const uint64_t term = replica.leadership.serving_term();
  const uint64_t opening = replica.shard->openings;
  const bool is_mixed = context_.directory.topology()->has_older_node();
  if (chores.replica != replica.id || chores.led_term != term || chores.opening != opening ||
      chores.is_mixed != is_mixed) {
    chores = {replica.id, term, opening, std::make_shared<PurgeProgress>()};
    chores.is_mixed = is_mixed;
    IndexCatalogue& indexes = DatabaseInternals::indexes(replica.shard->database());
    indexes.set_shards(is_mixed);
    indexes.follow();
    const Status led = term == 0 ? Status() : resume_index_builds(replica);
    if (!led.ok()) chores.led_term = 0;
    note(led, "index builds not resumed", replica.group);
  }
  if (std::exchange(chores.extra_bytes, extra_bytes) != extra_bytes)
    replica.shard->engine().set_extra_cache_bytes(extra_bytes);
  if (term == 0) return;
  note(advance_log_time(replica), "time not logged", replica.group);
  if (!replica.state().shape.has_foreign_keys) return;
  note(purge_some(replica, chores.purge, [this] { wake(); }), "foreign keys not deleted",
       replica.group);
}

Status Steward::resume_index_builds(const Replica& replica) const {
  const std::unique_lock turn(replica.commit_turn(), context_.turn_timeout);
  return turn.owns_lock() ? DatabaseInternals::indexes(replica.shard->database()).lead()
                          : redis::try_again("the shard is busy");
}

// Only the files: a rebuild cannot cure a fault in the data that all replicas share.
void Steward::verify(Replica& suspect) const {
  const redis::Shard::Lease lease = suspect.shard->try_lease();
  if (!lease) return;
  const auto goes_on = [&](uint64_t /*done*/, uint64_t /*total*/) {
    return !is_stopping_ && !suspect.shard->is_closed();
  };
  VerifyFindings findings;
  if (suspect.shard->engine().verify(goes_on, &findings).ok() && !findings.problems.empty()) {
    suspect.mark_damaged(Status::corruption(findings.problems.front()));
  }
}

void Steward::release_space() const {
  context_.log_store.engine().release_space();
  for (const auto& replica : host().all()) {
    if (const redis::Shard::Lease lease = replica->shard->try_lease(); lease && !is_stopping_)
      replica->shard->engine().release_space();
  }
}

void Steward::read_meta(const Replica& meta) {
  const uint64_t index = meta.state().applied_index;
  if (index <= table_index_) return;
  const Result<std::string> bytes = meta.shard->database().get(kNodeTableKey);
  const Result<NodeTable> table = bytes.ok() ? NodeTable::decode(*bytes) : bytes.status();
  if (!table.ok()) return note(table.status(), "nodes not read", kMetaGroup);
  TransactionState transaction(meta.shard->engine(), {.read_only = true}, nullptr);
  const Result<uint64_t> format = redis::read_format_version(transaction);
  if (!format.ok()) return note(format.status(), "format version not read", kMetaGroup);
  table_index_ = index;
  context_.directory.learn_format_version(*format);
  context_.directory.set_table(*table);
}

}  // namespace ashlar::cluster
