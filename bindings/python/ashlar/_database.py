"""Databases."""
from __future__ import annotations

import os
import pathlib
import re
import sys
import time
from collections.abc import Callable
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any, NoReturn, TypeVar, cast

from ._blocks import enter, surrounding
from ._changes import ChangeFeed
from ._codec import decimal_type, encode_common
from ._documents import Documents, ordered_paths
from ._errors import BusyError, Error, InvalidArgumentError, StorageError
from ._native import Cursor
from ._owners import Owners
from ._records import BackupInfo, BatchJobInfo, IndexInfo
from ._transactions import BoundTransaction, Options, Snapshot, Transaction
from ._types import (
    Compression, DecodeHook, Decoding, Durability, Duration, EncodeHook, Filter, Isolation, Key,
    Order, Path, encode_path, flag, natural, seconds)

T = TypeVar("T")

LOCK_POLL_SECONDS = 0.02
MEMORY_TARGET = ":memory:"
PASSWORD_IN_URL = re.compile(rb"://[^:]*:.+@|[?&]password=", re.DOTALL)


def open(path: Path, *, durability: Durability = "disk", memory_budget: int | None = None,
         compression: Compression = "lz4", create: bool = True, read_only: bool = False,
         lock_wait: Duration = 0, log_archive: Path | None = None,
         encode: EncodeHook | None = None, decode: DecodeHook | None = None,
         exact_decimals: bool = False) -> Database:
    """Open the database in the folder `path`, and create it if there is none.

    With durability="disk" a write survives power loss; with "process" it survives the death of this
    process. `memory_budget` is in bytes. If another writer has the database open, BusyError is
    raised after `lock_wait`.

    `encode` replaces each value of a type that JSON lacks, and `decode` each dict that is read.
    With `exact_decimals`, a Decimal is stored as a JSON number, and is read in place of float.
    """
    settings = checked_settings(durability, memory_budget, compression, create, read_only,
                                log_archive)
    deadline = time.monotonic() + seconds("lock_wait", lock_wait)
    database = new_database(encode, decode, exact_decimals)
    database.path = pathlib.Path(os.fsdecode(path))
    database.target = str(database.path)
    while True:
        try:
            database._open(encode_path(path), settings, database._block_key)
            return database
        except BusyError:
            if not time.monotonic() < deadline:
                raise
        time.sleep(LOCK_POLL_SECONDS)  # here rather than in the engine, so that Control-C works


def memory(*, size_limit: int | None = None, memory_budget: int | None = None,
           encode: EncodeHook | None = None, decode: DecodeHook | None = None,
           exact_decimals: bool = False) -> Database:
    """Create an empty database that has no files, and ends when it is closed.

    Once it holds `size_limit` bytes, writes raise NoSpaceError; reads and deletions go on. The
    other options are those of open().
    """
    database = new_database(encode, decode, exact_decimals)
    database.target = MEMORY_TARGET
    database._memory(size_limit, memory_budget, database._block_key)
    return database


def connect(target: Path, *, timeout: Duration | None = 10, user: str = "",
            password: str | None = None, tls_ca_file: Path = "", tls_certificate_file: Path = "",
            tls_key_file: Path = "", durability: Durability = "disk",
            memory_budget: int | None = None, compression: Compression = "lz4",
            create: bool = True, read_only: bool = False, lock_wait: Duration = 0,
            log_archive: Path | None = None, encode: EncodeHook | None = None,
            decode: DecodeHook | None = None, exact_decimals: bool = False,
            pickle_password: bool = False) -> Database:
    """Connect to a folder that any number of processes share, or to a server's URL.

    `timeout` is the longest wait for a process or server that does not answer. The options from
    `durability` on are those of open(). The database stays usable after fork(). Unpickled, it
    connects again; a password is pickled only with `pickle_password`.
    """
    arguments = dict(locals())
    settings = checked_settings(durability, memory_budget, compression, create, read_only,
                                log_archive)
    flag("pickle_password", pickle_password)
    name = encode_path(target)
    database = new_database(encode, decode, exact_decimals)
    database.target = database._connect(
        name, settings, seconds("lock_wait", lock_wait) or None, timeout, user, password,
        encode_path(tls_ca_file), encode_path(tls_certificate_file), encode_path(tls_key_file),
        database._block_key)
    if os.path.isabs(database.target):
        database.path = pathlib.Path(os.fsdecode(target))
        database._inode = inode_of(name)
        arguments.update(target=os.path.realpath(name), create=False,
                         password=password if pickle_password else None)
    elif not pickle_password and (password or PASSWORD_IN_URL.search(name)):
        arguments.clear()
    for file in "tls_ca_file", "tls_certificate_file", "tls_key_file", "log_archive":
        if arguments.get(file):
            arguments[file] = os.path.abspath(arguments[file])
    database._arguments = arguments
    return database


