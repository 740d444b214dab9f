"""Strings that are stored in chunks, because a command has changed a part of them."""
import json
import os
import pathlib
import random
import subprocess
import sys
import threading
import time

import pytest

from client import Error
from replicas import expect_equal, expect_sound, send
from servers import wait_until
from test_changes import Feed
from test_folder_tools import ashlar
from test_strings import random_field_operation

KEYS = ["a", "b", "", b"\xff\xffc"]
LARGE = 20_000
LATER_MS = 4_000_000_000_000


def random_place(random):
    near = random.choice([0, 1024, 16384, 17408, 40960, random.randrange(50_000)])
    return max(near + random.randint(-9, 9), 0)


def random_edit(random, key):
    part = random.choice([bytes, random.randbytes])(random.choice([1, 5, 1024, 3000, LARGE]))
    bit = random_place(random) * 8 + random.randrange(8)
    return random.choice([
        ["APPEND", key, part], ["SETRANGE", key, random_place(random), part],
        ["SETBIT", key, bit, random.randrange(2)], ["SETBIT", key, bit, 1],
        ["BITFIELD", key, *sum((random_field_operation(random, [bit]) for _ in range(3)), [])]])


def random_write(random):
    key, other = random.choices(KEYS, k=2)
    if random.random() < 0.8:
        return random_edit(random, key)
    return random.choice([
        ["DEL", key], ["SET", key, random.randbytes(random.choice([3, LARGE]))],
        ["SET", key, b"\xff" * LARGE, "KEEPTTL"], ["RENAME", key, other], ["PERSIST", key],
        ["COPY", key, other, "REPLACE"], ["PEXPIREAT", key, LATER_MS], ["GETDEL", key],
        ["BITOP", "XOR", key, key, other], ["INCR", key], ["GETEX", key, "PERSIST"]])


def random_read(random):
    key = random.choice(KEYS)
    first, last = (random_place(random) * random.choice([1, 1, -1, 8]) for _ in range(2))
    bounds = random.choice([[], [first, last], [first, last, "BIT"]])
    return random.choice([
        ["GET", key], ["STRLEN", key], ["GETRANGE", key, first, last], ["BITCOUNT", key, *bounds],
        ["BITPOS", key, random.randrange(2), *bounds], ["GETBIT", key, abs(first)], ["TYPE", key],
        ["BITFIELD_RO", key, "GET", "i64", abs(first)], ["MGET", *KEYS], ["PEXPIRETIME", key],
        ["HLEN", key], ["DBSIZE"]])


def step(pair):
    if pair.random.random() < 0.03:
        pair(*pair.random.choice([["SELECT", 0], ["SELECT", 1], ["MOVE", "a", 1]]))
    is_transaction = pair.random.random() < 0.2
    if is_transaction:
        pair("MULTI")
    for _ in range(3 if is_transaction else 1):
        pair(*random_write(pair.random))
        pair(*random_read(pair.random))
    if is_transaction:
        pair("EXEC")


def swept(client):
    return int(client.info()["ashlar_swept_collections"])


def test_large_strings_match_redis(server, pair):
    pair.run(step)
    expect_sound(server)


def test_many_changes_of_a_large_string_fit_one_transaction(start_server):
    client = start_server("--memory", "256M").connect()
    value = bytearray(os.urandom(500_000))
    client("SET", "k", bytes(value))
    places = range(0, 480_000, 1600)
    commands = [["SETBIT", "k", at * 8 + 7, 1 - value[at] % 2] for at in places]
    assert client.pipeline([["MULTI"], *commands, ["EXEC"]])[-1] == [value[at] % 2 for at in places]
    for at in places:
        value[at] ^= 1
    assert client("GET", "k") == value


@pytest.mark.parametrize("command", [
    "SETBIT {key} {bit} 1", "GETBIT {key} {bit}", "APPEND {key} abc", "STRLEN {key}",
    "SETRANGE {key} {byte} abc", "GETRANGE {key} {byte} {byte}",
    "BITFIELD {key} INCRBY u8 {bit} 1", "BITCOUNT {key} {byte} {byte}", "PEXPIRE {key} 1000000"])
def test_the_cost_does_not_follow_the_size(client, command):
    sizes = {"small": 100_000, "large": 10_000_000}
    seconds = {key: [] for key in sizes}
    for key, size in sizes.items():
        send(client, ["SET", key, os.urandom(size)], ["APPEND", key, "x"])
    for _ in range(9):
        for key, size in sizes.items():
            commands = [command.format(key=key, byte=byte, bit=byte * 8).split()
                        for byte in random.sample(range(size), 100)]
            begun = time.perf_counter()
            send(client, *commands)
            seconds[key].append(time.perf_counter() - begun)
    assert min(seconds["large"]) < 5 * min(seconds["small"])


