"""ASH.ENGINE, ASH.LOCATE, ASH.SIZE and ASH.FLUSH."""
import json
import os
import random
import time

import pytest

from client import Error
from replicas import ask, expect_equal, repeating, send
from servers import wait_until

# With so many, FLUSHDB writes a range tombstone instead of one tombstone for each key.
MANY_KEYS = ("MSET", *range(1200))


def engine(client):
    [shard] = json.loads(client("ASH.ENGINE"))["shards"]
    return shard["engine"]


def locate(client, key):
    return json.loads(client("ASH.LOCATE", key))


def summary(located):
    return [(each["kind"], each["value"], each["shadowed"]) for each in located["versions"]]


def tables(picture):
    found = [table for run in picture["runs"] for table in run["tables"]]
    for partition in picture["partitions"]:
        found += partition["fragments"] + ([partition["bottom"]] if partition["bottom"] else [])
    return found


def expect_consistent(picture):
    wal = picture["wal"]
    assert wal["needed_from"] <= wal["end"] >= wal["durable"]
    assert [each["state"] for each in wal["segments"]].count("active") <= 1
    assert picture["memtables"][0]["state"] == "active"
    assert sum(each["count"] for each in picture["partitions"]) == picture["partition_count"]
    ids = [job["id"] for job in picture["running"] + picture["recent"]]
    assert len(ids) == len(set(ids)) <= 34


def test_an_empty_database(client):
    reply = json.loads(client("ASH.ENGINE"))
    [shard] = reply["shards"]
    assert (reply["node"], shard["shard"], shard["role"]) == (None, None, "primary")
    picture = shard["engine"]
    expect_consistent(picture)
    assert (picture["state"], tables(picture), picture["recent"]) == ("ok", [], [])
    located = locate(client, "k")
    assert (located["status"], located["versions"]) == ("absent", [])
    assert client("ASH.FLUSH") == "OK"


def test_the_size_of_a_range_is_that_in_the_selected_database(client):
    send(client, ("SET", "a", "x" * 99), ("SET", "b", "x" * 9), ("SELECT", 1))
    assert client("ASH.SIZE", "", "") == 0
    send(client, ("SET", "a", "x" * 500), ("SELECT", 0))
    ranges = ("", ""), ("a", "b"), ("b", ""), ("b", "a")
    assert [client("ASH.SIZE", *bounds) for bounds in ranges] == [110, 100, 10, 0]


def test_writes_move_from_the_memtable_to_the_files_that_it_names(server, client):
    before = engine(client)
    # In one pipeline, so the picture must wait for the commit.
    picture = json.loads(client.pipeline(
        [("SET", "a", 1), ("SET", "z", 1), ("ASH.ENGINE",)])[2])["shards"][0]["engine"]
    assert picture["memtables"][0]["entries"] == 2 and picture["memtables"][0]["fill"] > 0
    assert picture["wal"]["end"] > before["wal"]["end"]
    assert (server.dir / picture["wal"]["segments"][0]["file"]).exists()
    assert client("ASH.FLUSH") == "OK"
    picture = wait_until(lambda: (now := engine(client))["recent"] and now)
    assert sum(each["entries"] for each in picture["memtables"]) == 0
    [table] = tables(picture)
    assert (table["first_key"], table["last_key"], table["entries"]) == ("a", "z", 2)
    assert (server.dir / table["file"]).stat().st_size == table["bytes"]
    assert picture["recent"][-1]["kind"] == "flush" and picture["recent"][-1]["bytes_written"] > 0
    send(client, ("SET", "m", 2), ("DEL", "a"))
    assert client("ASH.COMPACT") == "OK"
    picture = engine(client)
    assert picture["recent"][0]["kind"] == "compaction" and picture["recent"][0]["reason"]
    assert [(each["first_key"], each["tombstones"]) for each in tables(picture)] == [("m", 0)]
    assert client("GET", "z") == b"1"


