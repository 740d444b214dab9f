"""Backup folders, which Database.backup() writes."""
from datetime import datetime, timedelta

from . import _native
from ._records import EPOCH, BackupInfo
from ._types import Path, encode_path


def list_backups(folder: Path) -> list[BackupInfo]:
    """Return the backups in the folder, oldest first."""
    return [BackupInfo(*fields) for fields in _native.list_backups(encode_path(folder))]


def verify_backups(folder: Path) -> list[str]:
    """Read every backup in the folder, and return the problems found."""
    return _native.verify_backups(encode_path(folder))


def restore_backup(folder: Path, destination: Path, *, number: int | None = None,
                   until: datetime | None = None, log_archive: Path | None = None) -> BackupInfo:
    """Make a new database of the latest backup, or of backup `number`.

    With `until`, the archived write-ahead log is replayed up to that time. If the log ends
    earlier, InvalidArgumentError names the time at which it does. `log_archive` alone replays all.
    """
    if not isinstance(until, datetime | None):
        raise TypeError(f"until must be a datetime, not {type(until).__name__}")
    until_us = None if until is None else (until.astimezone() - EPOCH) // timedelta(microseconds=1)
    fields = _native.restore_backup(
        encode_path(folder), encode_path(destination), number, until_us,
        encode_path("" if log_archive is None else log_archive))
    return BackupInfo(*fields)
