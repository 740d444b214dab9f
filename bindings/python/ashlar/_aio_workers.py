"""Runs the blocking calls of the asyncio interface: at once if they need no wait, or on threads."""
from __future__ import annotations

import asyncio
import collections
import contextlib
import contextvars
import functools
import os
import sys
import threading
from collections.abc import Callable, Coroutine, Generator
from typing import Any, Concatenate, Generic, Literal, ParamSpec, TypeVar

from ._aio_threads import Job, Threads
from ._native import Cancellation, immediately, is_slice_used_up, slice_number, start_slice

P = ParamSpec("P")
T = TypeVar("T")
ResourceT = TypeVar("ResourceT", bound="contextlib.AbstractAsyncContextManager[Any]")
# What a call changes. Building an index takes long, so only other calls on indexes wait for it.
Writes = Literal["data", "indexes"] | None
# For the future of each write that a thread is running: its process, what it changes, and a lock
# that the thread holds until the write has ended.
RunningWrites = dict["asyncio.Future[None]", tuple[int, Writes, "threading.Lock"]]


def post(loop: asyncio.AbstractEventLoop, callback: Callable[..., object], *arguments: Any) -> None:
    try:
        loop.call_soon_threadsafe(callback, *arguments)
    except RuntimeError:
        pass  # the loop is closed, so nothing waits


def wake(future: asyncio.Future[None], results: list[Any]) -> None:
    if future.cancelled():
        results.clear()
    else:
        future.set_result(None)


async def yield_to_loop() -> None:
    """For a task that has used up the slice of native/immediate.h."""
    number = slice_number()
    await asyncio.sleep(0)
    start_slice(number)


class Runner:
    """Runs calls. Each comes after the writes of its database that were cancelled before it."""

    running_writes: RunningWrites
    # False in a transaction, which may hold the write turn that a cancelled write waits for.
    follows_cancelled = True

    def submit(self, job: Job) -> None:
        raise NotImplementedError

    def is_clear(self) -> bool:
        """Whether no pending call must come before a new one."""
        return not self.running_writes or not self._cancelled_writes(None)

    def submit_cleanup(self, cleanup: Callable[[], object]) -> None:
        """Start a job whose outcome no caller waits for."""
        def job() -> None:
            with contextlib.suppress(Exception):
                cleanup()

        self.submit(job)

    async def call(self, function: Callable[..., T], arguments: tuple[Any, ...],
                   options: dict[str, Any] | None = None, writes: Writes = None,
                   fallback: Callable[..., Coroutine[Any, Any, T]] | None = None) -> T:
        """Return function(*arguments, **options), at once if possible, and otherwise as run() does.

        The first argument is a blocking store; native/immediate.h has the rules for the function.
        `fallback` takes the arguments in place of a thread.
        """
        if writes is None and self.is_clear():
            result = None
            try:
                if (result := immediately(function, arguments, options)) is not NotImplemented:
                    return result
            finally:
                # Only after the call, so that calls take effect in the order of their start.
                if result is not NotImplemented and is_slice_used_up():
                    result = None  # a cancellation's traceback must not keep a transaction open
                    await yield_to_loop()
        if fallback is not None:
            return await fallback(*arguments)
        return await self.run(lambda: function(*arguments, **options or {}), writes=writes)

    async def run(self, function: Callable[[], T], *, cancellable: bool = True,
                  made: Cancellation | None = None, writes: Writes = None) -> T:
        """Return function() from a thread. A cancelled caller stops waiting at once.

        A cancellable function is then not started, or its running query ends. `made` dates
        from the beginning of a call that has waited elsewhere.
        """
        loop, context = asyncio.get_running_loop(), contextvars.copy_context()
        finished, cancellation = loop.create_future(), made or Cancellation()
        results: list[T] = []
        errors: list[BaseException] = []

        def call() -> T:
            if cancellable and finished.cancelled():  # the caller's task may not have noticed yet
                cancellation.cancel()
            return context.run(lambda: cancellation.run(function))

        def job() -> Callable[[], None]:
            try:
                results.append(self._run_in_order(call, finished, writes))
            except BaseException as error:
                if not finished.cancelled():
                    errors.append(error)
            return functools.partial(post, loop, wake, finished, results)

        number = slice_number()
        self.submit(job)
        try:
            await finished
        except asyncio.CancelledError:
            results.clear()  # the traceback must not keep a new database or transaction open
            if cancellable:
                cancellation.cancel()
            raise
        start_slice(number)
        if errors:
            raise errors.pop()
        return results.pop()

    def _cancelled_writes(self, writes: Writes) -> list[threading.Lock]:
        return [lock for future, (process, changed, lock) in self.running_writes.copy().items()
                if future.cancelled() and changed in ("data", writes) and process == os.getpid()]

    def _run_in_order(self, call: Callable[[], T], finished: asyncio.Future[None],
                      writes: Writes) -> T:
        if self.follows_cancelled and self.running_writes:
            for lock in self._cancelled_writes(writes):
                with lock:
                    pass
        if writes is None:
            return call()
        # A write that is cancelled before it is listed here never runs.
        with (lock := threading.Lock()):
            self.running_writes[finished] = os.getpid(), writes, lock
            try:
                return call()
            finally:
                del self.running_writes[finished]


