// Runs seeds of tests/cluster_sim/: ASHLAR_SEEDS of them, from ASHLAR_SEED on.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <iostream>
#include <memory>

#include "base/mutants.h"
#include "cluster/commit/commit_checks.h"
#include "cluster/commit/operations.h"
#include "cluster/commit/span.h"
#include "cluster_sim/bookings.h"
#include "cluster_sim/control.h"
#include "cluster_sim/process.h"
#include "cluster_sim/simulation.h"
#include "cluster_sim/transactions.h"
#include "cluster_sim/workload.h"

namespace ashlar::cluster_simulation_test {

using cluster_sim::Focus;
using cluster_sim::kSecond;
using cluster_sim::Outcome;
using cluster_sim::simulate;
using cluster_sim::simulate_transactions;

std::string_view planted_bug;

using Simulate = Outcome (*)(uint64_t seed, Focus focus, bool prints_trace);

// Each of the `events` must have happened in some run.
void run_seeds(Simulate run, uint64_t default_count, const char* replay,
               std::initializer_list<const char*> events) {
  constexpr int kMaximumFailures = 10;
  const uint64_t first = environment_number("ASHLAR_SEED", 1);
  const uint64_t count = environment_number("ASHLAR_SEEDS", default_count);
  const uint64_t stride = environment_number("ASHLAR_STRIDE", 1);
  std::map<std::string, uint64_t> totals;
  int failures = 0;
  // The rarest event comes in one run of about 35, so it may take further seeds.
  constexpr uint64_t kMaximumFurtherSeeds = 300;
  const auto end = [&] {
    const bool has_all =
        std::ranges::all_of(events, [&](auto* event) { return totals[event] > 0; });
    return first + count + (count < 50 || has_all ? 0 : kMaximumFurtherSeeds);
  };
  for (uint64_t seed = first; seed < end() && failures < kMaximumFailures; ++seed) {
    Outcome outcome = run(seed, Focus::kNone, false);
    for (const auto& [event, times] : outcome.counts) totals[event] += times;
    if (outcome.failure.empty() && seed % stride == 0 &&
        run(seed, Focus::kNone, false).trace != outcome.trace)
      outcome.failure = "a second run has another trace";
    if (outcome.failure.empty()) continue;
    ++failures;
    ADD_FAILURE() << outcome.failure << "\nreplay: " << seed_text(seed)
                  << " tools/cluster_simulation_test --gtest_filter=" << replay;
  }
  for (const auto& [event, times] : totals) std::cout << times << "\t" << event << "\n";
  if (count < 50) return;
  for (const char* event : events)
    EXPECT_GT(totals[event], 0U) << "no run has had the event: " << event;
}

TEST(ClusterSimulation, EverySeedKeepsTheGuaranteesAndRepeats) {
  run_seeds(simulate, 100, "ClusterSimulation.Replay",
            {"write", "read", "uncertain", "power cut", "partition", "shard split",
             "snapshot installed", "replica removed", "node retired"});
}

TEST(TransactionSimulation, EverySeedIsStrictlySerializableAndRepeats) {
  run_seeds(simulate_transactions, 50, "TransactionSimulation.Replay",
            {"write", "read", "transaction", "query", "refused transaction", "transaction at a cut",
             "deferred transaction", "cut with an overlay", "repeated transaction",
             "uncertain transaction", "unique value taken", "duplicate refused", "booking",
             "booking conflict", "power cut", "partition", "shard split"});
}

TEST(TransactionSimulation, Replay) {
  const uint64_t seed = environment_number("ASHLAR_SEED", 0);
  const Outcome outcome = simulate_transactions(seed, Focus::kNone, seed != 0);
  EXPECT_TRUE(outcome.failure.empty()) << outcome.failure;
}

TEST(LastingFaultSimulation, EverySeedMakesProgressAndRepeats) {
  run_seeds(cluster_sim::simulate_lasting_fault, 14, "LastingFaultSimulation.Replay",
            {"cut link", "dead node", "frozen node", "hung disk", "deaf node", "mute node",
             "lost quorum"});
}

TEST(LastingFaultSimulation, Replay) {
  const uint64_t seed = environment_number("ASHLAR_SEED", 0);
  const Outcome outcome = cluster_sim::simulate_lasting_fault(seed, Focus::kNone, seed != 0);
  EXPECT_TRUE(outcome.failure.empty()) << outcome.failure;
}

// [2PC-7]
TEST(TransactionSimulation, ACutBehindALongTransactionDelaysNoOtherKeys) {
  const auto script = [](cluster_sim::Cluster& nodes) {
    cluster_sim::World& world = nodes.world;
    world.run_for(2 * kSecond);
    cluster_sim::Process& process = *nodes.process(1);
    int ended = 0;
    const auto start = [&](const std::function<Status()>& body) {
      process.after(0, [&, body] {
        process.tasks().start([&, body] { ended += world.expect(body(), "a request") ? 1 : 0; });
      });
      world.run_for(kSecond);
    };
    start([&] { return touch_keys(process, {"a", "c"}, 5 * kSecond); });
    start([&] {
      return process.cuts().take_drained(cluster::Patience(&process.coordinator())).status();
    });
    start([&] { return touch_keys(process, {"b", "d", "g"}); });
    if (ended != 1) world.fail("other keys wait");
    if (!world.run_until(5 * kSecond, [&] { return ended == 3; }))
      world.fail("the cut is not taken");
  };
  planted_bug = "waits-for-old-branch";
  const std::string failure = cluster_sim::run_script(1, 3, script, false, 3).failure;
  planted_bug = {};
  EXPECT_TRUE(failure.ends_with("other keys wait")) << failure;
  EXPECT_EQ(cluster_sim::run_script(1, 3, script, false, 3).failure, "");
}

// [2PC-6] No call times out here, so a deadlock would last for seconds.
TEST(TransactionSimulation, OpposedTransactionsFinishWithoutTimeouts) {
  const auto script = [](cluster_sim::Cluster& nodes) {
    nodes.call_timeout = 60 * kSecond;
    nodes.world.run_for(2 * kSecond);
    cluster_sim::Workload workload(&nodes, true);
    for (int sent = 0; sent < 40; ++sent) workload.send_span();
    nodes.world.run_for(kSecond);
    workload.stop();
    nodes.world.run_for(20 * kSecond);
    for (cluster_sim::Process* process : nodes.processes()) {
      if (process->coordinator().counters.lock_timeouts > 0)
        nodes.world.fail("a wait for a lock has timed out");
    }
    if (workload.longest_span() > 10 * kSecond) nodes.world.fail("a transaction has not ended");
  };
  const auto count_failures = [&](std::string_view bug) {
    planted_bug = bug;
    int failures = 0;
    for (uint64_t seed = 1; seed <= 6; ++seed)
      failures += cluster_sim::run_script(seed, 3, script, false, 3).failure.empty() ? 0 : 1;
    return failures;
  };
  // [2PC-7] would end a deadlock too.
  EXPECT_GT(count_failures("waits-for-old-branch waits-out-of-order"), 0);
  EXPECT_EQ(count_failures("waits-for-old-branch"), 0);
  EXPECT_EQ(count_failures({}), 0);
}

// Each seed kills a node for good at another moment of one transaction.
TEST(TransactionSimulation, TheDeathOfAnyNodeFreesTheLocksWithinFiveSeconds) {
  const uint64_t seeds = environment_number("ASHLAR_SEEDS", 60);
  for (uint64_t seed = 1; seed <= std::min<uint64_t>(seeds, 1000); ++seed) {
    const auto script = [seed](cluster_sim::Cluster& nodes) {
      cluster_sim::World& world = nodes.world;
      world.run_for(2 * kSecond);
      uint64_t last_value = 0;
      ObservedTransaction observed;
      cluster_sim::Process& coordinator = *nodes.process(1);
      coordinator.after(0, [&] {
        cluster_sim::run_transaction(coordinator, world, &last_value, &observed,
                                     [](cluster::Outcome) {});
      });
      const uint64_t calls = nodes.last_call + 1 + seed / 3 % 10;
      world.run_until(kSecond, [&] { return nodes.last_call >= calls; });
      world.run_for(world.random.below(3 * cluster_sim::kMillisecond));
      cluster_sim::Machine& victim = nodes.machines.at(1 + seed % 3);
      victim.is_retired = true;
      nodes.kill(victim);
      world.run_for(5 * kSecond);
      if (cluster_sim::has_transaction_records(nodes)) world.fail("records or locks remain");
    };
    EXPECT_EQ(cluster_sim::run_script(seed, 3, script, false, 3).failure, "") << seed;
  }
}

void expect_only_bug_to_fail(std::string_view bug,
                             const std::function<void(cluster_sim::Cluster&)>& script, int shards,
                             std::string_view message) {
  planted_bug = bug;
  const std::string failure = cluster_sim::run_script(1, 3, script, false, shards).failure;
  planted_bug = {};
  EXPECT_TRUE(failure.ends_with(message)) << bug << ": " << failure;
  EXPECT_EQ(cluster_sim::run_script(1, 3, script, false, shards).failure, "");
}

// The leader sleeps through the election of its successor, and wakes up cut off from it.
void ask_former_leader(cluster::Verb verb, cluster_sim::Cluster& nodes) {
  cluster_sim::World& world = nodes.world;
  world.run_for(2 * kSecond);
  cluster_sim::Process& former = *nodes.leaders(1).at(0);
  former.machine().paused_until = world.now() + 4 * kSecond;
  for (const auto& [id, machine] : nodes.machines) {
    if (id != former.id()) nodes.cuts.insert({{id, former.id()}, {former.id(), id}});
  }
  world.run_for(3500 * cluster_sim::kMillisecond);
  if (nodes.leaders(1).size() != 2) world.fail("there is no successor");
  former.after(0, [&] {
    cluster::Participant& participant = former.host().find(1)->participant;
    cluster::Request question{.verb = verb, .slots = cluster::SlotRange::all(), .branch = 1};
    if (cluster::waits_for_locks(verb)) question.details.emplace();
    question.snapshot = participant.mark(question).token;
    participant.receive(question, [&](const cluster::Response& response) {
      if (response.outcome == cluster::Outcome::kOk) world.fail("a former leader has answered");
    });
  });
  world.run_for(10 * kSecond);
}

TEST(TransactionSimulation, AFormerLeaderVouchesForNothing) {
  using enum cluster::Verb;
  for (const auto& [bug, verb] : {std::pair{"answer-without-quorum", kAsk},
                                  {"seal-not-confirmed", kSeal},
                                  {"peek-not-confirmed", kPeek}})
    expect_only_bug_to_fail(bug, std::bind_front(ask_former_leader, verb), 1, "has answered");
}

// [2PC-3] Shard 1 loses its leader, and the transaction's home loses its quorum.
TEST(TransactionSimulation, ANewLeaderLocksOnlyThePrefixOfATransactionInDoubt) {
  const auto script = [](cluster_sim::Cluster& nodes) {
    nodes.world.run_for(2 * kSecond);
    cluster_sim::Process& leader = *nodes.leaders(1).at(0);
    cluster_sim::Process& outsider = *nodes.process(4);
    ASSERT_EQ(outsider.host().find(1), nullptr);
    cluster::Request request{.verb = cluster::Verb::kLock,
                             .slots = leader.host().find(1)->slots(),
                             .locks = {cluster::LockMode::kExclusive},
                             .details = cluster::LockDetails()};
    request.locks.add_prefix("first:");
    request.locks.add_prefix("second:");
    request.locks.add_key("f");
    cluster::append_operation(&request.operations, {EntryKind::kSet, "f", "value"});
    for (const auto& replica : outsider.host().all()) {
      if (replica->group != cluster::kMetaGroup && leader.host().find(replica->group) != nullptr)
        request.branches = {{replica->slots().first, 1}};
    }
    for (const cluster::Verb verb : {cluster::Verb::kLock, cluster::Verb::kPrepare}) {
      request.verb = verb;
      leader.after(0, [&] {
        leader.led_replica(1)->participant.receive(
            request, [&](const cluster::Response& response) { request.branch = response.token; });
      });
      nodes.world.run_for(kSecond / 4);
    }
    for (cluster_sim::Machine* machine : {&leader.machine(), &outsider.machine()}) {
      machine->is_retired = true;
      nodes.kill(*machine);
    }
    nodes.world.run_for(10 * kSecond);
    const cluster::LockTable& table = nodes.leaders(1).at(0)->led_replica(1)->participant.locks;
    for (const std::string_view key : {"first:{b}", "second:{b}", "f", "other:{b}"}) {
      cluster::LockSet locks;
      locks.add_key(key);
      EXPECT_EQ(table.is_locked(locks), key != "other:{b}") << key;
    }
  };
  EXPECT_EQ(cluster_sim::run_script(1, 4, script, false, 4).failure, "");
}

// [CUT-3]
TEST(TransactionSimulation, ALockWithoutDetailsIsRefusedAndCanBeRepeatedWithThem) {
  const auto script = [](cluster_sim::Cluster& nodes) {
    nodes.world.run_for(2 * kSecond);
    cluster_sim::Process& leader = *nodes.leaders(1).at(0);
    cluster::Request request{.slots = cluster::SlotRange::all(),
                             .locks = {cluster::LockMode::kExclusive, false, {1}}};
    const auto send = [&] {
      cluster::Outcome outcome = cluster::Outcome::kUnknown;
      leader.after(0, [&] {
        leader.led_replica(1)->participant.receive(
            request, [&](const cluster::Response& response) { outcome = response.outcome; });
      });
      nodes.world.run_for(kSecond / 4);
      return outcome;
    };
    if (send() != cluster::Outcome::kLost) return nodes.world.fail("the lock is granted");
    request.details.emplace();
    if (send() != cluster::Outcome::kOk) nodes.world.fail("the repetition is refused");
  };
  expect_only_bug_to_fail("lock-without-details", script, 1, "is granted");
}

// [PIN-1]
TEST(TransactionSimulation, ASnapshotIsReadAfterASplitButValidatesNothing) {
  using cluster::Verb;
  const auto script = [](cluster_sim::Cluster& nodes) {
    cluster_sim::World& world = nodes.world;
    cluster_sim::Control control(&nodes);
    world.run_for(2 * kSecond);
    cluster_sim::Process& leader = *nodes.leaders(1).at(0);
    const std::shared_ptr<cluster::Replica> replica = leader.host().find(1);
    cluster::Token token = 0;
    leader.after(0, [&] { token = replica->participant.mark({.slots = replica->slots()}).token; });
    leader.after(kSecond / 10, [&] {
      leader.tasks().start([&] { world.expect(touch_keys(leader, {"a", "b"}), "a write"); });
    });
    world.run_for(kSecond);
    control.split_shard();
    const auto serves_again = [&] {
      return replica->slots() != cluster::SlotRange::all() && replica->leadership.serves();
    };
    if (!world.run_until(5 * kSecond, serves_again)) return world.fail("there is no split");
    leader.after(0, [&] {
      const cluster::Response old =
          replica->participant.read({.verb = Verb::kGet, .snapshot = token, .keys = {"a", "b"}});
      if (old.rows.size() != 2 || old.rows[0].exists || old.rows[1].exists)
        world.fail("the snapshot is gone");
      replica->participant.receive({.verb = Verb::kPeek,
                                    .slots = replica->slots(),
                                    .snapshot = token,
                                    .details = cluster::LockDetails()},
                                   [&](const cluster::Response& response) {
                                     if (response.outcome != cluster::Outcome::kOk)
                                       world.fail("the check is refused");
                                     if (!response.has_changed) world.fail("it has validated");
                                   });
    });
    world.run_for(kSecond);
  };
  expect_only_bug_to_fail("pin-validates-after-split", script, 1, "it has validated");
}

// A transaction that has locked "a" and "b". They are on different shards, and "b" is at home.
class LockedPair {
 public:
  using Script = void (*)(LockedPair& pair);

