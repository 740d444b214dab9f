"""Keys and values: what databases, transactions and their raw views have in common."""
from __future__ import annotations

from collections.abc import Iterable, Mapping, Set
from contextlib import suppress
from datetime import datetime
from typing import Any, Generic, TypeVar, cast, overload

from ._errors import (InvalidArgumentError, NoSpaceError, ReadOnlyError, TooLargeError,
                      WrongTypeError)
from ._native import Cursor, Handle
from ._types import MISSING, Bound, Durability, Duration, Key, Missing, flag

K = TypeVar("K")
V = TypeVar("V")
T = TypeVar("T")

# Batch::Operation in ashlar/batch.h.
SET, DELETE, DELETE_RANGE = 1, 2, 3
# CollectionValue::Type in ashlar/collection.h.
HASH, LIST, SORTED_SET = 1, 2, 4


def frozen(key: Key) -> Key:
    return bytes(key) if isinstance(key, (bytearray, memoryview)) else key


def bound(key: Key | None) -> Key:
    return b"" if key is None else frozen(key)


def deletion_bound(name: str, key: Bound) -> Key:
    if key is ...:
        return b""
    if not isinstance(key, (str, bytes, bytearray, memoryview)) or not key:
        raise (InvalidArgumentError if key in ("", b"") else TypeError)(
            f"the {name} of a deleted range must be a key, not {key!r}; write ... for an open end, "
            "or call clear() to delete every key")
    return frozen(key)


def same_value(first: object, second: object) -> bool:
    """Like ==, except that true and false differ from 1 and 0, as they do in JSON."""
    pairs = [(first, second)]
    while pairs:
        one, other = pairs.pop()
        if isinstance(one, dict) and isinstance(other, dict) and one.keys() == other.keys():
            pairs += ((value, other[name]) for name, value in one.items())
        elif isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
            pairs += zip(one, other)
        elif one != other or isinstance(one, bool) != isinstance(other, bool):
            return False
    return True


