"""The commands on keys of any type, on expiry, and on whole databases."""
import collections
import json
import os
import random
import time

import pytest

from client import NULL_ARRAY, Error
from differential import STEPS, unordered
from redis_versions import comparable_numbers
from scans import check_scan_overtakes_a_queue
from servers import wait_until

KEYS = ["a", "b", "ab", "a*", "", b"\xff", b"\xff\xff", b"\xff\xff\x05\x01a", b"\xff\xff\xff"]
PATTERNS = ["*", "a*", "a", "", "?", "a?", "[ab]*", "a\\*", "\\a*", "a\\", "*b", b"\xff*",
            b"\xff\xff*", b"\xff\xff", b"\xff\xff\x05*"]
DATABASES = [0, 0, 0, 1, 15, 16, -1, "x"]


@pytest.fixture(autouse=True)
def bytewise_collation(monkeypatch):
    """Redis's SORT ALPHA follows its locale."""
    monkeypatch.setenv("LC_ALL", "C")


def fill(client, names, value="v"):
    names = list(names)
    for start in range(0, len(names), 500):
        pairs = [part for name in names[start:start + 500] for part in (name, value)]
        assert client("MSET", *pairs) == "OK"


def numbered(count, prefix=b"key:"):
    return [b"%s%d" % (prefix, number) for number in range(count)]


def scan_all(client, *options, cursor=0):
    names = []
    for _ in range(100_000):
        cursor, page = client("SCAN", cursor, *options)
        assert int(cursor) < 2**53
        names += page
        if cursor == b"0":
            return names
    raise AssertionError("the scan does not end")


def creation(rng, key):
    """A command that creates a value of some type, which may be too large for a head."""
    names = numbered(rng.choice([1, 3, 120]), b"element")
    return rng.choice([
        ["SET", key, rng.choice(["1", "x" * 2000])], ["RPUSH", key, *names], ["SADD", key, *names],
        ["HSET", key, *(part for name in names for part in (name, "v"))],
        ["ZADD", key, *(part for name in names for part in (len(name), name))],
        ["XADD", key, f"{rng.randrange(1, 100)}-1", "f", b"".join(names)]])


