"""The asyncio interface's cursors and change feeds."""
from __future__ import annotations

import asyncio
import collections
import functools
import itertools
import sys
import time
from collections.abc import AsyncIterator, Callable, Coroutine
from typing import Any, TypeVar

from . import _changes, _native
from ._aio_workers import Opening, Pool, Runner, SerialQueue, Wrapper, yield_to_loop
from ._changes import ChangeSet
from ._errors import ClosedError, Error
from ._native import is_slice_used_up
from ._types import Duration, natural

T = TypeVar("T")

# A loop may stop early, so the pages start small.
FIRST_PAGE_ROWS = 64
MAXIMUM_PAGE_ROWS = 1024
# Bounds the delay of the first commit of a fetch, and the memory of large commits.
LONGEST_FETCH_SECONDS = 0.002


class RowBuffer:
    """A blocking cursor, and the rows that it has read. They outlast a cancelled fetch.

    A row is decoded when it is taken, which spares the garbage collector a page of live objects.
    Only a decode hook makes the fetch do that, so that the hook runs on a thread.
    """

    def __init__(self, method: Callable[..., _native.Cursor[Any]], arguments: tuple[Any, ...],
                 options: dict[str, Any] | None) -> None:
        """The method opens the cursor, and its first argument is a store."""
        self.method, self.arguments, self.options = method, arguments, options
        self.cursor: _native.Cursor[Any] | None = None
        self.rows: collections.deque[Any] = collections.deque()
        self.undecoded = 0  # the cursor has these at hand, after `rows`
        self.error: Exception | None = None  # it follows the rows
        self.has_ended = False
        self.has_gap = False  # a row after `rows` has failed, so counting back finds no position

    def fetch(self, count: int) -> None:
        if not self.rows and not self.undecoded and self.error is None and not self.has_ended:
            self.has_gap = False
            self.read(self.open(), count)

    def open(self) -> _native.Cursor[Any]:
        if self.cursor is None:
            self.cursor = self.method(*self.arguments, **self.options or {})
        return self.cursor

    def try_fetch(self, count: int) -> Any:
        """Return NotImplemented if the next row of the open cursor needs a thread."""
        self.has_gap = False
        self.read(self.open(), count, may_pause=True)
        return None if self.undecoded or self.error or self.has_ended else NotImplemented

    def read(self, cursor: _native.Cursor[Any], count: int, may_pause: bool = False) -> None:
        """If the library refuses to answer at once, the buffer stays as it was."""
        undecoded, is_last = 0, False
        try:
            if count > 0:
                read_page = cursor._try_page if may_pause else cursor._read_page
                undecoded, is_last, has_hook = read_page(count)
                if has_hook:
                    self.rows.extend(itertools.islice(cursor, undecoded))
                    undecoded = 0
        except Exception as error:
            self.error, undecoded, is_last = error, 0, False
        self.cursor, self.undecoded, self.has_ended = cursor, undecoded, is_last

    def take(self) -> Any:
        if self.rows:
            return self.rows.popleft()
        try:
            return next(self.cursor)  # type: ignore[arg-type]
        finally:
            self.undecoded -= 1  # only now may another task's fetch use the cursor

    def resume_token(self) -> str | None:
        unseen = len(self.rows) + (self.error is not None)
        return self.open()._earlier_token(sys.maxsize if self.has_gap and self.rows else unseen)

    def close(self) -> None:
        self.has_ended = True
        if self.cursor is not None:
            self.cursor.close()


