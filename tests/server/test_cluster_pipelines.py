"""A node runs the parts of a pipeline concurrently by shard."""
import concurrent.futures
import hashlib
import os
import random
import socket
import struct

import pytest

from client import Error, encode
from cluster import Cluster
from faulty_cluster import FaultyCluster
from servers import wait_until

KEYS = [f"user:{number}" for number in range(200)]
INCREMENT = "return redis.call('INCR', KEYS[1])"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("pipelines"), "--memory", "256M",
                   "--client-memory", "32M", nodes=1, shards=8)
    try:
        yield made.start()
    finally:
        made.stop()


@pytest.fixture
def node(cluster):
    assert cluster.client()("FLUSHALL") == "OK"
    return cluster.nodes[0]


def send_all(client, commands):
    client.socket.sendall(b"".join(encode(*command) for command in commands))


@pytest.mark.parametrize("style", ["plain", "multi", "script"])
def test_a_pipeline_takes_few_commits(node, style):
    client = node.connect()
    before = int(client.info()["ashlar_batches"])
    client.pipeline([command for key in KEYS for command in {
        "plain": [["INCR", key]],
        "multi": [["MULTI"], ["INCR", key], ["EXEC"]],
        "script": [["EVAL", INCREMENT, 1, key]]}[style]])
    assert int(client.info()["ashlar_batches"]) - before < len(KEYS) // 2
    assert client.pipeline([["GET", key] for key in KEYS]) == [b"1"] * len(KEYS)


def random_commands(chooser):
    key, other = chooser.choices(KEYS[:12], k=2)
    queue = f"{{{key}}}queue"
    if chooser.random() < 0.8:
        return chooser.choice([
            [["INCR", key]], [["GET", key]], [["SET", key, chooser.randrange(100)]], [["DEL", key]],
            [["RPUSH", queue, other]], [["LRANGE", queue, 0, -1]], [["LPOP", key]],
            [["MULTI"], ["INCR", key], ["LPOP", queue], ["EXEC"]], [["EVAL", INCREMENT, 1, key]]])
    script = f"{INCREMENT} -- {chooser.random()}"
    return chooser.choice([
        [["DBSIZE"]], [["PING"]], [["SELECT", 0]], [["SELECT", 1]], [["NOSUCH"]], [["GET"]],
        [["MGET", key, other]], [["WATCH", key]], [["UNWATCH"]], [["MULTI"], ["EXEC"]],
        [["MULTI"], ["INCR", key], ["INCR", other], ["EXEC"]],
        [["MULTI"], ["INCR", key], ["DISCARD"]], [["RPUSH", queue, 1], ["BLPOP", queue, 0]],
        [["WATCH", key], ["INCR", other], ["INCR", key], ["MULTI"], ["DEL", key], ["EXEC"]],
        [["ASH.BEGIN"], ["INCR", key], ["INCR", other], ["ASH.COMMIT"]],
        [["EVAL", script, 1, key],
         ["EVALSHA", hashlib.sha1(script.encode()).hexdigest(), 1, other]]])


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_pipeline_answers_like_its_commands_one_at_a_time(node, protocol):
    chooser = random.Random(protocol)
    commands = [command for _ in range(300) for command in random_commands(chooser)]
    replies = node.connect(protocol).pipeline(commands)
    client = node.connect(protocol)
    assert client("FLUSHALL") == "OK"
    assert replies == [client(*command) for command in commands]


def test_the_session_applies_to_all_parts(node):
    client = node.connect()
    assert client("ACL", "SETUSER", "narrow", "on", ">password", "~user:?", "+@all") == "OK"
    increments = [["INCR", key] for key in KEYS[:20]]
    send_all(client, [["CLIENT", "REPLY", "OFF"], *increments, ["CLIENT", "REPLY", "ON"],
                      ["AUTH", "narrow", "password"], *increments, ["QUIT"], *increments])
    replies = [str(client.read()).split()[0] for _ in range(23)]
    assert replies == ["OK"] * 2 + ["2"] * 10 + ["NOPERM"] * 10 + ["OK"]
    assert client.file.read() == b"" and node.call("GET", KEYS[0]) == b"2"


