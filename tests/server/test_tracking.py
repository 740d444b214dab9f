"""CLIENT TRACKING."""
import itertools
import random
import time

import pytest

from client import Error, Typed
from differential import SEED, STEPS
from replicas import expect_equal, point, repeating, send
from servers import wait_until

ALL = None  # what an invalidation of all keys has in place of names


class Cache:
    """A RESP3 connection that tracks, and keeps the values that it has read until they are
    invalidated."""

    def __init__(self, server, *options):
        self.client = server.connect(3)
        self.pushes = []
        self.values = {}
        assert self("CLIENT", "TRACKING", "ON", *options) == "OK"

    def __call__(self, *command):
        self.client.send(*command)
        return self.read()

    def read(self):
        while isinstance(frame := self.client.read(), Typed) and frame[0] == ">":
            kind, keys = frame[1]
            self.pushes.append(keys if kind == b"invalidate" else kind)
            for key in keys if isinstance(keys, list) else list(self.values):
                self.values.pop(key, None)
        return frame

    def get(self, key):
        self.values[key] = self("GET", key)

    def take(self):
        """The invalidations so far. The second PING waits for those that follow the first."""
        self("PING")
        self("PING")
        pushes, self.pushes = self.pushes, []
        return pushes

    def wait(self):
        return wait_until(self.take)


MODES = ["", "NOLOOP", "OPTIN", "OPTOUT", "BCAST", "BCAST PREFIX a PREFIX b1 NOLOOP"]


