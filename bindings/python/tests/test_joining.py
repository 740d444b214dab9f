"""Calls on the database join the transaction whose block they are in."""
import asyncio
import contextlib
import time

import pytest

import ashlar
from ashlar import aio
from support import TIMEOUT_SECONDS, in_threads
from targets import has_no_transaction, wait_until

pytestmark = pytest.mark.filterwarnings("error")
# Each is a call on a blocking or an asyncio database that has the keys "k" and "n".
WRITES = [
    lambda db: db.set("k", 1), lambda db: db.raw.set("r", b"1"), lambda db: db.increment("n"),
    lambda db: db.patch("k", {"a": 1}), lambda db: db.expire("k", -1), lambda db: db.add("a", 1),
    lambda db: db.update_where("k", {}, {"a": 2}), lambda db: db.delete_where("k", {}),
    lambda db: db.update_one("k", {}, {"a": 2}), lambda db: db.pop("n"), lambda db: db.clear(),
    lambda db: db.delete("k"), lambda db: db.update({"x": 1}), lambda db: db.insert("x", 1),
    lambda db: db.setdefault("x", 1), lambda db: db.compare_and_set("n", 0, 1),
    lambda db: db.delete_range("a", "z"), lambda db: db.transact(lambda tx: tx.set("x", 1))]
BEFORE = {"k": {}, "n": 0}


class Failure(Exception):
    pass


def fail(*_):
    raise Failure


def run(coroutine):
    return asyncio.run(asyncio.wait_for(coroutine, TIMEOUT_SECONDS))


def in_block(db, body):
    with db.transaction() as tx:
        return body(tx)


def in_bound_block(db, body):
    with db.begin_transaction() as tx:
        return body(tx)


async def in_async_block(db, body):
    async with db.transaction() as tx:
        return await body(tx)


FORMS = [ashlar.Database.transact, in_block]
ASYNC_FORMS = [aio.Database.transact, in_async_block]


@pytest.mark.parametrize("transact", [*FORMS, in_bound_block])
def test_every_write_joins(db, transact):
    def body(tx):
        write(db)
        assert db.in_transaction and dict(db) == dict(tx) != BEFORE == dict(db.outside())
        raise Failure

    db.update(BEFORE)
    for write in WRITES:
        with pytest.raises(Failure):
            transact(db, body)
        assert dict(db) == BEFORE and not db.in_transaction


@pytest.mark.parametrize("transact", ASYNC_FORMS)
def test_every_write_joins_in_asyncio(db, transact):
    async def body(tx):
        await asyncio.gather(write(shared))
        seen = await shared.items().to_list()
        assert seen == await tx.items().to_list() == list(db.items()) != list(BEFORE.items())
        assert await asyncio.gather(*(shared.get(key) for key, _ in seen * 9)) == [
            value for _, value in seen * 9]
        assert dict(await shared.outside().items().to_list()) == BEFORE
        raise Failure

    async def write_batch(store):
        async with store.batch() as batch:
            batch.set("x", 1)

    db.update(BEFORE)
    shared = aio.Database(db)
    for write in [*WRITES, write_batch]:
        with pytest.raises(Failure):
            run(transact(shared, body))
        assert dict(db) == BEFORE


@pytest.mark.parametrize("charge", [
    lambda db: db.increment("credit", -5),
    lambda db: db.transact(lambda tx: tx.increment("credit", -5))])
def test_a_charge_is_made_once_despite_retries(db, charge):
    def order(tx):
        tx["order"] = tx["credit"], db["price"]
        charge(db)
        if db.outside().increment("attempts") < 3:
            db.outside().increment("price")

    async def async_order(tx):
        await tx.get_many(["credit", "price"])
        await charge(shared)
        if await shared.outside().increment("attempts") < 6:
            await shared.outside().increment("price")

    db.update({"credit": 100, "price": 0})
    db.transact(order)
    run((shared := aio.Database(db)).transact(async_order))
    assert dict(db) == {"attempts": 6, "credit": 90, "order": [100, 2], "price": 4}


def test_what_stays_apart(db, tmp_path):
    handle = db.transaction()
    with ashlar.memory() as other, pytest.raises(Failure), db.transaction():
        db["joined"] = other["other"] = handle["handle"] = db.outside()["outside"] = 1
        db.outside().raw["raw"] = b"1"
        db.outside().transact(lambda tx: (tx.set("own", 1), db.set("inner", 1)))
        in_threads(lambda: db.set("thread", 1))
        inner_handle = db.transaction()
        inner_handle["inner handle"] = 1
        inner_handle.commit()
        assert in_threads(other.keys) == [["other"]]
        raise Failure
    db["beside"] = 1
    with db.snapshot() as snapshot:
        db["snapshot"] = len(snapshot)
    handle.commit()
    assert db.keys() == ["beside", "handle", "inner", "inner handle", "outside", "own", "raw",
                         "snapshot", "thread"]


