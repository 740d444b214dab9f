"""Data that keeps changing: renewed strings, edited documents, and small collections."""
import json
import os
import random

import pytest

from replicas import expect_equal, expect_sound, send
from servers import wait_until
from test_changes import Feed

LATER_MS = 4_000_000_000_000


@pytest.fixture
def server(start_server):
    return start_server("--chunk-strings", "yes")


def bytes_written(client, commands):
    """Keys and values, on average, if each command has a commit of its own."""
    def total():
        return json.loads(client("ASH.STATS")[0])["user_bytes_written"]

    before = total()
    for command in commands:
        send(client, command)
    return (total() - before) / len(commands)


def compact(value):
    return json.dumps(value, separators=(",", ":")).encode()


def wide_document():
    return {f"f{n}": "x" * 180 if n % 2 else {"n": 1000, "list": [n]} for n in range(200)}


def renewals(count, verb="PEXPIREAT k"):
    return [[*verb.split(), LATER_MS + n] for n in range(1, count + 1)]


@pytest.mark.parametrize("verb", ["PEXPIREAT k", "GETEX k PXAT"])
@pytest.mark.parametrize("size", [2000, 50_000, 500_000])
def test_a_renewal_does_not_write_the_value_again(server, client, verb, size):
    value = os.urandom(size) + bytes(1500)
    send(client, ["SET", "k", value, "EX", 1000])
    send(client, *renewals(1, verb))
    assert bytes_written(client, renewals(20, verb)) < 50
    server.kill()
    client = server.start().connect()
    assert client.pipeline([["GET", "k"], ["PEXPIRETIME", "k"]]) == [value, LATER_MS + 20]
    client("PEXPIRE", "k", 1)
    wait_until(lambda: client("ASH.DIGEST")[3] <= 2)  # the format record and the marker


def test_strings_stay_whole_by_default(start_server):
    client = start_server().connect()
    for command in [["SET", "k", compact(wide_document())], *renewals(3),
                    ["JSON.NUMINCRBY", "k", "$.f0.n", 1]]:
        send(client, command)
    assert client("ASH.DIGEST")[3] == 1


def test_a_cluster_keeps_a_renewed_string_after_its_leader_dies(make_cluster):
    cluster = make_cluster("--chunk-strings", "yes", shards=1).start()
    client, value = cluster.client(), b"v" + bytes(50_000)
    for command in [["SET", "k", value], *renewals(3)]:
        client(*command)
    leader = cluster.leader_of("k")
    assert leader.connect()("MEMORY", "USAGE", "k") < 5000  # zeros take no chunks
    leader.kill()
    wait_until(lambda: cluster.client()("GET", "k") == value)


def test_a_string_that_is_written_anyway_stays_whole(client):
    for command in ["SET", "k", "v" * 5000], ["EXPIRE", "k", 1000], ["EXPIRE", "k", 500]:
        send(client, command)
    send(client, ["MULTI"], ["SET", "k", "w" * 5000, "KEEPTTL"], ["EXPIRE", "k", 1000], ["EXEC"])
    assert client("ASH.DIGEST")[3] == 1


@pytest.mark.long
def test_replaced_chunks_do_not_pile_up_behind_many_live_strings(client):
    def set_and_renew(keys):
        send(client, *(["SET", key, "v" * 2000, "EX", 1000] for key in keys))
        send(client, *(["EXPIRE", key, 2000] for key in keys))

    set_and_renew(range(60_000))
    for _ in range(1000):
        set_and_renew(range(200))
    assert client("ASH.DIGEST")[3] < 2 * 4 * 60_000  # a string has four records


def test_renewed_strings_match_redis(server, pair):
    def step(pair):
        key, other = pair.random.choices(["a", "b", "c"], k=2)
        value = pair.random.randbytes(pair.random.choice([5, 1536, 4096, 70_000]))
        at = LATER_MS + pair.random.randrange(1000)
        pair(*pair.random.choice([
            *[["PEXPIREAT", key, at], ["GETEX", key, "PXAT", at]] * 3, ["GETEX", key, "PERSIST"],
            *[["SET", key, value, "PXAT", LATER_MS, "GET"]] * 2, ["SET", key, value, "KEEPTTL"],
            ["APPEND", key, "x"], ["SETRANGE", key, 1020, "12345678"], ["RENAME", key, other],
            ["COPY", key, other, "REPLACE"], ["INCR", key], ["GETDEL", key], ["STRLEN", key]]))
        pair("PEXPIRETIME", key)

    pair.run(step)
    for command in renewals(4):
        pair("PFADD", "k", *(f"{command[2]}:{n}" for n in range(3000)))
        pair(*command)
        pair("PFCOUNT", "k")
    for command in [["SET", "k", "v" * 5000], *renewals(2), ["PEXPIREAT", "k", 2**63 - 1]]:
        pair(*command)
    pair("PEXPIRETIME", "k")
    expect_sound(server)


