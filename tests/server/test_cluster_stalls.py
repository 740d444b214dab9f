"""Large values, slow links, and hung or slow disks must not hold up the rest of a cluster."""
import asyncio
import concurrent.futures
import contextlib
import hmac
import os
import pathlib
import random
import socket
import struct
import subprocess
import time

import pytest

import faulty_cluster
from admin_port import add_admin_ports
from client import Client, Error
from clocks import needs_preloading
from faulty_cluster import FaultyCluster, crc32c, number_of, numbered, parse_hello, read_message
from servers import wait_until

MIB = 1 << 20
FOREVER_MS = 10**9
HELLO, PROOF, FOR_CALLS = 11, 12, 5
REPLY_FRAME, COMMAND_FRAME = 5, 6


class Buffer(asyncio.Queue):
    bytes = 0


class SlowNetwork(faulty_cluster.Network):
    """Each link carries `rate` bytes a second, behind a buffer without a limit."""

    def __init__(self):
        super().__init__()
        self.rate = None
        self.longest_queue_bytes = 0
        self.hellos = {}  # of a connection for Raft, by the callee's port

    async def _serve(self, caller_in, caller_out, port):
        self.tasks.add(asyncio.current_task())
        with contextlib.suppress(OSError, EOFError), contextlib.closing(caller_out):
            hello = await read_message(caller_in)
            if parse_hello(hello)[0] == faulty_cluster.FOR_RAFT:
                self.hellos[port] = hello[faulty_cluster.HEADER_BYTES:]
            callee_in, callee_out = await asyncio.open_connection("127.0.0.1", port)
            callee_out.write(hello)
            forth, back = Buffer(), Buffer()
            await asyncio.gather(self._fill(caller_in, forth), self._drain(forth, callee_out),
                                 self._fill(callee_in, back), self._drain(back, caller_out))

    async def _fill(self, reader, buffer):
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 14):
                buffer.put_nowait(data)
                buffer.bytes += len(data)
                self.longest_queue_bytes = max(self.longest_queue_bytes, buffer.bytes)
        buffer.put_nowait(b"")

    async def _drain(self, buffer, writer):
        with contextlib.closing(writer):
            while (data := await buffer.get()) and not writer.is_closing():
                if self.rate and len(data) > 1000:
                    await asyncio.sleep(len(data) / self.rate)
                buffer.bytes -= len(data)
                writer.write(data)


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("stalls")
    library = folder / "slow_disk.so"
    source = pathlib.Path(__file__).with_name("slow_disk.c")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(faulty_cluster, "Network", SlowNetwork)
        cluster = FaultyCluster(folder, shards=6)
    cluster.admin_ports = dict(zip(cluster.nodes, add_admin_ports(cluster)))
    preload = {} if "ASHLAR_SANITIZED" in os.environ else {"LD_PRELOAD": str(library)}
    with contextlib.closing(cluster):
        for node in cluster.nodes:
            node.start(env={**os.environ, **preload,
                            "ASHLAR_DISK_DELAY": str(node.folder / "delay")})
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    shared_cluster.settle()
    yield shared_cluster
    shared_cluster.network.rate = None


@contextlib.contextmanager
def slow_disks(nodes, milliseconds, path="/db/"):
    for node in nodes:
        (node.folder / "delay").write_text(f"{milliseconds} {path}")
    try:
        yield
    finally:
        for node in nodes:
            (node.folder / "delay").unlink()


def code_of(reply):
    return reply.split()[0] if isinstance(reply, Error) else None


def terms(cluster):
    return [row[5] for row in cluster.shards()]


def shard_of(cluster, key):
    slot = cluster.nodes[0].call("CLUSTER", "KEYSLOT", key)
    return next(row[0] for row in cluster.shards() if slot <= int(row[1].split("-")[1]))


def neighbour_of(cluster, key):
    """A key of another shard with the same leader."""
    return next(other for other in map(str, range(1000))
                if cluster.leader_of(other) is cluster.leader_of(key)
                and shard_of(cluster, other) != shard_of(cluster, key))


def count_writes_during(node, key, action):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(action)
        client, writes = node.connect(), 0
        while not running.done():
            assert client("SET", key, writes) == "OK"
            writes += 1
        return running.result(), writes


@pytest.mark.parametrize("size, rate", [
    (2_000_000, 1_000_000), pytest.param(10_000_000, 1_000_000, marks=pytest.mark.long),
    pytest.param(1_000_000, 125_000, marks=pytest.mark.long)])