def test_requests_stay_apart_and_a_late_task_is_outside(db):
    async def request(name, barrier, fails):
        async def late():
            await ended.wait()
            await shared.set(f"after {name}", 1)

        ended = asyncio.Event()
        with contextlib.suppress(Failure):
            async with shared.transaction():
                task = asyncio.create_task(late())
                await barrier.wait()
                await asyncio.wait_for(shared.set(name, 1), TIMEOUT_SECONDS)
                await asyncio.to_thread(db.set, f"{name} on a thread", 1)
                await barrier.wait()
                if fails:
                    raise Failure
        ended.set()
        await task

    async def plain(barrier):
        await barrier.wait()
        await shared.set("plain", 1)
        await barrier.wait()

    async def main():
        barrier = asyncio.Barrier(3)
        await asyncio.gather(request("a", barrier, True), request("b", barrier, False),
                             plain(barrier))

    shared = aio.Database(db)
    run(main())
    assert db.keys() == ["after a", "after b", "b", "b on a thread", "plain"]


def test_the_consumer_of_a_generator_is_outside_its_block(db):
    def rows():
        with db.transaction():
            for number in range(3):
                db["undone"] = number
                yield number

    async def async_rows():
        async with shared.transaction():
            for number in range(3):
                await asyncio.gather(shared.set("undone", number))
                yield number

    async def consume():
        async with contextlib.aclosing(async_rows()) as numbers:
            await anext(numbers)
            await shared.set("async", 1)
            await asyncio.gather(shared.increment("async"))
            await asyncio.to_thread(db.increment, "async")
        with pytest.raises(Failure):
            async with contextlib.asynccontextmanager(async_rows)():
                fail(await shared.set("wrapped", 1))

    for number in rows():
        db["kept"] = number
        break
    with pytest.raises(Failure), contextlib.contextmanager(rows)():
        fail(db.set("wrapped", 1))
    shared = aio.Database(db)
    run(consume())
    assert dict(db) == {"async": 3, "kept": 0}
    with pytest.raises(ashlar.AbortedError, match="generator's consumer"), db.transaction():
        for number in rows():
            db["nested"] = number
            break
    assert db.keys() == ["async", "kept"]


@pytest.mark.parametrize("inner", [*FORMS, in_bound_block])
@pytest.mark.parametrize("outer", FORMS)
def test_a_nested_transaction_is_a_savepoint(db, outer, inner):
    def body(tx):
        db["a"] = 1
        assert inner(db, lambda nested: nested.increment("a")) == 2
        with pytest.raises(Failure):
            inner(db, lambda nested: fail(tx.set("b", 1), db.set("c", 1),
                                          db.transact(lambda deep: deep.set("d", 1))))
        ended = inner(db, lambda nested: (nested.set("e", 1), nested.rollback(), db.set("f", 1),
                                          nested)[-1])
        with pytest.raises(ashlar.InvalidArgumentError, match="ended"):
            ended["g"] = 1
        assert db.outside().keys() == []

    outer(db, body)
    assert dict(db) == {"a": 2, "f": 1}
    wait_until(lambda: has_no_transaction(db))  # a server's count can be briefly too high


@pytest.mark.parametrize("inner", ASYNC_FORMS)
def test_concurrent_nested_transactions_take_turns(db, inner):
    async def add(number):
        async def body(tx):
            await tx.increment("sum", number)
            await shared.set(str(number), await shared.get("sum"))
            if number % 2:
                raise Failure

        with contextlib.suppress(Failure):
            await inner(shared, body)

    async def all_or_fail(fails):
        async with shared.transaction():
            await asyncio.gather(*map(add, range(6)))
            if fails:
                raise Failure

    shared = aio.Database(db)
    with pytest.raises(Failure):
        run(all_or_fail(True))
    assert db.keys() == []
    run(all_or_fail(False))
    assert db.keys() == ["0", "2", "4", "sum"] and db["sum"] == 6


def test_a_nested_transaction_of_another_task_is_never_cut_in_two(db):
    async def main(end):
        async def halves(tx):
            await shared.increment("first")
            started.set()
            await asyncio.sleep(0.02)
            await shared.increment("second")

        started = asyncio.Event()
        with contextlib.suppress(Failure, ashlar.InvalidArgumentError):
            async with shared.transaction() as tx:
                task = asyncio.create_task(shared.transact(halves))
                await started.wait()
                await end(tx)
        await task

    shared = aio.Database(db)
    for end in fail, aio.Transaction.commit:
        with pytest.raises(ashlar.InvalidArgumentError, match="ended"):
            run(main(end))
    assert db.keys() == []
    run(main(lambda tx: tx.get("k")))
    assert dict(db) == {"first": 1, "second": 1}


