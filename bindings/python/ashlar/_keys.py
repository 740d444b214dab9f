"""Keys from parts. The library has the encoding; here a time travels as (milliseconds,)."""
import datetime
import operator
import typing

from . import _native

KeyPart = str | int | datetime.datetime

_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
_MILLISECOND = datetime.timedelta(milliseconds=1)


def _native_part(part: object) -> bytes | int | tuple[int]:
    if isinstance(part, str):
        return part.encode("utf-8", "surrogateescape")
    if isinstance(part, datetime.datetime):
        if part.utcoffset() is None:
            raise TypeError("a time in a key needs a zone, as in datetime.now(timezone.utc)")
        return ((part - _EPOCH) // _MILLISECOND,)
    if isinstance(part, bool) or not isinstance(part, typing.SupportsIndex):
        raise TypeError(f"a part of a key is a str, int or datetime, not {type(part).__name__}")
    return operator.index(part)


def make_key(first: KeyPart, /, *rest: KeyPart) -> str:
    """Join the parts with ":". Integers and times sort by value, and no text forges a ":"."""
    return _native.join_key([_native_part(part) for part in (first, *rest)])


def split_key(key: str, /) -> tuple[typing.Any, ...]:
    """Return the parts of a key from make_key(), with times in UTC."""
    if not isinstance(key, str):
        raise TypeError(f"the key must be a str, not {type(key).__name__}")
    return tuple(_EPOCH + part[0] * _MILLISECOND if isinstance(part, tuple) else part
                 for part in _native.parse_key(key.encode("utf-8", "surrogateescape")))
