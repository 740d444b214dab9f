"""The asyncio interface's calls on keys and documents. _store.py and _documents.py explain each."""
from __future__ import annotations

import functools
from collections.abc import Callable, Coroutine, Iterable
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar, overload

from . import _documents, _native, _store
from ._aio_gets import SharedGets
from ._aio_iterators import Cursor, RowBuffer
from ._aio_workers import Runner, Wrapper, Writes
from ._blocks import BLOCKS, current_task, surrounding
from ._types import MISSING, Bound, Durability, Duration, Key, flag

K = TypeVar("K")
V = TypeVar("V")
T = TypeVar("T")
P = ParamSpec("P")

# Their rows depend on all documents, so reading ahead adds no conflict to a transaction.
AGGREGATIONS = (_documents.Documents.distinct, _documents.Documents.group)


def joining(method: Callable[Concatenate[Any, P], T], writes: Writes = None
            ) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """Turns a method of a blocking store into a coroutine method of Store."""
    async def call(self: Store[Any, Any], /, *arguments: P.args, **options: P.kwargs) -> T:
        return await self._call(method, arguments, options, writes)

    functools.update_wrapper(call, method)
    return call


class Store(Wrapper, Generic[K, V]):
    """The calls of ashlar.Store as coroutines, without its operators."""

    _blocking: _store.Store[K, V]
    _shared_get: Callable[..., Coroutine[Any, Any, Any]] | None = None  # of a SharedGets
    _block_key: object = None  # that of its database, if its calls may join a transaction

    def __init__(self, blocking: _store.Store[K, V], runner: Runner, reads_ahead: bool) -> None:
        """A transaction that may write to the next key must not read ahead."""
        super().__init__(blocking, runner)
        self._reads_ahead = reads_ahead

    add = joining(_documents.Documents.add, "data")
    insert = joining(_documents.Documents.insert, "data")
    exists = joining(_documents.Documents.exists)
    delete = joining(_documents.Documents.delete, "data")
    count = joining(_documents.Documents.count)
    get_collection = joining(_documents.Documents.get_collection)
    update = joining(_documents.Documents.update, "data")
    delete_range = joining(_documents.Documents.delete_range, "data")
    clear = joining(_documents.Documents.clear, "data")
    increment = joining(_documents.Documents.increment, "data")
    compare_and_set = joining(_documents.Documents.compare_and_set, "data")
    setdefault = joining(_documents.Documents.setdefault, "data")
    ttl = joining(_documents.Documents.ttl)
    expire = joining(_documents.Documents.expire, "data")
    persist = joining(_documents.Documents.persist, "data")

    def _target(self) -> tuple[Any, Runner]:
        """Return the blocking store for a call, and its runner.

        The choice is made on the event loop, because a block may end before a thread is free.
        """
        key = self._block_key
        if key is None or not BLOCKS.get() or (
                transaction := surrounding(key, current_task())) is None:
            return self._blocking, self._runner
        return (transaction if isinstance(self, Documents) else transaction.raw,
                transaction._queue or self._runner)

    def _call(self, method: Callable[..., T], arguments: tuple[Any, ...],
              options: dict[str, Any] | None = None,
              writes: Writes = None) -> Coroutine[Any, Any, T]:
        store, runner = self._target()
        # A transaction's queue orders its calls, and only its commit changes the database.
        return runner.call(method, (store, *arguments), options,
                           writes if runner.follows_cancelled else None)

    def _cursor(self, method: Callable[..., _native.Cursor[Any]], /, *arguments: Any,
                **options: Any) -> Cursor[Any]:
        store, runner = self._target()
        reads_ahead = (self._reads_ahead and store is self._blocking) or method in AGGREGATIONS
        return Cursor(RowBuffer(method, (store, *arguments), options), runner, reads_ahead)

    def __aiter__(self) -> Cursor[K]:
        return self._cursor(_store.Store.__iter__)

    @overload
    async def get(self, key: Key) -> V | None: ...
    @overload
    async def get(self, key: Key, default: T) -> V | T: ...

    async def get(self, key: Key, default: Any = None) -> Any:
        store, runner = self._target()
        value: Any = await runner.call(_store.Store.get, (store, key, default), None, None,
                                       self._shared_get if store is self._blocking else None)
        return value

    @overload
    async def get_many(self, keys: Iterable[Key]) -> list[V | None]: ...
    @overload
    async def get_many(self, keys: Iterable[Key], default: T) -> list[V | T]: ...

    async def get_many(self, keys: Iterable[Key], default: Any = None) -> list[Any]:
        return await self._call(_store.Store.get_many, (keys, default))

    @overload
    async def pop(self, key: Key) -> V: ...
    @overload
    async def pop(self, key: Key, default: T) -> V | T: ...

    async def pop(self, key: Key, default: Any = MISSING) -> Any:
        return await self._call(_store.Store.pop, (key, default), None, "data")

    async def set(self, key: Key, value: V, ttl: Duration | None = None,
                  durability: Durability | None = None) -> None:
        await self._call(_store.Store.set, (key, value, ttl, durability), None, "data")

    async def keys(self, prefix: Key = "", *, reverse: bool = False,
                   limit: int | None = None) -> list[K]:
        return await self._cursor(_store.Store._prefix, prefix, flag("reverse", reverse), limit,
                                  True).to_list()

    def items(self, prefix: Key = "", *, reverse: bool = False,
              limit: int | None = None) -> Cursor[tuple[K, V]]:
        return self._cursor(_store.Store.items, prefix, reverse=reverse, limit=limit)

    def values(self, prefix: Key = "", *, reverse: bool = False,
               limit: int | None = None) -> Cursor[V]:
        return self._cursor(_store.Store.values, prefix, reverse=reverse, limit=limit)

    def range(self, start: Key | None = None, stop: Key | None = None, *, reverse: bool = False,
              limit: int | None = None) -> Cursor[tuple[K, V]]:
        return self._cursor(_store.Store.range, start, stop, reverse=reverse, limit=limit)

    def batch(self, *, durability: Durability | None = None) -> Batch[V]:
        """Collect writes, to be applied atomically at the end of an `async with` block."""
        return Batch(self._blocking.batch(durability=durability), self)