  static void expect_to_find(std::string_view bug, Script script) {
    const auto whole = [script](cluster_sim::Cluster& nodes) {
      nodes.world.run_for(2 * kSecond);
      LockedPair pair(&nodes);
      script(pair);
      nodes.world.run_for(3 * kSecond);
      if (pair.is_wrong) nodes.world.fail("it is wrong");
    };
    expect_only_bug_to_fail(bug, whole, 3, "it is wrong");
  }

  cluster::Participant& participant(const char* key) const {
    return nodes_.process(target(key).node)->led_replica(target(key).group)->participant;
  }
  // These two give kUnknown if there is no answer within a quarter of a second.
  cluster::Response ask(const char* key, const cluster::Request& request) {
    return run(
        [&](const auto& respond) { process_.coordinator().call(target(key), request, respond); });
  }
  cluster::Outcome write_b() {
    const int home = target("b").slots.first;
    cluster::ByShard<std::string> operations;
    cluster::append_operation(&operations[home], {EntryKind::kSet, "b", "value"});
    return run([&](const auto& respond) {
             span_.commit(operations, home, [respond](const auto& all) { respond(all.worst); });
           })
        .outcome;
  }

  bool is_wrong = false;

 private:
  explicit LockedPair(cluster_sim::Cluster* nodes)
      : nodes_(*nodes),
        process_(*nodes->process(1)),
        span_(&process_.coordinator(), cluster::LockMode::kExclusive) {
    cluster::ByShard<cluster::Request> locks;
    for (const char* key : {"a", "b"}) locks[target(key).slots.first].locks.add_key(key);
    run([&](const auto& /*respond*/) { span_.lock(locks, false, [](const auto&) {}); });
  }

