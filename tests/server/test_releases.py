"""A node, replica or primary from before the previous release is refused by name."""
import hmac
import pathlib
import re
import runpy
import socket
import struct

import pytest

from replicas import ask, expect_equal, info, wait_for_error
from servers import wait_until

READER = runpy.run_path(str(pathlib.Path(__file__).parents[1] / "format_reader.py"))
ERROR, HELLO, PROOF, ANSWER = 1, 11, 12, 13
GREET, JOIN, RAFT, RETIRED = 0, 1, 2, 4
ADVICE = "upgrade it to 0.6.0 first"
# What follows the argument of a Hello: the newest format, the meta index and an empty profile.
PROFILE = bytes([5, 0, 0, 0, 0, 0, 0])


def prefixed(text):
    return bytes([len(text)]) + text


def shake_hands(cluster, purpose, tail):
    """Calls the first node as node 2. Returns the type and the payload of its last message."""
    hello = (prefixed(b"cluster=1,protocol=1,format=4,icu=1") + prefixed(b"nonce")
             + bytes([purpose, 0, 2, 1]) + prefixed(b"127.0.0.1:1") + prefixed(b"7") + tail)
    with (socket.create_connection(("127.0.0.1", cluster.nodes[0].cluster_port), 30) as link,
          link.makefile("rb") as stream):
        def send(count, kind, payload):
            header = struct.pack("<BII", kind, len(payload), READER["crc32c"](payload))
            checksum = READER["crc32c"](header, READER["seed"](1, count))
            link.sendall(header + struct.pack("<I", checksum) + payload)

        def receive():
            kind, length = struct.unpack("<BI8x", stream.read(13))
            return kind, stream.read(length)

        send(0, HELLO, hello)
        secret = cluster.secret.read_bytes().strip()
        send(1, PROOF, hmac.digest(secret, b"caller" + hello + receive()[1], "sha256"))
        assert receive()[0] == PROOF
        return receive()


@pytest.fixture
def cluster(make_cluster):
    return make_cluster(nodes=1, shards=1).start()


def test_an_older_node_is_refused_by_name(cluster):
    for tail, runs in [(b"", "a release before 0.6.0"), (PROFILE, "a release before 0.6.0"),
                       (PROFILE + b"\1", "release 0.4.0"), (PROFILE + b"\2", "release 0.5.0"),
                       (PROFILE + b"\3" + prefixed(b"0.5.9"), "release 0.5.9")]:
        for purpose in GREET, JOIN, RAFT:
            kind, text = shake_hands(cluster, purpose, tail)
            assert kind == ERROR and f"node 2 runs {runs}".encode() in text
            assert ADVICE.encode() in text
    assert ADVICE in cluster.nodes[0].log.read_text()
    assert cluster.nodes[0].cluster_info()["cluster_known_nodes"] == "1"


def test_nodes_of_the_previous_and_later_releases_are_greeted(cluster):
    for tail in PROFILE + b"\3", PROFILE + b"\3" + prefixed(b"0.10.0") + b"a later field":
        assert shake_hands(cluster, GREET, tail)[0] == ANSWER


def test_the_retired_transport_is_refused_in_the_handshake(cluster):
    kind, text = shake_hands(cluster, RETIRED, PROFILE + b"\3")
    assert kind == ERROR and b"have not met yet" in text


def with_id_ending(ending):
    return lambda words: [re.sub(rb"@[\d.]+\+\d+$", ending, word) for word in words]


@pytest.mark.parametrize("ending, runs", [(b"", "a release before 0.6.0"),
                                          (b"@0.5.0+5", "release 0.5.0")])
def test_an_older_replica_is_refused_by_name(server, proxy, start_replica, ending, runs):
    proxy.edit = with_id_ending(ending)
    replica = start_replica(proxy, waits=False)
    assert ADVICE in wait_for_error(replica, f"the replica runs {runs}")["master_link_error"]
    assert info(server)["connected_slaves"] == "0"
    proxy.edit = with_id_ending(b"+5")  # as the previous release
    expect_equal(server, replica)


def as_older_primary(words):
    """The primary then lacks a command of the previous release, and names an older one."""
    return {b"ASH.MGET": [b"ASH.UNKNOWN"],
            b"INFO": [b"ECHO", b"ashlar_version:0.5.0\r\nnext:1"]}.get(words[0], words)


def test_an_older_primary_is_refused_by_name(server, client, proxy, start_replica):
    assert client("SET", "k", "v") == "OK"
    proxy.edit = as_older_primary
    replica = start_replica(proxy, waits=False)
    error = wait_for_error(replica, "the primary runs release 0.5.0,")["master_link_error"]
    assert ADVICE in error and ask(replica, "DBSIZE").startswith("LOADING")
    proxy.edit = None
    expect_equal(server, replica)


def test_a_replica_whose_user_lacks_info_refuses_only_an_older_primary(
        tmp_path, server, client, proxy, start_replica):
    assert client("ACL", "SETUSER", "copier", "on", ">secret", "%R~*", "&*", "+ash.sync") == "OK"
    (tmp_path / "password").write_text("secret")
    replica = start_replica(proxy, "--primary-user", "copier",
                            "--primary-password-file", tmp_path / "password")
    assert client("ACL", "LOG") == []
    proxy.edit = lambda words: as_older_primary(words) if words[0] != b"INFO" else words
    proxy.cut()
    wait_for_error(replica, "the primary runs a release before 0.6.0")


def test_a_failover_to_an_older_replica_is_given_up(server, client, start_server, start_proxy):
    replica = start_server()
    front = start_proxy(replica)
    front.edit = as_older_primary
    assert ask(replica, "CONFIG", "SET", "replica-announce-port", front.port) == "OK"
    assert ask(replica, "REPLICAOF", "127.0.0.1", server.port) == "OK"
    expect_equal(server, replica)
    assert client("FAILOVER", "TO", "127.0.0.1", front.port) == "OK"
    wait_until(lambda: "failover given up" in server.log.read_text())
    assert ADVICE in server.log.read_text()
    assert (info(server)["role"], info(replica)["role"]) == ("master", "slave")
