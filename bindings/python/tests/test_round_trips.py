"""How often a guest, or a client of a server or gateway, waits for the other side."""
import asyncio
import contextlib
import itertools
import time

import pytest

import ashlar
import ashlar.aio
from ashlar import MISSING
from targets import REMOTE_MODES, WatchedTarget

# support.py finds it in tests/server.
from proxy import Proxy

KEYS = [f"d:{n:03}" for n in range(100)]
LIKE = {"$inc": {"likes": 1}}


@pytest.fixture(scope="module", params=REMOTE_MODES)
def remote(request, tmp_path_factory):
    with WatchedTarget(tmp_path_factory.mktemp(request.param), request.param) as target:
        yield target


@pytest.fixture
def db(remote):
    with remote.call(ashlar) as db:
        db.clear()
        db.update({key: {"n": n, "likes": 0} for n, key in enumerate(KEYS)})
        db.create_index("n", "d:", "n", exist_ok=True)
        db.transact(lambda tx: tx.set("first", 1))  # learns what the other side can do
        yield db


@pytest.fixture
def counted(remote):
    def run(call, *arguments, **options):
        before = remote.round_trips()
        return call(*arguments, **options), remote.round_trips() - before

    return run


def on(*modes):
    return pytest.mark.parametrize("remote", modes, indirect=True)


def write_in_every_way(tx):
    tx.set("set", 1, ttl=9999)
    tx.patch(tx.add("added:", {"likes": 0}), LIKE)
    tx.delete("first")
    tx.update({"a": 1, "b": 2})
    with tx.batch() as batch:
        batch.set("batch", 1)
        batch.delete("b")
    tx.savepoint("here")
    tx.set("undone", 1)
    tx.rollback_to("here")


@on("server", "gateway")
def test_writes_travel_with_the_commit(db, counted):
    def body(tx):
        assert counted(tx.get, "first") == (1, 1)
        assert counted(write_in_every_way, tx) == (None, 0)

    assert counted(db.transact, body) == (None, 2)
    assert db.get_many(["set", "first", "a", "b", "batch", "undone"]) == [1, None, 1, None, 1, None]
    assert list(db.values("added:")) == [{"likes": 1}] and 0 < db.ttl("set") <= 9999


@on("server", "gateway")
def test_writes_travel_with_the_next_read_which_sees_them(db, counted):
    def body(tx):
        tx.get("first")
        write_in_every_way(tx)
        return tx.get_many(["first", "batch", "undone"])

    assert counted(db.transact, body) == ([None, 1, None], 3)


@on("server", "gateway")
def test_a_body_that_only_writes(db, counted):
    """If a server refused the begin, the writes behind it would commit one by one."""
    assert counted(db.transact, write_in_every_way) == (None, 2)
    assert counted(db.transact, lambda tx: None) == (None, 0)


@on("server", "gateway")
def test_the_queue_is_sent_when_it_is_full(db, counted):
    def body(tx):
        return sum(counted(tx.set, f"large:{n}", "x" * 100_000)[1] > 0 for n in range(35))

    assert db.transact(body) == 3 and db.count("large:") == 35


def test_a_queued_time_to_live_begins_with_its_write(db):
    def body(tx):
        tx.get("first")
        tx.set("set", 1, ttl=1000)
        tx.update({"batch": 1}, ttl=1000)
        time.sleep(0.2)

    db.transact(body)
    assert 0 < db.ttl("set") < 999.85 and 0 < db.ttl("batch") < 999.85


@pytest.mark.parametrize("read", [
    lambda tx: [key for key in KEYS[:1] if tx.get(key)],
    lambda tx: tx.get_many(KEYS[:20]) and KEYS[:20],
    lambda tx: [key for key, _ in tx.find("d:", "n < 20")],
    lambda tx: [tx.find_one("d:", "n = 7").key],
    lambda tx: [key for key, _ in tx.range("d:", "d:020")],
    lambda tx: [key for key, _ in tx.items("d:", reverse=True, limit=20)],
], ids=["get", "get_many", "find", "find_one", "range", "reverse"])
@on("server", "gateway")
def test_a_document_that_was_read_is_patched_without_a_trip(db, counted, read):
    def body(tx):
        keys = read(tx)
        for key in keys * 2:
            assert counted(tx.patch, key, LIKE) == (None, 0)
        return keys

    db.expire(KEYS[0], 9999)
    keys, trips = counted(db.transact, body)
    assert trips == 2 and db.ttl(KEYS[0]) is not None
    assert {key: row["likes"] for key, row in db.find("d:", "likes > 0")} == dict.fromkeys(keys, 2)


@pytest.mark.parametrize("rows", [lambda tx: tx.items("d:", limit=50),
                                  lambda tx: tx.find("d:", "n < 50")], ids=["range", "query"])
def test_a_loop_patches_its_rows_without_a_trip(db, counted, rows):
    trips = counted(db.transact, lambda tx: [tx.patch(key, LIKE) for key, _ in rows(tx)])[1]
    assert db.count_where("d:", "likes = 1") == 50 and trips <= 3