@pytest.mark.parametrize("alphabet", [bytes(range(256)), b"ab" * 128], ids=["random", "packed"])
def test_a_part_of_an_unedited_string_is_read_alone(start_server, alphabet):
    def bytes_read():
        return int(pathlib.Path(f"/proc/{server.process.pid}/io").read_text().split()[1])

    server = start_server("--memory", "64M", "--client-memory", "256M")
    client, value = server.connect(), os.urandom(40 << 20).translate(alphabet) + b"end"
    client("SET", "k", value)
    assert client("GETRANGE", "k", -3, -1) == b"end"
    before = bytes_read()
    for first in [0, 16383, len(value) - 5, *random.sample(range(len(value)), 20)]:
        assert client("GETRANGE", "k", first, first + 20_000) == value[first:first + 20_001]
        assert client("GETBIT", "k", first * 8 + 7) == value[first] % 2
    assert client("STRLEN", "k") == len(value)
    assert bytes_read() - before < 3 * len(value)  # the engine may read it in the background


def test_what_exceeds_a_commit_is_written_as_one_value(start_server):
    client = start_server("--memory", "64M", "--client-memory", "256M").connect()
    part = os.urandom(10 << 20)
    assert client("SETRANGE", "k", LARGE, "x") == LARGE + 1
    assert client("APPEND", "k", part) == LARGE + 1 + len(part)
    assert client("SETRANGE", "k", 0, "y") == client("STRLEN", "k") == LARGE + 1 + len(part)
    assert client("GETRANGE", "k", -3, -1) == part[-3:]
    assert client("GET", "k") == b"y" + bytes(LARGE - 1) + b"x" + part


def test_a_kill_keeps_every_acknowledged_change_and_no_half_of_one(server):
    def record(number):
        return b"%07d," % number * 400

    def append(client):
        try:
            while True:
                lengths.append(client("APPEND", "log", record(len(lengths))))
        except (OSError, EOFError):
            pass

    for _ in range(3):
        server.connect()("DEL", "log")
        lengths = []
        writer = threading.Thread(target=append, args=[server.connect()])
        writer.start()
        wait_until(lambda: len(lengths) > 50)
        server.kill()
        writer.join()
        found = server.start().connect()("GET", "log")
        assert found in [b"".join(map(record, range(len(lengths) + more))) for more in (0, 1)]
        expect_sound(server)


def test_the_sweeper_removes_only_the_chunks_of_deleted_strings(client):
    send(client, *[["SETRANGE", key, LARGE, "x"] for key in ("deleted", "replaced", "old")],
         ["DEL", "deleted"], ["SET", "replaced", "v"], ["RENAME", "old", "new"])
    wait_until(lambda: swept(client) == 2)
    assert client("GET", "new") == bytes(LARGE) + b"x"
    assert client("ASH.DIGEST")[3] == 6  # two keys, a chunk, its owner, the marker, the format
    assert client("OBJECT", "ENCODING", "new") == b"raw"
    assert 1024 < client("MEMORY", "USAGE", "new") < 2048


def test_events_are_those_of_any_string(server, client):
    client("CONFIG", "SET", "notify-keyspace-events", "KAn")
    listener = server.connect()
    listener("SUBSCRIBE", "__keyspace@0__:k")
    send(client, ["SETRANGE", "k", LARGE, "x"], ["APPEND", "k", "y"],
         ["BITFIELD", "k", "SET", "u8", 0, 1], ["PEXPIRE", "k", 50])
    expected = b"new setrange append setbit expire expired".split()
    assert [listener.read()[2] for _ in expected] == expected


def test_a_dump_has_the_whole_string(client):
    client("SETRANGE", "k", LARGE, "x")
    assert client("RESTORE", "copy", 0, client("DUMP", "k")) == "OK"
    assert client("GET", "copy") == bytes(LARGE) + b"x"


def apply_changes(state, changes):
    for kind, key, *rest in changes:
        if kind == b"set":
            state[key] = rest
        else:
            assert kind == b"del"
            state.pop(key, None)


def write_and_record(client, steps):
    """Makes random commits. Returns the token after each, with the state that it left."""
    generator, states = random.Random(steps), []
    keys = [key.encode() if isinstance(key, str) else key for key in KEYS]
    for _ in range(steps):
        client.pipeline([["MULTI"], *(random_write(generator) for _ in range(3)), ["EXEC"]])
        values = zip(keys, client("MGET", *keys))
        states.append((client("ASH.CHANGES")[0],
                       {key: [value, max(client("PEXPIRETIME", key), 0)]
                        for key, value in values if value is not None}))
    return states


def expect_states(client, token, states, count):
    """The feed passes through all of the states, in order."""
    feed, state, expected = Feed(client, token=token), {}, [state for _, state in states]
    while page := feed.page("COUNT", count):
        for changes in page:
            before = dict(state)
            apply_changes(state, changes)
            while expected and expected[0] == before != state:
                expected.pop(0)
            assert state == before or state == (expected or [{}])[0]
    assert expected == []


@pytest.mark.parametrize("removal", [["DEL", *KEYS], ["FLUSHALL"]], ids=["del", "flushall"])
def test_a_feed_has_the_value_of_each_commit_after_the_string_is_gone(server, replica, removal):
    client = server.connect()
    assert client("ASH.UPGRADE", "RAISE") == "OK"
    token = client("ASH.CHANGES")[0]
    states = write_and_record(client, 120)
    expect_equal(server, replica)
    send(client, removal)
    wait_until(lambda: client("ASH.DIGEST")[3] <= 2)  # the format record and the marker
    expect_equal(server, replica)
    server.kill()
    expect_states(server.start().connect(), token, states, 1)
    expect_states(replica.connect(), token, states, 100)


