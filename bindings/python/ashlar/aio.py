"""The asyncio interface. Calls run on threads, so that the event loop never waits for I/O.

    async with ashlar.aio.connect("shop") as db:
        await db.set("user:1", {"name": "Alice", "age": 30})
        async for key, user in db.find("user:", "age >= 18"):
            print(key, user["name"])
"""
from __future__ import annotations

import asyncio
import functools
import pathlib
import random
import time
from collections.abc import Awaitable, Callable
from typing import Any, ParamSpec, TypeVar

from . import _database, _transactions
from ._aio_gets import SharedGets
from ._aio_iterators import ChangeFeed, Cursor, OpeningFeed
from ._aio_store import Batch, Documents, Store
from ._aio_workers import Opening, Pool, SerialQueue, threaded
from ._errors import ConflictError
from ._types import Durability, Duration, Isolation, Key

__all__ = ["Batch", "ChangeFeed", "Cursor", "Database", "Documents", "Snapshot", "Store",
           "Transaction", "connect", "memory", "open"]

P = ParamSpec("P")
T = TypeVar("T")
TransactionT = TypeVar("TransactionT", bound="Transaction")

# As many as the library keeps idle connections. Concurrent durable writes share a sync.
THREADS_PER_DATABASE = 32
SPREAD_SECONDS_PER_TASK = 0.02


class Transaction(Documents):
    """An `async with` block commits at its end, or rolls back after an exception or cancellation.

    Tasks may share a transaction. Its calls run in order.
    """

    _blocking: _transactions.Transaction

    savepoint = threaded(_transactions.Transaction.savepoint)
    rollback_to = threaded(_transactions.Transaction.rollback_to)
    _check_queued_writes = threaded(_transactions.Transaction._check_queued_writes)

    async def __aenter__(self: TransactionT) -> TransactionT:
        return self

    async def __aexit__(self, exception_type: object, *_: object) -> None:
        if exception_type is asyncio.CancelledError:
            self._abandon()
        else:
            await self._end(lambda: self._blocking.__exit__(exception_type))

    async def commit(self) -> None:
        """End the transaction. ConflictError means that nothing was written."""
        await self._end(self._blocking.commit)

    async def rollback(self) -> None:
        """End the transaction without writing. Does nothing if it has ended."""
        await self._end(self._blocking.rollback)

    async def _end(self, end: Callable[[], None]) -> None:
        try:
            await self._runner.run(end)
        except asyncio.CancelledError:
            self._abandon()
            raise

    def _abandon(self) -> None:
        self._blocking._take_unreported_writes()  # the database may close first, and would warn
        self._runner.submit_cleanup(self._blocking.rollback)

    def _holds_resources(self) -> bool:
        return not self._blocking._has_ended()


class Snapshot(Transaction):
    """A read-only view of one point in time. It holds disk space until it is closed."""

    async def close(self) -> None:
        await self.rollback()


