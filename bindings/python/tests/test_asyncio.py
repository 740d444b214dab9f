"""The asyncio interface."""
import asyncio
import contextlib
import functools
import os
import signal
import threading

import pytest

import ashlar
from ashlar import aio
from support import SCALE, TIMEOUT_SECONDS, run_python
from targets import Target


def in_loop(test):
    @functools.wraps(test)
    def run(**fixtures):
        asyncio.run(asyncio.wait_for(test(**fixtures), TIMEOUT_SECONDS))

    return run


async def cancel(task):
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task


async def started(coroutine):
    task = asyncio.ensure_future(coroutine)
    await asyncio.sleep(0)
    return task


class Gate:
    """An encode hook that holds its call until it is opened."""

    def __init__(self):
        self.reached, self.opened = threading.Event(), threading.Event()

    def __call__(self, _):
        self.reached.set()
        return self.opened.wait(TIMEOUT_SECONDS)


def test_it_has_every_call_but_those_of_bound_transactions():
    def missing(name):
        lacking = set(dir(getattr(ashlar, name))) - set(dir(getattr(aio, name)))
        return {call for call in lacking if not call.startswith("_")}

    assert missing("Database") == {"begin_transaction", "in_transaction", "commit", "rollback",
                                   "savepoint", "rollback_to"}
    assert not any(map(missing, ["Snapshot", "Store", "Batch", "Cursor", "ChangeFeed"]))


@in_loop
async def test_keys_and_batches(target):
    async with target.call(aio) as db:
        await db.set("a", {"n": 1}, ttl=3600)
        async with db.batch() as batch:
            batch.set("b", 2)
            writing = await started(batch.write())
            batch.set("c", 3)
            await writing
        assert await db.get_many(["a", "x"], 0) == [{"n": 1}, 0] and await db.ttl("a") > 3000
        assert await db.pop("c") == 3 and await db.raw.get("b") == b"2"
        assert await db.keys() == [key async for key in db] == ["a", "b"]
        sums = await asyncio.gather(*(db.increment("n") for _ in range(100)))
        assert sorted(sums) == [*range(1, 101)]
        with pytest.raises(KeyError):
            await db.pop("c")
    with pytest.raises(ashlar.ClosedError):
        await db.get("a")


@in_loop
async def test_ranges_and_queries(target):
    db = await asyncio.create_task(target.call(aio))
    entries = [(f"k{number:04}", {"n": number, "odd": number % 2}) for number in range(1500)]
    await db.update(entries)
    await db.create_index("by_n", "k", "n")
    async with db.find("k", "n >= 10", sort="n") as found:
        assert [await anext(found), *await found.to_list(3)] == entries[10:14]
    rest = db.find("k", "n >= 10", sort="n", after=await found.resume_token())
    assert await rest.to_list() == entries[14:] and await found.to_list() == []
    assert [row["count"] async for row in db.group("k", by="odd")] == [750, 750]
    assert await db.values(reverse=True, limit=1).to_list() == [entries[-1][1]]
    async with db.range("k0005") as scan, db.snapshot() as snapshot:
        assert await db.delete_where("k", {"odd": 1}) == 750
        assert [entry async for entry in scan] == entries[5:] and await snapshot.count() == 1500
    await db.close()


@in_loop
async def test_an_error_keeps_its_place_among_the_rows(db):
    db.raw.update({str(number): b"?" if number == 5 else b"%d" % number for number in range(8)})
    values = aio.Database(db).values()
    assert [await anext(values) for _ in range(5)] == [0, 1, 2, 3, 4]
    with pytest.raises(ashlar.DecodeError):
        await anext(values)
    assert await values.to_list() == [6, 7]
    values = aio.Database(db).values()
    with pytest.raises(ashlar.DecodeError):
        await values.to_list()
    assert await values.to_list() == [0, 1, 2, 3, 4, 6, 7]


@in_loop
async def test_transactions(db):
    db = aio.Database(db)
    async with db.transaction() as tx:
        await asyncio.gather(*(tx.set("0", number) for number in range(20, -1, -1)))
        async for key, number in tx.items(limit=5):
            await tx.set(str(number + 1), number + 1)
        assert await db.outside().keys() == []
    with pytest.raises(ZeroDivisionError):
        await db.transact(lambda tx: 1 / 0)
    tx = await db.transaction()
    await tx.pop("0")
    await db.set("0", 9)
    with pytest.raises(ashlar.ConflictError):
        await tx.commit()
    assert await db.values().to_list() == [9, 1, 2, 3, 4, 5]


@in_loop
async def test_many_tasks_compete_for_one_key(db):
    async def add(tx):
        await tx.set("n", await tx.get("n", 0) + 1)

    db = aio.Database(db)
    await asyncio.gather(*(db.transact(add) for _ in range(20 * SCALE)))
    assert await db.get("n") == 20 * SCALE