def test_versions_are_listed_newest_first_until_a_compaction_drops_them(server, client):
    client("SET", "k", "one")
    client("ASH.FLUSH")
    client("SET", "k", "two")
    client("DEL", "k")
    assert locate(client, "k")["status"] == "deleted"
    client("SET", "k", "three")
    located = locate(client, "k")
    assert summary(located) == [("set", "three", False), ("delete", None, True),
                                ("set", "two", True), ("set", "one", True)]
    newest, oldest = located["versions"][0], located["versions"][-1]
    assert (located["status"], newest["sequence"]) == ("live", located["sequence"])
    assert (newest["place"]["tier"], newest["bytes"]) == ("memtable", 5)
    assert newest["place"]["memtable"] == engine(client)["memtables"][0]["id"]
    wait_until(lambda: b"three" in (server.dir / newest["wal"]).read_bytes())
    assert oldest["place"]["file"] == tables(engine(client))[0]["file"] and oldest["page"] >= 1
    assert [each["result"] for each in located["searched"]] == ["found", "found"]
    client("ASH.COMPACT")
    located = locate(client, "k")
    assert summary(located) == [("set", "three", False)]
    assert located["versions"][0]["place"]["tier"] == "bottom"


def test_a_range_tombstone_shadows_a_key_from_the_memtable_and_from_an_sstable(server, client):
    send(client, ("SET", "k", "v"), MANY_KEYS, ("ASH.FLUSH",))
    # Its snapshot keeps the old version from being compacted away.
    reader = server.connect()
    send(reader, ("ASH.BEGIN",), ("GET", "k"))
    client("FLUSHALL")
    for _ in range(2):
        located = locate(client, "k")
        assert located["status"] == "deleted"
        assert summary(located) == [("range_delete", None, False), ("set", "v", True)]
        client("ASH.FLUSH")
    assert located["versions"][0]["place"]["file"]


def test_collections_large_values_expiry_and_other_databases(server, client):
    send(client, ("HSET", "hash", "f", "v"), ("SET", "huge", os.urandom(2 << 20)),
         ("SET", "later", "v", "PXAT", 4102444800000))
    [head] = locate(client, "hash")["versions"]
    assert (head["type"], head["value"], head["expires_at_ms"]) == ("hash", None, None)
    [huge] = locate(client, "huge")["versions"]
    assert (huge["bytes"], huge["value"]) == (2 << 20, None)
    assert huge["value_file"] in [each["file"] for each in engine(client)["value_files"]["files"]]
    assert locate(client, "later")["versions"][0]["expires_at_ms"] == 4102444800000
    client("SET", "brief", "v", "PX", 1)
    wait_until(lambda: locate(client, "brief")["status"] != "live")
    client("SELECT", 3)
    assert locate(client, "later")["status"] == "absent"
    client("SET", "later", "other")
    assert summary(locate(client, "later")) == [("set", "other", False)]


@pytest.mark.parametrize("key, text", [
    (b"\xff\xff\x00\xfe", r"\xff\xff\x00\xfe"), ('é"\\\n😀'.encode(), r'é"\\\x0a😀'),
    (b"\xed\xa0\x80\xe2\x82", r"\xed\xa0\x80\xe2\x82"), ("€".encode() * 9000, "€" * 22 + "…")],
    ids=["escaped", "unicode", "malformed", "long"])
def test_any_bytes_are_shown_as_text(client, key, text):
    client("SET", key, key[:500])
    located = locate(client, key)
    assert (located["key"], located["versions"][0]["value"]) == (text, text)
    client("ASH.FLUSH")
    assert tables(engine(client))[0]["first_key"] == text
    assert locate(client, key)["status"] == "live"


def test_a_hot_key_is_truncated_in_each_place(client):
    client("SET", "k", "old")
    client("ASH.FLUSH")
    for number in range(50):
        client("SET", "k", number)
    located = locate(client, "k")
    assert located["truncated"]
    assert [each["value"] for each in located["versions"]] == [*map(str, range(49, 29, -1)), "old"]


