"""ASH.CHANGES, the server's change feed."""
import os
import random
import signal
import time

import pytest

from client import Client, Error
from differential import SEED
from replicas import ask, offset, point, promote, repeating, send, write_mebibytes
from servers import wait_until


class Feed:
    """Reads on from its token, over any client."""

    def __init__(self, client, *options, token=None):
        self.client = client
        self.options = options
        self.token = token or client("ASH.CHANGES")[0]

    def page(self, *options):
        """The changes of each commit."""
        reply = self.client("ASH.CHANGES", "AFTER", self.token, *self.options, *options)
        assert not isinstance(reply, Error), reply
        self.token, commits = reply
        return [changes for _, _, changes in commits]

    def changes(self):
        found = []
        while page := self.page():
            found += sum(page, [])
        return found


def set_of(key, value, expiry=0):
    return [b"set", key, value, expiry]


def fill(client):
    """With so many keys that FLUSHDB deletes a range instead of each."""
    client("MSET", *[part for number in range(600) for part in (f"filler:{number}", "v")])


def wait_for_blocked(client, count):
    wait_until(lambda: client.info()["blocked_clients"] == str(count))


@pytest.mark.parametrize("protocol", [2, 3])
def test_each_commit_has_its_sets_and_deletions(server, protocol):
    client = server.connect(protocol)
    fill(client)
    feed = Feed(client)
    assert feed.page() == []
    huge = os.urandom(2 << 20)
    client("SET", b"\xff\xffodd", "")
    client("SET", "k", "v", "PXAT", 4_000_000_000_000)
    send(client, ["MULTI"], ["DEL", "k"], ["SET", "n", 1], ["INCR", "n"], ["EXEC"])
    send(client, ["ASH.BEGIN"], ["SET", "undone", "v"], ["ASH.ROLLBACK"])
    client("SET", "huge", huge)
    client("FLUSHDB")
    assert feed.page("COUNT", 2) == [[set_of(b"\xff\xffodd", b"")],
                                     [set_of(b"k", b"v", 4_000_000_000_000)]]
    # A page ends once it is large.
    assert feed.page() == [[[b"del", b"k"], set_of(b"n", b"2")], [set_of(b"huge", huge)]]
    assert feed.page() == [[[b"delrange", b"", b"\xff\xff"], [b"del", b"\xff\xffodd"]]]


def test_a_commit_has_a_time_and_a_token_of_its_own(client):
    start = client("ASH.CHANGES")[0]
    for key in "abc":
        client("SET", key, "v")
    last, commits = client("ASH.CHANGES", "AFTER", start)
    assert last == commits[2][0] == client("ASH.CHANGES")[0]
    assert all(abs(commit[1] / 1000 - time.time()) < 600 for commit in commits)
    assert client("ASH.CHANGES", "AFTER", commits[0][0]) == [last, commits[1:]]


def test_a_prefix_selects_keys_and_cuts_ranges(client):
    feed = Feed(client, "PREFIX", "user:")
    fill(client)
    client("ASH.INDEX", "CREATE", "age", "PREFIX", "user:", "FIELD", "age")
    client("MSET", "user", "v", "user:1", '{"age": 1}', "user;", "v")
    client("FLUSHALL")
    client("SET", "other", "v")
    assert feed.page() == [[set_of(b"user:1", b'{"age": 1}')], [[b"delrange", b"user:", b"user;"]]]
    assert feed.token == client("ASH.CHANGES")[0]


def test_a_feed_covers_the_selected_database(server):
    clients = {number: server.connect() for number in [0, 1, 15]}
    for number, client in clients.items():
        client("SELECT", number)
        fill(client)
    feeds = {number: Feed(client) for number, client in clients.items()}
    for number, client in clients.items():
        client("MSET", "", number, "k", number)
    clients[1]("DEL", "k")
    clients[15]("FLUSHDB")
    expected = {0: [], 1: [[b"del", b"k"]], 15: [[b"delrange", b"", None]]}
    for number, feed in feeds.items():
        value = b"%d" % number
        changes = feed.changes()
        assert sorted(changes[:2]) == [set_of(b"", value), set_of(b"k", value)]
        assert changes[2:] == expected[number]