@on("server", "gateway")
def test_a_patch_of_an_unread_document_takes_one_trip_and_has_its_error(db, counted):
    def body(tx):
        tx.get("first")
        assert counted(tx.patch, KEYS[0], LIKE) == (None, 1)
        assert counted(pytest.raises, ashlar.NotFoundError, tx.patch, "none", LIKE)[1] == 1

    assert counted(db.transact, body) == (None, 4)
    assert db[KEYS[0]]["likes"] == 1


SCANS = {
    "range": lambda tx: tx.items("d:"),
    "reverse": lambda tx: tx.items("d:", reverse=True),
    "limit": lambda tx: tx.items("d:", limit=100),
    "keys": lambda tx: tx.keys("d:"),
    "query": lambda tx: tx.find("d:", "likes = 0"),
    "index": lambda tx: tx.find("d:", "n >= 0", sort="-n"),
    "sort": lambda tx: tx.find("d:", {}, sort="likes", limit=100),
}


@pytest.mark.parametrize("scan", SCANS)
@pytest.mark.parametrize("isolation", ["serializable", "snapshot"])
@on("server", "gateway")
def test_a_hundred_rows_take_at_most_two_trips(db, counted, scan, isolation):
    def body(tx):
        rows, trips = counted(lambda: list(SCANS[scan](tx)))
        assert len(rows) == 100 and 1 <= trips <= 2
        tx.set("last", 1)

    db.transact(body, isolation=isolation)
    with db.transaction(isolation=isolation) as tx:
        body(tx)


@on("guest")
@pytest.mark.parametrize("scan", SCANS)
def test_a_guest_reads_without_a_trip_and_commits_in_one(db, counted, scan):
    def read(source):
        return len(list(SCANS[scan](source))), source.get("first"), len(source.get_many(KEYS))

    def body(tx):
        assert read(tx) == (100, 1, 100)
        tx.patch(KEYS[0], LIKE)
        write_in_every_way(tx)

    db.transact(read)  # takes a lease on the present view
    assert counted(read, db) == counted(db.transact, read) == ((100, 1, 100), 0)
    assert counted(db.transact, body) == (None, 1)
    assert db.get_many([KEYS[0], "set", "first"]) == [{"n": 0, "likes": 1}, 1, None]


@on("guest")
def test_an_asyncio_guest_reads_without_a_trip_and_commits_in_one(remote, db):
    async def body(tx):
        async for key, _ in tx.items("d:", limit=50):
            await tx.patch(key, LIKE)

    async def main():
        async with remote.call(ashlar.aio) as connected:
            await connected.transact(lambda tx: tx.set("first", 1))
            before = remote.round_trips()
            await connected.transact(body)
            assert (await connected.get(KEYS[0]))["likes"] == 1
            return remote.round_trips() - before

    assert asyncio.run(main()) == 1 and db.count_where("d:", "likes = 1") == 50


@on("server", "gateway")
def test_a_stopped_range_adds_no_trip(db, counted):
    def body(tx):
        tx.set("last", len(list(itertools.islice(tx.items("d:"), 30))))

    assert counted(db.transact, body) == (None, 2) and db["last"] == 30


@on("server", "gateway")
def test_get_many_is_one_command_on_a_gateway(remote, db, counted):
    def calls():
        return {name: value.split(",")[0] for name, value in client.info("commandstats").items()
                if name.endswith(("get", "multi"))}

    keys = [*KEYS[:23], "none"]
    expected = db.get_many(keys)
    assert expected == [db.get(key) for key in keys]
    assert counted(db.get_many, keys) == (expected, 1)
    assert db.transact(lambda tx: counted(tx.get_many, keys)) == (expected, 1)
    if remote.mode == "gateway":
        assert (client := remote.client())("CONFIG", "RESETSTAT") == "OK"
        assert db.get_many(keys) == db.transact(lambda tx: tx.get_many(keys))
        assert calls() == {"cmdstat_ash.mget": "calls=2"}


def test_a_lone_update_takes_one_trip(db, counted):
    assert counted(db.patch, KEYS[0], LIKE) == (None, 1)
    assert counted(db.patch, "new", LIKE, upsert=True, ttl=9999) == (None, 1)
    assert counted(pytest.raises, ashlar.NotFoundError, db.patch, "none", LIKE)[1] == 1
    assert db[KEYS[0]]["likes"] == db["new"]["likes"] == 1 and db.ttl("new") is not None
    assert counted(db.insert, "k", 1) == (True, 1)
    assert counted(db.insert, "k", 2) == (False, 1)
    for expected, desired, swaps in [(1, 2, True), (2, MISSING, True), (MISSING, MISSING, True),
                                     (MISSING, 3, True), (MISSING, 4, False)]:
        before = db.get("k", MISSING)
        assert counted(db.compare_and_set, "k", expected, desired) == (swaps, 1)
        assert db.get("k", MISSING) == (desired if swaps else before)
    # A value that differs in its bytes may be another spelling, which takes a read to see.
    for desired in 5, MISSING:
        assert counted(db.raw.compare_and_set, "k", b"4", desired and b"5") == (False, 1)
        assert counted(db.compare_and_set, "k", 4, desired) in [(False, 1), (False, 2)]