def checked_settings(durability: Durability, memory_budget: int | None, compression: Compression,
                     create: bool, read_only: bool, log_archive: Path | None) -> Any:
    return (durability, memory_budget, compression, flag("create", create),
            flag("read_only", read_only), encode_path("" if log_archive is None else log_archive))


def inode_of(folder: bytes) -> int | None:
    try:
        return os.stat(folder).st_ino
    except OSError:
        return None


def connect_again(target: str, inode: int | None, arguments: dict[str, Any]) -> Database:
    """An exception during unpickling would kill a pool's worker, and leave its parent waiting."""
    try:
        if inode is not None and inode_of(arguments["target"]) != inode:
            raise StorageError(f"{target} was moved, removed or replaced")
        return connect(**arguments)
    except Error as error:
        database = new_database(None, None, False)
        database._set_failure(f"it could not connect when it was unpickled: {error}")
        database.target = target
        return database


def new_database(encode: EncodeHook | None, decode: DecodeHook | None,
                 exact_decimals: bool) -> Database:
    for name, hook in ("encode", encode), ("decode", decode):
        if hook is not None and not callable(hook):
            raise TypeError(f"{name} must be a function, not {type(hook).__name__}")
    database = Database.__new__(Database)
    database._block_key, database._owners, database._running_writes = object(), Owners(), {}
    database._decoding = decode, decimal_type() if flag("exact_decimals", exact_decimals) else None
    database._set_hooks(encode, *database._decoding)
    database._stores_decimals_as_text = encode is encode_common and not exact_decimals
    return database


def run_body(body: Callable[[Transaction], T], transaction: Transaction) -> T:
    result = body(transaction)
    if isinstance(result, (CoroutineType, GeneratorType, AsyncGeneratorType)):
        # A generator expression over rows is a result like any other.
        if result.__name__ != "<genexpr>":
            if isinstance(result, CoroutineType):
                result.close()
            raise TypeError("the body would run after the commit; transact() takes a plain "
                            "function, and that of ashlar.aio a coroutine function")
    return result


