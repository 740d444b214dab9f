#include "cluster/control/balancer.h"

#include <pthread.h>

#include <chrono>
#include <utility>

#include "base/try.h"
#include "commands/core/errors.h"
#include "server/state/client_registry.h"

namespace ashlar::cluster {
namespace {

constexpr std::chrono::milliseconds kPlanInterval{500};
constexpr std::chrono::milliseconds kEffectTime{2500};
constexpr std::chrono::milliseconds kFlushTime{5000};
constexpr uint64_t kRaiseRetryNs = 2'000'000'000;

// Whether the topology shows what the step has begun.
bool has_effect(const Step& step, const Topology& before, const Topology& now) {
  if (step.action == Step::Action::kRetire) {
    return now.nodes.at(static_cast<NodeId>(step.target)).entry.state == NodeState::kRemoved;
  }
  if (step.action == Step::Action::kRecord) return now.nodes.at(node_of(step.target)).is_recorded;
  if (step.action == Step::Action::kSetReplicas) return now.replicas == step.target;
  if (step.action == Step::Action::kSplit) return now.shards.size() > before.shards.size();
  const ShardView* const old = before.of_group(step.group);
  const ShardView* const shard = now.of_group(step.group);
  if (old == nullptr || shard == nullptr) return true;
  if (step.action == Step::Action::kTransfer)
    return shard->leader != 0 && shard->leader != old->leader;
  return shard->shape.members_index != old->shape.members_index;
}

// Empty unless the step changes the table of nodes.
Words table_edit_for(const Step& step, const Topology& topology) {
  const std::string target = std::to_string(step.target);
  if (step.action == Step::Action::kRetire) return {"ASH.META", "RETIRE", target};
  if (step.action == Step::Action::kSetReplicas) return {"ASH.META", "REPLICAS", target};
  if (step.action != Step::Action::kRecord) return {};
  const NodeEntry& entry = topology.nodes.at(node_of(step.target)).entry;
  return {"ASH.META", "RECORD", target, entry.address.to_string(),
          topology.format_version >= kPlacementFormat ? entry.zone : ""};
}

// A shard pauses while its replicas copy and replay their unflushed WAL for a split, so they flush
// first. A node that fails to, or is too slow, only has a longer pause.
void flush_replicas(ShardClient& client, const ShardView& shard) {
  const auto keep_going = [end = std::chrono::steady_clock::now() + kFlushTime] {
    return std::chrono::steady_clock::now() < end ? Status() : redis::try_again("a slow flush");
  };
  std::vector<ShardCall> calls;
  calls.reserve(shard.shape.members.voters.size());
  for (const ReplicaId voter : shard.shape.members.voters) {
    calls.push_back({std::nullopt,
                     {"ASH.RAFT", "FLUSH", std::to_string(shard.group)},
                     {.keep_going = keep_going, .node = node_of(voter)}});
  }
  client.call_all(calls);
}

}  // namespace

std::optional<Step> next_step(const NodeContext& context, const Topology& topology) {
  return plan_step(topology, redis::steady_ns(),
                   context.server.tunables.rebuild_after_s * 1'000'000'000);
}

Result<GroupId> split_shard(ShardClient& client, const ShardView& shard, int first_slot) {
  if (shard.leader == 0) return redis::try_again("the shard has no leader");
  flush_replicas(client, shard);
  ASHLAR_TRY_ASSIGN(const redis::ReplyValue child,
                    client.call(kMetaGroup, {"ASH.META", "NEWGROUP"}, {.is_repeatable = true}));
  const Result<redis::ReplyValue> split =
      client.call_node(shard.leader, {"ASH.RAFT", "SPLIT", std::to_string(shard.group),
                                      std::to_string(shard.shape.slots_index),
                                      std::to_string(child.number), std::to_string(first_slot)});
  if (split.status().is(StatusCode::kIoError))
    return redis::uncertain_error(split.status().message());
  ASHLAR_TRY(split.status());
  return static_cast<GroupId>(child.number);
}

Balancer::Balancer(const NodeContext* context, ShardClient* client, const Readiness* readiness)
    : context_(*context),
      directory_(context->directory),
      client_(*client),
      readiness_(*readiness),
      thread_([this] { work(); }) {}

Balancer::~Balancer() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void Balancer::wake() {
  {
    const Locked lock(mutex_);
  }
  changed_.notify_one();
}

void Balancer::work() {
  pthread_setname_np(pthread_self(), "ashlar-balancer");
  UniqueLock lock(mutex_);
  while (!is_stopping_) {
    lock.unlock();
    raise_format_if_due(*directory_.topology());
    const auto topology = directory_.topology();
    const NodeId self = context_.identity.node;
    static_cast<void>(readiness_.check(*topology, self, redis::steady_ns()).ok());
    const std::optional<Step> step =
        topology->meta.leader == self ? next_step(context_, *topology) : std::nullopt;
    const uint64_t begun_ns = redis::steady_ns();
    const Status taken = step ? take(*step, *topology) : Status();
    if (step) {
      context_.server.log(taken.ok() ? LogLevel::kInfo : LogLevel::kWarning, "balancing",
                          {{"step", step->to_string()},
                           {"status", taken.ok() ? "begun" : redis::error_text(taken)}});
    }
    lock.lock();
    const bool awaits_effect = step && taken.ok();
    changed_.wait_for(lock.native(), awaits_effect ? kEffectTime : kPlanInterval,
                      [&]() ASHLAR_REQUIRES(mutex_) {
                        if (is_stopping_ || !taken.ok()) return is_stopping_;
                        return step ? has_effect(*step, *topology, *directory_.topology())
                                    : directory_.version() != topology->version;
                      });
    // A query needs all shards at once, so it would wait for a whole series of splits.
    if (awaits_effect && step->action == Step::Action::kSplit) {
      const std::chrono::nanoseconds rest(3 * (redis::steady_ns() - begun_ns));
      changed_.wait_for(lock.native(), std::min<std::chrono::nanoseconds>(rest, kEffectTime),
                        [this]() ASHLAR_REQUIRES(mutex_) { return is_stopping_; });
    }
  }
}

// Each step of a raise may be repeated, also by several nodes at once. The pause after a failure
// leaves time for the steps that repair the cluster.
void Balancer::raise_format_if_due(const Topology& topology) {
  const NodeId self = context_.identity.node;
  const uint64_t now_ns = redis::steady_ns();
  if (now_ns < next_raise_ns_ || !should_raise_format(topology, self, now_ns)) return;
  const Status raised =
      client_.call_node(self, {"ASH.UPGRADE", "RAISE", std::to_string(kCommonFormat)}).status();
  next_raise_ns_ = redis::steady_ns() + kRaiseRetryNs;
  if (raised.ok()) return;
  context_.server.log(LogLevel::kWarning, "format version not raised",
                      {{"error", redis::error_text(raised)}});
}

Status Balancer::take(const Step& step, const Topology& topology) {
  constexpr const char* kWords[] = {"ADD", "PROMOTE", "REMOVE", "TRANSFER"};
  const std::string target = std::to_string(step.target);
  if (const Words edit = table_edit_for(step, topology); !edit.empty())
    return client_.call(kMetaGroup, edit, {.is_repeatable = true}).status();
  const ShardView& shard = *topology.of_group(step.group);
  const SlotRange& slots = shard.shape.slots;
  if (step.action == Step::Action::kSplit)
    return split_shard(client_, shard, slots.first + slots.size() / 2).status();
  return client_
      .call_node(shard.leader,
                 {"ASH.RAFT", kWords[static_cast<std::size_t>(step.action)],
                  std::to_string(step.group), std::to_string(shard.shape.members_index), target})
      .status();
}

}  // namespace ashlar::cluster