class Batch(Wrapper, Generic[V]):
    """Writes that take effect together. Only write() is a coroutine."""

    _blocking: _store.Batch[V]

    def __init__(self, blocking: _store.Batch[V], store: Store[Any, V]) -> None:
        super().__init__(blocking, store._runner)
        self._store = store

    def __len__(self) -> int:
        return len(self._blocking)

    async def __aenter__(self) -> Batch[V]:
        return self

    async def __aexit__(self, exception_type: object, *_: object) -> None:
        if exception_type is None:
            await self.write()
        else:
            self._blocking.__exit__(exception_type)

    def set(self, key: Key, value: V, ttl: Duration | None = None) -> None:
        self._blocking.set(key, value, ttl)

    def delete(self, key: Key) -> None:
        self._blocking.delete(key)

    def delete_range(self, start: Bound, stop: Bound) -> None:
        self._blocking.delete_range(start, stop)

    async def write(self) -> None:
        """Apply the writes added so far, and keep them in the batch if that fails."""
        batch = self._blocking
        writes, batch._writes = tuple(batch._writes), []  # other tasks may add more meanwhile
        try:
            await self._store._call(_store.Store._write, (writes, batch._durability), None, "data")
        except BaseException:
            batch._writes[:0] = writes
            raise


def query(method: Callable[Concatenate[Any, P], _native.Cursor[T]]
          ) -> Callable[Concatenate[Any, P], Cursor[T]]:
    def call(self: Documents, /, *arguments: P.args, **options: P.kwargs) -> Cursor[T]:
        return self._cursor(method, *arguments, **options)

    functools.update_wrapper(call, method)
    return call


class Documents(Store[str, Any]):
    """The calls of ashlar.Documents."""

    _blocking: _documents.Documents

    find = query(_documents.Documents.find)
    distinct = query(_documents.Documents.distinct)
    group = query(_documents.Documents.group)
    explain = joining(_documents.Documents.explain)
    find_one = joining(_documents.Documents.find_one)
    update_one = joining(_documents.Documents.update_one, "data")
    count_by = joining(_documents.Documents.count_by)
    count_where = joining(_documents.Documents.count_where)
    update_where = joining(_documents.Documents.update_where, "data")
    delete_where = joining(_documents.Documents.delete_where, "data")
    get_path = joining(_documents.Documents.get_path)
    patch = joining(_documents.Documents.patch, "data")

    async def modify(self, key: Key, change: Callable[[Any], object]) -> Any:
        """As in the blocking interface. `change` is a plain function, and runs on a thread."""
        store, runner = self._target()
        return await runner.run(lambda: store.modify(key, change),
                                writes="data" if runner.follows_cancelled else None)

    @functools.cached_property
    def raw(self) -> Store[bytes, bytes]:
        """The same data, with keys and values as bytes."""
        raw = Store(self._blocking.raw, self._runner, self._reads_ahead)
        raw._shared_get = None if self._shared_get is None else SharedGets(self._runner).get
        raw._block_key = self._block_key
        return raw