class Store(Handle[K, V]):
    """An ordered mapping: of str to JSON values, or in a raw view of bytes to bytes."""

    __slots__ = ()

    _swaps_before_reading = True  # it spares compare_and_set a round trip

    def __len__(self) -> int:
        return self._count(b"")

    def __bool__(self) -> bool:
        return bool(self.keys(limit=1))

    def __iter__(self) -> Cursor[K]:
        return self._prefix(b"", False, None, True)

    def __reversed__(self) -> Cursor[K]:
        return self._prefix(b"", True, None, True)

    def add(self, prefix: Key, value: V, ttl: Duration | None = None) -> K:
        """Store the value under the prefix and a new_id(), and return that key."""
        key = self._new_key(prefix)
        self.set(cast(Key, key), value, ttl)
        return key

    def insert(self, key: Key, value: V, ttl: Duration | None = None) -> bool:
        """Store the value only if the key is new, and return whether it was."""
        try:
            return self._compare_and_set(key, None, self._encode(value), ttl)
        except WrongTypeError:
            return False

    def count(self, prefix: Key = "") -> int:
        """Return the number of keys with the prefix. Like len(), it scans them."""
        return self._count(prefix)

    def keys(self, prefix: Key = "", *, reverse: bool = False, limit: int | None = None) -> list[K]:
        """Return the keys with the prefix, in the order of their bytes."""
        return list(self._prefix(prefix, flag("reverse", reverse), limit, True))

    def items(self, prefix: Key = "", *, reverse: bool = False,
              limit: int | None = None) -> Cursor[tuple[K, V]]:
        """Iterate over the pairs whose key has the prefix, as of this call.

        In a transaction, the loop also sees what the transaction writes ahead of it.
        """
        return self._prefix(prefix, flag("reverse", reverse), limit, False)

    def values(self, prefix: Key = "", *, reverse: bool = False,
               limit: int | None = None) -> Cursor[V]:
        """Iterate over the values of items()."""
        return self._values(prefix, flag("reverse", reverse), limit, False)

    def range(self, start: Key | None = None, stop: Key | None = None, *, reverse: bool = False,
              limit: int | None = None) -> Cursor[tuple[K, V]]:
        """Iterate over the pairs with start <= key < stop. None or "" means no bound."""
        return self._range(bound(start), bound(stop), flag("reverse", reverse), limit)

    @overload
    def get_many(self, keys: Iterable[Key]) -> list[V | None]: ...
    @overload
    def get_many(self, keys: Iterable[Key], default: T) -> list[V | T]: ...

    def get_many(self, keys: Iterable[Key], default: Any = None) -> list[Any]:
        """Return the values of the keys, all from one snapshot."""
        if isinstance(keys, (str, bytes, bytearray, memoryview)):
            raise TypeError("get_many() takes several keys; use get() for one")
        return self._get_many(tuple(keys), default)

    def get_collection(self, key: Key) -> Any:
        """Read what ashlar-server wrote: a hash as a dict, a list as a list, a set as a set, or a
        sorted set as a dict of scores in their order. A missing key raises NotFoundError.
        """
        kind, elements = self._get_collection(key)
        if kind in (HASH, SORTED_SET):
            return {member: value if kind == HASH else score for member, value, score in elements}
        members = [member for member, _, _ in elements]
        return members if kind == LIST else set(members)

    def batch(self, *, durability: Durability | None = None) -> Batch[V]:
        """Collect writes, to be applied atomically at the end of a `with` block."""
        return Batch(self, durability)

    def update(self, entries: Mapping[Any, V] | Store[Any, V] | Iterable[tuple[Key, V]], *,
               ttl: Duration | None = None) -> None:
        """Store all entries atomically."""
        if isinstance(entries, (str, bytes)):
            raise TypeError("update() takes a dict or pairs; use set() or patch() for one key")
        self._check_ttl(ttl)
        with self.batch() as batch:
            for pair in entries.items() if isinstance(entries, (Mapping, Store)) else entries:
                if type(pair) is not tuple and isinstance(pair, (str, bytes, Mapping, Set)):
                    raise TypeError(f"an entry is a pair (key, value), not {type(pair).__name__}")
                key, value = pair
                batch.set(key, value, ttl)

    def delete_range(self, start: Bound, stop: Bound) -> None:
        """Delete the keys with start <= key < stop atomically. `...` means no bound."""
        with self.batch() as batch:
            batch.delete_range(start, stop)

    def clear(self) -> None:
        """Delete every key."""
        self.delete_range(..., ...)

    def increment(self, key: Key, amount: int = 1, *, ttl: Duration | None = None) -> int:
        """Add to a 64-bit integer atomically. A new key starts at 0 and gets the `ttl`."""
        return self._increment(key, amount, ttl)

    def compare_and_set(self, key: Key, expected: V | Missing, desired: V | Missing, *,
                        ttl: Duration | None = None) -> bool:
        """Store `desired` if the value equals `expected`. MISSING stands for an absent key."""
        self._check_ttl(ttl)
        if ttl is not None and desired is MISSING:
            raise InvalidArgumentError("a deletion takes no ttl")
        text = None if expected is MISSING else self._encode(expected)
        wanted = MISSING if text is None else self._decode(key, text, False)
        replacement = None if desired is MISSING else self._encode(desired)
        if self._swaps_before_reading:
            # A refused write is an error only if the value is equal.
            with suppress(InvalidArgumentError, NoSpaceError, ReadOnlyError, TooLargeError):
                if self._compare_and_set(key, text, replacement, ttl):
                    return True
                if text is None or isinstance(wanted, bytes):
                    return False
        while True:
            # Equal values can differ as text, in white space or in the order of members.
            stored, value = self._read(key, uses_hook=False)
            if not same_value(value, wanted):
                return False
            if self._compare_and_set(key, stored, replacement, ttl):
                return True

    @overload
    def pop(self, key: Key) -> V: ...
    @overload
    def pop(self, key: Key, default: T) -> V | T: ...

    def pop(self, key: Key, default: Any = MISSING) -> Any:
        """Delete the key and return its value, atomically."""
        while True:
            stored, value = self._read(key)
            if stored is None:
                if default is MISSING:
                    raise KeyError(key)
                return default
            if self._compare_and_set(key, stored, None, None):
                return value

    def setdefault(self, key: Key, default: V, *, ttl: Duration | None = None) -> V:
        """Return the value of the key, after storing `default` if it has none, atomically."""
        self._check_ttl(ttl)
        while (value := self._read(key)[1]) is MISSING:
            if self._compare_and_set(key, None, self._encode(default), ttl):
                return default
        return value

    def _read(self, key: Key, uses_hook: bool = True) -> tuple[bytes | None, V | Missing]:
        stored = self._get_bytes(key)
        return stored, MISSING if stored is None else self._decode(key, stored, uses_hook)

    def ttl(self, key: Key) -> float | None:
        """Return the seconds until the key expires, or None if it never does."""
        return self._ttl(key)

    def expire(self, key: Key, when: Duration | datetime) -> None:
        """Let the key expire after a duration or at a time. A time in the past deletes it."""
        if isinstance(when, datetime):
            self._expire(key, when.timestamp(), False)
        else:
            self._expire(key, when, True)

    def persist(self, key: Key) -> None:
        """Remove the key's expiry."""
        self._persist(key)


class Batch(Generic[V]):
    """Writes that take effect together. Values are encoded as they are added."""

    def __init__(self, store: Store[Any, V], durability: Durability | None) -> None:
        self._store = store
        self._durability = durability
        self._writes: list[tuple[int, Key, Key, Duration | None]] = []

    def __len__(self) -> int:
        return len(self._writes)

    def __enter__(self) -> Batch[V]:
        return self

    def __exit__(self, exception_type: object, *_: object) -> None:
        if exception_type is None:
            self.write()
        else:
            self._writes.clear()

    def set(self, key: Key, value: V, ttl: Duration | None = None) -> None:
        self._writes.append((SET, frozen(key), self._store._encode(value), ttl))

    def delete(self, key: Key) -> None:
        self._writes.append((DELETE, frozen(key), b"", None))

    def delete_range(self, start: Bound, stop: Bound) -> None:
        self._writes.append(
            (DELETE_RANGE, deletion_bound("start", start), deletion_bound("stop", stop), None))

    def write(self) -> None:
        """Apply the writes and, if that succeeds, empty the batch."""
        self._store._write(tuple(self._writes), self._durability)
        self._writes.clear()
