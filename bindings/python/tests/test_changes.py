"""The change feed."""
import threading
from datetime import datetime, timedelta, timezone

import pytest

import ashlar
from ashlar import Change
from support import MODE, TIMEOUT_SECONDS, in_threads, run_python
from targets import Cluster, Target


@pytest.mark.modes("guest", "server")
def test_each_kind_of_change(db):
    db["user:0"] = "earlier"
    with db.changes("user:") as feed:
        assert feed.poll() is None and feed.poll(timedelta(milliseconds=1)) is None
        db.transact(lambda tx: tx.update({"user:1": {"a": 1}, "pet:1": 2, "user:2": None}))
        db["pet:2"] = 3
        db.raw.set(b"user:\xff", b"\xfe", ttl=3600)
        db.delete("user:1")
        db.delete_range("user:2", "user:3")
        both, binary, deletion, cleared = commits = [feed.poll(TIMEOUT_SECONDS) for _ in range(4)]
    assert {change.key: change.value for change in both.changes} == {
        "user:1": {"a": 1}, "user:2": None}
    [change] = binary.changes
    assert (change.kind, change.key, change.raw_value) == ("set", "user:\udcff", b"\xfe")
    assert 3000 < (change.expires_at - binary.time).total_seconds() < 3601
    with pytest.raises(ashlar.DecodeError):
        change.value
    assert deletion.changes == [Change("delete", "user:1")]
    assert cleared.changes == [Change("delete", "user:2") if MODE == "server"
                               else Change("delete_range", "user:2", stop="user:3")]
    assert all(one.sequence < later.sequence for one, later in zip(commits, commits[1:]))
    assert abs(datetime.now(timezone.utc) - both.time).total_seconds() < TIMEOUT_SECONDS


@pytest.mark.modes("guest", "server", "gateway")
def test_the_changes_of_each_key_are_in_order(db):
    keys = [f"k{number}" for number in range(600)]
    db["k0"] = "earlier"
    commits, changes = [], []
    with db.changes("k") as feed:
        db.transact(lambda tx: tx.update(dict.fromkeys(keys, 1)))
        db.set("k1", 2, ttl=3600)
        db.delete("k1")
        db.delete_range("k", "l")
        db["k1"] = 3
        while Change("set", "k1", b"3") not in changes:
            commits.append(feed.poll(TIMEOUT_SECONDS))
            changes += commits[-1].changes
    assert sorted(change.key for change in changes[:-2]) == sorted([*keys, "k1", "k1"])
    assert [change.kind for change in changes if change.key == "k1"] == [
        "set", "set", "delete", "set"]
    assert changes[-2] == Change("delete_range", "k", stop="l")
    assert all(one.sequence < later.sequence for one, later in zip(commits, commits[1:]))


def test_a_token_resumes_after_reopening(target):
    with target.open() as db:
        feed = db.changes()
        start = feed.token
        for number in range(3):
            db["k"] = {"n": number}
        first = next(feed)
    db = target.open(decode=lambda members: members["n"])
    assert [next(db.changes(after=token)).changes[0].value
            for token in (start, first.token, feed.token)] == [0, 1, 1]


def test_a_copy_misses_and_repeats_nothing(db):
    db["n"] = 0
    done = threading.Event()

    def write():
        while not done.is_set():
            db.increment("n")

    def copy():
        try:
            for _ in range(20):
                items, feed = db.items_and_changes("n")
                assert next(feed).changes[0].value == dict(items)["n"] + 1
        finally:
            done.set()

    in_threads(write, copy)


def test_closing_ends_a_waiting_reader(db):
    feed, other = db.changes(), db.changes()
    assert in_threads(lambda: list(feed), feed.close) == [[], None]
    with pytest.raises(ashlar.ClosedError, match="feed"):
        feed.poll()
    with pytest.raises(ashlar.ClosedError, match="database"):
        in_threads(lambda: list(other), db.close)


def test_wrong_arguments(db):
    with pytest.raises(ashlar.InvalidArgumentError, match="token"):
        db.changes(after="yesterday")
    for timeout in -1, float("nan"):
        with pytest.raises(ashlar.InvalidArgumentError, match="timeout"):
            db.changes().poll(timeout)


