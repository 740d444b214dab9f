"""Histories of real clients under faults must be linearizable, and leave equal replicas.

ASHLAR_HISTORIES is the number of random ones in the long suite, and ASHLAR_SEED chooses them.
"""
import contextlib
import os
import random
import time

import pytest

from disks import lose_unsynced_writes, mount_ext4
from faulty_cluster import FaultyCluster
from linearizability import check
from recorded_load import Workload

HISTORIES = int(os.environ.get("ASHLAR_HISTORIES", 200))
SEED = int(os.environ.get("ASHLAR_SEED", 1))
HISTORIES_PER_CLUSTER = 5
# A fault lasts until the rest of the cluster takes writes, but no longer than this.
LONGEST_FAULT_SECONDS = 6
EXPECTED_ERRORS = {"MOVED", "TRYAGAIN", "CLUSTERDOWN", "UNCERTAIN", "BROKEN", "CONFLICT",
                   "TXCONFLICT", "TXABORTED"}


class Nemesis:
    """Each fault ends before its method returns. Changes of the cluster go on in the background,
    so the next fault hits them."""

    FAULTS = ["kill_leader", "kill_briefly", "kill_all", "pause_leader", "pause_cut_off_leader",
              "isolate_leader", "deafen_leader", "mute_leader", "cut_random_links",
              "disturb_messages", "disturb_and_isolate"]

    def __init__(self, cluster, workload, generator):
        self.cluster = cluster
        self.workload = workload
        self.random = generator

    def leader(self):
        self.workload.await_writes(LONGEST_FAULT_SECONDS)
        rows = self.cluster.command("CLUSTER", "SLOTS")
        ports = [row[2][1] for row in rows]
        leaders = [node for node in self.cluster.running() if node.port in ports]
        return self.random.choice(leaders or self.cluster.members())

    def hold(self):
        self.workload.await_writes(LONGEST_FAULT_SECONDS)
        time.sleep(self.random.uniform(0, 0.5))

    def hold_and_heal(self):
        self.hold()
        self.cluster.heal()

    def kill_leader(self):
        node = self.leader()
        node.kill()
        self.hold()
        self.cluster.restart(node)

    def kill_briefly(self):
        for _ in range(3):
            time.sleep(self.random.uniform(0, 0.4))
            node = self.random.choice(self.cluster.running())
            node.kill()
            self.cluster.restart(node)

    def kill_all(self, while_down=lambda node: None):
        time.sleep(self.random.uniform(0, 0.4))
        nodes = self.cluster.running()
        for node in nodes:
            node.process.kill()
        for node in nodes:
            node.kill()
            while_down(node)
        for node in nodes:
            self.cluster.restart(node)
        self.hold()

    def cut_all_power(self):
        self.kill_all(lambda node: lose_unsynced_writes(node.dir.parent))

    def pause_leader(self):
        with self.cluster.paused(self.leader()):
            self.hold()

    def pause_cut_off_leader(self):
        """It wakes up without any sign that it was replaced."""
        node = self.leader()
        with self.cluster.paused(node):
            self.cluster.isolate(node)
            self.hold()
            time.sleep(0.6)  # for its reader to send anew
        time.sleep(0.5)
        self.cluster.heal()

    def isolate_leader(self):
        self.cluster.isolate(self.leader())
        self.hold_and_heal()

    def deafen_leader(self):
        self.cluster.cut(self.cluster.nodes, [self.leader()])
        self.hold_and_heal()

    def mute_leader(self):
        self.cluster.cut([self.leader()], self.cluster.nodes)
        self.hold_and_heal()

    def cut_random_links(self):
        for _ in range(len(self.cluster.members())):
            sender, receiver = self.random.sample(self.cluster.members(), 2)
            self.cluster.cut([sender], [receiver])
        time.sleep(1.5)
        self.hold_and_heal()

    def disturb_messages(self):
        self.cluster.network.is_unruly = True
        time.sleep(1.5)
        self.hold_and_heal()

    def disturb_and_isolate(self):
        self.cluster.network.is_unruly = True
        self.isolate_leader()

    def join(self):
        self.cluster.join()

    def remove(self):
        self.cluster.remove(self.random.choice(self.cluster.members()))

    def resize(self):
        count = len(self.cluster.members())
        self.join() if count < self.random.choice([3, 4, 4, 5]) else self.remove()

    def split(self):
        """It may fail, or stay uncertain."""
        shard = self.random.choice(list(self.cluster.shard_table()))
        self.random.choice(self.cluster.members()).call("ASH.CLUSTER", "SPLIT", shard)


def run_history(cluster, name, faults):
    print(f"history {name}: {' '.join(faults)}")
    with Workload(cluster, name) as workload:
        nemesis = Nemesis(cluster, workload, random.Random(name))
        assert workload.await_writes(60), cluster.status()
        for fault in faults:
            getattr(nemesis, fault)()
        has_recovered = workload.await_writes(120)
    check(workload.history)
    assert has_recovered, cluster.status()
    cluster.settle()
    workload.read_all()
    check(workload.history)
    cluster.check_replicas()
    assert set(workload.errors) <= EXPECTED_ERRORS
    # It would be rebuilt, which hides the bug.
    for node in cluster.nodes:
        assert "damaged" not in node.log.read_text(), node.log


def make_faulty_cluster(folder, **options):
    return FaultyCluster(folder, "--cluster-log-size", "16K", **options)


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    with make_faulty_cluster(tmp_path_factory.mktemp("cluster"), shards=1) as cluster:
        yield cluster


SHORT_HISTORIES = {
    "paused_leader": ["pause_cut_off_leader"],
    "partitions": ["isolate_leader", "disturb_messages", "mute_leader"],
    "kills": ["kill_briefly", "kill_all"],
    "changes": ["split", "join", "kill_leader", "remove", "deafen_leader"],
}


@pytest.mark.parametrize("name", SHORT_HISTORIES)
def test_a_short_history_is_linearizable(shared_cluster, name):
    run_history(shared_cluster, name, SHORT_HISTORIES[name])


@pytest.mark.long
@pytest.mark.parametrize("first", range(0, HISTORIES, HISTORIES_PER_CLUSTER))
def test_random_histories_are_linearizable(tmp_path, first):
    generator = random.Random(f"{SEED} {first}")
    with make_faulty_cluster(tmp_path, nodes=generator.choice([3, 3, 3, 4]),
                             shards=generator.choice([1, 1, 2, 3])) as cluster:
        for number in range(first, min(first + HISTORIES_PER_CLUSTER, HISTORIES)):
            change = generator.choice([[], [], ["resize"], ["resize"], ["split"]])
            run_history(cluster, f"{SEED}-{number}",
                        change + generator.choices(Nemesis.FAULTS, k=2))


@pytest.mark.long
def test_histories_with_power_cuts_are_linearizable(tmp_path):
    generator = random.Random(SEED)
    cluster = make_faulty_cluster(tmp_path, shards=2)
    with contextlib.ExitStack() as cleanup:
        for node in cluster.nodes:
            node.dir = mount_ext4(node.folder, 512, cleanup) / "db"
        cleanup.enter_context(cluster)
        for number, fault in enumerate(["split", *generator.sample(Nemesis.FAULTS, 5)]):
            run_history(cluster, f"{SEED}-{number}", [fault, "cut_all_power", "cut_all_power"])
