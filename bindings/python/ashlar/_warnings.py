"""Warnings, attributed to the application's line that caused them."""
import sys
import warnings
from types import FrameType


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
