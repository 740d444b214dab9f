"""The library's warnings, attributed to the application's line that caused them."""
import contextvars
import sys
import warnings
from typing import Any

# The globals, file and line of the application's code.
Place = tuple[dict[str, Any], str, int]
# On a worker thread: the place at which a task waits for it.
AWAITING: contextvars.ContextVar[Place | None] = contextvars.ContextVar("awaiting", default=None)
# The first message for each file, line and problem.
FIRST_MESSAGES: dict[tuple[str, int, str], str] = {}
MAXIMUM_FIRST_MESSAGES = 10_000


class ArgumentWarning(UserWarning):
    """An argument is ignored, or has another meaning than it seems to have."""


class TransactionWarning(UserWarning):
    """A transaction interferes with itself."""


class ComparisonWarning(UserWarning):
    """A value in a filter or update does not compare in the database as it does in Python."""


def calling_place() -> Place:
    """Returns the innermost place outside this package."""
    frame = sys._getframe(1)
    while frame.f_back is not None and frame.f_globals.get("__package__") == __package__:
        frame = frame.f_back
    return frame.f_globals, frame.f_code.co_filename, frame.f_lineno


def warn(message: str, category: type[Warning]) -> None:
    names, file, line = AWAITING.get() or calling_place()
    warnings.warn_explicit(message, category, file, line, names.get("__name__", "<string>"),
                           names.setdefault("__warningregistry__", {}))


def show(kind: int, problem: str, advice: str) -> None:
    """Issues a Warning of ashlar/warnings.h, whose advice may differ from call to call."""
    category = (ArgumentWarning, ArgumentWarning, ComparisonWarning, TransactionWarning)[kind]
    names, file, line = AWAITING.get() or calling_place()
    place, message = (file, line, problem), f"{problem}; {advice}"
    first = FIRST_MESSAGES.get(place)
    if (first, category, line) not in names.get("__warningregistry__", ()):
        first = None  # the filters do not limit it to once for each place
    if len(FIRST_MESSAGES) < MAXIMUM_FIRST_MESSAGES:
        FIRST_MESSAGES[place] = first or message
    warn(first or message, category)