def test_a_large_value_on_slow_links_holds_up_no_heartbeat_or_shard(cluster, size, rate):
    value = random.Random(size).randbytes(size)
    leader, other, before = cluster.leader_of("big"), neighbour_of(cluster, "big"), terms(cluster)
    cluster.network.rate = rate
    reply, writes = count_writes_during(leader, other, lambda: leader.call("SET", "big", value))
    assert reply == "OK" and writes > 3
    assert terms(cluster) == before
    assert leader.call("GET", "big") == value
    cluster.network.rate = None
    cluster.check_replicas()


@pytest.mark.long
def test_a_large_message_on_slow_links_causes_no_election(cluster):
    message, before = random.Random(1).randbytes(3_000_000), terms(cluster)
    subscriber = cluster.nodes[1].connect()
    subscriber("SUBSCRIBE", "news")
    cluster.network.rate = 1_000_000
    cluster.nodes[0].connect().pipeline([["PUBLISH", "news", message], ["PUBLISH", "news", "end"]])
    assert [subscriber.read()[2] for _ in range(2)] == [message, b"end"]
    assert terms(cluster) == before


@pytest.mark.long
def test_a_snapshot_does_not_fill_the_buffers_of_a_slow_link(tmp_path, monkeypatch):
    """Heartbeats would wait behind it in a router."""
    monkeypatch.setattr(faulty_cluster, "Network", SlowNetwork)
    with FaultyCluster(tmp_path, nodes=2, shards=1) as cluster:
        assert cluster.client()("SET", "big", random.Random(1).randbytes(3_000_000)) == "OK"
        cluster.network.rate, cluster.network.longest_queue_bytes = 1_000_000, 0
        cluster.join()
        cluster.settle()
        assert cluster.network.longest_queue_bytes < cluster.network.rate / 2
        cluster.check_replicas()


