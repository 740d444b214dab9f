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

// Whether the topology shows what the step has begun.
bool has_effect(const Step& step, const Topology& before, const Topology& now) {
  if (step.action == Step::Action::kRetire) {
    return now.nodes.at(static_cast<NodeId>(step.target)).entry.state == NodeState::kRemoved;
  }
  if (step.action == Step::Action::kSplit) return now.shards.size() > before.shards.size();
  const ShardView* const old = before.of_group(step.group);
  const ShardView* const shard = now.of_group(step.group);
  if (old == nullptr || shard == nullptr) return true;
  if (step.action == Step::Action::kTransfer)
    return shard->leader != 0 && shard->leader != old->leader;
  return shard->shape.members_index != old->shape.members_index;
}

}  // namespace

Result<GroupId> split_shard(ShardClient& client, const ShardView& shard, int first_slot) {
  if (shard.leader == 0) return redis::try_again("the shard has no leader");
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

Balancer::Balancer(const Directory* directory, ShardClient* client, NodeId self, redis::Log log)
    : directory_(*directory), client_(*client), self_(self), log_(std::move(log)), thread_([this] {
        work();
      }) {}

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
    const auto topology = directory_.topology();
    const std::optional<Step> step =
        topology->meta.leader == self_ ? plan_step(*topology, redis::steady_ns()) : std::nullopt;
    const Status taken = step ? take(*step, *topology) : Status();
    if (step) {
      log_(taken.ok() ? LogLevel::kInfo : LogLevel::kWarning, "balancing",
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
  }
}

Status Balancer::take(const Step& step, const Topology& topology) {
  constexpr const char* kWords[] = {"ADD", "PROMOTE", "REMOVE", "TRANSFER"};
  const std::string target = std::to_string(step.target);
  if (step.action == Step::Action::kRetire) {
    return client_.call(kMetaGroup, {"ASH.META", "RETIRE", target}, {.is_repeatable = true})
        .status();
  }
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
