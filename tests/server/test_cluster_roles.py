"""What a cluster tells its clients: one role and one address for each node, and who has a key."""
import contextlib

import pytest

from admin_port import add_admin_ports
from cluster import Cluster, text_of
from servers import wait_until

KEYS = sorted(b"key:%d" % number for number in range(60))
LIBRARIES = ["", "ioredis", "node-redis", "iovalkey", "GlideJS", "go-redis(,go1.24)", "jedis"]


def fields_of(pairs):
    return dict(zip(pairs[::2], pairs[1::2]))


def connect(node, library):
    client = node.connect()
    assert client("CLIENT", "SETINFO", "LIB-NAME", library) == "OK"
    return client


def scan_all(client, *options, cursor="0"):
    keys = []
    while True:
        cursor, more = client("SCAN", cursor, "COUNT", "7", *options)
        keys += more
        if int(cursor) == 0:
            return sorted(keys)


def listed_roles(client):
    """For CLUSTER SLOTS, SHARDS and NODES: the set of (address, is_master) of the live nodes."""
    slots = {(f"{node[0].decode()}:{node[1]}", at == 0)
             for row in client("CLUSTER", "SLOTS") for at, node in enumerate(row[2:])}
    nodes = [fields_of(node) for shard in client("CLUSTER", "SHARDS")
             for node in fields_of(shard)[b"nodes"]]
    shards = {(f"{node[field].decode()}:{node[b'port']}", node[b"role"] == b"master")
              for node in nodes if node[b"health"] == b"online" for field in (b"ip", b"endpoint")}
    lines = [line.split() for line in text_of(client("CLUSTER", "NODES")).splitlines()]
    return [slots, shards, {(line[1].split("@")[0], "master" in line[2])
                            for line in lines if "fail" not in line[2]}]


def claims_to_be_master(client):
    claims = (client("ROLE")[0], client.info("replication")["role"],
              fields_of(client("HELLO", 2))[b"role"])
    assert claims in [(b"master", "master", b"master"), (b"slave", "slave", b"replica")]
    return claims[0] == b"master"


def while_leaders_stay(cluster, check):
    """A failure of check() counts only if all nodes saw the same leaders before and after it."""
    def leaders():
        return {str([row[2] for row in node.call("CLUSTER", "SLOTS")])
                for node in cluster.running()} | {str([row[5] for row in cluster.shards()])}

    def attempt():
        is_served = all(node.cluster_info()["cluster_state"] == "ok" for node in cluster.running())
        if not is_served or len(before := leaders()) != 2:
            return False
        try:
            check()
        except AssertionError:
            if leaders() == before:
                raise
            return False
        return True
    wait_until(attempt, 120)


def check_roles(cluster, library="", address_of=lambda node: f"127.0.0.1:{node.port}"):
    clients = {address_of(node): connect(node, library) for node in cluster.running()}
    roles = {(address, claims_to_be_master(client)) for address, client in clients.items()}
    for client in clients.values():
        assert listed_roles(client) == [roles] * 3


def check_keys(cluster, library=""):
    clients = [connect(node, library) for node in cluster.running()]
    scans = [scan_all(client) for client in clients]
    assert sorted(sum(scans, [])) == KEYS
    for client, keys in zip(clients, scans):
        assert (client("KEYS", "*"), client("DBSIZE")) == (keys, len(keys))
        assert claims_to_be_master(client) == bool(keys)


