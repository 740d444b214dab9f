"""Ashlar, an embedded key-value and JSON database.

    import ashlar

    with ashlar.open("shop") as db:
        db.set("user:1", {"name": "Alice", "age": 30})
        for key, user in db.find("user:", "age >= 18"):
            print(key, user["name"])
"""
import importlib as _importlib
import typing as _typing

from ._libraries import explaining_missing_libraries as _explaining_missing_libraries

with _explaining_missing_libraries():
    from ._native import VERSION as _VERSION, Cursor, new_id, words

from ._backups import list_backups, restore_backup, verify_backups
from ._changes import Change, ChangeFeed, ChangeSet
from ._codec import encode_common
from ._database import Database, connect, memory, open
from ._documents import Documents
from ._errors import (
    AbortedError, BusyError, ClosedError, ConflictError, CorruptionError, DecodeError,
    DuplicateError, Error, ForkError, InvalidArgumentError, NoSpaceError, NotFoundError,
    OutOfMemoryError, ReadOnlyError, StorageError, TooLargeError, UncertainError, UnsupportedError,
    WrongTypeError)
from ._keys import make_key, split_key
from ._records import BackupInfo, BatchJobInfo, Explanation, IndexInfo, Pair
from ._store import Batch, Store
from ._transactions import Snapshot, Transaction
from ._types import MISSING

if _typing.TYPE_CHECKING:
    from . import aio as aio  # noqa: F401
else:
    def __getattr__(name):
        if name == "aio":  # on first use, because importing asyncio is slow
            return _importlib.import_module(".aio", __name__)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

__version__ = _VERSION
__all__ = [
    "AbortedError", "BackupInfo", "Batch", "BatchJobInfo", "BusyError", "Change", "ChangeFeed",
    "ChangeSet", "ClosedError", "ConflictError", "CorruptionError", "Cursor", "Database",
    "DecodeError", "Documents", "DuplicateError", "Error", "Explanation", "ForkError", "IndexInfo",
    "InvalidArgumentError", "MISSING", "NoSpaceError", "NotFoundError", "OutOfMemoryError", "Pair",
    "ReadOnlyError", "Snapshot", "StorageError", "Store", "TooLargeError", "Transaction",
    "UncertainError", "UnsupportedError", "WrongTypeError", "connect", "encode_common",
    "list_backups", "make_key", "memory", "new_id", "open", "restore_backup", "split_key",
    "verify_backups", "words",
]

# Tracebacks then say ashlar.ConflictError, not ashlar._errors.ConflictError.
for _error in map(globals().get, __all__):
    if isinstance(_error, type) and issubclass(_error, Error):
        _error.__module__ = __name__
