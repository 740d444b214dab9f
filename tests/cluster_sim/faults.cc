#include "cluster_sim/faults.h"

#include <array>

namespace ashlar::cluster_sim {
namespace {

constexpr int64_t kHourUs = 3'600'000'000;
constexpr char kFillerPath[] = "/filler";

}  // namespace

Status fill_disk(Env& env) {
  if (env.is_name_taken(kFillerPath)) return {};
  ASHLAR_TRY_ASSIGN(const auto file, env.open_file(kFillerPath, {.mode = OpenMode::kCreate}));
  return file->allocate(env.free_bytes("/"));
}

Faults::Faults(Cluster* cluster, Control* control, Focus focus)
    : cluster_(*cluster),
      world_(cluster->world),
      skewed_node_(pick_machine().id()),
      may_be_small_(cluster->machines.size() < 3) {
  const std::vector<World::Event> all{[this] { cluster_.kill(pick_machine()); },
                                      [this] { cluster_.cut_power(pick_machine()); },
                                      [this] { pick_machine().loses_power_in_job = true; },
                                      [this] { cut_all_power(); },
                                      [this] { partition(); },
                                      [this] { partition(); },
                                      [this] { pause(); },
                                      [this] {
                                        world_.note(0, "lossy network");
                                        cluster_.lossy_until = world_.now() + pick_duration();
                                      },
                                      [this] { slow_down_disk(); },
                                      [this] { fill_disks(); },
                                      [this] { skew_clock(); },
                                      [this] { compact(); },
                                      [control] { control->add_node(); },
                                      [this, control] {
                                        may_be_small_ = true;
                                        control->remove_node();
                                      },
                                      [control] { control->split_shard(); },
                                      [control] { control->move_leader(); }};
  for (uint64_t count = world_.random.between(2, 8); count > 0; --count)
    kinds_.push_back(world_.pick(all));
  focus_on(focus, control);
}

void Faults::focus_on(Focus focus, Control* control) {
  // Leaders change between the steps of most transactions.
  if (focus == Focus::kHandovers) {
    cluster_.delays_calls = cluster_.delays_many_calls = true;
    kinds_ = {[this, control] {
      for (int count = 0; count < 8; ++count)
        world_.after(world_.random.below(kSecond), [control] { control->move_leader(); });
    }};
  }
  if (focus == Focus::kStaleLeaders) kinds_ = {[this] { keep_stale_leader(); }};
  if (focus == Focus::kClocks) kinds_ = {[this] { skew_clock(); }};
  if (focus == Focus::kPartitions) kinds_ = {[this] { partition(); }, [this] { pause(); }};
  if (focus == Focus::kPowerCuts)
    kinds_ = {[this] { slow_down_disk(); }, [this] { cluster_.cut_power(pick_machine()); }};
}

void Faults::inject() {
  world_.pick(kinds_)();
  if (has_skewed_ && may_be_small_) has_kept_time_ = false;
}

void Faults::heal() {
  world_.note(0, "heal");
  cluster_.cuts.clear();
  cluster_.lossy_until = 0;
  for (auto& [id, machine] : cluster_.machines) {
    machine.clock_error_us = 0;
    machine.disk_latency = machine.disk_hangs_until = 0;
    machine.loses_power_in_job = false;
    if (machine.env->is_name_taken(kFillerPath))
      world_.expect(machine.env->remove(kFillerPath), "freeing a disk");
  }
}

Machine& Faults::pick_machine() {
  const std::vector<Process*> leaders = cluster_.leaders(1);
  if (!leaders.empty() && world_.random.one_in(3)) return world_.pick(leaders)->machine();
  return cluster_.machines.at(
      static_cast<NodeId>(world_.random.between(1, cluster_.machines.size())));
}

uint64_t Faults::pick_duration() {
  return world_.random.between(200 * kMillisecond, 4 * kSecond);
}

void Faults::cut_all_power() {
  for (auto& [id, machine] : cluster_.machines) cluster_.cut_power(machine);
}

void Faults::pause() {
  Machine& machine = pick_machine();
  if (machine.paused_until > world_.now()) return;
  world_.note(machine.id(), "pause");
  machine.paused_until = world_.now() + pick_duration();
}

// Cuts a node off from all others or from some, in one direction or in both.
void Faults::partition() {
  const NodeId victim = pick_machine().id();
  const uint64_t directions = world_.random.below(4);
  const bool is_partial = world_.random.one_in(4);
  const uint64_t duration = pick_duration();
  std::string detail;
  const auto cut = [&](NodeId from, NodeId to) {
    detail += std::to_string(from) + ">" + std::to_string(to) + " ";
    if (!cluster_.cuts.insert({from, to}).second) return;
    world_.after(duration, [this, from, to] { cluster_.cuts.erase({from, to}); });
  };
  for (const auto& [id, machine] : cluster_.machines) {
    if (id == victim || (is_partial && world_.random.one_in(2))) continue;
    if (directions != 0) cut(victim, id);
    if (directions != 1) cut(id, victim);
  }
  world_.note(victim, "partition",
              detail + "for " + std::to_string(duration / kMillisecond) + " ms");
}

// The node sleeps through the election of its successors, and wakes up cut off from them.
void Faults::keep_stale_leader() {
  if (!cluster_.cuts.empty()) return;
  Machine& victim = pick_machine();
  world_.note(victim.id(), "pause");
  victim.paused_until = world_.now() + 3 * kSecond;
  for (const auto& [id, machine] : cluster_.machines) {
    if (id != victim.id()) cluster_.cuts.insert({{id, victim.id()}, {victim.id(), id}});
  }
  world_.after(4 * kSecond, [this] { cluster_.cuts.clear(); });
}

void Faults::slow_down_disk() {
  Machine& machine = pick_machine();
  const bool hangs = world_.random.one_in(3);
  world_.note(machine.id(), hangs ? "hung disk" : "slow disk");
  if (hangs) {
    machine.disk_hangs_until = world_.now() + 2 * pick_duration();
  } else {
    machine.disk_latency = world_.pick(std::array<uint64_t, 3>{30, 150, 800}) * kMillisecond;
  }
}

void Faults::fill_disks() {
  const NodeId only = world_.random.one_in(3) ? 0 : pick_machine().id();
  world_.note(only, "full disk");
  for (const Process* process : cluster_.processes()) {
    if (only == 0 || only == process->id())
      world_.expect(fill_disk(*process->machine().env), "filling a disk");
  }
}

void Faults::skew_clock() {
  const int64_t error_us =
      world_.pick(std::array<int64_t, 5>{kHourUs, kHourUs, -kHourUs, 700'000, 0});
  const NodeId only = world_.random.one_in(8) ? 0 : skewed_node_;
  world_.note(only, "clock set", std::to_string(error_us / 1000) + " ms ahead");
  has_skewed_ = true;
  has_kept_time_ = has_kept_time_ && only != 0;
  for (auto& [id, machine] : cluster_.machines) {
    if (only == 0 || only == id) machine.clock_error_us = error_us;
  }
  world_.after(pick_duration(), [this] { compact(); });
}

void Faults::compact() {
  Process* const process = pick_machine().process.get();
  if (process == nullptr) return;
  process->after(0, [this, process] {
    world_.note(process->id(), "compaction");
    for (const auto& replica : process->host().all()) {
      if (replica->shard->is_closed()) continue;
      const Status compacted = replica->shard->engine().compact();
      if (!compacted.is(StatusCode::kNoSpace)) world_.expect(compacted, "a compaction");
    }
  });
}

}  // namespace ashlar::cluster_sim
