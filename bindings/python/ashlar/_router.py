"""Decides which transaction, if any, a call on a database joins."""
from __future__ import annotations

import functools
import sys
import threading
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ._transactions import BoundTransaction, Transaction
from ._warnings import SURROUNDING

if TYPE_CHECKING:
    from asyncio import Task

MAXIMUM_SURROUNDING = 8


def current_task() -> Task[Any] | None:
    # Importing asyncio is slow, and a program that has not imported it has no tasks.
    try:
        task: Task[Any] | None = sys.modules["asyncio"].current_task()
    except (KeyError, AttributeError, RuntimeError):
        return None
    return task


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


def if_open(reference: weakref.ref[Transaction]) -> Transaction | None:
    transaction = reference()
    return None if transaction is None or transaction._has_ended() else transaction


class Owner:
    """Stands for one thread, greenlet or task, and rolls back the transaction it leaves open."""

    def __init__(self, transaction: BoundTransaction) -> None:
        self.transaction = transaction

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if not is_finalizing() and not self.transaction._has_ended():
            self.transaction._abandon()


class Router:
    """The bound transactions of one database. Any thread may call it.

    A transaction begun in an asyncio task belongs to that task alone. Any other belongs to its
    greenlet or thread, which includes the tasks of an asyncio.run() inside the transaction.
    threading.local() tells greenlets apart only if gevent has patched it first, so each call asks
    for the current greenlet.

    The extension module holds the router where the garbage collector does not look, so the router
    must not refer to its database, or strongly to a task or greenlet.
    """

    def __init__(self) -> None:
        self._thread = threading.local()
        self._greenlets: weakref.WeakKeyDictionary[Any, Owner] = weakref.WeakKeyDictionary()
        self._tasks: weakref.WeakKeyDictionary[Task[Any], Owner] = weakref.WeakKeyDictionary()
        self._has_had_tasks = False

    def bound(self) -> BoundTransaction | None:
        """Return the caller's open transaction from begin_transaction()."""
        greenlet = current_greenlet()
        if self._has_had_tasks and (task := task_of(greenlet)) is not None:
            owner = self._tasks.get(task)
            if owner is not None and not owner.transaction._has_ended():
                return owner.transaction
        owner = (getattr(self._thread, "owner", None) if greenlet is None
                 else self._greenlets.get(greenlet))
        return None if owner is None or owner.transaction._has_ended() else owner.transaction

    def bind(self, transaction: BoundTransaction) -> None:
        self.watch(transaction)
        greenlet, owner = current_greenlet(), Owner(transaction)
        forget = functools.partial(Router._forget, weakref.ref(self))
        if (task := task_of(greenlet)) is not None:
            if task not in self._tasks:
                task.add_done_callback(forget)
            self._tasks[task] = owner
            self._has_had_tasks = True
        elif greenlet is None:
            self._thread.owner = owner
        else:
            # gevent and eventlet report the end of a greenlet. A plain one has to be collected.
            link = getattr(greenlet, "rawlink", None) or getattr(greenlet, "link", None)
            if link is not None and greenlet not in self._greenlets:
                link(forget)
            self._greenlets[greenlet] = owner

    def watch(self, transaction: Transaction) -> None:
        """Tell the transaction about the calls of this context that do not join it."""
        entries = [entry for entry in SURROUNDING.get() if if_open(entry[1]) is not None]
        entries.append((weakref.ref(self), weakref.ref(transaction)))
        SURROUNDING.set(tuple(entries[-MAXIMUM_SURROUNDING:]))

    def route(self, writes: bool) -> BoundTransaction | None:
        """Return the transaction that a call joins. The extension asks while one may be open."""
        if (bound := self.bound()) is not None:
            if writes:
                bound._check_age()
            return bound
        for router, reference in SURROUNDING.get():
            if router() is self and (transaction := if_open(reference)) is not None:
                transaction._note_outside_call(writes)
        return None

    @staticmethod
    def _forget(reference: weakref.ref[Router], ended: Any) -> None:
        if (router := reference()) is not None:
            router._tasks.pop(ended, None)
            router._greenlets.pop(ended, None)
