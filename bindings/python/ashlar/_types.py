"""The types of arguments, and the conversion of paths."""
import os
from collections.abc import Callable, Iterable, Mapping
from datetime import timedelta
from typing import Any, Literal, TypeAlias

Key: TypeAlias = str | bytes | bytearray | memoryview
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


def encode_path(path: Path) -> bytes:
    encoded = os.fsencode(path)
    if b"\0" in encoded:
        raise ValueError("embedded null byte")
    return encoded
