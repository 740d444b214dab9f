"""Connections between nodes that a firewall drops without telling either end."""
import contextlib
import pathlib
import socket
import struct
import time

import pytest

from cluster import Cluster
from faulty_cluster import FaultyCluster
from servers import wait_until


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with FaultyCluster(tmp_path_factory.mktemp("links"), nodes=2, shards=2) as made:
        client = made.client()
        for number in range(10):
            assert client("SET", f"doc:{number}", '{"n": 0}') == "OK"
        yield made


@pytest.fixture
def client(cluster):
    """Its node keeps a connection to each leader."""
    with contextlib.closing(cluster.nodes[0].connect(timeout=30)) as connected:
        wait_until(lambda: connected("ASH.COUNT", "doc:", "") == 10)
        yield connected


def test_a_query_replaces_dropped_connections(cluster, client):
    cluster.network.drop_calls()
    assert client("ASH.COUNT", "doc:", "") == 10


def test_a_write_on_a_dropped_connection_runs_once(cluster, client):
    assert cluster.client()("SET", "{one}", '{"n": 0}') == "OK"
    cluster.network.drop_calls()
    assert client("ASH.UPDATE", "{one}", "n = 0", '{"n": 1}') == 1


def test_outgoing_connections_have_tcp_keepalive(cluster, client):
    ports = {int(address.rsplit(":", 1)[1]) for address in cluster.addresses.values()}

    def timers():
        rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
        return {row[5][:2] for row in rows if row[3] == "01" and int(row[2][-4:], 16) in ports}
    wait_until(lambda: timers() == {"02"})


@pytest.mark.long
def test_a_connection_that_is_dropped_during_a_call_ends_it(cluster):
    def dropped(command, prefix, *arguments):
        # The leader would run the command without a call.
        caller = cluster.others(cluster.leader_of(prefix))[0]
        cluster.network.drop_calls(after=prefix.encode())
        with contextlib.closing(caller.connect(timeout=30)) as client:
            reply = client(command, prefix, "", *arguments)
        assert cluster.network.dropping_text is None
        return reply

    assert dropped("ASH.UPDATE", "{two}", '{"n": 1}').startswith("UNCERTAIN ")
    assert dropped("ASH.COUNT", "{three}") == 0


@pytest.mark.long
def test_a_slow_call_is_not_taken_for_a_dropped_one(cluster, client):
    assert cluster.client()("SET", "{slow}", '{"n": 0}') == "OK"
    leader = cluster.leader_of("{slow}")
    caller = cluster.others(leader)[0]
    assert leader.call("CONFIG", "SET", "lua-time-limit", 9000) == "OK"
    began = time.monotonic()
    leader.connect().send("EVAL", "redis.call('DEL', KEYS[1]) while true do end", 1, "{slow}")
    with pytest.raises(TimeoutError):  # once the script has the shard's writer
        probe = leader.connect(timeout=1)
        wait_until(lambda: probe("DEL", "{slow}absent"))
    assert caller.call("ASH.UPDATE", "{slow}", "{}", '{"n": 1}') == 1
    assert time.monotonic() - began > 7


def test_a_dead_node_behind_a_proxy_does_not_flood_the_log(tmp_path):
    pair = Cluster(tmp_path, nodes=2, shards=1)
    survivor, victim = pair.nodes
    try:
        pair.start()
        earlier = survivor.log.read_text().count("node unreachable")
        victim.kill()
        with socket.create_server(("127.0.0.1", victim.cluster_port)) as proxy:
            proxy.settimeout(30)
            for attempt in range(40):
                with proxy.accept()[0] as connection:
                    connection.recv(4096)
                    resets = struct.pack("ii", attempt % 2, 0)
                    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, resets)
        assert 1 <= survivor.log.read_text().count("node unreachable") - earlier <= 6
    finally:
        pair.stop()
