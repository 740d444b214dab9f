"""Lets concurrent gets share a round trip to a server."""
from __future__ import annotations

import asyncio
import contextlib
from typing import Any

from . import _store
from ._aio_workers import Runner
from ._native import Cancellation
from ._types import MISSING, Key

# So many gets run alone, where they neither wait for a turn of the loop nor for another's shard.
SINGLE_GETS = 4
KEYS_PER_ROUND = 256
# The result for each get of a round that has failed.
RUN_ALONE = object()

Round = list[tuple[Key, "asyncio.Future[Any]"]]


class SharedGets:
    """The gets of one turn of an event loop go to one thread, which pipelines them."""

    def __init__(self, runner: Runner) -> None:
        self._runner = runner
        self._single: set[Cancellation] = set()
        self._open_rounds: dict[asyncio.AbstractEventLoop, Round] = {}
        self._tasks: set[asyncio.Task[None]] = set()

    async def get(self, store: _store.Store[Any, Any], key: Key, default: Any) -> Any:
        made = Cancellation()
        if len(self._single) >= SINGLE_GETS:
            if (value := await self._join_round(store, key)) is not RUN_ALONE:
                return default if value is MISSING else value
        self._single.add(made)
        try:
            return await self._runner.run(lambda: store.get(key, default), made=made)
        finally:
            self._single.remove(made)

    def _join_round(self, store: _store.Store[Any, Any], key: Key) -> asyncio.Future[Any]:
        loop = asyncio.get_running_loop()
        if loop not in self._open_rounds:
            loop.call_soon(self._start_rounds, store, loop)
        result = loop.create_future()
        self._open_rounds.setdefault(loop, []).append((key, result))
        return result

    def _start_rounds(self, store: _store.Store[Any, Any], loop: asyncio.AbstractEventLoop) -> None:
        gets = self._open_rounds.pop(loop)
        for first in range(0, len(gets), KEYS_PER_ROUND):
            task = loop.create_task(self._run(store, gets[first:first + KEYS_PER_ROUND]))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.remove)

    async def _run(self, store: _store.Store[Any, Any], gets: Round) -> None:
        keys = tuple(key for key, _ in gets)
        values = [RUN_ALONE] * len(keys)
        try:
            with contextlib.suppress(Exception):  # each get then raises its own
                values = await self._runner.run(lambda: store._get_many(keys, MISSING, True))
        finally:
            for (_, result), value in zip(gets, values):
                if not result.cancelled():
                    result.set_result(value)