def test_a_later_feed_replica_and_index_get_the_whole_string(server, client, start_replica):
    value = compact({"user": 7, "pad": "x" * 5000})
    for command in [["SET", "k", value, "EX", 1000], *renewals(1)]:
        send(client, command)
    assert client("ASH.DIGEST")[3] > 5
    feed, replica = Feed(client), start_replica(server)
    send(client, "ASH.INDEX CREATE by_user PREFIX k FIELD user".split(), ["PERSIST", "k"])
    assert client("ASH.COUNT", "k", "user = 7") == 1
    expect_equal(server, replica)
    send(client, ["SET", "k", "short"])
    wait_until(lambda: int(client.info()["ashlar_swept_collections"]) == 1)
    assert [change[2] for change in feed.changes()] == [value, b"short"]


def test_an_edit_that_keeps_the_length_writes_a_part_of_the_document(client):
    send(client, ["JSON.SET", "k", "$", compact(wide_document())])
    send(client, ["JSON.NUMINCRBY", "k", "$.f0.n", 1])
    edits = [["JSON.NUMINCRBY", "k", f"$.f{n}.n", 1] for n in range(0, 200, 10)]
    assert bytes_written(client, edits) < 2000


def test_edits_of_a_wide_document_match_a_model(server, client):
    generator, model = random.Random(1), wide_document()
    send(client, ["SET", "k", json.dumps(model, indent=1), "PXAT", LATER_MS])
    for step in range(400):
        even = generator.choice([0, 198, 2 * generator.randrange(100)])
        inner, name, kind = model[f"f{even}"], f"f{even + 1}", generator.randrange(6)
        if kind == 0:
            inner["list"].append(step)
            send(client, ["JSON.ARRAPPEND", "k", f"$.f{even}.list", step])
        elif kind == 1:
            model[name] = generator.choice('ab"') * generator.choice([180, 180, 170])
            send(client, ["JSON.SET", "k", name, compact(model[name])])
        elif kind == 2 and inner.pop("new", None):
            send(client, ["JSON.DEL", "k", f"$.f{even}.new"])
        elif kind == 2:
            inner["new"] = True
            send(client, ["JSON.SET", "k", f"$.f{even}.new", "true"])
        else:
            inner["n"] += 1
            send(client, ["JSON.NUMINCRBY", "k", f"$.f{even}..n", 1])
        assert client("JSON.GET", "k", f"$.f{even}") == compact([inner])
        assert client("GET", "k") == compact(model)
    assert client("PEXPIRETIME", "k") == LATER_MS
    expect_sound(server)


def replacement(kind, number, size):
    new, old = f"the member {number}", f"the member {number - size}"
    return {"set": [["SADD", "k", new], ["SREM", "k", old]],
            "hash": [["HSET", "k", new, number], ["HDEL", "k", old]],
            "zset": [["ZADD", "k", number * 7919 % 1000, new], ["ZREM", "k", old]]}[kind]


@pytest.mark.parametrize("size", [50, 600])
@pytest.mark.parametrize("kind, read", [
    ("set", "SMEMBERS k"), ("hash", "HKEYS k"), ("zset", "ZRANGE k 0 -1")])
def test_churn_leaves_a_snapshot_and_a_replica_intact(server, client, replica, kind, read, size):
    def expect_members(reader, first):
        expected = (b"the member %d" % n for n in range(first, first + size))
        assert sorted(reader(*read.split())) == sorted(expected)

    send(client, *(replacement(kind, n, size)[0] for n in range(size)), *renewals(1))
    records, snapshot = client("ASH.DIGEST")[3], server.connect()
    send(snapshot, ["ASH.BEGIN", "READONLY"])
    for first in range(size, 10 * size, size):
        send(client, *sum((replacement(kind, n, size) for n in range(first, first + size)), []))
        expect_members(client, first)
    expect_members(snapshot, 0)
    assert client("ASH.DIGEST")[3] == records and client("PEXPIRETIME", "k") == LATER_MS + 1
    expect_equal(server, replica)


def test_moves_take_no_room_from_a_transaction_near_its_limit(start_server):
    client = start_server("--memory", "32M").connect()
    for key in range(6):
        send(client, ["SADD", key, *(f"{n:0900}" for n in range(100)), *range(500)],
             ["SREM", key, *range(500)])
    send(client, ["MULTI"], *(["SADD", key, "new"] for key in range(6)),
         *(["SET", f"large:{n}", "x" * 100_000] for n in range(36)))
    assert client("EXEC") == [1] * 6 + ["OK"] * 36


def test_a_large_copy_works_right_after_a_move(start_server):
    client = start_server("--memory", "32M").connect()
    for first in range(0, 6000, 100):
        send(client, ["SADD", "large", *(f"{n:01000}" for n in range(first, first + 100))])
    send(client, ["SADD", "small", *(f"{n:024}" for n in range(30)), *range(200)],
         ["SREM", "small", *range(200)])
    assert client.pipeline([["SADD", "small", "new"], ["COPY", "large", "copy"]]) == [1, 1]
    assert client("SCARD", "copy") == 6000


def test_the_latest_expiry_does_not_assemble_a_huge_string(client):
    send(client, ["SETBIT", "k", 160_000_000, 1])
    assert bytes_written(client, [["PEXPIREAT", "k", 2**63 - 1]]) < 100