class Database(Documents):
    """A database from connect() or open(). Any number of tasks and event loops may share it."""

    _blocking: _database.Database
    _runner: Pool

    def __init__(self, database: _database.Database) -> None:
        """Give a blocking database this interface too. Closing either closes both."""
        if not isinstance(database, _database.Database):
            raise TypeError("use `await ashlar.aio.connect(target)` to open a database")
        super().__init__(database, Pool(THREADS_PER_DATABASE), True)
        # A decode hook must run in its caller's context.
        if not hasattr(database, "path") and database._decoding[0] is None:
            self._gets = SharedGets(self._runner)
        self._transacting_tasks = 0
        # A retry may hold the write turn, while writes that wait for it occupy the other threads.
        self._retry_runner = Pool(THREADS_PER_DATABASE)

    create_index = threaded(_database.Database.create_index)
    drop_index = threaded(_database.Database.drop_index)
    rebuild_index = threaded(_database.Database.rebuild_index)
    indexes = threaded(_database.Database.indexes)
    batch_jobs = threaded(_database.Database.batch_jobs)
    remove_batch_job = threaded(_database.Database.remove_batch_job)
    backup = threaded(_database.Database.backup)
    checkpoint = threaded(_database.Database.checkpoint)
    sync = threaded(_database.Database.sync)
    flush = threaded(_database.Database.flush)
    compact = threaded(_database.Database.compact)
    verify = threaded(_database.Database.verify)
    statistics = threaded(_database.Database.statistics)
    is_outdated = threaded(_database.Database.is_outdated)

    def __repr__(self) -> str:
        return f"<ashlar.aio.Database {self.target!r}, {'closed' if self.closed else 'open'}>"

    async def __aenter__(self) -> Database:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @property
    def path(self) -> pathlib.Path:
        return self._blocking.path

    @property
    def target(self) -> str:
        return self._blocking.target

    @property
    def closed(self) -> bool:
        return self._blocking.closed

    async def close(self) -> None:
        """Stop queries, roll back open transactions, sync and release the folder."""
        # The queries that it must stop may occupy all of the database's threads.
        await Pool(1).run(self._blocking.close, cancellable=False)
        self._runner.stop()
        self._retry_runner.stop()

    aclose = close

    def transaction(self, *, isolation: Isolation = "serializable", read_only: bool = False,
                    durability: Durability | None = None,
                    timeout: Duration | None = None) -> Opening[Transaction]:
        """Begin a transaction. Only calls on the returned object are part of it."""
        return self._begin_attempt(-1, False, isolation, read_only, durability, timeout)

    def _begin_attempt(self, conflicts: int, is_last: bool, isolation: Isolation, read_only: bool,
                       durability: Durability | None,
                       timeout: Duration | None) -> Opening[Transaction]:
        async def begin() -> Transaction:
            runner = self._retry_runner if conflicts > 0 else self._runner
            transaction = await runner.run(lambda: Transaction(
                self._blocking._begin_attempt(conflicts, is_last, isolation, read_only, durability,
                                              timeout),
                SerialQueue(runner), read_only))
            if not read_only:
                self._blocking._router.watch(transaction._blocking)  # in the caller's context
            return transaction

        return Opening(begin())

    async def transact(self, body: Callable[[Transaction], Awaitable[T]], *, retries: int = 100,
                       isolation: Isolation = "serializable", durability: Durability | None = None,
                       timeout: Duration | None = None) -> T:
        """Return `await body(transaction)` after committing. After a conflict, it runs again."""
        conflicts, spread = 0, 0.0
        while True:
            start = time.monotonic()
            self._transacting_tasks += 1
            transaction = None
            try:
                async with self._begin_attempt(conflicts, conflicts >= retries, isolation, False,
                                               durability, timeout) as transaction:
                    try:
                        return await body(transaction)
                    except Exception as error:
                        await transaction._check_queued_writes(error)
                        raise
            except ConflictError as error:
                if transaction is not None:
                    transaction._blocking._explain_conflict(str(error))
                if conflicts >= retries:
                    raise
                conflicts += 1
                # Thousands of tasks may compete, so the pauses must grow with their number.
                longest = (self._transacting_tasks - 1) * SPREAD_SECONDS_PER_TASK
                spread = min(max(time.monotonic() - start, 2 * spread), longest)
                await asyncio.sleep(self._blocking._pause_after(conflicts)
                                    + random.SystemRandom().uniform(0, spread))
            finally:
                self._transacting_tasks -= 1

    def snapshot(self) -> Opening[Snapshot]:
        return Opening(self._runner.run(
            lambda: Snapshot(self._blocking.snapshot(), SerialQueue(self._runner), True)))

    def changes(self, prefix: Key = "", *, after: str | None = None) -> OpeningFeed:
        """Follow the commits to keys with the prefix, from now on or after a token."""
        return OpeningFeed(self._runner.run(
            lambda: ChangeFeed(self._blocking.changes(prefix, after=after))))

    async def items_and_changes(self,
                                prefix: Key = "") -> tuple[Cursor[tuple[str, Any]], ChangeFeed]:
        """Return items(prefix), and a feed of exactly the commits that those do not include."""
        def begin() -> tuple[Cursor[tuple[str, Any]], ChangeFeed]:
            items, feed = self._blocking.items_and_changes(prefix)
            cursor: Cursor[tuple[str, Any]] = Cursor(lambda: items, self._runner, True)
            cursor._blocking.open()
            return cursor, ChangeFeed(feed)

        return await self._runner.run(begin)

    def _holds_resources(self) -> bool:
        return not self.closed


def opener(function: Callable[P, _database.Database]) -> Callable[P, Opening[Database]]:
    def call(*arguments: P.args, **options: P.kwargs) -> Opening[Database]:
        return Opening(Pool(1).run(lambda: Database(function(*arguments, **options))))

    functools.update_wrapper(call, function)
    return call


connect = opener(_database.connect)
memory = opener(_database.memory)
open = opener(_database.open)