@pytest.mark.long
def test_the_largest_values_commit_and_catch_up_within_the_memory(make_cluster):
    cluster = make_cluster("--memory", "256M").start()
    value, before = random.Random(1).randbytes(63 * MIB), terms(cluster)
    for key in "aabcd":
        assert cluster.leader_of(key).call("SET", key, value) == "OK"
    assert terms(cluster) == before
    peaks = [node.memory_bytes("VmHWM") for node in cluster.nodes]
    late = cluster.nodes[2]
    late.stop()
    for key in "efg":
        assert cluster.client()("SET", key, value[:20 * MIB]) == "OK"
    late.start()
    cluster.settle()
    reader = late.connect()
    reader("READONLY")
    wait_until(lambda: all(reader("GET", key) == value[:20 * MIB] for key in "efg"))
    peaks += [node.memory_bytes("VmHWM") for node in cluster.nodes]
    assert max(peaks) < 1.15 * 256 * MIB, [peak // MIB for peak in peaks]


@needs_preloading
@pytest.mark.parametrize("is_timed", [False, pytest.param(True, marks=pytest.mark.long)])
def test_a_node_whose_disk_hangs_redirects_its_clients(cluster, is_timed):
    leader = cluster.leader_of("hung")
    first, second = leader.connect(), leader.connect()
    with slow_disks([leader], FOREVER_MS):
        began = time.monotonic()
        codes = [code_of(first("SET", "hung", 1)), code_of(second("SET", "hung", 2))]
        seconds = time.monotonic() - began
        codes.append(code_of(first("GET", "hung")))
        if is_timed:
            assert codes[0] in ("UNCERTAIN", "MOVED") and codes[1:] == ["MOVED"] * 2 and seconds < 5
        # On a busy host the successor's election may outlast a request's wait.
        assert set(codes) <= {"UNCERTAIN", "MOVED", "TRYAGAIN", "CLUSTERDOWN"}
        wait_until(lambda: code_of(first("GET", "hung")) == "MOVED")
        assert cluster.client()("SET", "hung", 3) == "OK"
        wait_until(lambda: "the disk does not respond" in cluster.status())
        for node, port in cluster.admin_ports.items():
            assert port.get("/metrics").status == 200
            wait_until(lambda: port.get("/readyz").status == (503 if node is leader else 200))
    cluster.settle()
    wait_until(lambda: cluster.admin_ports[leader].get("/readyz").status == 200)
    cluster.check_replicas()
    assert cluster.client()("GET", "hung") == b"3"


@needs_preloading
@pytest.mark.long
def test_an_idle_node_notices_that_its_disk_hangs(cluster):
    leader = cluster.leader_of("idle")
    with slow_disks([leader], FOREVER_MS):
        wait_until(lambda: code_of(leader.call("GET", "idle")) == "MOVED", 6)


@needs_preloading
@pytest.mark.long
def test_a_shard_whose_files_hang_moves_and_holds_up_no_other(cluster):
    leader, other = cluster.leader_of("stuck"), neighbour_of(cluster, "stuck")
    writer, bystander = leader.connect(timeout=10), leader.connect(timeout=2)
    with slow_disks([leader], FOREVER_MS, f"/shard-{shard_of(cluster, 'stuck')}/"):
        writer.send("SET", "stuck", bytes(2 * MIB))
        for number in range(50):
            assert bystander("SET", other, number) == "OK"
        assert code_of(writer.read()) == "UNCERTAIN"
        assert code_of(writer("GET", "stuck")) == "MOVED"
    cluster.settle()
    cluster.check_replicas()


@needs_preloading
@pytest.mark.long
def test_a_node_with_a_slow_disk_hands_over_until_it_recovers(cluster):
    leader, client, replies = cluster.leader_of("slow"), cluster.client(), []

    def leads():
        return str(number_of(leader)) in [row[2] for row in cluster.shards()]

    with slow_disks([leader], 300):
        wait_until(lambda: replies.append(client("INCR", "slow")) or not leads(), 20)
        assert "its disk is slow" in cluster.status()
    assert replies == list(range(1, len(replies) + 1))
    wait_until(leads)


@needs_preloading
@pytest.mark.long
def test_a_cluster_of_slow_disks_keeps_serving(cluster):
    client = cluster.client()
    with slow_disks(cluster.nodes, 200):
        assert [client("INCR", "crawl") for _ in range(40)] == list(range(1, 41))
        assert cluster.status().count("its disk is slow") <= 1


def connect_as_peer(cluster, node):
    """A connection for the balancer's commands. See src/cluster/link/peer_handshake.h."""
    hello = bytearray(cluster.network.hellos[node.cluster_port])
    nonce_at = 1 + hello[0]
    hello[nonce_at + 1 + hello[nonce_at]] = FOR_CALLS
    client = Client(node.cluster_port)
    stream = client.socket.makefile("rb", 0)

    def send(count, kind, payload):
        header = struct.pack("<BIII", kind, len(payload), crc32c(payload), 0)
        client.socket.sendall(numbered(header + payload, count))

    def receive():
        return stream.read(struct.unpack("<BIII", stream.read(faulty_cluster.HEADER_BYTES))[1])

    send(0, HELLO, hello)
    secret = cluster.secret.read_bytes().strip()
    send(1, PROOF, hmac.digest(secret, b"caller" + hello + receive(), "sha256"))
    assert receive() and not receive()
    return client


def call_as_peer(peer, *words):
    """Returns the reply's bytes. See src/cluster/link/call_hub.h and command_call.h."""
    most_reply_bytes = 127
    call = (bytes([0] * 7 + [most_reply_bytes, len(words)])
            + b"".join(bytes([len(str(word))]) + str(word).encode() for word in words) + bytes(2))
    peer.socket.sendall(struct.pack("<IBQ", len(call), COMMAND_FRAME, 1) + call)
    while True:
        length, kind, _ = struct.unpack("<IBQ", peer.socket.recv(13, socket.MSG_WAITALL))
        payload = peer.socket.recv(length, socket.MSG_WAITALL) if length else b""
        if kind == REPLY_FRAME:
            return payload


@needs_preloading
def test_leadership_is_not_transferred_during_a_change_of_members(cluster):
    """[RAFT-8] The followers' disks keep the removal of one of them from being committed."""
    leader, shard = cluster.leader_of("key"), shard_of(cluster, "key")
    removed, successor = map(number_of, cluster.others(leader))
    founded_at = 10  # kFirstIndex in src/cluster/control/set_up.cc
    with contextlib.closing(connect_as_peer(cluster, leader)) as peer:
        with slow_disks(cluster.others(leader), FOREVER_MS):
            removal = call_as_peer(peer, "ASH.RAFT", "REMOVE", shard, founded_at, removed)
            refusal = call_as_peer(peer, "ASH.RAFT", "TRANSFER", shard, founded_at, successor)
    assert removal == b"+OK\r\n" and b"a change is under way" in refusal


@pytest.mark.long
@pytest.mark.parametrize("shards", [8, 64])
def test_an_idle_node_has_few_threads(make_cluster, shards):
    cluster = make_cluster(shards=shards).start()
    event_loops = os.cpu_count() // 2
    wait_until(lambda: all(len(os.listdir(f"/proc/{node.process.pid}/task")) < 40 + event_loops
                           for node in cluster.nodes))
