"""The asyncio interface's cursors and change feeds."""
from __future__ import annotations

import asyncio
import collections
import functools
import math
import time
from collections.abc import AsyncIterator, Callable
from typing import Any, TypeVar

from . import _changes, _native
from ._aio_workers import Opening, Pool, Runner, SerialQueue, Wrapper
from ._changes import ChangeSet
from ._errors import AbortedError, ClosedError
from ._types import Duration, natural

T = TypeVar("T")

MAXIMUM_ROWS_AHEAD = 1024
# Bounds the delay of the first row of a fetch, and the memory of large rows.
LONGEST_FETCH_SECONDS = 0.005


class RowBuffer:
    """A blocking cursor, and the rows that it has returned. They outlast a cancelled fetch."""

    def __init__(self, open_cursor: Callable[[], _native.Cursor[Any]]) -> None:
        self.rows: collections.deque[Any] = collections.deque()
        self.error: Exception | None = None  # it follows the rows
        self.has_ended = False
        self._open_cursor = open_cursor
        self._cursor: _native.Cursor[Any] | None = None

    def open(self) -> _native.Cursor[Any]:
        if self._cursor is None:
            self._cursor = self._open_cursor()
        return self._cursor

    def fetch(self, count: float) -> None:
        if self.rows or self.error is not None or self.has_ended:
            return
        cursor = self.open()
        deadline = time.monotonic() + LONGEST_FETCH_SECONDS
        try:
            for row in cursor:
                self.rows.append(row)
                if len(self.rows) >= count or time.monotonic() >= deadline:
                    return
            self.has_ended = True
        except Exception as error:
            self.error = error

    def resume_token(self) -> str | None:
        token = self.open().resume_token()
        if token is not None and self.rows:
            raise AbortedError("the cursor has no resume token after a cancelled or failed read")
        return token

    def close(self) -> None:
        self.has_ended = True
        if self._cursor is not None:
            self._cursor.close()


class Cursor(Wrapper, AsyncIterator[T]):
    """The rows of a range or query. Its first read, or `async with`, takes its snapshot."""

    _blocking: RowBuffer

    def __init__(self, open_cursor: Callable[[], _native.Cursor[Any]], runner: Runner,
                 reads_ahead: bool) -> None:
        super().__init__(RowBuffer(open_cursor), SerialQueue(runner))
        self._rows_ahead = 1
        self._maximum_rows_ahead = MAXIMUM_ROWS_AHEAD if reads_ahead else 1
        self._is_closed = False

    def __bool__(self) -> bool:
        if self._blocking._cursor is None:
            raise TypeError("a cursor that has not been read is neither true nor false; test "
                            "`await db.find_one(...)` or `await cursor.to_list()`")
        return bool(self._blocking._cursor)

    async def __aenter__(self) -> Cursor[T]:
        await self._runner.run(self._blocking.open)
        return self

    async def __aexit__(self, exception_type: object, *_: object) -> None:
        if exception_type is asyncio.CancelledError:
            self._is_closed = True
            self._runner.submit_cleanup(self._blocking.close)
        else:
            await self.close()

    async def __anext__(self) -> T:
        if not await self._fill(self._rows_ahead):
            raise StopAsyncIteration
        if self._rows_ahead < self._maximum_rows_ahead:
            self._rows_ahead += 1
        row: T = self._blocking.rows.popleft()
        return row

    async def to_list(self, length: int | None = None) -> list[T]:
        """Return the next `length` rows, or all. This is faster than `async for`."""
        rows: list[Any] = []
        buffered = self._blocking.rows
        wanted = math.inf if length is None else natural("length", length)
        try:
            while len(rows) < wanted and await self._fill(wanted - len(rows)):
                while buffered and len(rows) < wanted:
                    rows.append(buffered.popleft())
        except BaseException:
            buffered.extendleft(reversed(rows))  # for the next read
            raise
        return rows

    async def resume_token(self) -> str | None:
        """Return the `after` argument that continues find() after the last document yielded."""
        return await self._runner.run(self._blocking.resume_token)

    async def close(self) -> None:
        """End the iteration and release its snapshot."""
        self._is_closed = True
        await self._runner.run(self._blocking.close, cancellable=False)

    aclose = close

    async def _fill(self, count: float) -> bool:
        """Returns whether there is another row."""
        buffer = self._blocking
        while not self._is_closed:
            # A cancelled fetch may still run. It sets these after its last row.
            error, has_ended = buffer.error, buffer.has_ended
            if buffer.rows or has_ended:
                return bool(buffer.rows)
            if error is not None:
                buffer.error = None
                raise error
            await self._runner.run(functools.partial(buffer.fetch, count))
        return False


class ChangeFeed(Wrapper, AsyncIterator[ChangeSet]):
    """Commits in their order. Cancelling a wait loses none."""

    _blocking: _changes.ChangeFeed

    def __init__(self, blocking: _changes.ChangeFeed) -> None:
        # Waiting feeds must not use up the database's threads.
        self._pool = Pool(1)
        super().__init__(blocking, self._pool)
        self._commits: collections.deque[ChangeSet] = collections.deque()
        self._token = blocking.token
        self._is_closed = False

    async def __aenter__(self) -> ChangeFeed:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def __anext__(self) -> ChangeSet:
        if self._is_closed or (commit := await self.poll(None)) is None:
            raise StopAsyncIteration
        return commit

    @property
    def token(self) -> str:
        """The `after` argument that resumes after all commits returned or passed over so far."""
        return self._token

    async def poll(self, timeout: Duration | None = 0) -> ChangeSet | None:
        """Return the next commit, or None if there is none within the timeout."""
        if self._is_closed:
            raise ClosedError("the change feed is closed")
        for seconds in _changes.waits(timeout):
            token = await self._runner.run(functools.partial(self._fetch, seconds))
            if self._is_closed:
                break
            if self._commits:
                self._token = self._commits[0].token
                return self._commits.popleft()
            self._token = token
        return None

    async def close(self) -> None:
        """End the iteration, also that of another task."""
        if not self._is_closed:
            self._is_closed = True
            self._pool.submit_cleanup(self._blocking.close)
            self._pool.stop()

    aclose = close

    def _holds_resources(self) -> bool:
        return not self._is_closed

    def _fetch(self, seconds: float) -> str:
        if not self._commits and (commit := self._blocking.poll(seconds)) is not None:
            self._commits.append(commit)
        return self._blocking.token


class OpeningFeed(Opening[ChangeFeed]):
    """Also lets `async for` take the result of changes() directly."""

    async def __aiter__(self) -> AsyncIterator[ChangeSet]:
        async with self as feed:
            async for commit in feed:
                yield commit
