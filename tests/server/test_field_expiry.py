"""Deadlines of hash fields: compared with Redis 8, and through crashes, copies and repair."""
import json
import time

import pytest

from client import Error
from clocks import Clock, needs_preloading
from differential import STEPS, unordered_pairs
from members import LONG_NAMES, scan_pages
from redis_versions import is_newer, takes_field_options_in_any_order
from replicas import expect_equal, expect_sound, promote
from servers import wait_until
from test_folder_tools import LATER_MS, ashlar, lines, send
from test_key_events import EventPair, Listener
from test_redis_import import url_of
from test_tracking import Cache


def fields(*names):
    return ["FIELDS", len(names), *names]


def content(client, key="h"):
    """{field: (value, deadline)}"""
    pairs = sorted(unordered_pairs(client("HGETALL", key)))
    times = client("HPEXPIRETIME", key, *fields(*(name for name, _ in pairs))) if pairs else []
    return {name: (value, at) for (name, value), at in zip(pairs, times)}


def fill(client, size, key="h"):
    """Two of three fields get a deadline."""
    expected = {b"f%d" % n: (b"value %d" % n, LATER_MS + n if n % 3 else -1) for n in range(size)}
    send(client, *(["HSETEX", key, *(["PXAT", at] if at > 0 else []), "FIELDS", 1, name, value]
                   for name, (value, at) in expected.items()))
    return expected


@pytest.mark.skipif(not is_newer(), reason="Redis 7.0 has no field expiry")
@pytest.mark.parametrize("names", [[b"", b"a", b"b"], [b"f%d" % n for n in range(60)] + LONG_NAMES],
                         ids=["small", "large"])
