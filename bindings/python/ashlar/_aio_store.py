"""The asyncio interface's calls on keys and documents. _store.py and _documents.py explain each."""
from __future__ import annotations

import functools
from collections.abc import Callable, Iterable
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar, overload

from . import _documents, _native, _store
from ._aio_gets import SharedGets
from ._aio_iterators import Cursor
from ._aio_workers import Runner, Wrapper, threaded
from ._types import Durability, Duration, Key

K = TypeVar("K")
V = TypeVar("V")
T = TypeVar("T")
P = ParamSpec("P")


class Store(Wrapper, Generic[K, V]):
    """The calls of ashlar.Store as coroutines, without its operators."""

    _blocking: _store.Store[K, V]
    _gets: SharedGets | None = None

    def __init__(self, blocking: _store.Store[K, V], runner: Runner, reads_ahead: bool) -> None:
        """A transaction that may write to the next key must not read ahead."""
        super().__init__(blocking, runner)
        self._reads_ahead = reads_ahead

    add = threaded(_documents.Documents.add)
    insert = threaded(_documents.Documents.insert)
    exists = threaded(_documents.Documents.exists)
    delete = threaded(_documents.Documents.delete)
    count = threaded(_documents.Documents.count)
    get_collection = threaded(_documents.Documents.get_collection)
    update = threaded(_documents.Documents.update)
    delete_range = threaded(_documents.Documents.delete_range)
    clear = threaded(_documents.Documents.clear)
    increment = threaded(_documents.Documents.increment)
    compare_and_set = threaded(_documents.Documents.compare_and_set)
    setdefault = threaded(_documents.Documents.setdefault)
    ttl = threaded(_documents.Documents.ttl)
    expire = threaded(_documents.Documents.expire)
    persist = threaded(_documents.Documents.persist)

    def __aiter__(self) -> Cursor[K]:
        return Cursor(self._blocking.__iter__, self._runner, self._reads_ahead)

    @overload
    async def get(self, key: Key) -> V | None: ...
    @overload
    async def get(self, key: Key, default: T) -> V | T: ...

    async def get(self, key: Key, default: Any = None) -> Any:
        if self._gets is not None:
            return await self._gets.get(self._blocking, key, default)
        return await self._runner.run(lambda: self._blocking.get(key, default))

    @overload
    async def get_many(self, keys: Iterable[Key]) -> list[V | None]: ...
    @overload
    async def get_many(self, keys: Iterable[Key], default: T) -> list[V | T]: ...

    async def get_many(self, keys: Iterable[Key], default: Any = None) -> list[Any]:
        return await self._runner.run(lambda: self._blocking.get_many(keys, default))

    @overload
    async def pop(self, key: Key) -> V: ...
    @overload
    async def pop(self, key: Key, default: T) -> V | T: ...

    async def pop(self, key: Key, default: Any = _store.MISSING) -> Any:
        return await self._runner.run(lambda: self._blocking.pop(key, default))

    async def set(self, key: Key, value: V, ttl: Duration | None = None,
                  durability: Durability | None = None) -> None:
        await self._runner.run(lambda: self._blocking.set(key, value, ttl, durability))

    async def keys(self, prefix: Key = "", *, reverse: bool = False,
                   limit: int | None = None) -> list[K]:
        cursor: Cursor[K] = Cursor(lambda: self._blocking._prefix(prefix, reverse, limit, True),
                                   self._runner, True)
        return await cursor.to_list()

    def items(self, prefix: Key = "", *, reverse: bool = False,
              limit: int | None = None) -> Cursor[tuple[K, V]]:
        return Cursor(lambda: self._blocking.items(prefix, reverse=reverse, limit=limit),
                      self._runner, self._reads_ahead)

    def values(self, prefix: Key = "", *, reverse: bool = False,
               limit: int | None = None) -> Cursor[V]:
        return Cursor(lambda: self._blocking.values(prefix, reverse=reverse, limit=limit),
                      self._runner, self._reads_ahead)

    def range(self, start: Key | None = None, stop: Key | None = None, *, reverse: bool = False,
              limit: int | None = None) -> Cursor[tuple[K, V]]:
        return Cursor(lambda: self._blocking.range(start, stop, reverse=reverse, limit=limit),
                      self._runner, self._reads_ahead)

    def batch(self, *, durability: Durability | None = None) -> Batch[V]:
        """Collect writes, to be applied atomically at the end of an `async with` block."""
        return Batch(self._blocking.batch(durability=durability), self._runner)


class Batch(Wrapper, Generic[V]):
    """Writes that take effect together. Only write() is a coroutine."""

    _blocking: _store.Batch[V]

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

    def delete_range(self, start: Key | None, stop: Key | None) -> None:
        self._blocking.delete_range(start, stop)

    async def write(self) -> None:
        """Apply the writes added so far, and keep them in the batch if that fails."""
        batch = self._blocking
        writes, batch._writes = tuple(batch._writes), []  # other tasks may add more meanwhile
        try:
            await self._runner.run(lambda: batch._store._write(writes, batch._durability))
        except BaseException:
            batch._writes[:0] = writes
            raise


def query(method: Callable[Concatenate[Any, P], _native.Cursor[T]], *,
          reads_ahead: bool = True) -> Callable[Concatenate[Any, P], Cursor[T]]:
    def call(self: Documents, /, *arguments: P.args, **options: P.kwargs) -> Cursor[T]:
        return Cursor(lambda: method(self._blocking, *arguments, **options), self._runner,
                      reads_ahead and self._reads_ahead)

    functools.update_wrapper(call, method)
    return call


class Documents(Store[str, Any]):
    """The calls of ashlar.Documents."""

    _blocking: _documents.Documents

    # A resume token is the position of the blocking cursor.
    find = query(_documents.Documents.find, reads_ahead=False)
    distinct = query(_documents.Documents.distinct)
    group = query(_documents.Documents.group)
    explain = threaded(_documents.Documents.explain)
    find_one = threaded(_documents.Documents.find_one)
    update_one = threaded(_documents.Documents.update_one)
    count_by = threaded(_documents.Documents.count_by)
    count_where = threaded(_documents.Documents.count_where)
    update_where = threaded(_documents.Documents.update_where)
    delete_where = threaded(_documents.Documents.delete_where)
    get_path = threaded(_documents.Documents.get_path)
    patch = threaded(_documents.Documents.patch)

    @functools.cached_property
    def raw(self) -> Store[bytes, bytes]:
        """The same data, with keys and values as bytes."""
        raw = Store(self._blocking.raw, self._runner, self._reads_ahead)
        raw._gets = None if self._gets is None else SharedGets(self._runner)
        return raw
