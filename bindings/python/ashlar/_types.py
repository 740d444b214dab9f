"""The types of arguments, and the checks that the extension module does not make."""
import enum
import operator
import os
import sys
from collections.abc import Callable, Iterable, Mapping
from datetime import timedelta
from types import EllipsisType
from typing import Any, Final, Literal, SupportsFloat, SupportsIndex, TypeAlias

from ._errors import InvalidArgumentError

Key: TypeAlias = str | bytes | bytearray | memoryview
Bound: TypeAlias = Key | EllipsisType  # of a deleted range; ... is an open end
Path: TypeAlias = str | bytes | os.PathLike[str] | os.PathLike[bytes]
Duration: TypeAlias = float | timedelta  # a number is seconds
Filter: TypeAlias = str | Mapping[str, Any]
Fields: TypeAlias = str | Iterable[str]  # one path, or several
Direction: TypeAlias = int | Literal["asc", "desc"]  # 1 or -1
# "age", "-age" for descending order, or as in MongoDB {"age": -1} and [("age", -1)].
Order: TypeAlias = str | Mapping[str, Direction] | Iterable[str | tuple[str, Direction]]
Durability: TypeAlias = Literal["disk", "process"]
Isolation: TypeAlias = Literal["serializable", "snapshot"]
Compression: TypeAlias = Literal["none", "lz4", "snappy", "zstd"]
EncodeHook: TypeAlias = Callable[[Any], Any]  # like `default` of json.dumps()
DecodeHook: TypeAlias = Callable[[dict[str, Any]], Any]  # like `object_hook` of json.loads()
# The decode hook, and the type that replaces float.
Decoding: TypeAlias = tuple[DecodeHook | None, type | None]


class Missing(enum.Enum):
    MISSING = enum.auto()

    def __repr__(self) -> str:
        return "ashlar.MISSING"


# Stands for an absent key, where None would be JSON's null.
MISSING: Final = Missing.MISSING


def encode_path(path: Path) -> bytes:
    encoded = os.fsencode(path)
    if b"\0" in encoded:
        raise ValueError("embedded null byte")
    return encoded


def is_instance(value: object, module: str, name: str) -> bool:
    """Like isinstance(), without the cost of importing a module that the program does not use."""
    return isinstance(value, getattr(sys.modules.get(module), name, ()))


def flag(name: str, value: object) -> bool:
    if value is False or value is True:
        return value
    if not is_instance(value, "numpy", "bool_"):
        raise TypeError(f"{name} must be True or False, not {type(value).__name__}")
    return bool(value)


def natural(name: str, value: SupportsIndex) -> int:
    if isinstance(value, bool) or not hasattr(value, "__index__"):
        raise TypeError(f"{name} must be an int, not {type(value).__name__}")
    if (number := operator.index(value)) < 0:
        raise InvalidArgumentError(f"{name} must not be negative")
    return number


def seconds(name: str, duration: SupportsFloat | timedelta) -> float:
    if isinstance(duration, timedelta):
        duration = duration.total_seconds()
    if isinstance(duration, bool) or not hasattr(duration, "__float__"):
        raise TypeError(f"{name} must be seconds or a timedelta, not {type(duration).__name__}")
    if not float(duration) >= 0:
        raise InvalidArgumentError(f"{name} must not be negative")
    return float(duration)
