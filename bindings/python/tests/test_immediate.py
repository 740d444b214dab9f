"""asyncio answers a call on the loop's thread if it needs no wait, and the loop keeps turning."""
import asyncio
import contextlib
import dataclasses
import gc
import itertools
import os
import threading
import time
from datetime import UTC, datetime

import pytest

import ashlar
from ashlar import _aio_threads, aio
from support import SCALE, python_command, run
from targets import MODES, Target
from test_asyncio import Gate, cancel, in_loop, started

# support.py finds this in tests/server.
from slow_reads import SlowDisk

ENTRIES = [(f"d:{n:03}", {"n": n, "odd": n % 2}) for n in range(100)]
LATEST_TIMER_SECONDS = 0.01


@pytest.fixture
def hops(monkeypatch):
    """Returns a function that counts how often a call goes to a thread.

    It takes the best of many tries, since a call that a busy host delays counts as long work.
    """
    async def count(call):
        counts = []
        for _ in range(30):
            await asyncio.sleep(0.002)
            jobs.clear()
            await call()
            counts.append(len(jobs))
            if not jobs:
                break
        return min(counts)

    jobs, submit = [], _aio_threads.Threads.submit
    monkeypatch.setattr(_aio_threads.Threads, "submit",
                        lambda self, job: jobs.append(None) or submit(self, job))
    return count


@contextlib.asynccontextmanager
async def filled(folder, mode, **options):
    folder.mkdir(exist_ok=True)
    with Target(folder, mode) as target:
        async with target.call(aio, **options) as db:
            await db.update(ENTRIES)
            await db.create_index("n", "d:", "n")
            yield db


async def listed(cursor):
    return [row async for row in cursor]


async def first_row(cursor):
    async with cursor:
        return await anext(cursor), await cursor.resume_token()


READS = [
    lambda db: db.get("d:001"), lambda db: db.get("none", object()), lambda db: db.raw.get("d:001"),
    lambda db: db.get_many(["d:001", "none"]), lambda db: db.exists("d:001"),
    lambda db: db.ttl("d:001"), lambda db: db.get_path("d:001", "n"), lambda db: db.count("d:00"),
    lambda db: db.keys("d:00"), lambda db: db.find_one("d:", {"n": 5}),
    lambda db: db.find_one("d:00", {"at": datetime.now(UTC)}),
    lambda db: db.count_where("d:", "n < 5"), lambda db: db.count_by("d:00", "odd"),
    lambda db: db.find("d:", "n < 5", sort="-n").to_list(),
    lambda db: db.group("d:00", by="odd").to_list()]
LOOPS = [lambda db: listed(db.items("d:00")), lambda db: listed(db.find("d:", sort="n", limit=20)),
         lambda db: first_row(db.find("d:", sort="n", limit=5))]
WRITES = [
    lambda tx: tx.set("d:001", {"n": 1}), lambda tx: tx.patch("d:002", {"$inc": {"v": 1}}),
    lambda tx: tx.delete("d:003"), lambda tx: tx.increment("n"), lambda tx: tx.add("a:", 1),
    lambda tx: tx.update({"x": 1}), lambda tx: tx.pop("x", None), lambda tx: tx.savepoint("s"),
    lambda tx: tx.update_one("d:", {"n": 4}, {"v": 1})]


@pytest.mark.parametrize("mode", ["exclusive", "memory", "holder"])
@in_loop
async def test_what_needs_no_thread(tmp_path, hops, mode):
    async def in_snapshot(read):
        async with db.snapshot() as snapshot:
            await read(snapshot)

    async def read_and_write(tx):
        await db.set("copy", await tx.get("d:001"))

    async with filled(tmp_path, mode) as db:
        for read in READS + LOOPS:
            assert await hops(lambda: read(db)) == await hops(lambda: in_snapshot(read)) == 0
        for read in [*READS, *LOOPS, lambda tx: listed(tx.group("d:00", by="odd"))]:
            assert await hops(lambda: db.transact(read)) == 0
        async with db.transaction() as tx:
            for write in WRITES:
                assert await hops(lambda: write(tx)) == 0
        assert await hops(lambda: db.transact(read_and_write)) == 1  # the commit
        assert await hops(lambda: db.set("k", 1)) == 1


