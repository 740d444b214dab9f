"""The asyncio interface. A call that would wait runs on a thread, so the event loop never does.

    async with ashlar.aio.connect("shop") as db:
        await db.set("user:1", {"name": "Alice", "age": 30})
        async for key, user in db.find("user:", "age >= 18"):
            print(key, user["name"])
"""
from __future__ import annotations

import asyncio
import copy
import functools
import pathlib
import sys
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Concatenate, ParamSpec, TypeVar

from . import _database, _transactions
from ._aio_gets import SharedGets
from ._aio_iterators import ChangeFeed, Cursor, OpeningFeed, RowBuffer
from ._aio_store import Batch, Documents, Store, joining
from ._aio_workers import Opening, Pool, SerialQueue, Writes, threaded
from ._blocks import BLOCKS, enter, surrounding
from ._types import Durability, Duration, Isolation, Key, natural

__all__ = ["Batch", "ChangeFeed", "Cursor", "Database", "Documents", "Snapshot", "Store",
           "Transaction", "connect", "memory", "open"]

P = ParamSpec("P")
T = TypeVar("T")
TransactionT = TypeVar("TransactionT", bound="Transaction")

# As many as the library keeps idle connections. Concurrent durable writes share a sync.
THREADS_PER_DATABASE = 32


class Transaction(Documents):
    """An `async with` block commits at its end, or rolls back after an exception or cancellation.

    Calls on the database inside the block join the transaction, also those of the tasks that it
    starts. Tasks may share a transaction. Its calls run in order.
    """

    _blocking: _transactions.Transaction
    _held: asyncio.Lock | None = None  # keeps other nested transactions out of the outer one

    savepoint = joining(_transactions.Transaction.savepoint)
    rollback_to = threaded(_transactions.Transaction.rollback_to)

    async def __aenter__(self: TransactionT) -> TransactionT:
        blocking = self._blocking
        try:
            while self._held is None and (outer := blocking._find_outer()) is not None:
                await self._nest(outer)
        except BaseException:
            self._abandon()
            raise
        blocking._queue = self._runner
        frame = sys._getframe(1)
        is_opening = frame.f_code is Opening.__aenter__.__code__
        enter(blocking, frame.f_back if is_opening else frame)
        return self

    async def __aexit__(self, exception_type: object, *_: object) -> None:
        if exception_type is asyncio.CancelledError:
            return self._abandon()
        if exception_type is None and self._blocking._nesting is not None:
            try:
                async with self._blocking._nesting:
                    pass  # a nested transaction of another task commits whole
            except asyncio.CancelledError:
                self._abandon()
                raise
        await self._end(lambda blocking: blocking.__exit__(exception_type), exception_type is None)

    async def commit(self) -> None:
        """End the transaction. ConflictError means that nothing was written."""
        await self._end(_transactions.Transaction.commit, True)

    async def rollback(self) -> None:
        """End the transaction without writing. Does nothing if it has ended."""
        await self._end(_transactions.Transaction.rollback, False)

    async def _nest(self, outer: _transactions.Transaction) -> None:
        """Nested transactions take turns, because savepoints form a stack."""
        lock = outer._nesting = outer._nesting or asyncio.Lock()
        await lock.acquire()
        if self._blocking._find_outer() is not outer:  # it has committed meanwhile
            lock.release()
            return
        self._held, self._runner = lock, outer._queue or self._runner
        self._reads_ahead = False
        await self._runner.run(lambda: self._blocking._nest(outer))

    async def _end(self, end: Callable[[_transactions.Transaction], None], commits: bool) -> None:
        blocking = self._blocking
        blocking._leave(commits and not blocking._has_ended())
        try:
            # A pending call may yet write, and a nested transaction ends in several calls.
            if self._runner.is_clear() and not blocking._has_writes() and blocking._root is None:
                await self._runner.call(end, (blocking,))
            else:
                await self._runner.run(lambda: end(blocking), writes="data" if commits else None)
        except asyncio.CancelledError:
            self._abandon()
            raise
        finally:
            self._release()

    def _next_pause(self, error: Exception | None) -> Awaitable[float | None]:
        return self._runner.call(_transactions.Transaction._next_pause, (self._blocking, error))

    def _abandon(self) -> None:
        self._blocking._leave(False)
        self._runner.submit_cleanup(self._blocking.rollback)
        self._release()

    def _release(self) -> None:
        if (lock := self._held) is not None:
            self._held = None
            lock.release()

    def _holds_resources(self) -> bool:
        return not self._blocking._has_ended()


class Snapshot(Transaction):
    """A read-only view of one point in time. It holds disk space until it is closed."""

    async def __aenter__(self) -> Snapshot:
        return self  # calls on the database do not join it

    async def close(self) -> None:
        await self.rollback()


def apart(method: Callable[Concatenate[Any, P], T], writes: Writes = None
          ) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """Like threaded(), for a call that is refused inside a transaction."""
    async def call(self: Database, /, *arguments: P.args, **options: P.kwargs) -> T:
        self._require_no_transaction(method.__name__)
        return await self._runner.run(lambda: method(self._blocking, *arguments, **options),
                                      writes=writes)

    functools.update_wrapper(call, method)
    return call


