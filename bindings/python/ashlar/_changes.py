"""The change feed."""
from __future__ import annotations

import math
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any, Literal, TypeAlias, TypeVar

from ._errors import BusyError, ClosedError
from ._native import Feed, decode
from ._records import EPOCH
from ._types import Decoding, Duration, seconds

T = TypeVar("T")
Kind: TypeAlias = Literal["set", "delete", "delete_range", "collection", "piece"]
# Change::Kind in ashlar/changes.h.
KINDS: tuple[Kind, ...] = ("set", "delete", "delete_range", "collection", "piece")
# A wait ends at the first commit. This limit is how soon an idle feed notices a signal or close().
LONGEST_WAIT_SECONDS = 0.1


@dataclass(frozen=True)
class Change:
    """One write of a commit. The kind "collection" is a write to a server's hash, list or set.

    A value that is too large to deliver whole comes as changes of the kind "piece", in order.
    """

    kind: Kind
    key: str  # the start of a deleted range
    raw_value: bytes | None = None  # of a set or a piece
    stop: str | None = None  # the excluded end of a deleted range, if it has one
    expires_at: datetime | None = None
    offset: int | None = None  # of a piece in its value
    size: int | None = None  # of a piece's whole value
    _decoding: Decoding = field(default=(None, None), repr=False, compare=False)

    @property
    def value(self) -> Any:
        """The value of a set, or None. A value that is not JSON raises DecodeError."""
        if self.raw_value is None or self.kind == "piece":
            return None
        if "_value" not in (members := self.__dict__):
            members["_value"] = decode(self.key, self.raw_value, *self._decoding)
        return members["_value"]


@dataclass(frozen=True)
class ChangeSet:
    """One commit, or a part of a large one. Applying its changes in order gives its effect."""

    sequence: int
    time: datetime
    token: str  # resumes after these changes
    changes: list[Change]
    more: bool = False  # the next ChangeSet continues this commit


def record(kind: type[T], members: dict[str, Any]) -> T:
    """Several times faster than the __init__ of a frozen dataclass. Defaults may be left out."""
    made = object.__new__(kind)
    made.__dict__.update(members)
    return made


def expiry_time(milliseconds: int) -> datetime:
    try:
        return EPOCH + timedelta(milliseconds=milliseconds)
    except OverflowError:  # other clients can set an expiry after the year 9999
        return datetime.max.replace(tzinfo=timezone.utc)


def waits(timeout: Duration | None) -> Iterator[float]:
    """Divides a timeout into at least one short wait, in seconds."""
    left = math.inf if timeout is None else seconds("timeout", timeout)
    deadline = time.monotonic() + left
    while True:
        yield min(left, LONGEST_WAIT_SECONDS)
        if (left := deadline - time.monotonic()) <= 0:
            return


class ChangeFeed(Iterator[ChangeSet]):
    """Commits in their order. Iterating waits for the next one, until the feed is closed.

    One thread at a time may read it. Any thread or signal handler may close it.
    """

    def __init__(self, feed: Feed, decoding: Decoding) -> None:
        self._feed: Feed | None = feed
        self._decoding = decoding
        self._token = feed.token()
        self._reading = threading.Lock()

    def __enter__(self) -> ChangeFeed:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __next__(self) -> ChangeSet:
        if (commit := self._wait(None)) is None:
            raise StopIteration
        return commit

    @property
    def token(self) -> str:
        """The `after` argument that resumes after all commits returned or passed over so far."""
        return self._token

    def poll(self, timeout: Duration | None = 0) -> ChangeSet | None:
        """Return the next commit, or None if there is none within the timeout."""
        if self._feed is None:
            raise ClosedError("the change feed is closed")
        return self._wait(timeout)

    def close(self) -> None:
        self._feed = None

    def _wait(self, timeout: Duration | None) -> ChangeSet | None:
        if self._reading.locked():
            raise BusyError("the change feed is already being read")
        with self._reading:
            # Most commits of a busy feed are at hand.
            if timeout is None and (commit := self._next(0)) is not None:
                return commit
            for wait in waits(timeout):
                if (commit := self._next(wait)) is not None or self._feed is None:
                    return commit
        return None

    def _next(self, wait: float) -> ChangeSet | None:
        if (feed := self._feed) is None:
            return None
        commit = None
        if (fields := feed.next(self._token, math.ceil(wait * 1000))) is not None:
            sequence, time_us, token, changes, more = fields
            commit = record(ChangeSet, {
                "sequence": sequence, "time": EPOCH + timedelta(0, 0, time_us), "token": token,
                "changes": list(map(self._change, changes)), "more": bool(more)})
        self._token = feed.token()
        return commit

    def _change(self, fields: tuple[int, str, bytes, int, int, int]) -> Change:
        number, key, value, expires_at_ms, offset, size = fields
        members: dict[str, Any] = {"kind": (kind := KINDS[number]), "key": key}
        if kind == "set":
            members["raw_value"], members["_decoding"] = value, self._decoding
        elif kind == "piece":
            members.update(raw_value=value, offset=offset, size=size)
        elif kind == "delete_range":
            members["stop"] = value.decode("utf-8", "surrogateescape") or None
        if expires_at_ms and kind != "delete_range":
            members["expires_at"] = expiry_time(expires_at_ms)
        return record(Change, members)