def expiry_command(rng, key):
    name, times = rng.choice([
        ("EXPIREAT", [1, 2**33, 2**33 + 1, 2**34, 2**63 - 1]),
        ("PEXPIREAT", [1, 2**33 * 1000, 2**43 + 499, 2**43 + 500, 2**61]),
        ("EXPIRE", [2**63 - 1, 2**63 // 1000, -2**62]), ("PEXPIRE", [2**63 - 1])])
    words = rng.choices(["NX", "xx", "GT", "LT", "GT", "LT", "AB"], k=rng.choice([0, 1, 1, 2]))
    return [name, key, rng.choice(times * 3 + [0, -1, -2**63, "x"]), *words]


def key_step(pair):
    rng = pair.random
    key, other, database = rng.choice(KEYS), rng.choice(KEYS), rng.choice(DATABASES)
    copy_options = sum(rng.choices([["REPLACE"], ["DB", database], ["db"]], [4, 4, 1],
                                   k=rng.randrange(3)), [])
    if rng.random() < 0.01:
        modes = rng.choices(["SYNC", "async", "x"], k=rng.randrange(3))
        pair(rng.choice(["FLUSHDB", "FLUSHALL"]), *modes)
    if rng.random() < 0.3:
        pair(*creation(rng, key))
    pair(*rng.choice([
        [rng.choice(["DEL", "UNLINK", "EXISTS", "TOUCH"]), key, other, key], ["TYPE", key],
        ["RENAME", key, other], ["RENAMENX", key, other], ["MOVE", key, database],
        ["COPY", key, other, *copy_options], ["SELECT", database], ["DBSIZE"],
        ["KEYS", rng.choice(PATTERNS)], expiry_command(rng, key), expiry_command(rng, key),
        ["PERSIST", key], ["EXPIRETIME", key], ["PEXPIRETIME", key]]))


def test_key_commands_match_redis(pair):
    pair.run(key_step)
    for database in [0, 1, 15]:
        pair("SELECT", database)
        pair.compare_database()


@pytest.mark.parametrize("database", [0, 3])
def test_scan_finds_what_redis_finds(server, redis_server, database):
    clients = [server.connect(), redis_server.connect()]
    creations = [creation(random.Random(seed), key) for seed, key in enumerate(KEYS + numbered(30))]
    for client in clients:
        client.pipeline([["SELECT", 2], ["SET", "elsewhere", 1], ["SELECT", database], *creations])
    filters = [["MATCH", pattern] for pattern in PATTERNS]
    filters += [["TYPE", kind] for kind in ["string", "HASH", "zset", "stream", "none"]]
    for options in filters:
        expected = sorted(set(scan_all(clients[1], *options)))
        for count in [1, 3, 1000]:
            assert scan_all(clients[0], *options, "COUNT", count) == expected, options
    for arguments in [["x"], [0, "COUNT", 0], [0, "COUNT", "x"], [0, "MATCH"], [0, "A", "B"]]:
        assert clients[0]("SCAN", *arguments) == clients[1]("SCAN", *arguments)


def sort_step(pair):
    rng = pair.random
    element = rng.choice(comparable_numbers([*range(-3, 12), "1.5", " 2", "", "1e1"]))
    weight = rng.choice([*range(5), "2.5", "-inf"] * 20 + ["x", "nan"])
    pair(*rng.choice([
        ["RPUSH", "list", element], ["SADD", "set", element],
        ["ZADD", "zset", rng.randrange(4), element],
        ["SET", f"w{element}", weight], ["HSET", f"h{element}x", "f", weight],
        ["LPOP", "list"], ["DEL", f"w{element}", rng.choice(["set", "zset", "out"] + ["-"] * 20)]]))
    source = rng.choice(["list", "set", "zset"] * 4 + ["out", "absent", "w1", "h1x"])
    patterns = ["w*", "h*x->f", "h*x->", "h*x", "w*->f", "#", "constant"]
    options = rng.choices([
        ["ASC"], ["DESC"], ["desc"], ["ALPHA"], ["GET", rng.choice(patterns)], ["GET", "#"],
        ["BY", rng.choice(patterns)], ["BY", rng.choice(patterns)], ["STORE", "out"],
        ["LIMIT", rng.choice([-1, 0, 1, 5, 2**63 - 1]), rng.choice([-5, 0, 1, 4, 2**63 - 1, "x"])],
    ], k=rng.randrange(5))
    words = sum(options, [])
    # Redis leaves the order of equal weights to ALPHA open, and that of an unsorted set.
    if "BY" in words and (
            "ALPHA" in words or (source == "set" and {"#", "constant"} & set(words))):
        words = sum((option for option in options if option[0] not in ("LIMIT", "STORE")), [])
        pair("SORT", source, *words, normalize=unordered)
    else:
        pair(rng.choice(["SORT", "SORT", "SORT_RO"]), source, *words)


def test_sort_matches_redis(pair):
    pair.run(sort_step, STEPS // 2)
    # This comes last, because Redis keeps the range error and fails later sorts with it.
    for huge in comparable_numbers(["1e999"]):
        pair("RPUSH", "huge", huge)
        assert isinstance(pair("SORT", "huge"), Error)


def test_sort_of_large_collections_matches_redis(pair):
    numbers = pair.random.sample(range(10**6), 600)
    pair("RPUSH", "list", *numbers)
    pair("SADD", "set", *numbers)
    pair("ZADD", "zset", *(part for number in numbers for part in (number % 7, number)))
    pair("MSET", *(part for number in numbers for part in (f"w{number}", str(number)[::-1])))
    for source in ["list", "set", "zset"]:
        pair("SORT", source, "BY", "w*", "ALPHA", "DESC", "LIMIT", 100, 300, "GET", "w*")
        pair("SORT", source, "BY", "nosort", "DESC", "LIMIT", 10, 500, "STORE", source)
        pair("LRANGE", source, 0, -1)
    pair("COMMAND", "GETKEYS", "SORT", "a", "STORE", "b", "GET", "store", "STORE", "c", "ASC")


def test_object_matches_redis_for_small_and_large_values(pair):
    names = numbered(600)
    pairs = [part for name in names for part in (1, name)]
    for key, (name, *arguments) in enumerate([
            ["SET", 123456], ["SET", "text"], ["SET", "x" * 45], ["RPUSH", 1], ["SADD", 1, 2],
            ["SADD", "x"], ["SADD", *names], ["HSET", "f", 1], ["HSET", *reversed(pairs)],
            ["ZADD", 1, "m"], ["ZADD", *pairs], ["XADD", "1-1", "f", 1], ["EXISTS"]]):
        pair(name, key, *arguments)
        pair("OBJECT", "ENCODING", key)
        pair("OBJECT", "REFCOUNT", key)
        pair("OBJECT", "IDLETIME", key, normalize=type)
        pair("OBJECT", "FREQ", key, normalize=lambda reply: reply and reply[:60])
        for options in [[], ["SAMPLES", 0], ["SAMPLES", -1], ["SAMPLES"], ["SAMPLES", "x"]]:
            pair("MEMORY", "USAGE", key, *options,
                 normalize=lambda reply: reply > 0 if isinstance(reply, int) else reply)


def test_memory_usage_follows_the_size(client):
    names = numbered(200, b"x" * 500)
    client("SET", "string", b"".join(names))
    client("RPUSH", "list", *names)
    client("SADD", "set", *names)
    client.pipeline([["XADD", "stream", "*", "f", name] for name in names])
    for key in ["string", "list", "set", "stream"]:
        assert 100_000 < client("MEMORY", "USAGE", key) < 120_000, key


def test_ttl_counts_down_and_survives_a_kill(server, client):
    client("SET", "s", "v")
    client("SADD", "c", *numbered(200))
    before = time.time()
    assert client.pipeline([["EXPIRE", "s", 1000], ["PEXPIRE", "c", 10**6]]) == [1, 1]
    server.kill()
    client = server.start().connect()
    for key in "sc":
        wait_until(lambda: client("PTTL", key) < 10**6)
        assert 1000 >= client("TTL", key) >= 999 - (time.time() - before)


def test_expired_keys_of_all_types_are_gone(client):
    for key in range(20):
        client(*creation(random.Random(key), key))
    client("SET", "stays", "v")
    assert client("DBSIZE") == 21
    client.pipeline([["PEXPIRE", key, 100 + 10 * key] for key in range(20)])
    # Nothing is written from here on, so a count that was kept too long would stay.
    wait_until(lambda: client("DBSIZE") == 1)
    assert client("KEYS", "*") == scan_all(client) == [client("RANDOMKEY")] == [b"stays"]
    assert client.pipeline([["DEL", 0], ["TTL", 1], ["PERSIST", 2]]) == [0, -2, 0]


def test_a_copy_is_independent_and_a_renamed_collection_survives_a_kill(server, client):
    names = numbered(300)
    client("SADD", "a", *names)
    assert client.pipeline([["COPY", "a", "b"], ["SREM", "a", names[0]], ["RENAME", "a", "c"],
                            ["MOVE", "b", 2]]) == [1, 1, "OK", 1]
    assert isinstance(client("RENAME", "c", "k" * 65537), Error)
    server.kill()
    client = server.start().connect()
    assert client("KEYS", "*") == [b"c"]
    assert sorted(client("SMEMBERS", "c")) == sorted(names[1:])
    client("SELECT", 2)
    assert sorted(client("SMEMBERS", "b")) == sorted(names)


def test_scan_omits_nothing_across_connections_writes_and_a_restart(server, client):
    lasting = numbered(300)
    fill(client, lasting)
    seen, cursor = set(), 0
    for step in range(1000):
        cursor, page = server.connect()("SCAN", cursor, "COUNT", 20)
        seen.update(page)
        if cursor == b"0":
            break
        client.pipeline([["SET", f"key:{step}x", 1], ["DEL", f"key:{step - 2}x"]])
        if step == 5:
            server.kill()
            client = server.start().connect()
    assert cursor == b"0" and seen >= set(lasting)


def test_a_cursor_can_be_used_again_and_outlives_its_key(client):
    fill(client, "abcdef")
    cursor, page = client("SCAN", 0, "COUNT", 2)
    assert page == [b"a", b"b"]
    assert scan_all(client, cursor=cursor) == [b"c", b"d", b"e", b"f"]
    client("DEL", "b", "c")
    assert scan_all(client, cursor=cursor) == [b"d", b"e", b"f"]
    assert scan_all(client, cursor=12345) == [b"a", b"d", b"e", b"f"]


def test_a_literal_prefix_seeks(client):
    fill(client, numbered(2000) + ["m:1", "m:2", "z"])
    assert client("SCAN", 0, "MATCH", "m:*") == [b"0", [b"m:1", b"m:2"]]


def test_cursors_take_bounded_memory_and_running_scans_keep_theirs(server, client):
    # With this common prefix the table holds fewer than 300 cursors.
    names = sorted(numbered(40, b"p" * 60000))
    fill(client, names)
    quietly = ["COUNT", 1, "TYPE", "list"]
    abandoned = client("SCAN", 0, *quietly)[0]
    before = server.memory_bytes()
    client.pipeline([["SCAN", 0, *quietly]] * 2000)
    if not os.environ.get("ASHLAR_SANITIZED"):  # sanitizers keep freed memory
        assert server.memory_bytes() - before < 80 << 20
    assert client("SCAN", abandoned, "COUNT", 1)[1] == names[:1]
    slow = client("SCAN", 0, "COUNT", 39)[0]
    cursors = [0] * 50
    for _ in names:
        cursors = [reply[0] for reply in client.pipeline([["SCAN", c, *quietly] for c in cursors])]
    assert cursors == [b"0"] * 50
    assert client("SCAN", slow) == [b"0", names[39:]]


def test_keys_stops_at_the_reply_limit_and_scan_pages_below_it(start_server):
    client = start_server("--client-memory", "4M").connect()
    names = sorted(numbered(3000, b"k" * 1000))
    fill(client, names)
    assert isinstance(client("KEYS", "*"), Error)
    assert client("KEYS", names[0]) == names[:1]
    assert scan_all(client, "COUNT", 10**9) == names


def test_randomkey_is_uniform_in_a_small_database(client):
    assert client("RANDOMKEY") is None
    names = [b"", b"a", b"aa", b"aab", b"key:1", b"key:2", b"z", b"\xff\xff"]
    fill(client, names[1:] + numbered(2000, b"a"))
    client("DEL", *numbered(2000, b"a"))
    client("HSET", "", "f", "v")
    counts = collections.Counter(client.pipeline([["RANDOMKEY"]] * 800))
    assert sorted(counts) == names and min(counts.values()) > 40


@pytest.mark.parametrize("database", [0, 1])
def test_randomkey_reaches_all_parts_of_a_large_database(client, database):
    client("SELECT", database)
    groups = [numbered(500, prefix) for prefix in [b"a", b"a:long:prefix:", b"b", b"\xff\xff"]]
    group_of = {name: number for number, group in enumerate(groups) for name in group}
    fill(client, [*group_of, "", "outlier"])
    drawn = client.pipeline([["RANDOMKEY"]] * 400)
    assert set(drawn) <= {*group_of, b"", b"outlier"} and len(set(drawn)) > 300
    counts = collections.Counter(group_of.get(name) for name in drawn)
    assert min(counts[number] for number in range(4)) > 40


def test_dbsize_sees_uncommitted_writes_only_in_their_transaction(server, client):
    fill(client, "abc")
    assert client("DBSIZE") == 3
    assert client.pipeline([["MULTI"], ["DEL", "a"], ["DBSIZE"], ["EXEC"]])[-1] == [1, 2]
    other = server.connect()
    assert other("DBSIZE") == 2
    assert client.pipeline([["ASH.BEGIN"], ["DBSIZE"], ["SET", "x", 1], ["DBSIZE"]])[1::2] == [2, 3]
    assert other("DBSIZE") == 2
    client("ASH.ROLLBACK")
    assert client.pipeline([["ASH.BEGIN"], ["DBSIZE"], ["SET", "x", 1]])[1] == 2
    other("SET", "y", 1)
    assert client("ASH.COMMIT").startswith("TXCONFLICT")


def test_dbsize_is_exact_over_compacted_tables(server, client):
    rng = random.Random(1)
    names = set(numbered(20000))
    fill(client, names, "v" * 100)
    client("SADD", "key:set", *numbered(300))
    names.add(b"key:set")
    for change in ["add", "delete", "overwrite", "none"]:
        assert client("ASH.COMPACT") == "OK"
        assert client("DBSIZE") == len(names)
        name = rng.choice(sorted(names))
        if change == "add":
            client("SET", name + b"x", 1)
            names.add(name + b"x")
        elif change == "delete":
            client("DEL", name)
            names.remove(name)
        elif change == "overwrite":
            client("SET", name, 1)
        assert client("DBSIZE") == len(names)
        server.stop()
        client = server.start().connect()
        assert client("DBSIZE") == len(names)
    client("PEXPIRE", "key:set", 1000)
    client("ASH.COMPACT")
    wait_until(lambda: client("DBSIZE") == len(names) - 1)
    client("FLUSHDB")
    assert client("DBSIZE") == 0


@pytest.mark.parametrize("count", [5, 2000])
def test_flushing_spares_other_databases_and_survives_a_kill(server, client, count):
    for database in [0, 1, 2]:
        client("SELECT", database)
        fill(client, numbered(count) + numbered(count, b"\xff\xff") + [""])
        client("SADD", "set", *numbered(300))
    for database in [0, 1]:
        replies = client.pipeline(
            [["SELECT", database], ["FLUSHDB"], ["SADD", "set", "new"], ["KEYS", "*"]])
        assert replies == ["OK", "OK", 1, [b"set"]]
    server.kill()
    client = server.start().connect()
    assert client.pipeline([["DBSIZE"], ["SMEMBERS", "set"]]) == [1, [b"new"]]
    client("SELECT", 2)
    assert client("DBSIZE") == 2 * count + 2 and len(client("SMEMBERS", "set")) == 300
    assert client.pipeline([["FLUSHALL"], ["SADD", "set", *numbered(200)]]) == ["OK", 200]
    server.kill()
    client = server.start().connect()
    assert client.pipeline([["DBSIZE"], ["SELECT", 2], ["DBSIZE"]]) == [0, "OK", 1]
    assert len(client("SMEMBERS", "set")) == 200


@pytest.mark.parametrize("count", [5, 2000])
@pytest.mark.parametrize("flush", ["FLUSHDB", "FLUSHALL"])
def test_flushing_empties_indexes_and_keeps_them(client, flush, count):
    assert client("ASH.INDEX", "CREATE", "by_n", "FIELD", "n", "UNIQUE") == "OK"
    for name in numbered(count) + numbered(3, b"\xff\xff"):
        client.send("SET", name, json.dumps({"n": name.hex()}))
    assert {client.read() for _ in range(count + 3)} == {"OK"}
    document = json.dumps({"n": b"key:1".hex()})
    assert client("RENAME", "key:1", "renamed") == "OK"
    assert client("COPY", "renamed", "twin").startswith("DUPLICATE")
    assert client(flush) == "OK"
    assert client("SET", "first", document) == "OK"
    assert client("SET", "second", document).startswith("DUPLICATE")
    report = client("ASH.VERIFY")
    assert report[report.index(b"problems") + 1] == []


@pytest.mark.parametrize("count", [5, 2000])
def test_flushing_aborts_only_watchers_of_existing_keys(server, client, count):
    fill(client, numbered(count))
    watchers = [server.connect(), server.connect()]
    watchers[0]("WATCH", "key:1")
    watchers[1]("WATCH", "absent")
    client.pipeline([["DEL", "absent"], ["EXPIRE", "absent", 0], ["FLUSHDB"]])
    assert [watcher.pipeline([["MULTI"], ["EXEC"]])[1] for watcher in watchers] == [NULL_ARRAY, []]


@pytest.mark.parametrize("step, options", [(20, []), (10, ["MATCH", "job*"]), (200, ["COUNT", 5])])
def test_a_scan_ends_although_keys_are_added_ahead_of_it(client, step, options):
    check_scan_overtakes_a_queue(client, *options, step=step)
