"""Transactions and snapshots."""
from __future__ import annotations

import contextlib
import itertools
import math
import sys
import time
from collections.abc import Sequence
from typing import Any, TypeVar

from ._blocks import Block, enter
from ._documents import Documents
from ._errors import AbortedError, Error, InvalidArgumentError
from ._types import Durability, Duration, Isolation, seconds

TransactionT = TypeVar("TransactionT", bound="Transaction")
# isolation, read_only, durability, timeout
Options = tuple[Isolation | None, bool, Durability | None, Duration | None]

SAVEPOINT_NUMBERS = itertools.count()


class Transaction(Documents):
    """Reads one snapshot plus its own writes, and commits all of them or none.

    A `with` block commits at its end, or rolls back after an exception. Calls on the database
    inside the block join the transaction, and a block inside another is a savepoint.
    """

    _swaps_before_reading = False  # a comparison that fails must not count as a write
    _options: Options

    # For _blocks.py.
    _block_key: object = None
    _block: Block | None = None

    # Of a nested transaction.
    _outer: Transaction | None = None  # in whose block it was begun
    _root: Transaction | None = None  # the outermost one, once this one is nested
    _savepoint_name = ""  # empty if it is read-only
    _deadline = math.inf
    _has_foreign_writes = False  # a rollback would undo what another task has written

    # Of one that has others nested in it.
    _is_committed = False
    _open_nested: Sequence[Transaction] = ()  # at any depth
    _failure: Error | None = None  # of a nested rollback, after which it must not commit

    # For the asyncio interface: the queue of its calls, and the lock for its nested transactions.
    _queue: Any = None
    _nesting: Any = None

    def __enter__(self: TransactionT) -> TransactionT:
        if self._outer is not None and (outer := self._find_outer()) is not None:
            self._nest(outer)
        enter(self, sys._getframe(1))
        return self

    def __exit__(self, exception_type: object, *_: object) -> None:
        if not self._has_ended():
            self._finish(exception_type is None)

    def commit(self) -> None:
        """End the transaction. ConflictError means that nothing was written."""
        self._finish(True)

    def rollback(self) -> None:
        """End the transaction without writing. Does nothing if it has ended."""
        self._finish(False)

    def savepoint(self, name: str) -> None:
        self._savepoint(self._own_name(name))

    def rollback_to(self, name: str) -> None:
        """Undo the writes since the savepoint."""
        self._rollback_to(self._own_name(name))

    def _own_name(self, name: str) -> str:
        """A nested transaction's savepoints are apart from those around it."""
        return name + self._savepoint_name if isinstance(name, str) else name

    def _next_pause(self, error: Exception | None) -> float | None:
        """Return the seconds until transact() tries again, or None if this outcome is final."""
        return self._pause_before_retry(error) if self._outer is None else None

    def _find_outer(self) -> Transaction | None:
        """Return the transaction in which to nest. One that was used as a handle stays apart."""
        if self._was_used() or self._has_ended():
            self._outer = None
        while self._outer is not None and self._outer._is_committed:
            self._outer = self._outer._outer if self._outer._root is not None else None
        return self._outer

    def _nest(self, outer: Transaction) -> None:
        """Become a savepoint in the outer transaction, or end with an error."""
        root = outer if outer._root is None else outer._root
        isolation, read_only, durability, timeout = self._options
        try:
            if isolation == "serializable" and root._options[0] == "snapshot":
                raise InvalidArgumentError(
                    "a nested transaction cannot raise the isolation of the surrounding one; pass "
                    "isolation='serializable' where that begins, or use db.outside()")
            self._share(outer)
            if durability == "disk":
                self._require_disk()
            if not read_only and (outer._savepoint_name or outer is root and not root._options[1]):
                self._savepoint_name = f"\0nested {next(SAVEPOINT_NUMBERS)}"
                self._savepoint(self._savepoint_name)
        except BaseException:
            self._end(False)
            raise
        if timeout is not None:
            self._deadline = time.monotonic() + seconds("timeout", timeout)
        self._root = root
        root._open_nested = (*root._open_nested, self)

    def _leave(self, commits: bool) -> None:
        """From now on, calls on the database do not join it."""
        if (block := self._block) is not None:
            block.end(commits)
        self._is_committed |= commits

    def _finish(self, commits: bool) -> None:
        self._leave(commits)
        if commits and (self._root is not None or self._open_nested or self._failure):
            if (error := self._obstacle()) is not None:
                self._finish(False)
                raise error
        if (root := self._root) is None or self._has_ended():
            return self._end(commits)
        try:
            if not commits and self._savepoint_name and not root._has_ended():
                self._undo(root)
        finally:
            root._open_nested = tuple(each for each in root._open_nested if each is not self)
            self._end(False)

    def _obstacle(self) -> Error | None:
        """Return why it cannot commit."""
        root = self if self._root is None else self._root
        if root is not self and root._has_ended():
            return AbortedError("the surrounding transaction has ended")
        if any(each._outer is self and each._savepoint_name for each in root._open_nested):
            return InvalidArgumentError("a nested transaction is still open, so nothing was "
                                        "written; wait for it, or begin it on db.outside()")
        if time.monotonic() > self._deadline:
            return AbortedError("the nested transaction is older than its timeout")
        return self._failure

    def _undo(self, root: Transaction) -> None:
        if self._has_foreign_writes:
            root._failure = AbortedError(
                "a nested transaction failed while another task or a generator's consumer wrote to "
                "the surrounding one, so nothing was written; run them one after the other")
        try:
            self._rollback_to(self._savepoint_name)
        except Error as error:
            root._failure = root._failure or error  # the root's commit raises it


class BoundTransaction(Transaction):
    """A transaction from begin_transaction(), which calls on the database join without a block."""

    _has_block = False

    def __enter__(self) -> BoundTransaction:
        self._has_block = True
        return self

    def _abandon(self) -> None:
        if self._root is None:
            self._report_lost_writes()
        with contextlib.suppress(Error):
            self.rollback()


class Snapshot(Transaction):
    """A read-only view of one point in time. It holds disk space until it is closed."""

    def __enter__(self) -> Snapshot:
        return self  # calls on the database do not join it

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.rollback()
