"""Histories of transactions through the gateways must be strictly serializable under faults.

The long suite has ASHLAR_HISTORIES of them, with the seeds from ASHLAR_SEED on. A seed fixes the
faults, not the timing. ASHLAR_HISTORY_CHECKER names the program of tests/check_history.cc.
"""
import collections
import copy
import random

import pytest

from servers import wait_until
from test_cluster_histories import EXPECTED_ERRORS, HISTORIES, SEED, Nemesis, make_faulty_cluster
from transaction_load import TransactionLoad, find_anomaly

HISTORIES_PER_CLUSTER = 10
WAYS = {"by_command", "by_cluster_port", "by_pipeline", "by_multi", "by_watch", "by_script",
        "by_begin", "by_reading", "by_snapshot", "by_crowd"}


def run_history(cluster, seed, faults, ways=frozenset()):
    """It ends once each of the ways has committed a transaction."""
    with TransactionLoad(cluster, f"history{seed}") as load:
        nemesis = Nemesis(cluster, load, random.Random(seed))
        assert load.await_writes(60), cluster.status()
        for fault in faults:
            getattr(nemesis, fault)()
        assert load.await_writes(120), cluster.status()
        wait_until(lambda: ways <= {each.way for each in load.history
                                    if each.outcome == "committed"}, 120)
    load.read_all()
    print(f"history {seed}:", *faults,
          dict(collections.Counter(each.outcome for each in load.history)))
    file = cluster.folder / f"{load.name}.txt"
    assert find_anomaly(load.history, file) == "", file
    assert {error for error in load.errors if error.split()[0] not in EXPECTED_ERRORS} == set()
    return load.history


def index_documents(cluster):
    assert cluster.nodes[0].gateway()("ASH.INDEX", "CREATE", "name", "FIELD", "name") == "OK"


def check_nodes(cluster):
    cluster.settle()
    cluster.check_replicas()
    for node in cluster.nodes:
        assert "damaged" not in node.log.read_text(), node.log


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with make_faulty_cluster(tmp_path_factory.mktemp("cluster"), shards=3, gateway=True) as made:
        index_documents(made)
        yield made


@pytest.fixture(scope="module")
def history(cluster):
    return run_history(cluster, 1, ["split", "kill_leader"], WAYS)


def test_short_histories_are_strictly_serializable(cluster, history):
    run_history(cluster, 2, ["join", "isolate_leader"], WAYS)
    check_nodes(cluster)


def first_writer(history):
    return next(each for each in history if each.outcome == "committed" and
                any(kind == "append" for kind, _, _ in each.operations))


def show_a_refused_write(history):
    first_writer(history).outcome = "refused"


def lose_a_write(history):
    key, number = next((key, *numbers) for kind, key, numbers in first_writer(history).operations
                       if kind == "append")
    for each in history:
        for kind, read_key, numbers in each.operations:
            if (kind, read_key) == ("read", key) and number in numbers:
                numbers.remove(number)


def read_stale_lists(history):
    history.append(copy.deepcopy(history[-1]))
    history[-1].operations = [("read", key, []) for _, key, _ in history[-1].operations]


def read_half_a_transaction(history):
    """The reader overlaps everything, so the order of time plays no part."""
    history.append(copy.deepcopy(history[-1]))
    history[-1].begin_ns = 0
    appended = next(keys for each in history if each.outcome == "committed" and len(
        keys := {key for kind, key, _ in each.operations if kind == "append"}) > 1).pop()
    next(numbers for _, key, numbers in history[-1].operations if key == appended).clear()


@pytest.mark.parametrize("doctor, names", [
    (show_a_refused_write, ("G1a",)), (lose_a_write, ("lost update", "internal")),
    (read_stale_lists, ("G-single-realtime", "G2-realtime")),
    (read_half_a_transaction, ("G-single", "G2"))])
def test_a_doctored_history_is_caught(history, tmp_path, doctor, names):
    doctored = copy.deepcopy(history)
    doctor(doctored)
    assert find_anomaly(doctored, tmp_path / "history.txt").startswith(names)


@pytest.mark.long
@pytest.mark.parametrize("first", range(SEED, SEED + HISTORIES, HISTORIES_PER_CLUSTER))
def test_random_histories_are_strictly_serializable(tmp_path, first):
    shards = random.Random(first).choice([2, 3, 4])
    with make_faulty_cluster(tmp_path, shards=shards, gateway=True) as cluster:
        index_documents(cluster)
        for seed in range(first, min(first + HISTORIES_PER_CLUSTER, SEED + HISTORIES)):
            generator = random.Random(f"faults {seed}")
            change = generator.choice([[], [], [], ["split"], ["resize"]])
            run_history(cluster, seed, [*change, generator.choice(Nemesis.FAULTS)])
            if change:
                cluster.settle()
        check_nodes(cluster)