@pytest.mark.parametrize("scan", [
    lambda tx: tx.items("d:"), lambda tx: tx.find("d:", "n >= 0", sort="n"),
    lambda tx: tx.find("d:", "n >= 0", sort=["odd", "n"])])
@pytest.mark.parametrize("mode", ["exclusive", "holder"])
@in_loop
async def test_a_loop_that_writes_needs_no_thread(tmp_path, hops, mode, scan):
    async def move_rows():
        async with db.transaction() as tx:
            keys = []
            async for key, _ in scan(tx):
                keys.append(key)
                await tx.patch(key, {"$inc": {"n": 1000}})
            assert sorted(keys) == [key for key, _ in ENTRIES]
            await tx.rollback()

    async with filled(tmp_path, mode) as db:
        assert await hops(move_rows) <= 1  # to end a large transaction


@pytest.mark.parametrize("mode", ["guest", "server"])
@in_loop
async def test_a_page_from_another_process_takes_one_hop(tmp_path, hops, mode):
    async with filled(tmp_path, mode) as db:
        for read in READS + LOOPS[:2]:
            assert await hops(lambda: read(db)) <= 1


@in_loop
async def test_a_feed_takes_many_commits_in_one_hop(db, hops):
    async def read():
        async with aio.Database(db).changes(after=token) as feed:
            for number in range(100):
                assert (await anext(feed)).changes[0].value == number
            assert await feed.poll() is None

    token = db.changes().token
    for number in range(100):
        db["n"] = number
    assert await hops(read) < 50


@in_loop
async def test_tasks_share_a_cursor(db):
    db.update({f"d:{n:04}": n for n in range(5000)})
    rows = aio.Database(db).values()
    parts = await asyncio.gather(listed(rows), rows.to_list(), listed(rows))
    assert sorted(itertools.chain(*parts)) == list(range(5000))


@pytest.mark.parametrize("decode", [None, dict])
@pytest.mark.parametrize("mode", MODES[:-1])
@in_loop
async def test_a_token_follows_the_rows_that_were_yielded(tmp_path, mode, decode):
    async with filled(tmp_path, mode, decode=decode) as db:
        for count in 1, 2, 63, 64, 65, 100:
            async with db.find("d:", sort="n") as rows:
                with pytest.raises(ashlar.InvalidArgumentError, match="read the rows"):
                    await rows.resume_token()
                assert [await anext(rows) for _ in range(count)] == ENTRIES[:count]
            rest = db.find("d:", sort="n", after=await rows.resume_token())
            assert await listed(rest) == ENTRIES[count:]
            assert (await rest.resume_token() is None) == (count == 100)


@in_loop
async def test_no_token_skips_the_rows_before_a_failed_one(tmp_path):
    async with filled(tmp_path, "memory", decode=lambda row: 1 / (row["n"] - 5)) as db:
        rows = db.find("d:")
        with pytest.raises(ZeroDivisionError):
            await rows.to_list()
        with pytest.raises(ashlar.AbortedError, match="no resume token"):
            await rows.resume_token()
        assert len(await rows.to_list(7)) == 7
        assert (await anext(db.find("d:", after=await rows.resume_token())))[0] == "d:008"


@pytest.mark.parametrize("mode", ["exclusive", "holder", "guest"])
@in_loop
async def test_a_transaction_conflicts_only_on_rows_that_it_has_used(tmp_path, mode):
    async def take(rows):
        return [await anext(rows) for _ in range(3)]

    async with filled(tmp_path, mode) as db:
        for scan, read, changed in itertools.product(
                [lambda tx: tx.items("d:"), lambda tx: tx.find("d:", sort="n", limit=20)],
                [take, lambda rows: rows.to_list(3)], [2, 3]):
            with (pytest.raises(ashlar.ConflictError) if changed == 2
                  else contextlib.nullcontext()):
                async with db.transaction() as tx, scan(tx) as rows:
                    await tx.set("ticket", await read(rows))
                    await db.outside().increment("round")
                    await db.outside().patch(ENTRIES[changed][0], {"$inc": {"v": 1}})