class Database(Documents):
    """A database from connect() or open(). Any number of tasks and event loops may share it."""

    _blocking: _database.Database
    _runner: Pool

    def __init__(self, database: _database.Database) -> None:
        """Give a blocking database this interface too. Closing either closes both."""
        if not isinstance(database, _database.Database):
            raise TypeError("use `await ashlar.aio.connect(target)` to open a database")
        super().__init__(database.outside(), Pool(THREADS_PER_DATABASE, database._running_writes),
                         True)
        if database._parent is None:
            self._block_key = database._block_key
        # A decode hook must run in its caller's context.
        if not hasattr(database, "path") and database._decoding[0] is None:
            self._shared_get = SharedGets(self._runner).get
        # A retry may hold the write turn, while writes that wait for it occupy the other threads.
        self._retry_runner = Pool(THREADS_PER_DATABASE, database._running_writes)

    create_index = apart(_database.Database.create_index, "indexes")
    drop_index = apart(_database.Database.drop_index, "indexes")
    rebuild_index = apart(_database.Database.rebuild_index, "indexes")
    indexes = threaded(_database.Database.indexes)
    batch_jobs = threaded(_database.Database.batch_jobs)
    remove_batch_job = apart(_database.Database.remove_batch_job, "data")
    backup = apart(_database.Database.backup)
    checkpoint = apart(_database.Database.checkpoint)
    sync = apart(_database.Database.sync)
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

    def outside(self) -> Database:
        """Return a view of the database whose calls never join a transaction."""
        return self if self._block_key is None else self._outside

    @functools.cached_property
    def _outside(self) -> Database:
        view = copy.copy(self)
        view._block_key = None
        vars(view).pop("raw", None)
        return view

    def transaction(self, *, isolation: Isolation | None = None, read_only: bool = False,
                    durability: Durability | None = None,
                    timeout: Duration | None = None) -> Opening[Transaction]:
        """Begin a transaction. Calls on the database join it only inside its `async with` block."""
        return Opening(self._begin_attempt((isolation, read_only, durability, timeout)))

    async def _begin_attempt(self, options: _transactions.Options,
                             attempt: _transactions.Transaction | int | None = None) -> Transaction:
        outer = surrounding(self._block_key, asyncio.current_task()) if BLOCKS.get() else None
        is_retry = isinstance(attempt, _transactions.Transaction)
        runner = self._retry_runner if is_retry else self._runner
        # The outer one may hold the write turn, for which all of the pool's threads may wait.
        starter = runner if outer is None else outer._queue or runner
        transaction = await starter.call(
            lambda database: Transaction(database._begin_attempt(options, attempt),
                                         SerialQueue(runner, follows_cancelled=False), options[1]),
            (self._blocking,))
        transaction._blocking._outer = outer
        return transaction

    async def transact(self, body: Callable[[Transaction], Awaitable[T]], *, retries: int = 100,
                       isolation: Isolation | None = None, durability: Durability | None = None,
                       timeout: Duration | None = None) -> T:
        """Return `await body(transaction)` after committing. After a conflict, it runs again.

        Calls on the database inside `body` join the transaction. A nested transact() is a
        savepoint, which only the outermost one commits or retries.
        """
        options = isolation, False, durability, timeout
        attempt = await self._begin_attempt(options, natural("retries", retries))
        while True:
            try:
                async with attempt:
                    result = await body(attempt)
            except Exception as error:
                if (pause := await attempt._next_pause(error)) is None:
                    raise
            else:
                if (pause := await attempt._next_pause(None)) is None:
                    return result
            await asyncio.sleep(pause)
            attempt = await self._begin_attempt(options, attempt._blocking)

    def snapshot(self) -> Opening[Snapshot]:
        return Opening(self._runner.call(
            lambda database: Snapshot(database.snapshot(), SerialQueue(self._runner), True),
            (self._blocking,)))

    def changes(self, prefix: Key = "", *, after: str | None = None) -> OpeningFeed:
        """Follow the commits to keys with the prefix, from now on or after a token."""
        return OpeningFeed(self._runner.run(
            lambda: ChangeFeed(self._blocking.changes(prefix, after=after))))

    async def items_and_changes(self,
                                prefix: Key = "") -> tuple[Cursor[tuple[str, Any]], ChangeFeed]:
        """Return items(prefix), and a feed of exactly the commits that those do not include."""
        def begin() -> tuple[Cursor[tuple[str, Any]], ChangeFeed]:
            items, feed = self._blocking.items_and_changes(prefix)
            buffer = RowBuffer(lambda: items, (), None)
            cursor: Cursor[tuple[str, Any]] = Cursor(buffer, self._runner, True)
            buffer.open()
            cursor._queue()  # so that a thread closes it
            return cursor, ChangeFeed(feed)

        self._require_no_transaction("items_and_changes")
        return await self._runner.run(begin)

    def _require_no_transaction(self, call: str) -> None:
        if self._block_key is not None and self._blocking._parent is not None:
            self._blocking._parent._require_no_transaction(call)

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