@pytest.mark.parametrize("options", MODES)
def test_random_commands_invalidate_as_in_redis(server, redis_server, options):
    rng = random.Random(SEED)
    sides = [(Cache(each, *options.split()), each.connect()) for each in (server, redis_server)]
    count = 0
    for _ in range(STEPS // 3):
        key, other = rng.choices(["a1", "a2", "b1", "b2"], k=2)
        write = rng.choice([["SET", key, 1], ["MSET", key, 1, other, 2], ["DEL", key],
                            ["INCR", key], ["SETNX", key, 1], ["PEXPIRE", key, 10**7]])
        read = rng.choice([["GET", key], ["MGET", key, other], ["EXISTS", key], ["HLEN", key]])
        choice = rng.choice([[], [["CLIENT", "CACHING", "NO" if "OUT" in options else "YES"]]])
        own, foreign = rng.choice([
            ([*choice, read], []), ([*choice, ["PING"], read], []), ([], [write]), ([], [write]),
            ([*choice, ["MULTI"], ["PTTL", other], read, ["EXEC"]], []),
            ([*choice, ["EVAL", "return redis.call('GET', KEYS[1])", 1, key]], []),
            # With NOLOOP, Redis forgets a key that its reader writes, and Ashlar does not.
            ([write] if options != "NOLOOP" else [read], []),
            ([], [["FLUSHDB"] if rng.random() < 0.1 else ["PING"]])])
        pushes = []
        for cache, writer in sides:
            for command in own:
                cache(*command)
            for command in foreign:
                writer(*command)
            pushes.append(sorted(cache.take(), key=repr))
        assert pushes[0] == pushes[1], (own, foreign)
        count += len(pushes[0])
    assert count > 20


def test_options_and_their_errors_are_those_of_redis(pair):
    for command in [
            "GETREDIR", "CACHING YES", "TRACKING maybe", "TRACKING ON x", "TRACKING ON PREFIX a",
            "TRACKING ON REDIRECT 999999", "TRACKING ON REDIRECT x", "TRACKING ON REDIRECT",
            "TRACKING ON BCAST OPTIN", "TRACKING ON OPTIN OPTOUT", "TRACKING ON OPTIN NOLOOP",
            "CACHING NO", "CACHING x", "CACHING YES", "GETREDIR", "TRACKING ON OPTOUT",
            "TRACKING ON BCAST", "TRACKING OFF", "TRACKING ON OPTOUT", "CACHING NO", "TRACKING OFF",
            "TRACKING ON BCAST PREFIX ab PREFIX a",
            "TRACKING ON BCAST PREFIX a PREFIX ab", "TRACKING ON BCAST PREFIX foo",
            "TRACKING ON BCAST PREFIX f", "TRACKING ON BCAST PREFIX fool",
            "TRACKING ON BCAST PREFIX bar", "TRACKING ON", "TRACKING OFF", "TRACKING ON BCAST"]:
        pair("CLIENT", *command.split())
        pair("CLIENT", "TRACKINGINFO")
    assert "flags=tB " in str(pair.ours("CLIENT", "INFO"))
    pair("RESET")
    pair("CLIENT", "TRACKINGINFO")
    too_many = itertools.chain(*(["PREFIX", f"{n:04}"] for n in range(1025)))
    assert "1024 prefixes" in pair.ours("CLIENT", "TRACKING", "ON", "BCAST", *too_many)


def test_redirection_reaches_a_subscriber_until_it_is_gone(server, client):
    subscriber = server.connect()
    target = subscriber("CLIENT", "ID")
    subscriber("SUBSCRIBE", "__redis__:invalidate")
    cache = Cache(server, "REDIRECT", target)
    assert cache("CLIENT", "GETREDIR") == target
    cache("GET", "k")
    send(client, ["SET", "k", 1])
    assert subscriber.read() == [b"message", b"__redis__:invalidate", [b"k"]]
    client("FLUSHALL")
    assert subscriber.read() == [b"message", b"__redis__:invalidate", ALL]
    assert cache.take() == []
    subscriber("QUIT")
    assert subscriber.file.read() == b""
    cache("GET", "k")
    client("SET", "k", 2)
    assert cache.take() == [b"tracking-redir-broken"]
    assert "broken_redirect" in str(cache("CLIENT", "TRACKINGINFO"))


def test_noloop_skips_only_the_clients_own_writes(server, client):
    cache = Cache(server, "NOLOOP")
    cache("GET", "k")
    cache("SET", "k", 1)
    assert cache.take() == []
    client("SET", "k", 2)
    assert cache.take() == [[b"k"]]


@pytest.mark.parametrize("options", [[], ["BCAST", "NOLOOP"]])
def test_expiry_invalidates_a_key_from_before_tracking(server, client, options):
    send(client, *(["SET", n, "v", "EX", 1000] for n in range(5000)), ["SET", "k", "v", "PX", 600])
    cache = Cache(server, *options)
    assert cache("GET", "k") == b"v"
    assert cache.wait() == [[b"k"]]
    assert cache("GET", "k") is None


@pytest.mark.parametrize("fields", [3, 500])
def test_each_expiry_of_a_field_invalidates_its_hash(server, client, replica, fields):
    send(client, ["ASH.UPGRADE", "RAISE"], ["HSET", "h", *range(2 * fields)])
    client("HPEXPIRE", "h", 600, "FIELDS", 1, 0)
    client("HPEXPIRE", "h", 1200, "FIELDS", 1, 2)
    expect_equal(server, replica)
    caches = [Cache(server), Cache(replica)]
    for length in fields - 1, fields - 2:
        for cache in caches:
            while cache("HLEN", "h") > length:
                assert cache.wait() == [[b"h"]]


def test_every_kind_of_write_invalidates(server, client):
    send(client, ["HSET", "k", *range(2000)])
    cache = Cache(server)
    for write in ([["HSET", "k", 0, "same size"]], [["ASH.BEGIN"], ["DEL", "k"], ["ASH.COMMIT"]],
                  [["JSON.SET", "k", "$", "{}"]], [["EVAL", "redis.call('DEL', 'k')", 0]],
                  [["ASH.UPGRADE", "RAISE"], ["SETBIT", "k", 10**7, 1]], [["SETBIT", "k", 7, 1]]):
        cache("EXISTS", "k")
        send(client, *write)
        assert cache.take() == [[b"k"]], write


def test_a_read_at_an_old_snapshot_is_invalidated_at_once(server, client):
    cache = Cache(server)
    cache("ASH.BEGIN", "READONLY")
    client("SET", "k", "new")
    assert (cache("GET", "k"), cache("GET", "unchanged")) == (None, None)
    assert cache.take() == [[b"k"]]


def test_a_blocked_client_gets_its_invalidations(server, client):
    cache = Cache(server)
    cache("GET", "k")
    cache.client.send("BLPOP", "list", 0)
    wait_until(lambda: client.info("clients")["blocked_clients"] == "1")
    client("SET", "k", 1)
    assert cache.client.read() == Typed(">", [b"invalidate", [b"k"]])
    client("RPUSH", "list", "a")
    assert cache.read() == [b"list", b"a"]
    cache.client.send("XREAD", "BLOCK", 0, "STREAMS", "stream", "$")
    wait_until(lambda: client.info("clients")["blocked_clients"] == "1")
    client("XADD", "stream", "1-1", "f", "v")
    assert cache.client.read()[0] == "%"  # the reply comes before its invalidation
    assert cache.take() == [[b"stream"]]


def test_a_cache_never_keeps_a_stale_value_under_concurrent_writes(start_server):
    server = start_server("--threads", 3, "--durability", "disk")
    cache, writer, keys = Cache(server), server.connect(), [b"k%d" % n for n in range(200)]
    # The large value takes each pipeline to a worker, and the SET into the writer's batch.
    writer("SET", "large", "v" * 200_000)
    for number in range(150):
        cache.values.clear()
        first = [["GET", "large"], ["SET", "own", 1], ["PING"]][number % 3]
        for command in first, *(["GET", key] for key in keys):
            cache.client.send(*command)
        writer.send("MSET", *(part for key in keys for part in (key, number)))
        cache.read()
        for key in keys:
            cache.values[key] = cache.read()
        writer.read()
        cache.take()
        assert set(cache.values.values()) <= {b"%d" % number}


def test_the_table_is_bounded(server, client):
    cache = Cache(server)
    for number in range(300):
        cache.get(b"%d" % number)
    client("CONFIG", "SET", "tracking-table-max-keys", 100)
    cache.take()
    assert len(cache.values) == 100 == int(client.info("stats")["tracking_total_keys"])
    client("CONFIG", "SET", "tracking-table-max-keys", 0)
    for number in range(400):
        cache.get(b"%060000d" % number)
    cache.take()
    assert 200 < len(cache.values) == int(client.info("stats")["tracking_total_keys"]) < 400
    cache.client.close()
    wait_until(lambda: client.info("clients")["tracking_clients"] == "0")
    assert client.info("stats")["tracking_total_items"] == "0"


def test_a_client_that_does_not_read_its_invalidations_is_closed(server, client):
    Cache(server, "BCAST")
    with repeating(lambda writer=server.connect(): writer("SET", "k" * 60_000, 1)):
        wait_until(lambda: client.info("clients")["tracking_clients"] == "0")


def test_bcast_names_only_keys_that_the_user_may_read(server, client):
    client("ACL", "SETUSER", "limited", "on", ">secret", "+@all", "~a*")
    cache = Cache(server, "BCAST")
    assert cache("AUTH", "limited", "secret") == "OK"
    client("MSET", "a1", 1, "b1", 1)
    assert cache.take() == [[b"a1"]]
    client("ACL", "SETUSER", "limited", "resetkeys", "~b*")
    client("MSET", "a1", 1, "b1", 1)
    assert cache.take() == [[b"b1"]]


def test_a_replica_invalidates_for_commits_expiry_and_a_full_copy(client, replica, start_server):
    cache = Cache(replica)
    cache("GET", "k")
    client("SET", "k", "v", "PX", 700)
    assert cache.wait() == [[b"k"]]
    assert cache("GET", "k") == b"v"
    assert cache.wait() == [[b"k"]]
    point(replica, start_server())
    assert cache.wait() == [ALL]


def test_a_clusters_leader_and_follower_invalidate(make_cluster):
    cluster = make_cluster(shards=2).start()
    client, leader = cluster.client(), cluster.leader_of("k")
    follower = next(node for node in cluster.nodes if node is not leader)
    caches = [Cache(leader, "NOLOOP"), Cache(follower)]
    caches[1]("READONLY")
    for cache in caches:
        assert cache("GET", "k") is None
    assert caches[0]("SET", "k", 1) == "OK"
    assert (caches[1].wait(), caches[0].take()) == ([[b"k"]], [])
    caches[1]("GET", "k")
    client("SET", "k", 2, "PX", 1000)
    for _ in "the write", "the expiry":
        for cache in caches:
            assert cache.wait() == [[b"k"]]
            assert not isinstance(cache("GET", "k"), Error)
    leader.kill()
    client("SET", "k", 3)
    assert caches[1].wait() == [[b"k"]]
    time.sleep(0.1)
    assert caches[1].take() == []