@pytest.mark.parametrize("size", [2, 400], ids=["small", "large"])
def test_every_change_to_a_collection_names_its_key(client, size):
    members = [f"member {number}" for number in range(size)]
    feed = Feed(client)
    for command in [["HSET", "hash", *members], ["HSET", "hash", members[0], "other"],
                    ["RPUSH", "list", *members], ["LSET", "list", 1, "other"], ["LPOP", "list"],
                    ["SADD", "set", *members], ["SREM", "set", members[0]],
                    ["ZADD", "zset", *[part for pair in enumerate(members) for part in pair]],
                    ["ZINCRBY", "zset", 0.25, members[size // 2]],
                    ["XADD", "stream", "1-1", *members], ["XDEL", "stream", "1-1"]]:
        client(*command)
        assert feed.page() == [[[b"collection", command[1].encode(), 0]]], command[:2]
    send(client, ["PEXPIREAT", "hash", 4_000_000_000_000], ["DEL", "list"])
    assert feed.changes() == [[b"collection", b"hash", 4_000_000_000_000], [b"del", b"list"]]


def test_blocking_waits_for_a_matching_commit(server, client):
    reader, leaver = server.connect(), server.connect()
    token = client("ASH.CHANGES")[0]
    assert reader("ASH.CHANGES", "AFTER", token, "BLOCK", 20) == [token, []]
    assert reader.pipeline([["MULTI"], ["ASH.CHANGES", "BLOCK", 0], ["EXEC"]])[2] == [[token, []]]
    reader.send("ASH.CHANGES", "PREFIX", "wanted", "BLOCK", 0)
    reader.send("PING")
    leaver.send("ASH.CHANGES", "PREFIX", "never", "BLOCK", 0)
    wait_for_blocked(client, 2)
    client("SET", "other", "v")
    client("SET", "wanted", "v")
    assert [commit[2] for commit in reader.read()[1]] == [[set_of(b"wanted", b"v")]]
    assert reader.read() == "PONG"
    leaver.close()
    wait_for_blocked(client, 0)
    reader.send("ASH.CHANGES", "BLOCK", 0)
    wait_for_blocked(client, 1)
    assert server.stop() == 0


def test_other_commits_do_not_extend_the_timeout(server, client):
    writer = Client(server.port)
    with repeating(lambda: writer("INCR", "other")):
        assert client("ASH.CHANGES", "PREFIX", "never", "BLOCK", 200)[1] == []
    writer.close()


def snapshot_by_multi(client, keys):
    values, (token, _) = client.pipeline([["MULTI"], ["MGET", *keys], ["ASH.CHANGES"], ["EXEC"]])[3]
    return values, token


def snapshot_by_begin(client, keys):
    client("ASH.BEGIN")
    values = [client("GET", key) for key in keys]
    token = client("ASH.CHANGES")[0]
    client("ASH.ROLLBACK")
    return values, token


@pytest.mark.parametrize("side", ["primary", "replica"])
@pytest.mark.parametrize("take_snapshot", [snapshot_by_multi, snapshot_by_begin])
def test_a_snapshot_and_its_feed_have_no_gap_or_repeat(server, start_replica, take_snapshot, side):
    reader = (server if side == "primary" else start_replica(server)).connect()
    keys = [b"a", b"b", b"c"]
    writer, generator = Client(server.port), random.Random(SEED)
    with repeating(lambda: writer("INCR", generator.choice(keys))):
        for _ in range(10):
            values, token = take_snapshot(reader, keys)
            counts = {key: int(value or 0) for key, value in zip(keys, values)}
            feed, target = Feed(reader, token=token), sum(counts.values()) + 20
            while sum(counts.values()) < target:
                for _, key, value, _ in sum(feed.page("BLOCK", 0), []):
                    counts[key] += 1
                    assert int(value) == counts[key]
    writer.close()


@pytest.mark.parametrize("signal_number", [signal.SIGKILL, signal.SIGTERM], ids=["kill", "term"])
def test_a_token_resumes_after_restarts(server, client, signal_number):
    feed = Feed(client)
    for number in range(3):
        send(server.connect(), ["SET", "k", number], ["ASH.COMPACT"])
        server.stop(signal_number)
        feed.client = server.start().connect()
    assert feed.changes() == [set_of(b"k", b"%d" % number) for number in range(3)]


def test_a_token_is_valid_on_a_replica_and_after_its_promotion(server, client, replica):
    feed = Feed(client)
    feed.client = replica.connect()
    client("SET", "k", "old")
    assert feed.page("BLOCK", 0) == [[set_of(b"k", b"old")]]
    promote(replica)
    client("SET", "k", "lost")
    ask(replica, "SET", "k", "new")
    assert feed.changes() == [set_of(b"k", b"new")]
    assert offset(server) == offset(replica)
    lost = client("ASH.CHANGES")[0]
    assert "the token is not of this database" in ask(replica, "ASH.CHANGES", "AFTER", lost)


def test_a_blocked_feed_fails_when_a_copy_replaces_the_database(server, client, start_server):
    for number in range(5):
        client("SET", "k", number)
    reader = server.connect(timeout=30)
    reader.send("ASH.CHANGES", "BLOCK", 0)
    wait_for_blocked(client, 1)
    point(server, start_server())
    assert "the token is not of this database" in reader.read()


@pytest.mark.parametrize("value_bytes", [1 << 17, 2 << 20], ids=["large", "huge"])
def test_a_token_beyond_the_backlog_is_too_old(start_server, value_bytes):
    client = start_server("--memory", "16M", "--repl-backlog-size", "1M").connect()
    token = client("ASH.CHANGES")[0]
    write_mebibytes(client, 30, keys=1, value_bytes=value_bytes)
    client("ASH.COMPACT")
    wait_until(lambda: isinstance(client("ASH.CHANGES", "AFTER", token), Error))
    assert client("ASH.CHANGES", "AFTER", token).startswith("TOOOLD the token is too old")
    feed = Feed(client)
    client("SET", "k", "v")
    assert feed.changes() == [set_of(b"k", b"v")]


def test_bad_requests_are_errors(client, start_server):
    token = client("ASH.CHANGES")[0]
    foreign = ask(start_server(), "ASH.CHANGES")[0]
    for words in [["x"], ["x", "y"], ["AFTER"], ["COUNT", 0], ["COUNT", "x"], ["BLOCK", -1],
                  *[["AFTER", bad] for bad in ["", "x", token[1:], token + b"9", token + b"9" * 30,
                                               foreign]]]:
        assert str(client("ASH.CHANGES", *words)).startswith("ERR"), words
    assert isinstance(client("EVAL", "return redis.call('ASH.CHANGES')", 0), Error)
    replies = client.pipeline([["MULTI"], ["SET", "k", "v"], ["ASH.CHANGES"], ["EXEC"]])
    assert replies[3][1] == "ERR ASH.CHANGES cannot share a transaction with writes"
