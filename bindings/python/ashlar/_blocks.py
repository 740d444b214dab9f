"""Decides which transaction, if any, a call on a database joins.

A transaction's block is recorded in a context variable. Threads, greenlets and requests each have
their own context. A task or asyncio.to_thread() inherits a copy, and so joins until the block ends.
"""
from __future__ import annotations

import contextvars
import sys
from types import FrameType
from typing import TYPE_CHECKING, Any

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


# The blocks that this context has entered, outermost first. Some may have ended.
BLOCKS: contextvars.ContextVar[tuple[Block, ...]] = contextvars.ContextVar("ashlar", default=())


def current_task() -> Task[Any] | None:
    # Importing asyncio is slow, and a program that has not imported it has no tasks.
    try:
        task: Task[Any] | None = sys.modules["asyncio"].current_task()
    except (KeyError, AttributeError, RuntimeError):
        return None
    return task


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


def surrounding(key: object) -> Transaction | None:
    """Return the transaction of the caller's innermost block on the database that has this key."""
    blocks = BLOCKS.get()
    is_stale = bool(blocks)
    for block in reversed(blocks):
        if (transaction := block.transaction) is None:
            continue
        is_stale = False
        if transaction._block_key is key and not transaction._has_ended():
            # The loop that consumes a generator is not inside the generator's block. It does share
            # a savepoint, since it writes to the same transaction.
            if (block.generator is None or block.generator.f_back is not None
                    or current_task() is not block.task or transaction._root is not None):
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