def test_a_restricted_user_sees_no_value_that_a_read_would_not_return(server, client):
    send(client, ("ACL", "SETUSER", "r", "on", ">pw", "~k", "+@read"), ("SET", "k", "old"))
    client("SET", "k", "new")
    reader = server.connect()
    assert reader("AUTH", "r", "pw") == "OK"
    assert summary(locate(reader, "k")) == [("set", "new", False), ("set", None, True)]
    client("DEL", "k")
    assert [each["value"] for each in locate(reader, "k")["versions"]] == [None] * 3


def test_bad_calls_are_refused(client):
    assert locate(client, "")["status"] == locate(client, b"x" * (1 << 20))["status"] == "absent"
    for command in ("ASH.LOCATE",), ("ASH.ENGINE", "x"), ("ASH.FLUSH", "x"):
        assert "wrong number of arguments" in client(*command)
    assert isinstance(client("EVAL", "return redis.call('ASH.FLUSH')", 0), Error)
    client("MULTI")
    assert isinstance(client("ASH.ENGINE"), Error)


def test_the_first_version_agrees_with_get_under_random_changes(client):
    chance = random.Random(1)
    for step in range(300):
        key = f"k{chance.randrange(8)}"
        [command] = chance.choices([("SET", key, step), ("DEL", key), ("ASH.FLUSH",),
                                    ("ASH.COMPACT",), ("FLUSHDB",)], [50, 15, 8, 1, 2])
        send(client, *([MANY_KEYS] if command == ("FLUSHDB",) else []), command)
        located = locate(client, key := f"k{chance.randrange(8)}")
        value = located["versions"][0]["value"].encode() if located["status"] == "live" else None
        assert value == client("GET", key)
    expect_consistent(engine(client))


def test_a_replica_shows_and_flushes_its_own_engine(server, client, replica):
    client("SET", "k", "v")
    expect_equal(server, replica)
    assert ask(replica, "ASH.FLUSH") == "OK"
    assert json.loads(ask(replica, "ASH.ENGINE"))["shards"][0]["role"] == "replica"
    assert locate(replica.connect(), "k")["versions"][0]["place"]["file"]


def test_a_node_shows_each_of_its_replicas(make_cluster):
    cluster = make_cluster(nodes=4, shards=2).start()
    assert cluster.client()("SET", "k", "v") == "OK"
    replies = [node.call("ASH.LOCATE", "k") for node in cluster.nodes]
    [moved] = [reply for reply in replies if isinstance(reply, Error)]
    assert moved.startswith("MOVED 7629 127.0.0.1:")
    for node in [node for node, reply in zip(cluster.nodes, replies) if reply is not moved]:
        wait_until(lambda: locate(node.call, "k")["status"] == "live")
        assert node.call("ASH.FLUSH") == "OK"
        located, reply = locate(node.call, "k"), json.loads(node.call("ASH.ENGINE"))
        shard = reply["shards"][0]
        assert (reply["node"], shard["shard"]) == (located["node"], located["shard"])
        assert shard["slots"] == "0-8191" and shard["role"] in ("leader", "follower")
        assert located["versions"][0]["place"]["file"]


@pytest.mark.long
def test_the_picture_shows_running_jobs_and_stays_small(start_server):
    server = start_server("--memory", "16M")
    client, writer = server.connect(), server.connect()
    seen = set()

    def write():
        send(writer, *[("SET", os.urandom(50), os.urandom(500)) for _ in range(200)])

    with repeating(write):
        deadline = time.monotonic() + 900
        while seen != {"flush", "compaction", "flushing", "compacting", "summed"}:
            assert time.monotonic() < deadline, seen
            picture = engine(client)
            expect_consistent(picture)
            assert len(json.dumps(picture)) < 400_000 and len(picture["partitions"]) <= 64
            seen |= {job["kind"] for job in picture["running"]}
            seen |= {each["state"] for each in picture["memtables"]} & {"flushing"}
            seen |= {"compacting" for table in tables(picture) if table["compacting"]}
            seen |= {"summed" for each in picture["partitions"] if each["count"] > 1}
            time.sleep(0.02)
    client("ASH.COMPACT")
    picture = engine(client)
    for field in "bytes", "entries":
        assert (sum(table[field] for table in tables(picture)) ==
                sum(tier[field] for tier in picture["tiers"]))
