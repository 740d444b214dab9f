"""Nodes come and go and shards are split, under load and under kills."""
import collections
import contextlib
import random
import time

import pytest

from faulty_cluster import FaultyCluster
from linearizability import check
from servers import wait_until
from recorded_load import Workload


@contextlib.contextmanager
def under_load(cluster, **options):
    """Nothing may be lost during the block, and the cluster has to settle after it."""
    with Workload(cluster, "load", has_readers=False, **options) as workload:
        assert workload.await_writes(60), cluster.status()
        yield workload
        cluster.settle()
        assert workload.await_writes(60), cluster.status()
    workload.read_all()
    check(workload.history)
    cluster.check_replicas()


def count_in_logs(nodes, text):
    return sum(node.log.read_text().count(text) for node in nodes)


def test_growing_from_three_to_five_nodes_moves_few_replicas_without_errors(tmp_path):
    with FaultyCluster(tmp_path, shards=5) as cluster:
        with under_load(cluster, timeouts=[60, 60]) as workload:
            cluster.join()
            cluster.join()
        # The last three end transactions, as a concurrent write would.
        assert set(workload.errors) <= {"MOVED", "TRYAGAIN", "CONFLICT", "TXCONFLICT", "TXABORTED"}
        shards = cluster.shard_table().values()
        voters = collections.Counter(",".join(shard["voters"] for shard in shards).split(","))
        assert list(voters.values()) == [3] * 5
        # Six shards' replicas have to move, and each new node gets one of meta.
        assert count_in_logs(cluster.nodes, "replica created") <= 6 + 2 + 1


def test_a_replaced_node_that_returns_is_refused(tmp_path):
    with FaultyCluster(tmp_path, shards=1) as cluster, under_load(cluster):
        old = cluster.leader_of("key")
        old.kill()
        new = cluster.join()
        cluster.leaving.append(old)
        wait_until(lambda: cluster.command("ASH.CLUSTER", "REPLACE", cluster.address_of(old),
                                           cluster.address_of(new)) == "OK")
        cluster.settle()
        cluster.restart(old)
        assert old.process.wait(60) == 0
        assert "was removed from the cluster" in old.log.read_text()


def test_shrinking_to_one_node_leaves_no_read_waiting(tmp_path):
    with FaultyCluster(tmp_path, nodes=2, shards=2) as cluster:
        with under_load(cluster, timeouts=[30] * 8):
            cluster.remove(cluster.nodes[1])


def test_a_node_that_missed_a_split_helps_to_elect_the_new_shards_leader(tmp_path):
    with FaultyCluster(tmp_path, "--cluster-log-size", "16K", shards=1) as cluster:
        first, _, absent = cluster.nodes
        absent.kill()
        client = cluster.client()
        assert client("SET", "{a}upper", "kept") == "OK"
        assert client("ASH.CLUSTER", "SPLIT", 1) == 2
        for number in range(150):
            assert client("SET", "{b}lower", number) == "OK"
        assert client("SET", "{a}other", 1) == "OK"
        first.kill()
        absent.start()
        assert client("GET", "{a}upper") == b"kept"
        assert "snapshot installed" in absent.log.read_text()


def test_a_node_that_has_just_joined_does_not_deny_the_others(tmp_path):
    with FaultyCluster(tmp_path, shards=1) as cluster:
        newcomer = cluster.join()
        for founder in cluster.nodes[:3]:
            reply = newcomer.call("ASH.CLUSTER", "RESUME", cluster.address_of(founder))
            assert reply.split()[0] in ("OK", "TRYAGAIN", "CLUSTERDOWN", "UNCERTAIN"), reply


def kill_repeatedly(cluster, generator, rounds):
    """Each node gets a little longer, so that the kills meet ever later steps."""
    for number in range(rounds):
        time.sleep(generator.uniform(0, 0.1) * number)
        nodes = cluster.running()
        for node in generator.sample(nodes, generator.choice([1, 1, len(nodes)])):
            node.kill()
            cluster.restart(node)


@pytest.mark.long
@pytest.mark.parametrize("seed", range(8))
def test_kills_during_an_adoption_and_its_splits_and_moves_lose_nothing(tmp_path, seed):
    """A standalone folder is moved, copied to the other founders, and split."""
    generator = random.Random(seed)
    keys = [f"key{number}" for number in range(300)]
    with contextlib.closing(FaultyCluster(tmp_path, shards=3)) as cluster:
        owner = cluster.nodes[1]
        flags, owner.flags = owner.flags, []
        owner.start().connect().pipeline([["SET", key, key] for key in keys])
        assert owner.stop() == 0
        owner.flags = flags
        for node in cluster.nodes:
            node.start()
        for _ in range(4):
            time.sleep(generator.uniform(0, 0.15))
            owner.kill()
            owner.start()
        with under_load(cluster):
            kill_repeatedly(cluster, generator, 6)
        client = cluster.client()
        assert [client("GET", key).decode() for key in keys] == keys
        assert len(cluster.shard_table()) == 3


@pytest.mark.long
@pytest.mark.parametrize("seed", range(8))
def test_kills_during_a_split_and_a_move_lose_nothing(tmp_path, seed):
    generator = random.Random(seed)
    with FaultyCluster(tmp_path, shards=1) as cluster, under_load(cluster):
        while len(cluster.shard_table()) < 2:
            leader = cluster.client()
            assert leader("SET", "key", 1) == "OK"
            node = next(each for each in cluster.nodes if each.port == leader.port)
            node.connect().send("ASH.CLUSTER", "SPLIT", 1)
            time.sleep(generator.uniform(0, 0.15))
            node.kill()
            node.start()
            cluster.settle()
        cluster.join()
        cluster.remove(cluster.nodes[0])
        kill_repeatedly(cluster, generator, 6)