def fill(cluster):
    client = cluster.client()
    for key in KEYS:
        wait_until(lambda: client("SET", key, key) == "OK")
    return cluster


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Two nodes lead a shard each, and the third leads none."""
    with contextlib.ExitStack() as stack:
        made = Cluster(tmp_path_factory.mktemp("roles"), shards=2)
        stack.callback(made.stop)
        yield fill(made.start())


@pytest.mark.parametrize("library", LIBRARIES)
def test_each_address_has_one_role(cluster, library):
    while_leaders_stay(cluster, lambda: check_roles(cluster, library))


@pytest.mark.parametrize("library", LIBRARIES)
def test_each_key_is_on_one_master(cluster, library):
    while_leaders_stay(cluster, lambda: check_keys(cluster, library))


def test_a_replica_and_its_master_name_each_other(cluster):
    def check():
        row = max(cluster.nodes[0].call("CLUSTER", "SLOTS"), key=len)
        by_port = {node.port: node for node in cluster.nodes}
        master, replica = (by_port[node[1]].connect() for node in row[2:4])
        assert replica("ROLE") == [b"slave", b"127.0.0.1", row[2][1], b"connected", 0]
        assert replica.info()["master_port"] == str(row[2][1])
        assert master("ROLE")[2][0] == [b"127.0.0.1", b"%d" % row[3][1], b"0"]
        line = master("CLUSTER", "REPLICAS", row[2][2])[0].split()
        assert (line[0], line[2], line[3]) == (row[3][2], b"slave", row[2][2])
        assert replica("READONLY") == "OK"
        assert (keys := scan_all(replica)) == scan_all(master)
        wait_until(lambda: [replica("GET", key) for key in keys] == keys)

    while_leaders_stay(cluster, check)


def test_a_scan_can_cover_all_shards(cluster):
    def check():
        for node in cluster.nodes:
            client = node.connect()
            assert scan_all(client, "MATCH", "key:*", "ALLSHARDS") == KEYS
            assert scan_all(client, "MATCH", "allshards") == []
            assert client("SCAN", 0, "ALLSHARDS", "COUNT", 1) == "ERR syntax error"

    while_leaders_stay(cluster, check)


def test_a_scan_takes_in_a_shard_that_comes_to_its_node(cluster):
    cluster.settle()
    rows = cluster.nodes[0].call("CLUSTER", "SLOTS")
    master = next(node for node in cluster.nodes if node.port == rows[0][2][1])
    scanner, client = master.connect(), cluster.client()
    cursor, keys = scanner("SCAN", 0, "COUNT", 1)
    others = [node.cluster_address for node in cluster.nodes if node is not master]
    for other in others:
        assert client("ASH.CLUSTER", "DRAIN", other, "FORCE") == "OK"
    wait_until(lambda: scanner("DBSIZE") == len(KEYS))
    assert sorted({*keys, *scan_all(scanner, cursor=cursor)}) == KEYS
    for other in others:
        assert client("ASH.CLUSTER", "RESUME", other) == "OK"


def test_roles_and_keys_follow_a_failover(cluster):
    cluster.leader_of(KEYS[0]).kill()
    wait_until(lambda: all("fail" in text_of(node.call("CLUSTER", "NODES"))
                           for node in cluster.running()))
    while_leaders_stay(cluster, lambda: (check_roles(cluster), check_keys(cluster)))


def test_replies_name_the_announced_address(make_cluster):
    # Nothing listens there, as with a container's published port seen from inside.
    cluster = make_cluster("--cluster-announce-host", "127.0.0.2", shards=2)
    announced = {node: f"127.0.0.2:{node.cluster_port}" for node in cluster.nodes}
    for node in cluster.nodes:
        node.flags += ["--cluster-announce-port", str(node.cluster_port)]
    admin_ports = add_admin_ports(cluster)
    cluster.start()
    names = [key.decode() for key in KEYS[:12]]

    def check():
        check_roles(cluster, address_of=announced.get)
        replies = {node.call("GET", "absent"): node for node in cluster.nodes}
        slot = cluster.nodes[0].call("CLUSTER", "KEYSLOT", "absent")
        assert set(replies) == {None, f"MOVED {slot} {announced[replies[None]]}"}
        told = str([(node.call("ROLE"), node.call("INFO", "replication"))
                    for node in cluster.nodes])
        assert "127.0.0.2" in told and "127.0.0.1" not in told
        for admin in admin_ports:
            assert set(admin.wait().pipeline(*(["SET", name, "v"] for name in names))) == {"OK"}
            assert scan_all(admin) == names

    while_leaders_stay(cluster, check)
