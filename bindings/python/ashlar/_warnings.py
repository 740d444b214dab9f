"""Warnings, attributed to the application's line that caused them."""
import contextvars
import sys
import warnings
from types import FrameType
from typing import Any

# Weak references to the transactions that were begun in this context, each after one to its
# database's router. Child tasks and asyncio.to_thread() inherit them. They decide only about
# warnings.
SURROUNDING: contextvars.ContextVar[tuple[Any, ...]] = contextvars.ContextVar("ashlar", default=())
# A worker thread collects the arguments of show() here, for the task that waits for it.
DEFERRED: contextvars.ContextVar[list[tuple[int, str, str]]] = contextvars.ContextVar("deferred")
# The first message for each file, line and problem.
FIRST_MESSAGES: dict[tuple[str, int, str], str] = {}
MAXIMUM_FIRST_MESSAGES = 10_000


class ArgumentWarning(UserWarning):
    """An argument is ignored, or has another meaning than it seems to have."""


class TransactionWarning(UserWarning):
    """Writes are discarded, or calls are not part of the transaction that surrounds them."""


class PathWarning(UserWarning):
    """A database is created at a path that was probably not meant as a folder."""


class ConnectWarning(UserWarning):
    """An option of connect() that guards data has no effect, or a worker could not connect."""


class ComparisonWarning(UserWarning):
    """A value in a filter or update does not compare in the database as it does in Python."""


def calling_frame() -> tuple[FrameType, int]:
    """Returns the innermost frame outside this package, and its stack level for the caller."""
    frame, level = sys._getframe(1), 1
    while frame.f_back is not None and frame.f_globals.get("__package__") == __package__:
        frame, level = frame.f_back, level + 1
    return frame, level


def warn(message: str, category: type[Warning] = TransactionWarning) -> None:
    warnings.warn(message, category, stacklevel=calling_frame()[1])


def show(kind: int, problem: str, advice: str) -> None:
    """Issues a Warning of ashlar/warnings.h, whose advice may differ from call to call."""
    if (deferred := DEFERRED.get(None)) is not None:
        deferred.append((kind, problem, advice))
        return
    category = (ArgumentWarning, ArgumentWarning, ComparisonWarning, TransactionWarning)[kind]
    frame, message = calling_frame()[0], f"{problem}; {advice}"
    place = (frame.f_code.co_filename, frame.f_lineno, problem)
    first = FIRST_MESSAGES.get(place)
    if (first, category, frame.f_lineno) not in frame.f_globals.get("__warningregistry__", ()):
        first = None  # the filters do not limit it to once for each place
    if len(FIRST_MESSAGES) < MAXIMUM_FIRST_MESSAGES:
        FIRST_MESSAGES[place] = first or message
    warn(first or message, category)