def test_a_savepoint_does_not_silently_undo_another_tasks_write(db):
    async def main(tx):
        async def nested(_):
            await barrier.wait()
            fail(await barrier.wait())

        async def beside():
            await barrier.wait()
            await tx.set("beside", 1)
            await barrier.wait()

        barrier = asyncio.Barrier(2)
        await tx.set("before", 1)
        await asyncio.gather(shared.transact(nested), beside(), return_exceptions=True)

    shared = aio.Database(db)
    with pytest.raises(ashlar.AbortedError, match="another task"):
        run(shared.transact(main))
    assert db.keys() == []


def test_the_savepoints_of_a_nested_transaction_are_its_own(db):
    with db.transaction():
        db.savepoint("s")
        db["undone"] = 1
        db.transact(lambda tx: (tx.savepoint("s"), db.set("inner", 1), db.rollback_to("s")))
        with pytest.raises(ashlar.NotFoundError):
            db.transact(lambda tx: tx.rollback_to("s"))
        assert db.keys() == ["undone"]
        db.rollback_to("s")
    assert db.keys() == []


@pytest.mark.parametrize("transact", ASYNC_FORMS)
def test_a_task_that_has_joined_does_not_go_on_after_the_rollback(db, transact):
    async def main():
        shared, has_read, has_ended = aio.Database(db), asyncio.Event(), asyncio.Event()

        async def debit():
            balance = await shared.get("a")
            has_read.set()
            await has_ended.wait()
            await shared.set("a", balance - 10)

        async def audit():
            await has_ended.wait()
            await shared.set("audit", 1)

        async def body(_):
            tasks.extend(map(asyncio.create_task, (debit(), audit())))
            await has_read.wait()
            fail(await shared.set("b", 10))

        tasks = []
        with pytest.raises(Failure):
            await transact(shared, body)
        has_ended.set()
        with pytest.raises(ashlar.AbortedError, match="rolled back"):
            await tasks[0]
        await tasks[1]
        await shared.set("after", 1)

    db["a"] = 10
    run(main())
    assert dict(db) == {"a": 10, "after": 1, "audit": 1}


def test_the_options_of_a_nested_transaction(db):
    with db.transaction(isolation="snapshot", durability="process"):
        with pytest.raises(ashlar.InvalidArgumentError, match="cannot raise"):
            db.transact(len, isolation="serializable")
        with pytest.raises(ashlar.AbortedError, match="timeout"):
            db.transact(lambda tx: (tx.set("slow", 1), time.sleep(0.02)), timeout=0.01)
        db.transact(lambda tx: tx.set("k", 1), isolation="snapshot", durability="process")
        with db.transaction(read_only=True) as reader:
            assert dict(reader) == {"k": 1}
            for write in reader.clear, db.clear, lambda: db.transact(lambda tx: tx.clear()):
                with pytest.raises(ashlar.InvalidArgumentError, match=r"read-only.*outside\(\)"):
                    write()
    with db.transaction(read_only=True):
        assert db.outside().increment("k") == 2 and db.transact(dict) == {"k": 1}


def test_a_call_that_a_transaction_lacks_is_refused(db, tmp_path):
    calls = [lambda db: db.create_index("i", "k", "a"), lambda db: db.drop_index("i"),
             lambda db: db.rebuild_index("i"), lambda db: db.remove_batch_job("j"),
             lambda db: db.backup(tmp_path / "b"), lambda db: db.checkpoint(tmp_path / "c"),
             lambda db: db.sync(), lambda db: db.items_and_changes(),
             lambda db: db.delete_where("k", {}, in_batches=True)]
    shared = aio.Database(db)
    for call in calls:
        with pytest.raises(ashlar.InvalidArgumentError, match=r"db.outside\(\)"):
            db.transact(lambda tx: call(db))
        with pytest.raises(ashlar.InvalidArgumentError, match=r"db.outside\(\)"):
            run(shared.transact(lambda tx: call(shared)))
    db.transact(lambda tx: calls[0](db.outside()))
    assert [index.name for index in db.indexes()] == ["i"]


def test_a_body_that_would_run_after_the_commit_is_refused(db):
    async def coroutine(tx):
        tx["k"] = 1

    def generator(tx):
        yield tx.set("k", 1)

    for body in coroutine, generator:
        with pytest.raises(TypeError, match="after the commit"):
            db.transact(body)
    assert list(db.transact(lambda tx: (number for number in [1]))) == [1]
