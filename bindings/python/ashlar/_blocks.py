"""Decides which transaction, if any, a call on a database joins.

A transaction's block is recorded in a context variable. Threads, greenlets and requests each have
their own context. A task or asyncio.to_thread() inherits a copy, and so joins until the block ends.
"""
from __future__ import annotations

import contextvars
import opcode
import sys
from types import FrameType
from typing import TYPE_CHECKING, Any

from ._errors import AbortedError

if TYPE_CHECKING:
    from asyncio import Task

    from ._transactions import Transaction

# inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR; importing inspect is slow.
GENERATOR_FLAGS = 0x220


class Block:
    """The part of a program whose calls join a transaction."""

    transaction: Transaction | None = None  # None before and after it
    generator: FrameType | None = None  # the frame that has the block, if it yields to a consumer
    task: Task[Any] | None = None  # that runs the generator
    # The tasks that have joined, and the database's key once a rollback has left them behind.
    members: set[Task[Any] | None] | None = None
    undone_key: object = None

    def end(self, commits: bool) -> None:
        if self.transaction is not None and not commits and self.members:
            self.members.discard(current_task())
            self.undone_key = self.transaction._block_key
        elif self.undone_key is None:
            self.members = None
        self.transaction = self.generator = self.task = None

    def is_left_for_consumer(self) -> bool:
        """Whether the caller is the loop over the block's generator, or was started by that."""
        if self.generator is None or self.generator.f_back is not None:
            return False
        task = current_task()
        return task is self.task or task not in (self.members or ()) and is_at_yield(self.generator)


# The blocks that this context has entered, outermost first. Some may have ended.
BLOCKS: contextvars.ContextVar[tuple[Block, ...]] = contextvars.ContextVar("ashlar", default=())


def current_task() -> Task[Any] | None:
    # Importing asyncio is slow, and a program that has not imported it has no tasks.
    try:
        task: Task[Any] | None = sys.modules["asyncio"].current_task()
    except (KeyError, AttributeError, RuntimeError):
        return None
    return task


def is_at_yield(frame: FrameType) -> bool:
    """Of a suspended generator. The next RESUME instruction tells a yield from an await."""
    code = frame.f_code.co_code
    at = frame.f_lasti if code[frame.f_lasti] == opcode.opmap["RESUME"] else frame.f_lasti + 2
    return code[at + 1] & 3 == 1


def yields_to_consumer(frame: FrameType) -> bool:
    """False for the generator of a @contextmanager, whose block includes the caller's."""
    while frame.f_code.co_flags & GENERATOR_FLAGS and frame.f_back is not None:
        frame = frame.f_back
    return frame.f_globals.get("__name__") != "contextlib"


def enter(transaction: Transaction, frame: FrameType | None) -> None:
    """Let the caller's calls join the transaction. `frame` has the `with` statement."""
    block = transaction._block = transaction._block or Block()
    block.transaction = transaction
    if frame is not None and frame.f_code.co_flags & GENERATOR_FLAGS and yields_to_consumer(frame):
        block.generator, block.task = frame, current_task()
    blocks = BLOCKS.get()
    while blocks and blocks[-1].transaction is None:
        blocks = blocks[:-1]
    BLOCKS.set((*blocks, block))


def surrounding(key: object, task: Task[Any] | None = None) -> Transaction | None:
    """Return the transaction of the caller's innermost block on the database that has this key.

    A `task` that has joined one must not go on alone after its rollback, as gather() would let it.
    """
    blocks = BLOCKS.get()
    is_stale = bool(blocks)
    for block in reversed(blocks):
        if (transaction := block.transaction) is None:
            if block.undone_key is key and task is not None and task in (block.members or ()):
                raise AbortedError("the transaction that this task had joined was rolled back; to "
                                   "go on without it, use db.outside()")
            is_stale = is_stale and block.undone_key is None
            continue
        is_stale = False
        if transaction._block_key is key and not transaction._has_ended():
            # The loop that consumes a generator is not inside the generator's block. It does share
            # a savepoint, since it writes to the same transaction.
            if transaction._root is not None or not block.is_left_for_consumer():
                if task is not None:
                    block.members = block.members or set()
                    block.members.add(task)
                return transaction
    if is_stale:
        BLOCKS.set(())  # the extension module then need not ask
    return None


def note_write() -> None:
    """Mark the nested transactions that are open beside the writer, instead of around it."""
    blocks = BLOCKS.get()
    for block in blocks:
        for nested in getattr(block.transaction, "_open_nested", ()):
            if nested._block not in blocks or nested._block.generator is not None:
                nested._has_foreign_writes = True
