#include "cluster/commit/coordinator.h"

#include <utility>

namespace ashlar::cluster {
namespace {

constexpr uint64_t kTicksPerRenewal = 4;
constexpr uint64_t kRefusalTravelNs = 1'000'000'000;

}  // namespace

Coordinator::Lease::Lease(Coordinator* coordinator, const Target& at, Token given, bool holds_locks)
    : target(at), token(given), coordinator_(*coordinator), holds_locks_(holds_locks) {
  const Locked lock(coordinator_.mutex_);
  coordinator_.leases_at(target).held.insert(token);
}

Coordinator::Lease::~Lease() {
  {
    const Locked lock(coordinator_.mutex_);
    Leases& leases = coordinator_.leases_at(target);
    leases.held.erase(token);
    if (is_forgotten_) return;
    if (!holds_locks_) {
      leases.released.push_back(token);
      return;
    }
  }
  coordinator_.call(target, {.verb = Verb::kRelease, .tokens = {token}}, [](const Response&) {});
}

Coordinator::Leases& Coordinator::leases_at(const Target& target) {
  const TargetKey key(target.node, target.group, target.slots.last);
  return leases_.try_emplace(key, Leases{target}).first->second;
}

void Coordinator::call(const Target& target, Request request, Respond respond) const {
  if (target.node == 0) return respond({Outcome::kLost});
  request.group = target.group;
  request.slots = target.slots;
  if (waits_for_locks(request.verb)) {
    request.details = {std::move(request.locks.names), request.timeout_ns / 1'000'000};
    // The shard gives up first, so that it grants nothing to a caller who has left.
    request.timeout_ns = std::min(request.timeout_ns, Messenger::kTimeoutNs) + kRefusalTravelNs;
  }
  messenger_.call(target.node, request, std::move(respond));
}

void Coordinator::call_leader(int slot, Request request, Respond respond) const {
  const auto known = topology();
  const ShardView* const shard = known->of_slot(slot);
  Target target = shard == nullptr ? Target() : Target::leader_of(*shard);
  target.slots = {slot, slot};
  call(target, std::move(request), std::move(respond));
}

void Coordinator::tick() {
  std::vector<std::pair<Target, Request>> calls;
  {
    const Locked lock(mutex_);
    const bool renews = ++ticks_ % kTicksPerRenewal == 0;
    for (auto& [key, leases] : leases_) {
      if (renews && !leases.held.empty()) {
        calls.emplace_back(
            leases.target,
            Request{.verb = Verb::kRenew, .tokens = {leases.held.begin(), leases.held.end()}});
      }
      if (leases.released.empty()) continue;
      calls.emplace_back(leases.target, Request{.verb = Verb::kRelease,
                                                .may_wait = true,
                                                .tokens = std::exchange(leases.released, {})});
    }
    std::erase_if(leases_, [](const auto& each) { return each.second.held.empty(); });
  }
  for (auto& [target, request] : calls) call(target, std::move(request), [](const Response&) {});
}

}  // namespace ashlar::cluster