class Database(Documents):
    """A database from open(), connect() or memory(). Any number of threads may share it."""

    path: pathlib.Path  # not set for a URL or a database in memory
    target: str  # the folder, or the URL without its password
    _block_key: object  # identifies its transactions in _blocks.py
    _owners: Owners
    _running_writes: dict[Any, Any]  # shared by its asyncio interfaces
    _parent: Database | None = None  # of a view from outside()
    _decoding: Decoding
    _arguments: dict[str, Any] | None = None  # of connect(); empty if they must not be pickled
    _inode: int | None = None

    def __init__(self, *_: object, **__: object) -> None:
        raise TypeError("use ashlar.open(path) to open a database")

    def __repr__(self) -> str:
        state = "closed" if self.closed else "open"
        return f"<ashlar.Database {self.target!r}, {state}>"

    def __reduce__(self) -> tuple[Any, ...]:
        if self._parent is not None:
            return Database.outside, (self._parent,)
        if self.target == MEMORY_TARGET and not hasattr(self, "path"):
            raise TypeError("cannot pickle a database in memory; use ashlar.connect() on a folder")
        if self._arguments is None:
            raise TypeError("cannot pickle a database from open(); use ashlar.connect()")
        if not self._arguments:
            raise TypeError("cannot pickle a database that has a password, unless connect() was "
                            "given pickle_password=True")
        return connect_again, (self.target, self._inode, self._arguments)

    def __copy__(self, *_: object) -> NoReturn:
        raise TypeError("cannot copy a database; use checkpoint() to copy its data")

    __deepcopy__ = __copy__

    def __enter__(self) -> Database:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def closed(self) -> bool:
        return self._is_closed()

    def close(self) -> None:
        """Stop queries, roll back open transactions, sync and release the folder."""
        own = self._surrounding()
        if (isinstance(own, BoundTransaction) and not own._has_block and own._has_writes()
                and sys.exception() is None):
            raise InvalidArgumentError("closing would discard the writes since "
                                       "begin_transaction(); call commit() or rollback() first")
        self._close()

    def outside(self) -> Database:
        """Return a view of the database whose calls never join a transaction."""
        view = Database.__new__(Database)
        view._view(self, False)
        vars(view).update(vars(self), _parent=self)
        vars(view).pop("raw", None)
        return view

    def transaction(self, *, isolation: Isolation | None = None, read_only: bool = False,
                    durability: Durability | None = None,
                    timeout: Duration | None = None) -> Transaction:
        """Begin a transaction. Calls on the database join it only inside its `with` block."""
        return self._begin_attempt((isolation, read_only, durability, timeout))

    def _begin_attempt(self, options: Options, attempt: Transaction | int | None = None,
                       kind: type[Transaction] = Transaction) -> Transaction:
        """For transact(), `attempt` is the number of retries, and then the previous attempt."""
        isolation, read_only, durability, timeout = options
        transaction = kind()
        transaction._begin(self, "serializable" if isolation is None else isolation,
                           flag("read_only", read_only), durability, timeout, True, attempt)
        transaction._options = options
        transaction._stores_decimals_as_text = self._stores_decimals_as_text
        transaction._block_key = self._block_key
        if self._parent is None:
            transaction._outer = surrounding(self._block_key)
        return transaction

    def transact(self, body: Callable[[Transaction], T], *, retries: int = 100,
                 isolation: Isolation | None = None, durability: Durability | None = None,
                 timeout: Duration | None = None) -> T:
        """Return body(transaction) after committing it. After a conflict, `body` runs again.

        Calls on the database inside `body` join the transaction. A nested transact() is a
        savepoint, which only the outermost one commits or retries.
        """
        options = isolation, False, durability, timeout
        attempt = self._begin_attempt(options, natural("retries", retries))
        while True:
            try:
                with attempt:
                    result = run_body(body, attempt)
            except Exception as error:
                if (pause := attempt._next_pause(error)) is None:
                    raise
            else:
                if (pause := attempt._next_pause(None)) is None:
                    return result
            time.sleep(pause)  # gevent lets other greenlets run meanwhile
            attempt = self._begin_attempt(options, attempt)

    def modify(self, key: Key, change: Callable[[Any], object]) -> Any:
        def body(transaction: Transaction) -> Any:
            return transaction.modify(key, change)

        return self.transact(body)

    def snapshot(self) -> Snapshot:
        snapshot = Snapshot()
        snapshot._stores_decimals_as_text = self._stores_decimals_as_text
        snapshot._begin(self, "snapshot", True, None, None, False, None)
        return snapshot

    def begin_transaction(self, *, isolation: Isolation | None = None,
                          durability: Durability | None = None,
                          timeout: Duration | None = None) -> Transaction:
        """Make the calls of this thread or asyncio task on the database a transaction.

        It lasts until commit() or rollback(), or until the end of `with db.begin_transaction():`.
        The tasks that it starts meanwhile join it. Other threads can use the returned object.
        """
        if self._parent is not None:
            raise InvalidArgumentError("calls on outside() never join; use its transaction()")
        if isinstance(self._surrounding(), BoundTransaction):
            raise InvalidArgumentError("a transaction from begin_transaction() is open already; "
                                       "end it, or nest with transact()")
        transaction = self._begin_attempt((isolation, False, durability, timeout), None,
                                          BoundTransaction)
        if transaction._outer is not None:
            transaction._nest(transaction._outer)
        enter(transaction, None)
        self._owners.add(cast(BoundTransaction, transaction))
        return transaction

    @property
    def in_transaction(self) -> bool:
        """Whether the caller's calls on the database join a transaction."""
        return self._surrounding() is not None

    def commit(self) -> None:
        """End the caller's transaction. ConflictError means that nothing was written."""
        self._own_transaction().commit()

    def rollback(self) -> None:
        """End the caller's transaction without writing.

        Does nothing if there is none, so it is safe in a handler for a failed commit().
        """
        if self.in_transaction:
            self._own_transaction().rollback()
        else:
            self._require_open()

    def savepoint(self, name: str) -> None:
        self._own_transaction().savepoint(name)

    def rollback_to(self, name: str) -> None:
        """Undo the writes of the caller's transaction since the savepoint."""
        self._own_transaction().rollback_to(name)

    def _surrounding(self) -> Transaction | None:
        return None if self._parent is not None or self.closed else surrounding(self._block_key)

    def _own_transaction(self) -> Transaction:
        self._require_open()
        if (transaction := self._surrounding()) is None:
            raise InvalidArgumentError("this thread or task has no transaction open")
        return transaction

    def _require_no_transaction(self, call: str) -> None:
        if self.in_transaction:
            raise InvalidArgumentError(f"{call}() cannot be part of the transaction that is open "
                                       f"already; call it afterwards, or as db.outside().{call}()")

    def changes(self, prefix: Key = "", *, after: str | None = None) -> ChangeFeed:
        """Follow the commits to keys with the prefix, from now on or after a token.

        NotFoundError, here or later, means that the WAL no longer has the next commit.
        """
        return ChangeFeed(self._changes(prefix, "" if after is None else after), self._decoding)

    def items_and_changes(self, prefix: Key = "") -> tuple[Cursor[tuple[str, Any]], ChangeFeed]:
        """Return items(prefix), and a feed of exactly the commits that those do not include."""
        self._require_no_transaction("items_and_changes")
        items, feed = self._items_and_changes(prefix)
        return items, ChangeFeed(feed, self._decoding)

    def create_index(self, name: str, prefix: Key, fields: Order, *, unique: bool = False,
                     sparse: bool = False, where: Filter | None = None, collation: str = "",
                     wait: bool = True, exist_ok: bool = False) -> None:
        """Index the documents whose key has the prefix. A field such as "-age" is descending.

        With `exist_ok`, an index that has this name and this definition already is kept.
        """
        self._require_no_transaction("create_index")
        self._create_index(name, prefix, ordered_paths(fields), flag("unique", unique),
                           flag("sparse", sparse), where, collation, flag("wait", wait),
                           flag("exist_ok", exist_ok))

    def drop_index(self, name: str) -> None:
        self._require_no_transaction("drop_index")
        self._drop_index(name)

    def rebuild_index(self, name: str) -> None:
        self._require_no_transaction("rebuild_index")
        self._rebuild_index(name)

    def indexes(self) -> list[IndexInfo]:
        return [IndexInfo(*fields) for fields in self._indexes()]

    def batch_jobs(self) -> list[BatchJobInfo]:
        """List the changes in batches that are unfinished or have a name."""
        return [BatchJobInfo(*fields) for fields in self._batch_jobs()]

    def remove_batch_job(self, name: str) -> None:
        """Stop and forget a change in batches. Its changes stay."""
        self._require_no_transaction("remove_batch_job")
        self._remove_batch_job(name)

    def backup(self, folder: Path) -> BackupInfo:
        """Add an incremental backup to the folder. See ashlar.restore_backup()."""
        self._require_no_transaction("backup")
        return BackupInfo(*self._backup(encode_path(folder)))

    def checkpoint(self, destination: Path) -> None:
        """Make a copy that can be opened as a database."""
        self._require_no_transaction("checkpoint")
        self._checkpoint(encode_path(destination))

    def sync(self) -> None:
        """Wait until every write so far is on stable storage."""
        self._require_no_transaction("sync")
        self._sync()

    def flush(self) -> None:
        """Write the memtables to SSTables."""
        self._flush()

    def compact(self) -> None:
        """Compact everything, which frees the space of deleted entries."""
        self._compact()

    def verify(self) -> list[str]:
        """Check every file, index and collection, and return the problems found."""
        return self._verify()

    def statistics(self) -> dict[str, Any]:
        return self._statistics()

    def is_outdated(self) -> bool:
        """Whether a read-only database must be reopened to see the writer's newest commits."""
        return self._is_outdated()