  cluster::Target target(const char* key) const {
    return cluster::Target::leader_of(*span_.topology()->of_slot(cluster::slot_of(key)));
  }
  cluster::Response run(const std::function<void(const cluster::Respond&)>& step) {
    const auto answer =
        std::make_shared<cluster::Response>(cluster::Response{cluster::Outcome::kUnknown});
    process_.after(
        0, [&] { step([answer](const cluster::Response& response) { *answer = response; }); });
    nodes_.world.run_for(kSecond / 4);
    return *answer;
  }

  cluster_sim::Cluster& nodes_;
  cluster_sim::Process& process_;
  cluster::Span span_;
};

// Random runs need many seeds for these.
TEST(TransactionSimulation, RareOrdersOfStepsFindTheirPlantedBugs) {
  using enum cluster::Outcome;
  using cluster::Verb;
  static const cluster::LockSet kOfB{.ids = {static_cast<cluster::LockId>(cluster::slot_of("b"))}};
  LockedPair::expect_to_find("read-locks-end-early", [](LockedPair& pair) {
    pair.ask("b", {.verb = Verb::kMark, .limit = 1000});  // holds the decision back
    pair.is_wrong = pair.write_b() != kUnknown || pair.participant("a").locks.is_unused(UINT64_MAX);
  });
  LockedPair::expect_to_find("read-shard-not-confirmed", [](LockedPair& pair) {
    pair.participant("a").note_serving(true);  // as in a new term
    pair.is_wrong = pair.write_b() != kLost;
  });
  LockedPair::expect_to_find("late-seal-accepted", [](LockedPair& pair) {
    const cluster::Token marked = pair.ask("b", {.verb = Verb::kMark, .limit = 10}).token;
    pair.is_wrong = pair.write_b() != kOk ||
                    pair.ask("b", {.verb = Verb::kSeal, .snapshot = marked}).outcome != kLost;
  });
  LockedPair::expect_to_find("peek-passes-locks", [](LockedPair& pair) {
    pair.is_wrong = pair.ask("b", {.verb = Verb::kPeek, .locks = kOfB}).outcome != kBusy;
  });
  LockedPair::expect_to_find("wider-lock-unchecked", [](LockedPair& pair) {
    cluster::Request many{.verb = Verb::kLock};
    for (int number = 10; number < 42; ++number) many.locks.add_prefix(std::to_string(number));
    cluster::Request further = many;
    further.branch = pair.ask("b", many).token;
    further.locks.names.prefixes = {"one too many"};
    pair.is_wrong = further.branch == 0 || pair.ask("b", further).outcome != kBusy;
  });
  LockedPair::expect_to_find("read-keeps-old-snapshot", [](LockedPair& pair) {
    const uint64_t snapshot = pair.ask("b", {.verb = Verb::kMark}).sequence;
    pair.is_wrong =
        pair.write_b() != kOk || pair.participant("b").locks.check(kOfB, snapshot, false) !=
                                     cluster::LockTable::Verdict::kOldSnapshot;
  });
}

// A blocked client waits for a key of a shard that is not the transaction's home.
TEST(TransactionSimulation, AnAppliedBranchWakesABlockedClient) {
  const auto script = [](cluster_sim::Cluster& nodes) {
    using cluster::Span;
    nodes.world.run_for(2 * kSecond);
    cluster_sim::Process& process = *nodes.process(1);
    Span sleeper(&process.coordinator(), cluster::LockMode::kExclusive);
    Span writer(&process.coordinator(), cluster::LockMode::kExclusive);
    const auto shard_of = [&](std::string_view key) {
      return writer.shard_of(cluster::slot_of(key));
    };
    const int home = shard_of("b");
    const int other = shard_of("a");
    if (home == other) return nodes.world.fail("both keys are on one shard");
    const auto run = [&](const std::function<void(cluster::TakeResponses)>& step) {
      bool is_done = false;
      process.after(0, [&] { step([&](const cluster::Responses& all) { is_done = all.ok(); }); });
      if (!nodes.world.run_until(kSecond, [&] { return is_done; }))
        nodes.world.fail("a step fails");
    };
    cluster::ByShard<cluster::Request> locks;
    locks[other].locks.add(cluster::slot_of("a"));
    run([&](const auto& done) { sleeper.lock(locks, false, done); });
    const auto is_woken = std::make_shared<bool>(false);
    process.after(
        0, [&] { sleeper.await({{other, {"a"}}}, false, [is_woken] { *is_woken = true; }); });
    locks[home].locks.add(cluster::slot_of("b"));
    run([&](const auto& done) { writer.lock(locks, true, done); });
    cluster::ByShard<std::string> operations;
    for (const char* key : {"a", "b"})
      cluster::append_operation(&operations[shard_of(key)], {EntryKind::kSet, key, "value"});
    if (*is_woken) nodes.world.fail("the client is woken too early");
    run([&](const auto& done) { writer.commit(operations, home, done); });
    nodes.world.run_for(50 * cluster_sim::kMillisecond);
    if (!*is_woken) nodes.world.fail("the client still waits");
  };
  planted_bug = "apply-wakes-no-client";
  const std::string failure = cluster_sim::run_script(1, 3, script, false, 3).failure;
  planted_bug = {};
  EXPECT_TRUE(failure.ends_with("still waits")) << failure;
  EXPECT_EQ(cluster_sim::run_script(1, 3, script, false, 3).failure, "");
}

// The sweeper deletes the head of an expired collection, which a transaction may still have seen.
TEST(TransactionSimulation, BackgroundWorkGivesWayToLocks) {
  const auto script = [](cluster_sim::Cluster& nodes) {
    nodes.world.run_for(2 * kSecond);
    cluster_sim::Process& leader = *nodes.leaders(1).at(0);
    cluster::Span span(&leader.coordinator(), cluster::LockMode::kExclusive);
    cluster::ByShard<cluster::Request> locks;
    locks[0].locks.add(cluster::slot_of("head"));
    leader.after(0, [&] { span.lock(locks, false, [](const cluster::Responses&) {}); });
    nodes.world.run_for(kSecond);
    const auto replica = leader.led_replica(1);
    const auto sweep = [&](std::string_view key) {
      Commit commit;
      commit.del(key);
      return cluster::check_unlocked(replica->shard->engine(), commit, replica->participant.locks);
    };
    nodes.world.expect(sweep("another head"), "sweeping an unlocked key");
    if (sweep("head").ok()) nodes.world.fail("a locked key is swept");
  };
  planted_bug = "sweep-ignores-locks";
  EXPECT_NE(cluster_sim::run_script(1, 3, script, false, 1).failure, "");
  planted_bug = {};
  EXPECT_EQ(cluster_sim::run_script(1, 3, script, false, 1).failure, "");
}

// Node 4 replaces the dead node 3. Two of four voters can elect nobody, unless they know that the
// removal is committed.
TEST(ClusterSimulation, ALeaderMayDieOnceItShowsTheRemovalOfADeadVoter) {
  const auto script = [](cluster_sim::Cluster& nodes) {
    using enum cluster::MemberChange;
    const auto lose = [&](cluster::NodeId id) {
      nodes.machines.at(id).is_retired = true;
      nodes.kill(nodes.machines.at(id));
    };
    const auto shape = [&] { return nodes.process(1)->host().find(1)->state().shape; };
    lose(3);
    for (const cluster::MemberChange change : {kAdd, kPromote, kRemove}) {
      nodes.world.run_for(3 * kSecond);
      const uint64_t target =
          change == kAdd ? 4 : shape().members.on_node(change == kRemove ? 3 : 4);
      nodes.process(1)->host().post(1, 1, [&, change, target](cluster::RaftGroup* group) {
        EXPECT_TRUE(group->change_members(change, target, shape().members_index).ok());
      });
    }
    nodes.on_applied = [&](cluster_sim::Process& process) {
      if (process.id() == 1 && shape().members.on_node(3) == 0) nodes.cuts = {{1, 2}, {1, 4}};
    };
    ASSERT_TRUE(nodes.world.run_until(kSecond, [&] { return !nodes.cuts.empty(); }));
    nodes.on_applied = [](cluster_sim::Process& /*process*/) {};
    lose(1);
    EXPECT_TRUE(nodes.world.run_until(20 * kSecond, [&] { return !nodes.leaders(1).empty(); }));
  };
  for (uint64_t seed = 1; seed <= 5; ++seed)
    EXPECT_EQ(cluster_sim::run_script(seed, 4, script, false, 1).failure, "");
}

// Node 1 proposes to remove node 2 and crashes. Node 2 may then win, and commit its own removal.
// Node 1 then crashes again, perhaps before it learns of the commit.
void remove_one_of_two_voters(cluster_sim::Cluster& nodes) {
  nodes.world.run_for(kSecond);
  nodes.cuts.insert({2, 1});
  nodes.process(1)->host().post(1, 1, [](cluster::RaftGroup* group) {
    const uint64_t index = group->replica().state().shape.members_index;
    EXPECT_TRUE(group->change_members(cluster::MemberChange::kRemove, 2, index).ok());
  });
  nodes.world.run_for(kSecond / 4);
  nodes.kill(nodes.machines.at(1));
  nodes.cuts.clear();
  nodes.on_applied = [&nodes, has_crashed = false](cluster_sim::Process& process) mutable {
    const auto replica = process.host().find(1);
    if (replica == nullptr || replica->state().shape.members.has(replica->id)) return;
    if (process.led_replica(1) != nullptr)
      nodes.world.fail("a removed leader serves reads that no voter confirms");
    if (!std::exchange(has_crashed, true)) nodes.kill(nodes.machines.at(1));
  };
  const auto is_over = [&] {
    return nodes.process(2)->host().find(1) == nullptr && !nodes.leaders(1).empty();
  };
  if (!nodes.world.run_until(20 * kSecond, is_over)) nodes.world.fail("the quorum is lost");
}

TEST(ClusterSimulation, ARemovedVoterStaysUntilAnotherKnowsOfIt) {
  const auto count_failures = [](std::string_view bug) {
    planted_bug = bug;
    int failures = 0;
    for (uint64_t seed = 1; seed <= 10; ++seed) {
      if (!cluster_sim::run_script(seed, 2, remove_one_of_two_voters).failure.empty()) ++failures;
    }
    return failures;
  };
  EXPECT_GT(count_failures("removed-on-its-own-word"), 0);
  EXPECT_GT(count_failures("removed-leader-serves"), 0);
  EXPECT_EQ(count_failures({}), 0);
}

// Returns the leader of shard 1.
cluster::NodeId fill_all_disks(cluster_sim::Cluster& nodes) {
  nodes.world.run_for(2 * cluster_sim::kSecond);
  for (auto& [id, machine] : nodes.machines)
    nodes.world.expect(cluster_sim::fill_disk(*machine.env), "filling a disk");
  nodes.world.run_for(3 * cluster_sim::kSecond);
  return nodes.leaders(1).at(0)->id();
}

// Clients get CLUSTERDOWN after 3 s without a leader.
TEST(ClusterSimulation, FullDisksDoNotDelayASuccessor) {
  for (const bool dies : {false, true}) {
    const auto script = [dies](cluster_sim::Cluster& nodes) {
      cluster_sim::Machine& leader = nodes.machines.at(fill_all_disks(nodes));
      leader.is_retired = true;
      dies ? nodes.kill(leader)
           : leader.process->host().find(1)->mark_damaged(Status::corruption("a test"));
      const auto has_successor = [&] {
        const auto leaders = nodes.leaders(1);
        return leaders.size() == 1 && leaders[0]->id() != leader.id();
      };
      EXPECT_TRUE(nodes.world.run_until(3 * cluster_sim::kSecond, has_successor)) << dies;
    };
    EXPECT_EQ(cluster_sim::run_script(1, 3, script).failure, "");
  }
}

// Prints the trace if ASHLAR_SEED is set.
TEST(ClusterSimulation, Replay) {
  const uint64_t seed = environment_number("ASHLAR_SEED", 0);
  const Outcome outcome = simulate(seed, Focus::kNone, seed != 0);
  std::cout << "trace " << outcome.trace << "\n";
  EXPECT_TRUE(outcome.failure.empty()) << outcome.failure;
}

// Among all kinds of faults, these bugs can take over a hundred seeds.
Focus focus_for(std::string_view bug, Focus usual) {
  if (bug == "node-uses-own-clock" || bug == "rewind-revives-keys") return Focus::kClocks;
  if (bug == "read-without-read-index" || bug == "receipt-ignored") return Focus::kPartitions;
  if (bug == "unique-value-not-locked") return Focus::kNone;
  return bug == "ack-before-sync" ? Focus::kPowerCuts : usual;
}

void find_planted_bug(Simulate run, std::string_view bug, Focus usual_focus) {
  constexpr uint64_t kMaximumSeeds = 3000;
  const Focus focus = focus_for(bug, usual_focus);
  for (uint64_t seed = 1; seed <= kMaximumSeeds; ++seed) {
    planted_bug = bug;
    const std::string failure = run(seed, focus, false).failure;
    planted_bug = {};
    if (failure.empty()) continue;
    std::cout << "seed " << seed << " " << failure.substr(0, failure.find('\n')).substr(0, 100)
              << "\n";
    EXPECT_EQ(run(seed, focus, false).failure, "") << "the seed also fails without the bug";
    return;
  }
  FAIL() << "no seed fails";
}

std::string name_of_test(const testing::TestParamInfo<const char*>& tested) {
  std::string name = tested.param;
  std::ranges::replace(name, '-', '_');
  return name;
}

class PlantedBug : public testing::TestWithParam<const char*> {};
class PlantedBugOfTransactions : public PlantedBug {};

TEST_P(PlantedBug, IsFound) {
  find_planted_bug(simulate, GetParam(), Focus::kNone);
}

TEST_P(PlantedBugOfTransactions, IsFound) {
  find_planted_bug(simulate_transactions, GetParam(), Focus::kHandovers);
}

Outcome simulate_bookings(uint64_t seed, Focus /*focus*/, bool prints_trace) {
  const auto script = [](cluster_sim::Cluster& nodes) {
    nodes.world.run_for(2 * kSecond);
    nodes.delays_calls = nodes.delays_many_calls = nodes.world.random.one_in(2);
    book_rooms(nodes, nodes.world.now() + 10 * kSecond, kSecond / 2);
    nodes.world.run_for(15 * kSecond);
  };
  return cluster_sim::run_script(seed, 3, script, prints_trace, 2, true);
}

// [QUERY-1] [LOCK-4]
TEST(TransactionSimulation, PlantedBugsOfQueriesAreFound) {
  for (const char* bug :
       {"phantom-not-traced", "phantom-not-locked", "document-not-traced", "trace-ends-at-last-row",
        "write-passes-held-read", "read-passes-held-write"}) {
    SCOPED_TRACE(bug);
    find_planted_bug(simulate_bookings, bug, Focus::kNone);
  }
}

TEST(LastingFaultSimulation, PlantedBugIsFound) {
  find_planted_bug(cluster_sim::simulate_lasting_fault, "cut-link-unnoticed", Focus::kNone);
}

INSTANTIATE_TEST_SUITE_P(ClusterSimulation, PlantedBug,
                         testing::Values("raft-log-not-synced", "read-without-read-index",
                                         "reply-before-majority", "applied-index-apart",
                                         "unknown-fate-denied", "node-uses-own-clock",
                                         "rewind-revives-keys", "ack-before-sync"),
                         name_of_test);
// The long suite sets ASHLAR_SEEDS.
std::vector<const char*> bugs_of_transactions() {
  std::vector<const char*> bugs{"abort-keeps-branch",   "decision-deleted-early",
                                "locks-not-rebuilt",    "read-passes-lock",
                                "apply-can-be-refused", "cut-reads-not-checked",
                                "prefix-locks-nothing", "unique-value-not-locked"};
  if (environment_number("ASHLAR_SEEDS", 0) != 0)
    bugs.insert(bugs.end(), {"receipt-ignored", "cut-skips-wait", "cut-skips-pause",
                             "cut-lacks-overlay", "undecided-branch-overlaid", "running-cut-joined",
                             "old-pin-unchecked", "check-before-pin", "move-to-cut-unchecked"});
  return bugs;
}

INSTANTIATE_TEST_SUITE_P(TransactionSimulation, PlantedBugOfTransactions,
                         testing::ValuesIn(bugs_of_transactions()), name_of_test);

}  // namespace ashlar::cluster_simulation_test

// This program has its own build of the group layer, whose planted bugs it switches at run time.
bool ashlar::mutant_is_on(std::string_view name) {
  return cluster_simulation_test::planted_bug.find(name) != std::string_view::npos;
}
