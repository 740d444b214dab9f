"""What the tests of upgrades share, and the servers whose folders tests/format/servers keeps.

    ASHLAR_SERVER=PROGRAM python3 upgrades.py VERSION

writes the folders of that format version. Those of version 4 are from commit 27ff404.
"""
import contextlib
import fcntl
import json
import pathlib
import socket
import subprocess
import sys
import tempfile

import pytest

from client import Error
from cluster import Cluster
from replicas import ask, expect_equal, point
from servers import Ashlar, wait_until

BASELINE, NEWEST = 4, 5
ARCHIVES = pathlib.Path(__file__).parents[1] / "format" / "servers"
# A cluster's folders record its addresses. These ports are below the ephemeral range.
STORED_PORTS = 26481, 26482, 26483
DEADLINE_MS = 4_000_000_000_000
ITEMS = [b"item %03d " % number * 5 for number in range(200)]


def fields_of(flat):
    return {name.decode(): value for name, value in zip(flat[::2], flat[1::2])}


def upgrade_status(server):
    status = fields_of(ask(server, "ASH.UPGRADE", "STATUS"))
    return {**status, "members": [fields_of(member) for member in status["members"]]}


def format_of(server):
    return upgrade_status(server)["format_version"]


def expect_refusal(reply, *parts):
    assert isinstance(reply, Error) and all(part in reply for part in parts), reply


def fill(client):
    for number in range(20):
        assert client("SET", f"person:{number}", json.dumps({"age": number})) == "OK"
    assert client("ASH.INDEX", "CREATE", "by_age", "PREFIX", "person:", "FIELD", "age") == "OK"
    assert client("RPUSH", "list", *ITEMS) == len(ITEMS)
    assert client("ASH.COMPACT") == "OK"
    assert client("HSET", "hash", "field", "value") == 1
    assert client("ZADD", "zset", 2, "a", 1, "b") == 2
    assert client("XADD", "stream", "1-1", "field", "value") == b"1-1"
    assert client("SET", "expiring", "value", "PXAT", DEADLINE_MS) == "OK"
    assert client("DEL", "person:19") == 1


def check_filled(client):
    assert client("ASH.COUNT", "person:", "age >= 5", "PLAN", "index by_age") == 14
    assert client("LRANGE", "list", 0, -1) == ITEMS
    assert client("HGETALL", "hash") == [b"field", b"value"]
    assert client("ZRANGE", "zset", 0, -1) == [b"b", b"a"]
    assert client("XRANGE", "stream", "-", "+") == [[b"1-1", [b"field", b"value"]]]
    assert client("PEXPIRETIME", "expiring") == DEADLINE_MS


@contextlib.contextmanager
def cluster_on_stored_ports(folder, shards=1, **options):
    """Gives a Cluster that is not yet started. One process at a time has the ports."""
    with open(__file__) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        for port in STORED_PORTS:
            try:
                socket.create_server(("127.0.0.1", port)).close()
            except OSError:
                pytest.skip(f"another program uses port {port}")
        cluster = Cluster(folder, shards=shards, cluster_ports=STORED_PORTS, **options)
        try:
            yield cluster
        finally:
            for node in cluster.running():
                node.kill()


def unpack(name, folder):
    subprocess.run(["tar", "-xf", ARCHIVES / f"{name}.tar.gz", "-C", folder], check=True)


def pack(name, folder, servers, *files):
    for preallocated in *folder.rglob("*.log"), *folder.rglob("log.ring"):
        subprocess.run(["fallocate", "--dig-holes", preallocated], check=True)
    subprocess.run(["tar", "--owner=0", "--group=0", "--numeric-owner", "--sparse",
                    "--exclude=SERVER", "-czf", ARCHIVES / f"{name}.tar.gz", "-C", folder,
                    *(server.dir.relative_to(folder) for server in servers), *files], check=True)


def store_cluster(version, folder):
    """The shard has been split, the third node lacks the last write, and all were killed."""
    with cluster_on_stored_ports(folder) as cluster:
        client = cluster.start().client()
        fill(client)
        assert client("ASH.CLUSTER", "SPLIT", 1) == 2
        wait_until(lambda: len(cluster.shards()) == 2)
        cluster.settle()
        cluster.nodes[2].kill()
        assert client("SET", "last", "write") == "OK"
    pack(f"cluster{version}", folder, cluster.nodes)


def store_replica(version, folder):
    """The replica was killed, and lacks the primary's last write."""
    servers = primary, replica = [Ashlar(folder / f"server{n}").start() for n in range(2)]
    point(replica, primary)
    if version > BASELINE:
        assert ask(primary, "ASH.UPGRADE", "RAISE", version) == "OK"
    expect_equal(primary, replica)
    fill(primary.connect())
    expect_equal(primary, replica)
    replica.kill()
    assert ask(primary, "SET", "last", "write") == "OK"
    assert primary.stop() == 0
    pack(f"replica{version}", folder, servers)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        for store in store_cluster, store_replica:
            store(int(sys.argv[1]), pathlib.Path(temporary))