def test_a_blocked_command_holds_back_what_follows(node):
    client, other = node.connect(), node.connect()
    increments = [["INCR", key] for key in KEYS]
    send_all(client, [*increments, ["BLPOP", "queue", 0], *increments])
    assert [client.read() for _ in KEYS] == [1] * len(KEYS)
    wait_until(lambda: other.info()["blocked_clients"] == "1")
    assert other.pipeline([["GET", key] for key in KEYS]) == [b"1"] * len(KEYS)
    other("RPUSH", "queue", "x")
    assert client.read() == [b"queue", b"x"]
    assert [client.read() for _ in KEYS] == [2] * len(KEYS)


def test_a_half_closed_connection_gets_all_replies(node):
    client = node.connect()
    send_all(client, [["INCR", key] for key in KEYS])
    client.socket.shutdown(socket.SHUT_WR)
    assert client.file.read() == b":1\r\n" * len(KEYS)


def test_a_connection_that_is_reset_leaves_nothing_behind(node):
    for _ in range(10):
        client = node.connect()
        client("CLIENT", "SETNAME", "leaving")
        send_all(client, [["INCR", key] for key in KEYS * 3])
        client.read()
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.close()
    client = node.connect()
    wait_until(lambda: b"name=leaving" not in client("CLIENT", "LIST"))
    assert client.pipeline([["SET", key, 1] for key in KEYS]) == ["OK"] * len(KEYS)


@pytest.mark.parametrize("size, rounds", [(100_000, 60), (6 << 20, 1)])
def test_replies_beyond_the_client_memory_do_not_evict_the_client(node, size, rounds):
    client = node.connect()
    values = {key: os.urandom(size) for key in KEYS[:8]}
    for key, value in values.items():
        assert client("SET", key, value) == "OK"
    send_all(client, [*(["SET", key, 1] for key in KEYS[8:]),
                      *[["GET", key] for key in values] * rounds])
    assert all(client.read() == "OK" for _ in KEYS[8:])
    assert all(client.read() == value for value in list(values.values()) * rounds)


def test_large_replies_of_writes_do_not_evict_the_client(node):
    client = node.connect()
    keys = list({client("CLUSTER", "KEYSLOT", key) // 2048: key for key in KEYS}.values())
    value, copies = os.urandom(100_000), 100
    client.pipeline([["SET", key, value] for key in keys])
    send_all(client, [command for key in keys for command in (
        ["MULTI"], ["INCR", f"{{{key}}}runs"], ["MGET", *[key] * copies], ["EXEC"])])
    for _ in keys:
        assert [client.read() for _ in range(4)][-1] == [1, [value] * copies]


def test_acknowledged_pipelines_survive_splits_and_a_crash(make_cluster):
    cluster = make_cluster(nodes=1, shards=2).start()
    node = cluster.nodes[0]
    client, keys, count = node.connect(), KEYS[:20], 0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        split = pool.submit(cluster.client(), "ASH.CLUSTER", "SPLIT", 1)
        while not split.done() or count < 20:
            replies = client.pipeline([["INCR", key] for key in keys * 2])
            assert replies == [count + 1] * len(keys) + [count + 2] * len(keys)
            count += 2
    assert isinstance(split.result(), int)
    send_all(client, [["INCR", key] for key in keys])
    node.kill()
    client = cluster.start().client()
    assert {int(client("GET", key)) for key in keys} <= {count, count + 1}


@pytest.mark.long
def test_a_deposed_leader_answers_each_request_of_a_pipeline(tmp_path):
    with FaultyCluster(tmp_path, shards=8) as cluster:
        client = cluster.nodes[0].connect()
        increments = [["INCR", key] for key in KEYS]
        before = client.pipeline(increments)
        cluster.isolate(cluster.nodes[0])
        replies = client.pipeline([*increments, ["PING"]])
        assert replies.pop() == "PONG" and all(isinstance(reply, Error) for reply in replies)
        uncertain = [first for first, reply in zip(before, replies)
                     if reply.startswith("UNCERTAIN")]
        assert set(uncertain) == {1}
