"""What a cluster answers under each kind of fault, and that it recovers by itself."""
import contextlib
import random
import resource
import shutil
import socket
import struct
import subprocess
import time
from pathlib import Path

import pytest

from client import NULL_ARRAY, Error, encode
from cluster import Node, text_of
from faulty_cluster import FaultyCluster, crc32c, number_of, numbered
from servers import wait_until


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    with FaultyCluster(tmp_path_factory.mktemp("cluster"), shards=1) as cluster:
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    """Three nodes and one shard, which have to be well again after the test."""
    shared_cluster.settle()
    yield shared_cluster
    shared_cluster.heal()
    for node in shared_cluster.nodes:
        if not node.is_running:
            node.start()
    shared_cluster.settle()
    shared_cluster.check_replicas()


def code_of(reply):
    return reply.split()[0] if isinstance(reply, Error) else None


def status_of(node):
    return text_of(node.call("ASH.CLUSTER", "STATUS"))


def logs(node, text):
    return text in node.log.read_text()


def write_among(nodes, *command):
    """Repeats a command that may run twice until one of the nodes has run it; returns that one."""
    return wait_until(lambda: next((node for node in nodes if not code_of(node.call(*command))),
                                   None), 60)


def move_leader_to(cluster, node):
    if not code_of(node.call("SET", "leader", "here")):
        return
    for other in cluster.others(node):
        assert cluster.command("ASH.CLUSTER", "DRAIN", cluster.address_of(other), "FORCE") == "OK"
    write_among([node], "SET", "leader", "here")
    for other in cluster.others(node):
        assert cluster.command("ASH.CLUSTER", "RESUME", cluster.address_of(other)) == "OK"


def test_a_minority_refuses_writes_and_reads(cluster):
    leader = write_among(cluster.nodes, "SET", "minority", "old")
    cluster.isolate(leader)
    began = time.monotonic()
    assert code_of(leader.call("GET", "minority")) == "CLUSTERDOWN"
    assert code_of(leader.call("SET", "minority", "refused")) == "CLUSTERDOWN"
    assert time.monotonic() - began < 20
    assert leader.cluster_info()["cluster_state"] == "fail"
    assert leader.connect().pipeline([["READONLY"], ["GET", "minority"]])[1] == b"old"
    write_among(cluster.others(leader), "SET", "majority", "new")
    cluster.heal()
    assert cluster.client()("GET", "minority") == b"old"


def test_a_leader_deposed_after_proposing_answers_uncertain(cluster):
    """Its entry reaches the others, which commit it, but it never hears of that."""
    for attempt in range(5):
        key = f"uncertain{attempt}"
        leader = write_among(cluster.nodes, "DEL", key)
        cluster.cut(cluster.nodes, [leader])
        reply = leader.call("INCR", key)
        write_among(cluster.others(leader), "SET", "majority", "new")
        cluster.heal()
        if cluster.client()("GET", key) == b"1":
            break
    else:
        pytest.fail("each time an election came first")
    assert code_of(reply) == "UNCERTAIN"


def test_an_isolated_leader_cannot_remove_the_others(cluster):
    number = next(line.split()[2] for line in cluster.status().splitlines()
                  if line.startswith("meta"))
    leader = next((node for node in cluster.nodes if str(number_of(node)) == number),
                  cluster.nodes[0])
    move_leader_to(cluster, leader)
    others = cluster.others(leader)
    cluster.isolate(leader)
    clients = [leader.connect() for _ in others]
    for client, other in zip(clients, others):
        client.send("ASH.CLUSTER", "REMOVE", cluster.address_of(other), "FORCE")
    for client in clients:
        assert code_of(client.read()) in ("UNCERTAIN", "CLUSTERDOWN", "TRYAGAIN")
    assert code_of(leader.call("SET", "brain", "minority")) == "CLUSTERDOWN"
    write_among(others, "SET", "brain", "majority")
    write_among(others, "ASH.CLUSTER", "RESUME", cluster.address_of(leader))  # a write to meta
    cluster.heal()
    cluster.settle()
    assert len(cluster.running()) == 3
    assert cluster.client()("GET", "brain") == b"majority"


