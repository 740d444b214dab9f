"""Rolls back a transaction from begin_transaction() when its thread, greenlet or task ends."""
from __future__ import annotations

import functools
import sys
import threading
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ._blocks import current_task
from ._transactions import BoundTransaction

if TYPE_CHECKING:
    from asyncio import Task


def current_greenlet() -> Any:
    """Return None in a thread's main greenlet.

    One that shares its parent's context, as in SQLAlchemy's asyncio bridge, counts as that parent.
    """
    if (getcurrent := getattr(sys.modules.get("greenlet"), "getcurrent", None)) is None:
        return None
    greenlet = getcurrent()
    while (parent := greenlet.parent) is not None:
        if greenlet.gr_context is None or greenlet.gr_context is not parent.gr_context:
            return greenlet
        greenlet = parent
    return None


def task_of(greenlet: Any) -> Task[Any] | None:
    """While a task waits in gevent, it is the current task of the thread's other greenlets too."""
    task = current_task()
    if task is None or greenlet is None:
        return task
    outermost = getattr(task.get_coro(), "cr_frame", None)
    frame = greenlet.gr_frame or sys._getframe()
    while frame is not None and frame is not outermost:
        frame = frame.f_back
    return task if frame is outermost else None


class Owner:
    """Stands for one thread, greenlet or task, and rolls back the transactions it leaves open."""

    def __init__(self) -> None:
        self.transactions: list[BoundTransaction] = []

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        while self.transactions and not is_finalizing():
            self.transactions.pop()._abandon()


class Owners:
    """The owners of one database's bound transactions. Any thread may call it."""

    def __init__(self) -> None:
        self._thread = threading.local()
        self._others: weakref.WeakKeyDictionary[Any, Owner] = weakref.WeakKeyDictionary()

    def add(self, transaction: BoundTransaction) -> None:
        greenlet = current_greenlet()
        task = task_of(greenlet)
        caller = greenlet if task is None else task
        if caller is None:
            owner = vars(self._thread).setdefault("owner", Owner())
        elif (owner := self._others.get(caller)) is None:
            owner = self._others[caller] = Owner()
            # gevent and eventlet report the end of a greenlet. A plain one has to be collected.
            for name in "add_done_callback", "rawlink", "link":
                if hasattr(caller, name):
                    getattr(caller, name)(functools.partial(Owners._forget, weakref.ref(self)))
                    break
        owner.transactions = [*(each for each in owner.transactions if not each._has_ended()),
                              transaction]

    @staticmethod
    def _forget(reference: weakref.ref[Owners], ended: Any) -> None:
        if (owners := reference()) is not None:
            owners._others.pop(ended, None)
