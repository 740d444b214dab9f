#include "cluster_sim/simulation.h"

#include "cluster_sim/bookings.h"
#include "cluster_sim/replica_checks.h"
#include "cluster_sim/transactions.h"
#include "cluster_sim/unique_claims.h"
#include "cluster_sim/workload.h"

namespace ashlar::cluster_sim {
namespace {

constexpr uint64_t kFaultsBegin = kSecond;
constexpr uint64_t kFaultsEnd = 9 * kSecond;
constexpr uint64_t kRecoveryTimeout = 60 * kSecond;
// For cluster time and the logs to follow the corrected clocks, and for a short lease to end.
constexpr uint64_t kClockRecoveryTime = 7 * kSecond;

class Simulation {
 public:
  Simulation(Cluster& cluster, Focus focus, bool spans)
      : world_(cluster.world),
        cluster_(cluster),
        workload_(&cluster_, spans),
        faults_(&cluster_, &control_, focus) {}

  void run() {
    inject_faults();
    await_rest();
    const auto is_idle = [](Process* process) { return process->tasks().empty(); };
    if (!world_.run_until(kRecoveryTimeout,
                          [&] { return std::ranges::all_of(cluster_.processes(), is_idle); }))
      world_.fail("a request is never answered");
    if (!world_.run_until(kRecoveryTimeout, [this] { return !has_transaction_records(cluster_); }))
      world_.fail("a transaction's records or locks remain");
    if (!faults_.has_kept_time()) check_that_expiry_resumes();
    expect_progress();
    await_rest();
    if (world_.has_failed()) return;
    workload_.check_history();
    checks_.compare_contents();
  }

 private:
  void inject_faults() {
    world_.run_for(kFaultsBegin);
    if (cluster_.has_unique_index) {
      claim_unique_values(cluster_, kFaultsEnd);
      book_rooms(cluster_, kFaultsEnd, kSecond);
    }
    while (world_.now() < kFaultsEnd && !world_.has_failed()) {
      faults_.inject();
      if (!faults_.has_kept_time()) workload_.distrust_leases_before(UINT64_MAX);
      world_.run_for(
          world_.random.below(world_.random.one_in(3) ? 100 * kMillisecond : 2 * kSecond));
    }
    faults_.heal();
    cluster_.delays_calls = false;
    workload_.stop();
  }

  void await_rest() {
    if (!world_.run_until(kRecoveryTimeout, [this] { return checks_.find_unrest().empty(); }))
      world_.fail("no recovery: " + checks_.find_unrest() + checks_.describe());
  }

  void expect_progress() {
    if (!workload_.finish(kRecoveryTimeout))
      world_.fail("requests do not succeed" + checks_.describe());
  }

  // [CLOCK-3]
  void check_that_expiry_resumes() {
    world_.run_for(kClockRecoveryTime);
    workload_.distrust_leases_before(world_.now());
    expect_progress();
    world_.run_for(kClockRecoveryTime);
  }

  World& world_;
  Cluster& cluster_;
  ReplicaChecks checks_{&cluster_};
  Control control_{&cluster_};
  Workload workload_;
  Faults faults_;
};

}  // namespace

Outcome run_script(uint64_t seed, NodeId nodes, const Script& script, bool prints_trace, int shards,
                   bool with_unique_index) {
  static const Result<raft::BridgeLibrary> bridge = raft::BridgeLibrary::load();
  World world(seed, prints_trace);
  if (world.expect(bridge.status(), "loading the Raft library")) {
    bridge->run_on_go_thread([&] {
      Cluster cluster(world, *bridge, nodes, shards, with_unique_index);
      script(cluster);
    });
  }
  return world.outcome();
}

Outcome simulate(uint64_t seed, Focus focus, bool prints_trace) {
  constexpr NodeId kFounders[] = {3, 3, 3, 5, 3, 2, 3, 4, 3, 1, 3};
  const auto script = [focus](Cluster& cluster) { Simulation(cluster, focus, false).run(); };
  return run_script(seed, kFounders[seed % std::size(kFounders)], script, prints_trace);
}

Outcome simulate_transactions(uint64_t seed, Focus focus, bool prints_trace) {
  const auto script = [focus](Cluster& cluster) {
    cluster.delays_calls = cluster.world.random.one_in(2);
    Focus chosen = focus;
    if (focus == Focus::kNone && cluster.world.random.one_in(5))
      chosen = cluster.world.random.one_in(4) ? Focus::kStaleLeaders : Focus::kHandovers;
    Simulation(cluster, chosen, true).run();
  };
  return run_script(seed, seed % 7 == 0 ? 5 : 3, script, prints_trace,
                    2 + static_cast<int>(seed % 2), focus == Focus::kNone && seed % 3 != 0);
}

}  // namespace ashlar::cluster_sim