@pytest.mark.parametrize("mode", ["exclusive", "guest"])
@in_loop
async def test_the_applications_code_runs_once_and_on_a_thread(tmp_path, mode):
    def note(value):
        threads.append(threading.current_thread())
        return value

    @dataclasses.dataclass
    class Record:
        n: int

        def __getattribute__(self, name):
            return note(1) if name == "n" else super().__getattribute__(name)

    async def check(coroutine, times=1):
        threads.clear()
        result = await coroutine
        assert len(threads) == times and threading.main_thread() not in threads
        return result

    threads = []
    async with filled(tmp_path / "encode", mode, encode=lambda _: note(1)) as db:
        assert (await check(db.find_one("d:", {"n": object()}))).key == "d:001"
        assert await check(db.get_many(map(note, ["d:001"]))) == [ENTRIES[1][1]]
        assert await check(listed(db.find("d:001", fields=map(note, ["n"])))) == [
            ("d:001", {"n": 1})]
        async with db.transaction():
            await check(db.set("k", object()))
    async with filled(tmp_path / "decode", mode, decode=note) as db, db.transaction():
        assert await check(db.get("d:001")) == await check(db.pop("d:001")) == ENTRIES[1][1]
        await check(listed(db.items("d:002")))
    async with filled(tmp_path / "plain", mode) as db, db.transaction():
        await check(db.set("k", Record(1)), 2)  # one conversion reads a member twice
        await db.update([map(str, "ab")])
        assert await db.get("a") == "b"


@in_loop
async def test_a_refused_write_in_a_transaction_takes_effect_once(db):
    db.update({f"d:{n:05}": {"v": 0} for n in range(5000)})
    shared = aio.Database(db)
    async with shared.transaction():
        await shared.set("before", 1)
        assert await shared.update_where("d:", {}, {"$inc": {"v": 1}}) == 5000
    assert db.count_by("d:", "v") == {1: 5000} and db["before"] == 1


@pytest.mark.parametrize("scan", [
    lambda tx: tx.count("d:"), lambda tx: tx.count_where("d:", "n < 3"),
    lambda tx: tx.find("d:", "n < 3").to_list(), lambda tx: tx.group("d:", sum="n").to_list()])
@in_loop
async def test_a_whole_scan_that_was_refused_at_first_commits_among_expiring_keys(db, scan):
    """[TXN-6]"""
    db.update({f"d:{n:05}": {"n": n} for n in range(20_000)})
    db.expire("d:00001", 0.2)
    async with aio.Database(db).transaction() as tx:
        await asyncio.sleep(0.002)
        await tx.set("result", await scan(tx))
        while db.outside().exists("d:00001"):
            await asyncio.sleep(0.01)
    assert db["result"]


@in_loop
async def test_a_read_waits_for_the_calls_that_must_come_first(target):
    async with target.call(aio, encode=(gate := Gate())) as db:
        await db.set("k", 0)
        task = await started(db.set("k", object()))
        await asyncio.to_thread(gate.reached.wait)
        assert await db.get("k") == 0  # nothing orders it after a running write
        await cancel(task)
        reads = [db.get("k"), db.values().to_list(), db.transact(lambda tx: tx.get("k"))]
        asyncio.get_running_loop().call_later(0.05, gate.opened.set)
        assert await asyncio.gather(*reads) == [True, [True], True]

        gate.opened.clear()
        async with db.transaction() as tx:
            asyncio.get_running_loop().call_later(0.05, gate.opened.set)
            assert await asyncio.gather(tx.set("k", [object()]), tx.get("k"), tx.values().to_list(),
                                        tx.commit()) == [None, [True], [[True]], None]
        assert await db.get("k") == [True]


@in_loop
async def test_tasks_that_yield_keep_the_order_of_their_calls(db):
    async with aio.Database(db).transaction() as tx:
        calls = [call for _ in range(2000) for call in (tx.increment("n"), tx.values().to_list())]
        assert await asyncio.gather(*calls) == [each for n in range(1, 2001) for each in (n, [n])]


@in_loop
async def test_a_finalizer_may_use_the_blocking_interface_during_a_call(db):
    class Garbage:
        def __del__(self):
            outside.increment("finalized")

    class Duration:
        def total_seconds(self):
            Garbage()
            return 1000

    outside = db.outside()
    async with aio.Database(db).transaction() as tx:
        await tx.set("k", 1, ttl=Duration())
    assert db["finalized"] > 0 and db["k"] == 1


