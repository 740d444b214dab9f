"""Keyspace notifications, and INFO's counters of hits, misses and expiries."""
import collections
import concurrent.futures
import time

import pytest

import test_hashes
import test_keys
import test_lists
import test_sets
import test_sorted_sets
import test_stream_groups
import test_streams
import test_strings
from client import Error
from differential import STEPS, Pair
from replicas import ask, expect_equal, promote, send, wait_for_events
from servers import wait_until

SETTING = "notify-keyspace-events"
EXPIRED = "__keyevent@0__:expired"


def now_ms():
    return int(time.time() * 1000)


class Listener:
    """A subscriber of one server."""

    def __init__(self, server, setting=None, pattern="__key*"):
        self.control = server.connect()
        if setting is not None:
            assert self.control("CONFIG", "SET", SETTING, setting) == "OK"
        self.client = server.connect()
        self.client("PSUBSCRIBE", pattern, "end")
        self.client.read()

    def next(self):
        return tuple(part.decode("latin-1") for part in self.client.read()[2:])

    def keys(self, count):
        return [self.next()[1] for _ in range(count)]

    def so_far(self):
        self.control("PUBLISH", "end", "")
        return list(iter(self.next, ("end", "")))


class EventPair(Pair):
    """Also compares the events of each command."""

    def __init__(self, server, redis_server, setting, ignored=()):
        super().__init__(server.connect(), redis_server.connect())
        self.listeners = [Listener(each, setting) for each in (server, redis_server)]
        self.ignored = ignored
        self.count = 0

    def __call__(self, *command, normalize=None):
        reply = super().__call__(*command, normalize=normalize)
        ours, theirs = ([event for event in listener.so_far()
                         if not event[0].endswith(self.ignored)] for listener in self.listeners)
        # Redis's releases differ in the events of a SET with a time in the past.
        assert ours == theirs or {"EXAT", "PXAT"} & set(command), list(self.history)
        self.count += len(ours)
        return reply

    def run(self, step, steps=STEPS):
        for _ in range(min(steps, STEPS // 3)):
            step(self)


def sorted_set_steps(pair):
    commands = test_sorted_sets.Commands(pair.random, [b"a", b"b", b"c", b"d"], False)
    pair.run(lambda _: pair(*commands.any(), normalize=lambda reply: None))


def set_step(pair):
    test_sets.set_step(pair, [b"a", b"b", b"c"])
    for listener in pair.listeners:
        listener.so_far()  # SPOP has run on one server only


FAMILIES = {
    "strings": lambda pair: pair.run(test_strings.string_step),
    "bitmaps": lambda pair: pair.run(test_strings.bitmap_step),
    "keys": lambda pair: pair.run(test_keys.key_step),
    "hashes": lambda pair: pair.run(lambda _: test_hashes.hash_step(pair, [b"a", b"b"], [b"v"])),
    "lists": lambda pair: pair.run(
        lambda _: pair(*test_lists.random_command(pair.random, ["a", "b"], 4))),
    "sets": lambda pair: pair.run(set_step),
    "sorted_sets": sorted_set_steps,
    "streams": lambda pair: test_streams.test_random_commands(pair, ["v"], 8),
    "groups": test_stream_groups.test_random_commands,
}


@pytest.mark.parametrize("family", FAMILIES)
def test_random_commands_have_the_events_of_redis(server, redis_server, family):
    # Keys expire at different moments, and Redis 7.0 creates a consumer only when it gets an entry.
    pair = EventPair(server, redis_server, "EA", ignored=("expired", "createconsumer"))
    FAMILIES[family](pair)
    assert pair.count > 20


@pytest.mark.parametrize("setting", ["KEAnm", "Kl", "E$n", "Em", "A", "KE"])
def test_the_setting_chooses_channels_and_classes(server, redis_server, setting):
    pair = EventPair(server, redis_server, setting)
    for command in [
            "GET a", "SET a 1", "SET a 2 EX 100", "MSET a 1 b 2 c 3", "MGET a x y", "RPUSH l a b",
            "LMOVE l m LEFT LEFT", "RENAME a z", "SADD s a", "SMOVE s t a", "SADD s a", "SPOP s",
            "HGET h f", "SORT l ALPHA STORE sorted", "COPY b b DB 1", "MOVE c 1", "SELECT 1",
            "XGROUP CREATE x g $ MKSTREAM", "XGROUP CREATECONSUMER x g c",
            "MULTI", "INCR n", "DEL n", "EXISTS n", "EXEC", "FLUSHALL"]:
        pair(*command.split())
    pair("EVAL", "redis.call('SET', 'k', 1) return redis.call('GET', 'absent')", 0)
    assert (pair.count == 0) == (setting in ("A", "KE"))


def test_the_setting_is_spelled_as_in_redis(pair, start_server):
    for letters in "KA", "EA", "gKE", "$lshzxeKE", "Egx", "mnE", "":
        pair("CONFIG", "SET", SETTING, letters)
        pair("CONFIG", "GET", SETTING)
    assert "Invalid event class" in pair.ours("CONFIG", "SET", SETTING, "KQ")
    started = start_server("--" + SETTING, "Ex").connect()
    assert started("CONFIG", "GET", SETTING)[1] == b"xE"


def test_only_committed_writes_have_events(server, client):
    listener = Listener(server, "EA")
    assert isinstance(client("EVAL", "redis.call('SET', 'a', 1) error('no')", 0), Error)
    kept = [("__keyevent@0__:set", "a")] * client("EXISTS", "a")
    assert listener.so_far() == kept
    send(client, ["ASH.BEGIN"], ["SET", "b", 1], ["ASH.ROLLBACK"], ["ASH.BEGIN"], ["SET", "c", 1])
    assert listener.so_far() == []
    client("ASH.COMMIT")
    assert listener.so_far() == [("__keyevent@0__:set", "c")]


def test_a_key_is_reported_once_within_a_second_of_its_last_deadline(server, client):
    listener = Listener(server, "Ex")
    at_ms = now_ms() + 700
    for key in "plain", "extended", "persisted", "deleted", "replaced", "renamed", "", b"\xff\xff":
        client("SET", key, "v", "PXAT", at_ms)
    send(client, ["SADD", "large", *range(500)], ["PEXPIREAT", "large", at_ms],
         ["PEXPIREAT", "extended", at_ms + 300], ["PERSIST", "persisted"], ["DEL", "deleted"],
         ["SET", "replaced", "v"], ["RENAME", "renamed", "target"],
         ["SELECT", 2], ["SET", "flushed", "v", "PXAT", at_ms],
         ["MSET", *range(2000)], ["FLUSHDB"], ["SET", "other", "v", "PXAT", at_ms + 400])
    assert sorted(listener.keys(5)) == ["", "large", "plain", "target", "\xff\xff"]
    assert at_ms <= now_ms() < at_ms + 1000
    assert listener.next() == (EXPIRED, "extended") and now_ms() >= at_ms + 300
    assert listener.next() == ("__keyevent@2__:expired", "other")
    assert listener.so_far() == []
    assert client.info("stats")["expired_keys"] == "7"


def test_keys_that_expire_during_a_long_update_are_reported_once(server, client):
    listener = Listener(server, "Ex")
    for begin in range(0, 40_000, 5000):
        client("MSET", *(word for n in range(begin, begin + 5000) for word in (f"d:{n}", "{}")))
    keys = [f"d:expiring{number:03}" for number in range(300)]
    send(client, *(["SET", key, "{}", "PX", 20 + number] for number, key in enumerate(keys)))
    assert client("ASH.UPDATE", "d:", "true", '{"$inc":{"n":1}}') >= 40_000
    client("SET", "last", "v", "PX", 350)
    assert list(iter(lambda: listener.next()[1], "last")) == keys


def test_a_transaction_that_outlives_a_deadline_gives_one_event(server, client):
    listener = Listener(server, "Ex")
    send(client, ["SET", "d:old", "{}", "PX", 100], ["ASH.BEGIN"], ["SET", "new", "v", "PX", 50],
         ["ASH.UPDATE", "d:", "true", '{"n":1}'])
    assert listener.keys(1) == ["d:old"]
    send(client, ["ASH.COMMIT"], ["SET", "last", "v", "PX", 30])
    assert listener.keys(2) == ["new", "last"]


def test_a_key_that_is_written_around_its_deadline_expires_exactly_when_it_is_seen_gone(server):
    listener, client = Listener(server, "E$x"), server.connect()
    expected = []
    for number in range(1500):
        was_gone = client("SET", "k", "v", "PX", 1 + number % 2, "GET") is None
        expected += ["expired"] * (was_gone and number > 0) + ["set"]
        time.sleep(number % 5 * 0.0004)
    events = [listener.next()[0].split(":")[1] for _ in range(len(expected) + 1)]
    assert events == expected + ["expired"] and "expired" in expected


def test_expired_does_not_overtake_the_event_of_a_write_while_others_publish(start_server):
    server = start_server("--threads", "4")
    listener, client, idle = Listener(server, "E$x"), server.connect(), server.connect()
    # Matching these patterns makes each message slow, so events queue up for their turn.
    idle.pipeline([["PSUBSCRIBE", f"c*{number}"] for number in range(500)])
    end = time.monotonic() + 3

    def publish(publisher):
        while time.monotonic() < end:
            publisher("PUBLISH", "c" * 4000, "")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        publishers = pool.map(publish, [server.connect() for _ in range(4)])
        while time.monotonic() < end:
            client("SET", "k", "v", "PX", 1)
            assert [listener.next()[0].split(":")[1] for _ in range(2)] == ["set", "expired"]
        list(publishers)


def test_a_script_that_extends_a_key_after_its_deadline_prevents_the_event(server, client):
    listener = Listener(server, "Ex")
    assert client("CONFIG", "SET", "lua-time-limit", 50000) == "OK"
    client("SET", "k", "v", "PX", 100)
    script = "for i = 1, 1e5 do redis.sha1hex(ARGV[1]) end return redis.call('PERSIST', 'k')"
    persisted = client("EVAL", script, 0, "x" * 4000)
    assert persisted in (0, 1)
    time.sleep(0.15)
    assert listener.so_far() == ([] if persisted else [(EXPIRED, "k")])


@pytest.mark.parametrize("restarts", [False, True])
def test_keys_from_before_the_setting_or_a_restart_are_reported(server, client, restarts):
    send(client, *(["SET", f"lasting:{n}", "v", "EX", 1000] for n in range(5000)))
    at_ms = now_ms() + 2500
    send(client, *(["SET", f"k{n}", "v", "PXAT", at_ms] for n in range(100)),
         ["SET", "gone", "v", "PX", 1], ["SELECT", 3], ["SET", "k", "v", "PXAT", at_ms])
    wait_until(lambda: ask(server, "EXISTS", "gone") == 0)
    if restarts:
        send(client, ["CONFIG", "SET", SETTING, "Ex"], ["CONFIG", "REWRITE"])
        server.kill()
        server.start()
    listener = Listener(server, None if restarts else "Ex")
    assert sorted(listener.keys(101)) == sorted(["k", *(f"k{n}" for n in range(100))])
    assert at_ms <= now_ms() < at_ms + 1000
    assert listener.so_far() == []


@pytest.mark.parametrize("count, spread_ms", [
    (6000, 0), pytest.param(6000, 1500, marks=pytest.mark.long),
    pytest.param(60_000, 10_000, marks=pytest.mark.long)])
def test_more_deadlines_than_fit_in_memory_are_all_reported(start_server, count, spread_ms):
    server = start_server("--memory", "32M")
    listener, client = Listener(server, "Ex", EXPIRED), server.connect()
    # About 2,000 such keys fit.
    at_ms = now_ms() + 1000 + count // 5
    deadlines = {f"{n:02000}": at_ms + n * 7919 % count * spread_ms // count for n in range(count)}
    send(client, *(["SET", key, "v", "PXAT", at] for key, at in deadlines.items()))
    compactor = server.connect()
    for number in range(count):
        assert deadlines.pop(listener.next()[1]) <= now_ms()
        if number == 0:
            compactor.send("ASH.COMPACT")  # which must not drop the keys that are still to be found
    assert compactor.read() == "OK"
    assert listener.so_far() == []
    assert client.info("stats")["expired_keys"] == str(count)


def test_replicas_publish_by_their_own_setting_also_after_a_promotion(server, client, replica,
                                                                      start_replica):
    last = start_replica(replica)
    listener, unset = Listener(last, "E$x", "__keyevent@[01]__:*"), Listener(server)
    wait_for_events(server.connect(), last.connect())
    send(client, ["SELECT", 1], ["SET", "a", 1, "PX", 200], ["RPUSH", "list", 1], ["SELECT", 0])
    assert [listener.next(), listener.next()] == [
        ("__keyevent@1__:set", "a"), ("__keyevent@1__:expired", "a")]
    client("SET", "b", 1, "PX", 1500)
    assert listener.next() == ("__keyevent@0__:set", "b")
    assert listener.control("GET", "b") == b"1"
    promote(last)
    assert listener.next() == (EXPIRED, "b")
    assert listener.so_far() == unset.so_far() == []
    expect_equal(server, replica)


def test_a_promoted_replica_does_not_repeat_an_expiry(client, replica):
    listener = Listener(replica, "E$x")
    wait_until(lambda: client("SET", "probe", 1) and listener.so_far())
    # The pause keeps the replica's own watch behind that of its primary.
    assert listener.control("CLIENT", "PAUSE", 60_000, "WRITE") == "OK"
    client("SET", "a", 1, "PX", 100)
    wait_until(lambda: listener.next() == (EXPIRED, "a"))
    promote(replica)
    send(listener.control, ["CLIENT", "UNPAUSE"], ["SET", "b", 1, "PX", 100])
    assert listener.keys(2) == ["b", "b"]


def test_a_new_leader_does_not_repeat_an_expiry(make_cluster):
    cluster = make_cluster("--" + SETTING, "Ex", shards=1).start()
    client, old = cluster.client(), cluster.leader_of("a")
    listeners = {node: Listener(node) for node in cluster.nodes}
    for node in set(cluster.nodes) - {old}:
        assert node.call("CLIENT", "PAUSE", 60_000, "WRITE") == "OK"
    client("SET", "a", 1, "PX", 100)
    assert listeners[old].next() == (EXPIRED, "a")
    old.kill()
    assert client("EXISTS", "a") == 0
    for node in cluster.running():
        assert node.call("CLIENT", "UNPAUSE") == "OK"
    client("SET", "b", 1, "PX", 100)
    assert listeners[cluster.leader_of("b")].next() == (EXPIRED, "b")


def test_each_event_of_a_cluster_comes_from_one_node_also_after_a_split_and_a_kill(make_cluster):
    cluster = make_cluster("--" + SETTING, "E$x", shards=2).start()
    client, keys = cluster.client(), [f"k{n}" for n in range(30)]
    listeners = {node: Listener(node, pattern="__keyevent*") for node in cluster.nodes}
    events = collections.Counter()

    def collect(name):
        for node in cluster.running():
            # PUBLISH would reach the other nodes' listeners too.
            listeners[node].client.send("PING")
            events.update(iter(listeners[node].next, ()))
        return [events[f"__keyevent@0__:{name}", key] for key in keys]

    for key in keys:
        client("SET", key, "v", "EX", 1000)
    assert collect("set") == [1] * len(keys)
    assert client("ASH.CLUSTER", "SPLIT", 1) == 3
    cluster.leader_of(keys[0]).kill()
    for key in keys:
        assert client("EXISTS", key) == 1
    for key in keys:
        client("PEXPIRE", key, 300)
    wait_until(lambda: 0 not in collect("expired"))
    time.sleep(0.2)
    assert collect("expired") == [1] * len(keys)


def test_hits_and_misses_are_counted_as_in_redis(server, redis_server):
    clients = [server.connect(), redis_server.connect()]
    for client in clients:
        send(client, ["SET", "s", "v"], ["HSET", "h", "f", "v"], ["RPUSH", "l", 1],
             ["SADD", "t", 1], ["ZADD", "z", 1, "a"], ["XADD", "x", "1-1", "f", "v"],
             ["CONFIG", "RESETSTAT"])
    reads = ["GET s", "MGET s no s", "EXISTS s no", "STRLEN s", "TTL s", "TYPE s", "HGET h no",
             "HGETALL h", "LRANGE l 0 -1", "SMEMBERS t", "SUNION t u", "ZSCORE z a", "XLEN x",
             "ZRANGE z 0 -1", "XRANGE x - +", "GETBIT s 0", "GETRANGE s 0 1", "BITCOUNT s"]
    others = ["SET s v", "INCR n", "HSET h g v", "KEYS *", "SCAN 0", "MULTI", "GET s", "GET no",
              "SET s v", "EXEC", "EVAL return(redis.call('GET','s')) 0"]
    absent = [" ".join([name, "no", *rest]) for name, _, *rest in map(str.split, reads)]
    for command in reads + absent + others:
        for client in clients:
            client(*command.split())
        if command in ("MULTI", "GET s", "GET no", "SET s v"):
            continue
        ours, theirs = ([client.info("stats")[f"keyspace_{name}"] for name in ("hits", "misses")]
                        for client in clients)
        assert ours == theirs, command


def test_expiries_are_counted_without_notifications(client):
    def expired():
        return int(client.info("stats")["expired_keys"])

    send(client, *(["SET", n, "v", "PX", 500] for n in range(500)), ["DEL", 0], ["PERSIST", 1])
    wait_until(lambda: expired() == 498)
    send(client, ["CONFIG", "RESETSTAT"], *(["SET", n, "v", "PX", 1500] for n in range(20_000)))
    wait_until(lambda: client("DBSIZE") == 0 and expired() > 17_000)
    assert 17_000 < expired() < 23_000


def test_info_has_errors_by_their_code(client):
    client.pipeline([["SET", "k", "v"], ["LPOP", "k"], ["NOPE"], ["GET"],
                     ["EVAL", "return redis.error_reply('MINE no')", 0]])
    fields = client.info()
    assert (fields["errorstat_WRONGTYPE"], fields["errorstat_ERR"]) == ("count=1", "count=2")
    assert (fields["errorstat_MINE"], fields["number_of_cached_scripts"]) == ("count=1", "1")
    client("CONFIG", "RESETSTAT")
    assert client.info("errorstats") == {}
