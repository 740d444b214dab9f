"""Decides which transaction, if any, a call on a database joins."""
from __future__ import annotations

import contextvars
import functools
import sys
import threading
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ._transactions import BoundTransaction, Transaction

if TYPE_CHECKING:
    from asyncio import Task

# The transactions that were begun in this context, each with its database's router. Child tasks
# and asyncio.to_thread() inherit them. They decide only about warnings.
Entries = tuple[tuple["weakref.ref[Router]", "weakref.ref[Transaction]"], ...]
SURROUNDING: contextvars.ContextVar[Entries] = contextvars.ContextVar("ashlar", default=())
MAXIMUM_SURROUNDING = 8


def current_task() -> Task[Any] | None:
    # Importing asyncio is slow, and a program that has not imported it has no tasks.
    try:
        task: Task[Any] | None = sys.modules["asyncio"].current_task()
    except (KeyError, AttributeError, RuntimeError):
        return None
    return task


def if_open(reference: weakref.ref[Transaction]) -> Transaction | None:
    transaction = reference()
    return None if transaction is None or transaction._has_ended() else transaction


class Owner:
    """Stands for one thread or task, and rolls back the transaction that it leaves open."""

    def __init__(self, transaction: BoundTransaction) -> None:
        self.transaction = transaction

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if not is_finalizing() and not self.transaction._has_ended():
            self.transaction._abandon()


class Router:
    """The bound transactions of one database. Any thread may call it.

    A transaction begun in an asyncio task belongs to that task alone. Any other belongs to its
    thread, which includes the tasks of an asyncio.run() inside the transaction.

    The extension module holds the router where the garbage collector does not look, so the router
    must not refer to its database, or strongly to a task.
    """

    def __init__(self) -> None:
        self._thread = threading.local()
        self._tasks: weakref.WeakKeyDictionary[Task[Any], Owner] = weakref.WeakKeyDictionary()
        self._has_had_tasks = False

    def bound(self) -> BoundTransaction | None:
        """Return the caller's open transaction from begin_transaction()."""
        if self._has_had_tasks and (task := current_task()) is not None:
            owner = self._tasks.get(task)
            if owner is not None and not owner.transaction._has_ended():
                return owner.transaction
        owner = getattr(self._thread, "owner", None)
        return None if owner is None or owner.transaction._has_ended() else owner.transaction

    def bind(self, transaction: BoundTransaction) -> None:
        self.watch(transaction)
        if (task := current_task()) is None:
            self._thread.owner = Owner(transaction)
            return
        if task not in self._tasks:
            task.add_done_callback(functools.partial(Router._end_task, weakref.ref(self)))
        self._tasks[task] = Owner(transaction)
        self._has_had_tasks = True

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
    def _end_task(reference: weakref.ref[Router], task: Task[Any]) -> None:
        if (router := reference()) is not None:
            del router._tasks[task]