def test_random_commands_and_their_events_match_redis(server, redis_server, names):
    pair = EventPair(server, redis_server, "EA")
    choose, number = pair.random.choice, pair.random.randint

    def step(_):
        key = choose(["a", "a", "b", "text"])
        some = pair.random.sample(names, number(1, max(2, len(names) // 6)))
        pairs = [part for name in some for part in (name, number(0, 9))]
        at = choose([1, *(LATER_MS + 500 * n for n in range(5))])
        condition = choose([[], [], ["NX"], ["xx"], ["GT"], ["LT"]])
        trailing = condition if takes_field_options_in_any_order() else []
        timed = [[], ["PXAT", at], ["PXAT", at], ["exat", at // 1000]]
        name, *arguments = choose([
            ["HPEXPIREAT", at, *condition, *fields(*some)], ["HSET", *pairs], ["HDEL", some[0]],
            ["HEXPIREAT", at // 1000, *fields(*some, some[0]), *trailing],
            ["HPERSIST", *fields(*some)], ["HGETDEL", *fields(some[0], some[0])],
            ["HGETEX", *choose(timed + [["PERSIST"]]), *fields(*some)],
            ["HSETEX", *choose(timed + [["KEEPTTL"]]), *choose([[], [], ["FNX"], ["FXX"]]),
             "FIELDS", len(some), *pairs],
            ["HINCRBY", some[0], 1], ["HINCRBYFLOAT", some[0], 1], ["HSETNX", some[0], 1],
            choose([["PEXPIREAT", at], ["PERSIST"], ["COPY", "b", "REPLACE"], ["HLEN"]])])
        if name != "COPY" or key == "a":
            pair(name, key, *arguments)
        pair(choose(["HPEXPIRETIME", "HEXPIRETIME"]), key, *fields(*names))
        pair("PEXPIRETIME", key)
        pair("SET", "text", "plain")

    pair.run(step, STEPS // 3)


@pytest.mark.skipif(not takes_field_options_in_any_order(), reason="needs Redis 8.8's syntax")
def test_bad_arguments_match_redis(pair):
    words = ["FIELDS", "FIELDS", "FIELDS", 0, 1, 1, 1, 2, -1, "f", "NX", "GT", "EX", "PXAT", "FNX",
             "PERSIST", "KEEPTTL", 2 ** 46, 2 ** 63 - 1]
    pair("SET", "text", "plain")
    for _ in range(STEPS):
        pair("HSET", "h", "f", "v")
        name = pair.random.choice("HEXPIREAT HPEXPIREAT HEXPIRETIME HPERSIST HGETDEL HGETEX HSETEX"
                                  .split())
        pair(name, pair.random.choice(["h", "h", "h", "text", "absent"]),
             *pair.random.choices(words, k=pair.random.randint(3, 6)))
        pair("DEL", "h", "absent")


def test_bad_arguments_are_refused_and_change_nothing(client):
    client("HSETEX", "h", "PXAT", LATER_MS, "FIELDS", 1, "f", "v")
    for command in ["HEXPIREAT h 1 FIELDS 2 f", "HEXPIREAT h 1 FIELDS 0 f",
                    "HEXPIREAT h -1 FIELDS 1 f", "HEXPIREAT h x FIELDS 1 f",
                    "HEXPIREAT h 1 NX GT FIELDS 1 f", f"HPEXPIREAT h {2 ** 63 - 1} FIELDS 1 f",
                    "HPERSIST h FIELDS 2 f", "HEXPIRETIME h f 1 f", "HGETDEL h FIELDS -1 f",
                    "HGETEX h PERSIST EX 1 FIELDS 1 f", "HGETEX h KEEPTTL FIELDS 1 f",
                    "HSETEX h FNX FXX FIELDS 1 f w", "HSETEX h FIELDS 2 f w g"]:
        reply = client(*command.split())
        assert isinstance(reply, Error) and reply.startswith("ERR "), command
        assert content(client) == {b"f": (b"v", LATER_MS)}, command


def test_a_condition_may_follow_the_fields(client):
    client("HSET", "h", "f", "v")
    for condition, outcome in ("XX", 0), ("NX", 1), ("NX", 0):
        assert client("HPEXPIREAT", "h", LATER_MS, *fields("f"), condition) == [outcome]


def test_replies_for_each_field(client):
    send(client, ["HSET", "h", "a", 1, "b", 2, "c", 3])
    assert client("HEXPIRE", "h", 100, "NX", *fields("a", "a", "z")) == [1, 0, -2]
    assert client("HPEXPIRE", "h", 50_000, "GT", *fields("a", "b")) == [0, 0]
    assert client("HTTL", "h", *fields("a", "b", "z")) in ([100, -1, -2], [99, -1, -2])
    assert client("HINCRBY", "h", "a", 1) == 2 and client("HPTTL", "h", *fields("a"))[0] > 0
    assert client("HSETEX", "h", "FNX", "FIELDS", 2, "z", 1, "a", 1) == 0
    assert client("HGETEX", "h", "EXAT", LATER_MS // 1000, *fields("b", "z")) == [b"2", None]
    assert client("HEXPIRETIME", "h", *fields("b")) == [LATER_MS // 1000]
    assert client("HSET", "h", "b", 5) == 0
    assert client("HPERSIST", "h", *fields("a", "b", "z")) == [1, -1, -2]
    assert client("HSCAN", "h", 0, "NOVALUES", "MATCH", "a") == [b"0", [b"a"]]
    assert client("HSCAN", "h", 0, "MATCH", "NOVALUES") == [b"0", []]
    assert client("HEXPIRE", "h", 0, *fields("a")) == [2]
    for command in (["HEXPIRE", "h", -1, *fields("b")], ["HPEXPIREAT", "h", 2 ** 46, *fields("b")],
                    ["HTTL", "h", "FIELDS", 2, "b"], ["HSETEX", "h", "FIELDS", 2, "b", 1]):
        assert isinstance(client(*command), Error)
    assert client("HGETDEL", "h", *fields("b", "c", "b")) == [b"5", b"3", None]
    assert client("EXISTS", "h") == 0


@pytest.mark.parametrize("size", [4, 400])
def test_no_reader_sees_an_expired_field(server, client, size):
    kept = fill(client, 2)
    doomed = [b"x%d" % n for n in range(size)]
    send(client, ["HSETEX", "h", "PX", 1, "FIELDS", size, *(x for n in doomed for x in (n, 7))],
         ["SADD", "s", "h"])
    wait_until(lambda: client("HEXISTS", "h", doomed[0]) == 0)
    assert content(client) == kept and client("HLEN", "h") == 2
    assert client("HMGET", "h", "x1", "f0") == [None, b"value 0"]
    assert [client(name, "h", "x1") for name in ["HEXISTS", "HSTRLEN"]] == [0, 0]
    assert sorted(sum(scan_pages(client, "HSCAN", "h", "NOVALUES"), [])) == sorted(kept)
    assert {client("HRANDFIELD", "h"), *client("HRANDFIELD", "h", -50)} == set(kept)
    assert sorted(client("HRANDFIELD", "h", 5)) == sorted(kept)
    assert client("SORT_RO", "s", "BY", "nosort", "GET", "*->x1") == [None]
    assert len(json.loads(ashlar(server.dir, "export", "--prefix", "h").stdout)["elements"]) == 2
    assert client("HPERSIST", "h", *fields(doomed[-1])) == [-2]
    assert client("HINCRBY", "h", doomed[-2], 1) == 1
    assert client("HTTL", "h", *fields(doomed[-2])) == [-1]
    assert client("HDEL", "h", doomed[-3], doomed[-2], *kept) == 3
    assert client("EXISTS", "h") == 0


@pytest.mark.parametrize("value", ["small", "large" * 200])
def test_a_key_goes_with_its_last_field_and_keeps_its_own_expiry(client, value):
    send(client, ["HSETEX", "h", "EX", 1000, "FIELDS", 2, "a", value, "b", 1])
    assert client("TTL", "h") == -1
    send(client, ["PEXPIREAT", "h", LATER_MS], ["RENAME", "h", "g"], ["COPY", "g", "h"])
    assert client("PEXPIRETIME", "h") == LATER_MS
    assert (client("PERSIST", "g"), client("PERSIST", "g")) == (1, 0)
    send(client, *(["HPEXPIRE", key, 20, *fields("a", "b")] for key in "gh"))
    wait_until(lambda: client("EXISTS", "g", "h") == 0)
    assert client.pipeline([["DBSIZE"], ["KEYS", "*"], ["TYPE", "h"]]) == [0, [], "none"]
    assert client("HSET", "h", "c", 1) == 1 and client("TTL", "h") == -1


def test_expired_fields_are_published_and_invalidated(server, client):
    listener, cache = Listener(server, "Ehx"), Cache(server)
    send(client, ["HSET", "h", "a", 1, "b", 2], ["HPEXPIRE", "h", 500, *fields("a")])
    cache("HGETALL", "h")
    events = [listener.next() for _ in range(3)]
    assert events == [(f"__keyevent@0__:{name}", "h") for name in ["hset", "hexpire", "hexpired"]]
    assert cache.wait() == [[b"h"]]
    assert cache("HGETEX", "h", "PX", 1, *fields("b")) == [b"2"]
    assert [listener.next()[0].split(":")[1] for _ in range(3)] == [
        "hexpire", "hexpired", "expired"]


def test_the_sweeper_removes_expired_fields(server, client):
    kept = fill(client, 3)
    pairs = [part for n in range(5000) for part in (n, "v")]
    send(client, ["HSETEX", "h", "PX", 1, "FIELDS", 5000, *pairs])
    wait_until(lambda: client("MEMORY", "USAGE", "h") < 1000)
    assert content(client) == kept
    expect_sound(server)


@pytest.mark.parametrize("size", [3, 300])
def test_deadlines_survive_a_kill_a_backup_and_a_failover(server, client, start_server,
                                                          start_replica, tmp_path, size):
    expected = fill(client, size, "old")
    send(client, ["COPY", "old", "copy"], ["RENAME", "old", "h"])
    server.kill()
    ashlar(server.dir, "backup", tmp_path / "backups")
    ashlar("restore", tmp_path / "backups", tmp_path / "restored")
    primary = start_server("--dir", tmp_path / "restored")
    replica = start_replica(primary)
    assert primary.connect()("HPEXPIRE", "h", 1, *fields("f1")) == [1]
    expect_equal(primary, replica)
    assert content(replica.connect(), "copy") == expected
    del expected[b"f1"]
    assert content(replica.connect()) == expected
    assert replica.connect()("HPERSIST", "h", *fields("f2")).startswith("READONLY")
    promote(replica)
    assert replica.connect()("HPERSIST", "h", *fields("f1", "f2")) == [-2, 1]


def test_import_and_export_keep_deadlines(server, client, start_server, tmp_path):
    expected = {"small": fill(client, 3, "small"), "large": fill(client, 2500, "large")}
    ashlar(tmp_path / "copy", "import", url_of(server))
    exported = ashlar(tmp_path / "copy", "export").stdout
    assert {ashlar(place, "export").stdout for place in (server.dir, url_of(server))} == {exported}
    other = start_server()
    gone = lines({"key": "gone", "type": "hash", "elements": [["f", "v", 5]]})
    ashlar(url_of(other), "import", "-", stdin=exported + gone)
    reader = other.connect()
    assert {key.decode(): content(reader, key) for key in reader("KEYS", "*")} == expected
    expect_sound(other)


def test_repair_keeps_the_deadlines_of_the_remaining_fields(server, client, start_server, tmp_path):
    expected = fill(client, 1000)
    assert server.stop() == 0
    ashlar("--compression", "none", server.dir, "compact")
    table, = server.dir.glob("*.table")
    data = bytearray(table.read_bytes())
    data[data.index(b"value 500")] ^= 1
    table.write_bytes(data)
    assert b"hash was rebuilt" in ashlar(server.dir, "repair", tmp_path / "new", code=1).stdout
    repaired = start_server("--dir", tmp_path / "new")
    expect_sound(repaired)
    found = content(repaired.connect())
    assert 800 < len(found) < 1000 and found.items() <= expected.items()


def test_a_cluster_sweeps_and_replicates_deadlines(make_cluster):
    cluster = make_cluster(shards=1).start()
    leader = cluster.leader_of("h")
    client = leader.connect()
    expected = fill(client, 3)
    send(client, ["HSETEX", "h", "PX", 1, "FIELDS", 1, "large", "v" * 5000],
         ["RESTORE", "{h}copy", 0, client("DUMP", "h")])
    wait_until(lambda: client("MEMORY", "USAGE", "h") < 1000)
    follower = next(node for node in cluster.nodes if node is not leader).connect()
    assert follower("READONLY") == "OK"
    wait_until(lambda: content(follower, "{h}copy") == content(follower) == expected)


@needs_preloading
@pytest.mark.parametrize("restarts", [False, True])
def test_a_corrected_clock_revives_no_field(start_server, tmp_path, restarts):
    clock = Clock(tmp_path, 0)
    server = start_server(env=clock.environment)
    client, sizes = server.connect(), {"small": 2, "large": 2000}
    for key, size in sizes.items():
        client("HSET", key, *[part for field in range(size) for part in (field, "v")])
        assert client("HEXPIRE", key, 600, "FIELDS", 1, 0) == [1]
    clock.shift(7200)
    assert [client("HGET", key, 0) for key in sizes] == [None, None]
    clock.shift(0)
    if restarts:
        server.kill()
        client = server.start().connect()
    assert client("SET", "lock", "v", "EX", 600) == "OK"
    assert client("EXPIRETIME", "lock") < time.time() + 700
    assert [client("HLEN", key) for key in sizes] == [size - 1 for size in sizes.values()]