def test_watches_and_transactions_do_not_outlive_their_leader(cluster):
    leader = write_among(cluster.nodes, "SET", "{t}watched", "old")
    watcher, writer, redirected = leader.connect(), leader.connect(), leader.connect()
    assert watcher("WATCH", "{t}watched") == "OK"
    # It takes an id for a large collection, which the next leader gives away too.
    assert writer.pipeline([["ASH.BEGIN"], ["SADD", "{t}mine", *range(500)]]) == ["OK", 500]
    assert redirected.pipeline([["ASH.BEGIN"], ["SET", "{t}redirected", 1]]) == ["OK", "OK"]
    move_leader_to(cluster, cluster.others(leader)[0])
    write_among(cluster.others(leader), "SET", "{t}watched", "new")
    assert code_of(redirected("ASH.COMMIT")) in ("MOVED", "TXABORTED")
    assert "without ASH.BEGIN" in redirected("ASH.ROLLBACK")

    move_leader_to(cluster, leader)
    assert watcher.pipeline([["MULTI"], ["SET", "{t}watched", "lost"], ["EXEC"]])[2] == NULL_ARRAY
    assert code_of(writer("ASH.COMMIT")) == "TXABORTED"
    assert cluster.client()("MGET", "{t}watched", "{t}mine", "{t}redirected") == [
        b"new", None, None]


def test_a_drained_node_leads_nothing_and_rejoins_an_idle_cluster(cluster):
    node = write_among(cluster.nodes, "SET", "drained", "old")
    assert cluster.command("ASH.CLUSTER", "DRAIN", cluster.address_of(node)) == "OK"
    assert code_of(node.call("GET", "drained")) == "MOVED"
    assert "drained" in status_of(node)
    assert node.stop() == 0
    time.sleep(1)  # until the leader's heartbeats have failed
    node.start()
    cluster.settle(30)
    assert "drained" not in status_of(node)


@contextlib.contextmanager
def stranger(folder, secret, *flags, cluster_port=None):
    node = Node(folder)
    node.cluster_port = cluster_port or node.cluster_port
    node.flags = ["--cluster-port", str(node.cluster_port), "--cluster-secret-file", str(secret),
                  *flags]
    try:
        yield node.start()
    finally:
        node.kill()


def test_a_node_with_another_secret_is_refused(cluster, tmp_path):
    secret = tmp_path / "secret"
    secret.write_text("not the cluster's secret\n")
    member = cluster.nodes[0]
    with stranger(tmp_path, secret, "--cluster-join", member.cluster_address) as node:
        wait_until(lambda: all(logs(each, "different cluster secrets") for each in (node, member)))
        assert code_of(node.call("GET", "key")) == "CLUSTERDOWN"
    assert member.cluster_info()["cluster_known_nodes"] == "3"


def test_a_node_of_another_cluster_is_refused(cluster, tmp_path):
    """It has the secret and the address of a member that is down."""
    absent = cluster.nodes[0]
    write_among(cluster.nodes, "SET", "ours", 1)
    absent.kill()
    with stranger(tmp_path, cluster.secret, "--cluster-init", absent.cluster_address,
                  "--shards", "1", cluster_port=absent.cluster_port) as node:
        write_among([node], "SET", "theirs", 1)
        wait_until(lambda: logs(cluster.nodes[1], "different clusters"))
        assert node.call("EXISTS", "ours") == 0
        assert node.cluster_info()["cluster_known_nodes"] == "1"
        assert cluster.client()("EXISTS", "theirs") == 0


def frame(kind, payload, length=None):
    header = struct.pack("<BIII", kind, length or len(payload), crc32c(payload), 0)
    return numbered(header + payload, 0)


def test_bad_bytes_close_the_connection(cluster):
    node = cluster.nodes[0]
    for data in [encode("SET", "key", "value"), bytes(100), random.Random(1).randbytes(100_000),
                 frame(11, b"\xff" * 40), frame(11, b"x", length=2**32 - 1),
                 frame(14, b"a Raft message before the handshake"), frame(200, b"")]:
        with socket.create_connection(("127.0.0.1", node.cluster_port), 30) as connection:
            with contextlib.suppress(ConnectionError):
                connection.sendall(data)
                assert connection.recv(100) == b""
    assert node.is_running


def write_until_deposed(cluster, node, before_each=lambda: None):
    """Returns the keys whose writes were acknowledged, by it or by its successor."""
    keys = []
    for number in range(3000):
        before_each()
        keys.append(f"full{number}")
        if write_among(cluster.nodes, "SET", keys[-1], keys[-1] * 4000) is not node:
            if "cannot" in status_of(node) or "space" in status_of(node):
                return keys
    pytest.fail(status_of(node))


def check_keys(cluster, keys):
    client = cluster.client()
    for key in keys:
        assert client("GET", key) == key.encode() * 4000


def test_a_node_that_cannot_write_stops_leading_until_it_restarts(cluster):
    leader = write_among(cluster.nodes, "SET", "key", 1)
    limit = leader.log.stat().st_size + 100_000
    resource.prlimit(leader.process.pid, resource.RLIMIT_FSIZE, (limit, limit))
    try:
        keys = write_until_deposed(cluster, leader)
        wait_until(lambda: "cannot be written" in status_of(cluster.others(leader)[0]))
        assert logs(leader, "cannot be written")
        assert code_of(leader.call("SET", "key", 2)) == "MOVED"
    finally:
        leader.stop()
    leader.start()
    cluster.settle()
    check_keys(cluster, keys)


