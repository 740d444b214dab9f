"""Transactions and snapshots."""
from __future__ import annotations

import math
import sys
import threading
import time
from collections.abc import Callable
from typing import TypeVar

from ._documents import Documents
from ._errors import ConflictError, Error
from ._warnings import calling_place, warn

TransactionT = TypeVar("TransactionT", bound="Transaction")

OLD_TRANSACTION_SECONDS = 10


class Transaction(Documents):
    """Reads one snapshot plus its own writes, and commits all of them or none.

    A `with` block commits at its end, or rolls back after an exception.
    """

    _was_bypassed = False
    _may_queue = False
    _swaps_before_reading = False  # a comparison that fails must not count as a write

    # The default argument outlives the module's globals. At exit the extension module warns.
    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if not is_finalizing() and self._take_unreported_writes():
            warn("a transaction was dropped without commit(); its writes are discarded")

    def __enter__(self: TransactionT) -> TransactionT:
        return self

    def __exit__(self, exception_type: object, *_: object) -> None:
        if not self._has_ended():
            self._finish(exception_type is None)

    def commit(self) -> None:
        """End the transaction. ConflictError means that nothing was written."""
        self._finish(True)

    def rollback(self) -> None:
        """End the transaction without writing. Does nothing if it has ended."""
        try:
            self._check_queued_writes(None)
        finally:
            self._finish(False)

    def savepoint(self, name: str) -> None:
        self._savepoint(name)

    def rollback_to(self, name: str) -> None:
        """Undo the writes since the savepoint."""
        self._rollback_to(name)

    def _check_queued_writes(self, error: Exception | None) -> None:
        """Raise ConflictError if a write has failed that a body of transact() took for done."""
        try:
            if self._may_queue and not isinstance(error, ConflictError):
                self._confirm_writes()
        except ConflictError:
            raise
        except Error:
            pass  # the transaction or the database has ended

    def _note_outside_call(self, writes: bool) -> None:
        """Code inside the transaction's block called the database, and did not join it."""
        self._was_bypassed |= writes

    def _finish(self, commits: bool) -> None:
        was_pointless = self._was_bypassed and not self._was_used()
        self._end(commits)
        if was_pointless:
            warn("the transaction was never used, and the writes through the database were not "
                 "part of it. Make the calls on the transaction, as in `with db.transaction() as "
                 "tx: tx[key] = value`, or use `with db.begin_transaction():`")


class BoundTransaction(Transaction):
    """A transaction that also covers its thread's or task's calls on the database."""

    def __init__(self, has_timeout: bool) -> None:
        _, file, line = calling_place()
        self._origin = f"{file}:{line}"
        self._thread = threading.get_ident()
        self._old_at = math.inf if has_timeout else time.monotonic() + OLD_TRANSACTION_SECONDS
        self._has_warned_of_outsider = False

    def __enter__(self) -> BoundTransaction:
        self._old_at = math.inf  # the block will end it, so it cannot be abandoned
        return self

    def _check_age(self) -> None:
        if time.monotonic() >= self._old_at:
            self._old_at = math.inf
            warn(f"this write joins the transaction begun at {self._origin}, which has been open "
                 f"for over {OLD_TRANSACTION_SECONDS} s, and is lost without commit(). Use `with "
                 "db.begin_transaction():`, which also ends it after an exception")

    def _note_outside_call(self, writes: bool) -> None:
        # On the same thread a read matters too: wait_for() may have made the task unnoticed.
        if not self._has_warned_of_outsider and (writes or threading.get_ident() == self._thread):
            self._has_warned_of_outsider = True
            warn(f"this call is not part of the transaction begun at {self._origin}, which "
                 "belongs to another task or thread. To share it, make the calls on the object "
                 "that begin_transaction() returns")

    def _abandon(self) -> None:
        was_used = self._was_used()
        has_writes = self._take_unreported_writes()
        self.rollback()
        if has_writes:
            warn(f"the transaction begun at {self._origin} was never committed, and its thread, "
                 "task or database is gone; its writes are discarded")
        elif not was_used and not self._is_closed():
            # A helper task may have begun it for its caller, whose rollback() would do nothing.
            warn(f"the transaction begun at {self._origin} ended unused with its thread or task; "
                 "calls from elsewhere are not part of it")


class Snapshot(Transaction):
    """A read-only view of one point in time. It holds disk space until it is closed."""

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.rollback()