def test_a_feed_that_starts_late_gets_the_bytes_from_before(client):
    value = os.urandom(600_000)
    send(client, ["SET", "k", value], ["APPEND", "k", "1"], ["ASH.COMPACT"])
    feed = Feed(client)
    for command in ["APPEND k 2", "SETRANGE k 0 x", "SETRANGE k 300000 y", "APPEND k 3"]:
        client(*command.split())
    edited = b"x" + value[1:300000] + b"y" + value[300001:]
    expected = [value + b"12", b"x" + value[1:] + b"12", edited + b"12", edited + b"123"]
    assert [change[2] for change in Feed(client, token=feed.token).changes()] == expected
    client("SET", "k", "short")
    wait_until(lambda: swept(client) == 1)
    assert [change[2] for change in feed.changes()] == [*expected, b"short"]


def test_a_replica_gets_the_chunks(server, client, replica):
    client("SETBIT", "k", 8_000_000, 1)
    client("SETBIT", "k", 0, 1)
    assert client("MEMORY", "USAGE", "k") < 10_000
    expect_equal(server, replica)
    assert replica.connect()("BITCOUNT", "k") == 2


def test_a_cluster_replicates_chunks_and_feeds_whole_strings(make_cluster):
    client = make_cluster(nodes=1, shards=1).start().nodes[0].connect()
    feed = Feed(client)
    for offset in (LARGE, 0, LARGE):
        client("SETRANGE", "k", offset, "x" if offset else "y")
    assert client("MEMORY", "USAGE", "k") < 10_000
    client("DEL", "k")
    wait_until(lambda: swept(client) == 1)
    values = [change[2] for change in feed.changes() if change[0] == b"set"]
    assert values == [bytes(LARGE) + b"x", *[b"y" + bytes(LARGE - 1) + b"x"] * 2]


def document(number):
    return json.dumps({"n": number, "text": "x" * LARGE}, separators=(",", ":")).encode()


def test_queries_and_indexes_see_the_whole_document(server, client):
    def found(number):
        return ["ASH.FIND", "d:", f"n = {number}"]

    send(client, ["APPEND", "d:1", document(1)], ["APPEND", "other", document(5)])
    assert client(*found(1))[1] == [b"d:1", document(1)]
    send(client, ["ASH.INDEX", "CREATE", "n", "PREFIX", "d:", "FIELD", "n", "UNIQUE"])
    replies = client.pipeline([["MULTI"], ["SETRANGE", "d:1", 5, "2"], found(1), found(2),
                               ["ASH.PREFIX", "d:", "REV"], ["EXEC"]])[-1]
    assert [reply[1] for reply in replies[1:]] == [[], *[[b"d:1", document(2)]] * 2]
    send(client, ["RENAME", "other", "d:5"], ["PEXPIREAT", "d:5", LATER_MS])
    assert client("SETRANGE", "d:5", 5, "2").startswith("DUPLICATE")
    assert client(*found(5))[1] == [b"d:5", document(5)]
    assert client("JSON.GET", "d:5", "$.n") == b"[5]"
    assert client("ASH.PREFIX", "d:", "COLLECTIONS")[1] == []
    expect_sound(server)
    send(client, ["DEL", "d:1"], ["APPEND", "d:5", "no longer JSON"])
    assert client("ASH.FIND", "d:", "n > 0")[1] == []
    expect_sound(server)


def test_a_change_conflicts_with_a_transaction_that_read_other_bytes(server, client):
    client("SETRANGE", "k", LARGE, "x")
    other = server.connect()
    send(other, ["ASH.BEGIN"], ["SETBIT", "k", 0, 1])
    client("SETRANGE", "k", LARGE, "y")
    assert other("GETRANGE", "k", LARGE, -1) == b"x"
    assert isinstance(other("ASH.COMMIT"), Error)
    assert client("GET", "k") == bytes(LARGE) + b"y"


def test_the_tools_read_whole_strings(server, client, start_server, tmp_path):
    for database in (3, 0):
        send(client, ["SELECT", database], ["APPEND", "d", document(database)],
             ["PEXPIREAT", "d", LATER_MS])
    assert server.stop() == 0
    assert json.loads(ashlar(server.dir, "get", "d").stdout) == json.loads(document(0))
    exported = ashlar(server.dir, "export").stdout
    assert [json.loads(line)["value"]["n"] for line in exported.splitlines()] == [0, 3]
    ashlar(server.dir, "verify")
    ashlar(tmp_path / "copy", "import", "-", stdin=exported)
    assert ashlar(tmp_path / "copy", "export").stdout == exported
    reader = pathlib.Path(__file__).parents[1] / "format_reader.py"
    listed = subprocess.check_output([sys.executable, reader, server.dir], text=True)
    assert listed == f"64 {document(0).hex()}\n"