class Pool(Runner):
    """Threads that start on demand, also after fork() and stop()."""

    def __init__(self, threads: int, running_writes: RunningWrites | None = None) -> None:
        self.running_writes = {} if running_writes is None else running_writes
        self._limit = threads
        self._threads: dict[int, Threads] = {}  # by process

    def submit(self, job: Job) -> None:
        if (threads := self._threads.get(os.getpid())) is None:
            threads = self._threads[os.getpid()] = Threads(self._limit)
        threads.submit(job)

    def stop(self) -> None:
        """The threads end after the last job."""
        self._threads.pop(os.getpid(), None)


class SerialQueue(Runner):
    """Runs jobs in order, one at a time. A waiting job occupies no thread."""

    def __init__(self, runner: Runner, follows_cancelled: bool = True) -> None:
        self.running_writes = runner.running_writes
        self.follows_cancelled = follows_cancelled and runner.follows_cancelled
        self._runner = runner
        self._follows_runner = follows_cancelled
        self._lock = threading.Lock()
        self._jobs: collections.deque[Job] = collections.deque()  # the first one is running

    def is_clear(self) -> bool:
        return not self._jobs and (not self._follows_runner or self._runner.is_clear())

    def submit(self, job: Job) -> None:
        with self._lock:
            self._jobs.append(job)
            is_first = len(self._jobs) == 1
        if is_first:
            self._runner.submit(self._drain)

    def _drain(self) -> Callable[[], object] | None:
        while True:
            job = self._jobs[0]  # so that no finalizer of its objects runs under the lock
            then = job()
            with self._lock:
                self._jobs.popleft()
                is_last = not self._jobs
            if is_last:
                return then
            if then is not None:
                then()


class Wrapper:
    """Owns a blocking object, whose calls and destruction it keeps off the event loop."""

    def __init__(self, blocking: Any, runner: Runner) -> None:
        self._blocking = blocking
        self._runner = runner

    def _holds_resources(self) -> bool:
        return True

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if is_finalizing() or not hasattr(self, "_blocking") or not self._holds_resources():
            return
        # The garbage collector may have interrupted submit(), whose locks are not reentrant.
        with contextlib.suppress(RuntimeError):  # this thread has no loop to protect
            asyncio.get_running_loop().call_soon_threadsafe(
                self._runner.submit, [vars(self).pop("_blocking")].clear)


def threaded(method: Callable[Concatenate[Any, P], T]
             ) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """Turns a method of a blocking class into a coroutine method of its Wrapper."""
    async def call(self: Wrapper, /, *arguments: P.args, **options: P.kwargs) -> T:
        return await self._runner.run(lambda: method(self._blocking, *arguments, **options))

    functools.update_wrapper(call, method)
    return call


class Opening(Coroutine[Any, Any, ResourceT], Generic[ResourceT]):
    """A coroutine that returns a resource, and that `async with` can also take directly."""

    def __init__(self, coroutine: Coroutine[Any, Any, ResourceT]) -> None:
        self._coroutine = coroutine

    def __await__(self) -> Generator[Any, None, ResourceT]:
        return self._coroutine.__await__()

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *exception: Any) -> Any:
        return self._coroutine.throw(*exception)

    async def __aenter__(self) -> ResourceT:
        self._resource = await self._coroutine
        await self._resource.__aenter__()
        return self._resource

    async def __aexit__(self, *exception: Any) -> None:
        await self._resource.__aexit__(*exception)

    def close(self) -> None:
        self._coroutine.close()