def fill_up(path):
    """Takes all free space, also what the server has just given up."""
    with pytest.raises(OSError), path.open("ab", 0) as file:
        while True:
            file.write(bytes(1 << 16))


@pytest.mark.long
def test_a_node_with_a_full_disk_stops_leading_recovers_and_can_be_rebuilt(tmp_path):
    mounted = ["unshare", "-Urm", "sh", "-c", 'mount -t tmpfs -o size=400m none "$0" && exec "$@"']
    if subprocess.run([*mounted, tmp_path, "true"]).returncode != 0:
        pytest.skip("no user namespaces")
    cluster = FaultyCluster(tmp_path, shards=1)
    node = cluster.nodes[0]
    node.dir.mkdir()
    command = node.command()
    node.command = lambda: [*mounted, node.dir, *command]
    with cluster:
        move_leader_to(cluster, node)
        filler = Path(f"/proc/{node.process.pid}/root{node.dir}/filler")
        keys = write_until_deposed(cluster, node, lambda: fill_up(filler))
        assert logs(node, "space")
        filler.unlink()
        cluster.settle(60)
        cluster.check_replicas()

        node.stop()
        node.start()  # on a new and empty file system
        wait_until(lambda: logs(node, "snapshot installed"), 60)
        cluster.settle()
        cluster.check_replicas()
        check_keys(cluster, keys)


def damage_a_value(cluster, key, leader=None):
    """Writes a value that gets a file of its own, and damages the leader's. Returns both."""
    value = random.Random(key).randbytes(1_200_000)
    if leader is None:
        leader = write_among(cluster.nodes, "SET", key, value)
    else:
        wait_until(lambda: move_leader_to(cluster, leader) or
                   leader.call("SET", key, value) == "OK")
    # A repeated SET leaves several files.
    paths = [path for path in (leader.dir / "shard-1").glob("*.values")
             if value[50_000:50_016] in path.read_bytes()]
    with max(paths).open("r+b") as file:
        file.seek(100_000)
        file.write(bytes(500_000))
    return leader, value


@contextlib.contextmanager
def rebuilding(cluster, node):
    before = node.log.read_text().count("replica created")
    yield
    wait_until(lambda: node.log.read_text().count("replica created") > before, 60)
    cluster.settle()
    assert logs(node, "replica is damaged")


@pytest.mark.parametrize("harm", ["folder", "manifest"])
def test_a_shard_that_cannot_be_opened_is_rebuilt(cluster, harm):
    node = write_among(cluster.nodes, "SET", harm, "kept")
    node.kill()
    if harm == "folder":
        shutil.rmtree(node.dir / "shard-1")
    for path in (node.dir / "shard-1").glob("MANIFEST*"):
        path.write_bytes(bytes(reversed(path.read_bytes())))
    with rebuilding(cluster, node):
        node.start()
    assert cluster.client()("GET", harm) == b"kept"


@pytest.mark.parametrize("reader", [["GET"], ["EVAL", "return redis.call('GET', KEYS[1])", 1]],
                         ids=["command", "script"])
def test_a_leader_that_reads_damage_stops_leading_and_is_rebuilt(cluster, reader):
    leader = write_among(cluster.nodes, "SET", "leader", "any")
    with rebuilding(cluster, leader):
        # The engine loads files into memory in the background, at times before they are damaged.
        for key in (f"read {attempt} by {reader[0]}" for attempt in range(5)):
            _, value = damage_a_value(cluster, key, leader)
            move_leader_to(cluster, leader)
            if (reply := leader.call(*reader, key)) != value:
                break
        assert code_of(reply) is not None
    assert cluster.client()(*reader, key) == value


@pytest.mark.long
def test_a_leader_that_reads_damage_in_exec_is_rebuilt(cluster):
    leader, value = damage_a_value(cluster, "queued")
    with rebuilding(cluster, leader):
        move_leader_to(cluster, leader)
        replies = leader.connect().pipeline([["MULTI"], ["GET", "queued"], ["EXEC"]])
        assert code_of(replies[2]) is not None
    assert cluster.client()("GET", "queued") == value


def test_a_leader_that_sends_damage_stops_leading_and_is_rebuilt(cluster):
    leader, value = damage_a_value(cluster, "sent")
    with rebuilding(cluster, leader):
        move_leader_to(cluster, leader)
        follower = cluster.others(leader)[0]
        follower.kill()
        shutil.rmtree(follower.dir / "shard-1")
        follower.start()
    assert cluster.client()("GET", "sent") == value