def test_a_feed_continues_after_a_takeover(tmp_path):
    with ashlar.connect(tmp_path) as holder, ashlar.connect(tmp_path) as guest:
        feed = guest.changes()
        holder["a"] = 1
        holder.close()
        guest["b"] = 2
        assert [next(feed).changes[0].key for _ in range(2)] == ["a", "b"]


def test_writes_of_a_redis_client(tmp_path):
    with Target(tmp_path, "server") as target:
        feed, client = target.open().changes(), target.server.connect()
        client("HSET", "h", "f", "v")
        client("SET", "k", "1", "PXAT", 260 * 10**12)
        assert next(feed).changes == [Change("collection", "h")]
        assert next(feed).changes[0].expires_at.year == 9999


def test_a_signal_during_the_wait_loses_no_commit(tmp_path):
    assert run_python("""
        import ashlar, os, signal, sys, threading
        db = ashlar.open(sys.argv[1])
        feed = db.changes()
        signal.signal(signal.SIGUSR1, signal.default_int_handler)
        threading.Thread(target=list, args=[db.changes()], daemon=True).start()
        writer = threading.Timer(0.02, lambda: (os.kill(os.getpid(), signal.SIGUSR1),
                                                db.set("k", 1)))
        try:
            writer.start()
            next(feed)
        except KeyboardInterrupt:
            print(feed.poll(100).changes[0].key)
    """, tmp_path) == "k\n"


@pytest.mark.parametrize("through, client_memory, size",
                         [("url", "4M", (2 << 20) - 50), ("holder", "64M", 17 << 20)])
def test_a_large_commit_comes_in_parts(start_server, through, client_memory, size):
    server = start_server("--client-memory", client_memory)
    client = server.connect()
    assert client("ASH.UPGRADE", "RAISE") == "OK"
    token = client("ASH.CHANGES")[0].decode()
    client.pipeline([["MULTI"], ["SET", "a", 1], ["SETRANGE", "b", size - 1, "x"], ["EXEC"]])
    name = f"redis://127.0.0.1:{server.port}"
    if through == "holder":
        assert server.stop() == 0
        name = server.dir
    with ashlar.connect(name, memory_budget=16 << 20), ashlar.connect(name) as db:
        feed = db.changes(after=token)
        parts = [feed.poll(TIMEOUT_SECONDS)]
        while parts[-1].more:
            parts.append(feed.poll(TIMEOUT_SECONDS))
        assert db.changes(after=parts[1].token).poll(TIMEOUT_SECONDS) == parts[2]
    first, *pieces = (change for part in parts for change in part.changes)
    assert first == Change("set", "a", b"1") and len({part.sequence for part in parts}) == 1
    assert {(each.kind, each.key, each.size, each.value) for each in pieces} == {
        ("piece", "b", size, None)}
    assert b"".join(each.raw_value for each in pieces) == bytes(size - 1) + b"x"
    assert pieces[1].offset == len(pieces[0].raw_value)


def test_no_other_shard_comes_between_the_parts_of_a_commit(tmp_path):
    [node] = Cluster(tmp_path, "--client-memory", "4M", nodes=1, shards=2, gateway=True).nodes
    try:
        gateway = node.start().gateway()
        assert gateway("DBSIZE") == 0  # waits for the shards
        with ashlar.connect(f"redis://127.0.0.1:{node.port}") as db:
            feed, commits = db.changes(), [[]]
            for tag in "ab":  # on different shards
                edits = [["SETRANGE", f"{{{tag}}}{number}", 400_000, "x"] for number in range(6)]
                gateway.pipeline([["MULTI"], *edits, ["EXEC"]])
            while len(commits) < 3:
                part = feed.poll(TIMEOUT_SECONDS)
                commits[-1] += [change.key for change in part.changes]
                commits += [] if part.more else [[]]
    finally:
        node.kill()
    assert sorted(commits[:2]) == [[f"{{{tag}}}{number}" for number in range(6)] for tag in "ab"]
