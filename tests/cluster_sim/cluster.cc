#include "cluster_sim/cluster.h"

#include <algorithm>
#include <array>

#include "cluster_sim/process.h"

namespace ashlar::cluster_sim {

net::Address address_of(NodeId id) {
  return {"node" + std::to_string(id), 1};
}

Cluster::Cluster(World& simulated, const raft::BridgeLibrary& library, NodeId nodes, int shards,
                 bool with_unique_index)
    : world(simulated),
      bridge(library),
      raft_log_bytes(world.pick(std::array<uint64_t, 3>{4 << 10, 16 << 10, 1 << 20})),
      has_unique_index(with_unique_index),
      latency_(world.pick(std::array{200 * kMicrosecond, 2 * kMillisecond, 20 * kMillisecond})) {
  cluster::Founding founding;
  founding.shards = world.random.one_in(4) ? 2 : 1;
  if (shards != 0) founding.shards = shards;
  if (nodes == 5) founding.replicas = 5;
  for (NodeId id = 1; id <= nodes; ++id) founding.founders.push_back({address_of(id), id, {}});
  for (NodeId id = 1; id <= nodes; ++id) add_machine(id, founding);
}

Cluster::~Cluster() {
  for (auto& [id, machine] : machines) machine.process.reset();
}

void Cluster::add_machine(NodeId id, const cluster::Founding& founding) {
  Machine& machine = machines[id];
  machine.identity = {id, 1, id, address_of(id), founding.founders.empty(), founding};
  machine.env = std::make_unique<SimEnv>(world.random.next());
  start(machine);
}

Process* Cluster::process(NodeId id) const {
  const auto found = machines.find(id);
  return found == machines.end() ? nullptr : found->second.process.get();
}

std::vector<Process*> Cluster::processes() const {
  std::vector<Process*> running;
  for (const auto& [id, machine] : machines) {
    if (machine.process != nullptr) running.push_back(machine.process.get());
  }
  return running;
}

std::vector<Process*> Cluster::leaders(GroupId group) const {
  std::vector<Process*> found = processes();
  std::erase_if(found, [group](Process* each) { return each->led_replica(group) == nullptr; });
  return found;
}

void Cluster::start(Machine& machine) {
  if (machine.is_retired) return;
  world.note(machine.id(), "start");
  machine.process = std::make_shared<Process>(this, &machine);
  if (!world.expect(machine.process->start(), "starting a node")) machine.process.reset();
}

void Cluster::kill(Machine& machine) {
  if (machine.process == nullptr) return;
  world.note(machine.id(), "kill");
  stop(machine, machine.env->after_kill(world.random.next()));
}

void Cluster::cut_power(Machine& machine, std::size_t first_operation) {
  if (machine.process == nullptr) return;
  world.note(machine.id(), "power cut");
  SimCrash crash = machine.env->crash_points();
  const std::size_t last = crash.operation_count();
  crash.advance_to(world.random.between(std::min(first_operation, last), last));
  SimRandom fates(world.random.next());
  stop(machine, machine.env->restart(crash.image(crash.random_fates(&fates)), world.random.next()));
}

// What the process writes while it is destroyed goes to the old disk.
void Cluster::stop(Machine& machine, std::unique_ptr<SimEnv> next) {
  machine.env->record_history(false);
  machine.process.reset();
  machine.env = std::move(next);
  machine.loses_power_in_job = false;
  machine.paused_until = 0;
  const uint64_t longest = world.random.one_in(2) ? 100 * kMillisecond : 4 * kSecond;
  world.after(world.random.below(longest), [this, &machine] { start(machine); });
}

bool Cluster::send(NodeId from, NodeId to, Delivery delivery) {
  Process* const receiver = process(to);
  if (receiver == nullptr) return false;
  const bool is_lossy = world.now() < lossy_until;
  if (cuts.contains({from, to}) || (is_lossy && world.random.one_in(6))) return true;
  World::Event arrive = [receiver, from, delivery = std::move(delivery)] {
    receiver->greet(from);
    delivery(*receiver);
  };
  if (is_lossy && world.random.one_in(4)) {
    receiver->after(world.random.below(world.random.one_in(8) ? 2 * kSecond : 20 * latency_),
                    arrive);
    if (world.random.one_in(2)) return true;
  }
  uint64_t& arrival = last_arrivals_[{from, to}];
  arrival = std::max(arrival, world.now() + world.random.between(latency_ / 4, latency_));
  receiver->after(arrival - world.now(), std::move(arrive));
  return true;
}

}  // namespace ashlar::cluster_sim
