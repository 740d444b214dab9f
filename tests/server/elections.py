"""Repeats a check that an election has interrupted, as a slow host causes elections.

A check is abandoned only at the moment when a node refuses a request and the leaders have changed.
A check that fails is never repeated, so an election cannot excuse a wrong answer.
"""
import contextlib
import re
import threading

# What a node, `ashlar` and `redis-cli --cluster check` say while a leader changes.
REFUSAL = re.compile(r"\b(MOVED|TRYAGAIN|CLUSTERDOWN|UNCERTAIN)\b|may or may not|"
                     r"Nodes don't agree|leader has changed")
REPETITIONS = 3

_running = threading.local()


class Interrupted(BaseException):
    """Passes through the `except Exception` of a check."""


@contextlib.contextmanager
def _watching(have_leaders_changed):
    outer = getattr(_running, "have_leaders_changed", None)
    _running.have_leaders_changed = have_leaders_changed
    try:
        yield
    finally:
        _running.have_leaders_changed = outer


def notice(error):
    """Clients call this with the text of each error that they receive."""
    have_leaders_changed = getattr(_running, "have_leaders_changed", None)
    if have_leaders_changed and REFUSAL.search(error):
        with _watching(None):
            if have_leaders_changed():
                raise Interrupted(error)


def tolerate(check, leaders):
    """Returns check(). leaders() gives a value that changes with every election."""
    for _ in range(REPETITIONS):
        before = leaders()
        with contextlib.suppress(Interrupted), _watching(lambda: leaders() != before):
            return check()
    return check()