class Cursor(Wrapper, AsyncIterator[T]):
    """The rows of a range or query. Its first read, or `async with`, takes its snapshot."""

    _blocking: RowBuffer

    def __init__(self, buffer: RowBuffer, runner: Runner, reads_ahead: bool) -> None:
        super().__init__(buffer, runner)
        self._is_closed = False
        self._is_queued = False  # the runner is its own queue, because a thread has had a job
        self._reads_ahead = reads_ahead
        self._page_rows = FIRST_PAGE_ROWS if reads_ahead else 1

    def __bool__(self) -> bool:
        if self._blocking.cursor is None:
            raise TypeError("a cursor that has not been read is neither true nor false; test "
                            "`await db.find_one(...)` or `await cursor.to_list()`")
        return bool(self._blocking.cursor)

    async def __aenter__(self) -> Cursor[T]:
        if self._blocking.cursor is None:
            await self._fetch(self._page_rows if self._reads_ahead else 0)
        return self

    async def __aexit__(self, exception_type: object, *_: object) -> None:
        if exception_type is asyncio.CancelledError:
            self._is_closed = True
            self._queue().submit_cleanup(self._blocking.close)
        else:
            await self.close()

    async def __anext__(self) -> T:
        buffer = self._blocking
        if not buffer.undecoded or self._is_closed or is_slice_used_up():
            if not await self._fill(None):
                raise StopAsyncIteration
        row: T = buffer.take()
        return row

    async def to_list(self, length: int | None = None) -> list[T]:
        """Return the next `length` rows, or all."""
        rows: list[Any] = []
        buffer = self._blocking
        wanted = sys.maxsize if length is None else natural("length", length)
        try:
            while len(rows) < wanted and await self._fill(wanted - len(rows)):
                for _ in range(min(len(buffer.rows) + buffer.undecoded, wanted - len(rows))):
                    rows.append(buffer.take())
        except BaseException:
            buffer.rows.extendleft(reversed(rows))  # for the next read
            buffer.has_gap |= bool(rows)
            raise
        return rows

    async def resume_token(self) -> str | None:
        """Return the `after` argument that continues find() after the last document yielded."""
        if self._blocking.cursor is not None and self._runner.is_clear():
            return self._blocking.resume_token()
        return await self._queue().run(self._blocking.resume_token)

    async def close(self) -> None:
        """End the iteration and release its snapshot."""
        self._is_closed = True
        if self._holds_resources():
            await self._queue().run(self._blocking.close, cancellable=False)
        else:
            self._blocking.close()

    aclose = close

    def _holds_resources(self) -> bool:
        return self._is_queued and not (self._blocking.has_ended and self._runner.is_clear())

    def _queue(self) -> Runner:
        if not self._is_queued:
            self._runner, self._is_queued = SerialQueue(self._runner), True
        return self._runner

    def _fetch(self, count: int) -> Coroutine[Any, Any, None]:
        def at_once(_: object) -> Any:
            return buffer.try_fetch(count)

        def on_thread(*_: object) -> Coroutine[Any, Any, None]:
            return self._queue().run(functools.partial(buffer.fetch, count))

        buffer = self._blocking
        if buffer.cursor is not None and not self._reads_ahead:
            return self._runner.call(at_once, buffer.arguments[:1], None, None, on_thread)
        # A refusal ends other cursors, so only one that can be opened again takes the risk.
        if buffer.cursor is not None or self._is_queued:
            return on_thread()
        return self._runner.call(
            lambda *given, **named: buffer.read(buffer.method(*given, **named), count),
            buffer.arguments, buffer.options, None, on_thread)

    async def _fill(self, count: int | None) -> bool:
        """Returns whether there is another row. A count of None stands for the next page."""
        buffer = self._blocking
        if (buffer.rows or buffer.undecoded) and is_slice_used_up():
            await yield_to_loop()
        while not self._is_closed:
            # A cancelled fetch may still run. It sets these after its last row.
            error, has_ended = buffer.error, buffer.has_ended
            if (has_rows := bool(buffer.rows or buffer.undecoded)) or has_ended:
                return has_rows
            if error is not None:
                buffer.error = error if isinstance(error, ClosedError) else None
                raise error
            await self._fetch(min(count or self._page_rows, MAXIMUM_PAGE_ROWS))
            if self._reads_ahead:
                self._page_rows = min(2 * self._page_rows, MAXIMUM_PAGE_ROWS)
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
            if is_slice_used_up():
                await yield_to_loop()
            if not self._commits and not self._is_closed:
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
        """Take the commits that are at hand, or else wait for one."""
        deadline = time.monotonic() + LONGEST_FETCH_SECONDS
        try:
            while (commit := self._blocking.poll(0)) is not None:
                self._commits.append(commit)
                if time.monotonic() >= deadline:
                    break
        except Error:
            if not self._commits:  # otherwise a later fetch meets the error
                raise
        if not self._commits and seconds and (commit := self._blocking.poll(seconds)) is not None:
            self._commits.append(commit)
        return self._blocking.token


class OpeningFeed(Opening[ChangeFeed]):
    """Also lets `async for` take the result of changes() directly."""

    async def __aiter__(self) -> AsyncIterator[ChangeSet]:
        async with self as feed:
            async for commit in feed:
                yield commit