async def longest_turn(work):
    """Returns the most CPU time that the loop's thread spends between two timers."""
    task, longest = asyncio.ensure_future(work), 0
    while not task.done():
        before = time.thread_time()
        await asyncio.sleep(0.001)
        longest = max(longest, time.thread_time() - before)
    await task
    return longest


async def gets(db, count=50_000 * SCALE):
    for _ in range(count):
        await db.get("d:00001")


async def failing_reads(db):
    for _ in range(10_000):
        with contextlib.suppress(ashlar.NotFoundError):
            await db.ttl("none")


async def slow_loop(db):
    async for _ in db.items(limit=64):
        deadline = time.thread_time() + 0.001
        while time.thread_time() < deadline:
            pass


async def many_long_reads(db):
    await asyncio.gather(*(db.count_where("d:00", "n < 0") for _ in range(100)))


BUSY_TASKS = {
    "gets": gets,
    "gets in a transaction": lambda db: db.transact(gets),
    "gets of many tasks": lambda db: asyncio.gather(*(gets(db, 1000) for _ in range(50))),
    "failing reads": failing_reads,
    "scan": lambda db: listed(db.values()),
    "query": lambda db: listed(db.find("d:", "n >= 0")),
    "slow loop": slow_loop,
    "many long reads": many_long_reads,
}


@pytest.mark.skipif("LD_PRELOAD" in os.environ, reason="under a sanitizer")
@pytest.mark.parametrize("busy", BUSY_TASKS)
@in_loop
async def test_timers_fire_beside_a_busy_task(busy):
    async with aio.memory() as db:
        await db.update({f"d:{n:05}": {"n": n} for n in range(50_000)})
        gc.disable()  # a collection stops the loop, whatever the task does
        try:
            for _ in range(10):
                if await longest_turn(BUSY_TASKS[busy](db)) < LATEST_TIMER_SECONDS:
                    return
        finally:
            gc.enable()
    pytest.fail("the timer is late in each round")


@pytest.mark.skipif("LD_PRELOAD" in os.environ, reason="under a sanitizer")
def test_the_loop_never_waits_for_the_disk(tmp_path):
    """Only the loop lets a read proceed, so a read on its thread would never end."""
    with ashlar.open(tmp_path / "db", durability="process") as db:
        db.update({f"d:{n:05}": {"n": n, "text": os.urandom(100).hex()} for n in range(3000)})
        db.create_index("n", "d:", "n")
        db.compact()
    script = """
        import asyncio, ashlar.aio, mmap, os, sys

        async def main():
            with open(os.environ["ASHLAR_READ_GATE"], "r+b") as file:
                gate = memoryview(mmap.mmap(file.fileno(), 0)).cast("i")
            async with ashlar.aio.connect(sys.argv[1]) as db:
                gate[ROUND], before = 1, gate[BEGUN]
                task = asyncio.gather(read(db), db.transact(read))
                while not task.done():
                    await asyncio.sleep(0.001)
                    gate[ROUND] += 1
                gate[ROUND] = 0
                print(*task.result(), gate[BEGUN] > before)

        async def read(db):
            return ((await db.get("d:02000"))["n"], (await db.find_one("d:", "n = 7")).key,
                    len([row async for row in db.find("d:", "n < 30", sort="-n")]),
                    len(await db.values("d:").to_list()), await db.count("d:"),
                    sum([row["n"] async for row in db.values("d:02", reverse=True)]))

        ROUND, BEGUN = 2, 3
        asyncio.run(main(), debug=False)
    """
    output = run(*python_command(script, tmp_path / "db"), env=SlowDisk(tmp_path).env)
    assert output == "(2000, 'd:00007', 30, 3000, 3000, 2499500) " * 2 + "True\n"


@in_loop
async def test_a_cursor_does_not_end_silently_after_its_database_has_closed():
    db = await aio.memory()
    await db.update(ENTRIES)
    cursor = db.items()
    await db.close()
    for _ in range(2):
        with pytest.raises(ashlar.ClosedError):
            await anext(cursor)