@in_loop
async def test_cancellation_rolls_back_without_waiting(target):
    async def write():
        async with tx:
            await tx.set("a", 1)
            await tx.set("b", object())

    async with target.call(aio, encode=(gate := Gate())) as db:
        tx = await db.transaction()
        task = await started(write())
        await asyncio.to_thread(gate.reached.wait)
        await cancel(task)
        gate.opened.set()
        with pytest.raises(ashlar.InvalidArgumentError, match="ended"):
            await tx.commit()
        assert await db.keys() == []


@in_loop
async def test_a_cancelled_call_that_has_not_started_never_runs(target):
    async with target.call(aio, encode=(gate := Gate())) as db, db.transaction() as tx:
        first = await started(tx.set("a", object()))
        await cancel(await started(tx.set("b", 1)))
        gate.opened.set()
        await first
        assert await tx.keys() == ["a"]


@pytest.mark.parametrize("write", [
    lambda db: db.set("k", object()), lambda db: db.patch("k", {"a": object()}, upsert=True),
    lambda db: db.update({"k": object()}), lambda db: db.insert("k", object())])
@in_loop
async def test_later_calls_come_after_a_cancelled_write(target, write):
    async with target.call(aio, encode=(gate := Gate())) as db:
        task = await started(write(db))
        await asyncio.to_thread(gate.reached.wait)
        task.cancel()  # and the task has not even noticed yet
        asyncio.get_running_loop().call_later(0.05, gate.opened.set)
        await db.delete("k")
        assert gate.opened.is_set() and await db.keys() == []


@in_loop
async def test_only_changes_of_indexes_wait_for_a_cancelled_one(target):
    async with target.call(aio, encode=(gate := Gate())) as db:
        task = await started(db.create_index("i", "k", "a", where={"b": object()}))
        await asyncio.to_thread(gate.reached.wait)
        await cancel(task)
        await db.set("k", {})
        asyncio.get_running_loop().call_later(0.05, gate.opened.set)
        await db.drop_index("i")
        assert await db.indexes() == []


@pytest.mark.modes("guest")
@in_loop
async def test_cancellation_ends_a_running_query(target):
    async with target.call(aio, encode=(gate := Gate())) as db, db.transaction() as tx:
        await tx.update({str(number): {"a": True} for number in range(10_000)})
        task = await started(tx.delete_where("", {"a": object()}))
        await asyncio.to_thread(gate.reached.wait)
        await cancel(task)
        gate.opened.set()
        assert await tx.count() == 10_000


@in_loop
async def test_a_feed_loses_nothing_to_cancellation(db):
    db = aio.Database(db)
    await db.set("n", 0)
    items, feed = await db.items_and_changes()
    for number in range(1, 20):
        token, waiting = feed.token, await started(anext(feed))
        await cancel(waiting)
        await db.set("n", number)
        assert feed.token == token and (await anext(feed)).changes[0].value == number
    assert await items.to_list() == [("n", 0)] and await feed.poll() is None
    assert (await anext(aiter(db.changes(after=token)))).changes[0].value == 19
    waiting = await started(anext(feed, "ended"))
    await feed.close()
    assert await waiting == "ended"


@contextlib.contextmanager
def stopped(process):
    process.send_signal(signal.SIGSTOP)
    os.waitpid(process.pid, os.WUNTRACED)
    yield
    process.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("action", [
    "db.get('a')", "db.transaction()", "db.changes()", "db.close()", "held[0].commit()",
    "held[1].close()", "held[1].to_list()", "held.clear() or db.keys()", "target.call(aio)"])
@in_loop
async def test_the_loop_runs_while_the_server_is_stopped(tmp_path, action):
    with Target(tmp_path, "server") as target:
        async with target.call(aio, timeout=TIMEOUT_SECONDS) as db:
            await db.update({"a": 1, "b": 2})
            held = [await db.transaction(), db.items()]
            await held[0].get("a"), await anext(held[1])
            with stopped(target.server.process):
                task = await started(eval(action))
                await asyncio.wait([task], timeout=0.02)
            await task


def test_fork_and_exit_with_open_objects(tmp_path):
    assert run_python("""
        import ashlar, os, sys
        assert "asyncio" not in sys.modules
        import asyncio

        async def use():
            global kept
            kept = await db.snapshot(), asyncio.create_task((await db.changes("x")).poll(None))
            print(await db.increment("n"), flush=True)

        db = asyncio.run(ashlar.aio.connect(sys.argv[1]), debug=False)
        asyncio.run(db.increment("n"), debug=False)
        if os.fork() != 0:
            assert os.wait()[1] == 0
        asyncio.run(use(), debug=False)
    """, tmp_path) == "2\n3\n"