@on("server", "gateway")
def test_asyncio(remote, db):
    async def counted(call):
        before = remote.round_trips()
        return await call, remote.round_trips() - before

    async def body(tx):
        rows = [key async for key, _ in tx.items("d:", limit=50)]
        before = remote.round_trips()
        for key in rows:
            await tx.patch(key, LIKE)
        await tx.set("set", 1)
        await tx.add("added:", 1)
        await tx.delete("first")
        await tx.savepoint("here")
        return remote.round_trips() - before

    async def main():
        async with remote.call(ashlar.aio) as connected:
            await connected.transact(lambda tx: tx.set("first", 1))
            assert await counted(connected.transact(body)) == (0, 2)
            assert await counted(connected.patch(KEYS[0], LIKE)) == (None, 1)
            assert await counted(connected.insert("k", 1)) == (True, 1)
            assert await counted(connected.compare_and_set("k", 1, MISSING)) == (True, 1)

    asyncio.run(main())
    assert [row["likes"] for row in db.values("d:")] == [2] + [1] * 49 + [0] * 50
    assert db.get_many(["set", "first", "k"]) == [1, None, None]


@pytest.mark.parametrize("retries", [0, 1, 100])
@pytest.mark.parametrize("ending", ["return", "raise", "read"])
def test_an_asyncio_body_gets_the_error_of_a_queued_write_at_its_call(remote, db, ending, retries):
    """[QUEUE-1]"""
    async def body(tx):
        await tx.increment("commits")
        try:
            await tx.set("d:large", {"n": list(range(10_001))})
        except ashlar.TooLargeError:
            return "refused"
        if ending == "raise":
            raise RuntimeError("the write seems to have succeeded")
        return ending == "read" and await tx.get("first")

    async def main():
        async with remote.call(ashlar.aio) as connected:
            await connected.transact(lambda tx: tx.set("first", 1))
            return await connected.transact(body, retries=retries)

    if remote.mode == "gateway":  # it checks an index's limits at the commit
        pytest.raises(RuntimeError if ending == "raise" else ashlar.TooLargeError, asyncio.run,
                      main())
        assert "commits" not in db
    else:
        assert asyncio.run(main()) == "refused" and db["commits"] == 1
    assert "d:large" not in db


@on("server", "gateway")
def test_a_user_who_may_not_run_the_new_commands_gets_the_same_results(remote, db):
    assert remote.client()("ACL", "SETUSER", "some", "on", ">pw", "~*", "+@all", "-ash.patch",
                           "-ash.mget", "-delifeq") == "OK"
    with remote.call(ashlar, user="some", password="pw") as restricted:
        for likes in 2, 4:
            restricted.patch(KEYS[0], LIKE)
            restricted.transact(lambda tx: tx.patch(KEYS[0], LIKE))
            assert restricted.get_many([KEYS[0], "none"]) == [{"n": 0, "likes": likes}, None]
            assert restricted.insert("k", 1) and restricted.compare_and_set("k", 1, MISSING)


@on("server", "gateway")
@pytest.mark.parametrize("reads_first", [False, True])
def test_a_connection_that_is_cut_commits_all_queued_writes_or_none(remote, db, reads_first):
    """[QUEUE-1] It is cut after each number of bytes in turn, until the whole body has passed."""
    def body(tx):
        if reads_first:
            tx.get("first")
        for key in "abc":
            tx.set(key, after)

    with (contextlib.closing(Proxy(int(remote.name.rsplit(":")[-1]))) as proxy,
          ashlar.connect(f"redis://127.0.0.1:{proxy.port}") as cut):
        for after in itertools.count(0, 7):
            cut.transact(lambda tx: tx.update(dict.fromkeys("abc")))
            proxy.strike("cut", after, to_primary=True)
            try:
                cut.transact(body)
                assert db.get_many("a b c".split()) == [after] * 3
            except ashlar.UncertainError:
                assert db.get_many("a b c".split()) == [None] * 3  # ASH.COMMIT has not arrived
            if not proxy.has_struck.is_set():
                break
    assert after > 100


@on("server", "gateway")
@pytest.mark.parametrize("in_transaction", [False, True])
def test_the_rows_and_tokens_of_a_query_take_no_trip_each(remote, db, counted, in_transaction):
    db.update({f"many:{n:04}": {"n": n} for n in range(1500)})

    async def read(store):
        rows = store.find("many:", "n >= 0")
        first = await rows.to_list(1200)
        rest = store.find("many:", "n >= 0", after=await rows.resume_token())
        return first + await rest.to_list()

    async def run():
        shared = ashlar.aio.Database(db)
        return await (shared.transact(read) if in_transaction else read(shared))

    rows, trips = counted(asyncio.run, run())
    assert [row["n"] for _, row in rows] == list(range(1500)) and trips < 20
