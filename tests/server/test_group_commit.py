"""Concurrent ASH.COMMITs share a commit and stay serializable, on one server and in a cluster."""
import concurrent.futures
import contextlib
import os
import signal

import pytest

from cluster import Cluster
from servers import Ashlar, wait_until

CLIENTS = 20


@pytest.fixture(scope="module", params=["standalone", "cluster"])
def node(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("group")
    flags = ("--durability", "disk", "--threads", 1, "--memory", "64M")
    if request.param == "cluster":
        cluster = Cluster(folder, *flags, nodes=1, shards=1).start()
        yield cluster.nodes[0]
        cluster.stop()
    else:
        server = Ashlar(folder, *flags).start()
        yield server
        assert server.stop() == 0


def begin(node, *commands, isolation=()):
    client = node.connect()
    assert client.pipeline([["ASH.BEGIN", *isolation], *commands])[0] == "OK"
    return client


def commit_together(node, clients):
    """The server finds all commits in one round of its event loop. Returns the replies' codes."""
    node.process.send_signal(signal.SIGSTOP)
    os.waitpid(node.process.pid, os.WUNTRACED)
    for client in clients:
        client.send("ASH.COMMIT")
    node.process.send_signal(signal.SIGCONT)
    return [client.read().split()[0] for client in clients]


def test_independent_transactions_share_a_commit(node):
    observer, subscriber = node.connect(), node.connect()
    subscriber("SUBSCRIBE", "news")
    keys = [f"{{t}}own{number}" for number in range(CLIENTS)]
    clients = [begin(node, ["INCR", key], ["PUBLISH", "news", key]) for key in keys]
    before = int(observer.info()["ashlar_commits"])
    assert commit_together(node, clients) == ["OK"] * CLIENTS
    assert int(observer.info()["ashlar_commits"]) - before <= CLIENTS // 2
    assert observer("MGET", *keys) == [b"1"] * CLIENTS
    assert {subscriber.read()[2].decode() for _ in keys} == set(keys)


def test_a_lone_clients_pipeline_takes_few_syncs(tmp_path):
    server = Ashlar(tmp_path, "--durability", "disk").start()
    client = server.connect()

    def count_batches():
        before = int(client.info()["ashlar_batches"])
        assert client.pipeline([["SET", key, bytes(17_000)] for key in range(3)]) == ["OK"] * 3
        return int(client.info()["ashlar_batches"]) - before

    try:
        wait_until(lambda: all(count_batches() <= 2 for _ in range(5)))
    finally:
        assert server.stop() == 0


@pytest.mark.parametrize("kind", ["lost update", "write skew", "phantom", "snapshot"])
def test_only_one_of_conflicting_transactions_commits(node, kind):
    keys = [f"{{t}}{kind}{number}" for number in range(4)]
    clients = [begin(node, *{
        "lost update": [["INCR", keys[0]]],
        "write skew": [["MGET", *keys], ["SET", key, 1]],
        "phantom": [["KEYS", f"{{t}}{kind}*"], ["SET", key, 1]],
        "snapshot": [["SET", keys[0], 1]],
    }[kind], isolation=["SNAPSHOT"] if kind == "snapshot" else []) for key in keys]
    assert sorted(commit_together(node, clients)) == ["OK"] + ["TXCONFLICT"] * 3
    assert [value for value in clients[0]("MGET", *keys) if value] == [b"1"]


def test_a_unique_index_holds_within_a_group(server, client):
    client("ASH.INDEX", "CREATE", "names", "FIELD", "name", "UNIQUE")
    clients = [begin(server, ["SET", f"user:{number}", '{"name": "same"}']) for number in range(4)]
    assert sorted(commit_together(server, clients)) == ["OK"] + ["TXCONFLICT"] * 3
    assert client("DBSIZE") == 1


def test_a_group_that_is_too_large_is_committed_one_by_one(node):
    value = bytes(50_000)
    large = begin(node)
    count = 0
    while large("SET", f"{{t}}large{count}", value) == "OK":
        count += 1
    small = [begin(node, ["SET", f"{{t}}small{number}", value]) for number in range(4)]
    assert commit_together(node, [*small[:2], large, *small[2:]]) == ["OK"] * 5
    assert large("EXISTS", "{t}small0", "{t}small3", f"{{t}}large{count - 1}") == 3
    assert "without ASH.BEGIN" in large("ASH.ROLLBACK")


def test_grouped_transactions_are_atomic_and_durable_across_a_crash(node):
    acknowledged = [0] * 8

    def increment(number):
        keys = [f"{{t}}left{number}", f"{{t}}right{number}"]
        client = node.connect()
        with contextlib.suppress(OSError):
            while True:
                commands = [["ASH.BEGIN"], *(["INCR", key] for key in keys), ["ASH.COMMIT"]]
                assert client.pipeline(commands)[-1] == "OK"
                acknowledged[number] += 1
        return keys

    with concurrent.futures.ThreadPoolExecutor(len(acknowledged)) as pool:
        results = pool.map(increment, range(len(acknowledged)))
        try:
            wait_until(lambda: min(acknowledged) >= 20)
        finally:
            node.kill()
    client = node.start().connect()
    wait_until(lambda: client("EXISTS", "{t}") == 0)
    for keys, count in zip(results, acknowledged):
        left, right = map(int, client("MGET", *keys))
        assert left == right and left in (count, count + 1)
